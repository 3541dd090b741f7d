//! The executable of a provider.

use std::path::PathBuf;

use crate::error::Error;

/// What is run, and where.
pub(crate) struct Program {
    pub(crate) name: String,
    pub(crate) version: String,
    pub(crate) executable: PathBuf,
    pub(crate) root: PathBuf,
}

impl Program {
    pub(crate) fn cannot_start(&self, reason: &str) -> Error {
        Error::unavailable(format!("{} cannot be started: {}: {reason}", self.version, self.executable.display()))
    }
}
