//! Plans resources: the schema's rules, then the type's own hooks.

use std::borrow::Cow;

use pravo_model::provider::{PlanRequest, PlannedObject, Reply};
use pravo_model::{Path, PathStep, Value};

use super::Registered;
use crate::attribute::Mismatch;
use crate::context::Context;
use crate::diagnostics::{Diagnostic, DiagnosticExt, Diagnostics};
use crate::host::{self, Level};
use crate::nested::{rewrite_fields, without_fields};
use crate::object::Change;
use crate::plan::{apply_hook_changes, plan_from_schema, replace};
use crate::resource::{Plan, Resource};
use crate::timeouts;

/// A plan between the schema's rules and the reply.
struct Draft<'a, R: Resource> {
    request: &'a PlanRequest,
    context: Option<Context<'a, R::Configuration>>,
    /// What the schema alone plans.
    object: Value,
    /// The same object after a round trip through the struct, if that may differ.
    seen: Option<Value>,
    /// What the hooks work on; `None` if they are not called.
    plan: Option<Plan<R>>,
    diagnostics: Diagnostics,
}

impl<R: Resource> Registered<R> {
    pub(super) fn plan_all(
        &self,
        requests: &[PlanRequest],
        configuration: Option<&R::Configuration>,
    ) -> Vec<Reply<PlannedObject>> {
        if !R::USER_TIMEOUTS {
            return self.plan_attributes(requests, configuration);
        }

        // A new time limit changes nothing in the service, so it must make no value unknown.
        let without_timeouts: Vec<PlanRequest> = requests
            .iter()
            .map(|request| PlanRequest {
                prior: timeouts::removed(&request.prior),
                config: timeouts::removed(&request.config),
                proposed: timeouts::removed(&request.proposed),
                private: request.private.clone(),
            })
            .collect();
        let mut replies = self.plan_attributes(&without_timeouts, configuration);
        for (request, reply) in requests.iter().zip(&mut replies) {
            let is_deletion = request.proposed.is_null();
            let source = if is_deletion {
                &request.prior
            } else {
                &request.config
            };
            if let Some(plan) = &mut reply.value {
                timeouts::copy(source, &mut plan.planned);
            }
        }
        replies
    }

    fn plan_attributes(
        &self,
        requests: &[PlanRequest],
        configuration: Option<&R::Configuration>,
    ) -> Vec<Reply<PlannedObject>> {
        let mut drafts: Vec<_> = requests
            .iter()
            .map(|request| self.draft(request, configuration))
            .collect();
        let plans = drafts
            .iter_mut()
            .filter_map(|draft| draft.plan.as_mut().zip(draft.context.as_ref()));
        let plans: Vec<_> = plans
            .filter(|(plan, _)| !plan.diagnostics.has_errors())
            .collect();
        if !plans.is_empty() {
            R::plan_all(plans);
        }
        drafts.into_iter().map(|draft| self.finish(draft)).collect()
    }

    /// Applies the schema's rules to a request, and runs the hooks that plan one object at a time.
    fn draft<'a>(
        &self,
        request: &'a PlanRequest,
        configuration: Option<&'a R::Configuration>,
    ) -> Draft<'a, R> {
        let context = configuration
            .map(|configuration| Context::with_private(configuration, &request.private));
        let mut draft = Draft {
            request,
            context,
            object: Value::Null,
            seen: None,
            plan: None,
            diagnostics: Diagnostics::default(),
        };

        // A null proposal asks for a deletion.
        if request.proposed.is_null() {
            if let Some(context) = &draft.context
                && !request.prior.is_null()
            {
                match self.decode(&request.prior) {
                    Ok(recorded) if R::is_kept(&recorded) => draft.object = request.prior.clone(),
                    Ok(recorded) => {
                        draft.diagnostics.report(plan_delete(&recorded, context));
                    }
                    Err(mismatch) => draft.diagnostics = mismatch.into(),
                }
            }
            return draft;
        }

        draft.object = plan_from_schema(&self.fields, request);
        match self.typed_plan(request, &draft.object) {
            Ok(mut plan) => {
                let may_differ = self.needs_substitutes
                    || self.has_blanks
                    || self.has_spellings
                    || !request.config.is_wholly_known();
                draft.seen = may_differ.then(|| plan.planned.to_value());

                // A check needs the real values, so it is deferred until the apply if the struct
                // cannot represent them.
                let whole = self.has_blanks.then(|| self.decode(&request.config));
                let config = match &whole {
                    Some(decoded) => decoded.as_ref().ok(),
                    None => Some(&plan.config),
                };
                if let Some(context) = &draft.context
                    && let Some(config) = config
                {
                    plan.diagnostics.report(R::validate_with(config, context));
                }

                if !plan.diagnostics.has_errors() {
                    R::plan(&mut plan);
                }
                draft.plan = Some(plan);
            }
            Err(mismatch) if mismatch.unknown => {
                report_deferred_hooks(R::NAME, mismatch.path, &mut draft.diagnostics)
            }
            Err(mismatch) => draft.diagnostics = mismatch.into(),
        }
        draft
    }

    fn typed_plan(&self, request: &PlanRequest, object: &Value) -> Result<Plan<R>, Mismatch> {
        Ok(Plan {
            prior: (!request.prior.is_null())
                .then(|| self.decode(&self.blanked(&request.prior)))
                .transpose()?,
            config: self.decode(&self.blanked(&request.config))?,
            planned: self.decode_plan(&self.blanked(object), &request.config)?,
            replace: Vec::new(),
            diagnostics: Diagnostics::default(),
        })
    }

    /// Blanks the fields that the hooks do not read. Known values are blanked too, so that the plan
    /// and the apply produce the same result.
    fn blanked<'v>(&self, object: &'v Value) -> Cow<'v, Value> {
        if !self.has_blanks {
            return Cow::Borrowed(object);
        }
        Cow::Owned(rewrite_fields(
            &self.fields,
            object,
            &Value::Null,
            &|field, _, _| field.blank.clone(),
        ))
    }

    /// Merges the hooks' changes into the plan, and determines which changes force a replacement.
    fn finish(&self, draft: Draft<'_, R>) -> Reply<PlannedObject> {
        let Draft {
            request,
            context,
            object: mut planned,
            seen,
            plan,
            diagnostics: Diagnostics(mut diagnostics),
        } = draft;

        let mut requires_replace = Vec::new();
        if let Some(plan) = plan {
            let with_changes = match seen {
                Some(seen) => {
                    apply_hook_changes(&self.fields, &planned, &seen, plan.planned.to_value())
                }
                None => plan.planned.to_value(),
            };
            planned = self.restore_spellings(with_changes, &planned);
            if self.has_write_only {
                planned =
                    without_fields(&self.fields, &planned, |field| field.attribute.write_only);
            }
            requires_replace = plan.replace;
            diagnostics.extend(plan.diagnostics.0);
        }

        if !request.prior.is_null() && !request.proposed.is_null() && !planned.is_null() {
            let change = Change {
                prior: &request.prior,
                config: &request.config,
                planned: &planned,
            };
            replace::collect(&self.fields, change, &Path::root(), &mut requires_replace);
        }
        requires_replace.sort();
        requires_replace.dedup();

        let private = context
            .as_ref()
            .map_or_else(|| request.private.clone(), Context::private);
        diagnostics.extend(context.into_iter().flat_map(Context::into_warnings));
        Reply {
            value: Some(PlannedObject {
                planned,
                requires_replace,
                private,
            }),
            diagnostics,
        }
    }
}

/// pravo only plans deletions for types with `plans_delete`. `Lab` always does, so that a hook
/// without the option fails its first test.
fn plan_delete<R: Resource>(
    recorded: &R,
    context: &Context<'_, R::Configuration>,
) -> crate::Result<()> {
    let result = R::plan_delete(recorded, context);
    if R::PLANS_DELETE || context.ran_default.get() {
        return result;
    }
    Err(Diagnostic::error(
        "The hook is never called",
        format!(
            "{} has a plan_delete: mark it #[pravo(plans_delete)].",
            R::NAME
        ),
    )
    .into())
}

/// Reports that the hooks are deferred until the apply, because the value at `path` is unknown. For
/// a top-level attribute that is evident from its type. Inside a collection it is easy to miss, so
/// the author's native tests get a warning. Users do not: they cannot act on it, and the type may
/// not have any hooks.
fn report_deferred_hooks(type_name: &str, path: Path, diagnostics: &mut Diagnostics) {
    let detail = format!(
        "{path} is not known yet, so {type_name} runs its own checks and planning during the \
         apply."
    );
    match path.steps() {
        [PathStep::Attribute(name), _, ..] if !cfg!(target_arch = "wasm32") => {
            let detail = format!(
                "{detail} The provider can avoid this by declaring {name} as an Attr, or with a \
                 plan_reads(…) that leaves it out."
            );
            diagnostics.push(
                Diagnostic::warning("The provider has not checked this plan", detail)
                    .at_attribute(name),
            );
        }
        _ => host::log(Level::Info, &detail),
    }
}
