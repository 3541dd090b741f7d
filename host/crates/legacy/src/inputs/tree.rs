//! Bounded walks through input directories, and the files there that are Git's or pravo's own.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use pravo_model::reserved;
use rustix::fs::{Mode, OFlags};
use walkdir::WalkDir;

use crate::confine::places::real;

/// The most entries of one directory tree that are looked at.
pub(super) const MAX_ENTRIES: usize = 100_000;

/// The first bytes of backups, plan files, encrypted files, unrecorded results and states, whatever
/// their names are.
const OWN_HEADERS: [&[u8]; 5] = [
    b"pravo backup ",
    b"pravo plan ",
    b"pravo encrypted ",
    b"pravo unrecorded ",
    STATE_HEADER,
];
const STATE_HEADER: &[u8] = b"redb\x1a\x0a\xa9\x0d\x0a";
/// How a state of Terraform begins, without white space.
const TFSTATE_HEADER: &[u8] = br#"{"version":4,"terraform_version""#;
const BESIDE_STATE: [&str; 4] = ["lock", "calls", "new", "pravo-new"];

/// Whether a file or directory of this name is Git's or pravo's.
pub(super) fn is_own_name(name: &OsStr) -> bool {
    let name = reserved::fold(name);
    name == ".git"
        || name.starts_with(reserved::STATE_PREFIX)
        || reserved::IN_ROOT.contains(&name.as_str())
}

/// Whether pravo wrote this file under a name that the user chose.
pub(super) fn is_own_file(path: &Path) -> bool {
    let is_beside_state = || {
        path.extension()
            .is_some_and(|extension| BESIDE_STATE.iter().any(|known| extension == *known))
            && header(&path.with_extension("")).starts_with(STATE_HEADER)
    };
    let first = header(path);
    OWN_HEADERS.iter().any(|own| first.starts_with(own)) || is_beside_state()
}

fn header(path: &Path) -> Vec<u8> {
    let mut header = Vec::new();
    open(path)
        .and_then(|file| file.take(64).read_to_end(&mut header))
        .map(|_| header)
        .unwrap_or_default()
}

/// Opens a regular file. Opening a pipe or a device could block, or take away what the provider is
/// to read.
pub(super) fn open(path: &Path) -> io::Result<File> {
    if !path.metadata()?.is_file() {
        return Err(io::ErrorKind::InvalidInput.into());
    }
    Ok(rustix::fs::open(
        path,
        OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC,
        Mode::empty(),
    )?
    .into())
}

/// A path and everything below it, in a fixed order. Links are followed unless they form a loop.
/// Names that belong to Git or pravo are skipped.
pub(super) fn walk(
    path: &Path,
) -> impl Iterator<Item = walkdir::Result<walkdir::DirEntry>> + use<> {
    WalkDir::new(path)
        .follow_links(true)
        .sort_by_file_name()
        .into_iter()
        .filter_entry(|entry| !is_own_name(entry.file_name()))
}

/// The links inside a directory that lead out of it, with their targets.
pub(super) fn links_out_of(directory: &Path) -> Vec<(PathBuf, PathBuf)> {
    let entries = WalkDir::new(directory)
        .min_depth(1)
        .sort_by_file_name()
        .into_iter()
        .filter_entry(|entry| !is_own_name(entry.file_name()));
    let links = entries
        .take(MAX_ENTRIES)
        .flatten()
        .filter(walkdir::DirEntry::path_is_symlink)
        .map(walkdir::DirEntry::into_path);
    links
        .map(|link| (link.clone(), real(&link)))
        .filter(|(_, target)| target.exists() && !target.starts_with(directory))
        .collect()
}

/// Whether a grant for a real path might expose files of Git or pravo.
pub(super) fn may_expose_own_files(real: &Path) -> bool {
    let is_own = |entry: &walkdir::DirEntry| {
        is_own_name(entry.file_name()) || (entry.file_type().is_file() && is_own_file(entry.path()))
    };
    real.iter().any(is_own_name) || may_contain(real, is_own)
}

/// Whether this is the name of a state or a variable file of Terraform.
pub(super) fn is_terraforms_name(name: &OsStr) -> bool {
    let name = reserved::fold(name);
    name.trim_end_matches(".json").ends_with(".tfvars")
        || name.split('.').skip(1).any(|part| part == "tfstate")
}

/// Whether a file that starts with these bytes is a state of Terraform.
pub(super) fn is_terraforms_state(start: &[u8]) -> bool {
    let visible = start.iter().filter(|byte| !byte.is_ascii_whitespace());
    visible.take(TFSTATE_HEADER.len()).eq(TFSTATE_HEADER)
}

/// Whether a grant for a real path might expose Terraform's states or variable files.
pub(super) fn may_expose_terraforms_files(real: &Path) -> bool {
    real.file_name().is_some_and(is_terraforms_name)
        || may_contain(real, |entry| {
            is_terraforms_name(entry.file_name())
                || (entry.file_type().is_file() && is_terraforms_state(&header(entry.path())))
        })
}

fn may_contain(real: &Path, is_sought: impl Fn(&walkdir::DirEntry) -> bool) -> bool {
    WalkDir::new(real)
        .into_iter()
        .flatten()
        .enumerate()
        .any(|(index, entry)| index >= MAX_ENTRIES || is_sought(&entry))
}
