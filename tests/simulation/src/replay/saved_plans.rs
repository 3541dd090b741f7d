//! Plans that are saved now and applied later, whatever has happened in between.

use pravo_engine::Plan;

use super::review::{Command, Origin};
use super::{Pending, Replay};
use crate::history::{Conditions, Options, Person, Trouble};
use crate::invariants::Checked;
use crate::project::Project;
use crate::project::edits::Edit;
use crate::store::inventory::Inventory;
use crate::world::Process;

/// A plan file, and what it was made from.
pub struct SavedPlan {
    file: Vec<u8>,
    checkout: Project,
    branch: Option<Edit>,
    options: Options,
    inventory: Inventory,
}

impl Replay {
    pub fn save_plan(
        &mut self,
        person: Person,
        branch: Option<&Edit>,
        options: &Options,
    ) -> Checked {
        let main = branch.map(|edit| {
            let main = self.project.clone();
            self.edit(edit);
            main
        });
        self.saved.remove(&person);
        if let Ok(plan) = self.plan(options, &Conditions::default())? {
            let saved = SavedPlan {
                file: plan.encode().expect("a plan can be saved"),
                checkout: self.project.clone(),
                branch: branch.cloned(),
                options: options.clone(),
                inventory: self.machine.inventory.clone(),
            };
            self.saved.insert(person, saved);
        }
        if let Some(main) = main {
            self.project = main;
        }
        Ok(())
    }

    pub fn apply_saved_plan(&mut self, person: Person, conditions: &Conditions) -> Checked {
        let Some(saved) = self.saved.remove(&person) else {
            return Ok(());
        };
        if let Some(edit) = &saved.branch {
            self.edit(edit);
        }
        let troubles = [&conditions.troubles[..], &[Trouble::DeclineFurtherRounds]].concat();
        self.machine.world.lock().process = Process::new(&troubles, conditions.pace);
        self.pending = Pending::Anything;
        let command = Command {
            project: &saved.checkout,
            options: &saved.options,
            origin: Origin::Saved(&saved.inventory),
        };
        let plan = Plan::decode(&saved.file).expect("a saved plan can be read");
        let outcome = self.machine.apply(command, &plan)?;
        self.count(if matches!(outcome.result, Some(Err(_))) {
            "saved plans refused"
        } else {
            "saved plans applied"
        });
        self.plan(&Options::default(), &Conditions::default())
            .map(drop)
    }
}
