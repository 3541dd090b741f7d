//! Keeps a change from being computed from outdated values.
//!
//! A question about an unchanged resource is answered from its record, before anyone knows whether
//! the answer ends up in a change. Once all changes are known, the records that they read from are
//! refreshed. If an object differs from its record, the plan starts over with what was read.
//!
//! An attribute that a body sets in CUE causes no question, and therefore no refresh.

use std::collections::{BTreeSet, HashMap, HashSet};

use pravo_model::front_end::{Expansion, Language};
use pravo_model::plan::Action;
use pravo_model::specification::Kind;
use pravo_model::{Address, Dependencies};

use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::node::{Node, NodeId, ReadStatus};
use crate::providers::old_sdk::equivalent;
use crate::records::fingerprint::FingerprintMatch;

#[derive(Default)]
pub(crate) struct ChangeInputs {
    /// Unchanged resources that can change outside of pravo, and are older than their refresh age.
    aged: HashSet<NodeId>,
    /// Those of them that have answered a question.
    used: BTreeSet<NodeId>,
    /// What the `count` or `for_each` of each block and module has read.
    expansions: HashMap<Address, Dependencies>,
    /// The same for those whose records may be at any address.
    moved_expansions: Vec<Dependencies>,
}

impl ChangeInputs {
    /// Notes that an unchanged resource is older than its refresh age.
    pub(crate) fn add_aged(&mut self, id: NodeId) {
        self.aged.insert(id);
    }

    /// Notes that a node has answered a question, which matters only if it is aged.
    pub(crate) fn note_answer(&mut self, id: NodeId) {
        self.used.extend(self.aged.get(&id));
    }

    /// Notes what the `count` or `for_each` of a block has read.
    pub(crate) fn add_expansion(&mut self, expansion: Expansion) {
        if expansion.may_have_moved {
            self.moved_expansions.push(expansion.references);
        } else {
            self.expansions
                .insert(expansion.block, expansion.references);
        }
    }

    /// What the `count` and `for_each` around an address have read.
    pub(crate) fn around(&self, address: &Address) -> Dependencies {
        if self.expansions.is_empty() {
            return Dependencies::default();
        }
        let segments = address.segments();
        let blocks = (1..=segments.len())
            .filter_map(|length| Address::from_segments(segments.get(..length)?).ok());
        Dependencies::union_of(blocks.filter_map(|block| self.expansions.get(&block).cloned()))
    }

    /// For each deletion, what the `count` and `for_each` around it have read.
    fn of_deletions<'g>(&self, graph: &'g PlanGraph) -> HashMap<&'g Address, Dependencies> {
        let moved = Dependencies::union_of(self.moved_expansions.iter().cloned());
        graph
            .iter()
            .filter(|(_, node)| node.action() == Action::Delete)
            .map(|(_, node)| (&node.address, self.around(&node.address).union(&moved)))
            .collect()
    }

    /// The aged resources that were skipped, and whose values have gone into a change. A value can
    /// pass through the body of an unchanged resource, so references are followed all the way.
    pub(crate) fn of_changes(&self, graph: &PlanGraph, language: Language) -> Vec<NodeId> {
        if self.used.is_empty() {
            return Vec::new();
        }
        let deletions = self.of_deletions(graph);
        let uses_values = |node: &Node| match (node.kind, node.visited()) {
            // A pure result that stays the same matters only if a change uses it.
            (Kind::Data, visited) if node.is_pure => {
                visited.is_some_and(|read| !equivalent(&read.before, &read.after))
            }
            // In CUE, a data source that returns what it did before is no reason to read more.
            (Kind::Data, Some(read)) if language != Language::Terraform => {
                node.matched != FingerprintMatch::OtherLogin || read.before != read.after
            }
            (Kind::Data, _) => language == Language::Terraform,
            (_, Some(visited)) => visited.action == Action::Update || visited.creates(),
            (_, None) => false,
        };

        let read = graph.upstream(
            |node| uses_values(node) || deletions.contains_key(&node.address),
            |node| deletions.get(&node.address).or(Some(&node.references)),
        );
        self.used
            .iter()
            .copied()
            .filter(|id| read.contains(id) && graph.node(*id).reading == ReadStatus::Skipped)
            .collect()
    }
}
