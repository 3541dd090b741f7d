//! Plans changes with a server-side dry run.

use pravo_sdk::http::{self, Request, Response};
use pravo_sdk::schema::pattern_steps;
use pravo_sdk::{Attr, Diagnostic, DiagnosticExt, Plan, Value};
use serde_json::Value as Json;

use super::apply::creation;
use super::claim::Claim;
use super::plan_update::Planner;
use super::takeover::Takeover;
use super::update::Update;
use super::{Context, Object, import, ports, replace};
use crate::api::{self, Target};
use crate::error::{Error, Result};
use crate::field_path;
use crate::forecast::{forecast, forget};
use crate::id::group_of;
use crate::manifest::{NAMING, all_of_kind, is_terminating, part, stored};
use crate::mark::is_made_by;
use crate::refusal::Status;
use crate::secrets;

/// A dry run that has been prepared.
struct DryRun<'a> {
    target: Target,
    /// `None` for a create.
    update: Option<Update<'a>>,
    /// Whether the plan needs the live object too.
    reads: bool,
}

pub fn all(mut plans: Vec<(&mut Plan<Object>, &Context)>) {
    for (plan, context) in &mut plans {
        if plan
            .prior
            .as_ref()
            .is_some_and(|prior| import::needs_update(prior, context))
        {
            plan.planned.object = Value::Unknown;
        }
        plan.diagnostics
            .0
            .extend(other_namespace(plan, &context.configuration.namespace));
    }
    // The SDK leaves `object` known if nothing changes.
    plans.retain(|(plan, _)| plan.planned.object.is_unknown());
    let Some((_, first)) = plans.first() else {
        return;
    };
    first.configuration.discovered.forget_failures();
    dry_run_all(&mut plans);
    check_names(&mut plans);
}

/// Warns that an object whose manifest has no namespace does not follow a new default. The host
/// shows identical warnings once.
fn other_namespace(plan: &Plan<Object>, default: &str) -> Option<Diagnostic> {
    let namespace = plan
        .prior
        .as_ref()?
        .parsed_id()?
        .namespace
        .filter(|namespace| namespace != default)?;
    let detail = "Their manifests have no namespace, so they stay where they were created, while new objects go to the provider's namespace.\n\
                  Set metadata.namespace to say where they belong. Changing it replaces them.";
    let summary = format!(
        "Some objects are in the namespace {namespace}, but the provider's namespace is {default}"
    );
    part(&plan.planned.manifest, &["metadata", "namespace"])
        .is_null()
        .then(|| Diagnostic::warning(summary, detail))
}

fn dry_run_all(plans: &mut [(&mut Plan<Object>, &Context)]) {
    let Some(api) = plans.first().map(|(_, context)| context.configuration) else {
        return;
    };
    let (mut asked, mut requests) = (Vec::new(), Vec::new());
    for (plan, context) in plans {
        (
            plan.planned.unchecked,
            plan.planned.prerequisite,
            plan.planned.conflicts,
        ) = (Attr::Null, Attr::Null, Attr::Null);
        plan.planned.preexisting = plan
            .prior
            .as_ref()
            .map_or(Attr::Null, |prior| prior.preexisting.clone());
        plan.planned.note_contents();
        match prepare(plan, context) {
            Ok(Some((dry_run, request))) => {
                requests.push(request);
                asked.push((plan, context, dry_run));
            }
            Ok(None) => {}
            Err(error) => refused(plan, context, None, &error),
        }
    }
    let wanted = asked
        .iter()
        .filter(|(.., dry_run)| dry_run.reads)
        .map(|(.., dry_run)| &dry_run.target);
    let mut objects = api.get_all(&wanted.collect::<Vec<_>>()).into_iter();
    for (
        (
            plan,
            context,
            DryRun {
                target,
                update,
                reads,
            },
        ),
        outcome,
    ) in asked.into_iter().zip(api::send_all(requests))
    {
        let live = reads.then(|| objects.next()).flatten().unwrap_or(Ok(None));
        let concluded = match update {
            Some(update) => {
                live.and_then(|live| conclude_update(plan, context, update, live, outcome))
            }
            None => conclude_create(plan, context, &target, outcome),
        };
        if let Err(error) = concluded {
            refused(plan, context, Some(&target), &error);
        }
    }
}

/// Looks for the objects of creates that have no successful dry run, and warns at `id` about those
/// that belong to someone else. The host then moves a record, adopts the object or refuses the
/// plan.
fn check_names(plans: &mut [(&mut Plan<Object>, &Context)]) {
    let Some(api) = plans.first().map(|(_, context)| context.configuration) else {
        return;
    };
    let mut open = Vec::new();
    for (plan, context) in plans {
        let is_unchecked_create = plan.prior.is_none() && plan.planned.unchecked.known().is_some();
        let lacks_namespace = plan
            .planned
            .prerequisite
            .known()
            .is_some_and(|id| id.starts_with("Namespace/"));
        let replaced = Claim::load(context);
        if !is_unchecked_create
            || lacks_namespace
            || NAMING
                .iter()
                .any(|fields| part(&plan.planned.manifest, fields).is_unknown())
        {
            continue;
        }
        // The kind may exist in another version, if this plan also changes its definition.
        let Ok(target) = plan
            .planned
            .destination_in_any_version(api, replaced.predecessor())
        else {
            continue;
        };
        plan.planned.id = target.id.to_string().into();
        if replaced.id != target.id.to_string() {
            open.push((plan, target));
        }
    }
    let found = api.get_all(&open.iter().map(|(_, target)| target).collect::<Vec<_>>());
    for ((plan, target), live) in open.into_iter().zip(found) {
        match live {
            Ok(Some(live)) if !is_made_by(&live, &api.owner) => {
                let Diagnostic {
                    summary, detail, ..
                } = plan
                    .planned
                    .failure("plan", &Error::Foreign(target.id), api);
                plan.diagnostics
                    .push(Diagnostic::warning(summary, detail).at_attribute("id"));
            }
            Ok(Some(live)) if !is_terminating(&live) => {
                let detail = "This project managed it earlier, so the apply takes it over without \
                              checking it first. To import it and see what changes, use --adopt.";
                plan.diagnostics.push(
                    Diagnostic::warning(format!("{} already exists", target.id), detail)
                        .at_attribute("preexisting"),
                );
                plan.planned.preexisting = true.into();
            }
            Ok(_) => {}
            Err(error) => plan
                .diagnostics
                .push(plan.planned.failure("plan", &error, api)),
        }
    }
}

pub fn unchecked(plan: &mut Plan<Object>, reason: &str) {
    plan.planned.unchecked = format!("the server has not checked this: {reason}").into();
}

/// Determines the object's target and, if a dry run is possible, the request for it.
fn prepare<'a>(
    plan: &mut Plan<Object>,
    context: &Context<'a>,
) -> Result<Option<(DryRun<'a>, Request)>> {
    let (api, claim) = (context.configuration, Claim::load(context));
    if let Some(prior) = &plan.prior
        && let Some(before) = prior.parsed_id()
    {
        plan.replace = replace::for_name(prior, &before, &plan.planned.manifest);
        if !plan.replace.is_empty() {
            if !prior.field(&["metadata", "namespace"]).is_empty() {
                claim.release_namespace(context);
            }
            return Ok(None);
        }
        plan.planned.id = before.to_string().into();
    }
    if NAMING
        .iter()
        .all(|fields| !part(&plan.planned.manifest, fields).is_unknown())
    {
        let target = plan.planned.destination(api, claim.predecessor())?;
        plan.planned.id = target.id.to_string().into();
        if plan.planned.manifest.is_wholly_known() && plan.planned.has_known_settings() {
            let Some(prior) = &plan.prior else {
                let request = creation(&plan.planned, &target, api)?.query("dryRun", "All");
                return Ok(Some((
                    DryRun {
                        target,
                        update: None,
                        reads: false,
                    },
                    request,
                )));
            };
            let update =
                Update::new(&prior.manifest, &plan.planned, &target, &claim.mark, api)?.dry_run();
            let (request, reads) = (
                update.request(false),
                Takeover::is_possible(&plan.planned, &claim, api),
            );
            return Ok(Some((
                DryRun {
                    target,
                    update: Some(update),
                    reads,
                },
                request,
            )));
        }
    }
    unchecked(plan, "a part of it is not known yet");
    Ok(None)
}

fn conclude_create(
    plan: &mut Plan<Object>,
    context: &Context,
    target: &Target,
    outcome: http::Result<Response>,
) -> Result<()> {
    plan.diagnostics.0.extend(
        plan.planned
            .warnings(outcome.iter().flat_map(api::warnings)),
    );
    match api::object(outcome) {
        Ok(answer) => expect(plan, stored(answer)?, &Value::Null),
        Err(error) if error.code() == Some(409) => {
            unchecked(plan, "an earlier object of this project still has its name")
        }
        Err(error) => {
            return Err(replace::behind_allocation(
                error,
                &plan.planned,
                target,
                context.configuration,
            ));
        }
    }
    Ok(())
}

fn conclude_update(
    plan: &mut Plan<Object>,
    context: &Context,
    update: Update,
    live: Option<Json>,
    outcome: http::Result<Response>,
) -> Result<()> {
    let prior = plan.prior.take().unwrap_or_default();
    let concluded = Planner::new(plan, &prior, Claim::load(context), update, live)
        .and_then(|planner| planner.conclude(outcome));
    plan.prior = Some(prior);
    concluded
}

/// Plans `object` from the result of a dry run. `prior` is null for a new object.
pub fn expect(plan: &mut Plan<Object>, answer: Value, prior: &Value) {
    let planned = &mut plan.planned;
    planned.object = forecast(answer, &planned.manifest, prior);
    if let Some(paths) = planned.sensitive.known() {
        plan.diagnostics.0.extend(secrets::unmatched(
            paths,
            &pravo_sdk::Object::to_value(planned),
        ));
    }
    for (path, _) in planned
        .wait
        .known()
        .and_then(|wait| wait.fields.known())
        .into_iter()
        .flatten()
    {
        forget(
            &mut planned.object,
            &pattern_steps(path).unwrap_or_default(),
        );
    }
}

fn refused(plan: &mut Plan<Object>, context: &Context, target: Option<&Target>, error: &Error) {
    let is_replacement = plan.prior.is_none() && !Claim::load(context).id.is_empty();
    if let Some(status) = error
        .status()
        .filter(|status| is_replacement && status.is_about_allocation())
    {
        plan.diagnostics
            .push(replace::allocation_warning(&plan.planned, status));
        return unchecked(plan, "the object that it replaces is still there");
    }
    if let Some(missing) = error.missing() {
        if let Some(namespace) = error.status().and_then(Status::missing_namespace) {
            plan.planned.prerequisite = format!("Namespace/{namespace}").into();
        } else if matches!(error, Error::NoKind(_)) {
            plan.planned.prerequisite = all_of_kind(
                plan.planned.field(&["kind"]),
                group_of(plan.planned.field(&["apiVersion"])),
            )
            .into();
        }
        // A typo must not cause the old object to be deleted. The host drops this warning if the
        // plan creates the prerequisite.
        if is_replacement && plan.planned.prerequisite.known().is_some() {
            let detail = format!(
                "The new object needs {missing}, which does not exist and is not in this plan. \
                 Check the spelling, or apply that first."
            );
            plan.diagnostics.push(
                Diagnostic::warning(
                    format!("Cannot replace {}", Claim::load(context).id),
                    detail,
                )
                .at_attribute("prerequisite"),
            );
        }
        return unchecked(plan, &format!("{missing} does not exist yet"));
    }
    let Diagnostic {
        summary,
        detail,
        path,
        ..
    } = plan.planned.failure("plan", error, context.configuration);
    let detail = plan
        .prior
        .iter()
        .fold(detail, |detail, prior| prior.redact(&detail));
    match target.and_then(|target| obstacle(&plan.planned, target, error, context)) {
        // Only the host knows whether this plan changes that object. If not, it turns the warning
        // into an error.
        Some((id, reason)) => {
            unchecked(plan, &reason);
            plan.planned.prerequisite = id.into();
            plan.diagnostics.push(
                Diagnostic::warning(summary, detail).at(field_path::below("prerequisite", path)),
            );
        }
        None => plan
            .diagnostics
            .push(Diagnostic::error(summary, detail).at(path)),
    }
}

/// The ID of an object that has to change before the server accepts this one, and the reason.
fn obstacle(
    planned: &Object,
    target: &Target,
    error: &Error,
    context: &Context,
) -> Option<(String, String)> {
    if replace::is_about_service_allocation(error, planned) {
        let holder = ports::holder(planned, target, context.configuration)?;
        return Some((
            holder.to_string(),
            format!("{holder} still has its port or address"),
        ));
    }
    let definition = target.kind.definition()?;
    error
        .status()?
        .is_about_schema()
        .then(|| (definition, "its definition has to change first".to_owned()))
}
