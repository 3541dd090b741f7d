//! Finds the commit that `pravo version` names.

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

/// `git archive` replaces the placeholder in this file with the commit.
const ARCHIVED: &str = include_str!("archived-commit");

/// The files that a commit or a checkout changes.
const REFERENCES: [&str; 4] = ["HEAD", "refs/heads", "packed-refs", "reftable"];

pub fn find() -> Option<String> {
    println!("cargo::rerun-if-env-changed=PRAVO_COMMIT");
    env::var("PRAVO_COMMIT")
        .ok()
        .filter(|commit| !commit.is_empty())
        .or_else(|| hash(ARCHIVED))
        .or_else(checked_out)
}

fn checked_out() -> Option<String> {
    let package = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR")?);
    let top = package.parent()?;
    // `cargo install --git` works without Git, and names its checkout after the commit.
    if top.join(".cargo-ok").exists() {
        return rev_parse(top, &["HEAD"]).or_else(|| hash(top.file_name()?.to_str()?));
    }
    // Otherwise every commit would rebuild the CLI and the tests.
    if !crate::is_release() {
        return None;
    }
    for name in REFERENCES {
        let path = rev_parse(top, &["--git-path", name])?;
        if Path::new(&path).exists() {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    rev_parse(top, &["HEAD"])
}

/// Asks only the repository at `top`, because the sources may have been copied into another one.
fn rev_parse(top: &Path, arguments: &[&str]) -> Option<String> {
    let output = Command::new("git")
        .arg("--git-dir")
        .arg(top.join(".git"))
        .arg("rev-parse")
        .args(arguments)
        .output()
        .ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim().to_owned())
}

fn hash(text: &str) -> Option<String> {
    let text = text.trim();
    text.bytes()
        .all(|byte| byte.is_ascii_hexdigit())
        .then(|| text.to_owned())
}
