//! wasmtime's settings.

mod compiler;

use std::num::NonZeroUsize;

use rustix::process::{Resource, getrlimit};
use wasmtime::Engine;

use crate::limits::{Limit, Limits};

/// The stack space that remains for host functions after a guest has used up its own.
const HOST_STACK: usize = 2 << 20;

/// The address space for a linear memory if there is little of it. The native code in the binary
/// cannot be used then, so the bundled providers are compiled on first use like any other.
const SMALL_RESERVATION: u64 = 256 << 20;

/// Enough for thousands of instances with a full reservation.
const AMPLE_ADDRESS_SPACE: u64 = 1 << 44;

/// How many frames of a trap's backtrace are shown.
const BACKTRACE_FRAMES: usize = 20;

/// Creates the engine. This does not compile or load any code.
pub(crate) fn new(limits: &Limits) -> wasmtime::Result<Engine> {
    let stack = limits.size(Limit::Stack);
    let mut config = compiler::config(if has_ample_address_space() {
        compiler::FULL_RESERVATION
    } else {
        SMALL_RESERVATION
    });
    config
        .max_wasm_stack(stack)
        .async_stack_size(stack.saturating_add(HOST_STACK))
        .wasm_backtrace_max_frames(NonZeroUsize::new(BACKTRACE_FRAMES))
        .parallel_compilation(true);
    Engine::new(&config)
}

/// `ulimit -v` limits the address space, and some kernels for Arm have only 39 bits of it.
fn has_ample_address_space() -> bool {
    let limit = getrlimit(Resource::As).current.unwrap_or(u64::MAX);
    // Linux puts stacks near the end of the address space. macOS does not, but always has 47 bits.
    let end = if cfg!(target_os = "linux") {
        (&raw const limit).addr() as u64
    } else {
        u64::MAX
    };
    limit.min(end) >= AMPLE_ADDRESS_SPACE
}
