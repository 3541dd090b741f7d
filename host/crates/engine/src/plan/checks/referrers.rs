//! Finds the resources that directly refer to an object that the plan updates or deletes.

use std::collections::{BTreeSet, HashMap, HashSet};

use pravo_model::dependencies::Parts;
use pravo_model::plan::Action;
use pravo_model::provider::Storage;
use pravo_model::specification::Kind;
use pravo_model::state::StateError;
use pravo_model::{Address, Dependencies, JunctionId};

use crate::objects::{ObjectDescription, ObjectName, ObjectSide};
use crate::plan::data::plan;
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{Node, NodeId};
use crate::plan::order::actions::{PlannedAction, deleted_objects};
use crate::plan::resource::dispatch::Dispatcher;
use crate::providers::subject::Subject;
use crate::secrets::marks;

/// The resources that directly refer to an object that the plan updates or deletes.
#[derive(Default)]
pub(crate) struct Referrers {
    of_updates: Vec<NodeId>,
    pub(crate) of_deletions: Vec<NodeId>,
    /// The resources whose code no longer mentions a deleted one, although their objects still hold
    /// its name or ID. Each comes with that address.
    pub(crate) by_value: Vec<(NodeId, Address)>,
}

impl Referrers {
    /// Converts the nodes to the addresses that a plan stores.
    pub(crate) fn into_stored(self, graph: &PlanGraph) -> plan::Referrers {
        let addresses = |ids: Vec<NodeId>| {
            ids.into_iter()
                .map(|id| graph.node(id).address.clone())
                .collect::<BTreeSet<_>>()
        };
        plan::Referrers {
            of_updates: addresses(self.of_updates),
            of_deletions: addresses(self.of_deletions),
        }
    }
}

/// Finds the resources in services that refer to an object which `actions` update or delete.
///
/// The apply reads these resources after its steps, in case the change has affected them. A
/// resource whose code no longer mentions a deleted object counts too, if its record still holds
/// that object's name or ID.
pub(crate) fn find(
    draft: &DraftPlan<'_>,
    dispatcher: &Dispatcher<'_>,
    actions: &[PlannedAction],
) -> Result<Referrers, StateError> {
    let existing = draft
        .objects
        .all(ObjectSide::Prior)
        .filter(|old| old.is_in_service);
    let updated = draft
        .graph
        .changes(existing)
        .filter(|(_, change)| change.action == Action::Update);
    let mut updated = AddressSet::new(&draft.graph, updated.map(|(old, _)| old));
    let going = deleted_objects(draft, actions);
    let mut deleted = AddressSet::new(&draft.graph, going.iter().copied());

    let mut referrers = Referrers::default();
    if updated.addresses.is_empty() && going.is_empty() {
        return Ok(referrers);
    }
    let names = names_of(&going);
    for (id, node) in draft.graph.iter() {
        if node.kind != Kind::Resource
            || node.storage != Storage::Service
            || node.action() == Action::Delete
        {
            continue;
        }

        let none = Dependencies::default();
        let stored = node.head.as_ref().map_or(&none, |head| &head.dependencies);
        // Without a body that was evaluated, only the record says what it refers to.
        let has_body = node.is_declared && !dispatcher.rules.mode.is_destroy();
        let references = if has_body { &node.references } else { stored };

        // A new object comes after the update, so that cannot have changed it.
        let is_new = node.visited().is_some_and(|change| change.creates());
        if !is_new && updated.intersects(references) {
            referrers.of_updates.push(id);
        }

        if deleted.intersects(references) || has_body && deleted.intersects(&node.depends_on) {
            referrers.of_deletions.push(id);
        } else if !node.has_action()
            && deleted.intersects(stored)
            && let Some(cause) = held_name(draft, dispatcher, node, stored, &names)?
        {
            referrers.of_deletions.push(id);
            referrers.by_value.push((id, cause));
        }
    }
    Ok(referrers)
}

/// The deleted objects by their IDs and names, in lower case.
pub(crate) type AddressesByName<'d> = HashMap<String, Vec<&'d Address>>;

/// Indexes the addresses of the `deleted` objects by their IDs and names, in lower case.
pub(crate) fn names_of<'d>(deleted: &[&'d ObjectDescription]) -> AddressesByName<'d> {
    let mut names = AddressesByName::new();
    for old in deleted {
        let name = match &old.name {
            Some(ObjectName::Apparent(name)) => Some(name.as_str()),
            _ => old.primary_identity(),
        };
        for name in old.id.as_deref().into_iter().chain(name) {
            names
                .entry(name.to_lowercase())
                .or_default()
                .push(&old.address);
        }
    }
    names
}

/// Finds a deleted object whose name or ID the record of `node` holds, alone or at the start of a
/// path, and which is among the record's `stored` dependencies. The dependency alone proves
/// nothing: it may be that of a whole block, or a `depends_on`.
pub(crate) fn held_name(
    draft: &DraftPlan<'_>,
    dispatcher: &Dispatcher<'_>,
    node: &Node,
    stored: &Dependencies,
    names: &AddressesByName<'_>,
) -> Result<Option<Address>, StateError> {
    let record = draft.refreshed_record(node)?;
    let Some(Ok(subject)) = record
        .as_ref()
        .map(|record| Subject::of_record(&dispatcher.pool, record))
    else {
        return Ok(None);
    };
    let value = subject.restore_current(record.as_ref());
    Ok(marks::texts(&value).into_iter().find_map(|text| {
        let text = text.get(..LONGEST_NAME).unwrap_or(text).to_lowercase();
        let ends = text
            .match_indices('/')
            .map(|(end, _)| end)
            .chain([text.len()]);
        let named = ends.filter_map(|end| names.get(text.get(..end)?)).flatten();
        named
            .copied()
            .find(|address| stored.contains(address))
            .cloned()
    }))
}

/// How many bytes of a string are compared with the names of deleted objects.
const LONGEST_NAME: usize = 2048;

/// A set of addresses that many sets of dependencies are compared with.
pub(crate) struct AddressSet<'g> {
    /// Stored dependencies do not follow the moves of the plan, so this has the old addresses too.
    addresses: HashSet<&'g Address>,
    junctions: HashMap<JunctionId, bool>,
}

impl<'g> AddressSet<'g> {
    fn new(graph: &'g PlanGraph, objects: impl Iterator<Item = &'g ObjectDescription>) -> Self {
        Self::of_nodes(objects.filter_map(|object| Some(graph.node(graph.find(&object.address)?))))
    }

    pub(crate) fn of_nodes(nodes: impl IntoIterator<Item = &'g Node>) -> Self {
        Self {
            addresses: nodes
                .into_iter()
                .flat_map(|node| [&node.address, node.stored_address()])
                .collect(),
            junctions: HashMap::new(),
        }
    }

    /// Whether any of `dependencies` is in this set. The answer for each junction is cached.
    ///
    /// A junction is a large set of dependencies that many nodes share, and consists of two halves.
    /// The cache is valid only as long as `addresses` stays the same.
    pub(crate) fn intersects(&mut self, dependencies: &Dependencies) -> bool {
        match dependencies.parts() {
            Parts::Addresses(addresses) => addresses.iter().any(|one| self.addresses.contains(one)),
            Parts::Junction(junction) => {
                if let Some(known) = self.junctions.get(&junction.id()) {
                    return *known;
                }
                let found = junction.halves().iter().any(|half| self.intersects(half));
                self.junctions.insert(junction.id(), found);
                found
            }
        }
    }
}
