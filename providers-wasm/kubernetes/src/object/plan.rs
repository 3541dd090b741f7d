//! Plans changes with a server-side dry run.

use std::collections::BTreeSet;

use pravo_sdk::http::{self, Request, Response};
use pravo_sdk::schema::pattern_steps;
use pravo_sdk::{Attr, Diagnostic, DiagnosticExt, Plan, Value};
use serde_json::Value as Json;

use super::apply::create_request;
use super::claim::OwnershipClaim;
use super::plan_update::UpdatePlanner;
use super::takeover::FieldTakeover;
use super::update::UpdateRequest;
use super::{
    Context, Object, dropped_versions, import, jobs, local_checks, ports, replace, settle,
};
use crate::api::{self, ObjectTarget};
use crate::error::{Error, Result};
use crate::field_path;
use crate::forecast::{forecast, forget};
use crate::id::group_of;
use crate::manifest::{NAMING_FIELDS, all_of_kind, is_terminating, stored_form, value_at};
use crate::mark::is_made_by;
use crate::refusal::Status;
use crate::secrets;
use crate::stand_ins::StandIns;

/// How often a dry run is repeated to find the types of its stand-ins.
const CORRECTIONS: usize = 4;

/// A dry run that has been prepared.
struct DryRun<'a> {
    target: ObjectTarget,
    /// `None` for a create.
    update: Option<UpdateRequest<'a>>,
    /// Whether the plan needs the live object too.
    reads: bool,
    stand_ins: StandIns,
}

/// Plans the creates and updates in `plans`, with a dry run for each object that changes.
///
/// A plan whose `object` is known has no change and gets no dry run. Making `object` unknown
/// therefore forces an update, for an import that still needs one and for a wait that did not
/// finish.
pub fn all(mut plans: Vec<(&mut Plan<Object>, &Context)>) {
    for (plan, context) in &mut plans {
        if plan.prior.as_ref().is_some_and(|prior| {
            import::needs_update(prior, context) || OwnershipClaim::load(context).must_wait
        }) {
            plan.planned.object = Value::Unknown;
        }
        plan.diagnostics
            .0
            .extend(namespace_warning(plan, &context.configuration.namespace));
    }

    // The SDK leaves `object` known if nothing changes.
    plans.retain(|(plan, _)| plan.planned.object.is_unknown());
    let Some((_, first)) = plans.first() else {
        return;
    };

    first.configuration.discovered.mark_outdated();
    dry_run_all(&mut plans);
    check_names(&mut plans);
    for (plan, context) in plans {
        jobs::plan_rerun(plan, context);
        jobs::killed::note_earlier_jobs(plan, context);
        settle::explain_repeated_wait(plan, context);
    }
}

/// Warns that an object whose manifest has no namespace does not follow a new default. The host
/// shows identical warnings once.
fn namespace_warning(plan: &Plan<Object>, default: &str) -> Option<Diagnostic> {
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
    value_at(&plan.planned.manifest, &["metadata", "namespace"])
        .is_null()
        .then(|| Diagnostic::warning(summary, detail))
}

/// Sends the dry runs of all plans concurrently, and completes each plan from its response. Plans
/// without an accepted dry run get the local checks instead.
///
/// `requests` must stay parallel to `asked`. `objects` has an element only for each dry run with
/// `reads`, in the same order. A dry run without stand-ins counts as accepted if it has made
/// `object` known.
fn dry_run_all(plans: &mut [(&mut Plan<Object>, &Context)]) {
    let Some(api) = plans.first().map(|(_, context)| context.configuration) else {
        return;
    };

    let mut asked = Vec::new();
    let mut requests = Vec::new();
    for (index, (plan, context)) in plans.iter_mut().enumerate() {
        plan.planned.clear_plan_notes();
        plan.planned.preexisting = plan
            .prior
            .as_ref()
            .map_or(Attr::Null, |prior| prior.preexisting.clone());
        plan.planned.note_contents();
        match prepare(plan, context) {
            Ok(Some((dry_run, request))) => {
                requests.push(request);
                asked.push((index, plan, context, dry_run));
            }
            Ok(None) => {}
            Err(error) => conclude_refused(plan, context, None, &error),
        }
    }

    let wanted = asked
        .iter()
        .filter(|(.., dry_run)| dry_run.reads)
        .map(|(.., dry_run)| &dry_run.target);
    let mut objects = api.get_all(&wanted.collect::<Vec<_>>()).into_iter();

    let mut accepted = BTreeSet::new();
    for ((index, plan, context, dry_run), outcome) in asked.into_iter().zip(api::send_all(requests))
    {
        let live = if dry_run.reads { objects.next() } else { None };
        let target = dry_run.target.clone();
        let concluded = live.unwrap_or(Ok(None)).and_then(|live| {
            if dry_run.stand_ins.is_empty() {
                conclude(plan, context, dry_run, live, outcome)?;
                Ok(!plan.planned.object.is_unknown())
            } else {
                conclude_with_stand_ins(plan, context, dry_run, live, outcome)
            }
        });
        match concluded {
            Ok(true) => {
                accepted.insert(index);
            }
            Ok(false) => {}
            Err(error) => conclude_refused(plan, context, Some(&target), &error),
        }
    }

    let without_result = plans
        .iter_mut()
        .enumerate()
        .filter(|(index, _)| !accepted.contains(index))
        .map(|(_, (plan, context))| (&mut **plan, *context));
    local_checks::all(without_result.collect());
}

/// Looks for the objects of creates that have no successful dry run, and warns at `id` about those
/// that belong to someone else. The host then moves a record, adopts the object or refuses the
/// plan.
///
/// An object with this project's mark sets `preexisting` instead, because the apply adopts it. The
/// object that a create replaces is expected to exist, so it is not looked up.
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
        let replaced = OwnershipClaim::load(context);
        if !is_unchecked_create
            || lacks_namespace
            || NAMING_FIELDS
                .iter()
                .any(|fields| value_at(&plan.planned.manifest, fields).is_unknown())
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
                let detail = "This root managed it earlier, so the apply takes it over without \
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

/// Notes in the plan why the server has not checked the object.
pub fn mark_unchecked(plan: &mut Plan<Object>, reason: &str) {
    plan.planned.unchecked = format!("the server has not checked this: {reason}").into();
}

/// Plans the object's ID, and builds its dry run. Returns `None` if there is no dry run, because
/// the object is replaced under another name or too much of it is unknown.
///
/// A stand-in is a value that takes the place of an unknown one, so that the server can check the
/// rest. In the plan for the new object of a replacement, the claim is that of the old object,
/// whose namespace a manifest without one keeps.
fn prepare<'a>(
    plan: &mut Plan<Object>,
    context: &Context<'a>,
) -> Result<Option<(DryRun<'a>, Request)>> {
    let api = context.configuration;
    let claim = OwnershipClaim::load(context);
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

    let manifest = &plan.planned.manifest;
    let is_open = |fields: &[&str]| value_at(manifest, fields).is_unknown();
    let is_named = !NAMING_FIELDS.into_iter().any(is_open);
    let has_kind = plan.prior.is_some() || !is_open(&["apiVersion"]) && !is_open(&["kind"]);
    if is_named {
        let target = plan.planned.destination(api, claim.predecessor())?;
        plan.planned.id = target.id.to_string().into();
    }

    let manifest = &plan.planned.manifest;
    if !has_kind || manifest.is_unknown() || !plan.planned.has_known_settings() {
        mark_unchecked(plan, "a part of it is not known yet");
        replace_without_server(plan, context)?;
        return Ok(None);
    }

    // Unknown values are filled in from the record. A new object only has a default namespace.
    let stand_ins = match &plan.prior {
        _ if manifest.is_wholly_known() => StandIns::default(),
        Some(prior) => StandIns::new(manifest, [&prior.manifest, &prior.object]),
        None => {
            let namespace = Value::object([("namespace", Value::string(&api.namespace))]);
            let default = Value::object([("metadata", namespace)]);
            let is_metadata_known = !manifest.attribute("metadata").is_unknown();
            let default = if is_metadata_known {
                &default
            } else {
                &Value::Null
            };
            StandIns::new(manifest, [default, &Value::Null])
        }
    };
    DryRun::new(plan, context, stand_ins).map(Some)
}

impl<'a> DryRun<'a> {
    /// Prepares the dry run and its request. Unless `stand_ins` is empty, its manifest is sent in
    /// place of the planned one, which still has unknown values. An update is not forced, so that
    /// the server reports its conflicts.
    fn new(
        plan: &Plan<Object>,
        context: &Context<'a>,
        stand_ins: StandIns,
    ) -> Result<(Self, Request)> {
        let api = context.configuration;
        let claim = OwnershipClaim::load(context);
        let filled = (!stand_ins.is_empty()).then(|| Object {
            manifest: stand_ins.manifest.clone(),
            ..plan.planned.clone()
        });
        let planned = filled.as_ref().unwrap_or(&plan.planned);
        let target = planned.destination(api, claim.predecessor())?;
        let update = plan
            .prior
            .as_ref()
            .map(|prior| UpdateRequest::new(&prior.manifest, planned, &target, &claim.mark, api))
            .transpose()?
            .map(UpdateRequest::dry_run);
        let request = match &update {
            Some(update) => update.request(false),
            None => create_request(planned, &target, api)?.query("dryRun", "All"),
        };
        let reads = match (&plan.prior, &update) {
            (Some(prior), Some(update)) => {
                FieldTakeover::is_possible(prior, planned, &claim, update)
            }
            _ => false,
        };
        let dry_run = Self {
            reads,
            target,
            update,
            stand_ins,
        };
        Ok((dry_run, request))
    }
}

/// Completes a plan from `outcome`, the response to its dry run. `live` is the object, if the dry
/// run needed it to be read.
fn conclude(
    plan: &mut Plan<Object>,
    context: &Context,
    dry_run: DryRun,
    live: Option<Json>,
    outcome: http::Result<Response>,
) -> Result<()> {
    let DryRun {
        target,
        update,
        stand_ins,
        ..
    } = dry_run;
    let Some(update) = update else {
        return conclude_create(plan, context, &target, &stand_ins, outcome);
    };
    // The planner borrows the plan mutably, so the prior object is taken out meanwhile.
    let prior = plan.prior.take().unwrap_or_default();
    let concluded = UpdatePlanner::new(
        plan,
        &prior,
        OwnershipClaim::load(context),
        update,
        live,
        &stand_ins,
    )
    .and_then(|planner| planner.conclude(outcome));
    plan.prior = Some(prior);
    concluded
}

/// Like [`conclude`], for a dry run in which stand-ins replace unknown values. The plan keeps the
/// findings about the known values, but `object` stays unknown. Returns whether the server has
/// accepted the dry run.
fn conclude_with_stand_ins<'a>(
    plan: &mut Plan<Object>,
    context: &Context<'a>,
    mut dry_run: DryRun<'a>,
    live: Option<Json>,
    mut outcome: http::Result<Response>,
) -> Result<bool> {
    // Only the server knows the types of the stand-ins, so retry with the types that it asks for.
    for _ in 0..CORRECTIONS {
        let refusal = outcome.as_ref().ok().and_then(api::refusal);
        if !refusal.is_some_and(|refusal| dry_run.stand_ins.correct(&refusal)) {
            break;
        }
        let (corrected, request) = DryRun::new(plan, context, dry_run.stand_ins)?;
        outcome = request.send();
        dry_run = corrected;
    }

    // Conclude as if the stand-ins were configured, and then restore the real manifest.
    let manifest = std::mem::replace(
        &mut plan.planned.manifest,
        dry_run.stand_ins.manifest.clone(),
    );
    let concluded = conclude(plan, context, dry_run, live, outcome);
    let planned = &mut plan.planned;
    let was_accepted = !planned.object.is_unknown();
    planned.manifest = manifest;
    planned.object = Value::Unknown;

    // An object in an unknown namespace was tried in the default namespace, which may be missing or
    // closed to this user.
    let is_elsewhere = plan.prior.is_none()
        && value_at(&planned.manifest, &["metadata", "namespace"]).is_unknown();
    concluded.or_else(|error| match error.code() {
        Some(403 | 404) if is_elsewhere => Ok(()),
        _ => Err(error),
    })?;

    if was_accepted {
        planned.unchecked = "a part of it is not known yet; the server has checked the rest"
            .to_owned()
            .into();
    } else if planned.unchecked.known().is_none() {
        mark_unchecked(plan, "a part of it is not known yet");
    }
    if let Some(prior) = &plan.prior
        && was_accepted
    {
        plan.replace
            .extend(replace::for_unknown(prior, &plan.planned.manifest));
    } else if plan.replace.is_empty() {
        replace_without_server(plan, context)?;
    }
    Ok(was_accepted)
}

fn replace_without_server(plan: &mut Plan<Object>, context: &Context) -> Result<()> {
    if let Some(prior) = &plan.prior {
        plan.replace = replace::without_server(
            prior,
            &plan.planned.manifest,
            &OwnershipClaim::load(context),
        )?;
    }
    Ok(())
}

/// Plans for a user who may read the object, but not write it.
///
/// Unknown `conflicts` are also how the local checks recognise such a plan.
fn conclude_read_only(plan: &mut Plan<Object>, context: &Context) -> Result<()> {
    let api = context.configuration;
    mark_unchecked(plan, "this user may not write it");
    // This has the host plan the step again during the apply.
    plan.planned.conflicts = Attr::Unknown;
    // The host shows identical warnings once.
    plan.diagnostics.push(Diagnostic::warning(
        format!(
            "{} has not checked some changes, because this user may not write",
            api.server
        ),
        "A dry run needs the permission to write. So this plan misses invalid fields, and some \
         conflicts and replacements.\nThe apply checks each object before it \
         writes it, and replaces only what this plan shows.",
    ));
    replace_without_server(plan, context)
}

/// Completes the plan for a new object from `outcome`, the response to its dry run.
///
/// A 409 means that the name is taken. That is no error here, because `check_names` then finds out
/// whose object it is. A refusal that only a stand-in may have caused leaves `object` unknown.
fn conclude_create(
    plan: &mut Plan<Object>,
    context: &Context,
    target: &ObjectTarget,
    stand_ins: &StandIns,
    outcome: http::Result<Response>,
) -> Result<()> {
    // With stand-ins, the apply shows the warnings about the real values.
    if stand_ins.is_empty() {
        let warnings = outcome.iter().flat_map(api::warnings);
        plan.diagnostics.0.extend(plan.planned.warnings(warnings));
    }
    match api::object(outcome) {
        Ok(answer) => plan_from_dry_run(plan, stored_form(answer)?, &Value::Null),
        Err(error) if error.code() == Some(409) => {
            mark_unchecked(plan, "an earlier object of this root still has its name")
        }
        Err(error) => {
            let error =
                replace::behind_allocation(error, &plan.planned, target, context.configuration);
            return stand_ins.without_blamed(error).map_or(Ok(()), Err);
        }
    }
    Ok(())
}

/// Plans `object` from the result of a dry run. `prior` is null for a new object.
pub fn plan_from_dry_run(plan: &mut Plan<Object>, answer: Value, prior: &Value) {
    let planned = &mut plan.planned;
    planned.object = forecast(answer, &planned.manifest, prior);
    // A stand-in may lack the fields of the real value.
    if let Some(paths) = planned.sensitive.known()
        && plan.config.manifest.is_wholly_known()
    {
        plan.diagnostics.0.extend(secrets::unmatched(
            paths,
            &pravo_sdk::Object::to_value(planned),
        ));
    }

    // The awaited fields only get their values during the apply.
    let awaited_fields = planned.wait.known().and_then(|wait| wait.fields.known());
    for (path, _) in awaited_fields.into_iter().flatten() {
        forget(
            &mut planned.object,
            &pattern_steps(path).unwrap_or_default(),
        );
    }
}

/// Completes a plan whose dry run failed with `error`. If the apply may still succeed, for example
/// once a missing namespace exists, marks the plan as unchecked. Otherwise reports the error.
///
/// `target` is `None` if the object's location is not at hand, which skips the checks that need it.
/// A create whose claim has an ID is the second half of a replacement, and that ID is the old
/// object's.
pub fn conclude_refused(
    plan: &mut Plan<Object>,
    context: &Context,
    target: Option<&ObjectTarget>,
    error: &Error,
) {
    if error.status().is_some_and(Status::is_write_denied) {
        if let Err(error) = conclude_read_only(plan, context) {
            conclude_refused(plan, context, target, &error);
        }
        return;
    }

    if let Some(target) = target
        && dropped_versions::may_explain(error, target)
        && dropped_versions::needs_repair(target, context.configuration)
    {
        return mark_unchecked(
            plan,
            "its managedFields name a version that is no longer served, which the apply repairs",
        );
    }

    let is_replacement = plan.prior.is_none() && !OwnershipClaim::load(context).id.is_empty();
    if let Some(status) = error.status()
        && is_replacement
        && status.is_about_allocation()
    {
        plan.diagnostics
            .push(replace::allocation_warning(&plan.planned, status));
        return mark_unchecked(plan, "the object that it replaces is still there");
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
                    format!("Cannot replace {}", OwnershipClaim::load(context).id),
                    detail,
                )
                .at_attribute("prerequisite"),
            );
        }
        return mark_unchecked(plan, &format!("{missing} does not exist yet"));
    }

    let Diagnostic {
        summary,
        detail,
        path,
        ..
    } = plan.planned.failure("plan", error, context.configuration);
    let detail = match &plan.prior {
        Some(prior) => prior.redact(&detail),
        None => detail,
    };
    match target.and_then(|target| obstacle(&plan.planned, target, error, context)) {
        // Only the host knows whether this plan changes that object. If not, it turns the warning
        // into an error.
        Some((id, reason)) => {
            mark_unchecked(plan, &reason);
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
    target: &ObjectTarget,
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
