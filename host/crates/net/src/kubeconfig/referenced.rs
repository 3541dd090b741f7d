//! The other files that Kubernetes' Go client opens for one context of its kubeconfigs.

use std::path::PathBuf;

use serde_json::Value as Json;

/// The names that override those in the kubeconfigs.
pub struct Selection<'a> {
    pub context: Option<&'a str>,
    pub cluster: Option<&'a str>,
    pub user: Option<&'a str>,
}

/// The certificates, keys and tokens in other files, as they are written. Each comes with the index
/// of the kubeconfig that names it. The first kubeconfig that defines a name wins.
pub fn files(texts: &[String], selection: &Selection<'_>) -> Vec<(usize, PathBuf)> {
    let documents: Vec<Json> = texts
        .iter()
        .map(|text| super::lenient::first_document(text).unwrap_or_default())
        .collect();
    let find = |kind: &str, name: &str| {
        documents.iter().enumerate().find_map(|(index, document)| {
            let mut entries = document.get(format!("{kind}s"))?.as_array()?.iter();
            Some((
                index,
                entries
                    .rfind(|entry| text(entry, "name") == Some(name))?
                    .get(kind)?,
            ))
        })
    };
    let current = documents
        .iter()
        .find_map(|document| text(document, "current-context"));
    let context = selection
        .context
        .or(current)
        .and_then(|name| find("context", name));
    [
        ("cluster", selection.cluster, "certificate-authority"),
        ("user", selection.user, "client-certificate"),
        ("user", selection.user, "client-key"),
        ("user", selection.user, "tokenFile"),
    ]
    .into_iter()
    .filter_map(|(kind, name, key)| {
        let (index, entry) = find(kind, name.or_else(|| text(context?.1, kind))?)?;
        Some((index, text(entry, key)?.into()))
    })
    .collect()
}

fn text<'j>(object: &'j Json, key: &str) -> Option<&'j str> {
    object.get(key)?.as_str().filter(|text| !text.is_empty())
}
