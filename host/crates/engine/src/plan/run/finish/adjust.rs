//! The second phase: lets the change of one node affect those of others.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use pravo_model::Address;
use pravo_model::plan::{Action, Reason};
use pravo_model::provider::Storage;
use pravo_model::schema::Relation;
use pravo_model::state::StateError;

use super::check::CheckedPlan;
use crate::objects::ObjectSide;
use crate::plan::checks::{containers, losses, other_projects, overwrites, referrers, suspects};
use crate::plan::graph::canonical::KnownProviders;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{Node, NodeId};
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
    /// Whether the deletions take objects with them, which a new pass has to replace.
    pub(super) is_outdated: bool,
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
    replacements::destroy_same_object_first(draft);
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
    index_related(draft, dispatcher.providers())?;
    let is_outdated = replace_lost_objects(draft, dispatcher, &actions)?;
    if !is_outdated {
        check_effects(draft, dispatcher, &actions)?;
    }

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
        is_outdated,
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

/// Finds the objects that the final actions take with them, and fails unless a new pass can replace
/// those. Returns whether there are any for it to replace.
///
/// Each pass finds the next level of contents, since a replacement is a deletion too.
fn replace_lost_objects(
    draft: &mut DraftPlan<'_>,
    dispatcher: &mut Dispatcher<'_>,
    actions: &[PlannedAction],
) -> Result<bool, Failure> {
    let review = losses::review(draft, dispatcher, actions);
    draft.report.losses = review.losses;
    draft.report.add_findings(review.findings);
    if review.to_replace.is_empty() {
        return Ok(false);
    }

    draft.report.check()?;
    for address in review.to_replace {
        dispatcher.reads.replace_in_new_pass(address);
    }
    Ok(true)
}

/// Checks what else the final actions do to other objects, and notes that for the apply.
fn check_effects(
    draft: &mut DraftPlan<'_>,
    dispatcher: &Dispatcher<'_>,
    actions: &[PlannedAction],
) -> Result<(), Failure> {
    let referrers = referrers::find(draft, dispatcher, actions)?;
    let findings = [
        losses::check_protected_referrers(draft, &referrers),
        other_projects::check(draft, dispatcher.rules.language),
        overwrites::check(draft, &dispatcher.pool)?,
    ];
    draft.report.add_findings(findings.concat());
    draft.content.suspects = suspects::find(draft, dispatcher)?;
    draft.content.referrers = Some(referrers.into_stored(&draft.graph));
    draft.report.check()
}

/// Completes the index with the records that a deletion or a write can hit. A plan that changes
/// only types without declarations loads none.
fn index_related(
    draft: &mut DraftPlan<'_>,
    providers: KnownProviders<'_>,
) -> Result<(), StateError> {
    draft.index_deposed(providers)?;
    let deposed = draft.objects.all(ObjectSide::Deposed);
    let going: Vec<_> = draft.deleted().map(|(old, _)| old).chain(deposed).collect();
    let deletes_server = going.iter().any(|old| old.keys.has(Relation::Serves));
    let mut needs_files = going.iter().any(|old| old.is_local_file);
    let mut needs_services = going.iter().any(|old| old.has_declarations());

    // An ordinary update is compared only within its type, so that it stays cheap. A rival of
    // another type would show as drift.
    let mut updated_types = HashSet::new();
    for (new, change) in overwrites::writes(draft) {
        let is_ordinary_update = change.action == Action::Update
            && change.reason != Some(Reason::Drift)
            && change.keeps_identity();
        if new.is_local_file {
            needs_files = true;
        } else if is_ordinary_update {
            updated_types.insert(Arc::clone(&change.subject.type_name));
        } else {
            needs_services = true;
        }
    }
    if !needs_files && !needs_services && updated_types.is_empty() {
        return Ok(());
    }

    let may_be_hit = |node: &Node| match (&node.type_name, node.storage) {
        // Only its record can tell the type of a resource without a body.
        (None, _) => needs_files || needs_services,
        (Some(name), Storage::Service) => needs_services || updated_types.contains(name),
        (Some(_), Storage::LocalFile) => needs_files,
        (Some(_), _) => false,
    };
    draft.index_records_of(providers, may_be_hit, |subject| {
        subject.has_declarations()
            || subject.is_local_file()
            || deletes_server && subject.is_in_service()
    })
}
