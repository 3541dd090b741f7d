//! Finds out which objects used each generated value, and which use it now.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use pravo_model::dependencies::Parts;
use pravo_model::front_end::Language;
use pravo_model::provider::Storage;
use pravo_model::specification::Kind;
use pravo_model::state::StateError;
use pravo_model::{Address, Dependencies, JunctionId, Segment};

use super::blocks::StoredBlocks;
use super::companions;
use crate::objects::{ObjectDescription, ObjectIndex, ObjectSide};
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{Node, NodeId, NodeOutcome, ReadStatus};
use crate::plan::graph::prior::PriorState;
use crate::plan::moves::declared;
use crate::plan::moves::identities::{IdentityMatches, identifies_objects};
use crate::plan::moves::positions::{is_positional, without_positions};
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;
use crate::records::{LoadRecords, Record};

/// An object that depends on more values and data sources than this owns none of them. The limit
/// keeps the work linear.
pub(super) const MOST_USED: usize = 256;

/// What a plan does with an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ObjectFate {
    Stays,
    Moves,
    /// Its identity is no longer in the specification.
    Lost,
    /// Its identity is known, and no record has it.
    Gained,
    /// It is deleted or created, but nothing shows whether it is the same as another object.
    Unidentified,
    /// It is outside the targets or held back.
    Unplanned,
}

/// An object, with the generated values that it depends on. Those may be behind data sources and
/// other generated values, as a key is behind its certificate.
pub(super) struct TrackedObject<'g> {
    pub(super) fate: ObjectFate,
    /// The node that holds its record.
    pub(super) old: Option<&'g Node>,
    /// The node that has its body.
    pub(super) new: Option<&'g Node>,
    /// The nodes that hold the records of the values that it used.
    pub(super) used: Vec<UsedValue>,
    /// The nodes of the values that its body reads.
    pub(super) uses: Vec<UsedValue>,
}

#[derive(Clone, Copy)]
pub(super) struct UsedValue {
    pub(super) value: NodeId,
    /// Whether the object also uses this value of another element of the same list, like a proxy
    /// that knows the passwords of all tenants. Such an object owns none of these values.
    pub(super) is_collected: bool,
}

impl TrackedObject<'_> {
    pub(super) fn continues(&self) -> bool {
        matches!(self.fate, ObjectFate::Stays | ObjectFate::Moves)
    }

    pub(super) fn former_use(&self, record: NodeId) -> Option<UsedValue> {
        self.used.iter().copied().find(|one| one.value == record)
    }

    pub(super) fn present_use(&self, value: NodeId) -> Option<UsedValue> {
        self.uses.iter().copied().find(|one| one.value == value)
    }

    /// The object's address in the specification or, if it has none, in the state.
    pub(super) fn address(&self) -> Option<&Address> {
        let declared = self.new.map(|node| &node.address);
        declared.or(self.old.map(Node::stored_address))
    }
}

/// The generated values and the objects of one pass.
pub(super) struct ValueUsage<'g> {
    pub(super) graph: &'g PlanGraph,
    prior: &'g PriorState<'g>,
    index: &'g ObjectIndex,
    replaced: HashSet<&'g Address>,
    /// The nodes that give or receive the record of an object in this pass.
    busy: HashSet<NodeId>,
    /// The nodes that hold the record of a generated value.
    pub(super) records: BTreeSet<NodeId>,
    pub(super) objects: Vec<TrackedObject<'g>>,
    /// For each value, the indexes of the objects that used its record or use it now.
    users: HashMap<NodeId, BTreeSet<usize>>,
}

impl<'g> ValueUsage<'g> {
    /// Returns `None` if no value can change its owner, which is so in most plans.
    pub(super) fn find(
        draft: &'g DraftPlan<'g>,
        pool: &ProviderPool,
        matches: &IdentityMatches,
        replaced: &'g [Address],
    ) -> Result<Option<Self>, StateError> {
        let graph = &draft.graph;
        let sources = &matches.moves;
        let nodes = || graph.iter().map(|(_, node)| node);
        if !nodes().any(declares_value) {
            return Ok(None);
        }
        let has_list = nodes().any(|node| declares_value(node) && is_positional(&node.address));
        if sources.is_empty() && !nodes().any(|node| may_have_other_values(node, has_list)) {
            return Ok(None);
        }

        let mut usage = Self {
            graph,
            prior: &draft.prior,
            index: &draft.objects,
            replaced: replaced.iter().collect(),
            busy: sources.keys().chain(sources.values()).copied().collect(),
            records: BTreeSet::new(),
            objects: Vec::new(),
            users: HashMap::new(),
        };
        for (id, node) in graph.iter() {
            if usage.holds_value(node, pool)? {
                usage.records.insert(id);
            }
        }

        let mut pairs = matches.recreated.clone();
        pairs.extend(sources);
        companions::add(draft, &mut pairs);
        usage.add_objects(&pairs);
        usage.add_uses(pool)?;
        Ok(Some(usage))
    }

    /// The objects that used the record of this node, or that read the node now.
    pub(super) fn users_of(&self, value: NodeId) -> impl Iterator<Item = &TrackedObject<'g>> {
        let indexes = self.users.get(&value).into_iter().flatten();
        indexes.filter_map(|index| self.objects.get(*index))
    }

    /// Whether the record of one node can become that of the generated value at another.
    pub(super) fn may_move(&self, record: NodeId, to: NodeId) -> Result<bool, StateError> {
        let old = self.graph.node(record);
        let new = self.graph.node(to);
        let is_decided = |node: &Node| {
            matches!(
                node.outcome,
                Some(NodeOutcome::Visited(_) | NodeOutcome::Recorded)
            )
        };
        let is_free = |id: NodeId| !self.busy.contains(&id) && !self.is_placed(self.graph.node(id));

        let is_possible = declares_value(new)
            && (new.head.is_none() || self.records.contains(&to))
            && new.visited().is_none_or(|new| new.import.is_none())
            && !self.is_replaced(new)
            && is_decided(old)
            && is_decided(new)
            && is_free(record)
            && is_free(to);
        Ok(is_possible && self.have_same_type(old, new)?)
    }

    /// Whether the record of `old` has the provider package and the type of the resource `new`.
    fn have_same_type(&self, old: &Node, new: &Node) -> Result<bool, StateError> {
        let Some(record) = self.load(old)? else {
            return Ok(false);
        };
        let has_type = |package: &str, type_name: &str| {
            record.binding.package == package && record.type_name == type_name
        };
        Ok(match new.visited() {
            Some(new) => has_type(new.subject.package(), &new.subject.type_name),
            None => self
                .load(new)?
                .is_some_and(|own| has_type(&own.binding.package, &own.type_name)),
        })
    }

    /// Whether the user has asked for a new value at this node.
    pub(super) fn is_replaced(&self, node: &Node) -> bool {
        self.replaced.contains(&node.address)
    }

    /// See [`declared::declared_origin`].
    pub(super) fn declared_origin<'n>(&self, node: &'n Node) -> Option<&'n Address> {
        declared::declared_origin(self.prior, node)
    }

    /// See [`declared::is_placed`].
    pub(super) fn is_placed(&self, node: &Node) -> bool {
        declared::is_placed(self.prior, node)
    }

    /// Whether an object may now be meant for another element of its list. It has no identity that
    /// would show this, so it has no say in where its values belong.
    pub(super) fn may_stand_for_another(&self, object: &TrackedObject<'_>) -> bool {
        object.fate == ObjectFate::Stays
            && object.new.is_some_and(|node| {
                node.has_action()
                    && is_positional(&node.address)
                    && !self.is_identified(node, ObjectSide::Planned)
            })
    }

    /// Whether a declared identity is known for the object of a visited node.
    fn is_identified(&self, node: &Node, side: ObjectSide) -> bool {
        let object = self.index.get(&node.address, side);
        object.is_some_and(ObjectDescription::is_identified)
    }

    /// Loads the record of a node, without making the plan depend on it.
    pub(super) fn load(&self, node: &Node) -> Result<Option<Record>, StateError> {
        if node.head.is_none() {
            return Ok(None);
        }
        self.prior.view.load(node.stored_address())
    }

    /// Whether the record of `node` holds a generated value, which exists only in the state.
    fn holds_value(&self, node: &Node, pool: &ProviderPool) -> Result<bool, StateError> {
        if node.kind != Kind::Resource || node.head.is_none() {
            return Ok(false);
        }
        match node.visited() {
            Some(visited) if visited.replaces_type.is_none() => {
                Ok(visited.subject.storage() == Storage::State)
            }
            None if node.is_declared => Ok(node.storage == Storage::State),
            _ => Ok(self.load(node)?.is_some_and(|record| {
                Subject::of_record(pool, &record)
                    .is_ok_and(|subject| subject.storage() == Storage::State)
            })),
        }
    }

    /// Pairs the record of each object with its body.
    ///
    /// `sources` has the pairs that are already known, from the node with the body to the node with
    /// the record. Records and bodies that find no partner here go to [`Self::add_unmatched`].
    fn add_objects(&mut self, sources: &BTreeMap<NodeId, NodeId>) {
        let graph = self.graph;
        let givers: HashSet<NodeId> = sources.values().copied().collect();
        let mut olds = Vec::new();
        let mut news = Vec::new();
        for (id, node) in graph.iter().filter(|(_, node)| node.kind == Kind::Resource) {
            let has_record =
                node.head.is_some() && !self.records.contains(&id) && !givers.contains(&id);
            let has_body = node.is_declared && !declares_value(node);
            let source = sources.get(&id).map(|old| graph.node(*old));

            if let Some(old) = source {
                self.add_continuing(old, node);
            } else if has_record && has_body && is_unplanned(node) {
                self.add_object(ObjectFate::Unplanned, Some(node), Some(node));
                continue;
            } else if has_record && has_body && keeps_its_object(node) {
                self.add_continuing(node, node);
                continue;
            } else if has_body {
                news.push(node);
            }
            if has_record {
                olds.push(node);
            }
        }
        self.add_unmatched(olds, news);
    }

    /// Adds the records that have no body, and the bodies that have no record.
    fn add_unmatched(&mut self, olds: Vec<&'g Node>, news: Vec<&'g Node>) {
        for node in news {
            let fate = if self.is_identified(node, ObjectSide::Planned) {
                ObjectFate::Gained
            } else {
                ObjectFate::Unidentified
            };
            self.add_object(fate, None, Some(node));
        }
        for node in olds {
            let fate = if identifies_objects(node) || self.is_identified(node, ObjectSide::Prior) {
                ObjectFate::Lost
            } else {
                ObjectFate::Unidentified
            };
            self.add_object(fate, Some(node), None);
        }
    }

    /// Adds an object whose record is at `old` and whose body is at `new`.
    fn add_continuing(&mut self, old: &'g Node, new: &'g Node) {
        let fate = if *old.stored_address() == new.address {
            ObjectFate::Stays
        } else {
            ObjectFate::Moves
        };
        self.add_object(fate, Some(old), Some(new));
    }

    fn add_object(&mut self, fate: ObjectFate, old: Option<&'g Node>, new: Option<&'g Node>) {
        self.objects.push(TrackedObject {
            fate,
            old,
            new,
            used: Vec::new(),
            uses: Vec::new(),
        });
    }

    /// Finds the generated values that each object used and uses now, and fills `users`.
    fn add_uses(&mut self, pool: &ProviderPool) -> Result<(), StateError> {
        let graph = self.graph;
        let mut stored = ValueSearch::new(graph, SearchedSide::State);
        let mut declared = ValueSearch::new(graph, SearchedSide::Specification);
        for (id, node) in graph.iter() {
            let is_data = node.kind == Kind::Data;
            if self.records.contains(&id) || (is_data && node.head.is_some()) {
                stored.candidates.insert(node.stored_address(), id);
            }
            if declares_value(node) || (is_data && node.is_declared) {
                declared.candidates.insert(&node.address, id);
            }
        }

        let has_blocks = graph
            .iter()
            .any(|(_, node)| declares_value(node) && node.language == Language::Terraform);
        let mut blocks = None;

        for (index, object) in self.objects.iter_mut().enumerate() {
            if let Some(new) = object.new {
                object.uses = declared.values_of(new);
            }

            // A record does not say in which language its resource was declared.
            let is_in_block = object
                .new
                .map_or(has_blocks, |new| new.language == Language::Terraform);
            let is_unchanged = matches!(object.fate, ObjectFate::Stays | ObjectFate::Unplanned)
                && !object.new.is_some_and(Node::has_action);
            match object.old {
                None => {}
                Some(old) if !is_in_block => object.used = stored.values_of(old),
                Some(_) if is_unchanged => {
                    object.used.clone_from(&object.uses);
                    object.used.retain(|one| self.records.contains(&one.value));
                }
                Some(old) => {
                    let blocks = match &mut blocks {
                        Some(blocks) => blocks,
                        none => none.insert(StoredBlocks::new(self.prior, pool, &stored)?),
                    };
                    let instances = blocks.instances_used_by(old, object)?;
                    object.used = stored.describe(instances);
                }
            }

            for one in object.used.iter().chain(&object.uses) {
                self.users.entry(one.value).or_default().insert(index);
            }
        }
        Ok(())
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum SearchedSide {
    State,
    Specification,
}

/// Follows the dependencies of objects to their generated values.
pub(super) struct ValueSearch<'g> {
    pub(super) graph: &'g PlanGraph,
    side: SearchedSide,
    /// The generated values and the data sources, by their addresses on this side.
    pub(super) candidates: HashMap<&'g Address, NodeId>,
    junctions: HashMap<JunctionId, Option<Vec<NodeId>>>,
}

impl<'g> ValueSearch<'g> {
    fn new(graph: &'g PlanGraph, side: SearchedSide) -> Self {
        Self {
            graph,
            side,
            candidates: HashMap::new(),
            junctions: HashMap::new(),
        }
    }

    /// A search in the state that finds the given node for each of these addresses.
    pub(super) fn in_state(graph: &'g PlanGraph, candidates: HashMap<&'g Address, NodeId>) -> Self {
        Self {
            candidates,
            ..Self::new(graph, SearchedSide::State)
        }
    }

    /// The generated values that `object` depends on, directly or not. Empty if there are too many.
    fn values_of(&mut self, object: &Node) -> Vec<UsedValue> {
        let reachable = self.reachable_from(object).unwrap_or_default();
        self.describe(reachable)
    }

    /// Leaves out the data sources among the `values` of one object, and tells which of the others
    /// the object only collects.
    fn describe(&self, mut values: BTreeSet<NodeId>) -> Vec<UsedValue> {
        let graph = self.graph;
        values.retain(|id| graph.node(*id).kind == Kind::Resource);

        let patterns: Vec<Vec<Segment>> = values
            .iter()
            .map(|id| match self.side {
                SearchedSide::State => without_positions(graph.node(*id).stored_address()),
                SearchedSide::Specification => without_positions(&graph.node(*id).address),
            })
            .collect();
        let mut counts: HashMap<&[Segment], usize> = HashMap::new();
        for pattern in &patterns {
            *counts.entry(pattern.as_slice()).or_default() += 1;
        }

        let values = values.into_iter().zip(&patterns);
        values
            .map(|(value, pattern)| UsedValue {
                value,
                is_collected: counts.get(pattern.as_slice()) != Some(&1),
            })
            .collect()
    }

    /// The generated values and data sources that `object` reads, directly or through each other.
    /// Returns `None` if there are too many.
    fn reachable_from(&mut self, object: &Node) -> Option<BTreeSet<NodeId>> {
        let graph = self.graph;
        let mut found = BTreeSet::new();
        let mut open = self.read_by(object)?;
        while let Some(id) = open.pop() {
            if found.insert(id) {
                open.extend(self.read_by(graph.node(id))?);
            }
            if found.len() > MOST_USED {
                return None;
            }
        }
        Some(found)
    }

    /// The generated values and data sources that `node` reads directly. `None` if there are too
    /// many, or if the search is in the state and the node has no record.
    fn read_by(&mut self, node: &Node) -> Option<Vec<NodeId>> {
        if self.side == SearchedSide::State {
            return self.candidates_in(&node.head.as_ref()?.dependencies);
        }

        // The edges of a body in Terraform's language lead to whole blocks.
        if node.language == Language::Terraform {
            return self.candidates_in(&node.references);
        }

        // What a body only waits for does not end up in its object.
        let mut read = self.candidates_in(&node.edges)?;
        read.retain(|id| {
            let address = &self.graph.node(*id).address;
            node.references.contains(address) || !node.depends_on.contains(address)
        });
        Some(read)
    }

    /// The generated values and data sources among `dependencies`. `None` if a junction has more
    /// than [`MOST_USED`].
    pub(super) fn candidates_in(&mut self, dependencies: &Dependencies) -> Option<Vec<NodeId>> {
        let junction = match dependencies.parts() {
            Parts::Junction(junction) => junction,
            Parts::Addresses(addresses) => {
                let found = addresses.iter().filter_map(|one| self.candidates.get(one));
                return Some(without_repeats(found.copied().collect()));
            }
        };
        if let Some(known) = self.junctions.get(&junction.id()) {
            return known.clone();
        }

        let [left, right] = junction.halves();
        let both = self.candidates_in(left).zip(self.candidates_in(right));
        let found = both
            .map(|(left, right)| without_repeats([left, right].concat()))
            .filter(|found| found.len() <= MOST_USED);
        self.junctions.insert(junction.id(), found.clone());
        found
    }
}

fn without_repeats(mut nodes: Vec<NodeId>) -> Vec<NodeId> {
    nodes.sort_unstable();
    nodes.dedup();
    nodes
}

/// Whether the specification has a generated value at this node.
pub(super) fn declares_value(node: &Node) -> bool {
    node.is_declared && node.kind == Kind::Resource && node.storage == Storage::State
}

/// Whether a resource is new, has moved, or has other dependencies than its record. `has_list` says
/// whether any generated value is in a list.
fn may_have_other_values(node: &Node, has_list: bool) -> bool {
    // The dependencies of a block stay the same if its instances only change places.
    if node.language == Language::Terraform {
        return node.previous.is_some() || has_list && node.has_action();
    }
    let has_other_edges = |stored: &Dependencies| node.is_declared && *stored != node.edges;
    node.kind != Kind::Ephemeral
        && (node.previous.is_some()
            || node.visited().is_some_and(|new| new.creates())
            || node
                .head
                .as_ref()
                .is_none_or(|head| has_other_edges(&head.dependencies)))
}

fn is_unplanned(node: &Node) -> bool {
    node.visited().is_none() && node.reading != ReadStatus::Skipped
}

/// Whether the body of a node stands for the same thing as its record.
fn keeps_its_object(node: &Node) -> bool {
    let Some(visited) = node.visited() else {
        return true;
    };
    let is_exchanged = visited.creates() || visited.keeps_object;
    if !is_exchanged {
        true
    } else if identifies_objects(node) {
        visited.keeps_identity()
    } else {
        // A name in the code says what the object is for, but a position in a list does not.
        visited.keeps_identity() || !is_positional(&node.address)
    }
}
