//! Gives the readers of a state its plain text, and remembers how that was stored.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pravo_diag::Diagnostic;
use pravo_engine::Failure;
use pravo_terraform::encryption::CODE;

use crate::cipher::{Decrypted, DecryptionFailure, StateCipher};

/// The encryption of the state in one place.
pub(super) struct StoredEncryption {
    cipher: Arc<StateCipher>,
    /// The state as it was last read or written. A write is conditional on the stored text, and
    /// encrypting the same state twice gives different texts.
    last: Mutex<Option<StoredState>>,
}

struct StoredState {
    stored: String,
    decrypted: Decrypted,
}

impl StoredEncryption {
    pub(super) fn new(cipher: Arc<StateCipher>) -> Self {
        Self {
            cipher,
            last: Mutex::default(),
        }
    }

    /// The plain text of the state that has just been read from `place`.
    pub(super) fn read(&self, stored: String, place: &str) -> Result<String, Failure> {
        if !self.cipher.is_configured() {
            return Ok(stored);
        }
        let decrypted = self.cipher.decrypt(&stored);
        let decrypted = decrypted.map_err(|failure| unreadable(&failure, place))?;
        let text = decrypted.text.clone();
        *self.last() = Some(StoredState { stored, decrypted });
        Ok(text)
    }

    /// The plain text of a copy, which may be older than the encryption. `None` if no method fits.
    pub(super) fn read_copy(&self, stored: String) -> Option<Decrypted> {
        match self.cipher.decrypt(&stored) {
            Ok(decrypted) => Some(decrypted),
            Err(DecryptionFailure::NotEncrypted | DecryptionFailure::Damaged) => Some(Decrypted {
                text: stored,
                is_current: !self.cipher.encrypts(),
            }),
            Err(DecryptionFailure::WrongKey | DecryptionFailure::UnknownVersion) => None,
        }
    }

    pub(super) fn encrypt(&self, text: &str) -> Result<String, Failure> {
        let failed = || Failure::of(Diagnostic::error(CODE, "the state cannot be encrypted"));
        self.cipher.encrypt(text).ok_or_else(failed)
    }

    /// How the state with the plain `text` was stored when it was last read or written.
    pub(super) fn stored_form(&self, text: String) -> String {
        match &*self.last() {
            Some(last) if last.decrypted.text == text => last.stored.clone(),
            _ => text,
        }
    }

    pub(super) fn note_write(&self, text: String, stored: String) {
        let decrypted = Decrypted {
            text,
            is_current: true,
        };
        if self.cipher.is_configured() {
            *self.last() = Some(StoredState { stored, decrypted });
        }
    }

    /// Whether the state was last read with a `fallback`.
    pub(super) fn is_outdated(&self) -> bool {
        let last = self.last();
        last.as_ref().is_some_and(|last| !last.decrypted.is_current)
    }

    fn last(&self) -> MutexGuard<'_, Option<StoredState>> {
        self.last.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn unreadable(failure: &DecryptionFailure, place: &str) -> Failure {
    let (why, help) = match failure {
        DecryptionFailure::NotEncrypted => (
            "it is not encrypted, which the `encryption` block does not allow",
            "to encrypt an existing state, add a `fallback` with the method `unencrypted`, and \
             apply; if it was encrypted before, find out who has replaced it",
        ),
        DecryptionFailure::Damaged => (
            "it is damaged, and is not the JSON of a state",
            "restore it from a backup, or from an earlier version in the bucket",
        ),
        DecryptionFailure::WrongKey => (
            "no method of the `encryption` block decrypts it",
            "check the passphrase, and that the key provider has the same name as when the state \
             was written; keep an earlier method as a `fallback` until an apply has run",
        ),
        DecryptionFailure::UnknownVersion => (
            "it has a newer form of encryption than pravo knows",
            "use OpenTofu itself for this root",
        ),
    };
    let summary = format!("cannot read the state {place}: {why}");
    Failure::of(Diagnostic::error(CODE, summary).with_help(help))
}
