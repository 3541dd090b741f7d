//! Takes nodes out of a plan after they were decided.

use pravo_model::Address;
use pravo_model::specification::Kind;

use super::dependencies::PlanGraph;
use super::node::{HoldReason, NodeId, NodeOutcome};
use crate::plan::data::scope::{EdgesByAddress, dependents};

/// Takes `nodes`, which were already decided, out of the plan, together with everything that
/// depends on them. A node that is already held keeps its reason, unless that is temporary and
/// `why` is not.
pub(crate) fn hold(graph: &mut PlanGraph, nodes: &[NodeId], why: HoldReason) {
    if nodes.is_empty() {
        return;
    }
    let edges: EdgesByAddress = graph
        .iter()
        .map(|(_, node)| (node.address.clone(), node.edges.clone()))
        .collect();
    let start: Vec<Address> = nodes
        .iter()
        .map(|id| graph.node(*id).address.clone())
        .collect();
    for address in dependents(&start, &edges).iter().chain(&start) {
        let Some(node) = graph
            .find(address)
            .map(|id| graph.node_mut(id))
            .filter(|node| node.kind != Kind::Ephemeral)
        else {
            continue;
        };
        if node
            .hold()
            .is_none_or(|hold| hold.ends_with_round() && !why.ends_with_round())
        {
            node.outcome = Some(NodeOutcome::Blocked(why));
            node.head_changed = false;
        }
    }
}
