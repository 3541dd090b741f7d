//! Copies whose fields need not be evaluated.
//!
//! A node that is only a reference has the value of its target. If that target is finished and
//! valid, evaluating the copy's fields would find nothing new, so they are read from the target.

use std::collections::BTreeMap;

use super::flags::Flags;
use super::ids::BottomId;
use super::node::Phase;
use super::store::Graph;
use crate::Node;
use crate::program::Presence;

/// How many nodes may be skipped for each that exists. Copies of copies can double at each level,
/// and must still reach the limits of the session.
const SKIPPED_PER_NODE: usize = 4;

/// The copies that were skipped.
#[derive(Default)]
pub(crate) struct Copies {
    /// By the number of the copy.
    originals: BTreeMap<u32, Node>,
    /// How many nodes of originals have been looked at.
    inspected: usize,
}

impl Copies {
    pub(crate) fn into_nodes(self) -> impl DoubleEndedIterator<Item = Node> {
        self.originals.into_keys().map(Node)
    }

    fn original(&self, graph: &Graph, node: Node) -> Node {
        let node = graph.deref(node);
        let original = target(graph, node).and_then(|_| self.originals.get(&node.0));
        original.map_or(node, |original| graph.deref(*original))
    }

    fn skip(&mut self, graph: &Graph, node: Node) -> bool {
        let Some(target) = target(graph, node) else {
            return false;
        };
        self.originals.remove(&node.0);
        let original = self.original(graph, target);
        let is_skipped =
            is_plain(graph, node) && is_plain(graph, original) && self.is_finished(graph, original);
        if is_skipped {
            self.originals.insert(node.0, original);
        }
        is_skipped
    }

    /// Whether everything at and below a node is settled and valid. Definitions may be incomplete.
    fn is_finished(&mut self, graph: &Graph, top: Node) -> bool {
        let mut open = vec![top];
        while let Some(node) = open.pop() {
            let data = graph.node(self.original(graph, node));
            let is_valid = data.bottom == BottomId::NONE
                || (data.flags.contains(Flags::TEMPLATE) && !graph.is_final(data.bottom));
            if data.phase != Phase::Settled
                || !is_valid
                || self.inspected > SKIPPED_PER_NODE * graph.node_count()
            {
                return false;
            }
            self.inspected += data.arcs.len();
            let arcs = data.arcs.iter().copied();
            open.extend(arcs.filter(|arc| graph.node(*arc).presence != Presence::Optional));
        }
        true
    }
}

impl Graph {
    /// Whether the fields of a settled node can stay unevaluated, in which case that is recorded.
    pub(crate) fn skip_copy(&mut self, node: Node) -> bool {
        let Some(mut copies) = self.copies.take() else {
            return false;
        };
        let is_skipped = copies.skip(self, node);
        self.copies = Some(copies);
        is_skipped
    }

    /// The node that holds the evaluated fields of this one.
    pub(crate) fn original(&self, node: Node) -> Node {
        match &self.copies {
            Some(copies) => copies.original(self, node),
            None => self.deref(node),
        }
    }
}

/// What a struct or a list refers to, if it consists of that reference alone.
fn target(graph: &Graph, node: Node) -> Option<Node> {
    let data = graph.node(node);
    if data.arcs.is_empty() || data.conjuncts.len() != 1 {
        return None;
    }
    let origin = graph.state(node)?.origins.first()?;
    (origin.bare && graph.code().is_reference(origin.expr)).then_some(origin.target)
}

/// Whether a node has no part in a cycle or a disjunction, and has refused none of its fields.
fn is_plain(graph: &Graph, node: Node) -> bool {
    let data = graph.node(node);
    let is_valid = |arc: &Node| !graph.is_final(graph.node(*arc).bottom);
    !data.flags.intersects(Flags::FORKED | Flags::CYCLIC)
        && data.bottom == BottomId::NONE
        && graph
            .state(node)
            .is_none_or(|state| state.disjuncts.is_empty())
        && data.arcs.iter().all(is_valid)
}
