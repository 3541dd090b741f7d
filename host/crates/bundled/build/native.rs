//! The compiler for the bundled providers' native code.
//!
//! It runs in the build script, instead of a baseline compiler at run time. That way there is one
//! compiler to trust, and a first run is as fast as any other.

#[path = "../../wasm/src/engine/compiler.rs"]
mod compiler;

use std::env;

use wasmtime::Engine;

/// An engine whose code runs on every processor of `target`. Without the feature `cross`, Cranelift
/// has only the backend for this machine. The result is then `None` for another architecture, and
/// the binary compiles its providers when it first uses them.
pub fn engine(target: &str) -> Result<Option<Engine>, String> {
    let is_native = env::var("CARGO_CFG_TARGET_ARCH")
        .is_ok_and(|architecture| architecture == env::consts::ARCH);
    if !is_native && !cfg!(feature = "cross") {
        println!(
            "cargo::warning=the bundled providers are not compiled ahead of time for {target}, so \
             their first start will take a second or two"
        );
        return Ok(None);
    }
    let mut config = compiler::config(compiler::FULL_RESERVATION);
    // Backtraces do not need this table to name their functions.
    config.generate_address_map(false);
    // Naming the target keeps wasmtime from using the optional instructions of this machine.
    let engine = config.target(target).and_then(|config| Engine::new(config));
    engine
        .map(Some)
        .map_err(|error| format!("cannot compile components for {target}: {error:#}"))
}
