//! What a Namespace or a CustomResourceDefinition contains.

use serde_json::Value as Json;

use super::dependents::{Cascade, is_routine};
use super::is_own;
use super::losses::{Losses, is_claim};
use crate::api::Api;
use crate::error::Error;
use crate::id::Id;
use crate::kind::Kind;
use crate::list::inventory::{Entry, Gap, Inventory, Scope};

/// What the cluster or a service mesh puts into every namespace.
const IN_EVERY_NAMESPACE: [(&str, &str); 4] = [
    ("ServiceAccount", "default"),
    ("ConfigMap", "kube-root-ca.crt"),
    ("ConfigMap", "openshift-service-ca.crt"),
    ("ConfigMap", "istio-ca-root-cert"),
];

pub fn of_namespace(name: &str, losses: &mut Losses, api: &Api) {
    let inventories = [api.inventory(&Scope::Namespace(name.to_owned()))];
    let [inventory] = &inventories;
    let (covered, others): (Vec<_>, Vec<_>) = inventory
        .in_namespace(name)
        .iter()
        .partition(|entry| is_own(entry, api) || is_bookkeeping(entry, inventory));
    // Controllers copy annotations to the objects that they create.
    losses.add_own(
        covered
            .iter()
            .copied()
            .filter(|entry| is_own(entry, api) && entry.owners.is_empty()),
    );
    // The plans for the owners report their dependents.
    let cascade = Cascade::from(covered.iter().map(|entry| entry.uid.as_str()), &inventories);
    losses.add(
        others.into_iter().filter(|entry| {
            is_claim(&entry.id) || !cascade.takes(&entry.uid) && !is_routine(entry)
        }),
        api,
    );
    losses.add_gaps(&inventory.gaps);
}

pub fn of_definition(definition: &Json, losses: &mut Losses, api: &Api) {
    let inventory = match defined_kind(definition) {
        Some(kind) => Inventory::of(&[kind], None, api),
        None => Inventory::unavailable(Gap {
            what: "its objects".to_owned(),
            error: Some(Error::Other("It serves no version.".to_owned())),
        }),
    };
    losses.add(
        inventory
            .entries()
            .iter()
            .filter(|entry| !is_own(entry, api)),
        api,
    );
    losses.add_own(
        inventory
            .entries()
            .iter()
            .filter(|entry| is_own(entry, api)),
    );
    losses.add_gaps(&inventory.gaps);
}

/// Prefers the version in which objects are stored, because the others may need a conversion
/// webhook.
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
    })
}

fn is_bookkeeping(Entry { id, .. }: &Entry, inventory: &Inventory) -> bool {
    match (id.group.as_str(), id.kind.as_str()) {
        ("coordination.k8s.io", "Lease") => true,
        ("", "Endpoints") => inventory
            .get(&Id {
                kind: "Service".to_owned(),
                ..id.clone()
            })
            .is_some(),
        (group, kind) => group.is_empty() && IN_EVERY_NAMESPACE.contains(&(kind, &id.name)),
    }
}
