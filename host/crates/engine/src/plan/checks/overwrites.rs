//! New objects that have the declared identity of an existing one.

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::schema::Relation;

use crate::objects::{LossReason, ObjectDescription, ObjectSide};
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::VisitedNode;

/// Reports the new objects that have the declared identity of another object, or of the object that
/// they replace.
pub(crate) fn check(draft: &DraftPlan<'_>) -> Vec<Diagnostic> {
    overwrites(draft)
        .chain(replacements_in_place(draft))
        .collect()
}

/// Whether a new object has to be compared with the existing ones. A provider that identifies its
/// objects reports an existing one itself.
pub(crate) fn may_overwrite(new: &ObjectDescription, change: &VisitedNode) -> bool {
    new.keys.has(Relation::Identity) && !change.subject.features().identifies_objects
}

/// Reports each create that would overwrite the object of another resource. Two resources may share
/// an object on purpose, for example during a handover, so only `prevent_destroy` makes that an
/// error.
fn overwrites<'d>(draft: &'d DraftPlan<'_>) -> impl Iterator<Item = Diagnostic> + 'd {
    let created = draft
        .created()
        .filter(|(new, change)| may_overwrite(new, change));
    let created = created.filter(|(new, _)| !new.place.is_pending());
    created.filter_map(|(new, _)| {
        let same = draft.objects.same(new).into_iter();
        let holders = same
            .filter(|(other, tie)| *tie == LossReason::Same && is_in_the_way(draft, other, new));
        let holders = holders.filter_map(|(other, _)| {
            let node = draft.graph.node(draft.graph.find(&other.address)?);
            Some((node.is_protected && draft.stays(other), &node.address))
        });

        // If there are several holders, a protected one is reported.
        let (is_protected, holder) = holders.max()?;
        Some(overwrite_diagnostic(&new.address, holder, is_protected))
    })
}

/// Whether `other`, which has the identity of `new`, stays in place or is created by the same plan.
fn is_in_the_way(
    draft: &DraftPlan<'_>,
    other: &ObjectDescription,
    new: &ObjectDescription,
) -> bool {
    // Of two new objects, only the second is reported.
    let is_created_too = other.side == ObjectSide::Planned
        && other.address < new.address
        && !other.place.is_pending()
        && draft
            .graph
            .change(&other.address)
            .is_some_and(VisitedNode::creates);
    is_created_too || draft.stays(other) && !draft.report.losses.contains_key(&other.address)
}

fn overwrite_diagnostic(new: &Address, holder: &Address, is_protected: bool) -> Diagnostic {
    let summary = format!("creating {new} would overwrite the object of {holder}");
    let diagnostic = if is_protected {
        Diagnostic::error(
            "plan.prevent_destroy",
            format!("{summary}, which has prevent_destroy"),
        )
    } else {
        Diagnostic::warning("plan.overwrite", summary)
    };
    diagnostic
        .with_detail("Both describe the same object. Some services reject such a create instead.")
        .with_path(holder.to_string())
        .with_help("give one of them another name, path or key")
}

/// Warns about the replacements that create first, although the new object has the identity of the
/// old one.
fn replacements_in_place<'d>(draft: &'d DraftPlan<'_>) -> impl Iterator<Item = Diagnostic> + 'd {
    let is_in_place = |(new, change): &(&ObjectDescription, &VisitedNode)| {
        let old = draft.objects.get(&new.address, ObjectSide::Prior);
        change.action == Action::CreateThenDelete
            && old.is_some_and(|old| old.deletion_removes(new))
    };
    draft.created().filter(is_in_place).map(|(new, _)| {
        let address = &new.address;
        Diagnostic::warning(
            "plan.same_name",
            format!("{address} is created before it is destroyed, and keeps its name"),
        )
        .with_detail(
            "Either the creation fails, or destroying the old object removes the new one until a \
             further round.",
        )
        .with_path(address.to_string())
        .with_help("give the new object a different name, or remove create_before_destroy")
    })
}
