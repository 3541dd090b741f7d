//! Runs one step, and checks it.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use async_trait::async_trait;
use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_specification::test::{StepResult, TestFile, WrittenTest};
use pravo_workspace::scratch::Access;
use pravo_workspace::values::some_of;
use pravo_workspace::{
    CheckedPlan, Error, PlanOptions, Refresh, Reviewer, Workspace, require_complete,
};

use crate::definition::{Command, Step};
use crate::durable::Durable;
use crate::found::{self, Doubts};
use crate::report::{Failure, locate};
use crate::session::Session;
use crate::takeover;

/// The codes of errors that say that a step could not be tried. A test that expects a vague error
/// must not pass because of one.
const SETUP_ERRORS: [&str; 6] = [
    "test.",
    "init.",
    "approvals.",
    "mock.invalid",
    "specification.provider",
    "engine.interrupted",
];
/// The code of a failed condition, which is only a warning in a `check` block.
const CONDITION: &str = "terraform.condition";

pub(crate) struct StepRun<'a> {
    pub(crate) file: &'a TestFile,
    pub(crate) test: &'a WrittenTest,
    pub(crate) step: &'a Step,
    /// The results of the steps before it.
    pub(crate) earlier: &'a [StepResult],
    /// The changes of those steps of which a mock could not know whether they were replacements.
    pub(crate) uncertain: &'a BTreeMap<Address, String>,
    pub(crate) has_unique_names: bool,
    pub(crate) session: &'a Session,
    /// Present if the test creates real objects.
    pub(crate) durable: Option<&'a Durable>,
}

/// What has happened in a step, whether or not it was expected.
#[derive(Default)]
pub(crate) struct Attempt {
    pub(crate) plan: Option<CheckedPlan>,
    doubts: Doubts,
    is_applied: bool,
    errors: Vec<Error>,
}

impl Attempt {
    /// The changes that were applied although a mock could not know whether they were replacements.
    pub(crate) fn take_uncertain(&mut self) -> BTreeMap<Address, String> {
        if self.is_applied {
            std::mem::take(&mut self.doubts.changes)
        } else {
            BTreeMap::new()
        }
    }
}

impl StepRun<'_> {
    pub(crate) async fn run(
        &self,
        access: Access,
        attempt: &mut Attempt,
    ) -> Result<StepResult, Failure> {
        let expects = self
            .file
            .expects(self.test, self.earlier)
            .map_err(Error::from)?;
        let loader = self.session.loader(&self.step.inputs, access, false)?;
        self.session.check_inputs(&self.step.inputs)?;
        let workspace = match loader.open_with(self.step.command == Command::Destroy) {
            Ok(workspace) => workspace,
            Err(error) => {
                attempt.errors.push(error);
                return self
                    .check_errors(attempt)
                    .and_then(|()| self.without_plan(expects));
            }
        };
        self.check_variables(&workspace)?;
        if let Err(error) = self.execute(&workspace, attempt).await {
            attempt.errors.push(error);
        }
        self.check_errors(attempt)?;
        let Some(plan) = &attempt.plan else {
            return self.without_plan(expects);
        };
        let is_needed = expects || self.file.mentions("result");
        let result = if is_needed {
            found::collect(
                self.file,
                &workspace,
                plan,
                attempt.is_applied,
                &attempt.doubts,
            )
            .await?
        } else {
            found::nothing()
        };
        if expects {
            self.compare(&result, &attempt.doubts)?;
        }
        // What counts after an apply is whether the checks hold for the resulting objects.
        let failed_checks = match (
            self.step.command,
            attempt.is_applied && attempt.errors.is_empty(),
        ) {
            (Command::Plan, _) => Some(failed_checks(plan)),
            (command, true) => Some(failed_checks(&check_second_plan(&workspace).await?))
                .filter(|_| command == Command::Apply),
            (_, false) => None,
        };
        self.check_warnings(Some(plan), failed_checks)?;
        Ok(result)
    }

    async fn execute(&self, workspace: &Workspace, attempt: &mut Attempt) -> Result<(), Error> {
        let mut options = PlanOptions::default();
        options.policies = self
            .step
            .inputs
            .policies
            .iter()
            .map(|policy| self.policy_path(policy))
            .collect();
        if self.step.command == Command::Plan {
            return self.review(workspace, &workspace.plan(&options).await?, attempt);
        }
        let pending = workspace.lock()?.plan(&options).await?;
        self.review(workspace, pending.plan(), attempt)?;
        if !attempt.errors.is_empty() {
            return Ok(());
        }
        if let Some(durable) = self.durable {
            durable.before_apply(Some(&self.step.inputs), workspace, pending.plan())?;
        }
        let rounds = Rounds {
            run: self,
            workspace,
            errors: Mutex::default(),
        };
        let applied = pending.apply(&rounds).await;
        attempt.is_applied = true;
        attempt.errors.extend(
            rounds
                .errors
                .into_inner()
                .unwrap_or_else(PoisonError::into_inner),
        );
        if let Some(durable) = self.durable {
            durable.after_apply(&*workspace.view()?)?;
        }
        require_complete(applied?).map(drop)
    }

    /// Policies are relative to the root, but the loader may be in a fixture's directory.
    fn policy_path(&self, policy: &std::path::Path) -> std::path::PathBuf {
        let root = self.session.root.directory();
        if self.session.installation.loader.directory() == root {
            policy.to_owned()
        } else {
            root.join(policy)
        }
    }

    fn review(
        &self,
        workspace: &Workspace,
        plan: &CheckedPlan,
        attempt: &mut Attempt,
    ) -> Result<(), Error> {
        attempt.plan = Some(plan.clone());
        attempt.errors.extend(errors_in(plan));
        attempt.doubts = self.doubts(workspace)?;
        if attempt.errors.is_empty() && !attempt.doubts.changes.is_empty() {
            self.refuse_undecided_guards(workspace, &attempt.doubts)?;
        }
        self.refuse_takeover(workspace, plan)
    }

    /// A plan that passes its policies and `prevent_destroy` as an update might not pass as a
    /// replacement.
    fn refuse_undecided_guards(&self, workspace: &Workspace, doubts: &Doubts) -> Result<(), Error> {
        let has_policies = !self.step.inputs.policies.is_empty()
            || !workspace.loaded().settings().policies.is_empty();
        let mut undecided = doubts
            .changes
            .values()
            .next()
            .filter(|_| has_policies)
            .map(|reason| ("the policies", reason));
        pravo_engine::for_each_body(&workspace.loaded().front_end(), |body| {
            let reason = doubts
                .changes
                .get(&body.address)
                .filter(|_| body.meta.prevent_destroy);
            undecided = undecided.or(reason.map(|reason| ("prevent_destroy", reason)));
        })?;
        let refusal = |(guard, reason)| {
            Diagnostic::error(
                "test.mock",
                format!("the plan cannot be checked against {guard}"),
            )
            .with_help(reason)
        };
        undecided.map_or(Ok(()), |undecided| Err(Error::of(refusal(undecided))))
    }

    fn refuse_takeover(&self, workspace: &Workspace, plan: &CheckedPlan) -> Result<(), Error> {
        if self.durable.is_some() {
            takeover::refuse(self.session, workspace, plan, self.has_unique_names)
        } else {
            Ok(())
        }
    }

    fn doubts(&self, workspace: &Workspace) -> Result<Doubts, Error> {
        let mut doubts = Doubts {
            earlier: self.uncertain.clone(),
            ..Doubts::default()
        };
        for change in self.session.mocks.uncertain_changes() {
            let Diagnostic { summary, help, .. } = change.diagnostic();
            doubts
                .changes
                .insert(change.address, format!("{summary}; {help}"));
        }
        let (view, mut open) = (workspace.view()?, Vec::from_iter(doubts.changes.clone()));
        while let Some((address, reason)) = open.pop() {
            for (dependent, _) in view.dependents(&[address])? {
                if !doubts.changes.contains_key(&dependent)
                    && doubts
                        .dependents
                        .insert(dependent.clone(), reason.clone())
                        .is_none()
                {
                    open.push((dependent, reason.clone()));
                }
            }
        }
        Ok(doubts)
    }

    /// A file of variables may set some that are not declared, which in a test is a mistake.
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
                format!("the project has no variable {name}"),
            )),
            None => Ok(()),
        }
    }

    fn check_errors(&self, attempt: &Attempt) -> Result<(), Failure> {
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
            |error: &Diagnostic| error.code == "cue.tag" && error.labels.is_empty();
        let is_setup = |error: &Diagnostic| {
            is_unknown_tag(error) || SETUP_ERRORS.iter().any(|code| error.code.starts_with(code))
        };
        match &self.step.error {
            _ if errors
                .iter()
                .flat_map(|error| &error.diagnostics)
                .any(is_setup) =>
            {
                return failure("it cannot be run".to_owned(), &attempt.errors);
            }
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
        let warnings = Vec::from_iter(
            planned
                .into_iter()
                .chain(failed_checks.filter(|_| self.step.command == Command::Apply)),
        );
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

    fn compare(&self, result: &StepResult, doubts: &Doubts) -> Result<(), Failure> {
        let mut mismatches = self
            .file
            .compare(self.test, self.earlier, result)
            .map_err(Error::from)?;
        if mismatches.is_empty() {
            return Ok(());
        }
        mismatches.sort_by_key(|mismatch| mismatch.span.map(|span| (span.file.0, span.start)));
        let mismatches = mismatches
            .into_iter()
            .map(|mismatch| (locate(self.file.sources(), mismatch.span), mismatch))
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

/// The errors of a plan that could be computed, but cannot be applied in full.
pub(crate) fn errors_in(plan: &CheckedPlan) -> Vec<Error> {
    let violations = plan
        .violations()
        .map(|(violation, sources)| Error::new(vec![violation.clone()], sources.clone()));
    violations
        .chain(
            (!plan.blocked().is_empty())
                .then(|| Error::new(plan.blocked().to_vec(), plan.sources().clone())),
        )
        .collect()
}

/// The text of a diagnostic shows neither its code nor its path.
fn codes(found: &[Error]) -> String {
    let described = Vec::from_iter(
        found
            .iter()
            .flat_map(|found| &found.diagnostics)
            .map(|one| format!("{{code: {:?}, path: {:?}}}", one.code, one.path)),
    );
    if described.is_empty() {
        "there are none".to_owned()
    } else {
        format!("found {}", some_of(described, 5))
    }
}

fn failed_checks(plan: &CheckedPlan) -> Error {
    Error::new(
        plan.document()
            .warnings
            .iter()
            .filter(|warning| warning.code == CONDITION)
            .cloned()
            .collect(),
        plan.sources().clone(),
    )
}

async fn check_second_plan(workspace: &Workspace) -> Result<CheckedPlan, Failure> {
    let mut options = PlanOptions::default();
    options.refresh = Some(Refresh::All);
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

/// Checks the further rounds of an apply in the same way as the first.
struct Rounds<'a> {
    run: &'a StepRun<'a>,
    workspace: &'a Workspace,
    errors: Mutex<Vec<Error>>,
}

impl Rounds<'_> {
    fn add(&self, errors: impl IntoIterator<Item = Error>) {
        self.errors
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .extend(errors);
    }
}

#[async_trait]
impl Reviewer for Rounds<'_> {
    fn show(&self, _reason: pravo_workspace::FollowUp, plan: &CheckedPlan) {
        self.add(errors_in(plan));
    }

    async fn approve(&self, plan: &CheckedPlan) -> bool {
        let noted = || {
            self.run.durable.map_or(Ok(()), |durable| {
                durable.before_apply(None, self.workspace, plan)
            })
        };
        self.run
            .refuse_takeover(self.workspace, plan)
            .and_then(|()| noted())
            .map_err(|error| self.add([error]))
            .is_ok()
    }
}
