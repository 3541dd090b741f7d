//! The state accounts for the cloud, and "No changes" means that the cloud is as specified.

use std::collections::BTreeSet;

use pravo_model::plan::{Action, ResourceChange};
use pravo_model::{Address, Value};

use super::{Checked, Invariant, Violation};
use crate::cloud::{Cloud, Locator, Owner, SECRET, hidden_password};
use crate::log::transcript::Show as _;
use crate::project::{Id, Password, Project};
use crate::store::inventory::Inventory;

/// Checks the state after a command, and notes which objects it now refers to.
pub fn check_state(
    project: &Project,
    inventory: &Inventory,
    shown: &[ResourceChange],
    cloud: &mut Cloud,
) -> Checked {
    let is_forgotten = |locator: &Locator, owner: &Owner| {
        // A plan only warns that it drops an interrupted create.
        matches!(owner, Owner::Requested(address) if project.forgotten.contains(address))
            || shown.iter().any(|change| {
                change.action == Action::Forget
                    && Locator::of(&change.before).as_ref() == Some(locator)
            })
    };
    for (locator, object) in &mut cloud.objects {
        let is_accounted_for = match &mut object.owner {
            Owner::Stranger | Owner::Nobody => true,
            _ if inventory.names(locator) => {
                object.owner = Owner::Pravo;
                true
            }
            Owner::Operator => true,
            // Its address may have changed without a `$from`.
            Owner::Requested(_) if inventory.claims(&locator.id) > 0 => true,
            Owner::Requested(address) => {
                let is_doubted = |address: &Address| {
                    inventory
                        .entries
                        .iter()
                        .any(|entry| entry.is_uncertain && entry.address == *address)
                };
                if let Some((_, moved)) = project.claimant(address).filter(|_| !is_doubted(address))
                {
                    *address = moved.address.clone();
                }
                is_doubted(address)
            }
            Owner::Pravo => false,
        };
        if !is_accounted_for && is_forgotten(locator, &object.owner) {
            object.owner = Owner::Operator;
            continue;
        }
        Invariant::NoLivingObjectIsForgotten.require(is_accounted_for, || {
            format!("{locator} exists, but the state knows nothing of it")
        })?;
    }
    // Keys and data sources have their tokens among their own attributes.
    let is_in_records = ["literal", "session"]
        .iter()
        .any(|source| inventory.attributes.contains(&format!("{source}{SECRET}")));
    Invariant::NoProviderSecretIsStored.require(
        !is_in_records && !inventory.configurations.contains(SECRET),
        || "a token is in the state".to_owned(),
    )
}

/// Every way in which the cloud differs from the project.
pub fn differences(project: &Project, inventory: &Inventory, cloud: &Cloud) -> Vec<Violation> {
    let wrong = |what: String| {
        Invariant::NoChangesIsTrue.violated(format!("the plan says \"No changes\", but {what}"))
    };
    let (mut violations, mut wanted) = (Vec::new(), BTreeSet::new());
    for (id, resource) in project.present_resources() {
        let Some(locator) = inventory.locate(project, id) else {
            violations.push(wrong(format!("{} has no record", resource.address)));
            continue;
        };
        if let Some(difference) = difference(project, inventory, cloud, id) {
            violations.push(wrong(difference));
        }
        wanted.insert(locator);
    }
    let surplus = cloud.find(|locator, object| object.is_from_pravo() && !wanted.contains(locator) && !matches!(&object.owner, Owner::Requested(address) if project.forgotten.contains(address)));
    violations.extend(
        surplus
            .iter()
            .map(|locator| wrong(format!("{locator} is left over"))),
    );
    violations
}

fn difference(project: &Project, inventory: &Inventory, cloud: &Cloud, id: Id) -> Option<String> {
    let object_of = |id| cloud.objects.get(&inventory.locate(project, id)?);
    let resource = &project.resources[&id];
    let address = &resource.address;
    let Some(object) = object_of(id) else {
        return Some(format!("{address} does not exist"));
    };
    let password = match resource.password {
        Password::Unset => Some(Value::Null),
        Password::Ignored => None,
        Password::Hidden(number) => Some(hidden_password(number).into()),
        Password::CopyOf(source) => {
            object_of(source).map(|source| source.value.attribute("password").clone())
        }
    };
    inventory
        .specified(project, resource)
        .into_iter()
        .chain(password.map(|password| ("password", password)))
        .find_map(|(name, wanted)| {
            let found = object.value.attribute(name);
            (*found != wanted).then(|| {
                format!(
                    "{address}.{name} is {} instead of {}",
                    found.show(),
                    wanted.show()
                )
            })
        })
}
