//! Runs one step of a test in CUE, and checks it.

use std::collections::BTreeMap;

use pravo_diag::{Diagnostic, codes};
use pravo_model::Address;
use pravo_specification::test::{StepResult, TestFile, WrittenTest};
use pravo_workspace::scratch::Access;
use pravo_workspace::values::some_of;
use pravo_workspace::{CheckedPlan, Error, PlanOptions, Refresh, Workspace};

use crate::definition::{StepCommand, StepDefinition};
use crate::durable::TestDirectory;
use crate::execution::{StepAttempt, StepExecution, failed_checks};
use crate::found::{self, ReplacementDoubts};
use crate::report::{Failure, locate};
use crate::session::TestSession;

/// The codes of errors that say that a step could not be tried. A test that expects a vague error
/// must not pass because of one.
const SETUP_ERRORS: [&str; 6] = [
    codes::TEST_PREFIX,
    codes::INIT_PREFIX,
    codes::APPROVALS_PREFIX,
    codes::MOCK_INVALID,
    codes::SPECIFICATION_PROVIDER,
    codes::ENGINE_INTERRUPTED,
];

/// The test in CUE that has the `expect` of a step.
#[derive(Clone, Copy)]
pub(crate) struct WrittenExpectations<'a> {
    pub(crate) file: &'a TestFile,
    pub(crate) test: &'a WrittenTest,
}

pub(crate) struct StepRun<'a> {
    /// `None` for a step that a scenario only implies.
    pub(crate) expectations: Option<WrittenExpectations<'a>>,
    pub(crate) step: &'a StepDefinition,
    /// The results of the steps before it.
    pub(crate) earlier: &'a [StepResult],
    /// The changes of those steps of which a mock could not know whether they were replacements.
    pub(crate) uncertain: &'a BTreeMap<Address, String>,
    pub(crate) has_unique_names: bool,
    pub(crate) session: &'a TestSession,
    /// Present if the test creates real objects.
    pub(crate) durable: Option<&'a TestDirectory>,
}

impl StepRun<'_> {
    /// Runs the step, checks its errors, its `expect` and its warnings, and returns the result that
    /// later steps can refer to.
    ///
    /// After an apply without errors, a second plan must be empty. A scenario runs that plan itself,
    /// because the plan has its own recording. The result is collected only if this step has
    /// an `expect` or the file mentions `result`, since that costs an evaluation.
    pub(crate) async fn run(
        &self,
        options: PlanOptions,
        access: Access,
        attempt: &mut StepAttempt,
    ) -> Result<StepResult, Failure> {
        let expects = match self.expectations {
            Some(written) => written
                .file
                .expects(written.test, self.earlier)
                .map_err(Error::from)?,
            None => false,
        };
        let loader = self.session.loader(&self.step.inputs, access, false)?;
        self.session.check_inputs(&self.step.inputs)?;
        let workspace = match loader.open_with(self.step.command == StepCommand::Destroy) {
            Ok(workspace) => workspace,
            Err(error) => {
                attempt.errors.push(error);
                return self
                    .check_errors(attempt)
                    .and_then(|()| self.without_plan(expects));
            }
        };
        self.check_variables(&workspace)?;

        let execution = StepExecution {
            command: self.step.command,
            inputs: &self.step.inputs,
            uncertain: self.uncertain,
            has_unique_names: self.has_unique_names,
            session: self.session,
            durable: self.durable,
        };
        execution.run(&workspace, options, attempt).await;
        self.check_errors(attempt)?;
        let Some(plan) = &attempt.plan else {
            return self.without_plan(expects);
        };

        let mut result = found::nothing();
        if let Some(written) = self.expectations
            && (expects || written.file.mentions("result"))
        {
            let doubts = &attempt.doubts;
            result =
                found::collect(written.file, &workspace, plan, attempt.is_applied, doubts).await?;
            if expects {
                self.compare(written, &result, doubts)?;
            }
        }

        // What counts after an apply is whether the checks hold for the resulting objects.
        let has_applied_cleanly = attempt.is_applied && attempt.errors.is_empty();
        let failed_checks = if self.step.command == StepCommand::Plan {
            Some(failed_checks(plan))
        } else if has_applied_cleanly && !self.session.is_scenario {
            let second_plan = check_second_plan(&workspace).await?;
            (self.step.command == StepCommand::Apply).then(|| failed_checks(&second_plan))
        } else {
            None
        };
        self.check_warnings(Some(plan), failed_checks)?;
        Ok(result)
    }

    /// Refuses a variable that the root does not declare. An ordinary file of variables may set
    /// such a variable, but in a test that is a mistake.
    fn check_variables(&self, workspace: &Workspace) -> Result<(), Error> {
        let is_declared = |name: &str| {
            workspace
                .root()
                .project()
                .is_some_and(|tree| tree.module.variables.contains_key(name))
        };
        match self
            .step
            .inputs
            .variables
            .keys()
            .find(|name| !is_declared(name))
        {
            Some(name) => Err(Error::message(
                "test.variables",
                format!("the root has no variable {name}"),
            )),
            None => Ok(()),
        }
    }

    /// Compares the errors of `attempt` with the step's `error` field. An error in the test's setup
    /// always fails the step.
    fn check_errors(&self, attempt: &StepAttempt) -> Result<(), Failure> {
        let failure = |summary: String, found: &[Error]| {
            Err(Failure::new(summary).with_errors(found.to_vec()))
        };
        let only_errors = |found: &Error| {
            Error::new(
                found
                    .diagnostics
                    .iter()
                    .filter(|one| one.is_error())
                    .cloned()
                    .collect(),
                found.sources.clone(),
            )
        };
        let errors: Vec<Error> = attempt.errors.iter().map(only_errors).collect();

        // An error about a tag has a position unless the specification has no such tag.
        let is_unknown_tag =
            |error: &Diagnostic| error.code == codes::CUE_TAG && error.labels.is_empty();
        let is_setup = |error: &Diagnostic| {
            is_unknown_tag(error) || SETUP_ERRORS.iter().any(|code| error.code.starts_with(code))
        };

        if errors
            .iter()
            .flat_map(|error| &error.diagnostics)
            .any(is_setup)
        {
            return failure("it cannot be run".to_owned(), &attempt.errors);
        }

        match &self.step.error {
            None if !errors.is_empty() => {
                let advice = self
                    .session
                    .mocks
                    .advice()
                    .map(|advice| format!(" ({advice})"))
                    .unwrap_or_default();
                return failure(format!("it failed{advice}"), &attempt.errors);
            }
            Some(expected) if errors.is_empty() => {
                let doubt = attempt
                    .doubts
                    .changes
                    .values()
                    .next()
                    .map(|reason| format!(" ({reason})"))
                    .unwrap_or_default();
                return failure(
                    format!("it succeeded, but the error {expected} was expected{doubt}"),
                    &[],
                );
            }
            Some(expected) if !expected.is_among(&errors) => {
                return failure(
                    format!("no error matches {expected}; {}", codes(&errors)),
                    &errors,
                );
            }
            _ => {}
        }
        Ok(())
    }

    /// Compares the warnings of `plan` with the step's `warnings` field. A failed check must be
    /// listed there, and an empty list allows no warnings at all.
    ///
    /// Without a `warnings` field, any warning other than a failed check is accepted. A non-empty
    /// list also allows warnings that it does not name.
    fn check_warnings(
        &self,
        plan: Option<&CheckedPlan>,
        failed_checks: Option<Error>,
    ) -> Result<(), Failure> {
        let failure = |summary: String, found: &[Error]| {
            Err(Failure::new(summary).with_errors(found.to_vec()))
        };
        let is_expected = |check: &Diagnostic| {
            self.step
                .warnings
                .iter()
                .flatten()
                .any(|expected| expected.matches(check))
        };
        if let Some(checks) = failed_checks
            .as_ref()
            .filter(|checks| !checks.diagnostics.iter().all(is_expected))
        {
            return failure(
                "a check has failed that warnings does not expect".to_owned(),
                std::slice::from_ref(checks),
            );
        }

        let Some(expected) = &self.step.warnings else {
            return Ok(());
        };
        let planned =
            plan.map(|plan| Error::new(plan.document().warnings.clone(), plan.sources().clone()));
        let mut warnings: Vec<_> = planned.into_iter().collect();
        // The checks of an apply come from a second plan, so `plan` does not have them.
        if self.step.command == StepCommand::Apply {
            warnings.extend(failed_checks);
        }

        match expected
            .iter()
            .find(|expected| !expected.is_among(&warnings))
        {
            Some(missing) => failure(
                format!("no warning matches {missing}; {}", codes(&warnings)),
                &warnings,
            ),
            None if expected.is_empty()
                && warnings.iter().any(|found| !found.diagnostics.is_empty()) =>
            {
                failure("it has warnings".to_owned(), &warnings)
            }
            None => Ok(()),
        }
    }

    /// Finishes a step that has failed as expected before it had a plan. `expects` says whether the
    /// step has an `expect`, which then cannot be checked.
    fn without_plan(&self, expects: bool) -> Result<StepResult, Failure> {
        self.check_warnings(None, None)?;
        if expects {
            Err(Failure::new(
                "it failed as expected, but before there was a plan to compare expect with",
            ))
        } else {
            Ok(found::nothing())
        }
    }

    /// Compares `result` with the step's `expect`, and fails with the mismatches in source order.
    fn compare(
        &self,
        written: WrittenExpectations<'_>,
        result: &StepResult,
        doubts: &ReplacementDoubts,
    ) -> Result<(), Failure> {
        let mut mismatches = written
            .file
            .compare(written.test, self.earlier, result)
            .map_err(Error::from)?;
        if mismatches.is_empty() {
            return Ok(());
        }
        mismatches.sort_by_key(|mismatch| mismatch.span.map(|span| (span.file.0, span.start)));
        let mismatches = mismatches
            .into_iter()
            .map(|mismatch| (locate(written.file.sources(), mismatch.span), mismatch))
            .collect();
        let unknown = doubts.changes.keys().chain(doubts.earlier.keys()).next();
        let note = unknown
            .map(|address| {
                format!(
                    " (a mock cannot know whether {address} is replaced, so what it computes is \
                     unknown)"
                )
            })
            .unwrap_or_default();
        Err(Failure {
            mismatches,
            ..Failure::new(format!("the result is not as expected{note}"))
        })
    }
}

/// Lists the codes and paths of the diagnostics for a failure message, because their text shows
/// neither.
fn codes(found: &[Error]) -> String {
    let described: Vec<_> = found
        .iter()
        .flat_map(|found| &found.diagnostics)
        .map(|one| format!("{{code: {:?}, path: {:?}}}", one.code, one.path))
        .collect();
    if described.is_empty() {
        "there are none".to_owned()
    } else {
        format!("found {}", some_of(described, 5))
    }
}

/// Plans again after an apply, with a full refresh, and fails unless that plan is empty.
pub(crate) async fn check_second_plan(workspace: &Workspace) -> Result<CheckedPlan, Failure> {
    let options = PlanOptions {
        refresh: Some(Refresh::All),
        ..PlanOptions::default()
    };
    let plan = workspace
        .plan(&options)
        .await
        .map_err(|error| Failure::new("the plan after the apply failed").with_errors([error]))?;
    if found::is_settled(&plan) {
        Ok(plan)
    } else {
        Err(Failure {
            plan: Some(Box::new(plan)),
            ..Failure::new("the plan after the apply is not empty")
        })
    }
}
