//! How one node's change affects those of others, once all are decided.

use std::collections::HashSet;

use pravo_model::Address;
use pravo_model::plan::Action;

use crate::objects::ObjectSide;
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{Node, NodeOutcome};

/// Propagates `create_before_destroy` to the replaced dependencies of each replacement that has it.
/// Returns the dependencies that must destroy first all the same.
pub(crate) fn spread_create_before_destroy(graph: &mut PlanGraph) -> HashSet<Address> {
    let creates_first = |node: &Node| {
        node.visited()
            .is_some_and(|visited| visited.action == Action::CreateThenDelete)
    };
    let mut destroyed_first = HashSet::new();
    #[expect(clippy::iter_over_hash_type, reason = "no node affects another")]
    for id in graph.upstream(creates_first, |node| Some(&node.edges)) {
        if let Some(NodeOutcome::Visited(visited)) = &mut graph.node_mut(id).outcome
            && visited.action == Action::DeleteThenCreate
        {
            if visited.destroys_first {
                destroyed_first.insert(visited.subject.address().clone());
            } else {
                visited.action = Action::CreateThenDelete;
            }
        }
    }
    destroyed_first
}

/// Pairs of addresses in which the first deletes the real object that the second creates, as after
/// a rename without `$from`.
pub(crate) fn successors(draft: &DraftPlan<'_>) -> Vec<(Address, Address)> {
    let pairs = draft.created().filter_map(|(new, _)| {
        let same = draft.objects.with_identity_of(new, ObjectSide::Prior);
        let (old, _) = draft
            .graph
            .changes(same)
            .filter(|(_, old)| old.deletes())
            .last()?;
        Some((old.address.clone(), new.address.clone()))
    });
    pairs.filter(|(old, new)| old != new).collect()
}

/// Switches a replacement to destroy first if another resource creates its old object again.
pub(crate) fn make_way(graph: &mut PlanGraph, successors: &[(Address, Address)]) {
    for (old, _) in successors {
        if let Some(NodeOutcome::Visited(visited)) = graph
            .find(old)
            .and_then(|id| graph.node_mut(id).outcome.as_mut())
            && visited.action.is_replace()
        {
            visited.action = Action::DeleteThenCreate;
            visited.destroys_first = true;
        }
    }
}
