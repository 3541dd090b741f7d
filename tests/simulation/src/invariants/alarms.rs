//! pravo neither warns, refuses nor reads without a reason.

use std::collections::BTreeSet;

use pravo_diag::Diagnostic;
use pravo_engine::{Failure, Plan};
use pravo_model::Address;
use pravo_model::plan::{Reason, ResourceChange};

use super::{Checked, Invariant, deletes};
use crate::cloud::Locator;
use crate::cloud::types::Type;
use crate::project::{Project, address};
use crate::store::inventory::{Entry, Inventory};

/// Checks that a deletion which is said to take another object with it can do so.
pub fn check_claims(
    planned: &Result<Plan, Failure>,
    project: &Project,
    inventory: &Inventory,
) -> Checked {
    let diagnostics = match planned {
        Ok(plan) => &plan.document.warnings,
        Err(failure) => &failure.diagnostics,
    };
    for (cause, lost) in diagnostics.iter().flat_map(claims) {
        let entries = |address: &Address| records_of(address, project, inventory);
        let (causes, victims) = (entries(&cause), entries(&lost));
        // An import has no record yet, and the record of an interrupted create may lack its id.
        let is_known = |entries: &[&Entry]| {
            !entries.is_empty() && entries.iter().all(|entry| !entry.is_uncertain)
        };
        let is_true = causes
            .iter()
            .any(|cause| victims.iter().any(|lost| goes_with(lost, cause, inventory)));
        let is_imported = project
            .claimant(&lost)
            .is_some_and(|(_, resource)| resource.import.is_some());
        Invariant::NoFalseAlarm.require(
            is_true || is_imported || !is_known(&causes) || !is_known(&victims),
            || format!("{lost} is said to be deleted with {cause}, but has nothing to do with it"),
        )?;
    }

    let changes = planned.iter().flat_map(|plan| &plan.document.changes);
    let deleted: Vec<&ResourceChange> = changes.filter(|change| deletes(change)).collect();
    for lost in deleted.iter().filter(|one| one.reason == Reason::Cascade) {
        let entries = |change: &ResourceChange| {
            let stored = change.previous.as_ref().unwrap_or(&change.address);
            records_of(stored, project, inventory)
        };
        let victims = entries(lost);
        let has_cause = deleted
            .iter()
            .filter(|cause| cause.address != lost.address)
            .any(|cause| {
                // An import has no record yet.
                cause.import.is_some()
                    || entries(cause).iter().any(|cause| {
                        cause.is_uncertain
                            || victims.iter().any(|lost| goes_with(lost, cause, inventory))
                    })
            });
        Invariant::NoFalseAlarm.require(has_cause, || {
            format!("{} is replaced, but no deletion takes it", lost.address)
        })?;
    }
    Ok(())
}

/// The pairs of a deleted address and one that is said to go with it.
fn claims(diagnostic: &Diagnostic) -> Vec<(Address, Address)> {
    let announced = diagnostic.detail.lines().filter_map(|line| {
        let (lost, cause) = line
            .strip_suffix('.')?
            .split_once(" may be deleted with ")?;
        Some((cause, lost))
    });
    let refused = diagnostic
        .summary
        .strip_prefix("deleting ")
        .and_then(|rest| {
            let (cause, rest) = rest
                .split_once(" would also delete ")
                .or(rest.split_once(" would delete the object of "))?;
            Some((cause, rest.split([',', ' ']).next()?))
        });
    // Kubernetes also moves records unasked, and counts the contents that are only planned.
    let refused = refused.filter(|_| diagnostic.code != "plan.contained");
    announced
        .chain(refused)
        .map(|(cause, lost)| (address(cause), address(lost)))
        .collect()
}

/// The records that a plan may have at an address.
fn records_of<'i>(
    address: &Address,
    project: &Project,
    inventory: &'i Inventory,
) -> Vec<&'i Entry> {
    let earlier = project
        .claimant(address)
        .map_or(&[][..], |(_, resource)| &resource.from);
    let entries = inventory.entries.iter();
    entries
        .filter(|entry| entry.address == *address || earlier.contains(&entry.address))
        .collect()
}

/// Whether the records show that one object is another, or is somewhere inside it.
fn goes_with(inner: &Entry, outer: &Entry, inventory: &Inventory) -> bool {
    if inner.kind == Type::Alarm || outer.kind == Type::Alarm {
        return outer.kind == Type::Cluster;
    }
    // The parents of deposed objects are not known here.
    if outer.kind == Type::Manifest
        || inventory
            .entries
            .iter()
            .any(|entry| !entry.deposed.is_empty())
    {
        return true;
    }
    let mut going = BTreeSet::from_iter(outer.current.iter().map(|locator| locator.id.as_str()));
    let is_going = |entry: &Entry, going: &BTreeSet<&str>| {
        ["id", "parent", "place"].iter().any(|name| {
            entry
                .value
                .attribute(name)
                .as_str()
                .is_some_and(|text| going.contains(text))
        })
    };
    while let Some(next) = inventory
        .entries
        .iter()
        .filter(|entry| is_going(entry, &going))
        .find_map(|entry| {
            entry
                .value
                .attribute("id")
                .as_str()
                .filter(|id| !going.contains(id))
        })
    {
        going.insert(next);
    }
    is_going(inner, &going)
}

/// Checks that an apply has read no alarm apart from those that it changes. Nothing refers to an
/// alarm, and only its provider's configuration may refer to anything else.
pub fn check_reads(
    read: &BTreeSet<Locator>,
    shown: &[ResourceChange],
    before: &Inventory,
) -> Checked {
    let is_unrelated = |entry: &&Entry| {
        entry.kind == Type::Alarm
            && entry.dependencies.is_empty()
            && !entry.is_unverified
            && !before.has_intents
            && shown.iter().all(|change| change.address != entry.address)
    };
    let mut unrelated = before.entries.iter().filter(is_unrelated);
    match unrelated.find(|entry| {
        entry
            .current
            .as_ref()
            .is_some_and(|locator| read.contains(locator))
    }) {
        Some(entry) => Err(Invariant::NothingUnrelatedIsRead
            .violated(format!("the apply has read {}", entry.address))),
        None => Ok(()),
    }
}
