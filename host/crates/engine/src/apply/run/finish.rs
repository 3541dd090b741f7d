//! Waits for jobs, and accounts for steps that are done, failed or skipped.

use std::collections::VecDeque;
use std::sync::Arc;

use futures::FutureExt;
use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::specification::Kind;
use pravo_model::state::StateError;
use tokio::task::JoinError;

use super::interrupts::wait_for_preparations;
use super::{Applier, FinishedJob};
use crate::apply::group_commit::CommitHold;
use crate::apply::schedule::{StepId, StepState};
use crate::apply::step::{QueuedResult, StepOutcome, StepResult};
use crate::diagnostics::Failed;
use crate::records::ledger::input_files;
use crate::run::failure::state_diagnostic;
use crate::run::observer::RunEvent;

/// A step whose dependents have been released before its result was known to be durable.
pub(super) struct UncommittedStep {
    step: StepId,
    address: Address,
    outcome: StepOutcome,
    queued: QueuedResult,
}

impl Applier<'_> {
    /// Waits for a job to end, for a result to become durable, or for an interrupt. Returns `false`
    /// if there is neither a job nor such a result.
    ///
    /// This first releases the holds that delay the next commit, since the steps that could join
    /// that commit have been started and have their own copies. Keeping them while waiting would
    /// delay every commit.
    pub(super) async fn wait_for_progress(&mut self) -> bool {
        self.holds.clear();
        self.notice_interrupt();
        if self.jobs.is_empty() && self.uncommitted.is_empty() {
            return false;
        }

        let was_interrupted = self.applied.interrupted;
        let awaits_only_preparations = self.awaits_only_preparations();
        tokio::select! {
            biased;
            () = self.request.engine.interrupt.reached(1), if !was_interrupted => self.notice_interrupt(),
            () = self.request.engine.interrupt.reached(2), if was_interrupted => self.cut_off().await,
            Some(written) = next_commit(&mut self.uncommitted) => self.confirm_commit(written),
            Some(finished) = self.jobs.join_next() => self.finish_job(finished),
            () = wait_for_preparations(), if awaits_only_preparations => self.stop_providers().await,
        }

        // Also handle everything else that is ready, so that the next steps start together.
        while let Some(Some(written)) = next_commit(&mut self.uncommitted).now_or_never() {
            self.confirm_commit(written);
        }
        while let Some(finished) = self.jobs.try_join_next() {
            self.finish_job(finished);
        }
        true
    }

    /// Waits until all results that have been queued are durable.
    pub(super) async fn confirm_all(&mut self) {
        while let Some(written) = next_commit(&mut self.uncommitted).await {
            self.confirm_commit(written);
        }
    }

    /// Accounts for the commit of the oldest uncommitted result.
    ///
    /// Results become durable in the order in which they were queued, so `written` must come from
    /// the receipt at the front of `uncommitted`. The step's dependents were already released, but
    /// the step is counted only now.
    fn confirm_commit(&mut self, written: Result<(), StateError>) {
        let Some(UncommittedStep {
            step,
            address,
            outcome,
            queued,
        }) = self.uncommitted.pop_front()
        else {
            return;
        };
        self.overlay.settle(&address, step, written.is_ok());
        let Err(error) = written else {
            return self.count_outcome(outcome);
        };

        // The failed commit has ended the run, so no dependent has called its provider.
        let mut errors = vec![state_diagnostic(&error)];
        errors.extend(queued.object.map(|object| object.error(&address)));
        self.applied.errors.extend_from_slice(&errors);
        self.context.observer.event(RunEvent::Failed {
            address,
            diagnostics: errors,
        });
        self.fail(step);
    }

    /// Adds a step whose result is durable to the counts of the transaction.
    fn count_outcome(&mut self, outcome: StepOutcome) {
        let counts = &mut self.applied.transaction;
        match outcome {
            StepOutcome::Added => counts.added += 1,
            StepOutcome::Changed => counts.changed += 1,
            StepOutcome::Destroyed => counts.destroyed += 1,
            _ => {}
        }
    }

    /// Handles a job that has ended. A job that has panicked keeps all further calls from
    /// beginning.
    pub(super) fn finish_job(&mut self, finished: Result<FinishedJob, JoinError>) {
        match finished {
            Ok(FinishedJob::Step(result)) => self.finish_step(*result),
            Ok(FinishedJob::Call(call, result, mut diagnostics)) => {
                self.results
                    .answers
                    .finish_call(&call, result, &mut diagnostics);
                self.report_diagnostics(diagnostics);
            }
            Ok(FinishedJob::Open(address, opened, diagnostics)) => {
                self.report_diagnostics(diagnostics);
                self.results.resolve(&address, opened);
            }
            Err(error) => {
                self.context.turns.end();
                let text = format!("a step failed with an internal error: {error}");
                self.applied.errors.push(
                    Diagnostic::error("engine.job", text)
                        .with_help("this is a bug in pravo; please report it"),
                );
            }
        }
    }

    /// Keeps the errors for the result of the apply, and reports the warnings at once.
    fn report_diagnostics(&mut self, diagnostics: Vec<Diagnostic>) {
        for diagnostic in diagnostics {
            if diagnostic.is_error() {
                self.applied.errors.push(diagnostic);
            } else {
                self.context.observer.event(RunEvent::Warning {
                    diagnostic: Box::new(diagnostic),
                });
            }
        }
    }

    /// Takes over the result of a step: updates the current records, answers the questions about
    /// its object, and releases or skips the steps that depend on it.
    ///
    /// `record` is `None` if the step has left the record alone, and `Some(None)` if it has removed
    /// it. A failed step may have written a record too, so that is handled first. With `queued`,
    /// the result may not be durable yet: the dependents are released now, and
    /// [`Self::confirm_commit`] counts the step later.
    fn finish_step(&mut self, finished: StepResult) {
        let StepResult {
            step,
            address,
            result,
            record,
            produced,
            deposed,
            may_have_changed,
            began,
            diagnostics,
            files,
            queued,
        } = finished;
        let target = self.schedule.task(step).map(|(_, target)| target);
        for occupied in target.iter().flat_map(|target| target.occupied()) {
            self.busy.remove(occupied);
            self.schedule.wake(occupied);
        }
        self.report_diagnostics(diagnostics);

        if let Some(record) = record {
            let was_listed = || self.listed_files.get(&address).is_some();
            if (record.is_none() || produced.is_some()) && (files.is_some() || was_listed()) {
                self.file_lists.set(&address, files.as_ref());
            }
            if let Some((record, produced)) = record.as_ref().zip(produced.as_ref())
                && record.head.kind == Kind::Resource
            {
                let providers = self.context.pool.providers();
                let files = input_files(&self.key, providers, record, &produced.value);
                self.input_files
                    .extend(files.map(|files| (address.clone(), files)));
            }
            match queued {
                Some(_) => self.overlay.queue(&address, step, record),
                None => self.overlay.write(&address, record),
            }
        }
        if let Some(target) = target {
            // The step may have written other records than its own.
            if !target.replaces.is_empty()
                || !target.postpones.is_empty()
                || !target.completes.is_empty()
            {
                self.overlay.reopen();
            }
            if !may_have_changed && matches!(result, Err(Failed) | Ok(StepOutcome::NotStarted)) {
                self.taints.release(step, target);
            }
        }

        match (result, queued) {
            (Err(Failed), _) => return self.fail(step),
            (Ok(StepOutcome::NotStarted), _) => return self.schedule.set(step, StepState::Queued),
            (Ok(StepOutcome::Unread), _) => self.results.resolve(&address, None),
            (Ok(outcome), None) => self.count_outcome(outcome),
            (Ok(outcome), Some(mut queued)) => {
                let is_new =
                    |hold: &Arc<CommitHold>| !self.holds.iter().any(|held| Arc::ptr_eq(held, hold));
                let hold = queued.hold.take().filter(is_new);
                self.holds.extend(hold);
                self.uncommitted.push_back(UncommittedStep {
                    step,
                    address: address.clone(),
                    outcome,
                    queued,
                });
            }
        }

        if let Some(produced) = produced {
            if deposed.is_some() {
                self.replacing.insert(
                    address.clone(),
                    (began, produced.subject.id(&produced.value)),
                );
            }
            self.results.resolve(&address, Some(produced));
        }
        self.schedule.finish(step);
        self.schedule.report_progress(&*self.context.observer);
        self.opening
            .extend(self.unopened.remove(&step).unwrap_or_default());
    }

    /// Counts a step as failed, and skips the steps that wait for it.
    pub(super) fn fail(&mut self, step: StepId) {
        self.applied.transaction.failed += 1;
        self.applied
            .failed
            .extend(self.schedule.address(step).cloned());
        self.abort(step, StepState::Failed);
    }

    /// Skips a step whose body reads a function or an ephemeral that failed.
    pub(super) fn skip(&mut self, step: StepId) {
        if self.schedule.state(step).is_pending() {
            self.skipped.extend(self.schedule.address(step).cloned());
            self.abort(step, StepState::Skipped);
        }
    }

    fn abort(&mut self, step: StepId, state: StepState) {
        if let Some(cause) = self.schedule.address(step) {
            self.abort_because(step, state, cause);
        }
    }

    /// Ends a step in `state`, and skips the steps that wait for it. The skipped addresses are
    /// reported with `cause` as the reason. Returns the step followed by the skipped steps.
    ///
    /// Questions about the objects that these steps would have produced are answered as failed, and
    /// the ephemerals that waited for them are looked at again. Otherwise the evaluation would wait
    /// for them forever.
    pub(super) fn abort_because(
        &mut self,
        step: StepId,
        state: StepState,
        cause: &Address,
    ) -> Vec<StepId> {
        let aborted = [vec![step], self.schedule.abort(step, state)].concat();
        for &step in &aborted {
            self.opening
                .extend(self.unopened.remove(&step).unwrap_or_default());
            let Some(address) = self.schedule.address(step) else {
                continue;
            };
            if self.schedule.producer(address) == Some(step) {
                self.results.resolve(address, None);
            }
            if address != cause && self.skipped.insert(address.clone()) {
                self.context.observer.event(RunEvent::Skipped {
                    address: address.clone(),
                    because: cause.clone(),
                });
            }
        }
        aborted
    }

    /// Accounts for the steps that never started because the run was interrupted or the evaluation
    /// failed.
    pub(super) fn skip_the_rest(&mut self) {
        self.skipped.extend(
            self.schedule
                .find(StepState::is_pending)
                .into_iter()
                .filter_map(|step| self.schedule.address(step))
                .cloned(),
        );
        self.applied.skipped = self.skipped.drain().collect();
        self.applied.skipped.sort();

        // Without an error or an interrupt, every step should have got its body.
        if !self.applied.skipped.is_empty()
            && self.applied.errors.is_empty()
            && !self.applied.interrupted
        {
            let names: Vec<&str> = self
                .applied
                .skipped
                .iter()
                .take(10)
                .map(Address::as_str)
                .collect();
            let text = format!(
                "the evaluation produced no configuration for {}",
                names.join(", ")
            );
            self.applied
                .errors
                .push(Diagnostic::error("engine.stuck", text).with_help(
                    "this is a bug in pravo; please report it and include the specification",
                ));
        }
    }
}

/// Waits for the commit of the oldest result. Returns `None` if there is no result.
async fn next_commit(
    uncommitted: &mut VecDeque<UncommittedStep>,
) -> Option<Result<(), StateError>> {
    Some(uncommitted.front_mut()?.queued.receipt.durable().await)
}
