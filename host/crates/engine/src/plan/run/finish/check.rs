//! The first phase: finds the changes that contradict each other or the state.

use std::collections::HashSet;

use pravo_model::Address;

use crate::plan::checks::identities;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::NodeId;
use crate::plan::order::{locations, prerequisites};
use crate::plan::resource::dispatch::Dispatcher;
use crate::plan::run::confirmed_addresses;
use crate::plan::run::planner::Planner;
use crate::run::failure::Failure;

/// Nodes of which none changes in the wrong location, and no two of an exclusive type share a known
/// identity.
pub(super) struct CheckedPlan<'a> {
    pub(super) planner: Planner<'a>,
    /// The provider instances that point to a different location than their records.
    pub(super) displaced: Vec<Address>,
    /// The nodes whose prerequisite the plan does not provide.
    pub(super) lacking: HashSet<NodeId>,
}

/// Holds back the changes in the wrong location, orders objects after their prerequisites, and
/// fails if identities collide.
pub(super) fn check(mut planner: Planner<'_>) -> Result<CheckedPlan<'_>, Failure> {
    let Planner {
        draft,
        dispatcher,
        moves,
        left_out_objects,
        ..
    } = &mut planner;
    // The moves are settled, so nothing can resolve these errors any more.
    let unresolved = std::mem::take(&mut draft.report.unless_moved);
    draft.report.errors.extend(unresolved);
    draft.report.check()?;

    // From here on, a move that an identity implies is like one that was declared.
    let implied = draft.prior.origins.iter();
    moves
        .records
        .extend(implied.map(|(new, old)| (old.clone(), new.clone())));

    // An identity only means something within a location, so locations are settled first.
    let displaced = locations::hold_displaced(draft, dispatcher)?;
    confirmed_addresses::confirm(draft, dispatcher, &displaced)?;

    check_identities(draft, dispatcher)?;
    if dispatcher.rules.consent.adopt && dispatcher.rules.mode.is_first_round() {
        let warning = identities::unadoptable_types(&draft.graph);
        draft.report.warnings.extend(warning);
    }
    let lacking = prerequisites::order(draft)?;
    // A destroy plans no body at all, and has made its own check for overlooked moves.
    if !dispatcher.rules.mode.is_destroy() {
        let overlooked = identities::check_left_out(draft)
            .or_else(|| left_out_objects.check(draft, dispatcher.rules.options));
        draft.report.errors.extend(overlooked);
        draft.report.check()?;
    }
    Ok(CheckedPlan {
        planner,

        displaced,
        lacking,
    })
}

/// Fails if two resources ask for the same object, or if a new object already exists.
fn check_identities(draft: &mut DraftPlan<'_>, dispatcher: &Dispatcher<'_>) -> Result<(), Failure> {
    let providers = dispatcher.providers();
    let types = identities::types_to_compare(draft);
    if !types.is_empty() {
        draft.index_records(providers, |subject| types.contains(&subject.type_name))?;
    }
    let interrupted =
        draft.describe_interrupted(providers, |address| !dispatcher.in_scope(address));
    let findings = identities::check(draft, dispatcher, &interrupted);
    draft.report.add_findings(findings);
    // A duplicate explains why an object exists, and has the better advice.
    draft.report.check()?;
    let warnings = std::mem::take(&mut draft.report.warnings);
    let findings = identities::refuse_existing(&draft.graph, warnings);
    draft.report.add_findings(findings);
    draft.report.check()
}
