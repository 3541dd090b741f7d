//! The second phase: lets the change of one node affect those of others.

use std::collections::{BTreeSet, HashSet};

use pravo_model::Address;
use pravo_model::schema::Relation;
use pravo_model::state::StateError;

use super::actions::{PlannedAction, planned_actions};
use super::check::Checked;
use super::lookalikes::Rename;
use super::{
    containers, hold, lookalikes, losses, prerequisites, propagate, provisioners, referrers,
    trespass,
};
use crate::objects::Side;
use crate::plan::dispatch::Dispatcher;
use crate::plan::dispatch::invocations::PlannedInvocation;
use crate::plan::draft::Draft;
use crate::plan::node::NodeId;
use crate::plan::planner::Planner;
use crate::run::failure::Failure;

/// The final actions of a plan, which are not ordered yet.
pub(super) struct Adjusted<'a> {
    pub(super) planner: Planner<'a>,
    pub(super) actions: Vec<PlannedAction>,
    pub(super) invocations: Vec<PlannedInvocation>,
    pub(super) left_out: LeftOut,
    /// See [`Checked::lacking`].
    pub(super) lacking: HashSet<NodeId>,
    /// Pairs in which the first deletes the object that the second creates, or one in its way.
    pub(super) successors: Vec<(Address, Address)>,
    /// Pairs that only look like that.
    pub(super) renames: Vec<Rename>,
    /// The addresses whose objects have to be deleted before their successors are created.
    pub(super) destroyed_first: HashSet<Address>,
}

/// What this round of an apply does not touch.
pub(super) struct LeftOut {
    /// The addresses that the next round can plan.
    pub(super) waiting: BTreeSet<Address>,
    /// The addresses that no round can plan.
    pub(super) held: BTreeSet<Address>,
    /// See [`Checked::displaced`].
    pub(super) displaced: Vec<Address>,
}

pub(super) fn adjust(
    checked: Checked<'_>,
    mut invocations: Vec<PlannedInvocation>,
) -> Result<Adjusted<'_>, Failure> {
    let Checked {
        mut planner,

        displaced,
        lacking,
    } = checked;
    let Planner {
        draft, dispatcher, ..
    } = &mut planner;

    hold::hold_possible_moves(draft, &lacking);
    // What may turn out to be a move needs no warning. A deletion that `hold_back_deletions`
    // postpones does, so renames are looked for between the two kinds of hold.
    let renames = lookalikes::renames(draft);
    draft
        .report
        .warnings
        .extend(lookalikes::warning(&draft.graph, &renames));
    // This hold follows from all the others, so it comes last.
    hold::hold_back_deletions(&mut draft.graph, dispatcher);
    let (waiting, held) = hold::settle(draft);
    invocations.retain(|invocation| {
        let trigger = invocation.shown.trigger.as_ref();
        trigger.is_none_or(|(resource, _)| !waiting.contains(resource) && !held.contains(resource))
    });

    // Only now is it known which objects are deleted in this round, and which ones stay.
    containers::check(draft, dispatcher)?;

    // An object cannot exist twice, so making way for a successor takes precedence over
    // `create_before_destroy`.
    let mut successors = propagate::successors(draft);
    successors.extend(prerequisites::successors(draft));
    propagate::make_way(&mut draft.graph, &successors);
    let mut destroyed_first = propagate::spread_create_before_destroy(&mut draft.graph);
    destroyed_first.extend(successors.iter().map(|(old, _)| old.clone()));

    // The rules of blocks only refuse what would really be done, so they get the final actions.
    let mut actions = planned_actions(draft, dispatcher)?;
    let touched = actions
        .iter()
        .filter_map(|action| action.touched(&draft.graph));
    draft
        .report
        .errors
        .extend(dispatcher.block_rules.refusals(touched));
    provisioners::plan(draft, dispatcher, &mut actions);
    index_related(draft, dispatcher)?;
    let referrers = referrers::find(draft, dispatcher, &actions)?;
    draft.report.losses = losses::find(draft, &actions);
    let language = dispatcher.rules.language;
    let findings = [
        losses::check(draft, language),
        losses::check_protected_referrers(draft, &referrers),
        trespass::check(draft, language),
    ];
    draft.report.add(findings.concat());
    draft.content.referrers = Some(referrers.into_stored(&draft.graph));
    draft.report.check()?;

    Ok(Adjusted {
        planner,
        actions,
        invocations,
        left_out: LeftOut {
            waiting,
            held,
            displaced,
        },
        lacking,
        successors,
        renames,
        destroyed_first,
    })
}

/// Completes the index with the records that a deletion or a create can hit. A plan that changes only
/// types without declarations loads none.
fn index_related(draft: &mut Draft<'_>, dispatcher: &Dispatcher<'_>) -> Result<(), StateError> {
    draft.index_deposed(dispatcher)?;
    let deposed = draft.objects.all(Side::Deposed);
    let going = Vec::from_iter(draft.deleted().map(|(old, _)| old).chain(deposed));
    let deletes_server = going.iter().any(|old| old.keys.has(Relation::Serves));
    let is_needed = going.iter().any(|old| old.has_declarations())
        || draft
            .created()
            .any(|(new, change)| trespass::may_overwrite(new, change));
    if !is_needed {
        return Ok(());
    }
    draft.index_records(dispatcher, |subject| {
        subject.has_declarations() || deletes_server && subject.is_in_service()
    })
}
