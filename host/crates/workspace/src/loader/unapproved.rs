//! The list of the providers that `init -backend=false` has installed without an approval.
//!
//! It is in the root's cache. Pipelines pass on only Terraform's data directory, so the link keeps
//! a copy there.

use std::path::PathBuf;

use pravo_registry::LockFile;

use crate::{Error, Loader};

const COPY: &str = "pravo-unapproved.lock";

impl Loader {
    /// The path of the list of unapproved providers, or of its copy if only the copy exists. The
    /// file need not exist.
    pub(super) fn unapproved_path(&self) -> PathBuf {
        let own = LockFile::unapproved_path(self.directory());
        let copy = self.copy_path();
        if !own.is_file() && copy.is_file() {
            copy
        } else {
            own
        }
    }

    /// Copies the list of unapproved providers, if there is one, to Terraform's data directory.
    pub(crate) fn copy_unapproved(&self) -> Result<(), Error> {
        let list = LockFile::read_file(&LockFile::unapproved_path(self.directory()))?;
        list.map_or(Ok(()), |list| self.write_data_file(COPY, &list.text()))
    }

    pub(crate) fn remove_unapproved(&self) -> Result<(), Error> {
        let copy = self.copy_path();
        if copy.is_file() {
            std::fs::remove_file(&copy).map_err(|error| Error::file("remove", &copy, &error))?;
        }
        Ok(LockFile::remove_unapproved(self.directory())?)
    }

    fn copy_path(&self) -> PathBuf {
        self.directory().join(self.data_file(COPY))
    }
}
