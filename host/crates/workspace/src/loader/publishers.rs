//! How a root gets the outputs of the other roots that the same command plans or applies.
//!
//! A reader names a state, and not a root. So states are compared by a [`StateIdentity`], which is
//! the same however a root spells the location or logs in to it.

use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use pravo_engine::StoredOutputs;
use pravo_model::settings::{Location, StateSettings};
use pravo_model::specification::Output;
use serde_json::Value as Json;

use super::backend::binding::without_logins;
use crate::parameters::workspaces::DEFAULT;
use crate::tfstate::backend::{Backend, BackendKind};
use crate::{Error, Loader};

/// The settings of Terraform's backends that go into a [`StateIdentity`].
pub(crate) const IDENTIFYING_SETTINGS: [&str; 11] = [
    "bucket",
    "conn_str",
    "container_name",
    "key",
    "path",
    "prefix",
    "schema_name",
    "storage_account_name",
    "table_name",
    "workspace_dir",
    "workspace_key_prefix",
];

/// The location of a state, without credentials.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum StateIdentity {
    Pravo(String),
    Terraform(String),
}

/// The outputs of a root, which may contain unknown values if they come from its plan.
#[derive(Debug, Default)]
pub(crate) struct RootOutputs {
    /// The values of `$publish`, if the root has that field.
    pub(crate) published: Option<Output>,
    /// The outputs of its Terraform project, if it has one.
    pub(crate) project: Option<StoredOutputs>,
}

/// The other roots of a command, as one root sees them.
pub(crate) trait Publishers: Send + Sync {
    /// The outputs to use in place of the stored outputs. `None` if the state has to be read.
    ///
    /// # Errors
    /// If the root that owns the state has not had its turn yet.
    fn outputs(&self, state: &StateIdentity) -> Result<Option<Arc<RootOutputs>>, Error>;

    /// The name of a root that owns a state, although the command does not run in that root.
    /// `own_state` is the place of that root's state in pravo.
    fn left_out_owner(&self, state: &StateIdentity, own_state: &str) -> Option<String>;
}

/// What advice needs to know about a root that is one of several.
#[derive(Clone)]
pub(crate) struct SelectedRoot {
    /// The path from the directory in which the command runs.
    pub(crate) name: String,
    /// The arguments that select the command's roots again, such as `./...`.
    pub(crate) pattern: String,
}

impl StateIdentity {
    /// The identity of one of pravo's states. This sends no request.
    pub(crate) fn of_store(loader: &Loader, settings: &StateSettings) -> Result<Self, Error> {
        let place = loader.store(settings)?.place();
        Ok(Self::Pravo(match settings.location {
            Location::File(_) => real_path(Path::new(&place)),
            _ => place,
        }))
    }

    /// The identity of Terraform's state of a workspace. `None` if the backend is incomplete, or is
    /// one that pravo cannot read. This opens nothing, so it is safe for a pull request.
    pub(crate) fn of_backend(loader: &Loader, backend: &Backend, workspace: &str) -> Option<Self> {
        let setting = |name: &str| backend.settings.get(name).and_then(Json::as_str);
        let environment = loader.environment();
        let is_default = workspace == DEFAULT;

        let location = match &backend.kind {
            BackendKind::Local => {
                real_path(&loader.directory().join(backend.local_path(workspace).ok()?))
            }
            BackendKind::S3 => {
                let folder = match setting("workspace_key_prefix").unwrap_or("env:") {
                    _ if is_default => String::new(),
                    "" => format!("{workspace}/"),
                    prefix => format!("{prefix}/{workspace}/"),
                };
                format!("s3://{}/{folder}{}", setting("bucket")?, setting("key")?)
            }
            BackendKind::Gcs => {
                let prefix = setting("prefix").unwrap_or_default().trim_matches('/');
                format!("gs://{}/{prefix}/{workspace}.tfstate", setting("bucket")?)
            }
            BackendKind::Azure => {
                let account = setting("storage_account_name")?;
                let container = setting("container_name")?;
                let blob = format!("az://{account}/{container}/{}", setting("key")?);
                if is_default {
                    blob
                } else {
                    format!("{blob}env:{workspace}")
                }
            }
            BackendKind::Postgres => {
                // Only a URL can be stripped of its password.
                let url = setting("conn_str").or(environment.text("PG_CONN_STR"));
                let url = url.filter(|url| url.contains("://"));
                let server = url.and_then(|url| without_logins(&url.into()));
                let server = server.as_ref().and_then(Json::as_str).unwrap_or_default();
                let server = server.split_once("://").map_or("", |(_, rest)| rest);
                let schema = backend.schema(environment);
                let table = backend.adjacent_name(environment).ok()?;
                format!("postgres://{server}/{schema}.{table}/{workspace}")
            }
            BackendKind::Other(_) => return None,
        };
        Some(Self::Terraform(location))
    }

    pub(crate) fn location(&self) -> &str {
        match self {
            Self::Pravo(location) | Self::Terraform(location) => location,
        }
    }
}

/// An absolute path without links and `..`. Neither the file nor its directory need exist yet.
fn real_path(path: &Path) -> String {
    let mut real = PathBuf::new();
    for component in path.components() {
        if component == Component::ParentDir {
            real.pop();
        } else {
            real.push(component);
            real = real.canonicalize().unwrap_or(real);
        }
    }
    real.display().to_string()
}

impl RootOutputs {
    /// The values for `$roots`: those of `$publish`, or else the project's outputs.
    pub(crate) fn to_struct(&self) -> Option<Output> {
        let project = self
            .project
            .as_ref()
            .filter(|outputs| !outputs.0.is_empty());
        let published = self.published.clone();
        published.or_else(|| project.map(StoredOutputs::to_struct))
    }
}

impl Loader {
    /// The outputs that the command has for one of pravo's states, if it runs in that root too.
    pub(crate) fn outputs_in_place_of_store(
        &self,
        settings: &StateSettings,
    ) -> Result<Option<Arc<RootOutputs>>, Error> {
        match &self.publishers {
            Some(publishers) => publishers.outputs(&StateIdentity::of_store(self, settings)?),
            None => Ok(None),
        }
    }

    /// Like [`Loader::outputs_in_place_of_store`], for one of Terraform's states.
    pub(crate) fn outputs_in_place_of_backend(
        &self,
        backend: &Backend,
        workspace: &str,
    ) -> Result<Option<Arc<RootOutputs>>, Error> {
        let Some(publishers) = &self.publishers else {
            return Ok(None);
        };
        match StateIdentity::of_backend(self, backend, workspace) {
            Some(state) => publishers.outputs(&state),
            None => Ok(None),
        }
    }
}
