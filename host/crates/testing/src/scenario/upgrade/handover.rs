//! The first step of an upgrade: the earlier release creates the objects, and the current release
//! takes them over.

use std::path::{Path, PathBuf};

use pravo_diag::Diagnostic;
use pravo_model::state::StateStore as _;
use pravo_specification::test::StepResult;
use pravo_workspace::records::Schemas;
use pravo_workspace::scratch::Access;
use pravo_workspace::{
    AutoApprove, CheckedPlan, Error, PlanOptions, Refresh, Workspace, require_complete,
};

use super::CODE;
use super::findings::{self, StoredRecord};
use crate::execution::StepAttempt;
use crate::found::{self, ReplacementDoubts};
use crate::scenario::ScenarioError;
use crate::scenario::command::ScenarioCommand;
use crate::scenario::files::{CHANGED, listed_in};
use crate::scenario::recordings::PLAN;
use crate::scenario::run::ScenarioRun;
use crate::scenario::script::ScriptStep;

pub(super) struct Handover<'r, 'a> {
    run: &'r mut ScenarioRun<'a>,
    step: &'a ScriptStep,
    /// The scenario's directory for the earlier release, which need not exist.
    directory: PathBuf,
}

impl<'r, 'a> Handover<'r, 'a> {
    /// Puts the code for the earlier release in place, and selects the recordings.
    pub(super) fn prepare(
        run: &'r mut ScenarioRun<'a>,
        step: &'a ScriptStep,
        directory: PathBuf,
    ) -> Result<Self, ScenarioError> {
        let file = format!("{}.jsonl", step.definition.command.name());
        let own_recording = directory.join(&step.recorded_in).join(file);
        if run.is_recording() || own_recording.exists() {
            run.recordings.base.clone_from(&directory);
        }
        if directory.exists() {
            run.copy.add_files(&directory)?;
        }
        Ok(Self {
            run,
            step,
            directory,
        })
    }

    /// Why the earlier release cannot run the scenario, which may be for a newer type or attribute.
    pub(super) async fn rejection(&mut self) -> Result<Option<String>, ScenarioError> {
        let Err(error) = self.validate().await else {
            return Ok(None);
        };
        match error.diagnostics.iter().find(|one| one.is_error()) {
            Some(reason) if !self.directory.exists() => Ok(Some(reason.summary.to_string())),
            _ => Err(self.failure("validate", error)),
        }
    }

    async fn validate(&mut self) -> Result<(), Error> {
        let inputs = &self.step.definition.inputs;
        self.run.copy.install(&self.run.script.test, inputs).await?;
        let root = self.run.copy.root_with(inputs);
        Box::pin(pravo_workspace::validate(&root, false)).await?;
        Ok(())
    }

    /// Applies the step with the earlier release, switches to the current release, and checks the
    /// upgrade. Returns the types of the records that the earlier release has stored.
    pub(super) async fn run(mut self) -> Result<Vec<String>, ScenarioError> {
        let apply = ScenarioCommand::plain(&self.step.definition, PlanOptions::default());
        let mut attempt = StepAttempt::default();
        self.run
            .run_command(None, &self.step.recorded_in, &apply, &mut attempt)
            .await?;
        if let Some(plan) = &attempt.plan {
            let release = self.run.suite.current;
            self.run.configured.add(plan.document(), release);
        }

        // Drift that the earlier release finds too is not due to the upgrade.
        let accepted = self.accept_drift().await;
        accepted.map_err(|error| self.failure("drift", error))?;
        let before = self.stored_records()?;

        let with_earlier_release = self.run.copy.fork()?;
        match Box::pin(self.upgrade(&before)).await {
            Ok(result) => {
                self.run.results.push(result);
                self.run.applied_inputs = self.step.definition.inputs.clone();
                Ok(before.into_iter().map(|old| old.record.type_name).collect())
            }
            Err(error) => {
                // The earlier release cleans up, since this one may have lost track of the objects.
                self.run.copy = with_earlier_release;
                Err(error)
            }
        }
    }

    async fn accept_drift(&mut self) -> Result<(), Error> {
        let workspace = self.open_to_read("drift")?;
        let (report, _) = Box::pin(workspace.drift(true)).await?;
        if report.errors.is_empty() {
            Ok(())
        } else {
            Err(Error::new(report.errors, report.sources))
        }
    }

    /// Fails if the current release plans changes, reports drift, or loses or reveals a value of
    /// the records from `before` the upgrade. Returns the step's result for later expectations.
    async fn upgrade(&mut self, before: &[StoredRecord]) -> Result<StepResult, ScenarioError> {
        let switched = self.switch_to_current_release().await;
        switched.map_err(|error| self.failure("init", error))?;
        let planned = self.plan().await;
        let plan = planned.map_err(|error| self.failure(PLAN, error))?;

        let mut findings = findings::drift(plan.document());
        let changes = findings::planned_changes(plan.document());
        let mut result = found::nothing();
        if changes.is_empty() {
            let stored = self.store_upgraded_records().await;
            result = stored.map_err(|error| self.failure("apply", error))?;
            let intended = listed_in(&self.directory.join(CHANGED))?;
            let after = self.stored_records()?;
            findings.extend(findings::values(before, &after, plan.document(), &intended));
        }
        findings.extend(changes);
        if findings.is_empty() {
            return Ok(result);
        }

        let summary = format!(
            "the upgrade is not safe in {}",
            self.run.name(Path::new(""))
        );
        let help = format!(
            "keep defaults and sensitive marks as they were, and carry each stored value over in \
             the type's upgrade; list the values that you drop or convert on purpose in {}",
            self.directory.join(CHANGED).display()
        );
        let error = Diagnostic::error(CODE, summary).with_detail(findings.join("\n"));
        Err(error.with_help(help).into())
    }

    /// Puts the current release and the scenario's own code in place.
    async fn switch_to_current_release(&mut self) -> Result<(), Error> {
        let run = &mut *self.run;
        run.copy
            .remove_files(&self.directory, &run.scenario.directory)?;
        run.copy.switch_to(run.suite.current)?;
        let inputs = &self.step.definition.inputs;
        run.copy.install(&run.script.test, inputs).await
    }

    async fn plan(&mut self) -> Result<CheckedPlan, Error> {
        let plan = self.open_to_read(PLAN)?.plan(&full_refresh()).await?;
        if plan.blocked().is_empty() {
            Ok(plan)
        } else {
            Err(Error::new(plan.blocked().to_vec(), plan.sources().clone()))
        }
    }

    /// Applies a plan that changes no object.
    async fn store_upgraded_records(&mut self) -> Result<StepResult, Error> {
        let workspace = self.open_to_read("refresh")?;
        let pending = workspace.lock()?.plan(&full_refresh()).await?;
        let plan = pending.plan().clone();
        require_complete(Box::pin(pending.apply(&AutoApprove)).await?)?;

        match self.run.script.expectations() {
            Some(written) => {
                let doubts = ReplacementDoubts::default();
                found::collect(written.file, &workspace, &plan, true, &doubts).await
            }
            None => Ok(found::nothing()),
        }
    }

    /// Opens the root for a command that only reads objects. The command uses the recording `name`
    /// if the upgrade has recordings of its own, and otherwise that of the step's second plan.
    fn open_to_read(&mut self, name: &str) -> Result<Workspace, Error> {
        let recordings = &mut self.run.recordings;
        let has_own_recordings = recordings.base == self.directory;
        let name = if has_own_recordings { name } else { PLAN };
        let open = recordings.open(&self.step.recorded_in, name)?;
        let inputs = &self.step.definition.inputs;
        self.run.copy.open(inputs, Access::Cassette(open.cassette))
    }

    fn stored_records(&self) -> Result<Vec<StoredRecord>, Error> {
        let copy = &self.run.copy;
        let schemas = Schemas::new(&copy.root_with(&self.step.definition.inputs));
        let records = copy.open_state()?.view()?.records()?.into_iter();
        Ok(records
            .map(|record| StoredRecord::new(record, &schemas))
            .collect())
    }

    fn failure(&self, command: &str, error: Error) -> ScenarioError {
        self.run
            .failure_in(&self.step.recorded_in, command, error.into())
    }
}

fn full_refresh() -> PlanOptions {
    PlanOptions {
        refresh: Some(Refresh::All),
        ..PlanOptions::default()
    }
}
