//! The second phase: lets the change of one node affect those of others.

use std::collections::{BTreeSet, HashSet};

use pravo_model::Address;
use pravo_model::schema::Relation;
use pravo_model::state::StateError;

use super::check::CheckedPlan;
use crate::objects::ObjectSide;
use crate::plan::checks::{containers, losses, other_projects, overwrites, referrers, suspects};
use crate::plan::graph::canonical::KnownProviders;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::NodeId;
use crate::plan::order::actions::{PlannedAction, planned_actions};
use crate::plan::order::renames::ApparentRename;
use crate::plan::order::{
    contents, generated, holds, prerequisites, provisioners, renames, replacements,
};
use crate::plan::resource::dispatch::Dispatcher;
use crate::plan::resource::dispatch::invocations::PlannedInvocation;
use crate::plan::run::planner::Planner;
use crate::plan::run::warnings;
use crate::run::failure::Failure;

/// The final actions of a plan, which are not ordered yet.
pub(super) struct AdjustedPlan<'a> {
    pub(super) planner: Planner<'a>,
    pub(super) actions: Vec<PlannedAction>,
    pub(super) invocations: Vec<PlannedInvocation>,
    pub(super) left_out: LeftOut,
    /// See [`CheckedPlan::lacking`].
    pub(super) lacking: HashSet<NodeId>,
    /// Pairs in which the first deletes the object that the second creates, or one in its way.
    pub(super) successors: Vec<(Address, Address)>,
    /// Pairs that only look like that.
    pub(super) renames: Vec<ApparentRename>,
    /// The addresses whose objects have to be deleted before their successors are created.
    pub(super) destroyed_first: HashSet<Address>,
}

/// What this round of an apply does not touch.
pub(super) struct LeftOut {
    /// The addresses that the next round can plan.
    pub(super) waiting: BTreeSet<Address>,
    /// The addresses that no round can plan.
    pub(super) held: BTreeSet<Address>,
    /// See [`CheckedPlan::displaced`].
    pub(super) displaced: Vec<Address>,
}

/// Extends the holds, settles the order within each replacement, and collects and checks the final
/// actions.
///
/// A hold leaves a node out of this round of the apply. The order matters: holds decide what is
/// deleted in this round, that decides how replacements are ordered, and only then are the actions
/// collected. No node's action changes after this.
pub(super) fn adjust(
    checked: CheckedPlan<'_>,
    mut invocations: Vec<PlannedInvocation>,
) -> Result<AdjustedPlan<'_>, Failure> {
    let CheckedPlan {
        mut planner,

        displaced,
        lacking,
    } = checked;
    let Planner {
        draft, dispatcher, ..
    } = &mut planner;

    holds::hold_possible_moves(draft, &lacking);
    // What may turn out to be a move needs no warning. A deletion that `hold_back_deletions`
    // postpones does, so renames are looked for between the two kinds of hold.
    let renames = renames::renames(draft);
    draft
        .report
        .warnings
        .extend(renames::warning(&draft.graph, &renames));
    if !dispatcher.rules.options.departures.is_undo {
        let warning = generated::warning(&draft.graph, &renames, dispatcher.rules.language);
        draft.report.warnings.extend(warning);
    }
    // This hold follows from all the others, so it comes last.
    holds::hold_back_deletions(&mut draft.graph, dispatcher);
    let (waiting, held) = holds::settle(draft);
    invocations.retain(|invocation| {
        let trigger = invocation.shown.trigger.as_ref();
        trigger.is_none_or(|(resource, _)| !waiting.contains(resource) && !held.contains(resource))
    });

    // Only now is it known which objects are deleted in this round, and which ones stay.
    check_containers(draft, dispatcher)?;
    // The actions copy the edges of their nodes, so this comes before them.
    contents::order(draft);

    // An object cannot exist twice, so making way for a successor takes precedence over
    // `create_before_destroy`.
    let mut successors = replacements::successors(draft);
    successors.extend(prerequisites::successors(draft));
    replacements::make_way(&mut draft.graph, &successors);
    let mut destroyed_first = replacements::spread_create_before_destroy(&mut draft.graph);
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
    check_effects(draft, dispatcher, &actions)?;

    Ok(AdjustedPlan {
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

/// Fails if the plan deletes a container whose contents are to stay, and drops the providers'
/// warnings about contents that the plan deletes anyway.
fn check_containers(draft: &mut DraftPlan<'_>, dispatcher: &Dispatcher<'_>) -> Result<(), Failure> {
    if containers::deletes_any(draft) {
        draft.index_records(dispatcher.providers(), |subject| {
            subject.schema().contains.is_some()
        })?;
    }
    let findings = containers::check(draft, dispatcher.rules.language);
    warnings::drop_announced(draft, &findings.announced);

    // A provider cannot tell which contents still have a record, so its warnings would repeat the
    // errors about those.
    let released = warnings::take_released_contents(draft);
    if findings.errors.is_empty() {
        draft.report.add_findings(released);
    }
    draft.report.add_findings(findings.errors);
    // The general check of losses would repeat these errors, with less helpful advice.
    draft.report.check()
}

/// Checks what the final actions do to other objects, and notes that for the apply.
fn check_effects(
    draft: &mut DraftPlan<'_>,
    dispatcher: &Dispatcher<'_>,
    actions: &[PlannedAction],
) -> Result<(), Failure> {
    index_related(draft, dispatcher.providers())?;
    let referrers = referrers::find(draft, dispatcher, actions)?;
    // The checks leave out the objects that are lost anyway, so they need this first.
    draft.report.losses = losses::find(draft, actions);
    let language = dispatcher.rules.language;
    let findings = [
        losses::check(draft, language),
        losses::check_protected_referrers(draft, &referrers),
        other_projects::check(draft, language),
        overwrites::check(draft),
    ];
    draft.report.add_findings(findings.concat());
    draft.content.suspects = suspects::find(draft, dispatcher)?;
    draft.content.referrers = Some(referrers.into_stored(&draft.graph));
    draft.report.check()
}

/// Completes the index with the records that a deletion or a create can hit. A plan that changes
/// only types without declarations loads none.
fn index_related(
    draft: &mut DraftPlan<'_>,
    providers: KnownProviders<'_>,
) -> Result<(), StateError> {
    draft.index_deposed(providers)?;
    let deposed = draft.objects.all(ObjectSide::Deposed);
    let going: Vec<_> = draft.deleted().map(|(old, _)| old).chain(deposed).collect();
    let deletes_server = going.iter().any(|old| old.keys.has(Relation::Serves));
    let is_needed = going.iter().any(|old| old.has_declarations())
        || draft
            .created()
            .any(|(new, change)| overwrites::may_overwrite(new, change));
    if !is_needed {
        return Ok(());
    }
    draft.index_records(providers, |subject| {
        subject.has_declarations() || deletes_server && subject.is_in_service()
    })
}
