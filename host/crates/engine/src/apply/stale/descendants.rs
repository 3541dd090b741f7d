//! Finds out whether a descendant of a plan's commit has been applied since the plan was made.
//!
//! The newer commit may have reverted what the plan does, which no record shows if the plan was
//! never applied. Sibling branches, and what was applied before the plan, do not count.

use std::collections::BTreeSet;

use pravo_model::Address;
use pravo_model::state::{StateError, StateView, TransactionId};

use super::decision::newer_commit;
use super::facts::NewerCommit;
use super::later_runs::last_seen_whole;
use crate::plan::Plan;
use crate::records::commits::AppliedCommit;
use crate::run::failure::Failure;

impl Plan {
    /// Checks that no descendant of the plan's commit has been applied since the plan was made. An
    /// apply of this plan does that by itself, so this is for a plan that is made again instead.
    ///
    /// # Errors
    /// If the plan is stale, or the state cannot be read.
    pub fn check_commit(&self, state: &dyn StateView) -> Result<(), Failure> {
        match find(self, state)? {
            Some(newer) => Err(Failure::of(newer_commit(&newer).into_error())),
            None => Ok(()),
        }
    }
}

/// The first apply since the plan whose commit descends from the plan's commit.
pub(super) fn find(plan: &Plan, state: &dyn StateView) -> Result<Option<NewerCommit>, StateError> {
    let Some(planned) = plan.commit() else {
        return Ok(None);
    };
    let Some(seen) = last_seen_whole(&plan.content, state)? else {
        return Ok(None);
    };
    let last = state.last_transaction()?.map_or(0, |last| last.id);

    for transaction in seen.saturating_add(1)..=last {
        let Some(applied) = AppliedCommit::read(state, TransactionId(transaction))? else {
            continue;
        };
        // A partial apply says nothing about the resources that it has left out.
        let is_unrelated = |only: &BTreeSet<Address>| !changes_any(plan, only);
        if applied.id == planned.id() || applied.only.as_ref().is_some_and(is_unrelated) {
            continue;
        }

        let Some(ancestors) = applied.ancestors(state)? else {
            return Ok(Some(NewerCommit::Pruned));
        };
        if ancestors.iter().any(|ancestor| ancestor == planned.id()) {
            return Ok(Some(NewerCommit::Applied {
                planned: planned.id().to_owned(),
                descendant: applied.id,
                transaction,
            }));
        }
    }
    Ok(None)
}

fn changes_any(plan: &Plan, addresses: &BTreeSet<Address>) -> bool {
    plan.document.changes.iter().any(|change| {
        let mut own = change.previous.iter().chain([&change.address]);
        own.any(|address| addresses.contains(address))
    })
}
