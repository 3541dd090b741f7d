//! Recognises states and plans by their first bytes, since users choose their names.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

use rustix::fs::{Mode, OFlags};

use crate::Kind;

/// How much of a file is looked at.
const START: u64 = 4096;
/// The size of the largest source file or manifest that is read.
const MAX_TEXT: u64 = 16 << 20;

const STATE_HEADER: &[u8] = b"redb\x1a\x0a\xa9\x0d\x0a";
const PRAVO_HEADERS: [(&[u8], Kind); 5] = [
    (STATE_HEADER, Kind::State),
    (b"pravo backup ", Kind::State),
    (b"pravo encrypted ", Kind::State),
    (b"pravo unrecorded ", Kind::State),
    (b"pravo plan ", Kind::Plan),
];
const LAUNCHER_HEADER: &[u8] = b"#!/bin/sh\n# Written by pravo provider install.";

/// The extensions that pravo's store adds to a state's name for the files that it keeps next to it.
pub const BESIDE_STATE: [&str; 4] = ["lock", "calls", "new", "pravo-new"];

/// Opens a regular file. Opening a pipe or a device could block, or take away what a provider is to
/// read.
pub fn open(path: &Path) -> io::Result<File> {
    if !path.metadata()?.is_file() {
        return Err(io::ErrorKind::InvalidInput.into());
    }
    let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC;
    Ok(rustix::fs::open(path, flags, Mode::empty())?.into())
}

/// The first bytes of a file, or none if it cannot be read.
pub fn start(path: &Path) -> Vec<u8> {
    let mut bytes = Vec::new();
    let read = open(path).and_then(|file| file.take(START).read_to_end(&mut bytes));
    read.map(|_| bytes).unwrap_or_default()
}

/// The text of a regular file. The tool that needs the file reports it if it cannot be read.
pub fn text(path: &Path) -> Option<String> {
    if !path.is_file() {
        return None;
    }
    pravo_files::read_text(path, MAX_TEXT).ok()
}

/// What the file at `path` is, given its [`start`].
pub fn kind(path: &Path, start: &[u8]) -> Option<Kind> {
    if start.starts_with(LAUNCHER_HEADER) {
        Some(Kind::Plugin)
    } else if is_plan_archive(start) {
        Some(Kind::Plan)
    } else {
        kind_of_pravo_file(path, start).or_else(|| kind_of_json_file(start))
    }
}

/// Whether a file is in one of pravo's own formats.
pub fn is_pravos(path: &Path) -> bool {
    kind_of_pravo_file(path, &start(path)).is_some()
}

/// Recognises pravo's own formats by their `first` bytes, and the files that its store keeps next
/// to a state.
fn kind_of_pravo_file(path: &Path, first: &[u8]) -> Option<Kind> {
    let is_beside_state = || {
        path.extension()
            .is_some_and(|extension| BESIDE_STATE.iter().any(|known| extension == *known))
            && start(&path.with_extension("")).starts_with(STATE_HEADER)
    };
    PRAVO_HEADERS
        .iter()
        .find_map(|(header, kind)| first.starts_with(header).then_some(*kind))
        .or_else(|| is_beside_state().then_some(Kind::State))
}

/// Whether a file starts like Terraform's saved plan: a zip archive whose first entry is `tfplan`.
fn is_plan_archive(start: &[u8]) -> bool {
    const NAME_OFFSET: usize = 30;
    start.starts_with(b"PK\x03\x04")
        && start
            .get(NAME_OFFSET..)
            .is_some_and(|name| name.starts_with(b"tfplan"))
}

/// Recognises Terraform's states, OpenTofu's encrypted files and the output of `show -json` by the
/// keys in their first bytes.
fn kind_of_json_file(start: &[u8]) -> Option<Kind> {
    const UUID_LENGTH: usize = 36;
    // This removes indentation, a byte order mark, and the zeros of UTF-16, which PowerShell
    // writes.
    let mut visible = start.iter().filter(|byte| byte.is_ascii_graphic());
    visible.next().filter(|first| **first == b'{')?;
    let text: String = visible.map(|byte| char::from(*byte)).collect();

    let has = |key: &str| text.contains(&format!("\"{key}\":"));
    let has_lineage = text
        .split_once(r#""lineage":""#)
        .is_some_and(|(_, rest)| rest.find('"') == Some(UUID_LENGTH));

    if has("format_version") && has("terraform_version") {
        let is_plan = has("variables") || has("planned_values");
        return Some(if is_plan { Kind::Plan } else { Kind::State });
    }
    if has("pravo_version") && text.contains(r#""type":"plan""#) {
        return Some(Kind::Plan);
    }

    let is_state = text.starts_with(r#""version":4,"terraform_version""#)
        || (has_lineage && (has("serial") || has("outputs")))
        || (has("meta") && text.contains("\"key_provider."))
        || (has("pravo_version") && text.contains(r#""type":"state""#));
    is_state.then_some(Kind::State)
}
