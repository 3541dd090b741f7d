//! The `pravo` binary.

/// Evaluating and decoding create and free millions of small values, which this allocator does much
/// faster than the C library's.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    pravo::main()
}
