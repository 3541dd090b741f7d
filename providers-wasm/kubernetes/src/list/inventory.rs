//! Which objects exist in a part of the cluster, and which own which.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::{Duration, Instant};

use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value as Json, json};

use super::{Listed, PagedListing, ReadDetail, parse};
use crate::api::{Api, if_found};
use crate::discovery::DeletableKinds;
use crate::error::{Error, Result};
use crate::id::{ObjectId, group_of};
use crate::kind::Kind;
use crate::manifest::OWNER;
use crate::mark::manager_of;

/// A list ends after this many objects, or after its first page once the inventory is full.
const MAX_PER_KIND: usize = 5_000;
const MAX_ENTRIES: usize = 50_000;

/// After this many namespaces, listing all of them at once is cheaper.
const SEPARATE_NAMESPACES: usize = 3;

/// The deletions of a plan share an inventory, but a later round of the apply needs a new one.
const MAX_AGE: Duration = Duration::from_secs(30);

/// The time for one request and for all of them. A slow server must not make the plan exceed its
/// time limit.
const REQUEST_TIME: Duration = Duration::from_secs(15);
const TOTAL_TIME: Duration = Duration::from_secs(45);

/// The token controller deletes a Secret with this annotation when its ServiceAccount is gone.
const ACCOUNT_UID: &str = "kubernetes.io/service-account.uid";

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum InventoryScope {
    Namespace(String),
    AllNamespaces,
    /// The objects that have no namespace.
    Cluster,
}

/// What an inventory knows about one object.
pub struct InventoryEntry {
    pub id: ObjectId,
    pub uid: String,
    pub owners: Vec<OwnerReference>,
    /// The object with nothing but its mark. Other annotations may hold a copy of a Secret.
    pub stub: Json,
    /// The object's mark, unless a controller has only copied the mark from another object.
    pub managed_by: Option<String>,
}

#[derive(Deserialize)]
pub struct OwnerReference {
    pub kind: String,
    pub uid: String,
}

/// Something that could not be listed.
pub struct InventoryGap {
    pub what: String,
    /// `None` if there were too many objects.
    pub error: Option<Error>,
}

/// The objects in a scope, indexed by ID, UID and owner.
#[derive(Default)]
pub struct Inventory {
    /// Sorted by [`sort_key`]. Objects that are already being deleted are left out.
    entries: Vec<InventoryEntry>,
    by_uid: BTreeMap<String, usize>,
    by_owner: BTreeMap<String, Vec<usize>>,
    pub gaps: Vec<InventoryGap>,
    pub are_gaps_reported: Cell<bool>,
    /// Whether a smaller scope might have fewer gaps.
    is_limited: bool,
}

#[derive(Deserialize)]
struct Item {
    metadata: Metadata,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Metadata {
    namespace: Option<String>,
    name: String,
    uid: String,
    deletion_timestamp: Option<String>,
    owner_references: Option<Vec<OwnerReference>>,
    annotations: Option<BTreeMap<String, String>>,
    managed_fields: Option<Vec<ManagedFields>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ManagedFields {
    manager: String,
}

/// Parses one item of a metadata list. Returns `None` if the object is already being deleted.
fn parse_entry(item: &RawValue, kind: &Kind) -> Result<Option<InventoryEntry>> {
    let Metadata {
        namespace,
        name,
        uid,
        deletion_timestamp,
        owner_references,
        annotations,
        managed_fields,
    } = parse::<Item>(item)?.metadata;
    let mut owners = owner_references.unwrap_or_default();
    let mut annotations = annotations.unwrap_or_default();

    if let Some(uid) = annotations.remove(ACCOUNT_UID)
        && kind.kind == "Secret"
    {
        owners.push(OwnerReference {
            kind: "ServiceAccount".to_owned(),
            uid,
        });
    }

    annotations.retain(|name, _| name == OWNER);
    // A Deployment copies its annotations to its ReplicaSets, which may outlive it.
    let may_be_copy =
        !owners.is_empty() || matches!(&*kind.kind, "ReplicaSet" | "ControllerRevision");
    let managed_by = annotations
        .get(OWNER)
        .filter(|mark| {
            !may_be_copy
                || managed_fields
                    .iter()
                    .flatten()
                    .any(|entry| entry.manager == manager_of(mark))
        })
        .cloned();

    let stub = if annotations.is_empty() {
        Json::Null
    } else {
        json!({"metadata": {"annotations": annotations}})
    };
    let id = ObjectId {
        kind: kind.kind.clone(),
        group: group_of(&kind.api_version).to_owned(),
        namespace,
        name,
    };
    Ok(deletion_timestamp.is_none().then_some(InventoryEntry {
        id,
        uid,
        owners,
        stub,
        managed_by,
    }))
}

/// The sort key of an inventory, which keeps the objects of a namespace together.
fn sort_key(id: &ObjectId) -> (Option<&str>, &str, &str, &str) {
    (id.namespace.as_deref(), &id.group, &id.kind, &id.name)
}

impl Inventory {
    /// Lists the metadata of these kinds.
    ///
    /// `None` lists across all namespaces. Nothing fails: a list that is refused or cut short
    /// becomes a gap. Once the inventory is full or late, only the first pages are used, which have
    /// been fetched already.
    pub fn of(kinds: &[Kind], namespace: Option<&str>, api: &Api) -> Self {
        let mut inventory = Self::default();
        let requests = kinds.iter().map(|kind| {
            ReadDetail::Metadata
                .list(api.collection_url(kind, namespace))
                .timeout(REQUEST_TIME)
        });
        let start = Instant::now();
        for (kind, listing) in kinds
            .iter()
            .zip(PagedListing::start_all(requests.collect()))
        {
            let is_full = inventory.entries.len() >= MAX_ENTRIES || start.elapsed() > TOTAL_TIME;
            let most = if is_full { 0 } else { MAX_PER_KIND };
            inventory.add(kind, listing.collect(most, |item| parse_entry(item, kind)));
        }
        inventory.index();
        inventory
    }

    /// Lists everything in a scope now, without using an earlier inventory.
    pub fn current(scope: &InventoryScope, api: &Api) -> Self {
        RecentInventories::default().take(scope, api)
    }

    /// An empty inventory, for when nothing could be listed.
    pub fn unavailable(gap: InventoryGap) -> Self {
        Self {
            gaps: vec![gap],
            is_limited: true,
            ..Self::default()
        }
    }

    /// Adds the objects of one kind, and a gap if their list failed or is incomplete.
    fn add(&mut self, kind: &Kind, listed: Result<Listed<InventoryEntry>>) {
        let error = match if_found(listed) {
            Ok(None) => return,
            Ok(Some(Listed { items, is_complete })) => {
                self.entries.extend(items);
                if is_complete {
                    return;
                }
                None
            }
            Err(error) => Some(error),
        };
        self.gaps.push(InventoryGap {
            what: kind.kind.clone(),
            error,
        });
        self.is_limited = true;
    }

    /// Sorts the entries, and builds the lookups by UID and by owner.
    fn index(&mut self) {
        self.entries
            .sort_by(|a, b| sort_key(&a.id).cmp(&sort_key(&b.id)));
        for (at, entry) in self.entries.iter().enumerate() {
            self.by_uid.insert(entry.uid.clone(), at);
            for owner in &entry.owners {
                self.by_owner.entry(owner.uid.clone()).or_default().push(at);
            }
        }
    }

    pub fn entries(&self) -> &[InventoryEntry] {
        &self.entries
    }

    pub fn in_namespace(&self, name: &str) -> &[InventoryEntry] {
        let start = self
            .entries
            .partition_point(|entry| entry.id.namespace.as_deref() < Some(name));
        let end = self
            .entries
            .partition_point(|entry| entry.id.namespace.as_deref() <= Some(name));
        &self.entries[start..end]
    }

    pub fn get(&self, id: &ObjectId) -> Option<&InventoryEntry> {
        self.entries
            .binary_search_by(|entry| sort_key(&entry.id).cmp(&sort_key(id)))
            .ok()
            .map(|at| &self.entries[at])
    }

    pub fn with_uid(&self, uid: &str) -> Option<&InventoryEntry> {
        self.by_uid.get(uid).map(|at| &self.entries[*at])
    }

    pub fn owned_by(&self, uid: &str) -> impl Iterator<Item = &InventoryEntry> {
        self.by_owner
            .get(uid)
            .into_iter()
            .flatten()
            .map(|at| &self.entries[*at])
    }
}

/// The inventories that were taken recently.
#[derive(Default)]
pub struct Inventories(RefCell<RecentInventories>);

#[derive(Default)]
struct RecentInventories {
    inventories: BTreeMap<InventoryScope, Rc<Inventory>>,
    kinds: Option<Result<DeletableKinds>>,
    last_taken: Option<Instant>,
    time_spent: Duration,
}

impl RecentInventories {
    /// The cached inventory of `scope`, or a new one unless the time for listing is used up.
    fn get(&mut self, scope: &InventoryScope, api: &Api) -> Rc<Inventory> {
        if let Some(inventory) = self.inventories.get(scope) {
            return Rc::clone(inventory);
        }
        if self.time_spent > TOTAL_TIME {
            return Rc::new(Inventory::unavailable(InventoryGap {
                what: "all kinds".to_owned(),
                error: None,
            }));
        }

        // Bound the memory by forgetting the inventories of single namespaces.
        let cached_entries: usize = self
            .inventories
            .values()
            .map(|inventory| inventory.entries.len())
            .sum();
        if cached_entries > MAX_ENTRIES {
            self.inventories
                .retain(|scope, _| !matches!(scope, InventoryScope::Namespace(_)));
        }

        let start = Instant::now();
        let inventory = Rc::new(self.take(scope, api));
        self.time_spent += start.elapsed();
        self.inventories
            .insert(scope.clone(), Rc::clone(&inventory));
        self.last_taken = Some(Instant::now());
        inventory
    }

    /// Lists all objects in `scope` whose kind can be deleted, except Events.
    fn take(&mut self, scope: &InventoryScope, api: &Api) -> Inventory {
        let DeletableKinds { kinds, failures } = match self
            .kinds
            .get_or_insert_with(|| api.deletable_kinds(REQUEST_TIME))
        {
            Ok(discovered) => discovered,
            Err(error) => {
                return Inventory::unavailable(InventoryGap {
                    what: "the server's kinds".to_owned(),
                    error: Some(error.clone()),
                });
            }
        };

        // Events are numerous, own nothing, and expire anyway.
        let is_event = |kind: &Kind| {
            kind.kind == "Event" && matches!(group_of(&kind.api_version), "" | "events.k8s.io")
        };
        let kinds: Vec<_> = kinds
            .iter()
            .filter(|kind| {
                kind.namespaced == (*scope != InventoryScope::Cluster) && !is_event(kind)
            })
            .cloned()
            .collect();
        let namespace = match scope {
            InventoryScope::Namespace(name) => Some(name.as_str()),
            InventoryScope::AllNamespaces | InventoryScope::Cluster => None,
        };
        let mut inventory = Inventory::of(&kinds, namespace, api);
        inventory
            .gaps
            .extend(failures.iter().map(|(version, error)| InventoryGap {
                what: version.clone(),
                error: Some(error.clone()),
            }));
        inventory
    }
}

impl Api {
    /// An inventory that covers the scope, and possibly more.
    ///
    /// The caller has to filter by namespace, since it may get the inventory of all namespaces.
    /// That one is only used if none of its lists has failed or was cut short.
    pub fn inventory(&self, scope: &InventoryScope) -> Rc<Inventory> {
        let mut recent = self.inventories.0.borrow_mut();
        if recent
            .last_taken
            .is_some_and(|taken| taken.elapsed() > MAX_AGE)
        {
            *recent = RecentInventories::default();
        }

        // Once several namespaces were asked for, a single list of all namespaces is cheaper.
        let namespaces = recent
            .inventories
            .keys()
            .filter(|scope| matches!(scope, InventoryScope::Namespace(_)));
        let tries_all = recent
            .inventories
            .contains_key(&InventoryScope::AllNamespaces)
            || namespaces.count() >= SEPARATE_NAMESPACES;
        if matches!(scope, InventoryScope::Namespace(_))
            && !recent.inventories.contains_key(scope)
            && tries_all
        {
            let all = recent.get(&InventoryScope::AllNamespaces, self);
            if !all.is_limited {
                return all;
            }
        }
        recent.get(scope, self)
    }
}
