//! Binds a state to the backend that it stands for.
//!
//! In Terraform, another backend is another state. pravo's state does not follow the backend, so
//! without this check, one stage's code would be applied to the objects of another.

use std::path::{Component, PathBuf};

use pravo_model::state::{Annotation, AnnotationKey, StateError, StateView};
use pravo_specification::Root;
use pravo_tfstate::{Backend, BackendKind};
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::workspace_states::WorkspaceNames;
use super::{comparable, declared, initialised};
use crate::Error;
use crate::loader::context::RootContext;
use crate::parameters::workspaces;

/// The settings that select a state, in any of Terraform's backends.
const SELECTORS: [&str; 15] = [
    "address",
    "bucket",
    "container_name",
    "hostname",
    "key",
    "namespace",
    "organization",
    "path",
    "prefix",
    "schema_name",
    "secret_suffix",
    "storage_account_name",
    "table_name",
    "workspace_key_prefix",
    "workspaces",
];

/// Further settings that are stored, so that a checkout in which Terraform has not run can read
/// the backend. None of them is a credential.
const ACCESS: [&str; 17] = [
    "acl",
    "assume_role",
    "dynamodb_table",
    "encrypt",
    "endpoint",
    "endpoints",
    "environment",
    "force_path_style",
    "kms_key_id",
    "profile",
    "region",
    "role_arn",
    "skip_s3_checksum",
    "storage_custom_endpoint",
    "use_lockfile",
    "use_path_style",
    "workspace_dir",
];

/// The URL of the backend `pg`, which is stored without its password.
const CONNECTION: &str = "conn_str";

/// The only setting for which an empty value differs from none.
const PREFIX: &str = "workspace_key_prefix";

/// The Terraform backend that a state stands for. It is stored in an annotation of the state.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct BackendBinding {
    /// The backend, with what `-backend-config` has added.
    pub(crate) backend: Backend,
    /// The `backend` block when the state was bound. It differs from `backend` where
    /// `-backend-config` has overridden it.
    block: Option<Backend>,
    pub(crate) status: BindingStatus,
}

/// What is known about Terraform's state in the backend.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum BindingStatus {
    /// Nothing has been imported, or only a file that has not been seen in the backend.
    #[default]
    Unconfirmed,
    /// It is the one that was imported.
    Confirmed,
    /// Nobody uses it any longer, so it is not read.
    Retired,
}

impl BackendBinding {
    pub(crate) fn new(root: &Root, backend: &Backend, status: BindingStatus) -> Self {
        Self {
            backend: storable(backend),
            block: declared(root).as_ref().map(storable),
            status,
        }
    }

    /// The binding of a state without records. `block` is the `backend` block, if it is known.
    pub(super) fn of_new_state(backend: &Backend, block: Option<&Backend>) -> Self {
        Self {
            backend: storable(backend),
            block: block.map(storable),
            status: BindingStatus::Unconfirmed,
        }
    }

    /// Whether the bound backend has its workspaces in the same folder as `other`, which is all
    /// that tells projects with one key apart. `None` if the binding does not say.
    pub(crate) fn has_workspaces_of(&self, other: &Backend) -> Option<bool> {
        // Releases up to 0.7.0 stored an empty prefix like one that is not set.
        let is_ambiguous = other
            .settings
            .get(PREFIX)
            .is_some_and(|prefix| prefix == "")
            && !self.backend.settings.contains_key(PREFIX);
        if self.backend.kind != other.kind || is_ambiguous {
            return None;
        }
        Some(self.backend.workspace_folder() == other.workspace_folder())
    }

    pub(crate) fn read(state: &dyn StateView) -> Result<Option<Self>, StateError> {
        AnnotationKey::TerraformBackend.read_json(state)
    }

    /// The annotation that stores this binding, unless the state already has it.
    pub(crate) fn annotation(
        &self,
        state: &dyn StateView,
    ) -> Result<Option<Annotation>, StateError> {
        AnnotationKey::TerraformBackend.update(state, serde_json::to_vec(self).ok())
    }

    /// Whether the block or the last `terraform init` names another backend. No request is sent.
    ///
    /// `None` means that the project still names the bound backend, or has no `backend` block. The
    /// block is compared only if it was edited since the state was bound, because `-backend-config`
    /// may have overridden it from the start. The last `terraform init` is ignored for a pull
    /// request, which could have committed its file.
    pub(crate) fn mismatch(
        &self,
        context: &RootContext,
        root: &Root,
    ) -> Result<Option<OtherBackend>, Error> {
        let Some(block) = declared(root) else {
            return Ok(None);
        };
        let is_edited = self
            .block
            .as_ref()
            .is_none_or(|old| selection(old, root) != selection(&block, root));
        if is_edited && let Some(other) = self.difference(&block, "the backend block", root) {
            return Ok(Some(other));
        }
        // Where tags select the state, they also say which stage is meant.
        let has_stages = root.state_tags().iter().any(|tags| !tags.is_empty());
        if has_stages || !context.trust().is_reviewed() {
            return Ok(None);
        }
        let saved = initialised(context)?;
        Ok(saved.and_then(|saved| self.difference(&saved, "the last terraform init", root)))
    }

    /// Whether the project still names this backend.
    pub(crate) fn is_named(&self, context: &RootContext, root: &Root) -> bool {
        matches!(self.mismatch(context, root), Ok(None))
    }

    /// Describes both backends if `other` selects another state than the bound backend. `named_by`
    /// says where `other` comes from.
    pub(crate) fn difference(
        &self,
        other: &Backend,
        named_by: &'static str,
        root: &Root,
    ) -> Option<OtherBackend> {
        (!self.matches(other, root)).then(|| OtherBackend {
            bound: describe(&self.backend, root),
            named: describe(other, root),
            named_by,
        })
    }

    /// Whether `other` selects the same state as the bound backend. A setting that either side
    /// lacks may come from `-backend-config`, so it is not a difference.
    fn matches(&self, other: &Backend, root: &Root) -> bool {
        let (kind, ours) = selection(&self.backend, root);
        let (other_kind, theirs) = selection(other, root);
        kind == other_kind
            && ours.iter().all(|(name, value)| {
                theirs
                    .iter()
                    .all(|(other, theirs)| other != name || comparable(theirs) == comparable(value))
            })
    }

    /// The bound backend, with the login that this checkout has for it.
    ///
    /// The settings of the last `init` are used if they select the same state, because they are
    /// complete. Otherwise the stored settings, which have no credentials, are completed from the
    /// `backend` block. The block never overrides a stored setting that selects the state.
    pub(crate) fn current_backend(
        &self,
        context: &RootContext,
        root: &Root,
    ) -> Result<Backend, Error> {
        if let Some(saved) = initialised(context)?.filter(|saved| self.matches(saved, root)) {
            return Ok(saved);
        }
        let mut backend = self.backend.clone();
        if context.environment().text("PG_CONN_STR").is_some() {
            backend.settings.remove(CONNECTION);
        }
        if let Some(mut block) = declared(root).filter(|block| block.kind == backend.kind) {
            block.settings.retain(|name, _| {
                !(SELECTORS.contains(&name.as_str()) && backend.settings.contains_key(name))
            });
            backend.settings.extend(block.settings);
        }
        Ok(backend)
    }
}

/// The kind of a backend, and the settings that select its state in the root's workspace.
fn selection<'b>(
    backend: &'b Backend,
    root: &Root,
) -> (&'b BackendKind, Vec<(&'static str, Json)>) {
    if backend.kind == BackendKind::Local {
        let path = backend.local_path(root.workspace()).unwrap_or_default();
        let path: PathBuf = path
            .components()
            .filter(|step| *step != Component::CurDir)
            .collect();
        return (
            &backend.kind,
            vec![("path", path.display().to_string().into())],
        );
    }
    let settings = SELECTORS
        .into_iter()
        .filter(|name| *name != "workspace_key_prefix" || root.workspace() != workspaces::DEFAULT)
        .filter_map(|name| Some((name, without_logins(backend.settings.get(name)?)?)));
    (&backend.kind, settings.collect())
}

fn describe(backend: &Backend, root: &Root) -> String {
    let (kind, settings) = selection(backend, root);
    let settings: Vec<_> = settings
        .iter()
        .map(|(name, value)| format!("{name} = {value}"))
        .collect();
    format!("{} {{{}}}", kind.name().escape_debug(), settings.join(", "))
}

/// A copy of a backend with only the settings that may be stored in a state, which excludes
/// credentials.
pub(crate) fn storable(backend: &Backend) -> Backend {
    let setting = |name: &str| {
        let value = backend.settings.get(name)?;
        if name == PREFIX && value == "" {
            return Some((name.to_owned(), value.clone()));
        }
        Some((name.to_owned(), without_logins(value)?))
    };
    let connection = backend
        .settings
        .get(CONNECTION)
        .and_then(|text| without_password(text.as_str()?).ok());
    Backend {
        kind: backend.kind.clone(),
        settings: SELECTORS
            .into_iter()
            .chain(ACCESS)
            .filter_map(setting)
            .chain(connection.map(|url| (CONNECTION.to_owned(), url.as_str().into())))
            .collect(),
    }
}

/// Completes a [`storable`] backend with the credentials of `other`, if both are on the same server.
pub(crate) fn with_login_of(mut stored: Backend, other: &Backend) -> Backend {
    let public = storable(other);
    let mut names_of_server = [CONNECTION, "endpoint", "endpoints", "storage_account_name"].iter();
    // Each state of the backend `http` has an address of its own, which may be on any server.
    if stored.kind != other.kind
        || stored.kind == BackendKind::Http
        || names_of_server.any(|name| stored.settings.get(*name) != public.settings.get(*name))
    {
        return stored;
    }

    for (name, value) in &other.settings {
        if name == CONNECTION || !public.settings.contains_key(name) {
            stored.settings.insert(name.clone(), value.clone());
        }
    }
    stored
}

/// A value without its unset parts, and without the users, passwords and queries of its URLs.
pub(crate) fn without_logins(value: &Json) -> Option<Json> {
    comparable(value)?;
    Some(match value {
        Json::String(text) => match text.split_once("://") {
            Some((scheme, rest)) => {
                let rest = rest.split_once('?').map_or(rest, |(before, _)| before);
                format!(
                    "{scheme}://{}",
                    rest.rsplit_once('@').map_or(rest, |(_, after)| after)
                )
                .into()
            }
            None => value.clone(),
        },
        Json::Object(entries) => entries
            .iter()
            .filter_map(|(name, entry)| Some((name.clone(), without_logins(entry)?)))
            .collect(),
        _ => value.clone(),
    })
}

/// Parses a connection URL and removes its passwords, so that it can be committed. It gets
/// `sslmode=require` unless it has a mode, because that is the default of Terraform's driver.
pub(crate) fn without_password(text: &str) -> Result<url::Url, String> {
    let mut url = url::Url::parse(text).map_err(|_| "conn_str is not a URL")?;
    let mut query: Vec<_> = url
        .query_pairs()
        .into_owned()
        .filter(|(name, _)| !name.ends_with("password"))
        .collect();
    if query.iter().all(|(name, _)| name != "sslmode") {
        query.push(("sslmode".to_owned(), "require".to_owned()));
    }
    url.set_password(None)
        .map_err(|()| "conn_str names no host")?;
    url.query_pairs_mut().clear().extend_pairs(query);
    Ok(url)
}

/// Descriptions of the backend that a state is bound to, and of the different backend that is named
/// now.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct OtherBackend {
    pub(crate) bound: String,
    pub(crate) named: String,
    pub(crate) named_by: &'static str,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let fixture =
            include_str!("../../../../../../tests/fixtures/format-1.terraform-backend").trim_end();
        let binding: BackendBinding = serde_json::from_str(fixture).unwrap();
        assert_eq!(binding.status, BindingStatus::Confirmed);
        assert_eq!(serde_json::to_string(&binding).unwrap(), fixture);
    }

    #[test]
    fn no_credential_is_stored() {
        let endpoints = json!({"s3": "https://me:secret@host/a?token=secret", "sts": null});
        let settings = json!({"key": "a@b", "secret_key": "secret", "conn_str": "postgres://me:secret@host/a?sslmode=disable", "endpoints": endpoints});
        let backend = serde_json::from_value(json!({"kind": "s3", "settings": settings})).unwrap();
        assert_eq!(
            Json::Object(storable(&backend).settings),
            json!({"key": "a@b", "endpoints": {"s3": "https://host/a"}, "conn_str": "postgres://me@host/a?sslmode=disable"})
        );
    }
}
