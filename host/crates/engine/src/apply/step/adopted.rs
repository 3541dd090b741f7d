//! Keeps a step away from a Kubernetes object that another project has adopted since the plan.

use pravo_diag::Diagnostic;
use pravo_model::Value;

use super::RunningStep;
use crate::diagnostics::Failed;
use crate::objects::KubernetesObject;
use crate::providers::calls::Calls;
use crate::providers::pool::Running;
use crate::records::Object;

impl RunningStep<'_> {
    /// Reads the object, unless its provider makes this check itself.
    pub(super) async fn check_not_adopted(
        &mut self,
        provider: &Running,
        object: &Object,
    ) -> Result<(), Failed> {
        let subject = &self.job.subject;
        let mark = |value: &Value| {
            KubernetesObject::of(&subject.type_name, value).map(|object| object.mark().clone())
        };
        if subject.features().identifies_objects || mark(&subject.restore(object)).is_none() {
            return Ok(());
        }
        let mut calls = Calls {
            provider,
            subject,
            diagnostics: &mut self.done.diagnostics,
        };
        let (recorded, current) = calls.refresh(object).await?;
        let current = mark(&current.value).unwrap_or_default();
        if current.is_null() || Some(current) == mark(&recorded) {
            return Ok(());
        }
        let summary = format!(
            "{} was left alone: another project has adopted its object",
            subject.address()
        );
        Err(calls.fail(
            Diagnostic::error("apply.adopted", summary)
                .with_help("drop its record with pravo state rm"),
        ))
    }
}
