//! Turns the decided nodes into a plan.
//!
//! Until now, each node was decided on its own. This is where they are looked at together, in four
//! phases. Each one consumes the result of the one before, so they can only run in this order:
//!
//! 1. `check` holds back the changes in the wrong location, and refuses contradictions among the
//!    rest before further holds can hide them.
//! 2. `adjust` extends the holds, names what deletions take with them, refuses what containers and
//!    the rules of blocks forbid, and chooses whether each replacement creates or deletes first.
//!    After it, no node's action changes.
//! 3. `schedule` turns the actions into steps and orders them.
//! 4. `assemble` builds what is shown and what is saved. It comes last, because it moves the values
//!    out of the nodes.

mod adjust;
mod assemble;
mod basis;
mod check;
mod never_read;
mod schedule;
mod uses;

use super::planner::Planner;
use crate::plan::data::plan::Plan;
use crate::plan::resource::dispatch::invocations::PlannedInvocation;
use crate::plan::resource::reads::RequiredReads;
use crate::run::failure::Failure;

/// What becomes of a pass that has decided every node.
pub(super) enum Finished {
    Plan(Box<Plan>),
    /// Its deletions take objects with them, which a new pass has to replace.
    Outdated(Box<RequiredReads>),
}

pub(super) fn finish(
    planner: Planner<'_>,
    invocations: Vec<PlannedInvocation>,
) -> Result<Finished, Failure> {
    let checked = check::check(planner)?;
    let adjusted = adjust::adjust(checked, invocations)?;
    if adjusted.is_outdated {
        let reads = adjusted.planner.dispatcher.reads;
        return Ok(Finished::Outdated(Box::new(reads)));
    }
    let scheduled = schedule::schedule(adjusted)?;
    Ok(Finished::Plan(Box::new(assemble::assemble(scheduled)?)))
}
