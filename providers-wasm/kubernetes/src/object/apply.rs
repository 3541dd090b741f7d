//! Creating and updating.

use pravo_sdk::http::Request;
use pravo_sdk::{Attr, Value};
use serde_json::Value as Json;

use super::claim::{Migration, OwnershipClaim};
use super::takeover::{FieldTakeover, with_managers};
use super::update::UpdateRequest;
use super::{
    Context, Object, dropped_versions, jobs, prerequisites, replace, replicas, settle, stale,
};
use crate::api::{self, Api, ObjectTarget};
use crate::body::body;
use crate::error::{Error, Result};
use crate::fields::managers::{fields_of, managers};
use crate::fields::set::FieldSet;
use crate::mark::{adoption_mark, is_made_by, owner_of};
use crate::refusal::Status;

/// How often to try rewriting `managedFields` while others keep changing the object.
const TAKEOVER_ATTEMPTS: usize = 10;

#[derive(Clone, Copy)]
pub enum ApplyMode<'a> {
    Create,
    Update { prior: &'a Object },
}

/// An apply that can only create. The server ignores the resource version of a new object, and no
/// existing object has version 1, so it returns 409 if the object exists.
pub fn create_request(object: &Object, target: &ObjectTarget, api: &Api) -> Result<Request> {
    let mut body = body(&object.manifest, &api.owner)?;
    body["metadata"]["resourceVersion"] = "1".into();
    body["metadata"]["name"] = target.id.name.as_str().into();
    Ok(api.patch(target, &body, &api.manager, false))
}

/// Creates or updates an object, records the claim on it, and waits until it is ready. If the wait
/// fails, the object is still recorded, and the next apply waits again.
pub fn run(
    mut object: Object,
    mode: ApplyMode<'_>,
    context: &Context,
) -> pravo_sdk::Result<Object> {
    let api = context.configuration;
    let (target, live) = prerequisites::once_present(&mut object, api, |object| {
        // If only the response was lost, the second request recognizes the object by its mark.
        match send(object, mode, context) {
            Err(error) if error.is_transient() => send(object, mode, context),
            outcome => outcome,
        }
    })?;
    OwnershipClaim::store(context, &target.id, &live, Migration::Done);
    jobs::home::note(&live, context);
    object.clear_plan_notes();
    object.object = Value::Null;

    if let Err(errors) = settle::run(&mut object, &target, live, context) {
        OwnershipClaim::amend(context, |claim| claim.must_wait = true);
        context.partial(&object);
        return Err(errors);
    }
    Ok(object)
}

/// Writes the object. If that fails because `managedFields` name a version that is no longer
/// served, repairs them and tries once more.
fn send(
    object: &mut Object,
    mode: ApplyMode<'_>,
    context: &Context,
) -> Result<(ObjectTarget, Json)> {
    let api = context.configuration;
    let target = object.destination(api, object.parsed_id())?;
    object.id = target.id.to_string().into();

    let mut attempt = || match mode {
        ApplyMode::Create => create_or_adopt(object, &target, context),
        ApplyMode::Update { prior } => {
            update_own(prior, object, &target, context).map_err(replace::with_advice)
        }
    };
    let is_own = |live: &Json| match mode {
        ApplyMode::Create => is_made_by(live, &api.owner),
        ApplyMode::Update { prior } => is_own_object(live, prior, &OwnershipClaim::load(context)),
    };
    let mut outcome = attempt();
    if let Err(error) = &outcome
        && dropped_versions::may_explain(error, &target)
        && dropped_versions::repair(&target, api, is_own)?
    {
        outcome = attempt();
    }
    Ok((target, outcome?))
}

/// Whether a live object is the recorded one, or a copy of it that was restored from a backup.
fn is_own_object(live: &Json, prior: &Object, claim: &OwnershipClaim) -> bool {
    live["metadata"]["uid"].as_str() == prior.uid() || is_made_by(live, owner_of(&claim.mark))
}

/// Creates the object. If it already exists with this project's mark, adopts and updates it. Fails
/// if it exists without that mark.
///
/// The mark is the annotation that names the owning project, so such an object is left from a lost
/// response or from an earlier record. The adoption gives it a new mark, so that deleting the
/// earlier record leaves it alone. There is no recorded manifest, so `nothing` stands in for the
/// prior object.
fn create_or_adopt(object: &mut Object, target: &ObjectTarget, context: &Context) -> Result<Json> {
    let api = context.configuration;
    let outcome = create_request(object, target, api)?.send();
    let warnings = outcome.iter().flat_map(api::warnings).collect();
    let live = match api::object(outcome) {
        Err(error) if error.code() == Some(409) => api.get(target)?.ok_or(error)?,
        created => {
            let created = created?;
            forward_warnings(warnings, object, context);
            object.preexisting = Attr::Null;
            return Ok(created);
        }
    };

    if !is_made_by(&live, &api.owner) {
        return Err(Error::Foreign(target.id.clone()));
    }
    object.preexisting = true.into();
    let nothing = Object::default();
    let update = UpdateRequest::new(
        &nothing.manifest,
        object,
        target,
        &adoption_mark(&live, &api.owner),
        api,
    )?;
    if replicas::to_keep(&update, &live).is_some() {
        take_over(&update, |live| {
            Ok(FieldTakeover::of_replicas(&update, live))
        })?;
    }
    write(
        &nothing,
        object,
        update.only_for(live["metadata"]["uid"].as_str()),
        context,
    )
}

/// Updates the recorded object. If the object is gone, its name must be free or belong to a copy
/// that was restored from a backup.
///
/// Fields are taken from other managers before the write, because a server-side apply only removes
/// fields that its own manager owns. The first update after an import also renews the mark, so that
/// an earlier record of the same object notices the import.
fn update_own(
    prior: &Object,
    object: &Object,
    target: &ObjectTarget,
    context: &Context,
) -> Result<Json> {
    let api = context.configuration;
    let claim = OwnershipClaim::load(context);
    let renewed = match claim.migration {
        Migration::Pending => api.get(target)?.and_then(|live| claim.renewed_mark(&live)),
        Migration::Unknown | Migration::Done => None,
    };
    let mark = renewed.as_ref().unwrap_or(&claim.mark);
    let update = UpdateRequest::new(&prior.manifest, object, target, mark, api)?;
    let is_recorded = |live: &Json| live["metadata"]["uid"].as_str() == prior.uid();
    let is_own = |live: &Json| is_own_object(live, prior, &claim);

    // Check the mark if this update could overwrite it. In any other update, the server reports the
    // mark of another project as a conflict.
    let may_overwrite_mark = object.is_forced()
        || object.conflicts.known().is_some()
        || claim.manager() != owner_of(&claim.mark);
    if may_overwrite_mark
        && api
            .get(target)?
            .is_some_and(|live| claim.is_lost(&live, &api.owner))
    {
        return Err(Error::Other(
            "Another root has adopted it. Remove it from this one, or take it back with --adopt."
                .to_owned(),
        ));
    }

    if FieldTakeover::is_possible(prior, object, &claim, &update) {
        // The server would not refuse the takeover of an object that needs this repair, but would
        // erase all of its managers.
        dropped_versions::repair(target, api, is_own)?;
        take_over(&update, |live| {
            let takeover = if is_own(live) {
                FieldTakeover::new(prior, object, &claim, &update, live)?
            } else {
                FieldTakeover::default()
            };
            if object.may_force(prior, &takeover.conflicts) {
                Ok(takeover)
            } else {
                Err(Error::Conflicts(takeover.conflicts))
            }
        })?;
    }

    // The write is tied to the recorded UID, so a refusal may mean that the name now belongs to
    // another object, or to none.
    match write(prior, object, update.clone().only_for(prior.uid()), context) {
        Err(error)
            if matches!(error.code(), Some(409 | 422)) || matches!(error, Error::Conflicts(_)) =>
        {
            match api.get(target)? {
                Some(live) if is_recorded(&live) => {
                    if !take_stale_defaults(object, &update, &error)? {
                        return Err(error);
                    }
                    write(prior, object, update.only_for(prior.uid()), context)
                }
                Some(live) if !is_own(&live) => Err(Error::Foreign(target.id.clone())),
                _ => write(prior, object, update, context),
            }
        }
        outcome => outcome,
    }
}

/// Takes the defaults that made the server refuse an update, so that the next attempt removes them.
/// Returns whether there were any.
///
/// A default has no owner, so an apply would keep it even if the new manifest makes it invalid. A
/// dry run as a new object shows which defaults should remain. If that dry run fails, the result is
/// `false`, and the caller reports the original error.
fn take_stale_defaults(object: &Object, update: &UpdateRequest, error: &Error) -> Result<bool> {
    let invalid = error
        .status()
        .map(Status::invalid_fields)
        .unwrap_or_default();
    if invalid.is_empty() {
        return Ok(false);
    }
    let Ok(copy) = replace::dry_run_as_new(object, update.api) else {
        return Ok(false);
    };
    take_over(update, |live| {
        let owned = fields_of(&managers(live));
        let stale: Vec<_> = invalid
            .iter()
            .map(|field| stale::defaults(field, live, &copy, &owned))
            .collect();
        Ok(FieldTakeover::of_unowned(FieldSet::union(&stale)))
    })
}

/// Reads the object, and rewrites its `managedFields` with the takeover that `decide` returns.
/// Returns whether there was anything to take.
///
/// `decide` is called again with the fresh object whenever a write loses a race. An object that is
/// gone has nothing to take.
fn take_over(
    update: &UpdateRequest,
    decide: impl Fn(&Json) -> Result<FieldTakeover>,
) -> Result<bool> {
    let attempt = || {
        let Some(live) = update.api.get(&update.target)? else {
            return Ok(false);
        };
        let live = with_managers(live, &update.target, update.api)?;
        let takeover = decide(&live)?;
        if takeover.is_empty() {
            Ok(false)
        } else {
            takeover.write(&live, update).map(|()| true)
        }
    };

    // The server returns 409 if the object has changed between the read and the write.
    for _ in 1..TAKEOVER_ATTEMPTS {
        match attempt() {
            Err(error) if error.code() == Some(409) => {}
            outcome => return outcome,
        }
    }
    attempt()
}

/// Sends the update, and forces it if [`Object::may_force`] allows its conflicts.
fn write(
    prior: &Object,
    object: &Object,
    mut update: UpdateRequest,
    context: &Context,
) -> Result<Json> {
    let live = update.resolve(update.request(false).send(), |conflicts| {
        object.may_force(prior, conflicts)
    })?;
    forward_warnings(update.warnings, object, context);
    Ok(live)
}

/// Forwards the server's warnings, unless a dry run has already shown them.
fn forward_warnings(warnings: Vec<String>, object: &Object, context: &Context) {
    if object.unchecked.known().is_some() {
        for warning in object.warnings(warnings) {
            context.warn(warning);
        }
    }
}
