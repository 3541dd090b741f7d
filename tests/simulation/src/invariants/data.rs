//! Data and passwords survive, unless the operator has asked for their loss and was shown it.

use pravo_diag::Diagnostic;
use pravo_engine::Plan;
use pravo_model::plan::{Action, Reason, ResourceChange};

use super::{Checked, Invariant, deletes};
use crate::cloud::types::Type;
use crate::cloud::{Cause, Locator, Owner, Removal};
use crate::history::Options;
use crate::log::transcript::Show as _;
use crate::project::{Aim, Instance, Login, Password, Project, Resource};
use crate::store::inventory::Inventory;
use crate::world::World;

/// Checks that the specification or the command line calls for a deletion.
pub fn check_deletion(
    change: &ResourceChange,
    plan: &Plan,
    project: &Project,
    options: &Options,
    inventory: &Inventory,
) -> Checked {
    let Some(locator) = Locator::of(&change.before).filter(|_| deletes(change) && !options.destroy)
    else {
        return Ok(());
    };
    let (address, kind) = (&change.address, Type::named(&change.type_name));
    let importer = plan.document.changes.iter().find(|other| {
        other.import.is_some()
            && !deletes(other)
            && Locator::of(&other.before).as_ref() == Some(&locator)
    });
    if let Some(importer) = importer {
        let message = format!(
            "{address} deletes {locator}, which {} imports",
            importer.address
        );
        return Err(Invariant::NoDataIsLost.violated(message));
    }
    let mut resources = project.present_resources().map(|(_, resource)| resource);
    let is_called_for = match change.action {
        Action::DeleteDeposed => true,
        // The second record was reported when it appeared.
        Action::Delete if inventory.claims(&locator.id) > 1 => true,
        Action::Delete if kind == Type::Manifest => {
            resources.all(|resource| project.object_id(resource).as_ref() != Some(&locator.id))
        }
        Action::Delete => project.claimant(address).is_none(),
        _ => resources
            .any(|resource| resource.address == *address && may_replace(change, resource, options)),
    };
    Invariant::NoDataIsLost.require(is_called_for, || {
        format!("{address} deletes {locator}, which the specification still asks for")
    })
}

fn may_replace(change: &ResourceChange, resource: &Resource, options: &Options) -> bool {
    let differs = |name| change.before.attribute(name) != change.after.attribute(name);
    let old_id = change.before.attribute("id").as_str().unwrap_or_default();
    let has_other_type = !old_id.starts_with(resource.kind.name());
    differs("size")
        || differs("parent")
        || differs("name") && resource.kind.name_is_id()
        || has_other_type
        || change.reason == Reason::Tainted
        // `alarms::check_claims` checks that it does go with another object.
        || change.reason == Reason::Cascade
        || resource.replace_triggered_by.is_some()
        || options.replace.as_ref() == Some(&resource.address)
}

/// Checks that a change keeps an ignored password, and copies only a current one.
pub fn check_password(
    change: &ResourceChange,
    plan: &Plan,
    project: &Project,
    inventory: &Inventory,
    world: &World,
) -> Checked {
    let (address, planned) = (&change.address, change.after.attribute("password"));
    let actual = |locator: &Locator| {
        Some(
            world
                .cloud
                .objects
                .get(locator)?
                .value
                .attribute("password"),
        )
    };
    match project
        .claimant(address)
        .map(|(_, resource)| resource.password)
    {
        Some(Password::Ignored) if change.action == Action::Update => {
            let kept = Locator::of(&change.before).as_ref().and_then(actual);
            Invariant::IgnoredValuesAreKept.require(kept.is_none_or(|kept| kept == planned), || {
                format!("the password of {address} is overwritten")
            })
        }
        Some(Password::CopyOf(source))
            if change.action != Action::NoOp && planned.as_str().is_some() =>
        {
            let is_planned = plan
                .document
                .changes
                .iter()
                .any(|other| other.address == project.resources[&source].address);
            let Some(source) = inventory.locate(project, source).filter(|_| !is_planned) else {
                return Ok(());
            };
            let Some(actual) = actual(&source).filter(|actual| *actual != planned) else {
                return Ok(());
            };
            let message = format!(
                "{address} gets the password {} instead of {}",
                planned.show(),
                actual.show()
            );
            Err(Invariant::ChangesUseCurrentValues.violated(message))
        }
        _ => Ok(()),
    }
}

/// Checks an object that an apply has removed. `applied` is the state when the apply began.
pub fn check_removal(
    removal: &Removal,
    shown: &[ResourceChange],
    warnings: &[Diagnostic],
    project: &Project,
    applied: &Inventory,
    tells_account: bool,
) -> Checked {
    let Removal {
        locator,
        object,
        cause,
    } = removal;
    let was_shown = shown
        .iter()
        .any(|change| deletes(change) && Locator::of(&change.before).as_ref() == Some(locator));
    // A deletion that was sent to the object itself has been checked as a write.
    if was_shown
        || *cause == Cause::Deleted
        || !object.kind.holds_data()
        || object.owner != Owner::Pravo
    {
        return Ok(());
    }
    let Some(entry) = applied.entries_of(locator).next() else {
        return Ok(());
    };
    // The way to it may lead through an object that pravo does not know, after a kill or a restore.
    let has_unknown_parent = object
        .value
        .attribute("parent")
        .as_str()
        .is_some_and(|parent| entry.value.attribute("parent").as_str() != Some(parent));
    if has_unknown_parent || applied.entries.iter().any(|entry| entry.is_uncertain) {
        return Ok(());
    }
    // Nothing shows that two addresses lead to one server.
    if project
        .instances
        .values()
        .any(|instance| instance.aim == Aim::HomeByAnotherEndpoint)
    {
        return Ok(());
    }
    // Neither does anything show that two logins lead to one account, unless the provider tells.
    let uses_profile = |instance: &Instance| instance.login == Login::Profile;
    let instances = || project.instances.values();
    if !tells_account && instances().any(uses_profile) && !instances().all(uses_profile) {
        return Ok(());
    }
    let claimant = project
        .claimant(&entry.address)
        .map(|(_, resource)| resource);
    Invariant::NoDataIsLost.require(
        claimant.is_none_or(|resource| !resource.prevent_destroy)
            || entry.current.as_ref() != Some(locator),
        || {
            format!(
                "the data of {} is gone in spite of prevent_destroy",
                entry.address
            )
        },
    )?;
    let addresses = [
        &entry.address,
        claimant.map_or(&entry.address, |resource| &resource.address),
    ];
    let mut lines = warnings
        .iter()
        .filter(|warning| warning.code == "plan.cascade")
        .flat_map(|warning| warning.detail.lines());
    let was_named = lines.any(|line| {
        addresses
            .iter()
            .any(|address| line.starts_with(&format!("{address} ")))
    });
    Invariant::NoDataIsLost.require(was_named, || {
        format!(
            "the data of {} is gone, but no plan showed its deletion",
            entry.address
        )
    })
}

/// Checks that an apply gives no Kubernetes object a second record, since removing either would
/// delete it.
pub fn check_new_records(before: &Inventory, after: &Inventory) -> Checked {
    let manifests = after
        .entries
        .iter()
        .filter(|entry| entry.kind == Type::Manifest);
    for locator in manifests.flat_map(|entry| &entry.current) {
        if after.claims(&locator.id) > before.claims(&locator.id).max(1) {
            return Err(
                Invariant::NoDataIsLost.violated(format!("{locator} has got a second record"))
            );
        }
    }
    Ok(())
}
