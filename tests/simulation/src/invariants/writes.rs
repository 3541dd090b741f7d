//! Every write was approved, and goes to a place of the project.

use std::fmt;

use pravo_engine::Plan;
use pravo_model::Address;
use pravo_model::plan::Action;

use super::{Invariant, deletes};
use crate::cloud::{Locator, is_foreign};
use crate::provider::schema::Profile;
use crate::world::World;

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

impl World {
    /// Allows each write that a plan shows, once.
    pub fn approve(&mut self, plan: &Plan) {
        self.process.approved.clear();
        self.process
            .warnings
            .extend_from_slice(&plan.document.warnings);
        self.attempted.extend(
            plan.document
                .changes
                .iter()
                .filter(|change| change.action == Action::Update || deletes(change))
                .cloned(),
        );
        for change in &plan.document.changes {
            let old = Locator::of(&change.before);
            let create = (change.action == Action::Create || change.action.is_replace())
                .then(|| Write::Create(change.address.clone()));
            let is_marked = change.action == Action::NoOp
                && change.import.is_some()
                && self.profile == Profile::Kubernetes;
            let update = old
                .clone()
                .filter(|_| change.action == Action::Update || is_marked)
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
        self.report(checked);
    }
}
