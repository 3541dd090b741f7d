//! The API of earlier releases, which had separate functions and types for components and for
//! binaries. Nothing else in the crate uses it.

pub(crate) mod binary;
mod lock;
pub(crate) mod paths;
pub mod resolve;
#[cfg(test)]
mod tests;

use std::fmt;

use pravo_files::Environment;

pub use self::lock::{Lock, Locked, Source};
use crate::binaries::BinaryError;
use crate::manifest::MAX_COMPONENT;
use crate::{Cache, Component, ContentHash, Error, Manifest, ManifestError, PinnedComponent};

/// A locked component whose bytes are verified in the background.
#[derive(Clone)]
pub struct Pinned {
    /// Its entry in the lock file.
    pub locked: Locked,
    inner: PinnedComponent,
}

impl Pinned {
    /// Waits until the component is verified, and returns it.
    ///
    /// # Errors
    /// If it cannot be read, or does not match the lock file.
    pub fn component(&self) -> Result<&Component, &Error> {
        self.inner.component()
    }
}

impl fmt::Debug for Pinned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Pinned").field(&self.locked).finish()
    }
}

impl Manifest {
    /// Reads the manifest of a component of at most [`MAX_COMPONENT`] bytes.
    ///
    /// # Errors
    /// If the bytes are not a component, have no manifest, or were built for an unknown world.
    pub fn read(component: &[u8]) -> Result<Self, ManifestError> {
        Self::read_within(component, MAX_COMPONENT)
    }
}

impl Cache {
    /// Reads a component of at most [`MAX_COMPONENT`] bytes. Returns `None` if it is missing, and
    /// the actual hash if it was modified.
    pub fn component(&self, hash: ContentHash) -> Option<Result<Vec<u8>, ContentHash>> {
        self.component_within(hash, MAX_COMPONENT)
    }
}

impl Error {
    /// What the user can do about it, which may be empty.
    pub fn help(&self) -> String {
        self.help_in(&Environment::of_process())
    }
}

impl BinaryError {
    /// What the user can do about it, which may be empty.
    pub fn help(&self) -> String {
        self.help_in(&Environment::of_process())
    }
}
