//! How a root gets the outputs of the other roots that the same command plans or applies.
//!
//! A reader names a state, and not a root. So states are compared by a [`StateIdentity`], which is
//! the same however a root spells the location or logs in to it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use pravo_engine::StoredOutputs;
use pravo_files::Environment;
use pravo_model::settings::{Location, StateSettings};
use pravo_model::specification::Output;
use pravo_state::{State, TerraformBackend};
use pravo_tfstate::{Backend, BackendKind};
use serde_json::Value as Json;
use url::Url;

use super::backend::local_history;
use super::context::RootContext;
use crate::base::outdated_outputs::OutputKind;
use crate::loader::backend::adjacent::AdjacentStore;
use crate::parameters::workspaces::DEFAULT;
use crate::{Error, Loader};

/// The settings of Terraform's backends that go into a [`StateIdentity`].
pub(crate) const IDENTIFYING_SETTINGS: [&str; 13] = [
    "bucket",
    "conn_str",
    "container_name",
    "endpoint",
    "endpoints",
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
    /// The names of the stored outputs that are marked as outdated.
    pub(crate) outdated: BTreeMap<OutputKind, BTreeSet<String>>,
}

/// The other roots of a command, as one root sees them.
pub(crate) trait Publishers: Send + Sync {
    /// The outputs to use in place of the stored outputs. `None` if the state has to be read.
    ///
    /// # Errors
    /// If the root that owns the state has not had its turn yet.
    fn outputs(&self, state: &StateIdentity) -> Result<Option<Arc<RootOutputs>>, Error>;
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
        Ok(Self::of_state(&loader.store(settings)?, settings))
    }

    /// The identity of the state that `settings` have led to.
    pub(crate) fn of_state(state: &State, settings: &StateSettings) -> Self {
        let place = state.place();
        Self::Pravo(match settings.location {
            Location::File(_) => real_path(Path::new(&place)),
            _ => place,
        })
    }

    /// The identity of Terraform's state of a workspace. `None` if the backend is incomplete, or is
    /// one that pravo cannot read. This opens nothing, so it is safe for a pull request.
    pub(crate) fn of_backend(
        context: &RootContext,
        backend: &Backend,
        workspace: &str,
    ) -> Option<Self> {
        let setting = |name: &str| backend.settings.get(name).and_then(Json::as_str);
        let environment = context.environment();
        let is_default = workspace == DEFAULT;

        let location = match &backend.kind {
            BackendKind::Local => real_path(
                &context
                    .directory()
                    .join(backend.local_path(workspace).ok()?),
            ),
            BackendKind::S3 => {
                let folder = match setting("workspace_key_prefix").unwrap_or("env:") {
                    _ if is_default => String::new(),
                    "" => format!("{workspace}/"),
                    prefix => format!("{prefix}/{workspace}/"),
                };
                let object = format!("s3://{}/{folder}{}", setting("bucket")?, setting("key")?);
                match s3_compatible_server(backend, environment) {
                    Some(server) => format!("{object} at {server}"),
                    None => object,
                }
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
                let connection = setting("conn_str").or(environment.text("PG_CONN_STR"));
                let database = TerraformBackend::postgres_database(
                    connection.unwrap_or_default(),
                    environment,
                );
                let schema = backend.schema(environment);
                let table = backend.adjacent_name(environment).ok()?;
                format!("postgres://{database}/{schema}.{table}/{workspace}")
            }
            BackendKind::Http => local_history::http_address(backend, environment)?,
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

/// The host and port of an `s3` backend's server, unless that is AWS. At AWS, a bucket's name is
/// unique, whichever endpoint is used to reach the bucket.
fn s3_compatible_server(backend: &Backend, environment: &Environment) -> Option<String> {
    let endpoints = backend.settings.get("endpoints");
    let written = endpoints
        .and_then(|endpoints| endpoints.get("s3")?.as_str())
        .or_else(|| backend.settings.get("endpoint")?.as_str());
    let variables = ["AWS_ENDPOINT_URL_S3", "AWS_S3_ENDPOINT", "AWS_ENDPOINT_URL"];
    let endpoint = written
        .filter(|endpoint| !endpoint.is_empty())
        .or_else(|| variables.iter().find_map(|name| environment.text(name)))?;

    let url = if endpoint.contains("://") {
        Url::parse(endpoint).ok()
    } else {
        Url::parse(&format!("https://{endpoint}")).ok()
    };
    let Some(host) = url.as_ref().and_then(Url::host_str) else {
        // Opening the backend reports the mistake. Until then, its state must not pass for one at
        // AWS. The text is left out, because it may contain a password.
        return Some("an invalid endpoint".to_owned());
    };
    if is_amazon_s3(host) {
        return None;
    }
    Some(match url.as_ref().and_then(Url::port) {
        Some(port) => format!("{host}:{port}"),
        None => host.to_owned(),
    })
}

/// Whether a host is an endpoint of Amazon S3, such as `s3-fips.us-east-1.amazonaws.com`. The
/// machines and load balancers of AWS's customers have names in the same domains.
fn is_amazon_s3(host: &str) -> bool {
    let host = host.strip_suffix(".cn").unwrap_or(host);
    let Some(subdomain) = host.strip_suffix(".amazonaws.com") else {
        return false;
    };
    // The owner of a load balancer chooses the start of its name.
    let labels: Vec<&str> = subdomain.split('.').collect();
    let names_s3 = labels
        .iter()
        .any(|label| *label == "s3" || label.starts_with("s3-"));
    names_s3 && !labels.contains(&"elb")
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
    /// The kind of outputs that a root in `$settings.roots` stands for.
    pub(crate) fn main_kind(&self) -> OutputKind {
        let marked = self.outdated.get(&OutputKind::Published);
        if self.published.is_some() || marked.is_some_and(|names| !names.is_empty()) {
            OutputKind::Published
        } else {
            OutputKind::Project
        }
    }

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

/// The outputs that the command has for one of pravo's states, if it runs in that root too.
pub(crate) fn outputs_in_place_of_store(
    loader: &Loader,
    settings: &StateSettings,
) -> Result<Option<Arc<RootOutputs>>, Error> {
    match &loader.pattern.publishers {
        Some(publishers) => publishers.outputs(&StateIdentity::of_store(loader, settings)?),
        None => Ok(None),
    }
}

/// Like [`outputs_in_place_of_store`], for one of Terraform's states.
pub(crate) fn outputs_in_place_of_backend(
    loader: &Loader,
    backend: &Backend,
    workspace: &str,
) -> Result<Option<Arc<RootOutputs>>, Error> {
    let Some(publishers) = &loader.pattern.publishers else {
        return Ok(None);
    };
    match StateIdentity::of_backend(&loader.context, backend, workspace) {
        Some(state) => publishers.outputs(&state),
        None => Ok(None),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn identity(kind: &str, settings: Json, variables: &[(&str, &str)]) -> StateIdentity {
        let environment = Environment::from_iter(variables.iter().copied());
        let root = tempfile::tempdir().unwrap();
        let loader = Loader::new(root.path(), crate::Trust::Reviewed, environment).unwrap();
        let backend = Backend {
            kind: BackendKind::named(kind),
            settings: settings.as_object().unwrap().clone(),
        };
        StateIdentity::of_backend(&loader.context, &backend, DEFAULT).unwrap()
    }

    #[test]
    fn the_same_bucket_and_key_on_two_servers_are_two_states() {
        let at = |endpoint: &str| {
            let settings = json!({"bucket": "b", "key": "k", "endpoints": {"s3": endpoint}});
            identity("s3", settings, &[])
        };
        let plain = json!({"bucket": "b", "key": "k"});
        let at_aws = identity("s3", plain.clone(), &[]);

        assert_ne!(at("https://one.example"), at("https://two.example"));
        assert_ne!(at("https://one.example"), at("https://one.example:9000"));
        assert_ne!(at("https://one.example"), at_aws);
        assert_eq!(at("https://s3-fips.us-east-1.amazonaws.com"), at_aws);
        for own_server in [
            "http://ec2-192-0-2-1.eu-west-1.compute.amazonaws.com",
            "https://s3-minio-123.eu-west-1.elb.amazonaws.com",
            "https://not a host",
        ] {
            assert_ne!(at(own_server), at_aws, "{own_server}");
        }

        let older = json!({"bucket": "b", "key": "k", "endpoint": "ONE.example"});
        assert_eq!(identity("s3", older, &[]), at("https://one.example/"));
        let variable = [("AWS_ENDPOINT_URL_S3", "https://one.example")];
        assert_eq!(identity("s3", plain, &variable), at("https://one.example"));
    }

    #[test]
    fn a_database_is_the_same_in_every_spelling_and_with_every_login() {
        let of = |connection: &str| identity("pg", json!({"conn_str": connection}), &[]);
        let database = of("postgres://ann:secret@one/states?sslmode=disable");

        assert_eq!(of("host=one port=5432 dbname=states password=x"), database);
        let variables = [("PGHOST", "one"), ("PGDATABASE", "states")];
        assert_eq!(identity("pg", json!({}), &variables), database);
        assert!(!database.location().contains("secret"));

        assert_ne!(of("host=two dbname=states"), database);
        assert_ne!(of("host=one dbname=other"), database);
        assert_ne!(of("service=one"), of("service=two"));
    }
}
