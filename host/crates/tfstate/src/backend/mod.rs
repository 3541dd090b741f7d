//! Terraform's backends. A `TfstateSource` fetches a state file, and a `TfstateTarget` locks and
//! replaces it.

mod decryption;
pub(crate) mod kind;
pub(crate) mod local;
pub(crate) mod owner;
pub mod target;

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_diag::{Diagnostic, Message, codes, message};
use pravo_engine::Failure;
use pravo_files::{Environment, Scope};
use pravo_state::{Logins, TerraformBackend};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};

use self::decryption::StoredEncryption;
pub use self::kind::BackendKind;
use super::cipher::StateCipher;
use super::format::MAX_BYTES;

/// The name of a local state, and of the file in which `terraform init` saves the backend.
pub const STATE_FILE: &str = "terraform.tfstate";
pub(crate) const MAX_LOCK_BYTES: u64 = 1 << 20;

/// A kind of backend with its settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Backend {
    /// The label of the `backend` block.
    pub kind: BackendKind,
    /// The arguments of the block, which may include credentials.
    pub settings: Map<String, Json>,
}

/// The state of one workspace, in plain text even if it is stored encrypted.
pub struct TfstateSource {
    location: TfstateLocation,
    encryption: StoredEncryption,
}

enum TfstateLocation {
    /// `written` is relative to the root, unless it is absolute.
    Local {
        /// The path as the settings spell it, for messages.
        written: PathBuf,
        /// The path to open.
        path: PathBuf,
        /// The files that may be read.
        scope: Scope,
    },
    /// A state in a service.
    Remote(TerraformBackend),
}

/// A state file, and where it comes from.
pub struct Fetched {
    /// Where the state is, for messages.
    pub place: String,
    /// The contents of the file.
    pub text: String,
    /// The settings with which it was found.
    pub backend: Backend,
}

impl Default for Backend {
    /// The backend of a project without a `backend` block.
    fn default() -> Self {
        Self {
            kind: BackendKind::Local,
            settings: Map::new(),
        }
    }
}

impl Backend {
    /// A setting of the backend, if it is a string and not empty.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.settings
            .get(name)
            .and_then(Json::as_str)
            .filter(|text| !text.is_empty())
    }

    /// Whether pravo can read this kind of backend.
    pub fn is_supported(&self) -> bool {
        self.kind.is_supported()
    }

    /// Checks the settings, and prepares to read the state of a workspace. Local paths start at
    /// `root`, and the paths of logins at the working directory of `environment`.
    pub fn open(
        &self,
        workspace: &str,
        root: &Path,
        scope: impl FnOnce() -> Scope,
        logins: &Logins,
        environment: &Environment,
        cipher: Arc<StateCipher>,
    ) -> Result<TfstateSource, Diagnostic> {
        let location = match &self.kind {
            _ if !is_workspace(workspace) => {
                Err(format!("{workspace:?} is not the name of a workspace"))
            }
            BackendKind::Local => {
                self.local_path(workspace)
                    .map(|written| TfstateLocation::Local {
                        path: root.join(&written),
                        written,
                        scope: scope(),
                    })
            }
            kind => {
                TerraformBackend::new(kind.name(), &self.settings, workspace, logins, environment)
                    .map(TfstateLocation::Remote)
            }
        };
        let source = location.map(|location| TfstateSource {
            location,
            encryption: StoredEncryption::new(cipher),
        });
        source.map_err(|why| {
            Diagnostic::error(
                "tfstate.backend",
                format!(
                    "cannot use the backend {}: {why}",
                    self.kind.name().escape_debug()
                ),
            )
        })
    }

    /// The state file of a workspace in the backend `local`. Fails if the settings are not valid
    /// for that backend.
    pub fn local_path(&self, workspace: &str) -> Result<PathBuf, String> {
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

/// Whether `name` can be the name of a workspace, which becomes one component of a path.
fn is_workspace(name: &str) -> bool {
    !matches!(name, "" | "." | "..")
        && !name.contains(|c: char| c == '/' || c == '\\' || c.is_control())
}

impl TfstateSource {
    /// The connection to the backend, unless the state is a local file.
    pub fn remote(&self) -> Option<&TerraformBackend> {
        match &self.location {
            TfstateLocation::Local { .. } => None,
            TfstateLocation::Remote(backend) => Some(backend),
        }
    }

    /// The path of a local state, which need not exist.
    pub fn local_path(&self) -> Option<&Path> {
        match &self.location {
            TfstateLocation::Local { path, .. } => Some(path),
            TfstateLocation::Remote(_) => None,
        }
    }

    /// The path of a local state as the settings spell it.
    pub fn written_path(&self) -> Option<&Path> {
        match &self.location {
            TfstateLocation::Local { written, .. } => Some(written),
            TfstateLocation::Remote(_) => None,
        }
    }

    /// Whether the state was last read with a `fallback` of the `encryption` block.
    pub fn has_outdated_encryption(&self) -> bool {
        self.encryption.is_outdated()
    }

    /// Where the state is, for messages.
    pub fn place(&self) -> String {
        match &self.location {
            TfstateLocation::Local { written, .. } => written.display().to_string(),
            TfstateLocation::Remote(backend) => backend.place().to_owned(),
        }
    }

    /// Whether this is a local state whose directory exists. For Terraform, so does its workspace
    /// then.
    pub fn has_directory(&self) -> bool {
        matches!(&self.location, TfstateLocation::Local { path, .. } if path.parent().is_some_and(Path::is_dir))
    }

    /// The real path of a local state that exists.
    pub fn file(&self) -> Option<PathBuf> {
        match &self.location {
            TfstateLocation::Local { path, .. } => path.canonicalize().ok(),
            TfstateLocation::Remote(_) => None,
        }
    }

    /// The other workspaces of the backend. This one must not be the default.
    pub fn other_workspaces(&self) -> Result<Vec<String>, Failure> {
        Ok(match &self.location {
            TfstateLocation::Remote(remote) => remote.workspaces()?.into_iter().collect(),
            TfstateLocation::Local { path, .. } => {
                let entries = path
                    .ancestors()
                    .nth(2)
                    .and_then(|directory| directory.read_dir().ok());
                entries
                    .into_iter()
                    .flatten()
                    .flatten()
                    .filter(|entry| entry.path().is_dir())
                    .filter_map(|entry| entry.file_name().into_string().ok())
                    .collect()
            }
        })
    }

    /// Like [`TfstateSource::find`], but fails if there is no state.
    pub fn fetch(&self) -> Result<String, Failure> {
        self.find()?.ok_or_else(|| self.absent())
    }

    /// The failure that says that there is no state here.
    pub fn absent(&self) -> Failure {
        let error = Diagnostic::error(
            codes::TFSTATE_ABSENT,
            format!("there is no Terraform state at {}", self.place()),
        );
        Failure::of(error.with_help("check the workspace and the settings of the backend"))
    }

    /// Fetches the text of the state, or `None` if there is no state. Terraform leaves an empty
    /// file for a state that it has not written yet, which also gives `None`.
    pub fn find(&self) -> Result<Option<String>, Failure> {
        let place = self.place();
        let unreadable = |error| file_failure("read", place.as_ref(), &error);
        let bytes = match &self.location {
            TfstateLocation::Local { path, scope, .. } => match scope.read_bytes(path, MAX_BYTES) {
                Err(error) if error.kind() == ErrorKind::NotFound => None,
                read => Some(read.map_err(unreadable)?),
            },
            TfstateLocation::Remote(backend) => backend.state()?,
        };
        let Some(bytes) = bytes.filter(|bytes| !bytes.is_empty()) else {
            return Ok(None);
        };
        let stored = pravo_files::decode_text(bytes).map_err(unreadable)?;
        self.encryption.read(stored, &place).map(Some)
    }

    /// The name of the owner file, for messages.
    pub fn owner_name(&self) -> String {
        match &self.location {
            TfstateLocation::Local { written, .. } => owner_path(written).display().to_string(),
            TfstateLocation::Remote(backend) => backend.owner_name(),
        }
    }

    /// Fetches the contents of the owner file, if there is one.
    pub fn owner(&self) -> Result<Option<Vec<u8>>, Failure> {
        match &self.location {
            TfstateLocation::Local {
                written,
                path,
                scope,
            } => match scope.read_bytes(&owner_path(path), MAX_LOCK_BYTES) {
                Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
                read => read
                    .map(Some)
                    .map_err(|error| file_failure("read", &owner_path(written), &error)),
            },
            TfstateLocation::Remote(backend) => Ok(backend.owner()?),
        }
    }

    /// Writes the owner file.
    pub fn set_owner(&self, text: String) -> Result<(), Failure> {
        match &self.location {
            TfstateLocation::Local { written, path, .. } => {
                pravo_files::replace(&owner_path(path), text.as_bytes())
                    .map_err(|error| file_failure("write", &owner_path(written), &error))
            }
            TfstateLocation::Remote(backend) => Ok(backend.set_owner(text)?),
        }
    }

    /// Describes who holds Terraform's lock, if anybody does.
    pub fn lock_holder(&self) -> Result<Option<String>, Failure> {
        match &self.location {
            TfstateLocation::Local { path, scope, .. } => Ok(scope
                .read_bytes(&lock_info_path(path), MAX_LOCK_BYTES)
                .ok()
                .map(|description| TerraformBackend::describe_lock(&description))),
            TfstateLocation::Remote(backend) => Ok(backend.lock_holder()?),
        }
    }
}

/// The failure of a file operation. Its message starts with "cannot VERB PATH".
fn file_failure(verb: &str, path: &Path, error: &std::io::Error) -> Failure {
    let summary = format!(
        "cannot {verb} {}: {}",
        path.display(),
        pravo_diag::reason(error)
    );
    Failure::of(Diagnostic::error("file", summary))
}

fn owner_path(state: &Path) -> PathBuf {
    let mut name = state.as_os_str().to_owned();
    name.push(TerraformBackend::OWNER_SUFFIX);
    name.into()
}

/// The file that describes the lock of a local state.
pub(crate) fn lock_info_path(state: &Path) -> PathBuf {
    let name = state.file_name().unwrap_or_default().display();
    state.with_file_name(format!(".{name}.lock.info"))
}

/// Fails while Terraform may be changing the state. Returns a warning if that cannot be checked.
pub fn check_lock(source: &TfstateSource) -> Result<Option<Diagnostic>, Failure> {
    match source.lock_holder() {
        Ok(None) => Ok(None),
        Ok(Some(holder)) => {
            let error = Diagnostic::error(
                "tfstate.locked",
                format!(
                    "the Terraform state {} is locked by {holder}",
                    source.place()
                ),
            );
            Err(Failure::of(error.with_help(message!(
                "wait for that run to end; if it has crashed, release the lock with {}",
                Message::verbatim("terraform force-unlock")
            ))))
        }
        Err(failure) => {
            let warning = |error: Diagnostic| {
                Diagnostic::warning("tfstate.locked", error.summary)
                    .with_help("make sure that Terraform is not running")
            };
            Ok(failure.diagnostics.into_iter().next().map(warning))
        }
    }
}
