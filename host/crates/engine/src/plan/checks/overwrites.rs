//! Creates and updates that would overwrite the object of another resource.

use std::collections::HashSet;

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::state::StateError;

use crate::objects::values::{self, Agreement, ManagedObject, ObjectWrite};
use crate::objects::{LossReason, ObjectDescription, ObjectSide};
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{Node, VisitedNode};
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;

/// The creates and updates that have to be compared with the objects of other resources. An import
/// says that the resource is meant to take its object over. If a write's provider cannot be
/// configured yet, only the apply can tell where its object is.
pub(crate) fn writes<'d>(
    draft: &'d DraftPlan<'_>,
) -> impl Iterator<Item = (&'d ObjectDescription, &'d VisitedNode)> {
    let planned = draft.graph.changes(draft.objects.all(ObjectSide::Planned));
    planned.filter(|(new, change)| {
        (change.creates() || change.action == Action::Update)
            && change.import.is_none()
            && !change.is_provisional
            && new.is_identified()
            && !new.place.is_pending()
            && values::may_be_overwritten(&change.subject)
    })
}

/// Refuses each write to an object for which another resource wants other values. Two resources
/// may share an object as long as they agree, for example during a handover.
pub(crate) fn check(
    draft: &DraftPlan<'_>,
    pool: &ProviderPool,
) -> Result<Vec<Diagnostic>, StateError> {
    let mut findings = Vec::new();
    let mut reported = HashSet::new();
    // Of two new objects, the second is reported.
    let mut writes: Vec<_> = writes(draft).collect();
    writes.sort_by(|(one, _), (other, _)| other.address.cmp(&one.address));

    for (new, change) in writes {
        let write = as_write(new, change);
        let mut strongest: Option<(Diagnostic, &Address)> = None;
        for (other, tie) in draft.objects.same(new) {
            let Some(holder) = holder_of(draft, other) else {
                continue;
            };
            // A resource that has left the code will not write its values again.
            let takes_no_turn = write.prior.is_some() && !holder.is_declared;
            if holder.address == new.address
                || takes_no_turn
                || reported.contains(&(&holder.address, &new.address))
            {
                continue;
            }

            let Some(agreement) = compare(draft, pool, &write, holder, other)? else {
                continue;
            };
            let is_protected = holder.is_protected && draft.stays(other);
            let finding = judge(&write, change, other, tie, is_protected, agreement);
            if let Some(finding) = finding
                && strongest.as_ref().is_none_or(|(one, _)| !one.is_error())
            {
                strongest = Some((finding, &holder.address));
            }
        }

        if let Some((finding, holder)) = strongest {
            reported.insert((&new.address, holder));
            findings.push(finding);
        }
    }
    findings.reverse();
    Ok(findings)
}

fn as_write<'d>(new: &'d ObjectDescription, change: &'d VisitedNode) -> ObjectWrite<'d> {
    let keeps_object = change.action == Action::Update && change.keeps_identity();
    // A plan keeps no digest of a request that has write-only values.
    let has_write_only_values = !keeps_object
        && change.planned_from.is_none()
        && values::write_only_attributes(&change.subject).count() > 0;
    ObjectWrite {
        planned: ManagedObject {
            description: new,
            subject: &change.subject,
            value: &change.after,
        },
        prior: keeps_object.then_some(&change.before),
        has_write_only_values,
    }
}

/// The node of the resource that manages `object` after the apply, if there is one.
fn holder_of<'d>(draft: &'d DraftPlan<'_>, object: &ObjectDescription) -> Option<&'d Node> {
    let node = draft.graph.node(draft.graph.find(&object.address)?);
    let final_side = match node.visited() {
        Some(_) => ObjectSide::Planned,
        None => ObjectSide::Prior,
    };
    (object.side == final_side && !object.place.is_pending()).then_some(node)
}

/// Compares `write` with the values that `holder` has for `object` after the apply. `None` if its
/// record cannot be decoded.
fn compare(
    draft: &DraftPlan<'_>,
    pool: &ProviderPool,
    write: &ObjectWrite<'_>,
    holder: &Node,
    object: &ObjectDescription,
) -> Result<Option<Agreement>, StateError> {
    if let Some(visited) = holder.visited() {
        return Ok(Some(write.compare(ManagedObject {
            description: object,
            subject: &visited.subject,
            value: &visited.after,
        })));
    }

    let record = draft.refreshed_record(holder)?;
    Ok(record.and_then(|record| {
        let subject = Subject::of_record(pool, &record).ok()?;
        Some(write.compare(ManagedObject {
            description: object,
            subject: &subject,
            value: &subject.restore_current(Some(&record)),
        }))
    }))
}

/// The finding for a write to the object `other`, if there is one. It is only a warning if the
/// objects may be in different accounts, or if their values cannot be compared.
fn judge(
    write: &ObjectWrite<'_>,
    change: &VisitedNode,
    other: &ObjectDescription,
    tie: LossReason,
    is_protected: bool,
    agreement: Agreement,
) -> Option<Diagnostic> {
    let new = write.planned.description;
    let address = &new.address;
    let holder = &other.address;
    let holds_data = tie == LossReason::Same;

    // The object may have data that no record shows, so equal values are not enough here.
    if is_protected && holds_data && change.creates() {
        let summary = format!(
            "creating {address} would overwrite the object of {holder}, which has prevent_destroy"
        );
        let error = Diagnostic::error("plan.prevent_destroy", summary)
            .with_detail("Both describe the same object.")
            .with_path(holder.to_string())
            .with_help("give one of them another name, path or key");
        return Some(error);
    }

    let doubt = match agreement {
        Agreement::Same => return None,
        Agreement::Different(attributes) if new.shares_object_with(other) => {
            return Some(write.conflict(holder, &attributes));
        }
        _ if write.prior.is_some() || !(holds_data || new.is_local_file) => return None,
        Agreement::Different(_) => {
            "Both have the same name and address, but their logins may lead to different accounts."
        }
        Agreement::NotComparable => {
            "Both have the same name, but their types are too different to compare their values."
        }
    };
    let summary = format!("{address} may overwrite the object of {holder}");
    let warning = Diagnostic::warning("plan.overwrite", summary)
        .with_detail(doubt)
        .with_path(address.to_string())
        .with_help("if they are meant to be two objects, give one another name, path or key");
    Some(warning)
}
