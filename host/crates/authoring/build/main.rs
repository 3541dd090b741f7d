//! Embeds the files that `pravo provider new` copies into a project: the SDKs, their templates, and
//! what they are built from.

mod guest_source;

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

/// Files and directories, relative to the repository.
const EMBEDDED: &[&str] = &[
    "Cargo.toml",
    "LICENSE",
    "sdk/README.md",
    "sdk/go",
    "sdk/typescript",
    "wit",
];

/// The Rust SDK and the crates that it is built from. Only what a provider compiles is embedded.
const CRATES: &[&str] = &["sdk", "sdk/macros", "host/crates/model"];

/// The contents of files, by their paths.
type Files = BTreeMap<PathBuf, Vec<u8>>;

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

    let mut files = Files::new();
    for path in EMBEDDED {
        embed(repository.join(path), &mut files)?;
    }
    for directory in CRATES.iter().map(|path| repository.join(path)) {
        embed(directory.join("Cargo.toml"), &mut files)?;
        embed(directory.join("src"), &mut files)?;
    }

    let mut list = String::from("&[\n");
    for (path, contents) in guest_source::select(files)? {
        let path = path.strip_prefix(repository)?;
        writeln!(list, "    ({path:?}, b\"{}\"),", contents.escape_ascii())?;
    }
    Ok(fs::write(
        variable("OUT_DIR")?.join("embedded.rs"),
        list + "]",
    )?)
}

/// Adds the file or directory at `path` to `files`, and tells cargo to watch it for changes.
fn embed(path: PathBuf, files: &mut Files) -> io::Result<()> {
    println!("cargo::rerun-if-changed={}", path.display());
    collect(path, files)
}

/// Reads the file at `path`, or the files below it, into `files`. Follows symbolic links, so that a
/// project gets plain files.
fn collect(path: PathBuf, files: &mut Files) -> io::Result<()> {
    if !path.is_dir() {
        let contents = fs::read(&path)?;
        files.insert(path, contents);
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
