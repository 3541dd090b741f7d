//! Plans that are saved now and applied later, whatever has happened in between.

use pravo_engine::{Plan, Refresh};

use super::commands::Outcome;
use super::review::{Command, Origin};
use super::{Pending, Replay, is_quiet};
use crate::cloud::types::Type;
use crate::history::{Conditions, Options, Person, Trouble};
use crate::invariants::colleagues::OtherRuns;
use crate::invariants::undo::Checkpoint;
use crate::invariants::{Checked, Invariant, deletes};
use crate::log::describe;
use crate::project::Project;
use crate::project::edits::Edit;
use crate::world::Process;

/// A plan file, and what it was made from.
pub struct SavedPlan {
    file: Vec<u8>,
    destroys: bool,
    checkout: Project,
    branch: Option<Edit>,
    options: Options,
    checkpoint: Checkpoint,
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
                destroys: plan.document.changes.iter().any(deletes),
                checkout: self.project.clone(),
                branch: branch.cloned(),
                options: options.clone(),
                checkpoint: Checkpoint::new(&self.machine.world.lock(), &self.machine.inventory),
            };
            self.saved.insert(person, saved);
        }
        if let Some(main) = main {
            self.project = main;
        }
        Ok(())
    }

    /// Two people plan their edits at the same time, and apply them one after the other.
    pub fn race(&mut self, edits: &[Edit; 2], refresh: Refresh) -> Checked {
        let options = Options {
            refresh,
            ..Options::default()
        };
        let is_settled = self.pending == Pending::AtMostRotation
            && self
                .plan(&options, &Conditions::default())?
                .is_ok_and(|plan| is_quiet(&plan));
        let alarms = edits.each_ref().map(|edit| {
            let (Edit::Remove(id) | Edit::Set(id, _) | Edit::Add(id, _)) = edit else {
                return None;
            };
            let kind = match edit {
                Edit::Add(_, resource) => resource.kind,
                _ => self.project.resources.get(id)?.kind,
            };
            (kind == Type::Alarm).then_some(*id)
        });
        let are_unrelated =
            is_settled && matches!(alarms, [Some(one), Some(other)] if one != other);
        let people = [Person::Alice, Person::Bob];
        for (person, edit) in people.into_iter().zip(edits) {
            self.save_plan(person, Some(edit), &options)?;
        }
        // After other code, only a plan that destroys nothing stays valid.
        let are_unrelated = are_unrelated && self.saved.values().all(|saved| !saved.destroys);
        for person in people {
            let outcome = self.apply_saved_plan(person, &Conditions::default())?;
            if let Some(outcome) = outcome.filter(|_| are_unrelated) {
                self.count("plans for unrelated objects");
                Invariant::UnrelatedPlansStayValid
                    .require(outcome.is_complete(), || describe::outcome(&outcome))?;
            }
        }
        Ok(())
    }

    /// Returns `None` if the person has no plan.
    pub fn apply_saved_plan(
        &mut self,
        person: Person,
        conditions: &Conditions,
    ) -> Checked<Option<Outcome>> {
        let Some(saved) = self.saved.remove(&person) else {
            return Ok(None);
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
            origin: Origin::Saved(&saved.checkpoint.inventory),
        };
        let plan = Plan::decode(&saved.file).expect("a saved plan can be read");
        let others = OtherRuns {
            before: &saved.checkpoint.inventory,
            after: self.machine.inventory.clone(),
            written: saved
                .checkpoint
                .written_since(&self.machine.world.lock())
                .to_vec(),
        };
        let outcome = self.machine.apply(command, &plan)?;
        if matches!(outcome.result, Some(Err(_))) {
            self.count("saved plans refused");
        } else {
            self.count("saved plans applied");
            if !others.written.is_empty() {
                self.count("saved plans applied after other changes");
            }
            others.check(
                &plan,
                &self.machine.inventory,
                &self.machine.world.lock().cloud,
            )?;
        }
        drop(self.plan(&Options::default(), &Conditions::default())?);
        Ok(Some(outcome))
    }
}
