//! The file in which `terraform init` saves the backend, including the values of `-backend-config`.
//!
//! In Terraform's place, pravo writes that file only if it names another backend, and adds a field
//! of its own. It always writes a copy with that field. The copy counts only while it names the
//! same backend, so the two programs cannot disagree about the stage.

use std::io::ErrorKind;

use pravo_diag::{Diagnostic, Mention, Message, message};
use pravo_terraform::tree::Options;
use pravo_tfstate::{Backend, BackendKind, STATE_FILE};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};

use super::adjacent::needs_init;
use super::{MAX_SETTINGS_BYTES, comparable, of_block};
use crate::loader::context::RootContext;
use crate::{Error, Loader};

const VERSION: u64 = 3;
const COPY: &str = "pravo-init.json";

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct InitFile {
    #[serde(default)]
    version: u64,
    backend: Option<SavedBackend>,
    pub(crate) pravo: Option<Extension>,
}

#[derive(Serialize, Deserialize)]
struct SavedBackend {
    #[serde(rename = "type")]
    kind: BackendKind,
    config: Option<Map<String, Json>>,
}

/// Says that pravo's state follows the backend.
#[derive(Serialize, Deserialize)]
pub(crate) struct Extension {
    /// The backend block at the time of `init`.
    pub(crate) block: Option<Backend>,
    /// Release 0.4 kept the choice to sync here. The next `init` moves it to the lock file.
    #[serde(default, skip_serializing)]
    sync: bool,
}

impl InitFile {
    pub(crate) fn new(block: Option<Backend>, backend: Backend) -> Self {
        Self {
            version: VERSION,
            backend: block.is_some().then_some(SavedBackend {
                kind: backend.kind,
                config: Some(backend.settings),
            }),
            pravo: Some(Extension { block, sync: false }),
        }
    }

    /// Reads what the last `init` has saved. If Terraform has written the file, pravo's copy is
    /// used instead, provided that it names the same backend.
    pub(crate) fn read(context: &RootContext) -> Result<Self, Error> {
        let file = Self::read_from(context, STATE_FILE)?;
        if file.pravo.is_some() {
            return Ok(file);
        }
        let copy = Self::read_from(context, COPY)?;
        Ok(if copy.agrees_with(&file) { copy } else { file })
    }

    fn agrees_with(&self, other: &Self) -> bool {
        let backend = |file: &Self| comparable(&serde_json::json!(file.backend()));
        backend(self) == backend(other)
    }

    /// Reads the file `name` in Terraform's data directory. A missing file counts as empty.
    fn read_from(context: &RootContext, name: &str) -> Result<Self, Error> {
        let path = context.data_file(name);
        let text =
            match pravo_files::read_text(&context.directory().join(&path), MAX_SETTINGS_BYTES) {
                Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Self::default()),
                read => read.map_err(|error| Error::file("read", &path, &error))?,
            };
        serde_json::from_str(&text).map_err(|_| {
            let error = Diagnostic::error(
                "tfstate.backend",
                format!("{} is malformed", path.display()),
            );
            Error::of(error.with_help(message!(
                "delete it, and run {} again",
                Message::from(Mention::TerraformInit)
            )))
        })
    }

    /// Writes pravo's copy, and also Terraform's file unless Terraform has written that for the
    /// same backend. Does nothing if the contents have not changed.
    pub(crate) fn write(&self, loader: &Loader) -> Result<(), Error> {
        let to_text = |file: &Self| format!("{:#}\n", serde_json::json!(file));
        let text = to_text(self);
        let last = Self::read(&loader.context)?;
        // In a shared checkout, only the first user may be able to create files in the directory.
        if text == to_text(&last) && !last.syncs() {
            return Ok(());
        }
        // Terraform's own version has a hash of the backend block, which only Terraform can
        // compute.
        let found = Self::read_from(&loader.context, STATE_FILE)?;
        if found.pravo.is_some() || !self.agrees_with(&found) {
            loader.context.write_data_file(STATE_FILE, &text)?;
        }
        // The settings may include credentials, so the copy is as private as the original.
        let path = |name| loader.directory().join(loader.context.data_file(name));
        let Ok(original) = path(STATE_FILE).metadata() else {
            return loader.context.write_data_file(COPY, &text);
        };
        pravo_files::replace_private(&path(COPY), text.as_bytes())
            .and_then(|()| std::fs::set_permissions(path(COPY), original.permissions()))
            .map_err(|error| Error::file("write", &loader.context.data_file(COPY), &error))
    }

    pub(crate) fn backend(&self) -> Option<Backend> {
        let SavedBackend { kind, config } = self
            .backend
            .as_ref()
            .filter(|saved| !saved.kind.name().is_empty())?;
        Some(Backend {
            kind: kind.clone(),
            settings: config.clone().unwrap_or_default(),
        })
    }

    pub(crate) fn syncs(&self) -> bool {
        self.pravo.as_ref().is_some_and(|extension| extension.sync)
    }

    /// The backend that pravo's state follows.
    pub(crate) fn followed(&self) -> Option<Backend> {
        self.pravo
            .as_ref()
            .map(|_| self.backend().unwrap_or_default())
    }
}

/// The backend of the last `init`. A project without a backend block needs no `init`.
pub(crate) fn initialised_backend(loader: &Loader) -> Result<Backend, Error> {
    let file = InitFile::read(&loader.context)?;
    match file.followed() {
        Some(backend) => Ok(backend),
        None if file.backend().is_none() && backend_block(loader)?.is_none() => {
            Ok(Backend::default())
        }
        None => Err(needs_init(
            "pravo has not initialised the backend in this directory",
        )),
    }
}

/// Reads only the `backend` block, because pravo may be unable to plan the rest of the code.
pub(crate) fn backend_block(loader: &Loader) -> Result<Option<Backend>, Error> {
    let reader = loader.in_workspace(None)?.reader()?;
    let block = reader
        .with_tree_options(Options::for_reading_state)
        .backend()?;
    Ok(block.as_ref().map(of_block))
}

/// Like [`backend_block`], but fails unless all of its settings have values.
pub(crate) fn complete_backend_block(loader: &Loader) -> Result<Option<Backend>, Error> {
    let reader = loader.in_workspace(None)?.reader()?;
    let block = reader
        .with_tree_options(Options::for_reading_state)
        .complete_backend()?;
    Ok(block.as_ref().map(of_block))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let fixture = include_str!("../../../../../../tests/fixtures/format-1.terraform-init");
        let file: InitFile = serde_json::from_str(fixture).unwrap();
        let backend = file.followed().unwrap();
        assert_eq!(backend.settings["path"], "../shop.tfstate");
        let written = InitFile::new(file.pravo.unwrap().block, backend);
        assert_eq!(serde_json::json!(written), fixture.parse::<Json>().unwrap());
    }
}
