//! Steps that delete an object: the current one, the previous one in a replacement, or one that a
//! failed replacement left behind.

use pravo_model::Value;
use pravo_model::plan::Action;
use pravo_model::provider::ApplyRequest;
use pravo_model::state::{Change, IntentAction, Status};

use super::call::ChangeOutcome;
use super::{RunningStep, StepOutcome};
use crate::diagnostics::Failed;
use crate::providers::calls::ProviderCalls;
use crate::providers::pool::RunningProvider;
use crate::records::{CurrentObject, Handle};
use crate::records::{Deposed, Head, Object, Record};
use crate::run::observer::Operation;

impl RunningStep<'_> {
    /// Deletes the current object of the step's record, if there is one.
    pub(super) async fn delete_current(&mut self) -> Result<StepOutcome, Failed> {
        let job = self.job;
        let Some((record, object)) = job
            .record
            .as_ref()
            .and_then(|record| Some((record, record.object.clone()?)))
        else {
            return Ok(StepOutcome::Unchanged);
        };
        let handle = if job.target.action == Action::Delete {
            job.target.handle.clone()
        } else {
            object.handle.clone()
        };

        // The record outlives its current object only if it still has deposed objects.
        let rest = (!record.deposed.is_empty()).then(|| Record {
            object: None,
            head: Head {
                fingerprint: None,
                ..record.head.clone()
            },
            ..record.clone()
        });

        // The change that triggers a replacement may be recorded while this deletion runs.
        let is_triggered = self.context.triggered.contains(&record.address);
        let head = Head {
            fingerprint: None,
            last_read: record.head.last_read.after_failure(),
            status: if is_triggered {
                Status::Tainted
            } else {
                record.head.status
            },
            ..record.head.clone()
        };
        let kept = |object: Object| Record {
            object: Some(object),
            head: head.clone(),
            ..record.clone()
        };

        self.delete(
            &object,
            handle,
            Operation::Delete,
            IntentAction::Delete,
            None,
            rest,
            &kept,
        )
        .await
    }

    /// Deletes the object that the first half of this replacement has deposed.
    pub(super) async fn delete_previous(&mut self) -> Result<StepOutcome, Failed> {
        let key = self
            .job
            .record
            .as_ref()
            .and_then(|record| record.deposed.last())
            .map(|deposed| deposed.key.clone());
        match key {
            Some(key) => self.delete_deposed(&key, Operation::DeletePrevious).await,
            None => Ok(StepOutcome::Unchanged),
        }
    }

    /// Deletes the deposed object with this `key`, if the record still has it.
    ///
    /// A deposed object is an old one that a `create_before_destroy` replacement has yet to delete.
    pub(super) async fn delete_deposed(
        &mut self,
        key: &str,
        operation: Operation,
    ) -> Result<StepOutcome, Failed> {
        let job = self.job;
        let found = job.record.as_ref().and_then(|record| {
            Some((
                record,
                record.deposed.iter().find(|deposed| deposed.key == key)?,
            ))
        });
        let Some((record, deposed)) = found else {
            return Ok(StepOutcome::Unchanged);
        };

        // Work out what remains of the record. The dependencies of former objects go with the last
        // of those objects.
        let others: Vec<Deposed> = record
            .deposed
            .iter()
            .filter(|deposed| deposed.key != key)
            .cloned()
            .collect();
        let mut dependencies = record.head.dependencies.clone();
        if others.is_empty() {
            for former in &job.target.former_dependencies {
                dependencies = dependencies.without(former);
            }
        }
        let rest = (record.object.is_some()
            || !others.is_empty()
            || record.head.status == Status::Uncertain)
            .then(|| Record {
                head: Head {
                    has_deposed: !others.is_empty(),
                    dependencies,
                    ..record.head.clone()
                },
                deposed: others.clone(),
                ..record.clone()
            });

        let kept = |object: Object| {
            let mut record = record.clone();
            for deposed in &mut record.deposed {
                if deposed.key == key {
                    deposed.object = object.clone();
                }
            }
            record
        };
        let object = deposed.object.clone();
        let handle = object.handle.clone();
        self.delete(
            &object,
            handle,
            operation,
            IntentAction::DeleteDeposed,
            Some(key.to_owned()),
            rest,
            &kept,
        )
        .await
    }

    /// Deletes an object: writes the intent, runs the provisioners, calls the provider and records
    /// the result. An object that turns out to be still in use is only dropped from the record.
    ///
    /// `key` is set if the object is a deposed one. `rest` is the record without the object, or
    /// `None` if nothing remains of the record. `kept` builds the record from whatever a failed
    /// deletion leaves.
    ///
    /// The intent is a durable note that the deletion has begun. Every path closes it except a call
    /// without a reply, after which the next run has to find out whether the object still exists.
    #[expect(
        clippy::too_many_arguments,
        reason = "the parts of a delete that differ between current and deposed objects"
    )]
    async fn delete(
        &mut self,
        object: &Object,
        handle: Handle,
        operation: Operation,
        intent: IntentAction,
        key: Option<String>,
        rest: Option<Record>,
        kept: &(dyn Fn(Object) -> Record + Sync),
    ) -> Result<StepOutcome, Failed> {
        if let Some(user) = self.remaining_user(object, key.is_some()).await? {
            return self.leave_to(&user, key, rest, operation).await;
        }

        let job = self.job;
        let provider = self
            .context
            .pool
            .get(&job.slot, &mut self.step_result.diagnostics)
            .await?;
        let admitted = self.admit(&provider, &handle)?;
        self.check_not_adopted(&provider, object).await?;
        if let Err(mismatch) = provider.site.check_deletion(&handle) {
            self.step_result
                .diagnostics
                .push(mismatch.about(&self.step_result.address));
            return Err(Failed);
        }

        let prior = self.upgraded_object(&provider, object).await?;
        let opened = self.open_intent(intent, key.clone(), None);
        if !self
            .begin(
                &provider,
                vec![opened],
                vec![self.close_intent(key.clone())],
            )
            .await?
        {
            return Ok(StepOutcome::NotStarted);
        }
        if self.provision(&prior, &object.sensitive).await.is_err() {
            self.step_result.may_have_changed = false;
            self.commit(vec![self.close_intent(key)]).await?;
            return Err(Failed);
        }
        // An interrupt during the provisioners saves the object, because its deletion has not
        // begun.
        if self.context.interrupt.level() > 0 {
            self.step_result.may_have_changed = false;
            self.commit(vec![self.close_intent(key)]).await?;
            return Ok(StepOutcome::NotStarted);
        }

        let id = job.subject.id(&prior);
        let request = ApplyRequest {
            prior,
            planned: Value::Null,
            config: Value::Null,
            private: admitted.private.clone(),
        };
        let reported = self.step_result.diagnostics.len();
        let called = self
            .call(&provider, operation, id.clone(), &request, &admitted)
            .await;
        let reporter = &job.subject.reporter;
        let reply = match called {
            Ok(reply) => reply,
            Err(failure) => {
                self.step_result.diagnostics.push(reporter.failed(&failure));
                return Err(Failed);
            }
        };

        let failed = reply.outcome != ChangeOutcome::Succeeded;
        let left = reply.object.filter(|left| left.value.is_wholly_known());
        // No plan refreshes a deposed object, so one that is already gone would fail forever.
        if failed && key.is_some() && self.is_gone(&provider, request.prior, handle).await {
            self.step_result.diagnostics.truncate(reported);
        } else if failed || left.is_some() {
            return self.not_deleted(object, left, failed, key, kept).await;
        }

        let record = match &rest {
            Some(record) => Change::Put(record.clone().into()),
            None => Change::Remove(self.step_result.address.clone()),
        };
        let changes = vec![record, self.close_intent(key)];
        let completed = match (&job.replacing, operation) {
            (Some((began, new)), Operation::DeletePrevious) => {
                self.completed_event(operation, *began, new.clone())
            }
            _ => self.completed_event(operation, self.step_result.began, id),
        };
        if self.may_queue_result() {
            self.queue_result(changes, completed, None);
        } else {
            self.commit(changes).await?;
            self.event(completed);
        }
        self.step_result.record = Some(rest);
        Ok(StepOutcome::Destroyed)
    }

    /// Whether a read confirms that an object no longer exists. A failed read confirms nothing.
    async fn is_gone(&self, provider: &RunningProvider, value: Value, handle: Handle) -> bool {
        let mut calls = ProviderCalls {
            provider,
            subject: &self.job.subject,
            diagnostics: &mut Vec::new(),
        };
        calls
            .read(CurrentObject { value, handle })
            .await
            .is_ok_and(|found| found.value.is_null())
    }

    /// Records what is `left` of an object after a failed deletion, and fails the step. The object
    /// may still disappear, so the next plan visits it.
    async fn not_deleted(
        &mut self,
        object: &Object,
        left: Option<CurrentObject>,
        failed: bool,
        key: Option<String>,
        kept: &(dyn Fn(Object) -> Record + Sync),
    ) -> Result<StepOutcome, Failed> {
        if !failed {
            self.bug(
                "the provider reported a successful deletion, but returned the object",
                &[],
            );
        }
        let stored = left.and_then(|left| self.job.subject.store(&left, &object.sensitive).ok());
        let mut stored = stored.unwrap_or_else(|| object.clone());
        stored.handle.keep_unfinished(&object.handle);
        let record = kept(stored);
        self.note_no_change();
        self.commit(vec![
            self.close_intent(key),
            Change::Put(record.clone().into()),
        ])
        .await?;
        self.step_result.record = Some(Some(record));
        Err(Failed)
    }
}
