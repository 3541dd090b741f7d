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
//!
//! | Question | Module |
//! |---|---|
//! | Why does one step wait for another? | `order`, `stored_edges`, `stages`, `prerequisites` |
//! | Why is a change left out of this round? | `hold`, `locations` |
//! | Which addresses of a server become confirmed? | `addresses` |
//! | What does an old object still depend on? | `deposed` |
//! | Are two objects the same, or is one inside another? | `identities`, `lookalikes`, `containers` |
//! | What else does a deletion take with it? | `losses` |
//! | Does a change hit somebody else's object? | `trespass` |
//! | Does a replacement create or delete first? | `propagate` |
//! | What does the apply do, and with which provider configuration? | `actions`, `deleters` |
//! | Which provisioners run? | `provisioners` |
//! | What is shown? | `document`, `warnings` |

mod actions;
mod addresses;
mod adjust;
mod assemble;
mod check;
mod containers;
mod deleters;
mod deposed;
mod document;
mod hold;
mod identities;
mod locations;
mod lookalikes;
mod losses;
mod order;
mod prerequisites;
mod propagate;
mod provisioners;
mod referrers;
mod schedule;
mod stages;
mod stored_edges;
mod trespass;
mod warnings;

pub(crate) use self::assemble::abandoned;
pub(super) use self::hold::hold;
pub(crate) use self::losses::protected as protected_loss;
use super::data::Plan;
use super::dispatch::invocations::PlannedInvocation;
use super::planner::Planner;
use crate::run::failure::Failure;

pub(super) fn finish(
    planner: Planner<'_>,
    invocations: Vec<PlannedInvocation>,
) -> Result<Plan, Failure> {
    let checked = check::check(planner)?;
    let adjusted = adjust::adjust(checked, invocations)?;
    let scheduled = schedule::schedule(adjusted)?;
    assemble::assemble(scheduled)
}
