//! Finds the end of a log while its manifest and its snapshot are being read.
//!
//! The manifest says how many entries a log has at least, so only later ones have to be listed. To
//! send both requests at once, a checkout notes that number for its next run. The note is only a
//! hint: if it is missing or wrong, the listing starts after the manifest has arrived.

use std::path::PathBuf;

use pravo_model::state::StateError;

use super::entry::{ENTRIES, entry_name, entry_number};
use super::manifest::Manifest;
use super::{Locking, Log, file_name};
use crate::remote::PendingRequest;

/// More than any number of entries takes.
const MAX_HINT_BYTES: u64 = 32;

/// A listing of entries that runs in the background.
pub(super) struct EntryListing {
    /// Only entries with a higher number are listed.
    after: u64,
    names: PendingRequest<Vec<String>>,
}

impl EntryListing {
    pub(super) fn start(log: &Log, after: u64) -> Self {
        Self {
            after,
            names: log.client.start_list(ENTRIES, entry_name(after)),
        }
    }

    /// Returns this listing if it leaves out no entry that is unknown otherwise, or else a new one.
    pub(super) fn reaching_back_to(self, log: &Log, known: u64) -> Self {
        if self.after <= known {
            self
        } else {
            Self::start(log, known)
        }
    }

    /// The number of the last entry that the log should have.
    pub(super) fn last_number(self, manifest: &Manifest) -> Result<u64, StateError> {
        let names = self.names.wait()?;
        let numbers = names.iter().filter_map(|name| entry_number(name));
        Ok(numbers.fold(manifest.entries, u64::max))
    }
}

impl Log {
    /// The number of entries in the last manifest that this checkout has seen.
    pub(super) fn hinted_length(&self) -> Option<u64> {
        let bytes = pravo_files::read_bytes(&self.hint_file()?, MAX_HINT_BYTES).ok()?;
        serde_json::from_slice(&bytes).ok()
    }

    /// Notes the length of the log for the next run. A failure only makes that run slower.
    pub(super) fn note_length(&self, manifest: &Manifest) {
        if let Some(file) = self.hint_file()
            && manifest.entries > 0
            && self.hinted_length() != Some(manifest.entries)
        {
            super::cache::write_copy(&file, manifest.entries.to_string().as_bytes());
        }
    }

    pub(crate) fn forget_length(&self) {
        if let Some(file) = self.hint_file() {
            let _ = std::fs::remove_file(file);
        }
    }

    fn hint_file(&self) -> Option<PathBuf> {
        if matches!(self.locking, Locking::File(_)) {
            return None;
        }
        let name = file_name(self.client.state.as_bytes());
        Some(self.local_directory().join(format!("{name}.length")))
    }
}
