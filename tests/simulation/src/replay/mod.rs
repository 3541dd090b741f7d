//! Plays a history, step by step, and checks what must hold between the steps.

pub mod commands;
mod operator;
mod remedies;

use std::panic::{AssertUnwindSafe, catch_unwind};

use pravo_engine::{Failure, Plan, Refresh};
use pravo_model::specification::Kind;

use crate::cloud::{Locator, Owner, with};
use crate::describe;
use crate::history::{Conditions, History, Options, Step, Trouble};
use crate::invariants::{Checked, Invariant, Violation, check_as_specified};
use crate::project::edits::{Edit, Setting};
use crate::project::{Link, Project};
use crate::provider::schema::Type;
use crate::replay::commands::{Machine, Outcome};
use crate::store::Storage;
use crate::world::{Counts, Process, Shared};

/// The result of a history.
pub struct Report {
    pub violation: Option<Violation>,
    pub counts: Counts,
    /// Empty unless it was requested.
    pub log: Vec<String>,
}

pub fn replay(history: &History, storage: Storage, logs: bool) -> Report {
    let world = Shared::new(history.tells_account, logs);
    let machine = Machine::new(world.clone(), storage.new_disk(), history.parallelism);
    let mut replay = Replay {
        machine,
        project: Project::default(),
        saved: None,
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
        log: world.lines.take().unwrap_or_default(),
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
    pub project: Project,
    /// A plan file, with its checkout and its command line.
    saved: Option<(Vec<u8>, Project, Options)>,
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
        match step {
            Step::Edit(edit) => self.edit(edit),
            Step::RotateTokens => self.rotate_tokens(),
            Step::Drift { position, deletes } => self.drift(*position, *deletes),
            Step::Apply(options, conditions) => self.apply(options, conditions)?,
            Step::SavePlan(options) => self.save_plan(options)?,
            Step::ApplySavedPlan(conditions) => self.apply_saved_plan(conditions)?,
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
        let rotates_key = matches!(edit, Edit::Set(id, Setting::Size(_)) if self.project.resources[id].kind == Type::Key);
        if self.pending == Pending::AtMostRotation && !rotates_key {
            self.pending = Pending::Anything;
        }
    }

    fn rotate_tokens(&mut self) {
        self.count("rotations of tokens");
        self.project.generation += 1;
        self.machine.world.lock().cloud.generation += 1;
    }

    fn drift(&mut self, position: usize, deletes: bool) {
        let mut world = self.machine.world.lock();
        let managed = world.cloud.objects.iter().filter(|(_, object)| {
            object.owner == Owner::Pravo && !object.kind.configures_providers()
        });
        let managed: Vec<Locator> = managed.map(|(locator, _)| locator.clone()).collect();
        let Some(locator) = managed.iter().cycle().nth(position) else {
            return;
        };
        world.count("outside changes");
        world.log(|| {
            format!(
                "  {locator} is {}",
                if deletes { "deleted" } else { "changed" }
            )
        });
        if deletes {
            world.cloud.delete(locator);
        } else {
            world
                .cloud
                .objects
                .entry(locator.clone())
                .and_modify(|object| object.value = with(&object.value, "note", "meddled"));
        }
        (self.drifted, self.pending) = (true, Pending::Anything);
    }

    /// Starts a run of pravo, and plans. A "No changes" is verified.
    pub fn plan(
        &mut self,
        options: &Options,
        conditions: &Conditions,
    ) -> Checked<Result<Plan, Failure>> {
        self.correct_undetectable_aims();
        self.machine.world.lock().process = Process::new(&conditions.troubles, conditions.pace);
        let planned = self.machine.plan(&self.project, options)?;
        if options.is_whole()
            && !self.drifted
            && !self.is_confirmed
            && planned.as_ref().is_ok_and(is_quiet)
        {
            self.check_no_changes(options)?;
            self.is_confirmed = true;
        }
        Ok(planned)
    }

    fn check_no_changes(&mut self, options: &Options) -> Checked {
        self.count("\"No changes\" put to the test");
        check_as_specified(
            &self.project,
            &self.machine.inventory,
            &self.machine.world.lock().cloud,
        )?;
        // Another account's token shows only once the provider is started, and a plan without
        // changes does not start it.
        if self
            .project
            .present_instances()
            .any(|(_, instance)| instance.is_astray_by_token())
        {
            return Ok(());
        }
        let process =
            std::mem::replace(&mut self.machine.world.lock().process, Process::new(&[], 0));
        let refreshed = self.machine.plan(
            &self.project,
            &Options {
                refresh: Refresh::All,
                replace: None,
                ..options.clone()
            },
        )?;
        self.machine.world.lock().process = process;
        let message = || "the plan says \"No changes\", but -refresh=all does not".to_owned();
        Invariant::NoChangesIsTrue.require(refreshed.as_ref().is_ok_and(is_quiet), message)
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
        self.machine.apply(&self.project, options, plan)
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
        Invariant::OneApplyIsEnough
            .require(is_done || !outcome.is_complete() || self.drifted, || {
                "a complete apply has left work".to_owned()
            })
    }

    fn save_plan(&mut self, options: &Options) -> Checked {
        let plan = self.plan(options, &Conditions::default())?.ok();
        self.saved = plan.map(|plan| {
            (
                plan.encode().expect("a plan can be saved"),
                self.project.clone(),
                options.clone(),
            )
        });
        Ok(())
    }

    fn apply_saved_plan(&mut self, conditions: &Conditions) -> Checked {
        let Some((file, checkout, options)) = self.saved.take() else {
            return Ok(());
        };
        let troubles = [&conditions.troubles[..], &[Trouble::DeclineFurtherRounds]].concat();
        self.machine.world.lock().process = Process::new(&troubles, conditions.pace);
        self.pending = Pending::Anything;
        let outcome = self.machine.apply(
            &checkout,
            &options,
            &Plan::decode(&file).expect("a saved plan can be read"),
        )?;
        self.count(if matches!(outcome.result, Some(Err(_))) {
            "saved plans refused"
        } else {
            "saved plans applied"
        });
        self.plan(&Options::default(), &Conditions::default())
            .map(drop)
    }
}
