//! Detects that a granted file has been created or replaced.
//!
//! The kernel attaches a rule to the file that a path points to when the process starts. So the
//! next call gets a new process. A call that is already running relies on `replaceable`.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// Device and inode.
type FileId = (u64, u64);

/// Paths, and the files that they pointed to when the process started.
#[derive(Default)]
pub(super) struct FileWatch {
    files: Vec<(PathBuf, Option<FileId>)>,
    listings: Vec<DirectorySnapshot>,
}

/// A directory whose entries are granted one by one, and when they last changed.
pub(super) struct DirectorySnapshot {
    directory: PathBuf,
    modified: Option<SystemTime>,
}

impl DirectorySnapshot {
    pub(super) fn of(directory: &Path) -> Self {
        Self {
            directory: directory.to_owned(),
            modified: modified(directory),
        }
    }
}

impl FileWatch {
    pub(super) fn new(
        paths: impl Iterator<Item = PathBuf>,
        listings: Vec<DirectorySnapshot>,
    ) -> Self {
        Self {
            files: paths.map(|path| (path.clone(), file_id(&path))).collect(),
            listings,
        }
    }

    /// Whether a watched path now leads to a new file, or a listed directory has been modified. A
    /// file that has only been removed does not count.
    pub(super) fn has_changed(&self) -> bool {
        self.files
            .iter()
            .any(|(path, before)| file_id(path).is_some_and(|now| Some(now) != *before))
            || self
                .listings
                .iter()
                .any(|listing| modified(&listing.directory) != listing.modified)
    }
}

fn modified(path: &Path) -> Option<SystemTime> {
    path.metadata()
        .and_then(|metadata| metadata.modified())
        .ok()
}

fn file_id(path: &Path) -> Option<FileId> {
    path.metadata()
        .ok()
        .map(|metadata| (metadata.dev(), metadata.ino()))
}
