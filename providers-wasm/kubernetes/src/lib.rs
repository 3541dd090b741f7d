//! `pravo/kubernetes`: manages any Kubernetes object with server-side apply.
//!
//! The host reads the kubeconfig and holds the credentials. This crate has no schemas: the server
//! applies defaults, merges and validates.
//!
//! # Where to look
//!
//! | Question | Module |
//! |---|---|
//! | Which project owns an object? | `mark`, `object::claim` |
//! | Who owns which fields? | `fields::managers`, `fields::set` |
//! | What does an import record? | `object::import`, `fields::installed` |
//! | How are fields taken from kubectl, Helm or others? | `object::takeover`, `object::update` |
//! | What happens to a removed field, or to a default that is no longer valid? | `object::leftovers`, `object::stale` |
//! | What happens to the replicas if a manifest leaves them out? | `object::replicas`, `object::scaling` |
//! | What has drifted? | `drift`, `fields::placeholders`, `fields::added` |
//! | How does a dry run become a plan? | `object::plan`, `object::plan_update`, `forecast` |
//! | What is checked without a dry run, as under a read-only role? | `object::local_checks` |
//! | How is a manifest with unknown values checked? | `stand_ins`, `stand_ins::blame` |
//! | What is replaced if the server cannot be asked? | `object::immutable` |
//! | Does a rejected dry run mean a replacement, or a wait for another object? | `refusal`, `object::replace` |
//! | Which Service has the port that another one asks for? | `object::ports` |
//! | What if a definition has dropped a version? | `object::dropped_versions` |
//! | When is an object ready, and what if a wait does not finish? | `ready`, `object::settle` |
//! | Why is it not? | `object::pods` |
//! | What else is deleted with an object? | `object::delete`, `list::inventory` |
//! | What happens to a Job that fails or deletes itself, or to a Helm hook? | `object::jobs` |
//! | Which values are secret? | `secrets` |

#![cfg_attr(not(test), deny(clippy::unwrap_used, clippy::expect_used))]

mod api;
mod body;
mod data;
mod discovery;
mod drift;
mod error;
mod field_path;
mod fields;
mod forecast;
mod id;
mod kind;
mod list;
mod manifest;
mod mark;
mod object;
mod quantity;
mod ready;
mod refusal;
mod secrets;
mod stand_ins;
#[cfg(test)]
mod tests;
mod validate;

use pravo_sdk::{
    Configuration, Diagnostic, DiagnosticExt, Provider, Result, host, http, validators,
};

use api::Api;
use fields::added::AddedFieldDetection;

/// A Kubernetes cluster, selected by a kubeconfig context.
#[derive(Configuration)]
struct Settings {
    /// The path of the kubeconfig. Defaults to `KUBECONFIG`, then `~/.kube/config`.
    #[pravo(optional)]
    kubeconfig: Option<String>,
    /// The context to use. Defaults to the kubeconfig's current context.
    #[pravo(optional)]
    context: Option<String>,
    /// The namespace for new objects that do not specify one. Defaults to the context's namespace,
    /// then `default`.
    #[pravo(optional)]
    namespace: Option<String>,
    /// The field manager for new objects. Defaults to `pravo-` followed by the ID of this project's
    /// state.
    #[pravo(optional, validate = validators::length(1..=128))]
    field_manager: Option<String>,
    /// Whether fields that others add to an object count as drift. Defaults to `false`.
    #[pravo(optional)]
    detect_added_fields: Option<bool>,
    /// The field managers that may add fields without causing drift.
    #[pravo(optional)]
    ignore_managers: Option<Vec<String>>,
}

fn configure(settings: Settings) -> Result<Api> {
    let cluster = http::current_cluster().ok_or_else(|| {
        Diagnostic::error(
            "No cluster is selected",
            "kubeconfig and context must be known.",
        )
    })?;
    let namespace = settings
        .namespace
        .or(cluster.namespace)
        .unwrap_or_else(|| "default".to_owned());
    let (manager, owner) = mark::for_project(host::project_id().as_deref(), settings.field_manager);
    let detection = AddedFieldDetection {
        is_enabled: settings.detect_added_fields.unwrap_or_default(),
        ignored_managers: settings.ignore_managers.unwrap_or_default(),
    };
    Ok(Api {
        owner,
        detection,
        ..Api::new(cluster.server, namespace, manager)
    })
}

/// The provider.
pub fn provider() -> Provider<impl Sized> {
    Provider::configured(env!("CARGO_PKG_VERSION"), configure)
        .resource::<object::Object>()
        .data_source::<data::ObjectDataSource>()
        .data_source::<data::ObjectListDataSource>()
        .data_source::<data::Cluster>()
}

// Each pattern fixes the depth of the path. That excludes subresources such as `pods/NAME/proxy`,
// which ignore dry runs.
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
