//! File errors. They are worded as in the C library and in Go, so that they look familiar.

use std::fmt::Display;
use std::io;

use crate::bindings::files::ErrorCode;
use crate::limits::Exceeded;

/// An error about a path, as the guest gets it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub(crate) struct FileError {
    pub(crate) code: ErrorCode,
    /// For example, `open f.txt: no such file or directory`.
    pub(crate) message: String,
    /// The end of the message, without the operation and the path.
    pub(super) reason: String,
    /// Whether pravo has denied the operation, and not the operating system.
    pub(super) is_refusal: bool,
}

/// An error that does not name its path yet. [`Self::for_path`] turns it into a [`FileError`].
#[derive(Debug)]
pub(crate) struct FailedOperation {
    /// What failed, such as `open` or `write`.
    pub(crate) verb: &'static str,
    pub(crate) error: FailureCause,
}

/// Why an operation failed.
#[derive(Debug)]
pub(crate) enum FailureCause {
    /// An error from the operating system or the sandbox.
    System(io::Error),
    /// An error that pravo has detected itself.
    Host(ErrorCode, String),
}

/// Attaches the name of the failed operation to an I/O error.
pub(crate) trait During<T> {
    fn during(self, verb: &'static str) -> Result<T, FailedOperation>;
}

impl<T> During<T> for io::Result<T> {
    fn during(self, verb: &'static str) -> Result<T, FailedOperation> {
        self.map_err(|error| FailedOperation {
            verb,
            error: FailureCause::System(error),
        })
    }
}

impl FailedOperation {
    pub(crate) fn host(verb: &'static str, code: ErrorCode, text: impl Into<String>) -> Self {
        Self {
            verb,
            error: FailureCause::Host(code, text.into()),
        }
    }

    pub(crate) fn denied(verb: &'static str, reason: impl Display) -> Self {
        Self::host(
            verb,
            ErrorCode::Denied,
            format!("permission denied: {reason}"),
        )
    }

    /// Whether a link, or `..`, led out of a granted directory.
    pub(crate) fn is_escape(&self) -> bool {
        let FailureCause::System(error) = &self.error else {
            return false;
        };
        // cap-std creates this error itself, so it has no OS error code.
        error.kind() == io::ErrorKind::PermissionDenied && error.raw_os_error().is_none()
    }

    /// Converts this into an error that names a path.
    pub(crate) fn for_path(self, path: &str) -> FileError {
        let is_refusal = matches!(self.error, FailureCause::Host(ErrorCode::Denied, _));
        let (code, text) = match self.error {
            FailureCause::System(error) => (error_code(&error), system_message(&error)),
            FailureCause::Host(code, text) => (code, text),
        };
        FileError {
            code,
            message: format!("{} {path}: {text}", self.verb),
            reason: text,
            is_refusal,
        }
    }
}

/// The error for a file that exceeds the transfer limit.
pub(crate) fn too_large(verb: &'static str, exceeded: Exceeded) -> FailedOperation {
    FailedOperation::host(
        verb,
        ErrorCode::TooLarge,
        format!("file too large: {exceeded}"),
    )
}

fn error_code(error: &io::Error) -> ErrorCode {
    match error.kind() {
        io::ErrorKind::NotFound => ErrorCode::NotFound,
        io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => ErrorCode::Denied,
        io::ErrorKind::AlreadyExists => ErrorCode::AlreadyExists,
        io::ErrorKind::NotADirectory => ErrorCode::NotADirectory,
        io::ErrorKind::IsADirectory => ErrorCode::IsADirectory,
        io::ErrorKind::DirectoryNotEmpty => ErrorCode::NotEmpty,
        io::ErrorKind::InvalidInput | io::ErrorKind::InvalidFilename => ErrorCode::InvalidPath,
        io::ErrorKind::FileTooLarge => ErrorCode::TooLarge,
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => ErrorCode::Quota,
        io::ErrorKind::ResourceBusy | io::ErrorKind::ExecutableFileBusy => ErrorCode::Busy,
        _ => ErrorCode::Other,
    }
}

/// The system's error message, starting with a lowercase letter.
fn system_message(error: &io::Error) -> String {
    let text = pravo_diag::reason(error);
    let mut characters = text.chars();
    characters
        .next()
        .map(|first| first.to_lowercase().chain(characters).collect())
        .unwrap_or_default()
}
