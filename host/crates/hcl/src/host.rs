//! What functions need from outside: files, time and randomness.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::SystemTime;

use pravo_diag::{FileId, Span};

use crate::value::Value;

/// The directory with Git's own files. A host may answer only [`Host::list`] for them.
pub const GIT: &str = ".git";

/// Why a file cannot be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileError {
    Missing,
    /// Any other error of the system.
    Failed(String),
    /// The module may not use the path, or the file is too large. `try` does not catch this,
    /// because Terraform would have read the file. The reason is always shown, so it must not quote
    /// the path, which may be secret.
    Refused(String),
}

/// What is at a path, after following links.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    File,
    Directory,
    Other,
}

/// A call of a function that reads files.
#[derive(Clone, Copy, Debug)]
pub struct FileCall<'a> {
    pub span: Span,
    /// The first argument, as it was given.
    pub path: &'a str,
    /// Empty unless the function is `fileset`.
    pub pattern: &'a str,
    /// Whether the call is in a branch of an unknown condition, so that its result is not used yet.
    pub is_tentative: bool,
}

/// Which state of the files a call sees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// As the plan found them.
    Plan,
    /// With what the apply has written so far.
    Now,
}

/// Identifies what a host shows of the files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileView {
    /// Changes whenever a file may have been written.
    pub generation: usize,
    /// The download whose code asks, which decides what may be read.
    pub download: Option<PathBuf>,
}

/// Something that only some releases of Terraform and OpenTofu can evaluate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Revision {
    /// `&&` and `||` pass over an operand that fails, and `element` counts from the end of a tuple.
    ShortCircuits,
    /// `contains` looks for null, and `merge` takes null objects alone.
    NullArguments,
    /// `cidrsubnets` adds more than 32 bits.
    WideSubnets,
    /// There may be functions that pravo has never heard of.
    UnknownFunctions,
}

/// The world outside the evaluator. Paths have `/` as their separator, no `.` or `~`, and `..` only
/// at the start. Relative paths start at the working directory. They come from foreign code, so the
/// host decides which of them may be used. By default, a host keeps no sources, and has neither a
/// clock nor randomness.
pub trait Host {
    /// Decides which files a call sees. It is asked once for each call, before anything is read.
    fn moment_of(&self, _call: &FileCall<'_>) -> Moment {
        Moment::Plan
    }

    /// The contents of a file. One with more than `limit` bytes is refused.
    fn read(&self, moment: Moment, path: &str, limit: usize) -> Result<Vec<u8>, FileError>;

    fn kind(&self, moment: Moment, path: &str) -> Result<FileKind, FileError>;

    /// Whether a file has yet to be written, so that whatever a function says about it is unknown.
    fn is_pending(&self, _path: &str) -> bool {
        false
    }

    /// What was computed from files is reused while this stays the same, and never without it.
    fn view(&self) -> Option<FileView> {
        None
    }

    /// The names in a directory.
    fn list(&self, moment: Moment, path: &str) -> Result<Vec<(String, FileKind)>, FileError>;

    /// Is told what `fileset` has found. Unlike the listings, that does not change when an
    /// unrelated file appears.
    fn note_matches(&self, _moment: Moment, _directory: &str, _pattern: &str, _matches: &[Value]) {}

    /// The absolute path of the working directory.
    fn working_directory(&self) -> Result<String, FileError>;

    fn home_directory(&self) -> Result<String, FileError>;

    /// Makes a template file known, so that diagnostics can quote it. The same file may be added
    /// again.
    fn add_source(&self, _path: &str, _text: Arc<str>) -> FileId {
        FileId(0)
    }

    /// Whether objects were made from what a function gave in an earlier release, so that its
    /// corrected result would replace them.
    fn keeps_earlier(&self, _earlier: &str, _corrected: &str) -> bool {
        false
    }

    /// The result of `base64gzip`, given pravo's `own`. Objects may hold the same text in the bytes
    /// of another compressor.
    fn archive(&self, _text: &str, own: String, _call: Span) -> String {
        own
    }

    /// Is asked where only some releases fail. If `try` or `can` would catch the error, objects may
    /// have been made from the fallback. By default, the answers are those of Terraform 1.15.
    fn has(&self, revision: Revision, _is_caught: bool) -> bool {
        revision == Revision::ShortCircuits
    }

    /// When the plan was started, if there is one.
    fn plan_time(&self) -> Option<SystemTime> {
        None
    }

    /// The present time. It is `None` during a plan, which makes `timestamp` unknown.
    fn now(&self) -> Option<SystemTime> {
        None
    }

    /// Bytes that cannot be guessed. They are `None` during a plan, which makes `uuid` and `bcrypt`
    /// unknown.
    fn random(&self) -> Option<[u8; 16]> {
        None
    }
}
