//! A state file that is open for writing. If another file takes its place, further commits would be
//! lost, or would damage that file.

use std::fs::File;
use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use pravo_model::state::StateError;
use redb::{Database, WriteTransaction};

use crate::error::{StorageFailure, system_error, went_back};
use crate::open::transact;
use crate::panics::catch_panics;

/// The length of redb's header, which names the last two commits.
const HEADER_BYTES: u64 = 320;

/// Identifies a file and its last commit.
#[derive(PartialEq)]
pub(crate) struct FileStamp {
    inode: u64,
    header: Vec<u8>,
}

impl FileStamp {
    /// `None` if there is no file.
    pub(crate) fn of(path: &Path) -> Result<Option<Self>, StateError> {
        let read = File::open(path).and_then(|file| {
            let inode = file.metadata()?.ino();
            let mut header = Vec::new();
            file.take(HEADER_BYTES).read_to_end(&mut header)?;
            Ok(Self { inode, header })
        });
        match read {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            read => read
                .map(Some)
                .map_err(|error| system_error("read", path, &error)),
        }
    }
}

pub(crate) struct WatchedFile {
    /// `None` once the file has been replaced.
    database: Option<Database>,
    path: PathBuf,
    /// The file as the last commit has left it. An error means that this is not known, for example
    /// because no file descriptor was free.
    stamp: Result<Option<FileStamp>, StateError>,
}

impl WatchedFile {
    pub(crate) fn new(database: Database, path: &Path) -> Self {
        Self {
            database: Some(database),
            path: path.to_owned(),
            stamp: FileStamp::of(path),
        }
    }

    pub(crate) fn is_replaced(&self) -> bool {
        self.database.is_none()
    }

    /// Returns the database. Fails if the file is not as the last commit has left it.
    pub(crate) fn database(&mut self) -> Result<&Database, StateError> {
        if let (Ok(then), Ok(now)) = (&self.stamp, FileStamp::of(&self.path))
            && *then != now
        {
            // Closing the database would write to a copy that was made in place.
            std::mem::forget(self.database.take());
        }
        self.database.as_ref().ok_or_else(|| went_back(&self.path))
    }

    /// Runs `write` in a transaction, unless the file has been replaced. The stamp is renewed even
    /// after a failure, which may have changed the header too. It keeps its old inode.
    pub(crate) fn transact(
        &mut self,
        write: impl FnOnce(&WriteTransaction) -> Result<(), StorageFailure>,
    ) -> Result<(), StateError> {
        let database = self.database()?;
        let written = catch_panics(|| transact(database, write));
        match (&mut self.stamp, FileStamp::of(&self.path)) {
            // If the file was replaced during this commit, the next one has to notice.
            (Ok(Some(stamp)), Ok(now)) => {
                stamp.header = now.map(|now| now.header).unwrap_or_default()
            }
            (stamp, now) => *stamp = now,
        }
        written.map_err(|failure| failure.about(&self.path))
    }
}

impl Drop for WatchedFile {
    fn drop(&mut self) {
        // Everything that was acknowledged is already durable. If the file is not closed cleanly,
        // it is repaired the next time it is opened.
        if self.database().is_ok()
            && let Some(database) = self.database.take()
        {
            let _ = catch_panics(|| Ok(database.close()?));
        }
    }
}
