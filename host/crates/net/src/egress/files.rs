//! Bodies that are read from or saved to files. The caller decides which paths a request may name.

use std::fs::File;
use std::io;

use crate::error::{Error, ErrorCode};

/// The files that the requests of one provider may use. Errors are messages that name the path. All
/// methods may block.
pub trait BodyFiles: Send + Sync {
    /// Opens a file for upload.
    ///
    /// # Errors
    /// If the provider may not read the file, or it cannot be opened.
    fn open(&self, path: &str) -> Result<File, String>;

    /// Starts to create or replace a file.
    ///
    /// # Errors
    /// If the provider may not write the file, or it cannot be created.
    fn replace(&self, path: &str) -> Result<Box<dyn PendingFile>, String>;
}

/// The new contents of a file. They are discarded unless they are committed.
pub trait PendingFile: Send + Sync {
    /// Returns a handle that appends to the contents.
    ///
    /// # Errors
    /// If the operating system has no handle left.
    fn writer(&self) -> io::Result<File>;

    /// Appends `rest` and puts the file in place. Returns the number of files that this created.
    ///
    /// # Errors
    /// If the file cannot be written or renamed.
    fn commit(self: Box<Self>, rest: &[u8]) -> Result<u64, String>;
}

/// The default, which refuses every path.
pub(super) struct NoFiles;

impl BodyFiles for NoFiles {
    fn open(&self, path: &str) -> Result<File, String> {
        Err(format!("open {path}: this request cannot use files"))
    }

    fn replace(&self, path: &str) -> Result<Box<dyn PendingFile>, String> {
        Err(format!("open {path}: this request cannot use files"))
    }
}

pub(super) fn file_error(message: String) -> Error {
    ErrorCode::File.because(message)
}

/// Runs file operations on a thread that may block.
pub(super) async fn blocking<T: Send + 'static>(
    run: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    tokio::task::spawn_blocking(run)
        .await
        .map_err(|error| ErrorCode::Other.because(error.to_string()))?
}
