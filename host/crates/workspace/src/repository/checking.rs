//! Passes the reviewed plan of every root through the checks of a saved plan, before any root
//! changes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use pravo_diag::{Diagnostic, codes};
use pravo_engine::{Plan, PlanAttempts, PublishAction};
use pravo_model::state::StateCommand;

use super::applying::RootApply;
use super::links::OutputSource;
use super::schedule::{RunOrder, TurnOutcome, wait_for};
use super::{ApplyObserver, Repository, RepositoryPlan};
use crate::loader::publishers::RootOutputs;
use crate::root::roots::MISSING_OUTPUT;
use crate::sync::current_view;
use crate::{Error, PlanParts, Workspace};

const STALE: &str = "plan.stale";

/// How the outputs of a root compare with those that the plans of its readers were made with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum OutputStatus {
    #[default]
    AsReviewed,
    ChangedByOthers,
    /// This command changes them, so the readers have seen only planned values.
    Awaited,
}

/// What the apply needs to know about a root whose plan has passed the checks.
#[derive(Clone, Default)]
pub(super) struct RootCheck {
    /// The highest status among the root's publishers.
    pub(super) inputs: OutputStatus,
    pub(super) attempts: PlanAttempts,
    pub(super) has_something_to_record: bool,
}

impl Repository {
    /// Checks each root that has a plan, and returns its verdict under its index.
    pub(super) fn check_all(
        &self,
        plan: &RepositoryPlan,
        observer: &dyn ApplyObserver,
    ) -> Result<BTreeMap<usize, Result<RootCheck, Error>>, Error> {
        self.links.share_all_stored_outputs();
        let outputs = Mutex::new(BTreeMap::new());
        let outputs = || outputs.lock().unwrap_or_else(PoisonError::into_inner);

        let verdicts = self.run_in_order(RunOrder::PublishersFirst, |index, _| {
            let root = RootApply::new(self, plan, index, observer);
            let Some(root) = root.filter(RootApply::has_plan_to_apply) else {
                return TurnOutcome::Passed(None);
            };
            let publishers = self.links.publishers_of(index).into_iter();
            let inputs = publishers.filter_map(|publisher| outputs().get(&publisher).copied());
            match wait_for(root.check(inputs.max().unwrap_or_default())) {
                Ok((check, status)) => {
                    outputs().insert(index, status);
                    TurnOutcome::Passed(Some(Ok(check)))
                }
                Err(error) => TurnOutcome::Stopped(Some(Err(error))),
            }
        })?;
        let verdicts = verdicts.into_iter().map(Option::flatten).enumerate();
        let mut verdicts: BTreeMap<_, _> = verdicts
            .filter_map(|(index, verdict)| Some((index, verdict?)))
            .collect();

        // A plan may be repeated only to finish it.
        let is_done = |check: &RootCheck| {
            check.attempts.is_finished
                || (check.attempts.is_empty() && !check.has_something_to_record)
        };
        if verdicts.values().all(|one| one.as_ref().is_ok_and(is_done)) {
            for verdict in verdicts.values_mut() {
                if let Some(refusal) = verdict.as_ref().ok().and_then(|one| one.attempts.refusal())
                {
                    *verdict = Err(Error::of(refusal));
                }
            }
        }
        if verdicts.values().all(Result::is_ok) {
            self.check_deletions(&plan.roots)?;
        }
        Ok(verdicts)
    }
}

impl RootApply<'_> {
    /// Checks the reviewed plan without the lock, and shares its outputs for the checks of its
    /// readers.
    async fn check(&self, inputs: OutputStatus) -> Result<(RootCheck, OutputStatus), Error> {
        match self.check_with(inputs).await {
            // The root cannot be evaluated without the real outputs, and is checked under its lock.
            Err(error) if inputs == OutputStatus::Awaited && lacks_outputs(&error) => {
                let check = RootCheck {
                    inputs,
                    has_something_to_record: true,
                    ..RootCheck::default()
                };
                Ok((check, OutputStatus::Awaited))
            }
            checked => checked,
        }
    }

    async fn check_with(&self, inputs: OutputStatus) -> Result<(RootCheck, OutputStatus), Error> {
        let (workspace, Some(reviewed)) = self.open(inputs).await? else {
            return Ok(Default::default());
        };
        // The plan has to be judged by what a running apply leaves behind.
        let may_wait = workspace.loader.services.lock_timeout.is_some()
            && !self.plan.is_destroy
            && workspace.loader.pattern.moves.is_none();
        if may_wait && workspace.store.lock_status()?.is_some() {
            drop(workspace.lock()?);
        }

        let policies = &self.plan.options.policies;
        let attempts = reviewed.attempts(&*workspace.view()?)?;
        if attempts.is_empty() && self.has_begun_moves(&workspace)? {
            workspace.check_reviewed_after_moves(&reviewed)?;
        } else {
            workspace.check_reviewed(&reviewed, policies).await?;
        }
        if !attempts.is_finished {
            self.check_readers(&reviewed)?;
            self.repository
                .note_objects(&self.review.name, &workspace, &reviewed)?;
        }

        // A destroy removes the outputs of a root only after its readers are gone.
        let outputs = if self.plan.is_destroy && attempts.is_empty() {
            OutputStatus::AsReviewed
        } else if self.plan.is_destroy {
            OutputStatus::Awaited
        } else if reviewed.has_outputs_to_store() {
            let planned = OutputSource::Planned(Arc::new(RootOutputs {
                published: Some(workspace.reviewed_outputs(&reviewed)?),
                ..RootOutputs::default()
            }));
            self.repository.links.share_outputs(self.index, planned);
            OutputStatus::Awaited
        } else if reviewed.has_newer_outputs(&*workspace.view()?)? {
            OutputStatus::ChangedByOthers
        } else {
            OutputStatus::AsReviewed
        };
        let check = RootCheck {
            inputs,
            attempts,
            has_something_to_record: !self.review.moves.is_empty()
                || self
                    .repository
                    .has_something_to_record(&workspace, &reviewed)?,
        };
        Ok((check, outputs))
    }

    /// Whether an earlier run has begun or made one of the moves that the review has shown.
    fn has_begun_moves(&self, workspace: &Workspace) -> Result<bool, Error> {
        if self.review.moves.is_empty() {
            return Ok(false);
        }
        // A move opens a transaction in both states before it freezes the source.
        let last = workspace.view()?.last_transaction()?;
        let was_killed = last.is_some_and(|last| {
            last.ended.is_none() && StateCommand::of(&last) == Some(StateCommand::Move)
        });
        Ok(was_killed || !self.repository.pending_moves().are_untouched(self.review))
    }

    /// Fails if the plan destroys something or changes an output, and a root that depends on this one
    /// has been applied since. The states do not show whether the newer code needs the object, or
    /// has put the old output into a resource for which this plan has no step.
    pub(super) fn check_readers(&self, reviewed: &Plan) -> Result<(), Error> {
        let mut outputs = reviewed.published().iter().chain(reviewed.outputs());
        let changed = outputs.find(|output| output.action != PublishAction::Create);
        let effect = match (reviewed.first_loss(), changed) {
            (Some(lost), _) => format!("destroys {lost}"),
            (None, Some(output)) => format!("changes the output {}", output.name),
            (None, None) => return Ok(()),
        };
        let repository = self.repository;
        let mut seen = BTreeSet::new();
        let mut open = repository.links.dependents_of(self.index);
        while let Some(index) = open.pop_first() {
            seen.insert(index);
            open.extend(&repository.links.dependents_of(index) - &seen);

            let reader = RootApply::new(repository, self.plan, index, self.observer);
            let Some(RootApply { review, .. }) = reader.filter(|one| one.review.plan.is_some())
            else {
                continue;
            };
            let loader = repository.loader_of(index)?;
            let Some(plan) = self.plan.decode(review, &loader, PlanParts::All)? else {
                continue;
            };
            let state = loader.open_state()?.into_store().without_warnings();
            if let Some(transaction) = plan.first_other_apply(&*current_view(&state)?)? {
                let summary = format!(
                    "the plan is stale: it {effect}, and the root {}, which depends on this \
                     root, has been applied since (transaction {transaction})",
                    review.name
                );
                return Err(Error::of(Diagnostic::error(STALE, summary).with_help(
                    "bring the code up to date with what has been applied, and create a new plan",
                )));
            }
        }
        Ok(())
    }
}

pub(super) fn is_stale(error: &Error) -> bool {
    error.diagnostics.iter().any(|one| one.code == STALE)
}

fn lacks_outputs(error: &Error) -> bool {
    let mut errors = error.diagnostics.iter().filter(|one| one.is_error());
    errors.all(|one| one.code == codes::SPECIFICATION_PRESENCE || one.code == MISSING_OUTPUT)
}
