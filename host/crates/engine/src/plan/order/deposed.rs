//! What the old object of a replacement depends on, and its successor does not.
//!
//! A record has one set of edges for all its objects. It keeps these until its deposed objects are
//! gone, so that a failed deletion holds them back in later applies too.

use std::collections::HashMap;

use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::specification::Kind;

use super::actions::PlannedAction;
use super::holds::stored_dependencies;
use crate::plan::data::scope::{EdgesByAddress, with_dependencies};
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::node::{Node, NodeId};

pub(crate) type FormerDependencies = HashMap<NodeId, Vec<Address>>;

/// For each node that has a deposed object or is about to, the resources that its record depends on
/// and its body does not. An edge that would close a cycle is left out, because nothing on that
/// cycle could be deleted.
pub(crate) fn former_dependencies(graph: &PlanGraph) -> FormerDependencies {
    let concerned: Vec<_> = graph
        .iter()
        .filter(|(_, node)| has_old_object(node))
        .collect();
    if concerned.is_empty() {
        return FormerDependencies::new();
    }

    let stored = stored_dependencies(graph);
    let all: EdgesByAddress = graph
        .iter()
        .map(|(_, node)| {
            let edges = match stored.get(&node.address) {
                Some(stored) => stored.union(&node.edges),
                None => node.edges.clone(),
            };
            (node.address.clone(), edges)
        })
        .collect();

    let is_resource = |address: &Address| {
        graph
            .find(address)
            .is_some_and(|id| graph.node(id).kind == Kind::Resource)
    };
    let mut reached = HashMap::new();
    let former = |(id, node): (NodeId, &Node)| {
        let mut former = stored.get(&node.address)?.difference(&node.edges);
        former.retain(|other| {
            is_resource(other)
                && !reached
                    .entry(other.clone())
                    .or_insert_with(|| with_dependencies(vec![other.clone()], &all))
                    .contains(&node.address)
        });
        Some((id, former))
    };
    concerned.into_iter().filter_map(former).collect()
}

/// Whether a resource in the specification has a deposed object, or gets one in this plan.
fn has_old_object(node: &Node) -> bool {
    let creates_first = node
        .visited()
        .is_some_and(|visited| visited.action == Action::CreateThenDelete);
    node.is_declared && (creates_first || node.head.as_ref().is_some_and(|head| head.has_deposed))
}

/// Tells the steps which edges to keep, and to drop with the last deposed object. While the current
/// object has a change of its own, it may still need them, so an earlier deposed one drops none.
pub(crate) fn add_to_targets(
    graph: &PlanGraph,
    former: &FormerDependencies,
    actions: &mut [PlannedAction],
) {
    for action in actions {
        if action.deposed.is_none() || !graph.node(action.node).has_action() {
            action.target.former_dependencies =
                former.get(&action.node).cloned().unwrap_or_default();
        }
    }
}
