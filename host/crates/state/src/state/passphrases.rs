//! Keeps a state encrypted as OpenTofu's `encryption` block says.
//!
//! A team changes that block and applies, and OpenTofu then writes its state with the new method.
//! There is no separate command for that, so pravo's state changes its keys with the next lock too.

use pravo_model::state::{StateError, StateView as _};

use super::{Backend, State, Storage};
use crate::open;

impl State {
    /// Whether the state is encrypted, and none of this run's keys opens it.
    pub fn rejects_keys(&self) -> bool {
        match self.backend() {
            Backend::Log(log) => log.rejects_keys(),
            Backend::Tables(file) => {
                file.target.exists() && open::is_plain(&file.target).is_ok_and(|is_plain| !is_plain)
            }
            Backend::Memory(_) => false,
        }
    }

    /// Whether the next lock is going to encrypt the state anew, or to decrypt it.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn has_outdated_passphrase(&self) -> Result<bool, StateError> {
        if !self.keys().follows_opentofu()
            || self.view_even_if_frozen()?.last_transaction()?.is_none()
        {
            return Ok(false);
        }
        match self.backend() {
            Backend::Log(log) => Ok(!log.has_current_keys()?),
            Backend::Tables(_) => Ok(!self.keys().is_empty()),
            Backend::Memory(_) => Ok(false),
        }
    }

    /// Encrypts the state with the current passphrase, or decrypts it, unless it is so already.
    pub(super) fn follow_passphrases(&self) -> Result<(), StateError> {
        if !self.has_outdated_passphrase()? {
            return Ok(());
        }
        self.discard_cache();
        self.replace_data_key(!self.keys().is_empty())?;

        // An encrypted file has another layout than a plain one.
        match self.storage() {
            Storage::File(path) => self.continue_in_file(path),
            Storage::Remote(..) => Ok(()),
        }
    }
}
