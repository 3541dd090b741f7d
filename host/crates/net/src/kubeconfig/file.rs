//! The kubeconfig format, and how several files are merged.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde::{Deserialize, Serialize};

use super::KubeconfigError;
use crate::credential::source::MAX_SECRET;

pub(super) const MAX_KUBECONFIG: u64 = 32 << 20;

#[derive(Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Document {
    current_context: Option<String>,
    clusters: Option<Vec<Named<Server>>>,
    contexts: Option<Vec<Named<Context>>>,
    users: Option<Vec<Named<User>>>,
}

#[derive(Clone, Deserialize)]
pub(super) struct Named<T> {
    name: String,
    #[serde(
        alias = "cluster",
        alias = "context",
        alias = "user",
        alias = "extension"
    )]
    entry: Option<T>,
}

#[derive(Clone, Default, Deserialize)]
pub(super) struct Context {
    pub(super) cluster: Option<String>,
    pub(super) user: Option<String>,
    pub(super) namespace: Option<String>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct Server {
    pub(super) server: Option<String>,
    pub(super) tls_server_name: Option<String>,
    pub(super) insecure_skip_tls_verify: Option<bool>,
    pub(super) certificate_authority: Option<String>,
    pub(super) certificate_authority_data: Option<String>,
    pub(super) proxy_url: Option<String>,
    pub(super) extensions: Option<Vec<Named<serde_json::Value>>>,
}

impl Server {
    /// The configuration that the cluster entry passes to exec plugins.
    pub(super) fn exec_config(&self) -> Option<serde_json::Value> {
        self.extensions
            .iter()
            .flatten()
            .find(|extension| extension.name == "client.authentication.k8s.io/exec")?
            .entry
            .clone()
    }
}

#[derive(Clone, Default, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct User {
    pub(super) token: Option<String>,
    #[serde(rename = "tokenFile")]
    pub(super) token_file: Option<String>,
    pub(super) username: Option<String>,
    pub(super) password: Option<String>,
    pub(super) client_certificate: Option<String>,
    pub(super) client_certificate_data: Option<String>,
    pub(super) client_key: Option<String>,
    pub(super) client_key_data: Option<String>,
    #[serde(rename = "as")]
    pub(super) as_user: Option<String>,
    pub(super) as_uid: Option<String>,
    pub(super) as_groups: Option<Vec<String>>,
    pub(super) as_user_extra: Option<BTreeMap<String, Vec<String>>>,
    pub(super) exec: Option<Exec>,
    pub(super) auth_provider: Option<AuthProvider>,
}

#[derive(Clone, PartialEq, Deserialize)]
pub(super) struct AuthProvider {
    pub(super) name: Option<String>,
    pub(super) config: Option<Oidc>,
}

#[derive(Clone, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct Oidc {
    pub(super) id_token: Option<String>,
}

#[derive(Clone, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Exec {
    pub(super) api_version: String,
    pub(super) command: String,
    pub(super) args: Option<Vec<String>>,
    pub(super) env: Option<Vec<Variable>>,
    pub(super) install_hint: Option<String>,
    pub(super) provide_cluster_info: Option<bool>,
    pub(super) interactive_mode: Option<String>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Variable {
    pub(super) name: String,
    pub(super) value: String,
}

/// An entry and the directory of its file, which its relative paths are resolved against.
#[derive(Clone, Default, PartialEq)]
pub(super) struct Located<T> {
    pub(super) entry: T,
    pub(super) directory: PathBuf,
}

impl<T> Located<T> {
    /// Reads PEM that is given either as base64 or as a file name.
    pub(super) fn pem(
        &self,
        field: &str,
        data: &Option<String>,
        path: &Option<String>,
    ) -> Result<Option<String>, String> {
        let Some(data) = non_empty(data) else {
            return non_empty(path)
                .map(|path| self.read(field, path))
                .transpose();
        };
        let bytes = BASE64_STANDARD
            .decode(data.split_whitespace().collect::<String>())
            .ok();
        bytes
            .and_then(|bytes| pravo_files::decode_text(bytes).ok())
            .map(Some)
            .ok_or_else(|| format!("{field}-data is not PEM in base64"))
    }

    pub(super) fn read(&self, field: &str, path: &str) -> Result<String, String> {
        pravo_files::read_text(&self.directory.join(path), MAX_SECRET)
            .map_err(|error| format!("{field} {path:?}: {}", pravo_diag::reason(&error)))
    }
}

/// The value of a field. In a kubeconfig, an empty string counts as not set.
pub(super) fn non_empty(text: &Option<String>) -> Option<&str> {
    text.as_deref().filter(|text| !text.is_empty())
}

pub(super) type Entries<T> = BTreeMap<String, Located<T>>;

#[derive(Default)]
pub(super) struct Kubeconfig {
    pub(super) current_context: Option<String>,
    pub(super) clusters: Entries<Server>,
    pub(super) contexts: Entries<Context>,
    pub(super) users: Entries<User>,
}

impl Kubeconfig {
    /// Merges files as kubectl does: missing files are skipped, and the first one to define a name
    /// wins. Returns `None` if all are missing.
    pub(super) fn read(paths: &[PathBuf]) -> Result<Option<Self>, KubeconfigError> {
        let mut merged: Option<Self> = None;
        for path in paths {
            let invalid = |reason| KubeconfigError::Invalid {
                path: path.display().to_string(),
                reason,
            };
            let document = match pravo_files::read_text(path, MAX_KUBECONFIG) {
                Ok(text) => parse(&text).map_err(invalid)?,
                Err(error) if error.kind() == ErrorKind::NotFound => continue,
                Err(error) => return Err(invalid(pravo_diag::reason(&error))),
            };
            let merged = merged.get_or_insert_default();
            let directory = path.parent().unwrap_or(path);
            merged.current_context = non_empty(&merged.current_context)
                .map(str::to_owned)
                .or(document.current_context);
            add(&mut merged.clusters, document.clusters, directory).map_err(invalid)?;
            add(&mut merged.contexts, document.contexts, directory).map_err(invalid)?;
            add(&mut merged.users, document.users, directory).map_err(invalid)?;
        }
        Ok(merged)
    }
}

fn parse(text: &str) -> Result<Document, String> {
    let mut documents =
        serde_saphyr::from_multiple::<Document>(text).map_err(|error| explain(&error, text))?;
    if documents.len() > 1 {
        return Err(
            "it has several YAML documents; to merge kubeconfigs, list their files in KUBECONFIG"
                .to_owned(),
        );
    }
    Ok(documents.pop().unwrap_or_default())
}

/// Describes a syntax error. The parser's own message would quote the file, tokens included.
fn explain(error: &serde_saphyr::Error, text: &str) -> String {
    let line = error
        .location()
        .and_then(|at| {
            text.lines()
                .nth(usize::try_from(at.line()).ok()?.checked_sub(1)?)
        })
        .unwrap_or_default();
    let cause = match error.without_snippet() {
        serde_saphyr::Error::DuplicateMappingKey { .. } => {
            "this key appears twice; to merge kubeconfigs, list their files in KUBECONFIG"
        }
        _ if line.trim_start_matches(' ').starts_with('\t') => {
            "YAML is indented with spaces, and this line has a tab"
        }
        _ if line.contains('\u{a0}') => "this line has a no-break space",
        _ if line.starts_with("```") => "this line is a Markdown code fence; remove it",
        _ => "this is not valid YAML, or not allowed at this position in a kubeconfig",
    };
    error
        .location()
        .map(|at| format!("line {}, column {}: ", at.line(), at.column()))
        .unwrap_or_default()
        + cause
}

/// Adds the entries of one file, except those whose names an earlier file has defined.
fn add<T: Default>(
    entries: &mut Entries<T>,
    found: Option<Vec<Named<T>>>,
    directory: &Path,
) -> Result<(), String> {
    let mut names = BTreeSet::new();
    for Named { name, entry } in found.into_iter().flatten() {
        if !names.insert(name.clone()) {
            return Err(format!("two entries in the same list are named {name:?}"));
        }
        entries.entry(name).or_insert_with(|| Located {
            entry: entry.unwrap_or_default(),
            directory: directory.to_owned(),
        });
    }
    Ok(())
}

pub(super) fn find<'e, T>(
    entries: &'e Entries<T>,
    what: &str,
    name: &str,
) -> Result<&'e Located<T>, String> {
    entries.get(name).ok_or_else(|| {
        format!(
            "there is no {what} {name:?}; it has {:?}",
            entries.keys().take(20).collect::<Vec<_>>()
        )
    })
}
