//! Names the project's objects that are deleted along with others.

use std::collections::{BTreeMap, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::front_end::{Language, Remedy};
use pravo_model::plan::Action;
use pravo_model::provider::Storage;

use super::containers;
use super::referrers::Referrers;
use crate::diagnostics::some_of;
use crate::objects::losses::{self, Loss};
use crate::objects::{LossReason, ObjectDescription, ObjectSide};
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::Node;
use crate::plan::order::actions::{PlannedAction, deleted_objects};

/// How many objects a warning lists.
const MOST_LISTED: usize = 100;

/// The objects that are meant to stay, but are declared to go with those that the actions delete.
pub(crate) fn find(draft: &DraftPlan<'_>, actions: &[PlannedAction]) -> BTreeMap<Address, Loss> {
    let deleted = deleted_objects(draft, actions);
    let retiring = deleted.iter().filter(|old| old.side == ObjectSide::Deposed);
    let retiring: HashSet<_> = retiring.map(|old| &old.address).collect();
    losses::find(&draft.objects, deleted, |object| match object.side {
        ObjectSide::Deposed => !retiring.contains(&object.address),
        _ => draft.stays(object),
    })
}

/// Refuses the losses that nobody can want or that `prevent_destroy` forbids, and warns about the
/// rest.
///
/// A loss is an object that is meant to stay, but goes with one that the plan deletes.
/// `report.losses` must already be filled in. The arms are tried in order, so each loss gets only
/// the first finding that applies.
pub(crate) fn check(draft: &DraftPlan<'_>, language: Language) -> Vec<Diagnostic> {
    let mut findings = Vec::new();
    let mut listed = BTreeMap::<_, Vec<_>>::new();
    let mut announced = Vec::new();
    for (address, loss) in &draft.report.losses {
        let Some(node) = draft.graph.find(address).map(|id| draft.graph.node(id)) else {
            continue;
        };
        let cause = &loss.cause;
        match loss.tie {
            LossReason::Listed => listed.entry(cause).or_default().push(address.clone()),
            LossReason::Same if is_second_record(draft, cause, address) => {
                findings.push(shared_object_error(cause, address, language))
            }
            _ if node.visited().is_some_and(|change| change.import.is_some()) => {
                findings.push(lost_import_error(address, cause))
            }
            _ if node.is_protected => findings.push(protected(address, loss)),
            _ => announced.push((address, cause)),
        }
    }
    let refusals = listed
        .into_iter()
        .map(|(cause, lost)| containers::refusal(cause, None, &lost, language));
    findings.extend(refusals);
    findings.extend(cascade_warning(&announced));
    findings
}

/// Whether the plan only removes one of two records of an object. Two instances with one address
/// may still log in to different accounts, which must not stop the plan.
fn is_second_record(draft: &DraftPlan<'_>, removed: &Address, kept: &Address) -> bool {
    let object = |address| draft.objects.get(address, ObjectSide::Prior);
    draft
        .graph
        .change(removed)
        .is_some_and(|change| change.action == Action::Delete)
        && object(removed)
            .zip(object(kept))
            .is_some_and(|(old, kept)| {
                old.family.instance == kept.family.instance
                    || old.place.has_same_account(&kept.place)
            })
}

/// One warning for all `lost` objects, each given with the address whose deletion removes it.
/// `None` if there are none.
fn cascade_warning(lost: &[(&Address, &Address)]) -> Option<Diagnostic> {
    if lost.is_empty() {
        return None;
    }

    let addresses: Vec<Address> = lost.iter().map(|(address, _)| (*address).clone()).collect();
    let names = some_of(&addresses);
    let lines = lost.iter().take(MOST_LISTED);
    let lines = lines.map(|(address, cause)| format!("{address} will be deleted with {cause}."));
    Some(
        Diagnostic::warning(
            "plan.cascade",
            format!("the deletions in this plan also delete {names}"),
        )
        .with_detail(lines.collect::<Vec<_>>().join("\n"))
        .with_help("pravo creates them again in a further round, but any data in them is lost"),
    )
}

/// Where declarations cannot tell what a deletion takes with it, warns about the resources with
/// `prevent_destroy` that refer to the deleted object.
pub(crate) fn check_protected_referrers(
    draft: &DraftPlan<'_>,
    referrers: &Referrers,
) -> Vec<Diagnostic> {
    let is_at_stake = |node: &Node| {
        node.is_protected
            && node.storage == Storage::Service
            && node.head.is_some()
            && !draft.report.losses.contains_key(&node.address)
    };

    let mut by_cause = BTreeMap::<&Address, Vec<Address>>::new();
    for id in &referrers.of_deletions {
        let node = draft.graph.node(*id);
        if is_at_stake(node)
            && let Some(cause) = node
                .references
                .iter()
                .find(|cause| may_be_lost_with(draft, node, cause))
        {
            by_cause
                .entry(cause)
                .or_default()
                .push(node.address.clone());
        }
    }
    for (id, cause) in &referrers.by_value {
        let node = draft.graph.node(*id);
        if is_at_stake(node) && may_be_lost_with(draft, node, cause) {
            by_cause
                .entry(cause)
                .or_default()
                .push(node.address.clone());
        }
    }

    let warning = |(cause, mut addresses): (&Address, Vec<Address>)| {
        addresses.sort();
        let summary = format!(
            "this plan deletes {cause}, which is used by {} with prevent_destroy",
            some_of(&addresses)
        );
        Diagnostic::warning("plan.cascade", summary)
            .with_detail("The providers do not declare what this deletion takes with it.")
            .with_path(cause.to_string())
            .with_help(format!(
                "check that nothing is lost, or set prevent_destroy on {cause} too"
            ))
    };
    by_cause.into_iter().map(warning).collect()
}

/// Whether the plan deletes the object at `cause`, which `referrer` refers to, and the declarations
/// of their types cannot tell whether the referrer's object survives that.
fn may_be_lost_with(draft: &DraftPlan<'_>, referrer: &Node, cause: &Address) -> bool {
    let object = |address| draft.objects.get(address, ObjectSide::Prior);
    let Some((old, change)) = object(cause).zip(draft.graph.change(cause)) else {
        return false;
    };

    // The update points the referrer to the new object before the old one is deleted.
    let moves_on = change.action == Action::CreateThenDelete && referrer.action() == Action::Update;
    let is_declared = old.has_declarations()
        && object(&referrer.address).is_some_and(ObjectDescription::has_declarations);
    change.deletes() && old.is_in_service && !moves_on && !is_declared
}

/// The error for the loss of the object at `address`, which has `prevent_destroy`.
pub(crate) fn protected(address: &Address, Loss { cause, tie }: &Loss) -> Diagnostic {
    let summary =
        format!("deleting {cause} would also delete {address}, which has prevent_destroy");
    let help = match tie {
        LossReason::Same | LossReason::SameLink => {
            format!("both have the same object: keep it with pravo state rm '{cause}'")
        }
        _ => format!("keep {cause}, or remove prevent_destroy to accept the loss"),
    };
    Diagnostic::error("plan.prevent_destroy", summary)
        .with_path(address.to_string())
        .with_help(help)
}

/// The error for importing an object at `address` that the deletion of `cause` would remove.
fn lost_import_error(address: &Address, cause: &Address) -> Diagnostic {
    let summary = format!("{address} imports an object that deleting {cause} would also delete");
    Diagnostic::error("plan.duplicate", summary)
        .with_path(address.to_string())
        .with_help(format!(
            "keep {cause}, or forget its objects with pravo state rm"
        ))
}

/// The error for deleting `old` while the record of `kept` has the same object.
fn shared_object_error(old: &Address, kept: &Address, language: Language) -> Diagnostic {
    let summary =
        format!("deleting {old} would delete the object of {kept}, which has the same ID or path");
    let help = format!(
        "keep the object with pravo state rm '{old}' or {}, or pass --replace '{kept}' to start \
         afresh",
        language.spell(Remedy::Forget)
    );
    Diagnostic::error("plan.shared", summary)
        .with_path(old.to_string())
        .with_help(help)
}
