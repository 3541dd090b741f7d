//! A plan obeys the specification and the command line.

use pravo_engine::Plan;
use pravo_model::Address;
use pravo_model::plan::{Action, Reason, ResourceChange};

use super::{Checked, Invariant, deletes};
use crate::history::Options;
use crate::project::{Project, Resource};

/// Checks the plan of any round.
pub fn check_plan(plan: &Plan, round: usize, project: &Project, options: &Options) -> Checked {
    for change in &plan.document.changes {
        let address = &change.address;
        let is_invented = change.action == Action::Update
            && (change.before == change.after || change.after.attribute("id").is_unknown());
        Invariant::NoUpdateIsInvented.require(!is_invented, || {
            format!("{address} is shown with an update that its provider never planned")
        })?;

        let limit = |holds: bool, what: &str| {
            Invariant::PlansObeyTheirLimits
                .require(holds, || format!("round {round}: {address} {what}"))
        };
        check_protection(change, project)?;
        limit(
            options.exclude.as_ref() != Some(address) || change.action == Action::NoOp,
            "is changed in spite of --exclude",
        )?;
        limit(
            change.action != Action::Delete || !project.protected_without_body.contains(address),
            "is deleted although its code still has prevent_destroy",
        )?;
        let is_forgotten = project.forgotten.contains(address);
        limit(
            !(is_forgotten && deletes(change)),
            "is deleted instead of forgotten",
        )?;
        limit(
            is_forgotten || change.action != Action::Forget,
            "is forgotten unasked",
        )?;
        limit(
            !options.destroy || !matches!(change.action, Action::Create | Action::Update),
            "is made by a destroy",
        )?;
    }
    project
        .present_resources()
        .try_for_each(|(_, resource)| check_trigger(plan, project, resource))
}

pub fn check_protection(change: &ResourceChange, project: &Project) -> Checked {
    let is_protected = project
        .claimant(&change.address)
        .is_some_and(|(_, resource)| resource.prevent_destroy);
    Invariant::PlansObeyTheirLimits.require(
        !(is_protected && deletes(change) && change.deposed.is_none()),
        || format!("{} is deleted in spite of prevent_destroy", change.address),
    )
}

/// Checks the changes of all rounds of one apply together.
pub fn check_rounds(shown: &[ResourceChange]) -> Checked {
    let requested = shown
        .iter()
        .filter(|change| change.reason == Reason::Requested && change.action.is_replace())
        .count();
    Invariant::PlansObeyTheirLimits.require(requested <= 1, || {
        "--replace acts more than once".to_owned()
    })
}

fn check_trigger(plan: &Plan, project: &Project, resource: &Resource) -> Checked {
    let action = |address: &Address| {
        plan.document
            .changes
            .iter()
            .find(|change| change.address == *address && change.deposed.is_none())
    };
    let source = resource
        .replace_triggered_by
        .and_then(|source| action(&project.resources[&source].address));
    let is_triggered =
        source.is_some_and(|source| source.action == Action::Update || source.action.is_replace());
    let is_updated =
        action(&resource.address).is_some_and(|change| change.action == Action::Update);
    Invariant::PlansObeyTheirLimits.require(!(is_triggered && is_updated), || {
        format!(
            "{} is updated in spite of replace_triggered_by",
            resource.address
        )
    })
}
