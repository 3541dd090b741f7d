//! What a Namespace or a CustomResourceDefinition contains.

use serde_json::Value as Json;

use super::dependents::{DeletionCascade, is_routine};
use super::losses::{DeletionLosses, is_claim};
use super::{is_managed_here, require_no_foreign};
use crate::api::Api;
use crate::error::{Error, Result};
use crate::id::ObjectId;
use crate::kind::Kind;
use crate::list::inventory::{Inventory, InventoryEntry, InventoryGap, InventoryScope};

/// What the cluster or a service mesh puts into every namespace.
const IN_EVERY_NAMESPACE: [(&str, &str); 4] = [
    ("ServiceAccount", "default"),
    ("ConfigMap", "kube-root-ca.crt"),
    ("ConfigMap", "openshift-service-ca.crt"),
    ("ConfigMap", "istio-ca-root-cert"),
];

pub fn is_namespace(id: &ObjectId) -> bool {
    id.group.is_empty() && id.kind == "Namespace"
}

pub fn is_definition(id: &ObjectId) -> bool {
    id.group == "apiextensions.k8s.io" && id.kind == "CustomResourceDefinition"
}

/// Fails if deleting an object would delete contents that belong to another project.
///
/// The plan for a deletion only warns about that, because an object keeps its mark when its record
/// is moved to this project. By the time its container is deleted, such an object is gone.
pub fn check_other_projects(id: &ObjectId, live: &Json, api: &Api) -> Result<()> {
    let inventory = if is_namespace(id) {
        Inventory::current(&InventoryScope::Namespace(id.name.clone()), api)
    } else if is_definition(id) {
        objects_of(live, api)
    } else {
        return Ok(());
    };
    require_no_foreign(id, live, inventory.entries().iter(), api)
}

/// Adds to `losses` the objects that are deleted with the namespace `name`.
///
/// This project's own objects and the cluster's bookkeeping are `covered`, which keeps them and
/// their dependents out of the main warning. Any other PersistentVolumeClaim is listed even if it
/// is such a dependent, because it holds data.
pub fn add_namespace_losses(name: &str, losses: &mut DeletionLosses, api: &Api) {
    let inventories = [api.inventory(&InventoryScope::Namespace(name.to_owned()))];
    let [inventory] = &inventories;
    let (covered, others): (Vec<_>, Vec<_>) = inventory
        .in_namespace(name)
        .iter()
        .partition(|entry| is_managed_here(entry, api) || is_bookkeeping(entry, inventory));
    losses.add_own(
        covered
            .iter()
            .copied()
            .filter(|entry| is_managed_here(entry, api)),
    );
    // The plans for the owners report their dependents.
    let cascade =
        DeletionCascade::from(covered.iter().map(|entry| entry.uid.as_str()), &inventories);
    losses.add(
        others.into_iter().filter(|entry| {
            is_claim(&entry.id) || !cascade.takes(&entry.uid) && !is_routine(entry)
        }),
        api,
    );
    losses.add_gaps(&inventory.gaps);
}

/// Lists the custom resources of a CustomResourceDefinition in all namespaces.
fn objects_of(definition: &Json, api: &Api) -> Inventory {
    match defined_kind(definition) {
        Some(kind) => Inventory::of(&[kind], None, api),
        None => Inventory::unavailable(InventoryGap {
            what: "its objects".to_owned(),
            error: Some(Error::Other("It serves no version.".to_owned())),
        }),
    }
}

/// Adds to `losses` the custom resources that are deleted with their definition.
pub fn add_definition_losses(definition: &Json, losses: &mut DeletionLosses, api: &Api) {
    let inventory = objects_of(definition, api);
    losses.add(
        inventory
            .entries()
            .iter()
            .filter(|entry| !is_managed_here(entry, api)),
        api,
    );
    losses.add_own(
        inventory
            .entries()
            .iter()
            .filter(|entry| is_managed_here(entry, api)),
    );
    losses.add_gaps(&inventory.gaps);
}

/// The kind that a CustomResourceDefinition serves, if any. Prefers the version in which objects
/// are stored, because the others may need a conversion webhook.
fn defined_kind(definition: &Json) -> Option<Kind> {
    let spec = &definition["spec"];
    let version = spec["versions"]
        .as_array()?
        .iter()
        .filter(|version| version["served"] == true)
        .max_by_key(|version| version["storage"] == true)?;
    Some(Kind {
        api_version: format!("{}/{}", spec["group"].as_str()?, version["name"].as_str()?),
        kind: spec["names"]["kind"].as_str()?.to_owned(),
        plural: spec["names"]["plural"].as_str()?.to_owned(),
        namespaced: spec["scope"] == "Namespaced",
        has_status: false,
        has_scale: false,
    })
}

/// Whether the cluster maintains this object by itself, so that its loss needs no warning.
fn is_bookkeeping(InventoryEntry { id, .. }: &InventoryEntry, inventory: &Inventory) -> bool {
    match (id.group.as_str(), id.kind.as_str()) {
        ("coordination.k8s.io", "Lease") => true,
        ("", "Endpoints") => inventory
            .get(&ObjectId {
                kind: "Service".to_owned(),
                ..id.clone()
            })
            .is_some(),
        (group, kind) => group.is_empty() && IN_EVERY_NAMESPACE.contains(&(kind, &id.name)),
    }
}
