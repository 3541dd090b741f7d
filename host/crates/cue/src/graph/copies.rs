//! Copies whose fields need not be evaluated.
//!
//! A node that is only a reference has the value of its target. If that target is finished and
//! valid, evaluating the copy's fields would find nothing new, so they are read from the target.
//!
//! A copy in braces or in a definition has a field order of its own. Its data is therefore
//! evaluated, and only its definitions and hidden fields are left out.

use std::collections::{BTreeMap, BTreeSet};

use super::conjunct::FollowedReference;
use super::flags::Flags;
use super::ids::BottomId;
use super::node::Phase;
use super::store::Graph;
use crate::Node;
use crate::program::Presence;

/// How many nodes may be skipped for each that exists. Copies of copies can double at each level,
/// and must still reach the limits of the session.
const SKIPPED_PER_NODE: usize = 4;

/// Which fields of a node stay unevaluated.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SkippedFields {
    Nothing,
    AllButData,
    All,
}

impl SkippedFields {
    /// Whether `arc` is one of the fields that stay unevaluated.
    pub(crate) fn covers(self, graph: &Graph, arc: Node) -> bool {
        let label = graph.node(arc).label;
        match self {
            Self::Nothing => false,
            Self::AllButData => !label.is_regular() && !label.is_index(),
            Self::All => true,
        }
    }
}

/// The copies that were skipped.
#[derive(Default)]
pub(crate) struct Copies {
    /// By the number of the copy.
    originals: BTreeMap<u32, Node>,
    /// The copies of which only the data is evaluated, and the structs and lists in that data.
    reordered: BTreeSet<u32>,
    /// How many nodes of originals have been looked at.
    inspected: usize,
}

impl Copies {
    /// The nodes of which some fields were left unevaluated.
    pub(crate) fn into_nodes(self) -> impl DoubleEndedIterator<Item = Node> {
        self.originals.into_keys().chain(self.reordered).map(Node)
    }

    /// The node that `node` is a skipped copy of, or else `node` itself.
    fn original(&self, graph: &Graph, node: Node) -> Node {
        let node = graph.deref(node);
        let original = sole_reference(graph, node).and_then(|_| self.originals.get(&node.0));
        original.map_or(node, |original| graph.deref(*original))
    }

    /// Decides which fields of a settled node can stay unevaluated, and records the decision.
    ///
    /// A node that is only a reference to a finished, valid value skips all fields, which are then
    /// read from that original. A copy in braces or in a definition is "reordered": it has a field
    /// order of its own, so its regular fields and elements must still be evaluated.
    fn skip(&mut self, graph: &Graph, node: Node) -> SkippedFields {
        // A node settles again if it gets another conjunct.
        self.originals.remove(&node.0);
        self.reordered.remove(&node.0);

        // The data in a reordered copy is treated like that copy. Any other node has to be a mere
        // reference to a finished value.
        let data = graph.node(node);
        if !self.reordered.contains(&data.parent.0) {
            let Some(reference) = sole_reference(graph, node) else {
                return SkippedFields::Nothing;
            };
            let original = self.original(graph, reference.target);
            if !(is_plain(graph, node)
                && is_plain(graph, original)
                && self.is_finished(graph, original))
            {
                return SkippedFields::Nothing;
            }

            let has_braces = data.conjuncts.iter().any(|own| own.expr != reference.expr);
            if !has_braces && !graph.is_definition(node) {
                self.originals.insert(node.0, original);
                return SkippedFields::All;
            }
        }

        self.reordered.insert(node.0);
        SkippedFields::AllButData
    }

    /// Whether everything at and below `top` is settled and valid. Definitions may be incomplete.
    /// Also returns false once the allowance of [`SKIPPED_PER_NODE`] is used up.
    fn is_finished(&mut self, graph: &Graph, top: Node) -> bool {
        let mut open = vec![top];
        while let Some(node) = open.pop() {
            let node = self.original(graph, node);
            let data = graph.node(node);
            let is_valid = data.bottom == BottomId::NONE
                || (data.flags.contains(Flags::TEMPLATE) && !graph.is_final(data.bottom));
            if data.phase != Phase::Settled
                || !is_valid
                || self.inspected > SKIPPED_PER_NODE * graph.node_count()
            {
                return false;
            }

            self.inspected += data.arcs.len();
            let skipped = if !data.arcs.is_empty() && self.reordered.contains(&node.0) {
                SkippedFields::AllButData
            } else {
                SkippedFields::Nothing
            };
            let arcs = data
                .arcs
                .iter()
                .copied()
                .filter(|arc| !skipped.covers(graph, *arc));
            open.extend(arcs.filter(|arc| graph.node(*arc).presence != Presence::Optional));
        }
        true
    }
}

impl Graph {
    /// Decides and records which fields of a settled node stay unevaluated.
    pub(crate) fn skip_copy(&mut self, node: Node) -> SkippedFields {
        let Some(mut copies) = self.copies.take() else {
            return SkippedFields::Nothing;
        };
        let skipped = copies.skip(self, node);
        self.copies = Some(copies);
        skipped
    }

    /// The node that holds the evaluated fields of `node`: its original if it is a skipped copy, or
    /// else the node itself.
    pub(crate) fn original(&self, node: Node) -> Node {
        match &self.copies {
            Some(copies) => copies.original(self, node),
            None => self.deref(node),
        }
    }
}

/// The reference that a struct or a list consists of, possibly in braces.
fn sole_reference(graph: &Graph, node: Node) -> Option<FollowedReference> {
    let data = graph.node(node);
    if data.arcs.is_empty() || data.conjuncts.len() != 1 {
        return None;
    }
    let origin = graph.state(node)?.origins.first()?;
    (origin.bare && graph.code().is_reference(origin.expr)).then_some(*origin)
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
