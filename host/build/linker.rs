//! Has the linker merge identical functions, if it can. Each crate has its own copies of generic
//! code, so this saves several megabytes.

use std::path::PathBuf;
use std::process::Command;
use std::{env, fs};

const MERGE: &str = "-Wl,--icf=all";

pub fn merge_functions() {
    if links_with(MERGE) == Some(true) {
        println!("cargo::rustc-link-arg-bins={MERGE}");
    }
}

/// Whether an empty program can be linked with this argument. LLD and mold accept it, but GNU ld
/// and Apple's linker do not.
fn links_with(argument: &str) -> Option<bool> {
    let out = PathBuf::from(env::var_os("OUT_DIR")?);
    let source = out.join("probe.rs");
    fs::write(&source, "fn main() {}").ok()?;
    let mut rustc = Command::new(env::var_os("RUSTC")?);
    rustc
        .arg(source)
        .arg("--out-dir")
        .arg(out)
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
    Some(rustc.output().ok()?.status.success())
}
