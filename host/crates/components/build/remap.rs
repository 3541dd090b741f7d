//! Keeps the paths of the building machine out of the bundled components.
//!
//! The tests include this file too. They build their guests in the same target directory, and with
//! other flags each build would recompile the other's dependencies.

#[path = "../../authoring/src/rust/remap.rs"]
mod shared;

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Arguments for cargo.
pub fn arguments(workspace: &Path, target: &Path) -> [String; 2] {
    let cargo_home = env::var_os("CARGO_HOME")
        .map(PathBuf::from)
        .or_else(|| Some(env::home_dir()?.join(".cargo")));
    shared::arguments(
        &[(workspace, "/pravo"), (target, "/target")],
        cargo_home,
        || {
            let mut rustc = Command::new("rustc");
            rustc.current_dir(workspace);
            rustc
        },
    )
}
