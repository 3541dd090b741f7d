//! A Terraform state that pravo may lock and replace, in a file or in a remote backend.

use pravo_diag::Diagnostic;
use pravo_state::TerraformLock;

use super::local::LocalLock;
use super::{CODE, refusal};
use crate::blocking::blocking;
use crate::tfstate::backend::{Backend, Source};
use crate::tfstate::predecessor::reason;
use crate::{Error, Loader};

pub(super) struct Target {
    pub(super) backend: Backend,
    pub(super) source: Source,
    lock: Lock,
}

enum Lock {
    Local(LocalLock),
    Remote(TerraformLock),
}

impl Target {
    /// `state` is the ID of pravo's state. Nothing is locked yet.
    pub(super) fn open(
        loader: &Loader,
        backend: Backend,
        workspace: &str,
        state: &str,
    ) -> Result<Self, Error> {
        let unsupported = || {
            refusal(
                &format!(
                    "it cannot take the lock of the backend {}",
                    backend.kind.escape_debug()
                ),
                "this works with the backends local, s3 and pg; pravo state export-tfstate writes a \
                 state for terraform state push",
            )
        };
        if !backend.is_supported() {
            return Err(unsupported());
        }
        let source = loader
            .open_backend(&backend, workspace)
            .map_err(Error::of)?;
        let environment = loader.environment();
        let lock = match &source {
            Source::Local { written, path, .. } => {
                let description = TerraformLock::description(state, &source.place(), environment)?;
                Lock::Local(LocalLock::new(path, written, description))
            }
            Source::Remote(remote) => Lock::Remote(
                remote
                    .lock_for(state, environment)?
                    .ok_or_else(unsupported)?,
            ),
        };
        Ok(Self {
            backend,
            source,
            lock,
        })
    }

    /// Takes Terraform's lock, or confirms that it is still held.
    pub(super) fn lock(&self) -> Result<(), Error> {
        match &self.lock {
            Lock::Local(lock) => lock.take(),
            Lock::Remote(lock) => Ok(blocking(|| lock.take())?),
        }
    }

    /// Releases the lock if it is held. A failure is only a warning.
    pub(super) fn unlock(&self, loader: &Loader) {
        let released = match &self.lock {
            Lock::Local(lock) => lock.release(),
            Lock::Remote(lock) => blocking(|| lock.release()).map_err(Error::from),
        };
        if let Err(error) = released {
            let summary = format!(
                "the Terraform state {} may still be locked",
                self.source.place()
            );
            let warning = Diagnostic::warning(CODE, summary).with_detail(reason(&error));
            loader.warn(&[warning.with_help("pravo state sync-tfstate releases the lock")]);
        }
    }

    /// See [`TerraformLock::force_release`]. A local lock ends with its holder.
    pub(super) fn force_unlock(&self, id: &str) -> Result<Option<bool>, Error> {
        match &self.lock {
            Lock::Local(_) => Ok(None),
            Lock::Remote(lock) => Ok(blocking(|| lock.force_release(id.to_owned()))?),
        }
    }

    /// Fails, and writes nothing, unless the state is still `previous`.
    pub(super) fn replace(&self, previous: Option<String>, text: String) -> Result<(), Error> {
        let is_replaced = match &self.lock {
            Lock::Local(lock) => lock.replace(previous.as_deref(), &text)?,
            Lock::Remote(lock) => blocking(|| lock.replace_state(previous, text))?,
        };
        if is_replaced {
            return Ok(());
        }
        Err(refusal(
            &format!(
                "{} has just been changed without its lock",
                self.source.place()
            ),
            "catch up with pravo state import-tfstate",
        ))
    }

    /// Stores a text next to the state, unless that name is taken. Returns the name.
    pub(super) fn keep_copy(
        &self,
        loader: &Loader,
        suffix: String,
        text: String,
    ) -> Result<String, Error> {
        match &self.lock {
            Lock::Local(lock) => {
                let (path, name) = lock.keep_copy(&suffix, &text)?;
                loader.keep_out_of_git(&path);
                Ok(name)
            }
            Lock::Remote(lock) => Ok(blocking(|| lock.keep_copy(suffix, text))?),
        }
    }
}
