//! How one node's change affects those of others, once all are decided.

use std::collections::{BTreeSet, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::plan::Action;

use crate::objects::{ObjectDescription, ObjectSide};
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{Node, NodeOutcome, VisitedNode};

/// Makes each replacement destroy first if deleting its old object afterwards would remove the new
/// one. That takes precedence over `create_before_destroy`, whether it is set or inherited.
pub(crate) fn destroy_same_object_first(draft: &mut DraftPlan<'_>) {
    let is_replaced_in_place = |new: &&ObjectDescription| {
        let old = draft.objects.get(&new.address, ObjectSide::Prior);
        old.is_some_and(|old| old.deletion_removes(new))
    };
    let in_place: Vec<_> = draft
        .created()
        .filter(|(_, change)| change.action.is_replace())
        .map(|(new, _)| new)
        .filter(is_replaced_in_place)
        .filter_map(|new| draft.graph.find(&new.address))
        .collect();

    for id in in_place {
        let node = draft.graph.node_mut(id);
        if let Some(NodeOutcome::Visited(visited)) = &mut node.outcome {
            if visited.action == Action::CreateThenDelete {
                draft.report.warnings.push(destroyed_first(&node.address));
            }
            visited.action = Action::DeleteThenCreate;
            visited.destroys_first = true;
        }
    }
}

fn destroyed_first(address: &Address) -> Diagnostic {
    Diagnostic::warning(
        "plan.same_identity",
        format!("{address} is destroyed first, despite create_before_destroy"),
    )
    .with_detail(
        "The old and the new object have the same name or path: destroying the old one afterwards \
         would destroy the new one.",
    )
    .with_path(format!("{address}.$lifecycle.create_before_destroy"))
}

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
    let mut pairs = Vec::new();
    for (old, _) in draft.deleted() {
        let others = recreators(draft, old).filter(|new| **new != old.address);
        pairs.extend(others.map(|new| (old.address.clone(), new.clone())));
    }
    pairs
}

/// Pairs of addresses in which the second creates an object that the first still has as a deposed
/// one.
pub(crate) fn successors_of_deposed(draft: &DraftPlan<'_>) -> Vec<(Address, Address)> {
    let mut pairs = Vec::new();
    for old in draft.objects.all(ObjectSide::Deposed) {
        let others = recreators(draft, old).filter(|new| **new != old.address);
        pairs.extend(others.map(|new| (old.address.clone(), new.clone())));
    }
    pairs
}

/// The resources that create the object `old` again, or a part of it.
pub(crate) fn recreators<'d>(
    draft: &'d DraftPlan<'_>,
    old: &ObjectDescription,
) -> impl Iterator<Item = &'d Address> + use<'d> {
    let declared = draft.objects.same(old).into_iter().map(|(new, _)| new);
    let same = declared
        .filter(|new| new.side == ObjectSide::Planned && old.deletion_removes(new))
        .chain(draft.objects.with_identity_of(old, ObjectSide::Planned));
    let addresses: BTreeSet<&Address> = same
        .map(|new| &new.address)
        .filter(|address| {
            draft
                .graph
                .change(address)
                .is_some_and(VisitedNode::creates)
        })
        .collect();
    addresses.into_iter()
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
