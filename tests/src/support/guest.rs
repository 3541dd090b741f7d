//! Components for tests, built once per run from `tests/guests/NAME`.

#[path = "../../../host/crates/bundled/build/remap.rs"]
mod remap;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, OnceLock};

use super::sandbox::{binary, repository};

/// The path of a guest's component, which is built first if it is missing or out of date.
///
/// # Panics
/// If it cannot be built.
pub fn component(name: &'static str) -> &'static Path {
    static BUILT: OnceLock<Mutex<BTreeMap<&'static str, &'static Path>>> = OnceLock::new();
    let mut built = BUILT
        .get_or_init(Mutex::default)
        .lock()
        .unwrap_or_else(std::sync::PoisonError::into_inner);
    built
        .entry(name)
        .or_insert_with(|| Box::leak(build(name).into_boxed_path()))
}

fn build(name: &str) -> PathBuf {
    let cargo = std::env::var_os("PRAVO_WASM_CARGO")
        .or_else(|| std::env::var_os("CARGO"))
        .unwrap_or_else(|| "cargo".into());
    let mut command = Command::new(cargo);
    outside_of_cargo(&mut command);
    let package = format!("guest-{name}");
    command.args([
        "build",
        "--quiet",
        "--locked",
        "--profile",
        "component-dev",
        "--target",
        "wasm32-wasip2",
        "--package",
        &package,
    ]);
    command.args(remap::arguments(&repository(), &target()));
    let status = command
        .current_dir(repository())
        .status()
        .expect("cargo runs");
    assert!(
        status.success(),
        "the guest {name} could not be built; is the target wasm32-wasip2 installed? `make test` \
         adds it"
    );
    target()
        .join("wasm32-wasip2/component-dev")
        .join(format!("guest_{name}.wasm"))
}

/// Where guests are built: with the bundled providers, whose dependencies they share.
fn target() -> PathBuf {
    binary()
        .ancestors()
        .nth(3)
        .expect("the binary is in a target directory")
        .join("components")
}

/// Removes the variables of the cargo that runs the tests from a command, and points it at the
/// guests' target directory.
pub fn outside_of_cargo(command: &mut Command) {
    for (variable, _) in std::env::vars_os() {
        let text = variable.to_string_lossy();
        if text.starts_with("RUSTC")
            || text.starts_with("CARGO") && text != "CARGO_HOME"
            || text == "RUSTFLAGS"
        {
            command.env_remove(&variable);
        }
    }
    command.env("CARGO_TARGET_DIR", target());
}
