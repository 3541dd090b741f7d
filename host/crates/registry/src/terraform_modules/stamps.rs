//! Remembers which files have been verified, so that they are not read again until their metadata
//! changes.

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use pravo_files::Environment;

use crate::binaries::environment::cache_directory;
use crate::binaries::hash::{is_settled, stamp};
use crate::{ContentHash, files};

/// Empty files in the user's cache, each named after the files that it vouches for. The default
/// remembers nothing.
#[derive(Clone, Debug, Default)]
pub struct Stamps(Option<PathBuf>);

impl Stamps {
    /// The stamps of a user.
    pub fn of(environment: &Environment) -> Self {
        Self(cache_directory(environment).map(|cache| cache.join("modules/stamps")))
    }

    /// The directory of the stamps. Whoever can write to it can pass off other files as verified.
    pub fn directory(&self) -> Option<&Path> {
        self.0.as_deref()
    }

    /// Calls `verify`, unless it has succeeded for the same hash and the same metadata. `listed` is
    /// a time before the metadata was read.
    ///
    /// `hash` is what the files are expected to have, and `found` is their metadata by name. A
    /// success is not remembered if a file has changed within the last tick of the file system's
    /// clock, because a further write might leave its metadata the same.
    ///
    /// # Errors
    /// Those of `verify`.
    pub fn verify_once<E>(
        &self,
        hash: ContentHash,
        found: &BTreeMap<&str, Metadata>,
        listed: SystemTime,
        verify: impl FnOnce() -> Result<(), E>,
    ) -> Result<(), E> {
        let Some(directory) = &self.0 else {
            return verify();
        };
        let lines: String = found
            .iter()
            .map(|(name, metadata)| format!("{} {name}\n", stamp(metadata)))
            .collect();
        let note = directory.join(
            blake3::keyed_hash(&hash.0, lines.as_bytes())
                .to_hex()
                .as_str(),
        );
        if note.exists() {
            return Ok(());
        }
        verify()?;
        if found.values().all(|file| is_settled(file, listed)) {
            // A read-only cache only costs time.
            _ = files::private_directory(directory).and_then(|()| fs::write(&note, b""));
        }
        Ok(())
    }
}
