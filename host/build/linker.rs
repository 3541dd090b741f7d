//! Makes the program smaller and quicker to start, with the linker options that work here.

use std::path::PathBuf;
use std::process::Command;
use std::{env, fs};

const MERGE_FUNCTIONS: &str = "-Wl,--icf=all";
const PACK_RELOCATIONS: &str = "-Wl,-z,pack-relative-relocs";

/// Has the linker merge identical functions. Each crate has its own copies of generic code, so this
/// saves several megabytes. LLD and mold can do that, but GNU ld and Apple's linker cannot.
pub fn merge_functions() {
    if link_probe(MERGE_FUNCTIONS).is_some() {
        println!("cargo::rustc-link-arg-bins={MERGE_FUNCTIONS}");
    }
}

/// Has the linker compress the table of relocations, which saves a quarter of the time to start.
///
/// The loader has to understand that table, as it does since glibc 2.36. Only running a program
/// shows whether the loader does, so a build for another platform keeps the plain table.
pub fn pack_relocations() {
    if env::var_os("HOST") != env::var_os("TARGET") {
        return;
    }
    let Some(probe) = link_probe(PACK_RELOCATIONS) else {
        return;
    };
    let outcome = Command::new(probe).output();
    if outcome.is_ok_and(|output| output.status.success()) {
        println!("cargo::rustc-link-arg-bins={PACK_RELOCATIONS}");
    }
}

/// Links an empty program with this argument, and returns its path. `None` if the linker refuses.
fn link_probe(argument: &str) -> Option<PathBuf> {
    let out = PathBuf::from(env::var_os("OUT_DIR")?);
    let source = out.join("probe.rs");
    fs::write(&source, "fn main() {}").ok()?;

    let probe = out.join("probe");
    let mut rustc = Command::new(env::var_os("RUSTC")?);
    rustc
        .arg(source)
        .arg("-o")
        .arg(&probe)
        .arg("--target")
        .arg(env::var_os("TARGET")?)
        .arg(format!("-Clink-arg={argument}"));
    rustc.args(env::var("RUSTC_LINKER").map(|linker| format!("-Clinker={linker}")));
    rustc.args(
        env::var("CARGO_ENCODED_RUSTFLAGS")
            .ok()?
            .split('\x1f')
            .filter(|flag| !flag.is_empty()),
    );
    rustc.output().ok()?.status.success().then_some(probe)
}
