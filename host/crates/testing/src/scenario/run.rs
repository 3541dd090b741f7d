//! Runs one script of a scenario: its steps with their checks, the destroy and the clean-up.

use std::path::{Path, PathBuf};

use pravo_diag::{Diagnostic, Flag, Subcommand, message};
use pravo_model::plan::PlanDocument;
use pravo_specification::test::StepResult;
use pravo_workspace::PlanOptions;
use pravo_workspace::scratch::{Access, Exchange};

use super::command::ScenarioCommand;
use super::deletions::Deletions;
use super::lost_values::ConfiguredAttributes;
use super::recordings::ScenarioRecordings;
use super::script::{IMPORTS, Scenario, Script, ScriptStep};
use super::working_copy::{COMPONENT, WorkingCopy};
use super::{CODE, Release, ScenarioError, ScenarioMode, ScenarioSuite};
use crate::clean_up;
use crate::definition::{StepCommand, StepDefinition, StepInputs};
use crate::execution::StepAttempt;
use crate::report::{Failure, locate};

pub(super) struct ScenarioRun<'a> {
    pub(super) suite: &'a ScenarioSuite<'a>,
    pub(super) scenario: &'a Scenario,
    pub(super) script: &'a Script,
    /// The release that this run starts with, if it tests an upgrade.
    earlier: Option<&'a Release>,
    pub(super) copy: WorkingCopy<'a>,
    pub(super) recordings: ScenarioRecordings,
    /// The results of the steps that have passed. Their number is the index of the current step.
    pub(super) results: Vec<StepResult>,
    /// The inputs of the latest step that has been applied.
    pub(super) applied_inputs: StepInputs,
    pub(super) configured: ConfiguredAttributes,
    pub(super) deletions: Vec<Deletions<'a>>,
    /// What the injected faults have revealed.
    pub(super) fault_findings: Vec<String>,
}

/// A command that has passed.
pub(super) struct FinishedCommand {
    result: StepResult,
    /// These may hold secrets.
    exchanges: Vec<Exchange>,
}

impl<'a> ScenarioRun<'a> {
    pub(super) fn new(
        suite: &'a ScenarioSuite<'a>,
        scenario: &'a Scenario,
        script: &'a Script,
        earlier: Option<&'a Release>,
    ) -> Result<Self, ScenarioError> {
        let release = earlier.unwrap_or(suite.current);
        let is_recording = suite.mode == ScenarioMode::Record;
        Ok(Self {
            suite,
            scenario,
            script,
            earlier,
            copy: WorkingCopy::new(suite.host, &scenario.directory, &scenario.name(), release)?,
            recordings: ScenarioRecordings::new(scenario.directory.clone(), is_recording),
            results: Vec::new(),
            applied_inputs: StepInputs::default(),
            configured: ConfiguredAttributes::default(),
            deletions: Vec::new(),
            fault_findings: Vec::new(),
        })
    }

    pub(super) fn is_recording(&self) -> bool {
        self.suite.mode == ScenarioMode::Record
    }

    pub(super) fn is_upgrade(&self) -> bool {
        self.earlier.is_some()
    }

    /// Whether any apply has begun, so that objects may exist.
    fn has_applied(&self) -> bool {
        !self.copy.durable.manifest().applied.is_empty()
    }

    /// Runs the steps that have not run yet, and then destroys the objects.
    pub(super) async fn run_steps(&mut self) -> Result<(), ScenarioError> {
        while let Some(step) = self.script.steps.get(self.results.len()) {
            self.run_step(step).await?;
        }
        if !self.has_applied() {
            return Ok(());
        }

        let destroy = ScriptStep {
            definition: StepDefinition::new(StepCommand::Destroy, self.applied_inputs.clone()),
            recorded_in: self.script.recorded_in.clone(),
            update: None,
            imports: Vec::new(),
        };
        self.run_step(&destroy).await
    }

    async fn run_step(&mut self, step: &ScriptStep) -> Result<(), ScenarioError> {
        let has_objects = !self.results.is_empty();
        let before = if step.update.is_some() || (self.is_recording() && has_objects) {
            Some(self.copy.fork()?)
        } else {
            None
        };

        let mut attempt = StepAttempt::default();
        let finished = self.run_step_command(step, &mut attempt).await;
        if !attempt.is_applied {
            // The objects are destroyed with the code that has created them, because the new code
            // may be broken.
            if let Some(before) = before {
                self.copy = before;
            }
            self.results.push(finished?.result);
            return Ok(());
        }

        let finished = finished?;
        if attempt.errors.is_empty()
            && let Some(plan) = &attempt.plan
        {
            if let Some(before) = before {
                self.note_deletions(plan.document(), before)?;
            }
            if step.definition.command == StepCommand::Apply {
                self.check_apply(step, plan.document(), finished.exchanges)
                    .await?;
            }
        }
        self.applied_inputs = step.definition.inputs.clone();
        self.results.push(finished.result);
        Ok(())
    }

    /// Puts the step's code in place, and runs the step's own command.
    async fn run_step_command(
        &mut self,
        step: &ScriptStep,
        attempt: &mut StepAttempt,
    ) -> Result<FinishedCommand, ScenarioError> {
        let definition = &step.definition;
        if let Some(update) = &step.update {
            self.copy.add_files(&self.scenario.directory.join(update))?;
        }

        let test = &self.script.test;
        if let Err(error) = self.copy.install(test, &definition.inputs).await {
            if definition.error.is_none() {
                return Err(self.failure_in(&step.recorded_in, "init", error.into()));
            }
            // The error may be the expected one, which the step's own command has to report. That
            // command needs the providers of the code that works, if there is such code.
            let _ = self.copy.install(test, &self.applied_inputs).await;
        }

        let command = ScenarioCommand::Step {
            definition,
            expectations: self.script.expectations(),
            options: Box::<PlanOptions>::default(),
        };
        let changes_objects = definition.command != StepCommand::Plan;
        if changes_objects && definition.error.is_none() {
            self.inject_faults(step, &command).await?;
        }
        let finished = self
            .run_command(None, &step.recorded_in, &command, attempt)
            .await?;
        if !attempt.errors.is_empty() {
            self.recordings.session.note_failure();
        }
        Ok(finished)
    }

    /// Checks that the plan after an apply is empty, that no update has lost a value, and that the
    /// step's objects can be imported.
    async fn check_apply(
        &mut self,
        step: &ScriptStep,
        plan: &PlanDocument,
        mut exchanges: Vec<Exchange>,
    ) -> Result<(), ScenarioError> {
        let second_plan = ScenarioCommand::SecondPlan(&step.definition.inputs);
        self.inject_faults(step, &second_plan).await?;
        let mut attempt = StepAttempt::default();
        let planned = self
            .run_command(None, &step.recorded_in, &second_plan, &mut attempt)
            .await?;

        exchanges.extend(planned.exchanges);
        self.check_computed_values(step, plan, &exchanges)?;
        for import in &step.imports {
            self.test_import(import, &step.definition.inputs).await?;
        }
        Ok(())
    }

    /// Runs a command with its recording in the directory `recorded_in`. It runs in `fork`, or else
    /// in the working copy.
    pub(super) async fn run_command(
        &mut self,
        fork: Option<&WorkingCopy<'_>>,
        recorded_in: &Path,
        command: &ScenarioCommand<'_>,
        attempt: &mut StepAttempt,
    ) -> Result<FinishedCommand, ScenarioError> {
        self.check_interrupt()?;
        let opened = self.recordings.open(recorded_in, command.name());
        let failure = |cause| self.failure_in(recorded_in, command.name(), cause);
        let open = opened.map_err(|error| failure(error.into()))?;

        let access = Access::Cassette(open.cassette.clone());
        let copy = fork.unwrap_or(&self.copy);
        let result = command.run(copy, access, &self.results, attempt).await;
        self.check_interrupt()?;
        let result = result.map_err(failure)?;
        open.check_writes("").map_err(failure)?;
        Ok(FinishedCommand {
            result,
            exchanges: open.cassette.exchanges(),
        })
    }

    fn check_interrupt(&self) -> Result<(), ScenarioError> {
        if self.suite.interrupt.level() == 0 {
            return Ok(());
        }
        let summary = format!("{} was interrupted", self.name(Path::new("")));
        Err(Diagnostic::error(CODE, summary).into())
    }

    /// Ends a run whose steps have had this `outcome`. After a real run without errors, the new
    /// recordings replace the old ones. After a real run with errors, the objects are cleaned up.
    pub(super) async fn finish(
        self,
        outcome: Result<(), ScenarioError>,
    ) -> Result<(), Vec<ScenarioError>> {
        match outcome {
            Ok(()) if self.is_recording() => {
                self.check_deletions().await?;
                let saved = self.recordings.session.save();
                saved.map_err(|error| vec![pravo_workspace::Error::from(error).into()])
            }
            Ok(()) => Ok(self.check_fault_findings()?),
            Err(error) if self.is_recording() => {
                let mut errors = vec![error];
                errors.extend(self.clean_up().await.err());
                Err(errors)
            }
            Err(error) => Err(vec![error]),
        }
    }

    /// Destroys what a failed run has created. If objects remain, the working copy is kept, because
    /// it has their only state.
    async fn clean_up(self) -> Result<(), ScenarioError> {
        if !self.has_applied() {
            return Ok(());
        }
        let cleaned = match self.copy.session() {
            Ok(session) => clean_up::destroy_all(&session, &self.copy.durable, false).await,
            Err(error) => Err(vec![error]),
        };
        let Err(errors) = cleaned else {
            return Ok(());
        };

        let directory: PathBuf = self.copy.keep();
        let summary = format!(
            "objects may be left; their state is in {}",
            directory.display()
        );
        let help = message!(
            "run {} in that directory. If the provider needs a fix first, copy the new component \
             to {COMPONENT} there, and run {}. Or delete the objects by hand, and remove the \
             directory",
            Subcommand::Test.with_flag(Flag::CleanUp).as_written(),
            Subcommand::Init
                .with_flag(Flag::Upgrade)
                .with_flag(Flag::Approve)
                .as_written()
        );
        Err(ScenarioError::caused_by(
            Diagnostic::error(CODE, summary).with_help(help),
            Failure::new("the clean-up has destroyed all that it could").with_errors(errors),
        ))
    }

    /// Names the part of the scenario whose recordings are in `recorded_in`, for an error.
    pub(super) fn name(&self, recorded_in: &Path) -> String {
        let mut name = match &self.script.source {
            None => {
                let directory = self.scenario.directory.join(recorded_in);
                let directory: PathBuf = directory.components().collect();
                format!("the scenario {}", directory.display())
            }
            Some(source) => format!(
                "the scenario {} ({})",
                self.scenario.directory.display(),
                source.name
            ),
        };
        if let Some(earlier) = self.earlier {
            name += &format!(" from {}", earlier.version);
        }
        name
    }

    /// The error for a `command` of the current step that has failed.
    pub(super) fn failure_in(
        &self,
        recorded_in: &Path,
        command: &str,
        mut cause: Failure,
    ) -> ScenarioError {
        let index = self.results.len();
        if let Some(expectations) = self.script.expectations()
            && let Some(written) = expectations.test.steps.get(index)
            && let Some(step) = self.script.steps.get(index)
        {
            cause.summary = message!("{}: {}", step.definition.label(index), cause.summary);
            cause.location = locate(expectations.file.sources(), written.span);
        }

        let summary = format!("{} fails at pravo {command}", self.name(recorded_in));
        let mut diagnostic = Diagnostic::error(CODE, summary);
        let is_import = recorded_in
            .parent()
            .is_some_and(|parent| parent.ends_with(IMPORTS));
        if is_import && cause.plan.is_some() {
            diagnostic = diagnostic.with_help(
                "the imported object differs from its code; have read return each attribute as \
                 it is configured, or put one that the service does not return in ignore_changes",
            );
        } else if !self.is_recording() && cause.mismatches.is_empty() && cause.plan.is_none() {
            diagnostic = diagnostic.with_help(message!(
                "if the requests are new or have changed on purpose, run {}{}",
                Subcommand::ProviderTest.with_flag(Flag::Record),
                self.earlier.map_or("", |_| " with the same --from")
            ));
        }
        ScenarioError::caused_by(diagnostic, cause)
    }
}
