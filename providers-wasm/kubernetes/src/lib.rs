//! `pravo/kubernetes`: any object of a cluster, by server-side apply.
//!
//! The host reads the kubeconfig and holds the credentials. This crate knows no schemas: the server defaults, merges and validates.

#![cfg_attr(not(test), deny(clippy::unwrap_used, clippy::expect_used))]

mod api;
mod body;
mod data;
mod discovery;
mod drift;
mod error;
mod forecast;
mod id;
mod kind;
mod list;
mod manifest;
mod object;
mod ready;
mod refusal;
mod secrets;
#[cfg(test)]
mod tests;
mod validate;

use pravo_sdk::{Configuration, Diagnostic, DiagnosticExt, Provider, Result, host, http, validators};

use api::Api;

/// A Kubernetes cluster, as a context of a kubeconfig names it.
#[derive(Configuration)]
struct Settings {
    /// The path of the kubeconfig. By default `KUBECONFIG`, then `~/.kube/config`.
    #[pravo(optional)]
    kubeconfig: Option<String>,
    /// The context. By default the kubeconfig's current one.
    #[pravo(optional)]
    context: Option<String>,
    /// The namespace of new objects that name none. By default the context's, then `default`.
    #[pravo(optional)]
    namespace: Option<String>,
    /// The field manager of new objects. By default `pravo-` and the id of this project's state.
    #[pravo(optional, validate = validators::length(1..=128))]
    field_manager: Option<String>,
}

fn configure(settings: Settings) -> Result<Api> {
    let cluster = http::current_cluster().ok_or_else(|| Diagnostic::error("No cluster is selected", "kubeconfig and context must be known."))?;
    let namespace = settings.namespace.or(cluster.namespace).unwrap_or_else(|| "default".to_owned());
    let manager = settings.field_manager.unwrap_or_else(|| host::project_id().map_or("pravo".to_owned(), |id| format!("pravo-{id}")));
    Ok(Api::new(cluster.server, namespace, manager))
}

/// The provider.
pub fn provider() -> Provider<impl Sized> {
    Provider::configured(env!("CARGO_PKG_VERSION"), configure).resource::<object::Object>().data_source::<data::One>().data_source::<data::Many>()
}

// The reads name the depth of each path, which leaves out subresources such as `pods/NAME/proxy`: those know no dry run.
pravo_sdk::export_provider! {
    name: "pravo/kubernetes",
    needs: r#"{"kubeconfig": true, "clock": true, "reads": [
        "PATCH /api/v1/*/*?dryRun=All&fieldManager=*&force=*",
        "PATCH /api/v1/namespaces/*/*/*?dryRun=All&fieldManager=*&force=*",
        "PATCH /apis/*/*/*/*?dryRun=All&fieldManager=*&force=*",
        "PATCH /apis/*/*/namespaces/*/*/*?dryRun=All&fieldManager=*&force=*"
    ]}"#,
    provider: provider,
}
