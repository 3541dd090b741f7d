//! Kubeconfigs as Terraform's providers see them.
//!
//! Use this to predict which cluster a provider will contact. Unlike
//! [`KubeContext`](super::KubeContext), it reads no other files and tolerates whatever Kubernetes'
//! Go client tolerates. The results are stored in locations and fingerprints, so they must not
//! change between releases.

use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::scan::setting;

/// The part of a kubeconfig that selects a server.
#[derive(Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Outline {
    current_context: Option<String>,
    contexts: Option<Vec<Item>>,
    clusters: Option<Vec<Item>>,
}

#[derive(Deserialize)]
struct Item {
    name: Option<String>,
    #[serde(alias = "context", alias = "cluster")]
    target: Option<Target>,
}

/// A context names a cluster, and a cluster names a server.
#[derive(Deserialize)]
struct Target {
    cluster: Option<String>,
    server: Option<String>,
}

impl Outline {
    /// Parses JSON or YAML.
    pub fn parse(text: &str) -> Option<Self> {
        first_document(text)
    }
}

/// As in the Go client, only the first document counts, and the last of two equal keys wins.
pub(super) fn first_document<T: DeserializeOwned + Default>(text: &str) -> Option<T> {
    let options =
        serde_saphyr::options! { duplicate_keys: serde_saphyr::DuplicateKeyPolicy::LastWins };
    let yaml = || {
        Some(
            serde_saphyr::from_multiple_with_options(text, options)
                .ok()?
                .into_iter()
                .next()
                .unwrap_or_default(),
        )
    };
    serde_json::from_str(text).ok().or_else(yaml)
}

/// The server of `cluster`, or else of `context`, or else of the current context. The first file
/// that defines a name wins.
pub fn server<'a>(
    files: &'a [Outline],
    context: Option<&str>,
    cluster: Option<&str>,
) -> Option<&'a str> {
    let cluster = cluster.or_else(|| {
        let name = context.or_else(|| {
            files.iter().find_map(|file| {
                file.current_context
                    .as_deref()
                    .filter(|name| !name.is_empty())
            })
        })?;
        files
            .iter()
            .find_map(|file| find(file.contexts.as_deref(), name))?
            .cluster
            .as_deref()
    })?;
    files
        .iter()
        .find_map(|file| find(file.clusters.as_deref(), cluster))?
        .server
        .as_deref()
        .filter(|server| !server.is_empty())
}

/// The key and the value of the first `current-context` line, with any quotes and comments.
/// Fingerprints use this form.
pub fn verbatim_current_context(text: &str) -> Option<(&str, &str)> {
    text.lines()
        .filter_map(setting)
        .find(|(key, _)| *key == "current-context")
}

fn find<'a>(list: Option<&'a [Item]>, name: &str) -> Option<&'a Target> {
    list?
        .iter()
        .rev()
        .find(|item| item.name.as_deref() == Some(name))?
        .target
        .as_ref()
}
