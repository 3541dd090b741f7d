//! Detects that a granted file has been created or replaced.
//!
//! The kernel attaches a rule to the file that a path points to when the process starts. Only a new process can use a different file.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

/// Device and inode.
type FileId = (u64, u64);

/// Paths, and the files that they pointed to when the process started.
#[derive(Default)]
pub(super) struct Watch(Vec<(PathBuf, Option<FileId>)>);

impl Watch {
    pub(super) fn new(paths: impl Iterator<Item = PathBuf>) -> Self {
        Self(paths.map(|path| (path.clone(), identify(&path))).collect())
    }

    pub(super) fn has_changed(&self) -> bool {
        self.0.iter().any(|(path, before)| identify(path).is_some_and(|now| Some(now) != *before))
    }
}

fn identify(path: &Path) -> Option<FileId> {
    path.metadata().ok().map(|metadata| (metadata.dev(), metadata.ino()))
}
