//! Local copies of entries, segments and the newest snapshot. They are verified just like objects
//! from the store, so nothing here needs to be durable or atomic, and every failure is treated as a
//! cache miss.
//!
//! An entry that differs from the store's is set aside, not removed: after the store was restored,
//! it may be the only copy. Only a partial backup reads those. Pruning and rekeying remove them.
//!
//! Files are removed only if they are named like such copies, and directories only if they are
//! empty.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use super::entry::{SNAPSHOTS, entry_number, is_snapshot_name};
use super::manifest::Manifest;
use super::{Locking, Log, file_name, local_directory};
use crate::encode::json_bytes;
use crate::sidecar;

/// The name that earlier releases used for the cached snapshot.
const SNAPSHOT: &str = "snapshot";

/// The cache directory of one log. It is `None` if the log itself is local.
#[derive(Clone)]
pub(super) struct Cache(Option<PathBuf>);

impl Cache {
    /// Opens the cache, and removes anything that was cached with earlier keys, without encryption,
    /// or before the log was pruned.
    pub(super) fn open(log: &Log, manifest: &Manifest) -> Self {
        // Each combination of keys and first entry has a directory of its own.
        let mut generation = json_bytes(&manifest.keyring);
        if manifest.first > 1 {
            generation.extend(manifest.first.to_le_bytes());
        }
        let of_state = directory_of(&log.context.root, &manifest.id);
        let directory = of_state.join(file_name(&generation));
        generations(&of_state)
            .filter(|other| *other != directory)
            .for_each(|outdated| remove_copies(&outdated));

        let directory = matches!(log.locking, Locking::Lease(_)).then_some(directory);
        Self(directory.inspect(|directory| log.context.operator.before_writing(directory)))
    }

    fn path(&self, name: &str) -> Option<PathBuf> {
        let file = match entry_number(name) {
            Some(number) => number.to_string(),
            None => name.strip_prefix(SNAPSHOTS)?.strip_prefix('/')?.to_owned(),
        };
        Some(self.0.as_ref()?.join(file))
    }

    pub(super) fn get(&self, name: &str) -> Option<Vec<u8>> {
        fs::read(self.path(name)?).ok()
    }

    pub(super) fn put(&self, name: &str, bytes: &[u8]) {
        if let Some(path) = self.path(name) {
            if entry_number(name).is_some() && fs::read(&path).is_ok_and(|old| old != bytes) {
                set_aside(&path);
            }
            write_copy(&path, bytes);
        }
    }

    /// Removes the snapshots and segments that a manifest no longer names.
    pub(super) fn trim(&self, manifest: &Manifest) {
        let Some(directory) = &self.0 else { return };
        let named: Vec<PathBuf> = manifest
            .objects()
            .filter_map(|name| self.path(name))
            .collect();
        children(directory, is_snapshot_copy)
            .filter(|path| !named.contains(path))
            .for_each(|path| _ = fs::remove_file(path));
    }

    /// Makes everything a cache miss. Entries are set aside, and snapshots and segments are
    /// removed.
    pub(super) fn clear(&self) {
        let Some(directory) = &self.0 else { return };
        children(directory, is_entry_copy).for_each(|path| set_aside(&path));
        children(directory, |name| {
            is_entry_copy(name) || is_snapshot_copy(name)
        })
        .for_each(|path| _ = fs::remove_file(path));
    }

    /// The files of the entries that were set aside, by number.
    pub(super) fn former_entries(&self) -> BTreeMap<u64, Vec<PathBuf>> {
        let mut entries = BTreeMap::<u64, Vec<PathBuf>>::new();
        let files = self
            .0
            .iter()
            .flat_map(|directory| children(directory, |name| former_number(name).is_some()));
        for path in files {
            if let Some(number) = path
                .file_name()
                .and_then(|name| former_number(name.to_str()?))
            {
                entries.entry(number).or_default().push(path);
            }
        }
        entries
    }
}

/// Writes a file of the cache, and ignores a failure. If there is a symbolic link at the path, it is
/// replaced, not followed.
pub(super) fn write_copy(path: &Path, bytes: &[u8]) {
    let _ = fs::remove_file(path);
    let _ = path
        .parent()
        .map_or(Ok(()), fs::create_dir_all)
        .and_then(|()| sidecar::private().create_new(true).open(path))
        .and_then(|mut file| file.write_all(bytes));
}

/// Renames the copy of an entry to `NUMBER.HASH`.
fn set_aside(path: &Path) {
    if !path.is_symlink()
        && let Ok(bytes) = fs::read(path)
    {
        let _ = fs::rename(path, path.with_extension(file_name(&bytes)));
    }
}

/// The number of the entry, if `name` is that of a copy that was set aside.
fn former_number(name: &str) -> Option<u64> {
    let (number, hash) = name.split_once('.')?;
    if is_hash(hash) {
        number.parse().ok()
    } else {
        None
    }
}

fn is_hash(name: &str) -> bool {
    name.len() == 16 && name.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn is_entry_copy(name: &str) -> bool {
    name.parse::<u64>().is_ok()
}

/// Removes the entire cache of the log with this ID.
pub(crate) fn remove_cache(root: &Path, id: &str) {
    let of_state = directory_of(root, id);
    generations(&of_state).for_each(|directory| remove_copies(&directory));
    let _ = fs::remove_dir(of_state);
}

fn directory_of(root: &Path, id: &str) -> PathBuf {
    local_directory(root).join(file_name(id.as_bytes()))
}

/// The cache directories of one state. There is one for each keyring and first entry.
fn generations(of_state: &Path) -> impl Iterator<Item = PathBuf> {
    children(of_state, is_hash).filter(|path| !path.is_symlink())
}

fn is_snapshot_copy(name: &str) -> bool {
    name == SNAPSHOT || is_snapshot_name(&format!("{SNAPSHOTS}/{name}"))
}

fn remove_copies(directory: &Path) {
    children(directory, |name| {
        is_snapshot_copy(name) || is_entry_copy(name) || former_number(name).is_some()
    })
    .for_each(|path| _ = fs::remove_file(path));
    let _ = fs::remove_dir(directory);
}

fn children(
    directory: &Path,
    is_wanted: fn(&str) -> bool,
) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries
        .filter(move |entry| entry.file_name().to_str().is_some_and(is_wanted))
        .map(|entry| entry.path())
}
