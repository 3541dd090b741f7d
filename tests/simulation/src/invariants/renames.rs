//! An object whose type declares its identity survives a rename that names no old address.

use pravo_engine::Plan;
use pravo_model::plan::{Action, ResourceChange};

use super::{Checked, Invariant};
use crate::cloud::Locator;
use crate::cloud::types::Type;
use crate::history::Options;
use crate::project::{Project, instance_address};
use crate::store::inventory::Inventory;

/// Checks that a plan does not delete an object only to create it again at another address, through
/// the same provider instance.
pub fn check_rename(
    change: &ResourceChange,
    plan: &Plan,
    project: &Project,
    options: &Options,
    inventory: &Inventory,
) -> Checked {
    let is_replaced = options.replace.as_ref() == Some(&change.address);
    let Some(locator) = Locator::of(&change.before) else {
        return Ok(());
    };
    let kind = Type::named(&change.type_name);
    if change.action != Action::Delete || !kind.name_is_id() || is_replaced {
        return Ok(());
    }

    let recreates = |other: &&ResourceChange| {
        let Some((_, resource)) = project.claimant(&other.address) else {
            return false;
        };
        let mut records = inventory.entries_of(&locator);
        other.action == Action::Create
            && other.previous.is_none()
            && resource.kind == kind
            && project.object_id(resource).as_ref() == Some(&locator.id)
            && records.any(|record| record.instance == instance_address(resource.instance))
    };
    match plan.document.changes.iter().find(recreates) {
        None => Ok(()),
        Some(other) => Err(Invariant::NoDataIsLost.violated(format!(
            "{} deletes {locator}, which {} creates again",
            change.address, other.address
        ))),
    }
}
