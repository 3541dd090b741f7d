//! The invariants. The checks compare against the cloud and the project, and never reimplement the
//! engine's logic.

use std::fmt;

use pravo_engine::Plan;
use pravo_model::plan::{Action, Reason, ResourceChange};
use pravo_model::{Address, Value};

use crate::cloud::{Cloud, Locator, Owner, SECRET, is_foreign};
use crate::history::Options;
use crate::project::{Id, Note, Project, Resource};
use crate::provider::schema::DEFAULT_TIER;
use crate::store::inventory::Inventory;
use crate::world::World;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Invariant {
    NothingUnmanagedIsTouched,
    EveryWriteWasShown,
    NoLivingObjectIsForgotten,
    NoProviderSecretIsStored,
    NoChangesIsTrue,
    NoChangesStartsNoProvider,
    NoUpdateIsInvented,
    PlansObeyTheirLimits,
    RotationChangesNothingElse,
    OneApplyIsEnough,
    AppliesConverge,
    NothingPanicsOrHangs,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Violation {
    pub invariant: Invariant,
    pub message: String,
}

pub type Checked<T = ()> = Result<T, Violation>;

impl Invariant {
    pub fn violated(self, message: impl Into<String>) -> Violation {
        Violation {
            invariant: self,
            message: message.into(),
        }
    }

    pub fn require(self, holds: bool, message: impl FnOnce() -> String) -> Checked {
        if holds {
            Ok(())
        } else {
            Err(self.violated(message()))
        }
    }
}

/// A request that changes the cloud.
#[derive(Clone, Debug, PartialEq)]
pub enum Write {
    Create(Address),
    Update(Locator),
    Delete(Locator),
}

impl fmt::Display for Write {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Create(address) => write!(f, "create {address}"),
            Self::Update(locator) => write!(f, "update {locator}"),
            Self::Delete(locator) => write!(f, "delete {locator}"),
        }
    }
}

fn deletes(change: &ResourceChange) -> bool {
    change.action.is_replace() || matches!(change.action, Action::Delete | Action::DeleteDeposed)
}

impl World {
    /// Allows each write that a plan shows, once.
    pub fn approve(&mut self, plan: &Plan) {
        self.process.approved.clear();
        for change in &plan.document.changes {
            let old = Locator::of(&change.before);
            let create = (change.action == Action::Create || change.action.is_replace())
                .then(|| Write::Create(change.address.clone()));
            let update = old
                .clone()
                .filter(|_| change.action == Action::Update)
                .map(Write::Update);
            self.process.approved.extend(
                [
                    create,
                    update,
                    old.filter(|_| deletes(change)).map(Write::Delete),
                ]
                .into_iter()
                .flatten(),
            );
        }
    }

    fn is_same_write(&self, shown: &Write, sent: &Write) -> bool {
        match (shown, sent) {
            (Write::Delete(shown), Write::Delete(sent))
                if self.former_clusters.contains(&shown.place) =>
            {
                shown.id == sent.id
            }
            _ => shown == sent,
        }
    }

    /// Checks a write as it arrives at a place.
    pub fn check_write(&mut self, write: &Write, place: &str) {
        self.count("writes");
        self.log(|| {
            if let Write::Create(_) = write {
                format!("    {write} in {place}")
            } else {
                format!("    {write}")
            }
        });
        let position = self
            .process
            .approved
            .iter()
            .position(|approved| self.is_same_write(approved, write));
        let was_shown = position
            .map(|position| self.process.approved.swap_remove(position))
            .is_some();
        let checked = Invariant::NothingUnmanagedIsTouched
            .require(!is_foreign(place), || {
                format!("\"{write}\" was sent to {place}, which belongs to somebody else")
            })
            .and_then(|()| {
                Invariant::EveryWriteWasShown
                    .require(was_shown, || format!("no approved plan showed \"{write}\""))
            });
        self.violation = self.violation.take().or(checked.err());
    }
}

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
        let is_protected = project
            .claimant(address)
            .is_some_and(|(_, resource)| resource.prevent_destroy);
        limit(
            !(is_protected && deletes(change) && change.deposed.is_none()),
            "is deleted in spite of prevent_destroy",
        )?;
        limit(
            options.exclude.as_ref() != Some(address) || change.action == Action::NoOp,
            "is changed in spite of --exclude",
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

/// Checks the state after a command, and notes which objects it now refers to.
pub fn check_state(project: &Project, inventory: &Inventory, cloud: &mut Cloud) -> Checked {
    for (locator, object) in &mut cloud.objects {
        let is_accounted_for = match &mut object.owner {
            Owner::Stranger | Owner::Nobody => true,
            _ if inventory.names(locator) => {
                object.owner = Owner::Pravo;
                true
            }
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

/// Checks that the cloud holds the resources of the project, and nothing else of pravo's.
pub fn check_as_specified(project: &Project, inventory: &Inventory, cloud: &Cloud) -> Checked {
    let wrong = |what: String| {
        Invariant::NoChangesIsTrue.violated(format!("the plan says \"No changes\", but {what}"))
    };
    let locate = |id: Id| inventory.locate(project, id);
    let id_of = |id: Id| locate(id).map_or(Value::Null, |locator| locator.id.into());
    for (id, resource) in project.present_resources() {
        let address = &resource.address;
        let object = locate(id)
            .and_then(|locator| cloud.objects.get(&locator))
            .ok_or_else(|| wrong(format!("{address} does not exist")))?;
        let place = inventory
            .place(project, project.home(resource))
            .map_or(Value::Null, Value::from);
        let note = match resource.note {
            Note::Text(number) => number.to_string().into(),
            Note::IdOf(other) => id_of(other),
        };
        let parent = resource
            .parent
            .map_or(Value::Null, |(parent, _)| id_of(parent));
        let written = [
            ("name", resource.name.as_str().into()),
            ("size", Value::integer(resource.size)),
            ("tier", DEFAULT_TIER.into()),
        ];
        for (name, wanted) in
            written
                .into_iter()
                .chain([("place", place), ("note", note), ("parent", parent)])
        {
            let found = object.value.attribute(name);
            if *found != wanted {
                return Err(wrong(format!(
                    "{address}.{name} is {found:?} instead of {wanted:?}"
                )));
            }
        }
    }
    let is_wanted = |locator: &Locator| {
        project
            .present_resources()
            .any(|(id, _)| locate(id).as_ref() == Some(locator))
    };
    let surplus = cloud
        .objects
        .iter()
        .find(|(locator, object)| object.owner != Owner::Stranger && !is_wanted(locator));
    surplus.map_or(Ok(()), |(locator, _)| {
        Err(wrong(format!("{locator} is left over")))
    })
}
