//! The data of a wasmtime store, which determines what a guest can see.
//!
//! WASI is linked because every language's standard library imports it, but it provides almost
//! nothing: no arguments, directories, sockets, name resolution or input, and only the granted
//! environment variables. The clock is frozen and randomness is denied unless they are granted.
//! Output goes into a bounded buffer, which is shown if the guest crashes. Standard error also goes
//! to the log.

use std::fmt;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use pravo_files::Environment;
use pravo_model::capability::{Capability, Grants};
use pravo_model::opaque_arc::OpaqueArc;
use pravo_model::provider::Progress;
use pravo_net::activity::Caller;
use pravo_net::egress::{Effect, Egress, Network};
use tokio_util::sync::CancellationToken;
use wasmtime::ResourceLimiter;
use wasmtime::component::ResourceTable;
use wasmtime_wasi::{Deterministic, WasiCtx, WasiCtxBuilder, WasiCtxView, WasiView};

use crate::clock::ClockUsage;
use crate::files::{FileSandbox, InputRecorder};
use crate::limits::{Exceeded, Limit, Limits};
use crate::log::GuestLog;
use crate::log_rate::LogRate;
use crate::meter::CpuMeter;
use crate::tail::OutputTail;

/// The most random bytes that a guest can request at once.
const MAX_RANDOM: u64 = 1 << 20;

/// The size of a table element, in bytes.
const TABLE_ELEMENT: usize = 16;

/// The limit on each of a component's core instances, tables and memories. Languages need only a
/// handful.
const MAX_CORE_INSTANCES: usize = 200;

/// What all providers of a host share.
pub(crate) struct RunContext {
    pub(crate) environment: Environment,
    pub(crate) network: Arc<Network>,
    project: Mutex<Option<String>>,
}

impl fmt::Debug for RunContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RunContext").finish_non_exhaustive()
    }
}

impl RunContext {
    pub(crate) fn new(root: &Path, environment: &Environment) -> Self {
        Self {
            environment: environment.clone(),
            network: Arc::new(Network::new(root, environment)),
            project: Mutex::default(),
        }
    }

    pub(crate) fn project(&self) -> Option<String> {
        self.project
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    pub(crate) fn set_project(&self, id: String) {
        *self.project.lock().unwrap_or_else(PoisonError::into_inner) = Some(id);
    }
}

/// What all instances of one provider share.
#[derive(Debug)]
pub(crate) struct ProviderContext {
    /// The provider's name in messages.
    pub(crate) name: String,
    pub(crate) grants: Grants,
    pub(crate) limits: Limits,
    pub(crate) files: Arc<FileSandbox>,
    pub(crate) log_rate: LogRate,
    pub(crate) run: OpaqueArc<RunContext>,
    pub(crate) egress: OpaqueArc<Egress>,
    interrupt: CancellationToken,
}

impl ProviderContext {
    pub(crate) fn new(
        name: &str,
        grants: Grants,
        limits: Limits,
        files: FileSandbox,
        run: Arc<RunContext>,
    ) -> Self {
        let files = Arc::new(files);
        let log_rate = LogRate::new(limits.get(Limit::LogRate));
        let interrupt = CancellationToken::new();
        let grants = Grants {
            fs: files.grants(),
            ..grants
        };
        let egress = Egress::new(run.network.clone(), name, grants.clone(), limits.clone())
            .with_interrupt(interrupt.clone());
        Self {
            name: name.to_owned(),
            grants,
            limits,
            files,
            log_rate,
            run: run.into(),
            egress: OpaqueArc::new(egress),
            interrupt,
        }
    }

    /// Tells the guests that the operator has interrupted the run.
    pub(crate) fn stop(&self) {
        self.interrupt.cancel();
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.interrupt.is_cancelled()
    }

    /// Sleeps. Returns `false` if the run was interrupted.
    pub(crate) async fn sleep(&self, time: Duration) -> bool {
        tokio::time::timeout(time, self.interrupt.cancelled())
            .await
            .is_err()
    }
}

/// The state of one call.
#[derive(Default)]
pub(crate) struct CallState {
    pub(crate) caller: Caller,
    /// Whether the guest is a Terraform provider, which does not expect its credentials to be
    /// replaced.
    pub(crate) is_terraform: bool,
    pub(crate) meter: Arc<CpuMeter>,
    pub(crate) progress: Option<Progress>,
    /// Bytes written to files.
    pub(crate) written: u64,
    /// Files and directories created.
    pub(crate) created: u64,
    /// Whether the guest has tried to read a file through the `files` import.
    pub(crate) has_read_file: bool,
    /// Collects the files that the guest looks at. Set while the guest plans.
    pub(crate) inputs: Option<InputRecorder>,
    /// What the call's requests may have changed.
    pub(crate) effect: Effect,
    /// Whether the guest has asked to send a request that may be a write.
    pub(crate) has_tried_write: bool,
    /// Whether the guest has tried to use WASI's sockets, which are always denied.
    pub(crate) has_tried_socket: bool,
    pub(crate) clock_usage: ClockUsage,
    /// A request that pravo refused, or else the error of the latest request if it got no response.
    pub(crate) failed_request: Option<pravo_net::egress::Error>,
    /// The error message, if the guest tried to remove a file that no grant covers.
    pub(crate) refused_removal: Option<String>,
    /// The object that the guest has saved last.
    pub(crate) checkpoint: Option<crate::bindings::types::Object>,
    /// Set while the guest applies a change.
    pub(crate) checkpoint_type: Option<crate::provider::CheckpointType>,
}

/// The guest needs a capability that it was not granted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("it {what}, for which it has no permission; allow it with {}", capability.allow_text())]
pub(crate) struct Denied {
    /// What the guest did.
    pub(crate) what: &'static str,
    /// The capability that would allow it.
    pub(crate) capability: Capability,
}

/// The data of a store.
pub(crate) struct Guest {
    pub(crate) shared: Arc<ProviderContext>,
    pub(crate) call: CallState,
    pub(crate) memory: MemoryLimiter,
    pub(crate) output: OutputTail,
    pub(crate) log: GuestLog,
    /// How long the guest has slept, in nanoseconds. This is its monotonic clock unless the real
    /// one is granted.
    pub(crate) slept: u64,
    wasi: WasiCtx,
    table: ResourceTable,
}

impl Guest {
    pub(crate) fn new(shared: Arc<ProviderContext>) -> Self {
        let output = OutputTail::default();
        let log = GuestLog::new(shared.clone());
        let mut table = ResourceTable::new();
        table.set_max_capacity(shared.limits.size(Limit::Handles));
        let memory = MemoryLimiter {
            limit: shared.limits.size(Limit::Memory),
            used: 0,
            last_growth: 0,
            refused: false,
        };
        let wasi = wasi_context(
            &shared.grants,
            &output,
            &log,
            shared.egress.variables(&shared.run.environment),
        );
        Self {
            shared,
            call: CallState::default(),
            memory,
            output,
            log,
            slept: 0,
            wasi,
            table,
        }
    }

    /// Counts a sleep that begins now.
    pub(crate) fn note_sleep(&mut self, nanoseconds: u64) {
        self.slept = self.slept.saturating_add(nanoseconds);
        self.call
            .clock_usage
            .note_sleep(Duration::from_nanos(nanoseconds));
    }

    /// The error that ends a call which exceeded a limit.
    pub(crate) fn exceeded(&self, limit: Limit) -> wasmtime::Error {
        let exceeded: Exceeded = self.shared.limits.exceeded(limit);
        wasmtime::Error::new(exceeded)
    }
}

fn wasi_context(
    grants: &Grants,
    output: &OutputTail,
    log: &GuestLog,
    variables: impl IntoIterator<Item = (String, String)>,
) -> WasiCtx {
    let mut builder = WasiCtxBuilder::new();
    builder
        .stdout(output.clone())
        .stderr(output.copying_to(log))
        .max_random_size(MAX_RANDOM);
    builder
        .allow_tcp(false)
        .allow_udp(false)
        .allow_ip_name_lookup(false);
    for (name, value) in variables {
        builder.env(name, value);
    }
    if !grants.random {
        builder
            .insecure_random(Deterministic::new(vec![0x5a]))
            .insecure_random_seed(0);
    }
    builder.build()
}

impl WasiView for Guest {
    fn ctx(&mut self) -> WasiCtxView<'_> {
        WasiCtxView {
            ctx: &mut self.wasi,
            table: &mut self.table,
        }
    }
}

/// Counts the bytes of all linear memories and tables of a store together.
#[derive(Debug)]
pub(crate) struct MemoryLimiter {
    limit: usize,
    used: usize,
    /// The size of the latest growth, which is taken back if the growth then fails.
    last_growth: usize,
    /// Whether the guest has asked for more than the limit. Most guests abort after that.
    pub(crate) refused: bool,
}

impl MemoryLimiter {
    fn grow(&mut self, bytes: usize) -> bool {
        let wanted = self.used.saturating_add(bytes);
        if wanted > self.limit {
            self.refused = true;
            return false;
        }
        self.used = wanted;
        self.last_growth = bytes;
        true
    }

    /// Whether so much memory is in use that the next call might run out. A linear memory never
    /// shrinks.
    pub(crate) fn is_nearly_full(&self) -> bool {
        self.refused || self.used > self.limit / 2
    }

    fn undo_last_growth(&mut self) {
        self.used = self.used.saturating_sub(self.last_growth);
        self.last_growth = 0;
    }
}

impl ResourceLimiter for MemoryLimiter {
    fn memory_growing(
        &mut self,
        current: usize,
        desired: usize,
        maximum: Option<usize>,
    ) -> wasmtime::Result<bool> {
        Ok(maximum.is_none_or(|maximum| desired <= maximum)
            && self.grow(desired.saturating_sub(current)))
    }

    fn memory_grow_failed(&mut self, error: wasmtime::Error) -> wasmtime::Result<()> {
        self.undo_last_growth();
        // Otherwise the guest would abort, and get the blame.
        if crate::engine::is_out_of_memory(&error) {
            return Err(error);
        }
        Ok(())
    }

    fn table_growing(
        &mut self,
        current: usize,
        desired: usize,
        maximum: Option<usize>,
    ) -> wasmtime::Result<bool> {
        let bytes = desired
            .saturating_sub(current)
            .saturating_mul(TABLE_ELEMENT);
        Ok(maximum.is_none_or(|maximum| desired <= maximum) && self.grow(bytes))
    }

    fn table_grow_failed(&mut self, _: wasmtime::Error) -> wasmtime::Result<()> {
        self.undo_last_growth();
        Ok(())
    }

    fn instances(&self) -> usize {
        MAX_CORE_INSTANCES
    }

    fn tables(&self) -> usize {
        MAX_CORE_INSTANCES
    }

    fn memories(&self) -> usize {
        MAX_CORE_INSTANCES
    }
}
