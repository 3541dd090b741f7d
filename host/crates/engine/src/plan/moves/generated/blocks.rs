//! Finds out which instances of a `.tf` block an object has used.
//!
//! The record of such an object depends on whole blocks, as in Terraform's state. So the record of
//! one tenant's secret lists the passwords of all tenants. Two things single out its own:
//!
//! 1. The recorded object contains the password.
//! 2. Failing that, as with a write-only attribute, the password has the key of the object. This
//!    counts only if the present code also pairs the instances by their keys.

use std::collections::{BTreeSet, HashMap};

use pravo_model::state::StateError;
use pravo_model::{Address, Segment, Value};

use super::usage::{MOST_USED, TrackedObject, ValueSearch};
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::node::{Node, NodeId};
use crate::plan::graph::prior::PriorState;
use crate::plan::moves::positions::{ends_with_key, positions, without_positions};
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;
use crate::records::LoadRecords;

/// A shorter result could be part of an object by chance.
const SHORTEST_RESULT: usize = 6;

/// The records of the generated values and the data sources, sorted into their blocks. A block is
/// named by one of its nodes.
pub(super) struct StoredBlocks<'g, 'p> {
    graph: &'g PlanGraph,
    prior: &'g PriorState<'g>,
    pool: &'p ProviderPool,
    /// Finds the blocks among the dependencies of a record.
    search: ValueSearch<'g>,
    instances: HashMap<NodeId, Vec<NodeId>>,
    /// Each instance, by its block and the keys in its stored address.
    by_keys: HashMap<(NodeId, Vec<Segment>), NodeId>,
    /// The cached results of [`Self::results_of`].
    results: HashMap<NodeId, Vec<String>>,
}

impl<'g, 'p> StoredBlocks<'g, 'p> {
    /// Sorts the candidates of a search in the state into blocks.
    pub(super) fn new(
        prior: &'g PriorState<'g>,
        pool: &'p ProviderPool,
        stored: &ValueSearch<'g>,
    ) -> Result<Self, StateError> {
        let graph = stored.graph;
        let candidates: BTreeSet<NodeId> = stored.candidates.values().copied().collect();
        let mut blocks = HashMap::new();
        let mut block_by_address = HashMap::new();
        let mut instances: HashMap<NodeId, Vec<NodeId>> = HashMap::new();
        let mut by_keys = HashMap::new();
        for id in candidates {
            let node = graph.node(id);
            let address = node.stored_address();
            let type_name = type_of(prior, node)?;
            let mut pattern = without_positions(address);
            if ends_with_key(&pattern, &type_name) {
                pattern.pop();
            }

            let block = *blocks.entry(pattern).or_insert(id);
            block_by_address.insert(address, block);
            instances.entry(block).or_default().push(id);
            by_keys.insert((block, keys(address, &type_name)), id);
        }
        Ok(Self {
            graph,
            prior,
            pool,
            search: ValueSearch::in_state(graph, block_by_address),
            instances,
            by_keys,
            results: HashMap::new(),
        })
    }

    /// The generated values and data sources that `object` has used, directly or through each other.
    /// `record` is the node with its record. Empty if there are too many.
    pub(super) fn instances_used_by(
        &mut self,
        record: &Node,
        object: &TrackedObject<'_>,
    ) -> Result<BTreeSet<NodeId>, StateError> {
        let graph = self.graph;
        let trusts_keys = pairs_by_keys(graph, object);
        let mut found = BTreeSet::new();
        let mut open = self.read_by(record, trusts_keys)?;
        while let Some(id) = open.pop() {
            if found.insert(id) {
                open.extend(self.read_by(graph.node(id), trusts_keys)?);
            }
            if found.len() > MOST_USED {
                return Ok(BTreeSet::new());
            }
        }
        Ok(found)
    }

    /// The instances that the record of `user` has read directly. If nothing singles out some
    /// instances of a block, it counts as having read them all.
    fn read_by(&mut self, user: &Node, trusts_keys: bool) -> Result<Vec<NodeId>, StateError> {
        let graph = self.graph;
        let Some(dependencies) = user.head.as_ref().map(|head| &head.dependencies) else {
            return Ok(Vec::new());
        };
        let blocks = self.search.candidates_in(dependencies).unwrap_or_default();
        if blocks.is_empty() {
            return Ok(Vec::new());
        }
        let recorded = self.load(user)?.map(|(_, value)| value).unwrap_or_default();
        let choices = key_choices(user.stored_address(), &type_of(self.prior, user)?);
        let is_listed = |id: &NodeId| dependencies.contains(graph.node(*id).stored_address());

        let mut read = Vec::new();
        for block in blocks {
            let with_keys = |keys: &Vec<Segment>| self.by_keys.get(&(block, keys.clone())).copied();
            let counterpart = choices.iter().filter_map(with_keys).find(is_listed);
            if let Some(id) = counterpart
                && self.is_contained(id, &recorded)?
            {
                read.push(id);
                continue;
            }

            // A large block is not searched, which keeps the work linear.
            let listed: Vec<NodeId> = match self.instances.get(&block) {
                Some(all) if all.len() <= MOST_USED => {
                    all.iter().copied().filter(is_listed).collect()
                }
                _ => Vec::new(),
            };
            let mut contained = Vec::new();
            for &id in &listed {
                if self.is_contained(id, &recorded)? {
                    contained.push(id);
                }
            }
            match counterpart {
                _ if !contained.is_empty() => read.extend(contained),
                Some(id) if trusts_keys => read.push(id),
                _ => read.extend(listed),
            }
        }
        Ok(read)
    }

    /// Whether one of the results in the record of the node `id` is part of `object`.
    fn is_contained(&mut self, id: NodeId, object: &Value) -> Result<bool, StateError> {
        if !self.results.contains_key(&id) {
            let results = self.results_of(self.graph.node(id))?;
            self.results.insert(id, results);
        }
        let mut results = self.results.get(&id).into_iter().flatten();
        Ok(results.any(|result| contains_text(object, result)))
    }

    /// The strings in a record that only its provider can have set, each also as JSON spells it.
    fn results_of(&self, node: &Node) -> Result<Vec<String>, StateError> {
        let Some((subject, value)) = self.load(node)? else {
            return Ok(Vec::new());
        };
        let mut results = Vec::new();
        for (name, attribute) in value.as_map().into_iter().flatten() {
            let schema = subject.shape().attribute(name);
            if schema.is_some_and(|schema| schema.computed && !schema.optional)
                && let Some(text) = attribute.as_str()
                && text.len() >= SHORTEST_RESULT
            {
                results.extend([text.to_owned(), escaped_as_json(text)]);
            }
        }
        results.dedup();
        Ok(results)
    }

    /// The type and the attributes of a node's record. `None` if its provider is not installed.
    fn load(&self, node: &Node) -> Result<Option<(Subject, Value)>, StateError> {
        let record = self.prior.view.load(node.stored_address())?;
        Ok(record.and_then(|record| {
            let subject = Subject::of_record(self.pool, &record).ok()?;
            let value = subject.restore_current(Some(&record));
            Some((subject, value))
        }))
    }
}

/// The type of a node's body or, if it has none, of its record.
fn type_of(prior: &PriorState<'_>, node: &Node) -> Result<String, StateError> {
    if let Some(type_name) = &node.type_name {
        return Ok(type_name.to_string());
    }
    let record = prior.view.load(node.stored_address())?;
    Ok(record.map(|record| record.type_name).unwrap_or_default())
}

/// Whether each value that the body of `object` owns has the keys of that body, or none. An object
/// without a body shows nothing to the contrary.
fn pairs_by_keys(graph: &PlanGraph, object: &TrackedObject<'_>) -> bool {
    let Some(new) = object.new else {
        return true;
    };
    let choices = key_choices(&new.address, new.type_name.as_deref().unwrap_or_default());
    object.uses.iter().all(|used| {
        let value = graph.node(used.value);
        let keys = keys(
            &value.address,
            value.type_name.as_deref().unwrap_or_default(),
        );
        !used.is_collected && (keys.is_empty() || choices.contains(&keys))
    })
}

/// The indexes in an address, and its last key if that is a string. The string key of a module
/// cannot be told from the name of another module.
fn keys(address: &Address, type_name: &str) -> Vec<Segment> {
    let mut segments = address.segments();
    let mut keys = positions(address);
    if ends_with_key(&segments, type_name) {
        keys.extend(
            segments
                .pop()
                .filter(|key| matches!(key, Segment::Field(_))),
        );
    }
    keys
}

/// The keys that a value may have if it belongs to the instance at `address`, the likeliest first:
/// all keys of that instance, those of the modules around it, or any single one.
fn key_choices(address: &Address, type_name: &str) -> Vec<Vec<Segment>> {
    let mut own = keys(address, type_name);
    let mut choices = Vec::new();
    while !own.is_empty() {
        choices.push(own.clone());
        own.pop();
    }
    let segments = address.segments().into_iter().rev();
    choices.extend(segments.map(|segment| vec![segment]));
    choices
}

/// Whether `text` is part of any string in `value`.
fn contains_text(value: &Value, text: &str) -> bool {
    match value {
        Value::String(whole) => whole.contains(text),
        Value::List(elements) => elements.iter().any(|one| contains_text(one, text)),
        Value::Map(entries) => entries.values().any(|one| contains_text(one, text)),
        _ => false,
    }
}

/// How `jsonencode` writes the characters of a password or a key.
fn escaped_as_json(text: &str) -> String {
    text.replace('\\', "\\\\")
        .replace('"', "\\\"")
        .replace('\n', "\\n")
        .replace('<', "\\u003c")
        .replace('>', "\\u003e")
        .replace('&', "\\u0026")
}
