//! One step of an apply: replan and compare, write the intent, call the provider, and record the
//! result.
//!
//! The intent is durable before the provider is called, and the result is durable before it is
//! reported, and no later than the intents of its dependents. A call that ends without a response
//! leaves its intent open, so that the next run finds out what happened.

mod adopted;
mod call;
mod cancelled;
mod confirm;
mod create_update;
mod delete;
mod import;
mod invoke;
mod provision;
mod replan;
mod same_object;
mod unconfirmed;
mod unfinished;

use std::collections::{BTreeMap, HashSet};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use pravo_diag::Diagnostic;
use pravo_model::front_end::provisioner::Provisioner;
use pravo_model::front_end::{Language, Remedy};
use pravo_model::plan::Action;
use pravo_model::provider::CallKind;
use pravo_model::provider::InputFiles;
use pravo_model::state::{Change, IntentAction, StateError, StateWriter};
use pravo_model::{Address, Location};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::group_commit::{CallLimit, CommitHold, CommitReceipt, Turn, TurnQueue};
use super::locations;
use super::objects_in_use::ObjectsInUse;
use super::operations::RunningOperations;
use super::policies::DeferredRules;
use super::recheck::RecheckPlan;
use super::results::ProducedObject;
use super::schedule::{OpenSteps, StepId};
use crate::bodies::Body;
use crate::diagnostics::Failed;
use crate::objects::guard::CreateGuard;
use crate::plan::{StepTarget, Work};
use crate::providers::consent::Consent;
use crate::providers::pool::{ProviderPool, ProviderSlot, RunningProvider};
use crate::providers::services::RunServices;
use crate::providers::subject::Subject;
use crate::records::fingerprint::Fingerprints;
use crate::records::{Intent, Record};
use crate::run::failure::state_diagnostic;
use crate::run::interrupt::Interrupt;
use crate::run::observer::{Observer, Operation, RunEvent};
use crate::run::shell::Provisioning;
use crate::validity::Problem;

/// How often a long operation reports that it is still running.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// What all steps of an apply share.
pub(super) struct StepContext {
    pub(super) pool: Arc<ProviderPool>,
    pub(super) services: Arc<RunServices>,
    pub(super) recheck: RecheckPlan,
    pub(super) objects_in_use: ObjectsInUse,
    /// The resources that are replaced by `replace_triggered_by`.
    pub(super) triggered: HashSet<Address>,
    /// The imported records whose secrets a saved plan has left out, until their first step has
    /// read them.
    pub(super) incomplete_imports: Mutex<HashSet<Address>>,
    /// Where the provider instances of a saved plan have to point.
    pub(super) locations: BTreeMap<Address, Location>,
    pub(super) consent: Consent,
    pub(super) deferred_rules: DeferredRules,
    /// In a test, the objects that no create may take over.
    pub(super) create_guard: Option<Arc<dyn CreateGuard>>,
    pub(super) provisioning: Provisioning,
    pub(super) interrupt: Interrupt,
    pub(super) operations: RunningOperations,
    pub(super) parallelism: usize,
    /// Whether a step may end before its result is durable. That is safe only if all that follows
    /// writes an intent before it has any effect, which an action does not.
    pub(super) queues_results: bool,
    /// The plan's key, for digests.
    pub(super) key: [u8; 32],
    pub(super) observer: Arc<dyn Observer>,
    pub(super) writer: Arc<dyn StateWriter>,
    /// Limits how many steps replan at the same time.
    pub(super) preparing: Arc<Semaphore>,
    /// Limits how many provider calls run at the same time.
    pub(super) turns: Arc<TurnQueue>,
}

/// A step that is ready.
pub(super) struct StepJob {
    pub(super) step: StepId,
    pub(super) work: Work,
    pub(super) target: Arc<StepTarget>,
    pub(super) subject: Subject,
    pub(super) slot: Arc<ProviderSlot>,
    /// The body, unless the step is a deletion.
    pub(super) body: Option<Box<Body>>,
    pub(super) fingerprints: Option<Fingerprints>,
    /// The current record.
    pub(super) record: Option<Record>,
    /// When the replacement began, and the id of the new object.
    pub(super) replacing: Option<(Instant, Option<String>)>,
    /// The other steps that were not yet done when this one started.
    pub(super) concurrent: OpenSteps,
    pub(super) has_dependents: bool,
    /// These taint the resources that the step's change replaces. They are committed with the
    /// intent, and again with a successful result in case another step has overwritten them.
    pub(super) taints: Vec<Change>,
    /// For an action, the records in which it is pending.
    pub(super) waiting_records: Vec<Record>,
    /// They run after a create, or before a deletion.
    pub(super) provisioners: Vec<Provisioner>,
}

/// What a step did.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StepOutcome {
    Added,
    Changed,
    Destroyed,
    Read,
    /// A read has failed, which was allowed.
    Unread,
    Invoked,
    Unchanged,
    /// The run ended before the step got its turn, so the next run can do it.
    NotStarted,
}

/// A finished step.
pub(super) struct StepResult {
    pub(super) step: StepId,
    pub(super) address: Address,
    pub(super) result: Result<StepOutcome, Failed>,
    /// The new record, or `None` if the step did not change it.
    pub(super) record: Option<Option<Record>>,
    /// The object, if one was created, updated or read.
    pub(super) produced: Option<ProducedObject>,
    /// The files that the provider has read to plan that object.
    pub(super) files: Option<InputFiles>,
    /// The key of the object that a create deposed.
    pub(super) deposed: Option<String>,
    /// Whether the provider was called, and may have made the change.
    pub(super) may_have_changed: bool,
    pub(super) began: Instant,
    pub(super) diagnostics: Vec<Diagnostic>,
    /// Set if the step has succeeded, but its result may not be durable yet.
    pub(super) queued: Option<QueuedResult>,
}

/// A result that is waiting for its commit.
pub(super) struct QueuedResult {
    pub(super) receipt: CommitReceipt,
    pub(super) hold: Option<Arc<CommitHold>>,
    /// `None` for a deletion.
    pub(super) object: Option<UnrecordedObject>,
}

/// What the user has to know if the record of an object cannot be written.
pub(super) struct UnrecordedObject {
    id: Option<String>,
    /// Whether the state knows nothing of the object. An updated one still has its earlier record.
    is_new: bool,
    language: Language,
}

impl UnrecordedObject {
    pub(super) fn error(&self, address: &Address) -> Diagnostic {
        let id = self.id.as_ref().map(|id| format!(" (id {id})"));
        let text = format!(
            "{address}: the change was applied{}, but could not be recorded",
            id.unwrap_or_default()
        );
        let error = Diagnostic::error("state.lost", text);
        if !self.is_new {
            return error.with_help("apply again once the state is writable");
        }
        error.with_help(format!(
            "unless its result was saved for recovery, import the object with {} once the state \
             is writable",
            self.language.spell(Remedy::Import)
        ))
    }
}

/// A step in progress.
struct RunningStep<'a> {
    context: &'a StepContext,
    job: &'a StepJob,
    /// The permit for replanning. It is released while the step waits for its turn.
    permit: Option<OwnedSemaphorePermit>,
    /// Held from before the intent to the end of the step, if the provider applies only one change
    /// at a time.
    serial: Option<OwnedSemaphorePermit>,
    turn: Option<Turn>,
    /// These keep the results of the step's dependencies from being committed before its intent can
    /// join them.
    holds: Vec<Arc<CommitHold>>,
    /// Whether the change has read local files, although its plan has not.
    has_unplanned_files: bool,
    step_result: StepResult,
}

/// Runs a step to its end, and reports a failure to the observer.
pub(super) async fn run(
    context: Arc<StepContext>,
    mut job: StepJob,
    holds: Vec<Arc<CommitHold>>,
) -> StepResult {
    // The semaphores are never closed.
    let permit = Arc::clone(&context.preparing).acquire_owned().await.ok();
    let mut step_result = StepResult {
        step: job.step,
        address: job.target.address.clone(),
        result: Err(Failed),
        record: None,
        produced: None,
        files: None,
        deposed: None,
        may_have_changed: false,
        began: Instant::now(),
        diagnostics: Vec::new(),
        queued: None,
    };
    if context.interrupt.level() > 0 {
        step_result.result = Ok(StepOutcome::NotStarted);
        return step_result;
    }

    let completed = import::complete(&context, &mut job, &mut step_result.diagnostics).await;
    let mut run = RunningStep {
        context: &context,
        job: &job,
        permit,
        serial: None,
        turn: None,
        holds,
        has_unplanned_files: false,
        step_result,
    };
    let located = run.check_location().await;
    let result = match &job.work {
        _ if completed.and(located).is_err() => Err(Failed),
        Work::Create => run.create().await,
        Work::Update => run.update().await,
        Work::Invoke => run.invoke().await,
        Work::Read => run.read_data().await,
        Work::Delete if job.target.action != Action::CreateThenDelete => run.delete_current().await,
        Work::Delete => run.delete_previous().await,
        Work::DeleteDeposed(key) => run.delete_deposed(key, Operation::DeleteDeposed).await,
    };

    let mut step_result = run.step_result;
    if let (Work::Create | Work::Update, Some(Some(record))) = (&job.work, &step_result.record) {
        context.objects_in_use.note_written(&job.subject, record);
    }
    context.operations.end(&step_result.address);
    step_result.result = result;
    if result.is_err() {
        let errors = step_result
            .diagnostics
            .iter()
            .filter(|diagnostic| diagnostic.is_error())
            .cloned()
            .collect();
        context.observer.event(RunEvent::Failed {
            address: step_result.address.clone(),
            diagnostics: errors,
        });
    }
    step_result
}

impl<'a> RunningStep<'a> {
    fn event(&self, event: RunEvent) {
        self.context.observer.event(event);
    }

    /// For a saved plan, checks that the step's provider points to the planned location. Updates
    /// and deletions are checked against the location of their object instead.
    async fn check_location(&mut self) -> Result<(), Failed> {
        let job = self.job;
        if !matches!(job.work, Work::Create | Work::Read | Work::Invoke) {
            return Ok(());
        }
        let instance = &job.target.instance;
        let Some(planned) = self.context.locations.get(instance) else {
            return Ok(());
        };
        locations::check(
            &self.context.pool,
            &job.slot,
            instance,
            planned,
            &mut self.step_result.diagnostics,
        )
        .await
    }

    /// Fails the step because its provider has violated the protocol.
    fn bug(&mut self, what: &str, problems: &[Problem]) -> Failed {
        let subject = &self.job.subject;
        self.step_result
            .diagnostics
            .push(subject.reporter.bug(subject.package(), what, problems));
        Failed
    }

    /// Waits for a turn to call the provider, and for the `intent` to be durable. Returns `false`
    /// if the run ends first. The changes in `undo` have then withdrawn the intent, if it was
    /// written.
    ///
    /// The permit for replanning is released first, so that other steps are prepared while this one
    /// waits. After `true`, the caller must close the intent, unless it cannot tell the outcome of
    /// the call.
    async fn begin(
        &mut self,
        provider: &RunningProvider,
        mut intent: Vec<Change>,
        undo: Vec<Change>,
    ) -> Result<bool, Failed> {
        self.permit = None;
        // A step that is only queued has no intent, so a kill leaves no doubt about it.
        if self.serial.is_none()
            && let Some(serial) = &provider.serial
        {
            self.serial = Arc::clone(serial).acquire_owned().await.ok();
        }

        // After a kill, no plan could tell whether a trigger has changed.
        intent.extend(self.job.taints.iter().cloned());
        let holds = std::mem::take(&mut self.holds);
        self.turn = self
            .context
            .turns
            .begin(intent, undo.clone(), holds, self.call_limit())
            .await
            .map_err(|error| self.fail_unwritten(&error))?;
        if self.turn.is_none() {
            return Ok(false);
        }

        // The turn may have come before the apply noticed an interrupt.
        if !self.context.operations.try_begin(&self.step_result.address) {
            self.commit(undo).await?;
            return Ok(false);
        }
        self.context
            .writer
            .calling(&self.step_result.address)
            .map_err(|error| self.fail_unwritten(&error))?;
        self.step_result.may_have_changed = true;
        Ok(true)
    }

    /// The limit that lets this step exceed the usual parallelism, if it may. A deletion never does,
    /// so that an interrupt can stop a mistake early.
    fn call_limit(&self) -> Option<CallLimit> {
        let job = self.job;
        let may_exceed = matches!(job.work, Work::Create | Work::Update)
            && job.subject.has_independent_writes()
            && job.provisioners.is_empty();
        if !may_exceed {
            return None;
        }
        let slot = Arc::clone(&job.slot);
        let usual = self.context.parallelism;
        Some(Box::new(move || slot.parallelism(CallKind::Change, usual)))
    }

    /// Notes that the provider has reported a failure and has not made the change. That is not
    /// believed of a provider that was told to stop, which may only have stopped waiting.
    fn note_no_change(&mut self) {
        self.step_result.may_have_changed = self.context.operations.are_cancelled();
    }

    /// Ends the step's turn, if it has one, and waits until its result is durable.
    async fn commit(&mut self, changes: Vec<Change>) -> Result<(), Failed> {
        self.permit = None;
        self.holds.clear();
        self.context
            .turns
            .commit(self.turn.take(), changes)
            .await
            .map_err(|error| self.fail_unwritten(&error))
    }

    /// Whether the step may end with [`Self::queue_result`].
    fn may_queue_result(&self) -> bool {
        self.context.queues_results
            && self.job.taints.is_empty()
            && self.job.provisioners.is_empty()
    }

    /// Ends the step's turn and queues its result, without waiting for the commit. The event
    /// `completed` is reported once the result is durable.
    fn queue_result(
        &mut self,
        changes: Vec<Change>,
        completed: RunEvent,
        object: Option<UnrecordedObject>,
    ) {
        let observer = Arc::clone(&self.context.observer);
        let (receipt, hold) = self.context.turns.submit(
            self.turn.take(),
            changes,
            Some(Box::new(move || observer.event(completed))),
            self.job.has_dependents,
        );
        self.step_result.queued = Some(QueuedResult {
            receipt,
            hold,
            object,
        });
    }

    /// Fails the step because the state could not be written.
    fn fail_unwritten(&mut self, error: &StateError) -> Failed {
        self.step_result.diagnostics.push(state_diagnostic(error));
        Failed
    }

    /// Reports that the provider is about to be called.
    fn report_started(&self, operation: Operation, id: Option<String>) {
        tracing::debug!(address = %self.step_result.address, ?operation, "calling the provider");
        self.event(RunEvent::Started {
            address: self.step_result.address.clone(),
            operation,
            id,
        });
    }

    /// Builds the event for an operation that has succeeded.
    fn completed_event(
        &self,
        operation: Operation,
        began: Instant,
        id: Option<String>,
    ) -> RunEvent {
        RunEvent::Completed {
            address: self.step_result.address.clone(),
            operation,
            elapsed: began.elapsed(),
            id,
        }
    }

    /// The change that opens the intent of this step. `deposed` is the key of the object if that is
    /// a deposed one, and `record` is what a create is going to record.
    fn open_intent(
        &self,
        action: IntentAction,
        deposed: Option<String>,
        record: Option<Record>,
    ) -> Change {
        Change::Open(
            Intent {
                address: self.step_result.address.clone(),
                action,
                deposed,
                record: record.map(Box::new),
                transaction: self.context.writer.transaction(),
            }
            .into(),
        )
    }

    /// The change that closes the intent of this step, for the current object or the `deposed` one.
    fn close_intent(&self, deposed: Option<String>) -> Change {
        Change::Close(self.step_result.address.clone(), deposed)
    }
}
