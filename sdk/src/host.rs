//! Host services other than files and HTTP. In native tests, log lines go to standard error and
//! pauses take no time.

#[cfg(feature = "log")]
pub(crate) mod log_records;
#[cfg(feature = "tracing")]
pub(crate) mod tracing_events;

use std::time::Duration;

use crate::diagnostics::{Diagnostic, DiagnosticExt, Result};
#[cfg(not(target_arch = "wasm32"))]
use crate::testing::sandbox;

/// The severity of a log line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Level {
    /// Every step.
    Trace,
    /// For the provider's author.
    Debug,
    /// For the operator.
    Info,
    /// Something unexpected happened.
    Warn,
    /// Something failed.
    Error,
}

/// Writes a line to the host's log.
pub fn log(level: Level, message: &str) {
    #[cfg(target_arch = "wasm32")]
    {
        use crate::world::bindings::pravo::provider::host;
        let level = match level {
            Level::Trace => host::Level::Trace,
            Level::Debug => host::Level::Debug,
            Level::Info => host::Level::Info,
            Level::Warn => host::Level::Warn,
            Level::Error => host::Level::Error,
        };
        host::log(level, message);
    }
    #[cfg(not(target_arch = "wasm32"))]
    sandbox::log(level, message);
}

/// Reports the progress of the current operation to the user.
pub fn progress(message: &str) {
    #[cfg(target_arch = "wasm32")]
    crate::world::bindings::pravo::provider::host::progress(message);
    #[cfg(not(target_arch = "wasm32"))]
    sandbox::progress(message);
}

/// Whether the operator has asked the run to stop. Long operations should check this and return
/// early.
pub fn stopping() -> bool {
    #[cfg(target_arch = "wasm32")]
    return crate::world::bindings::pravo::provider::host::stopping();
    #[cfg(not(target_arch = "wasm32"))]
    sandbox::stopping()
}

/// An ID that stays the same for the lifetime of a state, for marking remote objects as belonging
/// to this project. `None` if there is no state.
pub fn project_id() -> Option<String> {
    #[cfg(target_arch = "wasm32")]
    return crate::world::added::pravo::provider0_2_0::project::id();
    #[cfg(not(target_arch = "wasm32"))]
    Some(crate::testing::PROJECT_ID.to_owned())
}

/// Pauses. Unlike [`std::thread::sleep`], it needs no `clock` grant and can be interrupted.
///
/// # Errors
/// Fails if the operator interrupts the run.
pub fn sleep(duration: Duration) -> Result<()> {
    #[cfg(target_arch = "wasm32")]
    let completed = crate::world::added::pravo::provider0_2_0::wait::sleep(
        duration
            .as_nanos()
            .div_ceil(1_000_000)
            .try_into()
            .unwrap_or(u64::MAX),
    );
    #[cfg(not(target_arch = "wasm32"))]
    let completed = sandbox::sleep(duration);
    if completed {
        Ok(())
    } else {
        Err(Diagnostic::error(
            "Interrupted",
            "The run was stopped while the provider waited.",
        )
        .into())
    }
}
