//! The file in which `terraform init` saves the backend, including the values of `-backend-config`.
//!
//! In Terraform's place, pravo writes the same file with a field of its own. Terraform drops that
//! field whenever it rewrites the file, so pravo also keeps a copy. That counts only while it names
//! the same backend, so the two programs cannot disagree about the stage.

use std::io::ErrorKind;
use std::path::PathBuf;

use pravo_diag::Diagnostic;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};

use super::{MAX_SETTINGS_BYTES, comparable};
use crate::tfstate::backend::{Backend, BackendKind, STATE_FILE};
use crate::{Error, Loader};

const VERSION: u64 = 3;
const COPY: &str = "pravo-init.json";

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct InitFile {
    #[serde(default)]
    version: u64,
    backend: Option<Saved>,
    pub(crate) pravo: Option<Extension>,
}

#[derive(Serialize, Deserialize)]
struct Saved {
    #[serde(rename = "type")]
    kind: BackendKind,
    config: Option<Map<String, Json>>,
}

/// Says that pravo's state follows the backend.
#[derive(Serialize, Deserialize)]
pub(crate) struct Extension {
    /// The backend block at the time of `init`.
    pub(crate) block: Option<Backend>,
    /// Whether the states that do not exist yet are synced.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) sync: bool,
}

impl InitFile {
    pub(crate) fn new(block: Option<Backend>, backend: Backend, sync: bool) -> Self {
        Self {
            version: VERSION,
            backend: block.is_some().then_some(Saved {
                kind: backend.kind,
                config: Some(backend.settings),
            }),
            pravo: Some(Extension { block, sync }),
        }
    }

    pub(crate) fn read(loader: &Loader) -> Result<Self, Error> {
        let file = Self::read_from(loader, STATE_FILE)?;
        if file.pravo.is_some() || file.backend().is_none() {
            return Ok(file);
        }
        let copy = Self::read_from(loader, COPY)?;
        let backend = |file: &Self| comparable(&serde_json::json!(file.backend()));
        Ok(if backend(&copy) == backend(&file) {
            copy
        } else {
            file
        })
    }

    fn read_from(loader: &Loader, name: &str) -> Result<Self, Error> {
        let path = loader.data_file(name);
        let text = match pravo_files::read_text(&loader.directory().join(&path), MAX_SETTINGS_BYTES)
        {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Self::default()),
            read => read.map_err(|error| Error::file("read", &path, &error))?,
        };
        serde_json::from_str(&text).map_err(|_| {
            let error = Diagnostic::error(
                "tfstate.backend",
                format!("{} is malformed", path.display()),
            );
            Error::of(error.with_help("delete it, and run terraform init again"))
        })
    }

    pub(crate) fn write(&self, loader: &Loader) -> Result<(), Error> {
        let text = format!("{:#}\n", serde_json::json!(self));
        loader.write_data_file(COPY, &text)?;
        loader.write_data_file(STATE_FILE, &text)
    }

    pub(crate) fn backend(&self) -> Option<Backend> {
        let Saved { kind, config } = self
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

impl Loader {
    /// A file in Terraform's data directory. A relative path starts at the root.
    pub(crate) fn data_file(&self, name: &str) -> PathBuf {
        let directory = self
            .environment()
            .path("TF_DATA_DIR")
            .filter(|path| !path.as_os_str().is_empty());
        directory.unwrap_or(".terraform".as_ref()).join(name)
    }

    /// The file is private, because the settings of a backend may include credentials.
    pub(crate) fn write_data_file(&self, name: &str, text: &str) -> Result<(), Error> {
        let (written, root) = (self.data_file(name), self.directory());
        std::fs::create_dir_all(root.join(self.data_file("")))
            .and_then(|()| pravo_files::replace_private(&root.join(&written), text.as_bytes()))
            .map_err(|error| Error::file("write", &written, &error))
    }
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
        let written = InitFile::new(file.pravo.unwrap().block, backend, false);
        assert_eq!(serde_json::json!(written), fixture.parse::<Json>().unwrap());
    }
}
