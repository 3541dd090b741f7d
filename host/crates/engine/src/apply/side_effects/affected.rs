//! The two reads of an object that other steps may affect.
//!
//! If either fails, the record stays as it is. The steps themselves have succeeded, and the next
//! refresh reports the error or the difference.

use std::sync::Arc;

use pravo_model::{Address, Value};
use tokio::sync::OnceCell;

use super::merge::merge;
use crate::apply::step::StepContext;
use crate::bodies::Body;
use crate::providers::calls::{Calls, PlanInput, Verdict};
use crate::providers::instances::{self, ProviderInstance};
use crate::providers::pool::{Pool, Slot};
use crate::providers::subject::Subject;
use crate::records::Record;
use crate::records::{CurrentObject, marks_after_read};

/// An object that steps may affect.
pub(in crate::apply) enum Affected {
    /// The apply has created it, so its record is its state before those steps.
    Created(Address),
    /// It may have drifted before the apply. `baseline` is `None` if the read failed.
    Existing {
        record: Box<Record>,
        baseline: OnceCell<Option<Value>>,
    },
}

impl Affected {
    pub(super) fn created(address: Address) -> Arc<Self> {
        Arc::new(Self::Created(address))
    }

    pub(super) fn existing(record: Record) -> Arc<Self> {
        Arc::new(Self::Existing {
            record: Box::new(record),
            baseline: OnceCell::new(),
        })
    }

    pub(super) fn address(&self) -> &Address {
        match self {
            Self::Created(address) => address,
            Self::Existing { record, .. } => &record.address,
        }
    }

    pub(super) fn needs_baseline(&self) -> bool {
        matches!(self, Self::Existing { baseline, .. } if !baseline.initialized())
    }

    /// Reads the object, unless another step has already done so.
    pub(in crate::apply) async fn read_baseline(&self, context: &StepContext, slot: &Slot) {
        let Self::Existing { record, baseline } = self else {
            return;
        };
        let first_read = || async {
            let _permit = context.preparing.acquire().await;
            let (subject, diagnostics) = (
                Subject::of_record(&context.pool, record)
                    .ok()?
                    .hiding_record(Some(record)),
                &mut Vec::new(),
            );
            let (_, current) = context
                .pool
                .refresh(slot, &subject, record, diagnostics)
                .await
                .ok()?;
            Some(current.value).filter(|value| !value.is_null())
        };
        baseline.get_or_init(first_read).await;
    }

    /// The record with the effects of the steps, if they had any.
    pub(super) async fn read_again(
        &self,
        pool: &Pool,
        instance: &ProviderInstance,
        subject: Subject,
        body: &Body,
        record: Record,
    ) -> Option<Record> {
        let baseline = match self {
            Self::Created(_) => None,
            Self::Existing { baseline, .. } => Some(baseline.get()?.as_ref()?),
        };
        let provider = pool
            .get(&instances::slot(pool, instance), &mut Vec::new())
            .await
            .ok()?;
        let mut calls = Calls {
            provider: &provider,
            subject: &subject,
            diagnostics: &mut Vec::new(),
        };
        let (recorded, current) = calls.refresh(record.object.as_ref()?).await.ok()?;
        let before = baseline.unwrap_or(&recorded);
        if current.value.is_null() || !subject.has_drifted(before, &current.value) {
            return None;
        }
        let value = merge(
            subject.value_type(),
            &subject.aligned(&recorded, before),
            before,
            &current.value,
        );
        // If the effect contradicts the object's own body, two resources manage the same thing.
        // That has to stay visible.
        let config = subject.shape().complete(&body.config);
        let ignore = &body.meta.ignore_changes;
        let input = PlanInput {
            prior: &value,
            handle: &current.handle,
            config: &config,
            ignore,
            replace: false,
            tainted: false,
        };
        calls.plan(&input).await.ok().filter(|plan| {
            plan.verdict != Verdict::Replace && !subject.has_drifted(&value, &plan.planned)
        })?;
        let inherited = marks_after_read(Some(&record), &recorded, &value);
        let mut sensitive = subject.marks_of_object(body, &value, &inherited);
        // A step cannot have copied its secret to an attribute that has not changed.
        sensitive.retain(|mark| inherited.contains(mark) || recorded.get(mark) != value.get(mark));
        let object = subject
            .store(&CurrentObject { value, ..current }, &sensitive)
            .ok()?;
        Some(Record {
            object: Some(object),
            ..record
        })
    }
}
