//! Blocking work in an asynchronous program.

use std::{io, thread};

use tokio::runtime::{Builder, Handle, RuntimeFlavor};

use crate::Error;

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

/// Runs a future to its end from code that is not asynchronous, such as taking a lock. It gets a
/// thread of its own, since the caller may be running on the runtime.
pub(crate) fn block_on<F: Future<Output: Send>>(
    start: impl FnOnce() -> F + Send,
) -> Result<F::Output, Error> {
    let runtime = Handle::try_current();
    let run = || match runtime {
        Ok(runtime) => Ok(runtime.block_on(start())),
        Err(_) => Ok(Builder::new_current_thread()
            .enable_all()
            .build()?
            .block_on(start())),
    };
    let result = thread::scope(|scope| {
        let thread = thread::Builder::new()
            .stack_size(STACK)
            .spawn_scoped(scope, run)?;
        blocking(|| thread.join()).unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    });
    result.map_err(|error| no_thread(&error))
}

/// The error for a thread or a runtime that could not be started.
pub(crate) fn no_thread(error: &io::Error) -> Error {
    Error::message("runtime", format!("cannot start a thread: {error}"))
}
