//! What the provider, the state and the checks share: the cloud, the fate of the running process,
//! and the log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use fastrand::Rng;
use pravo_diag::Diagnostic;
use pravo_engine::{Interrupt, Observer, Operation, RunEvent};
use pravo_model::Address;
use pravo_model::plan::ResourceChange;
use tokio::sync::Notify;

use crate::cloud::{Cloud, Locator, Refusal};
use crate::history::{Fault, History, Trouble};
use crate::invariants::writes::Write;
use crate::invariants::{Checked, Invariant, Violation};
use crate::log::Detail;
use crate::log::transcript::{self, Show as _};
use crate::provider::schema::Profile;

/// How often each kind of event has happened.
pub type Counts = BTreeMap<&'static str, u64>;

pub struct World {
    pub cloud: Cloud,
    pub profile: Profile,
    /// The objects that pravo has created, changed or removed, directly or not, in order.
    pub written: Vec<Locator>,
    /// The updates and deletions of approved plans, whether or not the apply got to them.
    pub attempted: Vec<ResourceChange>,
    pub changes_by_hand: usize,
    /// Whether the provider can ask which account it is in.
    pub tells_account: bool,
    pub process: Process,
    /// Clusters whose objects the operator has relocated to their successors.
    pub former_clusters: Vec<String>,
    /// The first violation that was noticed in the middle of a command.
    violation: Option<Violation>,
    pub counts: Counts,
    detail: Detail,
    pub lines: Vec<String>,
    pub deposed_keys: BTreeSet<String>,
}

/// One run of pravo.
pub struct Process {
    /// The warnings of its apply, and of the plans that were approved.
    pub warnings: Vec<Diagnostic>,
    troubles: Vec<Trouble>,
    latency: Rng,
    moments: u32,
    reads: u32,
    writes: u32,
    pub killed: bool,
    pub on_kill: Arc<Notify>,
    pub interrupt: Interrupt,
    /// The address whose call was announced last.
    pub started: Option<Address>,
    /// The writes that approved plans have shown and that have not been sent yet.
    pub approved: Vec<Write>,
    pub read: BTreeSet<Locator>,
    pub providers_started: u32,
    /// The writes that the cloud has rejected.
    pub refusals: Vec<Refusal>,
}

impl Process {
    /// `pace` decides how long each call takes, and so how concurrent calls interleave.
    pub fn new(troubles: &[Trouble], pace: u64) -> Self {
        Self {
            troubles: troubles.to_vec(),
            latency: Rng::with_seed(pace),
            moments: 0,
            warnings: Vec::new(),
            reads: 0,
            writes: 0,
            killed: false,
            on_kill: Arc::default(),
            interrupt: Interrupt::new(),
            started: None,
            approved: Vec::new(),
            read: BTreeSet::new(),
            providers_started: 0,
            refusals: Vec::new(),
        }
    }

    pub fn has(&self, trouble: Trouble) -> bool {
        self.troubles.contains(&trouble)
    }

    /// Whether the machine went down together with the process, so that only what was synced is
    /// left.
    pub fn lost_power(&self) -> bool {
        self.has(Trouble::PowerCut(self.moments))
    }
}

impl World {
    pub fn count(&mut self, event: &'static str) {
        *self.counts.entry(event).or_default() += 1;
    }

    pub fn log(&mut self, line: impl FnOnce() -> String) {
        if self.detail >= Detail::Summary {
            self.lines
                .push(transcript::mask(line(), &self.deposed_keys));
        }
    }

    /// Logs something that only the transcript has.
    pub fn trace(&mut self, line: impl FnOnce() -> String) {
        if self.detail == Detail::Transcript {
            self.log(|| format!("      {}", line()));
        }
    }

    /// Takes the result of a check.
    pub fn report(&mut self, checked: Checked) {
        if let Err(violation) = checked {
            self.violation.get_or_insert(violation);
        }
    }

    /// Fails if a violation has been reported.
    pub fn verdict(&mut self) -> Checked {
        self.violation.take().map_or(Ok(()), Err)
    }

    /// Counts an event, and logs it under the same name.
    pub fn note(&mut self, event: &'static str) {
        self.count(event);
        self.log(|| format!("    ({event})"));
    }

    pub fn read_fails(&mut self) -> bool {
        self.process.reads += 1;
        let fails = self.process.has(Trouble::FailRead(self.process.reads));
        if fails {
            self.note("failed reads");
        }
        fails
    }

    /// What goes wrong with the write that is about to be sent.
    pub fn next_fault(&mut self, write: &Write) -> Option<Fault> {
        self.process.writes += 1;
        let numbered = Fault::ALL.into_iter().find(|fault| {
            self.process
                .has(Trouble::FailWrite(self.process.writes, *fault))
        });
        let fault = numbered.or((matches!(write, Write::Update(_))
            && self.process.has(Trouble::FailUpdates))
        .then_some(Fault::Misleading))?;
        self.count("failed writes");
        if fault == Fault::CrashAfter {
            self.count("crashes after a write");
        }
        self.log(|| format!("      the call fails: {fault:?}"));
        Some(fault)
    }

    /// Passes a moment at which the process may be killed or interrupted. Returns whether it is
    /// still alive.
    fn survives(&mut self, kill: &'static str) -> bool {
        if self.process.killed {
            return false;
        }
        self.process.moments += 1;
        let interrupt = Trouble::Interrupt(self.process.moments);
        let troubles = self.process.troubles.iter();
        let interrupts = troubles.filter(|trouble| **trouble == interrupt).count();
        for _ in 0..interrupts {
            self.note("interrupts");
            self.process.interrupt.raise();
        }
        if self.process.has(Trouble::Kill(self.process.moments)) || self.process.lost_power() {
            self.note(kill);
            self.process.killed = true;
            self.process.on_kill.notify_one();
        }
        !self.process.killed
    }
}

/// A handle to the world. To the engine it is the source of providers and the observer.
#[derive(Clone)]
pub struct Shared(Arc<Mutex<World>>);

impl Shared {
    pub fn new(history: &History, detail: Detail) -> Self {
        Self(Arc::new(Mutex::new(World {
            cloud: Cloud::new(),
            profile: history.profile,
            written: Vec::new(),
            attempted: Vec::new(),
            changes_by_hand: 0,
            tells_account: history.tells_account,
            process: Process::new(&[], 0),
            former_clusters: Vec::new(),
            violation: None,
            counts: Counts::new(),
            detail,
            lines: Vec::new(),
            deposed_keys: BTreeSet::new(),
        })))
    }

    /// The log must stay readable after a panic.
    pub fn lock(&self) -> MutexGuard<'_, World> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lets some simulated time pass.
    pub async fn delay(&self) {
        let milliseconds = self.lock().process.latency.u64(0..4);
        if milliseconds > 0 {
            tokio::time::sleep(Duration::from_millis(milliseconds)).await;
        }
    }

    /// Never returns once the process is killed. Every effect on the cloud or the state comes right
    /// after such a moment.
    pub async fn may_die(&self, kill: &'static str) {
        if !self.lock().survives(kill) {
            std::future::pending::<()>().await;
        }
    }
}

impl Observer for Shared {
    fn event(&self, event: RunEvent) {
        self.lock().trace(|| event.show());
        match event {
            RunEvent::Started {
                address, operation, ..
            } => {
                let mut world = self.lock();
                let may_start =
                    operation == Operation::Read || world.process.interrupt.level() == 0;
                world.report(
                    Invariant::AnInterruptStartsAndCancelsNothing
                        .require(may_start, || format!("{address} starts after an interrupt")),
                );
                world.process.started = Some(address);
            }
            RunEvent::Warning { diagnostic } => self.lock().process.warnings.push(*diagnostic),
            _ => {}
        }
    }
}
