//! The first phase: finds the changes that contradict each other or the state.

use std::collections::HashSet;

use pravo_model::Address;

use super::{addresses, identities, locations, prerequisites};
use crate::plan::node::NodeId;
use crate::plan::planner::Planner;
use crate::plan::unplanned::check_left_out;
use crate::run::failure::Failure;

/// Nodes of which none changes in the wrong location, and no two of an exclusive type share a known
/// identity.
pub(super) struct Checked<'a> {
    pub(super) planner: Planner<'a>,
    /// The provider instances that point to a different location than their records.
    pub(super) displaced: Vec<Address>,
    /// The nodes whose prerequisite the plan does not provide.
    pub(super) lacking: HashSet<NodeId>,
}

pub(super) fn check(mut planner: Planner<'_>) -> Result<Checked<'_>, Failure> {
    let Planner {
        draft,
        dispatcher,
        moves,
        ..
    } = &mut planner;
    // From here on, a move that an identity implies is like one that was declared.
    let implied = draft.prior.origins.iter();
    moves
        .records
        .extend(implied.map(|(new, old)| (old.clone(), new.clone())));

    // An identity only means something within a location, so locations are settled first.
    let displaced = locations::check(draft, dispatcher)?;
    addresses::confirm(draft, dispatcher, &displaced)?;

    identities::check(draft, dispatcher)?;
    if dispatcher.rules.consent.adopt && dispatcher.rules.mode.is_first_round() {
        let warning = identities::unadoptable_types(&draft.graph);
        draft.report.warnings.extend(warning);
    }
    let lacking = prerequisites::check(draft)?;
    // A destroy plans no body at all, and has made its own check for overlooked moves.
    if !dispatcher.rules.mode.is_destroy() {
        draft.report.errors.extend(check_left_out(draft));
        draft.report.check()?;
    }
    Ok(Checked {
        planner,

        displaced,
        lacking,
    })
}
