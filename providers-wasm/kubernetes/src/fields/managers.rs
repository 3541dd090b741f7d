//! The entries of `managedFields`, and what kind of writer each of them is.

use serde_json::Value as Json;

use super::set::FieldSet;
use super::step;
use crate::manifest::LAST_APPLIED;

/// The annotation with which Helm, and every program that embeds it, marks the objects of a
/// release.
pub const HELM_RELEASE: &str = "meta.helm.sh/release-name";

/// The managers that write whole manifests.
const INSTALLERS: [&str; 9] = [
    "helm",
    "helm-controller",
    "kubectl-client-side-apply",
    "kubectl-create",
    "kubectl-expose",
    "kubectl-last-applied",
    "kubectl-replace",
    "kubectl-run",
    "kustomize-controller",
];

const CONTROL_PLANE: [&str; 7] = [
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
    "kubelet",
    "cloud-controller-manager",
    "clusterrole-aggregation-controller",
    "k3s",
];

/// By default, a manager has the name of its program, and the names of controllers usually contain
/// one of these words.
const CONTROLLER_WORDS: [&str; 4] = ["controller", "operator", "injector", "manager"];

/// One entry of `managedFields`: a writer, and the fields that it owns.
#[derive(Clone, Debug)]
pub struct FieldManager {
    pub name: String,
    /// Whether it uses server-side apply. If not, it also owns the defaults that the server added
    /// to its requests.
    pub applies: bool,
    pub subresource: String,
    pub api_version: String,
    pub fields: FieldSet,
}

/// Parses the `managedFields` of `live`. There is one manager for each entry, in the same order.
pub fn managers(live: &Json) -> Vec<FieldManager> {
    let mut managers: Vec<_> = entries(live).iter().map(FieldManager::parse).collect();
    let all = fields_of(&managers);
    for manager in &mut managers {
        manager.fields.learn_parts(&all);
    }
    if live["apiVersion"] == "v1" && live["kind"] == "Secret" {
        managers
            .iter_mut()
            .for_each(FieldManager::claim_string_data);
    }
    managers
}

pub fn entries(live: &Json) -> &[Json] {
    live["metadata"]["managedFields"]
        .as_array()
        .map_or(&[], Vec::as_slice)
}

pub fn fields_of<'m>(managers: impl IntoIterator<Item = &'m FieldManager>) -> FieldSet {
    FieldSet::union(managers.into_iter().map(|manager| &manager.fields))
}

/// The path of an annotation in a [`FieldSet`].
pub fn annotation(name: &str) -> [String; 3] {
    ["metadata", "annotations", name].map(step::field)
}

impl FieldManager {
    fn parse(entry: &Json) -> Self {
        let text = |name: &str| entry[name].as_str().unwrap_or_default().to_owned();
        Self {
            name: text("manager"),
            applies: entry["operation"] == "Apply",
            subresource: text("subresource"),
            api_version: text("apiVersion"),
            fields: FieldSet::parse(&entry["fieldsV1"]),
        }
    }

    /// Adds the keys that this manager owns in `stringData` to its fields in `data`. The server
    /// moves the values there, but leaves them without an owner.
    fn claim_string_data(&mut self) {
        let keys = self.fields.child("f:stringData").clone();
        for (key, _) in keys.children() {
            self.fields.insert(&["f:data", key]);
        }
    }

    /// Whether this is the entry for the server-side applies of a field manager.
    pub fn is(&self, name: &str) -> bool {
        self.name == name && self.applies && self.subresource.is_empty()
    }

    /// Whether this is kubectl, Helm or Flux writing a whole manifest.
    pub fn is_installer(&self) -> bool {
        let is_known = INSTALLERS.contains(&self.name.as_str()) || self.is("kubectl");
        let is_renamed = !self.name.starts_with("kubectl-")
            && (self.owns_annotation(LAST_APPLIED) || self.is_helm());
        self.subresource.is_empty() && (is_known || is_renamed)
    }

    pub fn is_helm(&self) -> bool {
        self.name == "helm" || self.owns_annotation(HELM_RELEASE)
    }

    /// Whether this is a command such as `kubectl edit`, `patch` or `label`.
    pub fn is_manual(&self) -> bool {
        self.name.starts_with("kubectl") && !self.is_installer()
    }

    pub fn is_control_plane(&self) -> bool {
        CONTROL_PLANE.contains(&self.name.as_str())
    }

    /// Whether this is the control plane or, judging by its name, another controller.
    pub fn is_controller(&self) -> bool {
        self.is_control_plane()
            || !self.is_installer()
                && CONTROLLER_WORDS
                    .iter()
                    .any(|word| self.name.to_lowercase().contains(word))
    }

    fn owns_annotation(&self, name: &str) -> bool {
        self.fields.follow(&annotation(name)).is_member()
    }
}
