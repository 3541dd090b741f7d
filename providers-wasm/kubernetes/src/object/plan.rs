//! Plans changes with a server-side dry run.

use pravo_sdk::http::{self, Request, Response};
use pravo_sdk::schema::pattern_steps;
use pravo_sdk::{Attr, Diagnostic, DiagnosticExt, Plan, Value};

use super::apply::{creation, update};
use super::claim::{Claim, is_made_by, manager_of};
use super::{Context, Object, leftovers, replace};
use crate::api::{self, Target};
use crate::error::{Error, Result};
use crate::forecast::{forecast, forget};
use crate::id::{Id, group_of};
use crate::manifest::{NAMING, all_of_kind, part, stored};
use crate::refusal::Status;
use crate::secrets;

pub fn all(mut plans: Vec<(&mut Plan<Object>, &Context)>) {
    // The SDK leaves `object` known if nothing changes.
    plans.retain(|(plan, _)| plan.planned.object.is_unknown());
    let Some((_, first)) = plans.first() else { return };
    first.configuration.discovered.forget_failures();
    dry_run_all(&mut plans);
    check_names(&mut plans);
}

fn dry_run_all(plans: &mut [(&mut Plan<Object>, &Context)]) {
    let (mut asked, mut requests) = (Vec::new(), Vec::new());
    for (plan, context) in plans {
        (plan.planned.unchecked, plan.planned.prerequisite, plan.planned.conflicts) = (Attr::Null, Attr::Null, Attr::Null);
        plan.planned.note_contents();
        match prepare(plan, context) {
            Ok(Some((target, request))) => {
                requests.push(request.query("dryRun", "All"));
                asked.push((plan, context, target));
            }
            Ok(None) => {}
            Err(error) => refused(plan, context, None, &error),
        }
    }
    for ((plan, context, target), outcome) in asked.into_iter().zip(api::send_all(requests)) {
        if let Err(error) = conclude(plan, context, &target, outcome) {
            refused(plan, context, Some(&target), &error);
        }
    }
}

/// Looks for the objects of creates that have no successful dry run, and warns at `id` about those that belong to someone else. The host then
/// moves a record, adopts the object or refuses the plan.
fn check_names(plans: &mut [(&mut Plan<Object>, &Context)]) {
    let Some(api) = plans.first().map(|(_, context)| context.configuration) else { return };
    let mut open = Vec::new();
    for (plan, context) in plans {
        let is_unchecked_create = plan.prior.is_none() && plan.planned.unchecked.known().is_some();
        let lacks_namespace = plan.planned.prerequisite.known().is_some_and(|id| id.starts_with("Namespace/"));
        let replaced = Claim::load(context).id;
        if !is_unchecked_create || lacks_namespace || NAMING.iter().any(|fields| part(&plan.planned.manifest, fields).is_unknown()) {
            continue;
        }
        // The kind may exist in another version, if this plan also changes its definition.
        let Ok(target) = plan.planned.destination_in_any_version(api, Id::parse(&replaced)) else { continue };
        plan.planned.id = target.id.to_string().into();
        if replaced != target.id.to_string() {
            open.push((plan, target));
        }
    }
    let found = api.get_all(&open.iter().map(|(_, target)| target).collect::<Vec<_>>());
    for ((plan, target), live) in open.into_iter().zip(found) {
        match live {
            Ok(Some(live)) if !is_made_by(&live, &api.manager) => {
                let Diagnostic { summary, detail, .. } = plan.planned.failure("plan", &Error::Foreign(target.id), api);
                plan.diagnostics.push(Diagnostic::warning(summary, detail).at_attribute("id"));
            }
            Ok(_) => {}
            Err(error) => plan.diagnostics.push(plan.planned.failure("plan", &error, api)),
        }
    }
}

fn unchecked(plan: &mut Plan<Object>, reason: &str) {
    plan.planned.unchecked = format!("the server has not checked this: {reason}").into();
}

/// Determines the object's target and, if a dry run is possible, the request for it.
fn prepare(plan: &mut Plan<Object>, context: &Context) -> Result<Option<(Target, Request)>> {
    let (api, claim) = (context.configuration, Claim::load(context));
    if let Some(prior) = &plan.prior
        && let Some(before) = prior.parsed_id()
    {
        plan.replace = replace::for_name(prior, &before, &plan.planned.manifest);
        if !plan.replace.is_empty() {
            return Ok(None);
        }
        plan.planned.id = before.to_string().into();
    }
    if NAMING.iter().all(|fields| !part(&plan.planned.manifest, fields).is_unknown()) {
        let target = plan.planned.destination(api, Id::parse(&claim.id))?;
        plan.planned.id = target.id.to_string().into();
        if plan.planned.manifest.is_wholly_known() && !plan.planned.force.is_unknown() {
            let request =
                if plan.prior.is_some() { update(&plan.planned, &target, &claim.mark, None, api) } else { creation(&plan.planned, &target, api) };
            return Ok(Some((target, request?)));
        }
    }
    unchecked(plan, "a part of it is not known yet");
    Ok(None)
}

fn conclude(plan: &mut Plan<Object>, context: &Context, target: &Target, outcome: http::Result<Response>) -> Result<()> {
    plan.diagnostics.0.extend(plan.planned.warnings(&outcome));
    let answer = match (api::object(outcome), &plan.prior) {
        (Err(error), None) if error.code() == Some(409) => {
            unchecked(plan, "an earlier object of this project still has its name");
            return Ok(());
        }
        (Err(error), None) => return Err(replace::behind_allocation(error, &plan.planned, target, context.configuration)),
        (Err(Error::Status(refusal)), Some(prior)) => {
            plan.replace = replace::for_refusal(prior, &plan.planned, &refusal, context.configuration, &mut plan.diagnostics)?;
            return Ok(());
        }
        (answer, _) => answer?,
    };
    if let Some(prior) = &plan.prior {
        let warnings = leftovers::warnings(&prior.manifest, &plan.planned.manifest, &answer, manager_of(&Claim::load(context).mark));
        plan.diagnostics.0.extend(warnings.into_iter().map(|warning| Diagnostic { detail: prior.redact(&warning.detail), ..warning }));
    }
    let planned = &mut plan.planned;
    planned.object = forecast(stored(answer)?, &planned.manifest, plan.prior.as_ref().map_or(&Value::Null, |prior| &prior.object));
    if let Some(paths) = planned.sensitive.known() {
        plan.diagnostics.0.extend(secrets::unmatched(paths, &pravo_sdk::Object::to_value(planned)));
    }
    for (path, _) in planned.wait.known().and_then(|wait| wait.fields.known()).into_iter().flatten() {
        forget(&mut planned.object, &pattern_steps(path).unwrap_or_default());
    }
    Ok(())
}

fn refused(plan: &mut Plan<Object>, context: &Context, target: Option<&Target>, error: &Error) {
    let is_replacement = plan.prior.is_none() && !Claim::load(context).id.is_empty();
    if let Some(status) = error.status().filter(|status| is_replacement && status.is_about_allocation()) {
        plan.diagnostics.push(replace::allocation_warning(&plan.planned, status));
        return unchecked(plan, "the object that it replaces is still there");
    }
    if let Some(missing) = error.missing() {
        if let Some(namespace) = error.status().and_then(Status::missing_namespace) {
            plan.planned.prerequisite = format!("Namespace/{namespace}").into();
        } else if matches!(error, Error::NoKind(_)) {
            plan.planned.prerequisite = all_of_kind(plan.planned.field(&["kind"]), group_of(plan.planned.field(&["apiVersion"]))).into();
        }
        // A typo must not cause the old object to be deleted. The host drops this warning if the plan creates the prerequisite.
        if is_replacement && plan.planned.prerequisite.known().is_some() {
            let detail =
                format!("The new object needs {missing}, which does not exist and is not in this plan. Check the spelling, or apply that first.");
            plan.diagnostics.push(Diagnostic::warning(format!("Cannot replace {}", Claim::load(context).id), detail).at_attribute("prerequisite"));
        }
        return unchecked(plan, &format!("{missing} does not exist yet"));
    }
    let Diagnostic { summary, detail, .. } = plan.planned.failure("plan", error, context.configuration);
    let detail = plan.prior.iter().fold(detail, |detail, prior| prior.redact(&detail));
    match (target.and_then(|target| target.kind.definition()), error.status()) {
        // Only the host knows whether this plan changes the definition. If not, it turns the warning into an error.
        (Some(definition), Some(status)) if status.is_about_schema() => {
            unchecked(plan, "its definition has to change first");
            plan.planned.prerequisite = definition.into();
            plan.diagnostics.push(Diagnostic::warning(summary, detail).at_attribute("prerequisite"));
        }
        _ => plan.diagnostics.push(Diagnostic::error(summary, detail)),
    }
}
