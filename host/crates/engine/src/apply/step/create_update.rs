//! Steps that create, update or read an object, and record the result.

use pravo_diag::Diagnostic;
use pravo_model::plan::Action;
use pravo_model::provider::ApplyRequest;
use pravo_model::specification::IgnoreChanges;
use pravo_model::state::{Change, Fingerprint, IntentAction, Status, Timestamp, TransactionId};
use pravo_model::{Path, Value};

use super::call::ChangeOutcome;
use super::unfinished::with_work;
use super::{RunningStep, StepOutcome, UnrecordedObject};
use crate::apply::results::ProducedObject;
use crate::bodies::ignore_changes::ignore_changes;
use crate::bodies::{Body, BodyRole};
use crate::diagnostics::{Failed, tolerate};
use crate::objects::guard::NewObject;
use crate::plan::Work;
use crate::providers::calls::{PlanVerdict, ProviderCalls};
use crate::providers::pool::RunningProvider;
use crate::providers::{old_sdk, unconfirmed};
use crate::records::location::AdmittedObject;
use crate::records::{CurrentObject, DecodedRecord as _, Handle, LastRead, recorded_marks};
use crate::records::{Deposed, Head, Object, Record};
use crate::run::observer::Operation;
use crate::secrets::marks;
use crate::shape::known_part;

impl RunningStep<'_> {
    /// The fingerprint of the step's body and of the files that were last planned. `ignored` says
    /// whether `ignore_changes` has hidden a difference.
    pub(super) fn fingerprint(&self, ignored: bool) -> Option<Fingerprint> {
        let fingerprints = self
            .job
            .fingerprints?
            .with_files(self.step_result.files.as_ref());
        Some(fingerprints.select(ignored))
    }

    /// The record for the new object, without the object itself.
    ///
    /// It keeps the deposed objects, which are old objects that a replacement has not deleted yet.
    /// A record has one set of dependencies for all its objects, so their former dependencies stay
    /// until they are gone.
    fn new_record(&self, body: &Body) -> Record {
        let target = &self.job.target;
        let deposed = self
            .job
            .record
            .as_ref()
            .map(|record| record.deposed.clone())
            .unwrap_or_default();
        let mut dependencies = target.dependencies.clone();
        if !deposed.is_empty() || target.action == Action::CreateThenDelete {
            let former = target.former_dependencies.iter().cloned().collect();
            dependencies = dependencies.union(&former);
        }

        Record {
            address: target.address.clone(),
            type_name: target.type_name.clone(),
            head: Head {
                fingerprint: self.fingerprint(false),
                last_read: LastRead::At(Timestamp::now()),
                status: Status::Ready,
                kind: target.kind,
                has_deposed: !deposed.is_empty(),
                dependencies,
            },
            binding: target.binding.clone(),
            instance: target.instance.clone(),
            object: None,
            deposed,
            create_before_destroy: target.action == Action::CreateThenDelete
                || body.meta.create_before_destroy,
            transaction: TransactionId(0),
        }
    }

    /// The `last_read` for a record that is written now. An update does not count as a read, and a
    /// step that is still to come may change the object again.
    ///
    /// `Unverified` and `Suspect` have the object read after the steps, or else by the next plan.
    /// `Unverified` is the stronger mark, so it is tested first. `Assumed` means that pravo has
    /// never read the object, which stays true after an update.
    fn last_read(&self, record: &Record, failed: bool) -> LastRead {
        let job = self.job;
        let before_update = match &job.record {
            Some(old) if job.work == Work::Update => Some(old.head.last_read),
            _ => None,
        };
        let stays_unverified = before_update == Some(LastRead::Unverified);
        if stays_unverified || self.context.recheck.is_due(&record.address, job.concurrent) {
            LastRead::Unverified
        } else if failed || self.context.recheck.suspects.contains(&record.address) {
            LastRead::Suspect
        } else if before_update == Some(LastRead::Assumed) {
            LastRead::Assumed
        } else {
            LastRead::At(Timestamp::now())
        }
    }

    /// Returns the sensitive paths of the new `object`: the planned paths, and those of the old
    /// object whose values are unchanged.
    pub(super) fn marks(&self, object: &Value) -> Vec<Path> {
        let job = self.job;
        let retained = match recorded_marks(job.record.as_ref()) {
            [] => Vec::new(),
            recorded => marks::retained(
                recorded,
                &job.subject.restore_current(job.record.as_ref()),
                object,
            ),
        };
        job.body
            .as_ref()
            .map(|body| {
                job.subject.marks_of_object(
                    body,
                    object,
                    &marks::union([&retained, &job.target.sensitive]),
                )
            })
            .unwrap_or_default()
    }

    /// Returns the known part of an object that is about to be created, to be stored in its intent.
    /// Returns `None` if that part is not enough for a read to find the object.
    fn identity(&self, planned: &Value, admitted: &AdmittedObject) -> Option<Object> {
        if !self.job.subject.schema().findable {
            self.job.subject.identity(planned)?;
        }

        // A create that waits may be killed long after it has made its object, which may even be
        // gone again by the next plan. The provider then needs what it has noted while planning.
        let private = if self.job.subject.features().waits.is_some() {
            admitted.private.clone()
        } else {
            Vec::new()
        };
        let mut object = CurrentObject {
            value: known_part(planned),
            handle: admitted.locate(private),
        };
        object.handle.set_unfinished(self.work_after_create());
        self.job.subject.store(&object, &self.marks(planned)).ok()
    }

    /// Checks the rules that have waited for the values of this object.
    fn check_policies(&mut self, object: &Value) -> Result<(), Failed> {
        let rules = &self.context.deferred_rules;
        let address = &self.job.target.address;
        if !rules.covers(address) {
            return Ok(());
        }
        let sensitive = marks::union([&self.marks(object), &self.job.subject.sensitive(object)]);
        let violations = rules.check(address, object, &sensitive);
        if violations.is_empty() {
            return Ok(());
        }
        self.step_result.diagnostics.extend(violations);
        Err(Failed)
    }

    /// In a test, refuses to write an object that belongs to somebody else.
    async fn check_ownership(
        &mut self,
        provider: &RunningProvider,
        prior: &Value,
        planned: &Value,
    ) -> Result<(), Failed> {
        let Some(guard) = &self.context.create_guard else {
            return Ok(());
        };
        let subject = &self.job.subject;
        let object = NewObject {
            address: subject.address(),
            package: subject.package(),
            type_name: &subject.type_name,
            schema: subject.schema(),
            location: provider.site.location(),
            prior,
            planned,
        };
        let providers = self.context.pool.providers();
        let checked = guard.check(providers, &**provider, &object).await;
        checked.map_err(|refusal| {
            self.step_result.diagnostics.push(refusal);
            Failed
        })
    }

    /// Creates the step's object: plans it again, writes the intent, calls the provider and records
    /// the result.
    ///
    /// The intent is a durable note that the provider is about to be called, from which the next
    /// run recovers after a kill. Every check that can refuse the create comes before it.
    /// Afterwards, the intent is closed only if the outcome is known, and stays open if an object
    /// may exist that is not recorded.
    pub(super) async fn create(&mut self) -> Result<StepOutcome, Failed> {
        let job = self.job;
        let provider = self
            .context
            .pool
            .get(&job.slot, &mut self.step_result.diagnostics)
            .await?;
        // An object is created only in the location for which it was planned.
        self.admit(&provider, &job.target.handle)?;
        let handle: &Handle = if job.target.action.is_replace() {
            &job.target.handle
        } else {
            Handle::NONE
        };
        let (plan, config) = self
            .replan(&provider, &Value::Null, handle, &IgnoreChanges::None)
            .await?;
        let Some(body) = job.body.as_deref() else {
            return Err(Failed);
        };
        self.check_policies(&plan.planned)?;
        let admitted = self.admit(&provider, &plan.handle)?;
        self.claim_object(&Value::Null, &plan)?;
        self.check_ownership(&provider, &Value::Null, &plan.planned)
            .await?;

        let mut base = self.new_record(body);
        // However the run ends, the object is tainted until its provisioners have succeeded.
        if !job.provisioners.is_empty() {
            base.head.status = Status::Tainted;
        }

        // A replacement that creates first deposes the current object, in the same commit as its
        // intent.
        let mut changes = Vec::new();
        let mut deposed = None;
        let creates_first = job.target.action == Action::CreateThenDelete;
        if creates_first
            && let Some((record, object)) = job
                .record
                .as_ref()
                .and_then(|record| Some((record, record.object.clone()?)))
        {
            let key = record.new_deposed_key();
            base.deposed.push(Deposed {
                key: key.clone(),
                object,
            });
            base.head.has_deposed = true;
            let waiting = Record {
                object: None,
                deposed: base.deposed.clone(),
                head: Head {
                    has_deposed: true,
                    fingerprint: None,
                    ..record.head.clone()
                },
                ..record.clone()
            };
            changes.push(Change::Put(waiting.clone().into()));
            deposed = Some((key, waiting));
        }

        let intended = Record {
            object: self.identity(&plan.planned, &admitted),
            head: Head {
                fingerprint: None,
                ..base.head.clone()
            },
            ..base.clone()
        };
        changes.push(self.open_intent(IntentAction::Create, None, Some(intended)));
        if !self
            .begin(&provider, changes, self.rollback(creates_first))
            .await?
        {
            return Ok(StepOutcome::NotStarted);
        }
        if let Some((key, waiting)) = deposed {
            self.step_result.deposed = Some(key);
            self.step_result.record = Some(Some(waiting));
        }

        let operation = if creates_first {
            Operation::CreateReplacement
        } else {
            Operation::Create
        };
        let request = ApplyRequest {
            prior: Value::Null,
            planned: plan.planned,
            config,
            private: admitted.private.clone(),
        };
        let called = self
            .call(&provider, operation, None, &request, &admitted)
            .await;

        // The host's doubt may be about a request of another call, so it is no reason to replace
        // this object. The next plan reads it.
        let is_only_doubted = called
            .as_ref()
            .is_ok_and(|reply| reply.outcome == ChangeOutcome::Doubted);
        let may_have_existed = called
            .as_ref()
            .is_ok_and(|reply| reply.has_configured_identity);
        let (object, failed) = self.check_reply(&provider, called, &request)?;

        // What a failure leaves in the state depends on whether an object may exist, and whose it
        // is.
        if failed && self.may_have_lost_object(object.as_ref(), &request.planned) {
            return Err(self.leave_cancelled());
        }
        let Some(mut object) = object else {
            return self.create_failed(creates_first).await;
        };
        object.handle.set_unfinished(self.work_after_create());
        if failed && may_have_existed {
            self.leave_unconfirmed(base, &object).await?;
            return Err(Failed);
        }
        if failed && !is_only_doubted && job.subject.behaviour().taints_failed_create {
            base.head.status = Status::Tainted;
        }
        self.record_applied(&provider, &request, base, object, failed, operation)
            .await
            .map(|()| StepOutcome::Added)
    }

    /// Handles a create that failed and left nothing behind. The previous object becomes the
    /// current one again.
    async fn create_failed(&mut self, creates_first: bool) -> Result<StepOutcome, Failed> {
        if creates_first && let Some(record) = &self.job.record {
            self.step_result.record = Some(Some(record.clone()));
            self.step_result.deposed = None;
        }
        self.note_no_change();
        self.commit(self.rollback(creates_first)).await?;
        Err(Failed)
    }

    /// The changes that withdraw the intent of a create, and restore the object that was deposed
    /// for it.
    fn rollback(&self, creates_first: bool) -> Vec<Change> {
        let mut changes = vec![self.close_intent(None)];
        if creates_first && let Some(record) = &self.job.record {
            changes.push(Change::Put(record.clone().into()));
        }
        changes
    }

    /// Stores `object` in the record `base`, closes the intent, and runs the provisioners of a
    /// create.
    ///
    /// If the change has `failed`, the partial object is recorded and the step fails. `is_last`
    /// means that the step does nothing more, so it need not wait for the commit.
    pub(super) async fn record_object(
        &mut self,
        base: Record,
        mut object: CurrentObject,
        mut failed: bool,
        operation: Operation,
        is_last: bool,
    ) -> Result<(), Failed> {
        let job = self.job;
        let sensitive = self.marks(&object.value);
        let mut stored = job.subject.store(&object, &sensitive);
        // The object exists, so a part of its attributes is better than no record of it.
        if stored.is_err()
            && job.work != Work::Read
            && let Err(error) = job.subject.check_storable(&object.value)
        {
            let detail = "The change was made, and the object is recorded without that attribute.";
            self.step_result.diagnostics.push(error.with_detail(detail));
            failed = true;
            object.value = job.subject.storable_part(&object.value);
            stored = job.subject.store(&object, &sensitive);
        }
        let stored = stored.map_err(|diagnostic| {
            self.step_result.diagnostics.push(diagnostic);
            Failed
        })?;

        let mut record = Record {
            object: Some(stored),
            ..base
        };
        if failed || record.has_unconfirmed_attributes() {
            record.head.fingerprint = None;
        }
        record.head.last_read = self.last_read(&record, failed);
        let mut changes = vec![Change::Put(record.clone().into()), self.close_intent(None)];
        if !failed {
            changes.extend(job.taints.iter().cloned());
        }

        let subject = job.subject.clone().hiding_value(&object.value, &sensitive);
        let id = subject.id(&object.value);
        let unrecorded = UnrecordedObject {
            id: id.clone(),
            is_new: job.work == Work::Create,
            language: job.subject.language,
        };
        if is_last && !failed && self.may_queue_result() {
            let completed = self.completed_event(operation, self.step_result.began, id);
            self.queue_result(changes, completed, Some(unrecorded));
            self.step_result.record = Some(Some(record));
        } else {
            // Provisioners run within the step's turn, so this commit must not end it.
            let turn = self.turn.take_if(|_| !job.provisioners.is_empty());
            if let Err(Failed) = self.commit(changes).await {
                self.step_result
                    .diagnostics
                    .push(unrecorded.error(&self.step_result.address));
                return Err(Failed);
            }
            self.step_result.record = Some(Some(record));
            if failed {
                return Err(Failed);
            }
            self.turn = turn;
            self.provision_created(&object.value, &sensitive).await?;
            self.event(self.completed_event(operation, self.step_result.began, id));
        }

        self.step_result.produced = Some(ProducedObject {
            subject,
            value: object.value,
            sensitive,
        });
        Ok(())
    }

    /// Updates the step's object: plans the update again, writes the intent, calls the provider and
    /// records the result.
    ///
    /// The intent is a durable note that the provider is about to be called, so every check that
    /// can refuse the update comes before it. After a failure, the record loses its fingerprint, so
    /// that the next plan does not skip the resource. If the call ends without a reply, the intent
    /// stays open.
    pub(super) async fn update(&mut self) -> Result<StepOutcome, Failed> {
        let job = self.job;
        let Some((record, object)) = job
            .record
            .as_ref()
            .and_then(|record| Some((record, record.object.as_ref()?)))
        else {
            self.step_result.diagnostics.push(Diagnostic::error(
                "apply.record",
                format!("{}: it has no record to update", self.step_result.address),
            ));
            return Err(Failed);
        };

        let provider = self
            .context
            .pool
            .get(&job.slot, &mut self.step_result.diagnostics)
            .await?;
        let recorded = self.upgraded_object(&provider, object).await?;
        let resends = &job.target.resends;
        let prior = unconfirmed::with_stand_ins(job.subject.shape(), &recorded, resends);
        let Some(body) = job.body.as_deref() else {
            return Err(Failed);
        };
        let (plan, config) = self
            .replan(&provider, &prior, &object.handle, &body.meta.ignore_changes)
            .await?;
        self.check_policies(&plan.planned)?;

        let ignored = *ignore_changes(
            job.subject.shape(),
            &body.meta.ignore_changes,
            &recorded,
            &config,
        ) != config;
        let mut base = self.new_record(body);
        base.head.status = record.head.status;
        base.head.fingerprint = self.fingerprint(ignored);
        if plan.verdict == PlanVerdict::NoOp {
            return self.unchanged(base, object, recorded).await;
        }

        let admitted = self.admit(&provider, &plan.handle)?;
        self.claim_object(&prior, &plan)?;
        let guard = self.context.create_guard.as_ref();
        if guard.is_some_and(|guard| guard.is_renamed(&recorded, &plan.planned)) {
            self.check_ownership(&provider, &recorded, &plan.planned)
                .await?;
        }
        self.check_not_adopted(&provider, object).await?;
        let request = ApplyRequest {
            prior,
            planned: plan.planned,
            config,
            private: admitted.private.clone(),
        };

        // What a kill would leave undone is stored in the same commit as the intent.
        let work = self.work_after_update(object.handle.unfinished(), &request);
        let mut intent = vec![self.open_intent(IntentAction::Update, None, None)];
        let mut undo = vec![self.close_intent(None)];
        if work.if_uncertain != *object.handle.unfinished() {
            let announced = with_work(record, work.if_uncertain.clone());
            intent.push(Change::Put(announced.into()));
            undo.push(Change::Put(record.clone().into()));
        }
        if !self.begin(&provider, intent, undo).await? {
            return Ok(StepOutcome::NotStarted);
        }

        let id = job.subject.id(&recorded);
        let called = self
            .call(&provider, Operation::Update, id, &request, &admitted)
            .await;
        let (mut new, failed) = self.check_reply(&provider, called, &request)?;

        let mut unfinished = work.if_succeeded;
        if failed {
            new = new.map(|new| self.after_failure(&provider, &recorded, &request.planned, new));
            let left = new.clone().unwrap_or_else(|| CurrentObject {
                value: recorded.clone(),
                handle: object.handle.clone(),
            });
            let effect = self.may_have_taken_effect(&provider, &recorded, &request.planned, left);
            if Box::pin(effect).await {
                unfinished = work.if_uncertain;
            } else {
                unfinished = work.if_failed;
                self.note_no_change();
            }
        }

        match new {
            Some(mut new) => {
                new.handle.set_unfinished(unfinished);
                self.record_applied(&provider, &request, base, new, failed, Operation::Update)
                    .await
                    .map(|()| StepOutcome::Changed)
            }
            None => {
                // The record is kept, but no longer counts as matching its configuration.
                let mut record = with_work(record, unfinished);
                record.head.fingerprint = None;
                record.head.last_read = record.head.last_read.after_failure();
                let changes = vec![Change::Put(record.clone().into()), self.close_intent(None)];
                self.commit(changes).await?;
                self.step_result.record = Some(Some(record));
                Err(Failed)
            }
        }
    }

    /// Removes the values that say nothing about the object from the `result` of a failed update.
    fn after_failure(
        &self,
        provider: &RunningProvider,
        recorded: &Value,
        planned: &Value,
        mut result: CurrentObject,
    ) -> CurrentObject {
        // Some providers return the planned values whether or not they were applied, and others
        // return the prior object that they were given.
        let subject = &self.job.subject;
        if subject.behaviour().echoes_failed_update
            || provider.call_facts().uses_old_sdk(&subject.type_name)
        {
            result.value = old_sdk::without_echo(recorded, planned, result.value);
        }
        result.value =
            unconfirmed::without_stand_ins(result.value, recorded, &self.job.target.resends);
        result
    }

    /// Handles an update that turned out to change nothing. Only the record's metadata is written.
    async fn unchanged(
        &mut self,
        base: Record,
        object: &Object,
        value: Value,
    ) -> Result<StepOutcome, Failed> {
        let sensitive = self.marks(&value);
        let mut record = Record {
            object: Some(Object {
                sensitive: sensitive.clone(),
                ..object.clone()
            }),
            ..base
        };
        if record.has_unconfirmed_attributes() {
            record.head.fingerprint = None;
        }
        record.head.last_read = self.last_read(&record, false);
        self.commit(vec![Change::Put(record.clone().into())])
            .await?;
        self.step_result.record = Some(Some(record));
        self.step_result.produced = Some(ProducedObject {
            subject: self.job.subject.clone(),
            value,
            sensitive,
        });
        Ok(StepOutcome::Unchanged)
    }

    /// Reads a data source and records its result. In a `check` block, a failed read is only a
    /// warning.
    pub(super) async fn read_data(&mut self) -> Result<StepOutcome, Failed> {
        let job = self.job;
        // A read has no intent, so nothing else keeps it behind the report of its dependencies.
        self.holds.clear();
        self.context.turns.queued_results().await;
        if !self.context.operations.try_begin(&self.step_result.address) {
            return Ok(StepOutcome::NotStarted);
        }

        match self.fetch().await {
            Ok((base, value)) => {
                self.check_policies(&value)?;
                let object = CurrentObject {
                    value,
                    handle: Handle::default(),
                };
                self.record_object(base, object, false, Operation::Read, true)
                    .await
                    .map(|()| StepOutcome::Read)
            }
            Err(Failed)
                if job
                    .body
                    .as_ref()
                    .is_some_and(|body| body.role == BodyRole::Check) =>
            {
                tolerate(&mut self.step_result.diagnostics);
                Ok(StepOutcome::Unread)
            }
            Err(Failed) => Err(Failed),
        }
    }

    /// Reads a data source. Returns its new record, which has no object yet, and its result.
    async fn fetch(&mut self) -> Result<(Record, Value), Failed> {
        let job = self.job;
        let provider = self
            .context
            .pool
            .get(&job.slot, &mut self.step_result.diagnostics)
            .await?;
        let body = self.body()?;
        let base = Record {
            deposed: Vec::new(),
            ..self.new_record(body)
        };
        self.report_started(Operation::Read, None);
        let value = ProviderCalls {
            provider: &provider,
            subject: &job.subject,
            diagnostics: &mut self.step_result.diagnostics,
        }
        .read_data(&body.config)
        .await?;
        Ok((base, value))
    }
}
