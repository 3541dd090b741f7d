//! Fetches a state file from a backend of Terraform. Nothing is ever written there.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use pravo_diag::Diagnostic;
use pravo_files::{Environment, Scope};
use pravo_state::TerraformBackend;
use serde_json::{Map, Value as Json};

use super::MAX_BYTES;
use crate::Error;

pub(crate) const LOCAL: &str = "local";
pub(super) const STATE_FILE: &str = "terraform.tfstate";
const MAX_LOCK_BYTES: u64 = 1 << 20;

/// A kind of backend with its settings.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Backend {
    pub(crate) kind: String,
    pub(crate) settings: Map<String, Json>,
}

/// The state of one workspace.
pub(crate) enum Source {
    /// `written` is relative to the root, unless it is absolute.
    Local {
        written: PathBuf,
        path: PathBuf,
        scope: Scope,
    },
    Remote(TerraformBackend),
}

/// A state file, and where it comes from.
#[non_exhaustive]
pub struct Fetched {
    pub place: String,
    pub text: String,
}

impl Backend {
    /// Checks the settings. Local paths start at `root`, and those of logins at the working
    /// directory of `environment`.
    pub(crate) fn open(
        &self,
        workspace: &str,
        root: &Path,
        scope: Scope,
        environment: &Environment,
    ) -> Result<Source, Diagnostic> {
        let source = match self.kind.as_str() {
            _ if !is_workspace(workspace) => {
                Err(format!("{workspace:?} is not the name of a workspace"))
            }
            LOCAL => self.local_path(workspace).map(|written| Source::Local {
                path: root.join(&written),
                written,
                scope,
            }),
            kind => TerraformBackend::new(kind, &self.settings, workspace, environment)
                .map(Source::Remote),
        };
        source.map_err(|why| {
            Diagnostic::error(
                "tfstate.backend",
                format!("cannot use the backend {}: {why}", self.kind.escape_debug()),
            )
        })
    }

    fn local_path(&self, workspace: &str) -> Result<PathBuf, String> {
        if let Some((other, _)) = self.settings.iter().find(|(name, value)| {
            !["path", "workspace_dir"].contains(&name.as_str()) && !value.is_null()
        }) {
            return Err(format!("it has no setting {other:?}"));
        }
        let path = |name: &str, default: &str| match self.settings.get(name) {
            Some(Json::String(path)) if !path.is_empty() => Ok(PathBuf::from(path)),
            None | Some(Json::Null | Json::String(_)) => Ok(PathBuf::from(default)),
            Some(_) => Err(format!("{name} must be a string")),
        };
        match workspace {
            TerraformBackend::DEFAULT_WORKSPACE => path("path", STATE_FILE),
            _ => Ok(path("workspace_dir", "terraform.tfstate.d")?
                .join(workspace)
                .join(STATE_FILE)),
        }
    }
}

/// The name becomes one step of a path.
fn is_workspace(name: &str) -> bool {
    !matches!(name, "" | "." | "..")
        && !name.contains(|c: char| c == '/' || c == '\\' || c.is_control())
}

impl Source {
    pub(crate) fn place(&self) -> String {
        match self {
            Self::Local { written, .. } => written.display().to_string(),
            Self::Remote(backend) => backend.place().to_owned(),
        }
    }

    /// Terraform leaves an empty file for a state that it has not written yet, which counts as
    /// none.
    pub(crate) fn fetch(&self) -> Result<Fetched, Error> {
        let place = self.place();
        let unreadable = |error| Error::file("read", place.as_ref(), &error);
        let bytes = match self {
            Self::Local { path, scope, .. } => match scope.read_bytes(path, MAX_BYTES) {
                Err(error) if error.kind() == ErrorKind::NotFound => None,
                read => Some(read.map_err(unreadable)?),
            },
            Self::Remote(backend) => backend.state()?,
        };
        let Some(bytes) = bytes.filter(|bytes| !bytes.is_empty()) else {
            let error = Diagnostic::error(
                "tfstate.absent",
                format!("there is no Terraform state at {place}"),
            );
            return Err(Error::of(
                error.with_help("check the workspace and the settings of the backend"),
            ));
        };
        Ok(Fetched {
            text: pravo_files::decode_text(bytes).map_err(unreadable)?,
            place,
        })
    }

    /// Describes who holds Terraform's lock, if anybody does.
    pub(super) fn lock_holder(&self) -> Result<Option<String>, Error> {
        match self {
            Self::Local { path, scope, .. } => {
                let lock = path.with_file_name(format!(
                    ".{}.lock.info",
                    path.file_name().unwrap_or_default().display()
                ));
                Ok(scope
                    .read_bytes(&lock, MAX_LOCK_BYTES)
                    .ok()
                    .map(|description| TerraformBackend::describe_lock(&description)))
            }
            Self::Remote(backend) => Ok(backend.lock_holder()?),
        }
    }
}
