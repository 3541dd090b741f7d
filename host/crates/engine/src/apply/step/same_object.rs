//! Keeps a step from deleting or overwriting an object that is still in use. A plan cannot do that
//! while an identity is unknown.

use pravo_diag::Diagnostic;
use pravo_model::state::Change;
use pravo_model::{Address, Value};

use super::{RunningStep, StepOutcome};
use crate::diagnostics::Failed;
use crate::objects::values::{self, ManagedObject, ObjectWrite};
use crate::objects::{ObjectDescription, ObjectPlace, ObjectSide, is_same_object};
use crate::providers::calls::{ProviderCalls, ResourcePlan};
use crate::providers::pool::RunningProvider;
use crate::records::{CurrentObject, Object, Record};
use crate::run::observer::Operation;
use crate::shape::write_only_set;

impl RunningStep<'_> {
    /// Fails if the step's final `plan` would overwrite the object of another resource. `prior` is
    /// null for a create.
    pub(super) fn claim_object(
        &mut self,
        prior: &Value,
        plan: &ResourcePlan,
    ) -> Result<(), Failed> {
        let job = self.job;
        let objects = &self.context.objects_in_use;
        if !objects.is_unchecked(&job.target.address) {
            return Ok(());
        }

        let subject = &job.subject;
        let description = ObjectDescription::new(
            &job.target.address,
            ObjectSide::Planned,
            subject,
            job.target.instance.clone(),
            &plan.planned,
            ObjectPlace::new(subject.package(), &plan.handle),
        );
        let keeps_object = is_same_object(subject, prior, &plan.planned);
        let sets_write_only = job
            .body
            .as_ref()
            .is_some_and(|body| write_only_set(subject.shape(), &body.config).is_some());
        let write = ObjectWrite {
            planned: ManagedObject {
                description: &description,
                subject,
                value: &plan.planned,
            },
            prior: keeps_object.then_some(prior),
            has_write_only_values: sets_write_only && !keeps_object,
        };
        objects.claim(&self.context.pool, &write).map_err(|error| {
            self.step_result.diagnostics.push(error);
            Failed
        })
    }

    /// The resource that still uses the `object` which this step is to delete, if there is one. For
    /// a deposed object, that may be the step's own resource.
    pub(super) async fn remaining_user(
        &mut self,
        object: &Object,
        is_deposed: bool,
    ) -> Result<Option<Address>, Failed> {
        let job = self.job;
        let Some(record) = &job.record else {
            return Ok(None);
        };
        let describe = |side, object| ObjectDescription::stored(&job.subject, record, side, object);
        if !is_deposed {
            let old = describe(ObjectSide::Prior, object);
            return Ok(self.context.objects_in_use.other_user_of(&old));
        }

        let old = describe(ObjectSide::Deposed, object);
        if let Some(current) = &record.object {
            let new = describe(ObjectSide::Prior, current);
            let may_be_same = !old.is_identified()
                && old.id.is_some()
                && old.id == new.id
                && old.is_in_same_place(&new);
            if old.deletion_removes(&new) || may_be_same && self.leads_to(object, current).await? {
                return Ok(Some(record.address.clone()));
            }
        }
        Ok(self.context.objects_in_use.other_user_of(&old))
    }

    /// Whether the provider finds the `new` object when it looks for the `old` one.
    async fn leads_to(&mut self, old: &Object, new: &Object) -> Result<bool, Failed> {
        let provider = self
            .context
            .pool
            .get(&self.job.slot, &mut self.step_result.diagnostics)
            .await?;
        let recorded = self.upgraded_object(&provider, old).await?;
        let found = self.read_object(&provider, old, recorded.clone()).await?;
        let written = self.upgraded_object(&provider, new).await?;
        let current = self.read_object(&provider, new, written).await?;
        let subject = &self.job.subject;
        Ok(values::leads_to_new_object(
            subject, &recorded, &found, &current,
        ))
    }

    /// Reads a stored `object`, whose decoded attributes are `value`.
    async fn read_object(
        &mut self,
        provider: &RunningProvider,
        object: &Object,
        value: Value,
    ) -> Result<Value, Failed> {
        let mut calls = ProviderCalls {
            provider,
            subject: &self.job.subject,
            diagnostics: &mut self.step_result.diagnostics,
        };
        let handle = object.handle.clone();
        let found = calls.read(CurrentObject { value, handle }).await?;
        Ok(found.value)
    }

    /// Removes an object from its record without deleting it, because it is now the object of
    /// `user`. `key` is set for a deposed object, and `rest` is what remains of the record.
    pub(super) async fn leave_to(
        &mut self,
        user: &Address,
        key: Option<String>,
        rest: Option<Record>,
        operation: Operation,
    ) -> Result<StepOutcome, Failed> {
        let address = self.step_result.address.clone();
        let record = match &rest {
            Some(record) => Change::Put(record.clone().into()),
            None => Change::Remove(address.clone()),
        };
        self.commit(vec![record, self.close_intent(key)]).await?;
        self.step_result.record = Some(rest);

        let reason = if *user == address {
            "the new one is the same object".to_owned()
        } else {
            format!("it is now the object of {user}")
        };
        let text = format!("{address}: the previous object is not destroyed, since {reason}");
        self.step_result
            .diagnostics
            .push(Diagnostic::warning("apply.same_identity", text));
        if let (Some((began, id)), Operation::DeletePrevious) = (&self.job.replacing, operation) {
            self.event(self.completed_event(operation, *began, id.clone()));
        }
        Ok(StepOutcome::Unchanged)
    }
}
