//! The `pravo` binary that the integration tests run. The same `cargo test` builds both, so
//! wasmtime is not built a second time with other features.

fn main() -> std::process::ExitCode {
    pravo::main()
}
