//! The `pravo` binary.

use std::process::ExitCode;

/// Evaluating and decoding create and free millions of small values, which this allocator does much
/// faster than the C library's.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The usual size of a main thread's stack.
const STACK: usize = 8 << 20;

fn main() -> ExitCode {
    // For the main thread, musl reports only the part of the stack that is mapped so far. The
    // evaluators would take it for nearly full, and allocate another for every expression.
    if cfg!(target_env = "musl") {
        let thread = std::thread::Builder::new().name("main".to_owned());
        if let Ok(thread) = thread.stack_size(STACK).spawn(pravo::main) {
            return thread
                .join()
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        }
    }
    pravo::main()
}
