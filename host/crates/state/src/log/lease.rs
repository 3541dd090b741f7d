//! The lock of a remote state: an object that its holder rewrites several times per term.
//!
//! Clocks are never compared with each other. The holder measures a term on its monotonic clock,
//! starting just before it sent a renewal. Others measure it from when the renewal arrived, on the
//! store's clock, or on their own clock while they wait.

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use pravo_diag::{Flag, Subcommand, message};
use pravo_model::state::{StateError, StateErrorKind};
use serde::{Deserialize, Serialize};

use crate::crypto::random_id;
use crate::encode::json_bytes;
use crate::error::{state_error, system_error};
use crate::holder::Holder;
use crate::remote::{PendingRequest, PutOutcome, StoreClient, StoredObject, Version};
use crate::system::{locked, uptime};

const LEASE: &str = "lease";
const RENEWALS_PER_TERM: u32 = 4;

/// For how long a lease that was read ahead is used.
const READ_AHEAD_LIFE: Duration = Duration::from_secs(2);

/// The contents of the lease object.
#[derive(Serialize, Deserialize)]
struct StoredLease {
    /// `None` after a release. The object is not deleted, because not every store supports
    /// conditional deletes.
    holder: Option<Holder>,
    term_seconds: f64,
    /// Makes every write unique, because S3's ETags are hashes of the contents.
    nonce: String,
}

/// The status of a lock that has been taken.
#[derive(Clone, Debug, Serialize)]
pub struct LockStatus {
    /// The run that took the lock.
    pub holder: Holder,
    /// Whether the lease has expired, in which case the next run takes over.
    pub lapsed: bool,
}

/// Access to the lease of one state, regardless of who holds it.
pub(crate) struct LeaseStore {
    client: StoreClient,
    term: Duration,
    /// The last version that was seen, and when it was first seen.
    watched: Mutex<Option<(Version, Instant)>>,
    /// Set once the store has shown that it checks conditions.
    probed: OnceLock<()>,
    /// The read that [`Self::read_ahead`] has started, and when.
    early_read: Mutex<Option<(PendingRequest<Option<StoredObject>>, Instant)>>,
}

impl LeaseStore {
    pub(super) fn new(client: StoreClient, term: Duration) -> Self {
        Self {
            client,
            term,
            watched: Mutex::default(),
            probed: OnceLock::new(),
            early_read: Mutex::default(),
        }
    }

    /// Starts to read the lease for [`Self::take`], so that the log can be read meanwhile.
    pub(crate) fn read_ahead(&self) {
        locked(&self.early_read)
            .get_or_insert_with(|| (self.client.start_get(LEASE), Instant::now()));
    }

    pub(crate) fn status(&self) -> Result<Option<LockStatus>, StateError> {
        self.status_of(self.client.get(LEASE)?.as_ref())
    }

    /// Interprets the lease object. Returns `None` if there is none, or if its holder has released
    /// it. Expiry goes by the term that the holder has stored, not by this run's setting.
    fn status_of(&self, object: Option<&StoredObject>) -> Result<Option<LockStatus>, StateError> {
        let Some(object) = object else {
            return Ok(None);
        };
        let stored: StoredLease = serde_json::from_slice(&object.bytes).map_err(|_| {
            let help = "Check $settings.state. If it is correct, move the object named lease \
                        away. pravo only overwrites objects that it wrote.";
            state_error(
                StateErrorKind::Damaged,
                format!(
                    "the lease of the state {} was not written by pravo",
                    self.client.state
                ),
                help,
            )
        })?;

        // A store may not report the age of an object, so also measure how long this version has
        // been seen.
        let mut watched = locked(&self.watched);
        watched.take_if(|(version, _)| *version != object.version);
        let unchanged_for = watched
            .get_or_insert_with(|| (object.version.clone(), Instant::now()))
            .1
            .elapsed();
        Ok(stored.holder.map(|holder| LockStatus {
            holder,
            lapsed: object.age.max(unchanged_for).as_secs_f64() > stored.term_seconds,
        }))
    }

    fn bytes(&self, holder: Option<&Holder>) -> Result<Vec<u8>, StateError> {
        Ok(json_bytes(&StoredLease {
            holder: holder.cloned(),
            term_seconds: self.term.as_secs_f64(),
            nonce: random_id()?,
        }))
    }

    /// Takes the lease, and runs `once_held` while the store is being checked for ignored
    /// conditions. So `once_held` must only read. Also returns the previous holder if its lease had
    /// expired.
    ///
    /// The term is counted from before the write was sent, so that this run never believes in its
    /// lease for longer than others do. The probe for ignored conditions comes after
    /// `Lease::start`, so that a failure drops the lease and thereby releases it.
    pub(super) fn take(
        self: &Arc<Self>,
        holder: &Holder,
        once_held: impl FnOnce() -> Result<(), StateError>,
    ) -> Result<(Lease, Option<Holder>), StateError> {
        let early_read = locked(&self.early_read).take();
        let (found, is_early) = match early_read {
            Some((read, begun)) if begun.elapsed() < READ_AHEAD_LIFE => (read.wait()?, true),
            _ => (self.client.get(LEASE)?, false),
        };
        let before = self.status_of(found.as_ref())?;
        if before.as_ref().is_some_and(|status| !status.lapsed) {
            // The holder may have finished since an early read.
            return if is_early {
                self.take(holder, once_held)
            } else {
                Err(self.refusal(before))
            };
        }

        let sent = uptime();
        let bytes = self.bytes(Some(holder))?;
        let is_first = found.is_none();
        let expected = found.map(|found| found.version);
        let mut version = match self.client.put(LEASE, bytes.clone(), expected)? {
            PutOutcome::Written(version) => version,
            PutOutcome::Conflict(_) if is_early => return self.take(holder, once_held),
            PutOutcome::Conflict(winner) => {
                return Err(self.refusal(self.status_of(winner.as_ref())?));
            }
        };
        if is_first {
            version = self
                .probe_true_condition(&bytes, version)
                .inspect_err(|_| self.remove_if_useless())?;
        }

        let lease = Lease::start(HeldLease {
            leases: self.clone(),
            holder: holder.clone(),
            version: Mutex::new(version),
            until: Mutex::new(Some(sent + self.term)),
        })?;
        let probes = self.start_false_probes(&bytes);
        let read = once_held();
        if let Err(error) = self.require_rejections(probes) {
            drop(lease);
            if is_first {
                self.remove_if_useless();
            }
            return Err(error);
        }
        read.map(|()| (lease, before.map(|status| status.holder)))
    }

    /// Deletes the lease that this run has just created, if the store has no conditional writes.
    /// Such a store may not let the lease be released either.
    fn remove_if_useless(&self) {
        if self.client.lacks_conditions() {
            let _ = self.client.delete(LEASE.to_owned());
        }
    }

    /// Checks that the store accepts a correct `If-Match`, by replacing the lease that was just
    /// created. A later run would find that out anyway, but by then there would be objects whose
    /// state can never be locked again.
    fn probe_true_condition(&self, own: &[u8], version: Version) -> Result<Version, StateError> {
        if let Some(replaced) = self
            .client
            .start_probe(LEASE, own.to_vec(), Some(version.clone()))
            .wait()?
        {
            return Ok(replaced);
        }
        match self.client.get(LEASE)? {
            Some(found) if found.bytes != own => Err(self.refusal(self.status_of(Some(&found))?)),
            // Only the response was lost.
            Some(found) if found.version != version => Ok(found.version),
            _ => {
                self.client.note_lack_of_conditions();
                let message = format!(
                    "the backend of the state {} rejects conditions: it refused a write that \
                     If-Match allows",
                    self.client.state
                );
                let help = "The state could be written only once there. Use a backend with \
                            conditional writes, and no proxy that changes ETags.";
                Err(state_error(StateErrorKind::System, message, help))
            }
        }
    }

    /// Starts two writes that the store must reject, unless it has done so before. If it accepts
    /// them, it has only overwritten this run's own lease.
    fn start_false_probes(&self, own: &[u8]) -> Vec<FalseProbe> {
        if self.probed.get().is_some() {
            return Vec::new();
        }
        let wrong = Version {
            e_tag: Some(format!("\"{:032}\"", 0)),
            version: Some("1".to_owned()),
        };
        [(None, "If-None-Match"), (Some(wrong), "If-Match")]
            .into_iter()
            .map(|(expected, condition)| FalseProbe {
                condition,
                write: self.client.start_probe(LEASE, own.to_vec(), expected),
            })
            .collect()
    }

    /// Fails unless the store rejects each probe.
    fn require_rejections(&self, probes: Vec<FalseProbe>) -> Result<(), StateError> {
        // Wait for all of them first, because a late one could undo the release of the lease.
        let outcomes: Vec<_> = probes
            .into_iter()
            .map(|probe| (probe.condition, probe.write.wait()))
            .collect();
        for (condition, accepted) in outcomes {
            if accepted?.is_some() {
                self.client.note_lack_of_conditions();
                let message = format!(
                    "the backend of the state {} ignores conditions: it accepted a write that \
                     {condition} forbids",
                    self.client.state
                );
                let help = "Two runs could overwrite each other's changes there. Use a backend \
                            with conditional writes, and no proxy that drops these headers.";
                return Err(state_error(StateErrorKind::System, message, help));
            }
        }
        self.probed.get_or_init(|| ());
        Ok(())
    }

    fn refusal(&self, status: Option<LockStatus>) -> StateError {
        let by = status.map_or_else(
            || "another run of pravo".to_owned(),
            |status| status.holder.to_string(),
        );
        let help = message!(
            "Use {} 5m to wait for it. If that run is gone, its lease will expire, or you can \
             end it now with {}.",
            Flag::Wait,
            Subcommand::StateLock.with_flag(Flag::Break)
        );
        state_error(
            StateErrorKind::Locked,
            format!("the state {} is locked by {by}", self.client.state),
            help,
        )
    }

    /// Revokes the lease of the current holder.
    ///
    /// Returns that holder, or `None` if nobody holds the lease. Fails if another run has taken the
    /// lease in the meantime.
    pub(crate) fn revoke(&self) -> Result<Option<Holder>, StateError> {
        let Some(found) = self.client.get(LEASE)? else {
            return Ok(None);
        };
        let holder = self.status_of(Some(&found))?.map(|status| status.holder);
        let run = holder.as_ref().map_or("", |holder| &holder.origin.run);
        if self.rewrite(run, found.version, None)?.is_some() {
            return Ok(holder);
        }

        // That run has lost or released the lease in the meantime.
        match self.status()? {
            Some(next) => Err(self.refusal(Some(next))),
            None => Ok(None),
        }
    }

    /// Rewrites a run's lease. Returns `None` if that run no longer holds it.
    ///
    /// With a `holder` this is a renewal, and with `None` a release. `version` is the last one that
    /// the caller knows, and the result is the new one.
    fn rewrite(
        &self,
        run: &str,
        mut version: Version,
        holder: Option<&Holder>,
    ) -> Result<Option<Version>, StateError> {
        for _ in 0..RENEWALS_PER_TERM {
            match self.client.put(LEASE, self.bytes(holder)?, Some(version))? {
                PutOutcome::Written(version) => return Ok(Some(version)),
                // A renewal got there first, or one that had timed out arrived after all.
                PutOutcome::Conflict(Some(found))
                    if self
                        .status_of(Some(&found))?
                        .is_some_and(|status| status.holder.origin.run == run) =>
                {
                    version = found.version
                }
                PutOutcome::Conflict(_) => break,
            }
        }
        Ok(None)
    }
}

/// A write whose condition is false.
struct FalseProbe {
    /// The header with the condition.
    condition: &'static str,
    write: PendingRequest<Option<Version>>,
}

/// A lease that this run has taken.
struct HeldLease {
    leases: Arc<LeaseStore>,
    holder: Holder,
    /// Locked during a renewal, so that there is one at a time.
    version: Mutex<Version>,
    /// The uptime at which the lease expires. `None` once it has been lost, or a call has been
    /// refused.
    until: Mutex<Option<Duration>>,
}

impl HeldLease {
    /// Renews the lease, and returns `false` if it is no longer this run's. An expired lease can be
    /// renewed, because whoever takes it over changes its version.
    fn renew(&self) -> bool {
        let mut version = locked(&self.version);
        let sent = uptime();
        let run = &self.holder.origin.run;
        let Ok(renewed) = self
            .leases
            .rewrite(run, version.clone(), Some(&self.holder))
        else {
            // The store cannot be reached. The lease keeps its old expiry until a later attempt.
            return true;
        };

        let mut until = locked(&self.until);
        let Some(renewed) = renewed else {
            *until = None;
            return false;
        };
        // Once a call has been refused, a renewal does not make the lease valid again.
        if until.is_some() {
            *until = Some(sent + self.leases.term);
        }
        *version = renewed;
        true
    }

    /// Keeps renewing the lease until the sender of `stopped` is dropped, and then releases it.
    fn renew_until(&self, stopped: &mpsc::Receiver<()>) {
        let pause = self.leases.term / RENEWALS_PER_TERM;
        while stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
            if !self.renew() {
                return;
            }
        }
        let version = locked(&self.version).clone();
        // If this fails, the lease simply expires.
        let _ = self.leases.rewrite(&self.holder.origin.run, version, None);
    }
}

/// Tells whether the holder may still call providers.
#[derive(Clone)]
pub(crate) struct LeaseValidity(Arc<HeldLease>);

impl LeaseValidity {
    /// Fails if the lease has expired or was lost. After one refusal, all later calls are refused
    /// too.
    pub(crate) fn check(&self) -> Result<(), StateError> {
        locked(&self.0.until).take_if(|until| uptime() >= *until);
        self.check_not_lost()
    }

    /// Whether the lease has neither expired nor been lost.
    pub(super) fn is_current(&self) -> bool {
        locked(&self.0.until).is_some_and(|until| uptime() < until)
    }

    /// Like [`Self::check`], but accepts a lease that has only expired.
    pub(crate) fn check_not_lost(&self) -> Result<(), StateError> {
        locked(&self.0.until).map(drop).ok_or_else(|| {
            let message = format!(
                "the lease on the state {} has expired or was broken, so no more providers are \
                 called",
                self.0.leases.client.state
            );
            state_error(
                StateErrorKind::Locked,
                message,
                "Run the command again. $settings.state.lease sets how long the backend may be \
                 unreachable.",
            )
        })
    }

    /// Renews a lease that has expired or is about to, without waiting for the thread to do so.
    pub(super) fn catch_up(&self) {
        let margin = self.0.leases.term / RENEWALS_PER_TERM;
        let until = *locked(&self.0.until);
        if until.is_some_and(|until| uptime() + margin >= until) {
            self.0.renew();
        }
    }
}

/// A lease that a thread keeps renewing. It is released when it is dropped.
pub(crate) struct Lease {
    pub(super) validity: LeaseValidity,
    renewer: Option<(Sender<()>, JoinHandle<()>)>,
}

impl Lease {
    fn start(held: HeldLease) -> Result<Self, StateError> {
        let held = Arc::new(held);
        let (stop, stopped) = mpsc::channel();
        let validity = LeaseValidity(held.clone());
        let thread = std::thread::Builder::new()
            .name("pravo-lease".to_owned())
            .spawn(move || held.renew_until(&stopped));
        let state = &*validity.0.leases.client.state;
        let thread = thread.map_err(|error| system_error("lock", state.as_ref(), &error))?;
        Ok(Self {
            validity,
            renewer: Some((stop, thread)),
        })
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.renewer.take() {
            drop(stop);
            let _ = thread.join();
        }
    }
}
