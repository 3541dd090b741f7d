//! Makes up for the dry run of a replacement that was planned with a login that may not write. The
//! create would ask the service too, but only after the old object is gone.
//!
//! A provider shows that it has made no dry run by leaving its `conflicts` attribute unknown. The
//! apply plans such a step again, and a replacement before anything is destroyed.

use pravo_diag::Diagnostic;
use pravo_model::plan::Reason;

use super::Applier;
use crate::apply::schedule::StepId;
use crate::bodies::Body;
use crate::diagnostics::Failed;
use crate::providers::calls::{PlanInput, ProviderCalls};
use crate::providers::consent::has_unknown_conflicts;
use crate::providers::instances;
use crate::records::LoadRecords;
use crate::run::failure::state_diagnostic;

const HELP: &str = "pravo has stopped before destroying what it could not create again";

impl Applier<'_> {
    /// Fails if `step` replaces an object and the service would refuse the new object. Asks the
    /// provider only if the plan could not make a dry run.
    ///
    /// A dry run has the service check a change without making it. This returns `Ok` whenever there
    /// is nothing to check with, such as an unknown provider configuration or no recorded object of
    /// this type. It must run before the old object is deleted.
    pub(super) async fn rehearse(&self, step: StepId, body: &Body) -> Result<(), Diagnostic> {
        let pool = &self.context.pool;
        if !self.schedule.is_recreation(step) {
            return Ok(());
        }
        let Some((_, target)) = self.schedule.task(step) else {
            return Ok(());
        };
        let instance = self.instances.at(&target.instance);
        let Some(instance) = instance.filter(|one| one.instance.config.is_wholly_known()) else {
            return Ok(());
        };
        let subject = instance.subject(pool, body)?;
        if !has_unknown_conflicts(&subject, &target.after) {
            return Ok(());
        }

        let record = self
            .request
            .store
            .view()
            .and_then(|view| view.load(&target.address));
        let record = record.map_err(|error| state_diagnostic(&error))?;
        let record = record.filter(|record| *record.type_name == *body.type_name);
        let subject = subject.hiding_record(record.as_ref());
        let Some(object) = record.and_then(|record| record.object) else {
            return Ok(());
        };

        // Plan the replacement again, now with the login of the apply.
        let slot = instances::slot(pool, instance);
        let mut diagnostics = Vec::new();
        let planned = async {
            let provider = pool.get(&slot, &mut diagnostics).await?;
            let mut calls = ProviderCalls {
                provider: &provider,
                subject: &subject,
                diagnostics: &mut diagnostics,
            };
            let prior = calls.upgrade(&object).await?;
            let config = calls.validate(&body.config).await?;
            let input = PlanInput {
                prior: &prior,
                handle: &object.handle,
                config: &config,
                ignore: &body.meta.ignore_changes,
                // A replacement with any other reason may have been chosen because the service
                // refuses an update.
                replace: !matches!(target.reason, Reason::Configuration | Reason::Drift),
                tainted: false,
            };
            calls.plan(&input).await
        };
        let planned = planned.await;

        let error = match planned {
            Ok(plan) if has_unknown_conflicts(&subject, &plan.planned) => {
                let summary = format!(
                    "{}: this login may not create its new object",
                    target.address
                );
                Some(
                    Diagnostic::error("apply.rejected", summary)
                        .with_path(target.address.to_string()),
                )
            }
            Ok(_) => None,
            Err(Failed) => diagnostics.into_iter().find(Diagnostic::is_error),
        };
        error.map_or(Ok(()), |error| Err(error.with_help(HELP)))
    }
}
