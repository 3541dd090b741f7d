//! Embeds the files that `pravo provider new` copies into a project: the SDKs, their templates, and
//! what they are built from.

use std::error::Error;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

/// Files and directories, relative to the repository.
const EMBEDDED: &[&str] = &[
    "Cargo.toml",
    "LICENSE",
    "sdk",
    "wit",
    "host/crates/diag",
    "host/crates/model",
];

/// Directories with the SDKs' own tests, and with what tools leave behind.
const SKIPPED: &[&str] = &["tests", "target", "build", "node_modules", "__pycache__"];

fn main() -> Result<(), Box<dyn Error>> {
    let variable = |name: &str| {
        env::var_os(name)
            .map(PathBuf::from)
            .ok_or(format!("{name} is not set"))
    };
    let manifest = variable("CARGO_MANIFEST_DIR")?;
    let repository = manifest
        .ancestors()
        .nth(3)
        .ok_or("the crate is not in pravo's repository")?;
    let mut files = Vec::new();
    for path in EMBEDDED.iter().map(|path| repository.join(path)) {
        println!("cargo::rerun-if-changed={}", path.display());
        collect(path, &mut files)?;
    }
    files.sort();
    let mut list = String::from("&[\n");
    for file in &files {
        writeln!(
            list,
            "    ({:?}, include_bytes!({file:?})),",
            file.strip_prefix(repository)?
        )?;
    }
    Ok(fs::write(
        variable("OUT_DIR")?.join("embedded.rs"),
        list + "]",
    )?)
}

/// Follows symbolic links, so that a project gets plain files.
fn collect(path: PathBuf, files: &mut Vec<PathBuf>) -> io::Result<()> {
    if !path.is_dir() {
        files.push(path);
    } else if !is_skipped(&path) {
        for entry in fs::read_dir(path)? {
            collect(entry?.path(), files)?;
        }
    }
    Ok(())
}

fn is_skipped(directory: &Path) -> bool {
    SKIPPED.iter().any(|name| directory.ends_with(name))
}
