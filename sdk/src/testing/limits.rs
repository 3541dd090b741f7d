//! The sandbox's limits, in a form that tests can change.

use std::time::Duration;

use pravo_model::limits::{self, Limit};

/// The limits of one call. The defaults are the sandbox's. A native call cannot be stopped, so a
/// call that exceeds a limit fails when it returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Limits {
    /// The size in bytes of one value, file or HTTP body that is transferred to or from the
    /// sandbox.
    pub transfer: usize,
    /// Bytes written to files.
    pub written: usize,
    /// Files and directories created.
    pub files: usize,
    /// Bytes of log and progress text.
    pub log: usize,
    /// Bytes allocated at any one time, as counted by [`super::Allocator`].
    pub memory: usize,
    /// CPU time. A type's `timeout` extends it.
    pub cpu_time: Duration,
    /// Elapsed time, including the pauses that are skipped. A type's `timeout` extends it.
    pub wall_clock: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        let host = limits::Limits::default();
        Self {
            transfer: host.size(Limit::Transfer),
            written: host.size(Limit::Written),
            files: host.size(Limit::Files),
            log: host.size(Limit::Log),
            memory: host.size(Limit::Memory),
            cpu_time: host.time(Limit::CpuTime),
            wall_clock: host.time(Limit::WallClock),
        }
    }
}

impl Limits {
    pub(super) fn for_host(self) -> limits::Limits {
        let milliseconds = |time: Duration| time.as_millis().try_into().unwrap_or(u64::MAX);
        limits::Limits::default()
            .with(Limit::Transfer, self.transfer as u64)
            .with(Limit::Written, self.written as u64)
            .with(Limit::Files, self.files as u64)
            .with(Limit::Log, self.log as u64)
            .with(Limit::Memory, self.memory as u64)
            .with(Limit::CpuTime, milliseconds(self.cpu_time))
            .with(Limit::WallClock, milliseconds(self.wall_clock))
    }
}
