//! What the garbage collector deletes after an object: everything whose owners are all gone.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use serde_json::Value as Json;

use super::losses::DeletionLosses;
use super::{is_managed_here, is_own, require_no_foreign};
use crate::api::Api;
use crate::error::Result;
use crate::id::ObjectId;
use crate::kind::is_built_in_group;
use crate::list::inventory::{Inventory, InventoryEntry, InventoryScope};

/// Owners and the dependents that everybody expects to go with them.
const ROUTINE: [(&str, &[&str]); 10] = [
    ("CronJob", &["Job"]),
    ("DaemonSet", &["ControllerRevision", "Pod"]),
    ("Deployment", &["ReplicaSet"]),
    ("Endpoints", &["EndpointSlice"]),
    ("Job", &["Pod"]),
    ("Pod", &["CiliumEndpoint"]),
    ("ReplicaSet", &["Pod"]),
    ("ReplicationController", &["Pod"]),
    ("Service", &["EndpointSlice"]),
    ("StatefulSet", &["ControllerRevision", "Pod"]),
];

/// Whether everybody expects this object to be deleted with its owner, like the Pod of a Job.
pub fn is_routine(entry: &InventoryEntry) -> bool {
    let is_expected = |owner: &str| {
        ROUTINE.iter().any(|(kind, dependents)| {
            *kind == owner && dependents.contains(&entry.id.kind.as_str())
        })
    };
    entry.owners.iter().any(|owner| is_expected(&owner.kind))
}

/// The effect of deleting some objects.
pub struct DeletionCascade<'i> {
    gone: BTreeSet<&'i str>,
    /// The dependents of the objects that are gone, by UID. Those with an owner that stays are not
    /// gone themselves.
    dependents: BTreeMap<&'i str, &'i InventoryEntry>,
}

impl<'i> DeletionCascade<'i> {
    /// Follows owner references to find what the garbage collector deletes after the objects
    /// `uids`.
    pub fn from(uids: impl IntoIterator<Item = &'i str>, inventories: &'i [Rc<Inventory>]) -> Self {
        let mut open: Vec<_> = uids.into_iter().collect();
        let mut cascade = Self {
            gone: open.iter().copied().collect(),
            dependents: BTreeMap::new(),
        };
        while let Some(uid) = open.pop() {
            for entry in inventories
                .iter()
                .flat_map(|inventory| inventory.owned_by(uid))
            {
                cascade.dependents.insert(&entry.uid, entry);
                if entry.owners.iter().all(|owner| cascade.takes(&owner.uid))
                    && cascade.gone.insert(&entry.uid)
                {
                    open.push(&entry.uid);
                }
            }
        }
        cascade
    }

    /// Whether the object with this UID ends up deleted.
    pub fn takes(&self, uid: &str) -> bool {
        self.gone.contains(uid)
    }

    /// The dependents that end up deleted.
    fn taken(&self) -> impl Iterator<Item = &'i InventoryEntry> {
        self.dependents
            .values()
            .copied()
            .filter(|entry| self.takes(&entry.uid))
    }
}

/// The inventories in which the dependents of `id` can be. A namespaced object can only own objects
/// in its namespace. A cluster-scoped object can own any, but listing the whole cluster is only
/// worth it for a custom resource.
pub fn inventories(id: &ObjectId, api: &Api) -> Vec<Rc<Inventory>> {
    let scopes = match &id.namespace {
        Some(name) => vec![InventoryScope::Namespace(name.clone())],
        None if is_built_in_group(&id.group) => vec![InventoryScope::Cluster],
        None => vec![InventoryScope::Cluster, InventoryScope::AllNamespaces],
    };
    scopes.iter().map(|scope| api.inventory(scope)).collect()
}

/// Adds to `losses` the dependents of `id` that an operator may not expect to lose. `recorded_uid`
/// is used if the object's own kind cannot be listed.
pub fn add_dependents(
    id: &ObjectId,
    recorded_uid: Option<&str>,
    losses: &mut DeletionLosses,
    api: &Api,
) {
    let inventories = inventories(id, api);
    let uid = inventories
        .iter()
        .find_map(|inventory| inventory.get(id))
        .map(|entry| entry.uid.as_str())
        .or(recorded_uid);
    let cascade = DeletionCascade::from(uid, &inventories);
    let (own, others): (Vec<_>, Vec<_>) = cascade
        .taken()
        .filter(|entry| entry.id != *id && !is_routine(entry))
        .partition(|entry| is_managed_here(entry, api));
    losses.add_own(own.into_iter());
    losses.add(others.into_iter(), api);

    // The same plan may delete the other owners, and none of them would take the dependent on its
    // own.
    let may_go = |uid: &str| {
        cascade.takes(uid)
            || inventories
                .iter()
                .find_map(|all| all.with_uid(uid))
                .is_none_or(|owner| is_own(owner, api))
    };
    let shared = cascade
        .dependents
        .values()
        .copied()
        .filter(|entry| !cascade.takes(&entry.uid) && !is_routine(entry));
    losses.add_shared(shared.filter(|entry| entry.owners.iter().all(|owner| may_go(&owner.uid))));
    for inventory in &inventories {
        losses.add_gaps_once(inventory);
    }
}

/// Fails if another project has adopted a dependent since the plan.
pub fn check_other_projects(id: &ObjectId, live: &Json, api: &Api) -> Result<()> {
    let inventories = inventories(id, api);
    let cascade = DeletionCascade::from(live["metadata"]["uid"].as_str(), &inventories);
    require_no_foreign(
        id,
        live,
        cascade.taken().filter(|entry| !is_routine(entry)),
        api,
    )
}

/// Adds the Pods of a workload.
pub fn add_pods(id: &ObjectId, uid: &str, losses: &mut DeletionLosses, api: &Api) {
    let inventories = inventories(id, api);
    losses.add(
        DeletionCascade::from([uid], &inventories)
            .taken()
            .filter(|entry| entry.id.kind == "Pod" && is_routine(entry)),
        api,
    );
}

pub fn is_workload(id: &ObjectId) -> bool {
    matches!(
        (id.group.as_str(), id.kind.as_str()),
        (
            "apps",
            "DaemonSet" | "Deployment" | "ReplicaSet" | "StatefulSet"
        ) | ("batch", "CronJob" | "Job")
            | ("", "ReplicationController")
    )
}
