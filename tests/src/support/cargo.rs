//! Asks cargo about the workspace.

use std::process::Command;

use serde_json::Value;

use super::sandbox::{Ran, repository};

/// Runs cargo in the repository and returns what it prints. Arguments are separated by spaces.
///
/// # Panics
/// If it fails.
pub fn cargo(line: &str) -> String {
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let output = Command::new(cargo)
        .args(line.split(' '))
        .current_dir(repository())
        .output()
        .expect("cargo runs");
    Ran::from(output).exits(0).stdout
}

/// The packages of the workspace, as `cargo metadata` describes them.
///
/// # Panics
/// If cargo fails.
pub fn members() -> Vec<Value> {
    let metadata = cargo("metadata --format-version 1 --no-deps --offline");
    let metadata: Value = serde_json::from_str(&metadata).expect("cargo writes JSON");
    metadata["packages"]
        .as_array()
        .expect("there are packages")
        .clone()
}
