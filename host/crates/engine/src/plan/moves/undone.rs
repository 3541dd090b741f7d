//! An undo moves records back, but does not change the specification. Whichever of the two
//! addresses that has, the object must survive, even if nothing there mentions the move any more.

use std::collections::{BTreeMap, HashSet};

use pravo_model::plan::Action;
use pravo_model::state::{StateError, TransactionId};

use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::NodeId;
use crate::records::ledger::Ledger;

/// How many of the latest transactions are searched.
const MOST_SEARCHED: u64 = 100;

/// Finds the new resources at one end of a move that a recent undo has reverted, if the plan
/// deletes the record at the other end. Returns a map from the new node to the deleted one.
pub(crate) fn find(draft: &DraftPlan<'_>) -> Result<BTreeMap<NodeId, NodeId>, StateError> {
    let graph = &draft.graph;
    let state = draft.prior.view;
    let mut sources = BTreeMap::new();
    let has = |action| {
        graph
            .iter()
            .any(|(_, node)| node.visited().is_some_and(|one| one.action == action))
    };
    if !has(Action::Delete) || !has(Action::Create) {
        return Ok(sources);
    }

    // An identity is better evidence, and has been looked at.
    let type_if = |address, action| {
        let change = graph.change(address).filter(|change| {
            change.action == action && !change.subject.features().identifies_objects
        })?;
        Some((graph.find(address)?, &change.subject.type_name))
    };

    let last = state.last_transaction()?.map_or(0, |last| last.id);
    let mut moves = Vec::new();
    for transaction in (last.saturating_sub(MOST_SEARCHED)..=last).rev() {
        moves.extend(
            Ledger::read(state, TransactionId(transaction))?
                .unwrap_or_default()
                .moved_back,
        );
    }

    let mut used = HashSet::new();
    for (from, to) in moves
        .iter()
        .flat_map(|(one, other)| [(one, other), (other, one)])
    {
        if let Some(((old, old_type), (new, new_type))) =
            type_if(from, Action::Delete).zip(type_if(to, Action::Create))
            && old_type == new_type
            && graph.node(new).head.is_none()
            && used.insert(old)
            && used.insert(new)
        {
            sources.insert(new, old);
        }
    }
    Ok(sources)
}
