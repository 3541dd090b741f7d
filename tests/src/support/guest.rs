//! Components for tests, built once per run from `tests/guests/NAME`.

#[path = "../../../host/crates/components/build/remap.rs"]
mod remap;

use std::path::{Path, PathBuf};
use std::process::Command;

use super::run;
use super::sandbox::{binary, repository};

/// The path of a guest's component, which is built first if it is missing or out of date.
///
/// # Panics
/// If it cannot be built.
pub fn component(name: &'static str) -> &'static Path {
    run::once("guests", build_all);
    let path = target().join(format!("wasm32-wasip2/component-dev/guest_{name}.wasm"));
    Box::leak(path.into_boxed_path())
}

fn build_all() {
    let cargo = std::env::var_os("PRAVO_WASM_CARGO")
        .or_else(|| std::env::var_os("CARGO"))
        .unwrap_or_else(|| "cargo".into());
    let mut command = Command::new(cargo);
    outside_of_cargo(&mut command);
    command.args([
        "build",
        "--quiet",
        "--locked",
        "--profile",
        "component-dev",
        "--target",
        "wasm32-wasip2",
        "--package=guest-*",
        // These are built already. Without them, cargo would select other features for the SDK's
        // dependencies and compile them again.
        "--package=provider-*",
    ]);
    command.args(remap::arguments(&repository(), &target()));
    let status = command
        .current_dir(repository())
        .status()
        .expect("cargo runs");
    assert!(
        status.success(),
        "the guests could not be built; is the target wasm32-wasip2 installed? `make test` \
         adds it"
    );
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
/// guests' target directory. It stays offline, because guests use only the workspace's dependencies.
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
    command
        .env("CARGO_TARGET_DIR", target())
        .env("CARGO_NET_OFFLINE", "true")
        // These only save time.
        .envs([
            ("CARGO_INCREMENTAL", "0"),
            ("CARGO_PROFILE_DEV_DEBUG", "false"),
        ]);
}
