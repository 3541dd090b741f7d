//! Which checks apply to a command, in its first round and in further ones.

use std::sync::Mutex;

use async_trait::async_trait;
use pravo_engine::{Plan, Reviewer, Undo};
use pravo_model::plan::ResourceChange;

use crate::history::{Options, Trouble};
use crate::invariants::data::{check_deletion, check_password};
use crate::invariants::plans::{check_plan, check_protection, check_rounds};
use crate::invariants::renames::check_rename;
use crate::invariants::targets::check_target;
use crate::invariants::undo::{Checkpoint, check_forgotten};
use crate::log::describe;
use crate::log::transcript::Show as _;
use crate::project::Project;
use crate::store::inventory::Inventory;
use crate::world::{Shared, World};

/// What the operator has asked for.
#[derive(Clone, Copy)]
pub struct Command<'a> {
    pub project: &'a Project,
    pub options: &'a Options,
    pub origin: Origin<'a>,
}

/// Where a plan comes from.
#[derive(Clone, Copy)]
pub enum Origin<'a> {
    Specification,
    /// A file that was made from this state.
    Saved(&'a Inventory),
    Undo(&'a Undo, &'a Checkpoint),
}

impl<'a> Command<'a> {
    pub fn new(project: &'a Project, options: &'a Options) -> Self {
        Self {
            project,
            options,
            origin: Origin::Specification,
        }
    }

    pub fn undo(self) -> Option<&'a Undo> {
        match self.origin {
            Origin::Undo(undo, _) => Some(undo),
            _ => None,
        }
    }

    /// The state that the first plan was made from.
    pub fn planned_from(self, present: &'a Inventory) -> &'a Inventory {
        match self.origin {
            Origin::Saved(inventory) => inventory,
            _ => present,
        }
    }

    /// `inventory` is the state before the first round.
    pub fn check(self, plan: &Plan, round: usize, inventory: &Inventory, world: &mut World) {
        let Self {
            project,
            options,
            origin,
        } = self;
        if let Origin::Undo(undo, checkpoint) = origin {
            if round == 1 {
                for (address, _) in &undo.departures.forget {
                    world.report(check_forgotten(address, &plan.document.changes));
                }
            }
            for change in &plan.document.changes {
                world.report(check_protection(change, project));
                world.report(checkpoint.check_change(change, inventory, world));
            }
            return;
        }
        world.report(check_plan(plan, round, project, options));
        let planned = self.planned_from(inventory);
        for change in &plan.document.changes {
            world.report(check_deletion(change, plan, project, options, inventory));
            world.report(check_rename(change, plan, project, options, planned));
            world.report(check_target(change, project, options, planned));
            if round == 1 {
                world.report(check_password(change, plan, project, inventory, world));
            }
        }
    }
}

/// The operator who reviews the plans of further rounds.
pub struct Review<'a> {
    pub world: &'a Shared,
    pub command: Command<'a>,
    pub inventory: &'a Inventory,
    pub shown: Mutex<Vec<ResourceChange>>,
}

#[async_trait]
impl Reviewer for Review<'_> {
    async fn approve(&self, round: usize, plan: &Plan) -> bool {
        let mut world = self.world.lock();
        world.log(|| format!("  round {round}: {}", describe::plan(plan)));
        world.trace(|| plan.show());
        if self
            .command
            .undo()
            .is_some_and(|undo| undo.review(&mut plan.clone()).is_err())
        {
            return false;
        }
        self.command.check(plan, round, self.inventory, &mut world);
        if world.process.has(Trouble::DeclineFurtherRounds) {
            world.note("further rounds declined");
            return false;
        }
        world.count("further rounds approved");
        world.approve(plan);
        let mut shown = self.shown.lock().unwrap();
        shown.extend_from_slice(&plan.document.changes);
        world.report(check_rounds(&shown));
        true
    }
}
