//! A Terraform state that pravo may lock and replace, in a file or in a remote backend.

use std::path::{Path, PathBuf};

use pravo_diag::{Diagnostic, Message, Subcommand, message};
use pravo_engine::Failure;
use pravo_files::Environment;
use pravo_state::{LockHolder, TerraformLock};
use tokio::runtime::{Handle, RuntimeFlavor};

use super::local::LocalLock;
use super::{Backend, TfstateLocation, TfstateSource};

/// The code of the errors and warnings about keeping Terraform's state current.
pub const CODE: &str = "tfstate.sync";

/// A state with its lock, which is not held until [`TfstateTarget::lock`] is called.
pub struct TfstateTarget {
    /// The settings with which the state was found.
    pub backend: Backend,
    /// Reads the state.
    pub source: TfstateSource,
    lock: Lock,
    /// Whether the next run of pravo takes over a lock that this run leaves behind.
    is_lock_taken_over: bool,
    /// Where the copies of a remote state go if its backend has no place for them.
    local_copies: Option<LocalLock>,
}

enum Lock {
    Local(LocalLock),
    Remote(TerraformLock),
}

impl TfstateTarget {
    /// Prepares to lock and write the state that `open` finds in `backend`. Nothing is locked yet.
    pub fn open(
        backend: Backend,
        open: impl FnOnce(&Backend) -> Result<TfstateSource, Diagnostic>,
        holder: LockHolder<'_>,
        environment: &Environment,
    ) -> Result<Self, Failure> {
        if !backend.is_supported() {
            return Err(refusal(
                &format!(
                    "it cannot take the lock of the backend {}",
                    backend.kind.name().escape_debug()
                ),
                message!(
                    "this works with the backends local, s3, gcs, azurerm, http and pg; {} writes a \
                     state for {}",
                    Subcommand::StateExportTfstate,
                    Message::verbatim("terraform state push")
                ),
            ));
        }
        let source = open(&backend).map_err(Failure::of)?;
        let lock = match &source.location {
            TfstateLocation::Local { written, path, .. } => {
                let description = TerraformLock::description(holder, &source.place(), environment)?;
                Lock::Local(LocalLock::new(path, written, description))
            }
            TfstateLocation::Remote(remote) => Lock::Remote(remote.lock_for(holder, environment)?),
        };
        Ok(Self {
            backend,
            source,
            lock,
            is_lock_taken_over: matches!(holder, LockHolder::SharedState(_)),
            local_copies: None,
        })
    }

    /// Keeps the copies in files whose names start with `shown`, which is relative to `root`.
    #[must_use]
    pub fn with_local_copies(mut self, root: &Path, shown: &Path) -> Self {
        self.local_copies = Some(LocalLock::new(&root.join(shown), shown, String::new()));
        self
    }

    /// Takes Terraform's lock, or confirms that it is still held.
    pub fn lock(&self) -> Result<(), Failure> {
        match &self.lock {
            Lock::Local(lock) => lock.take(),
            Lock::Remote(lock) => Ok(blocking(|| lock.take())?),
        }
    }

    /// Releases the lock if it is held. A failure is only a warning.
    pub fn unlock(&self) -> Option<Diagnostic> {
        let released = match &self.lock {
            Lock::Local(lock) => lock.release(),
            Lock::Remote(lock) => blocking(|| lock.release()).map_err(Failure::from),
        };
        let error = released.err()?.diagnostics.into_iter().next()?;
        let summary = format!(
            "the Terraform state {} may still be locked",
            self.source.place()
        );
        let warning = Diagnostic::warning(CODE, summary).with_detail(error.summary);
        Some(warning.with_help(if self.is_lock_taken_over {
            message!("{} releases the lock", Subcommand::StateSyncTfstate)
        } else {
            error.help
        }))
    }

    /// See [`TerraformLock::force_release`]. A local lock ends with its holder.
    pub fn force_unlock(&self, id: &str) -> Result<Option<bool>, Failure> {
        match &self.lock {
            Lock::Local(_) => Ok(None),
            Lock::Remote(lock) => Ok(blocking(|| lock.force_release(id.to_owned()))?),
        }
    }

    /// Replaces the state with `text`. Fails, and writes nothing, unless the state is still
    /// `previous`.
    pub fn replace(&self, previous: Option<String>, text: String) -> Result<(), Failure> {
        let encryption = &self.source.encryption;
        // The backup must not be the one file that stays in plain text.
        let backup = match &previous {
            Some(previous) if encryption.is_outdated() => Some(encryption.encrypt(previous)?),
            _ => None,
        };
        let previous = previous.map(|previous| encryption.stored_form(previous));
        let stored = encryption.encrypt(&text)?;

        let is_replaced = match &self.lock {
            Lock::Local(lock) => lock.replace(previous.as_deref(), &stored, backup.as_deref())?,
            Lock::Remote(lock) => blocking(|| lock.replace_state(previous, stored.clone()))?,
        };
        if is_replaced {
            encryption.note_write(text, stored);
            return Ok(());
        }
        Err(refusal(
            &format!(
                "{} has just been changed without its lock",
                self.source.place()
            ),
            "check that the backend has a lock, and that nobody passes -lock=false",
        ))
    }

    /// The text that would be stored for a state, which is encrypted if the project says so.
    pub fn stored_form(&self, text: &str) -> Result<String, Failure> {
        self.source.encryption.encrypt(text)
    }

    /// Deletes the state of a workspace other than the default.
    pub fn delete(&self) -> Result<(), Failure> {
        match &self.lock {
            Lock::Local(lock) => lock.delete_workspace(),
            Lock::Remote(lock) => Ok(blocking(|| lock.delete_state())?),
        }
    }

    /// Stores a text next to the state, unless that name is taken. Returns the name, and the path
    /// of a local file, which the caller has to keep out of Git.
    pub fn keep_copy(
        &self,
        suffix: String,
        text: String,
    ) -> Result<(String, Option<PathBuf>), Failure> {
        let text = self.source.encryption.encrypt(&text)?;
        match (&self.local_copies, &self.lock) {
            (Some(files), _) | (None, Lock::Local(files)) => {
                let (path, name) = files.keep_copy(&suffix, &text)?;
                Ok((name, Some(path)))
            }
            (None, Lock::Remote(lock)) => Ok((blocking(|| lock.keep_copy(suffix, text))?, None)),
        }
    }

    /// The copies whose suffixes begin with `start`, and the backup of a local state. Those that
    /// have an earlier passphrase are left out.
    pub fn copies(&self, start: &'static str) -> Result<Vec<TfstateCopy>, Failure> {
        let stored = self.stored_copies(start)?.into_iter();
        let readable = stored.filter_map(|(suffix, stored)| {
            let text = self.source.encryption.read_copy(stored)?.text;
            Some(TfstateCopy { suffix, text })
        });
        Ok(readable.collect())
    }

    /// Stores the same files as [`Self::copies`] in the way that the `encryption` block now asks
    /// for. Returns the suffixes of those that no method decrypts.
    pub fn encrypt_copies_anew(&self, start: &'static str) -> Result<Vec<String>, Failure> {
        let mut undecryptable = Vec::new();
        for (suffix, stored) in self.stored_copies(start)? {
            match self.source.encryption.read_copy(stored) {
                Some(copy) if copy.is_current || copy.text.is_empty() => {}
                Some(copy) => self.replace_copy(suffix, &copy.text)?,
                None => undecryptable.push(suffix),
            }
        }
        Ok(undecryptable)
    }

    fn stored_copies(&self, start: &'static str) -> Result<Vec<(String, String)>, Failure> {
        match (&self.local_copies, &self.lock) {
            (Some(files), _) | (None, Lock::Local(files)) => files.copies(start),
            (None, Lock::Remote(lock)) => Ok(blocking(|| lock.copies(start))?),
        }
    }

    /// Overwrites one of the [copies](Self::copies).
    pub fn replace_copy(&self, suffix: String, text: &str) -> Result<(), Failure> {
        let text = self.source.encryption.encrypt(text)?;
        match (&self.local_copies, &self.lock) {
            (Some(files), _) | (None, Lock::Local(files)) => files.replace_copy(&suffix, &text),
            (None, Lock::Remote(lock)) => Ok(blocking(|| lock.replace_copy(suffix, text))?),
        }
    }
}

/// An earlier version of a state that is stored next to it.
pub struct TfstateCopy {
    /// What follows the state's name in that of the copy.
    pub suffix: String,
    /// The state, in plain text.
    pub text: String,
}

/// The failure that says why Terraform's state cannot be kept current.
pub fn refusal(why: &str, advice: impl Into<Message>) -> Failure {
    let summary = format!("pravo cannot keep Terraform's state current: {why}");
    Failure::of(Diagnostic::error(CODE, summary).with_help(advice))
}

/// Sends a request that may block for a long time. On Tokio's multi-threaded runtime, the other
/// tasks move to another thread meanwhile.
fn blocking<T>(request: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(request),
        _ => request(),
    }
}
