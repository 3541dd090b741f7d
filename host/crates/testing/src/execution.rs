//! Plans and applies one step, for tests in either language.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use async_trait::async_trait;
use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_terraform::test_run::FAILED_CONDITION;
use pravo_workspace::{
    CheckedPlan, Error, Operation, PlanOptions, Reviewer, Workspace, require_complete,
};

use crate::definition::{StepCommand, StepInputs};
use crate::durable::TestDirectory;
use crate::found::ReplacementDoubts;
use crate::session::TestSession;
use crate::takeover;

/// One step that is ready to be planned, and applied unless its command is `plan`.
pub(crate) struct StepExecution<'a> {
    pub(crate) command: StepCommand,
    pub(crate) inputs: &'a StepInputs,
    /// The changes of earlier steps of which a mock could not know whether they were replacements.
    pub(crate) uncertain: &'a BTreeMap<Address, String>,
    pub(crate) has_unique_names: bool,
    pub(crate) session: &'a TestSession,
    /// Present if the test creates real objects.
    pub(crate) durable: Option<&'a TestDirectory>,
}

/// What has happened in a step, whether or not it was expected.
#[derive(Default)]
pub(crate) struct StepAttempt {
    pub(crate) plan: Option<CheckedPlan>,
    pub(crate) doubts: ReplacementDoubts,
    pub(crate) is_applied: bool,
    pub(crate) errors: Vec<Error>,
}

impl StepAttempt {
    /// Takes the changes that were applied although a mock could not know whether they were
    /// replacements. There are none if the step has not been applied.
    pub(crate) fn take_uncertain(&mut self) -> BTreeMap<Address, String> {
        if self.is_applied {
            std::mem::take(&mut self.doubts.changes)
        } else {
            BTreeMap::new()
        }
    }
}

impl StepExecution<'_> {
    /// Runs the step, and stores its plan and all its errors in `attempt`.
    pub(crate) async fn run(
        &self,
        workspace: &Workspace,
        options: PlanOptions,
        attempt: &mut StepAttempt,
    ) {
        if let Err(error) = self.execute(workspace, options, attempt).await {
            attempt.errors.push(error);
        }
    }

    /// Plans the step, reviews the plan, and applies it if the command asks for that and the plan
    /// has no errors. Errors within the plan go into `attempt` instead of the result.
    async fn execute(
        &self,
        workspace: &Workspace,
        mut options: PlanOptions,
        attempt: &mut StepAttempt,
    ) -> Result<(), Error> {
        options.policies = self
            .inputs
            .policies
            .iter()
            .map(|policy| self.policy_path(policy))
            .collect();
        if self.command == StepCommand::Plan {
            return self.review(workspace, &workspace.plan(&options).await?, attempt);
        }

        let locked = match options.import {
            Some(_) => workspace.lock_for(Operation::Import)?,
            None => workspace.lock()?,
        };
        let pending = locked.plan(&options).await?;
        self.review(workspace, pending.plan(), attempt)?;
        if !attempt.errors.is_empty() {
            return Ok(());
        }

        // What the clean-up needs must be on the disk before any object is created.
        if let Some(durable) = self.durable {
            durable.before_apply(Some(self.inputs), workspace, pending.plan())?;
        }
        let rounds = FollowUpReviewer {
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

    /// Resolves the path of a policy. Policies are relative to the root, but the loader may be in a
    /// fixture's directory.
    fn policy_path(&self, policy: &std::path::Path) -> std::path::PathBuf {
        let root = self.session.root.directory();
        if self.session.installation.loader.directory() == root {
            policy.to_owned()
        } else {
            root.join(policy)
        }
    }

    /// Stores the plan, its errors and the mocks' doubts in `attempt`. Fails if the plan would take
    /// over an existing object, or if a guard cannot be decided because of the doubts.
    ///
    /// A doubt is a change that a mock has planned in place although the real provider might
    /// replace the object. The plan is stored first, so that it is available even if the review
    /// fails.
    fn review(
        &self,
        workspace: &Workspace,
        plan: &CheckedPlan,
        attempt: &mut StepAttempt,
    ) -> Result<(), Error> {
        attempt.plan = Some(plan.clone());
        attempt.errors.extend(errors_in(plan));
        attempt.doubts = self.doubts(workspace)?;
        if attempt.errors.is_empty() && !attempt.doubts.changes.is_empty() {
            self.refuse_undecided_guards(workspace, &attempt.doubts)?;
        }
        self.refuse_takeover(workspace, plan)
    }

    /// Fails if a policy or `prevent_destroy` applies to a change that might be a replacement. A
    /// plan that passes those guards as an update might not pass as a replacement.
    fn refuse_undecided_guards(
        &self,
        workspace: &Workspace,
        doubts: &ReplacementDoubts,
    ) -> Result<(), Error> {
        let has_policies =
            !self.inputs.policies.is_empty() || !workspace.loaded().settings().policies.is_empty();
        let mut undecided = None;
        if has_policies && let Some(reason) = doubts.changes.values().next() {
            undecided = Some(("the policies", reason));
        }
        pravo_engine::for_each_body(&workspace.loaded().front_end(), |body| {
            if undecided.is_none()
                && body.meta.prevent_destroy
                && let Some(reason) = doubts.changes.get(&body.address)
            {
                undecided = Some(("prevent_destroy", reason));
            }
        })?;

        let Some((guard, reason)) = undecided else {
            return Ok(());
        };
        let refusal = Diagnostic::error(
            "test.mock",
            format!("the plan cannot be checked against {guard}"),
        );
        Err(Error::of(refusal.with_help(reason)))
    }

    fn refuse_takeover(&self, workspace: &Workspace, plan: &CheckedPlan) -> Result<(), Error> {
        // Importing and adopting are among the things that a provider's scenario has to test.
        if self.durable.is_some() && !self.session.is_scenario {
            takeover::refuse(self.session, workspace, plan, self.has_unique_names)
        } else {
            Ok(())
        }
    }

    /// Collects the changes of the latest plan that might be replacements, and every resource that
    /// depends on one of them, directly or indirectly.
    fn doubts(&self, workspace: &Workspace) -> Result<ReplacementDoubts, Error> {
        let mut doubts = ReplacementDoubts {
            earlier: self.uncertain.clone(),
            ..ReplacementDoubts::default()
        };
        for change in self.session.mocks.uncertain_changes() {
            let Diagnostic { summary, help, .. } = change.diagnostic();
            doubts.changes.insert(
                change.address,
                format!("{}; {}", summary.as_str(), help.as_str()),
            );
        }

        let view = workspace.view()?;
        let mut open: Vec<_> = doubts.changes.clone().into_iter().collect();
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
}

/// The errors of a plan that could be computed, but cannot be applied in full.
fn errors_in(plan: &CheckedPlan) -> Vec<Error> {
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

/// Collects the plan's warnings about false conditions, which come from `check` blocks.
pub(crate) fn failed_checks(plan: &CheckedPlan) -> Error {
    Error::new(
        plan.document()
            .warnings
            .iter()
            .filter(|warning| warning.code == FAILED_CONDITION)
            .cloned()
            .collect(),
        plan.sources().clone(),
    )
}

/// Checks the further rounds of an apply in the same way as the first.
struct FollowUpReviewer<'a> {
    run: &'a StepExecution<'a>,
    workspace: &'a Workspace,
    errors: Mutex<Vec<Error>>,
}

impl FollowUpReviewer<'_> {
    fn add(&self, errors: impl IntoIterator<Item = Error>) {
        self.errors
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .extend(errors);
    }
}

#[async_trait]
impl Reviewer for FollowUpReviewer<'_> {
    fn show(&self, _reason: pravo_workspace::FollowUp, plan: &CheckedPlan) {
        self.add(errors_in(plan));
    }

    async fn approve(&self, plan: &CheckedPlan) -> bool {
        let checked = self
            .run
            .refuse_takeover(self.workspace, plan)
            .and_then(|()| match self.run.durable {
                Some(durable) => durable.before_apply(None, self.workspace, plan),
                None => Ok(()),
            });
        match checked {
            Ok(()) => true,
            Err(error) => {
                self.add([error]);
                false
            }
        }
    }
}
