//! Blocking work in an asynchronous program.

use tokio::runtime::{Handle, RuntimeFlavor};

/// The stack size of a background evaluation thread. It matches that of the main thread.
pub(crate) const STACK: usize = 8 << 20;

/// Runs something that may block for a long time. On Tokio's multi-threaded runtime, the other
/// tasks move to another thread meanwhile.
pub(crate) fn blocking<T>(work: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        _ => work(),
    }
}
