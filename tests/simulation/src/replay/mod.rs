//! Plays a history, step by step, and checks what must hold between the steps.

mod by_hand;
mod change_of_mind;
pub mod commands;
mod operator;
mod rare_commands;
mod remedies;
mod review;
mod saved_plans;
mod synced;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};

use pravo_engine::{Failure, Plan, Refresh};
use pravo_model::specification::Kind;

use self::commands::{Machine, Outcome};
use self::review::Command;
use self::saved_plans::SavedPlan;
use crate::cloud::types::Type;
use crate::history::{Conditions, History, Options, Person, Step};
use crate::invariants::state::differences;
use crate::invariants::{Checked, Invariant, Violation};
use crate::log::{Detail, describe};
use crate::project::edits::{Edit, Setting};
use crate::project::{Link, Project};
use crate::store::{Backup, Disk, Storage};
use crate::world::{Counts, Process, Shared};

/// The result of a history.
pub struct Report {
    pub violation: Option<Violation>,
    pub counts: Counts,
    /// Empty unless it was requested.
    pub log: Vec<String>,
}

pub fn replay(history: &History, storage: Storage, detail: Detail) -> Report {
    replay_on(history, storage, storage.new_disk(), detail)
}

/// `storage` is for the further stores that a history creates.
pub fn replay_on(
    history: &History,
    storage: Storage,
    disk: Box<dyn Disk>,
    detail: Detail,
) -> Report {
    let world = Shared::new(history, detail);
    let machine = Machine::new(world.clone(), disk, history.parallelism);
    let mut replay = Replay {
        machine,
        storage,
        project: Project::new(history.profile),
        saved: BTreeMap::new(),
        backup: None,
        passwords_set: 0,
        drifted: false,
        is_confirmed: false,
        pending: Pending::FirstApply,
    };
    let played = catch_unwind(AssertUnwindSafe(|| {
        history.steps.iter().try_for_each(|step| replay.step(step))
    }));
    let violation = played
        .unwrap_or_else(|_| Err(Invariant::NothingPanicsOrHangs.violated("something panicked")))
        .err();
    let mut world = world.lock();
    Report {
        violation,
        counts: std::mem::take(&mut world.counts),
        log: std::mem::take(&mut world.lines),
    }
}

/// What the next apply has to deal with.
#[derive(Clone, Copy, PartialEq)]
pub enum Pending {
    FirstApply,
    AtMostRotation,
    Anything,
}

pub struct Replay {
    pub machine: Machine,
    storage: Storage,
    pub project: Project,
    saved: BTreeMap<Person, SavedPlan>,
    /// The last backup, with the project and the value of `drifted` at that time.
    backup: Option<(Backup, Project, bool)>,
    passwords_set: u32,
    /// Whether the cloud may have been changed from outside since everything was last read.
    pub drifted: bool,
    /// Whether "No changes" has been verified, and nothing has happened since.
    pub is_confirmed: bool,
    pub pending: Pending,
}

/// Whether a plan says "No changes".
pub fn is_quiet(plan: &Plan) -> bool {
    plan.is_empty() && plan.blocked.is_empty() && plan.document.held_back.is_empty()
}

impl Replay {
    fn step(&mut self, step: &Step) -> Checked {
        self.machine
            .world
            .lock()
            .log(|| describe::step(step, &self.project));
        self.is_confirmed = false;
        if matches!(step, Step::Drift { .. } | Step::SetPassword(_)) {
            self.machine.world.lock().changes_by_hand += 1;
        }
        match step {
            Step::Edit(edit) => self.edit(edit),
            Step::RotateTokens => self.rotate_tokens(),
            Step::Drift { position, deletes } => self.drift(*position, *deletes),
            Step::Apply(options, conditions) => self.apply(options, conditions)?,
            Step::SavePlan(person, branch, options) => {
                self.save_plan(*person, branch.as_ref(), options)?
            }
            Step::ApplySavedPlan(person, conditions) => {
                self.apply_saved_plan(*person, conditions)?;
            }
            Step::Race(edits, refresh) => self.race(edits, *refresh)?,
            Step::CreateByHand { resource, imports } => self.create_by_hand(*resource, *imports),
            Step::SetPassword(resource) => self.set_password(*resource),
            Step::Import(resource, conditions) => self.import(*resource, conditions)?,
            Step::Taint(resource) => self.taint(*resource),
            Step::RefreshOnly(conditions) => self.refresh_only(conditions)?,
            Step::ChangeAlarm(edit) => self.change_alarm(edit)?,
            Step::ChangeOfMind(resource) => self.change_mind(*resource)?,
            Step::Undo(count, conditions) => self.undo(*count, conditions)?,
            Step::ApplyWithTerraform(options) => self.apply_with_terraform(options)?,
            Step::StartSyncing => self.start_syncing()?,
            Step::ComparePlans => self.compare_plans()?,
            Step::BackUp => self.back_up(),
            Step::Restore => self.restore(),
            Step::Converge => self.converge()?,
            Step::TearDown => self.tear_down()?,
        }
        Ok(())
    }

    pub fn count(&self, event: &'static str) {
        self.machine.world.lock().count(event);
    }

    fn edit(&mut self, edit: &Edit) {
        if !self.project.edit(edit) {
            return self
                .machine
                .world
                .lock()
                .log(|| "  (not possible)".to_owned());
        }
        self.count("edits");
        let is_key = |id| self.project.resources[id].kind == Type::Key;
        let rotates_key = matches!(edit, Edit::Set(id, Setting::Size(_)) if is_key(id));
        if self.pending == Pending::AtMostRotation && !rotates_key {
            self.pending = Pending::Anything;
        }
    }

    fn rotate_tokens(&mut self) {
        self.count("rotations of tokens");
        self.project.generation += 1;
        self.machine.world.lock().cloud.generation += 1;
    }

    /// Starts a run of pravo, and plans. A "No changes" is verified.
    pub fn plan(
        &mut self,
        options: &Options,
        conditions: &Conditions,
    ) -> Checked<Result<Plan, Failure>> {
        self.correct_undetectable_aims();
        self.machine.world.lock().process = Process::new(&conditions.troubles, conditions.pace);
        let planned = self.machine.plan(Command::new(&self.project, options))?;
        if options.is_whole()
            && !self.drifted
            && !self.is_confirmed
            && planned.as_ref().is_ok_and(is_quiet)
        {
            self.check_no_changes(options)?;
            self.is_confirmed = !self.drifted;
        }
        Ok(planned)
    }

    fn check_no_changes(&mut self, options: &Options) -> Checked {
        self.count("\"No changes\" put to the test");
        let Machine {
            world, inventory, ..
        } = &self.machine;
        let differences = differences(&self.project, inventory, &world.lock().cloud);
        differences.into_iter().next().map_or(Ok(()), Err)?;
        let process =
            std::mem::replace(&mut self.machine.world.lock().process, Process::new(&[], 0));
        let refreshed = self.machine.plan(Command::new(
            &self.project,
            &Options {
                refresh: Refresh::All,
                replace: None,
                ..options.clone()
            },
        ))?;
        self.machine.world.lock().process = process;
        let message = || "the plan says \"No changes\", but -refresh=all does not".to_owned();
        Invariant::NoChangesIsTrue.require(refreshed.as_ref().is_ok_and(is_quiet), message)
    }

    /// Nothing else is pending, so the plan and the apply have no reason to say or read anything more.
    fn change_alarm(&mut self, edit: &Edit) -> Checked {
        let (Edit::Remove(id) | Edit::Set(id, _) | Edit::Add(id, _)) = edit else {
            return Ok(());
        };
        let old = self.project.resources.get(id).cloned();
        let options = Options::default();
        // An entry of `$forget` that has never had a record may be a typo, which deserves a warning.
        let is_settled = self.pending == Pending::AtMostRotation
            && self.project.forgotten.is_empty()
            && self
                .plan(&options, &Conditions::default())?
                .is_ok_and(|plan| is_quiet(&plan) && plan.document.warnings.is_empty());
        if !is_settled || old.is_some_and(|old| old.prevent_destroy) || !self.project.edit(edit) {
            return Ok(());
        }
        self.count("harmless changes");
        self.pending = Pending::Anything;
        let alarm =
            |what: String| Invariant::NoFalseAlarm.violated(format!("a harmless change {what}"));
        let plan = self.plan(&options, &Conditions::default())?;
        let plan = plan.map_err(|failure| alarm(describe::failure(&failure)))?;
        self.machine.world.lock().process.read.clear();
        self.carry_out(&options, &plan)?;
        let world = self.machine.world.lock();
        if let Some(warning) = world.process.warnings.first() {
            return Err(alarm(format!("gets the warning {:?}", warning.summary)));
        }
        Invariant::NothingUnrelatedIsRead.require(world.process.read.is_empty(), || {
            format!(
                "the apply of a harmless change reads {:?}",
                world.process.read
            )
        })
    }

    fn apply(&mut self, options: &Options, conditions: &Conditions) -> Checked {
        let Ok(plan) = self.plan(options, conditions)? else {
            self.count("refused plans");
            return Ok(());
        };
        let pending = std::mem::replace(&mut self.pending, Pending::Anything);
        if is_quiet(&plan) && !plan.records_something() {
            return Ok(());
        }
        let outcome = self.carry_out(options, &plan)?;
        let is_done = self
            .plan(&Options::default(), &Conditions::default())?
            .as_ref()
            .is_ok_and(is_quiet);
        if *options == Options::default() && conditions.troubles.is_empty() {
            self.check_undisturbed_apply(pending, &outcome, is_done)?;
        }
        Ok(())
    }

    pub fn carry_out(&mut self, options: &Options, plan: &Plan) -> Checked<Outcome> {
        self.is_confirmed &= plan.is_empty();
        self.machine
            .apply(Command::new(&self.project, options), plan)
    }

    fn check_undisturbed_apply(
        &self,
        pending: Pending,
        outcome: &Outcome,
        is_done: bool,
    ) -> Checked {
        if pending == Pending::AtMostRotation {
            self.count("applies with nothing but a rotation to do");
            let other = outcome.shown.iter().find(|change| {
                change.kind == Kind::Resource && change.type_name != Type::Key.name()
            });
            other.map_or(Ok(()), |other| {
                Err(Invariant::RotationChangesNothingElse
                    .violated(format!("{} is changed", other.address)))
            })?;
        }
        // Without a dependency, a child may be created before its parent.
        let may_race = self
            .project
            .present_resources()
            .any(|(_, resource)| matches!(resource.parent, Some((_, Link::Literal))));
        let must_complete =
            pending == Pending::AtMostRotation || pending == Pending::FirstApply && !may_race;
        Invariant::OneApplyIsEnough.require(outcome.is_complete() || !must_complete, || {
            "the apply is incomplete for no reason".to_owned()
        })?;
        Invariant::OneApplyIsEnough.require(
            is_done || outcome.has_warned || !outcome.is_complete() || self.drifted,
            || "a complete apply has left work".to_owned(),
        )
    }

    fn undo(&mut self, count: usize, conditions: &Conditions) -> Checked {
        let Some(checkpoint) = self.machine.checkpoints.iter().nth_back(count - 1).cloned() else {
            return Ok(());
        };
        self.machine.world.lock().process = Process::new(&[], conditions.pace);
        self.machine.check_exclusions(&self.project, &checkpoint)?;
        self.machine.world.lock().process = Process::new(&conditions.troubles, conditions.pace);
        self.pending = Pending::Anything;
        self.machine.undo(&self.project, &checkpoint)
    }

    fn back_up(&mut self) {
        self.backup = self
            .machine
            .back_up()
            .map(|backup| (backup, self.project.clone(), self.drifted));
    }

    fn restore(&mut self) {
        let Some((backup, checkout, had_drifted)) = self.backup.take() else {
            return;
        };
        self.count("restored backups");
        self.machine.restore(backup);
        self.project = checkout;
        self.drifted |= had_drifted;
        self.pending = Pending::Anything;
        // They would be refused before they reach the engine.
        self.saved.clear();
    }
}
