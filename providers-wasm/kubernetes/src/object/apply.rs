//! Creating and updating.

use pravo_sdk::Attr;
use pravo_sdk::http::Request;
use serde_json::Value as Json;

use super::claim::{Claim, adoption_mark, is_made_by, manager_of};
use super::{Context, Object, prerequisites, settle};
use crate::api::{self, Api, Target};
use crate::body::body;
use crate::error::{Error, Result};
use crate::ready::Awaited;

#[derive(Clone, Copy)]
pub enum Mode<'a> {
    Create,
    Update { uid: Option<&'a str> },
}

/// An apply that can only create. The server ignores the resource version of a new object, and no existing object has version 1, so it
/// returns 409 if the object exists.
pub fn creation(object: &Object, target: &Target, api: &Api) -> Result<Request> {
    let mut body = body(&object.manifest, &api.manager)?;
    body["metadata"]["resourceVersion"] = "1".into();
    body["metadata"]["name"] = target.id.name.as_str().into();
    Ok(api.patch(target, &body, &api.manager, false))
}

/// With a `uid`, the server refuses to touch another object of that name.
pub fn update(object: &Object, target: &Target, mark: &str, uid: Option<&str>, api: &Api) -> Result<Request> {
    let mut body = body(&object.manifest, mark)?;
    if let Some(uid) = uid {
        body["metadata"]["uid"] = uid.into();
    }
    Ok(api.patch(target, &body, manager_of(mark), object.is_forced()))
}

pub fn run(mut object: Object, mode: Mode<'_>, context: &Context) -> pravo_sdk::Result<Object> {
    let api = context.configuration;
    let (target, live) = prerequisites::once_present(&mut object, api, |object| {
        // If only the response was lost, the second request recognizes the object by its mark.
        send(object, mode, context).or_else(|error| if error.is_transient() { send(object, mode, context) } else { Err(error) })
    })?;
    Claim::store(context, &target.id, &live);
    (object.unchecked, object.prerequisite, object.conflicts, object.object) = Default::default();
    // After a failure, record a `wait` that differs from the configured one, so that the next plan has a change and waits again.
    let wait = if object.wait.known().is_some() { Attr::Null } else { Awaited::default().into() };
    settle::run(&mut object, &target, live, api).inspect_err(|_| context.partial(&Object { wait, ..object.clone() }))?;
    Ok(object)
}

fn send(object: &mut Object, mode: Mode<'_>, context: &Context) -> Result<(Target, Json)> {
    let api = context.configuration;
    let target = object.destination(api, object.parsed_id())?;
    object.id = target.id.to_string().into();
    let live = match mode {
        Mode::Create => create_or_adopt(object, &target, context),
        Mode::Update { uid } => update_own(object, &target, uid, context),
    };
    Ok((target, live?))
}

fn create_or_adopt(object: &Object, target: &Target, context: &Context) -> Result<Json> {
    let api = context.configuration;
    let live = match write(object, creation(object, target, api)?, context) {
        Err(error) if error.code() == Some(409) => api.get(target)?.ok_or(error)?,
        created => return created,
    };
    if !is_made_by(&live, &api.manager) {
        return Err(Error::Foreign(target.id.clone()));
    }
    write(object, update(object, target, &adoption_mark(&live, &api.manager), live["metadata"]["uid"].as_str(), api)?, context)
}

/// Updates the recorded object. If that is gone, its name must be free or belong to a restored copy.
fn update_own(object: &Object, target: &Target, uid: Option<&str>, context: &Context) -> Result<Json> {
    let (api, mark) = (context.configuration, Claim::load(context).mark);
    let attempt = |uid: Option<&str>| write(object, update(object, target, &mark, uid, api)?, context);
    match attempt(uid) {
        Err(error) if matches!(error.code(), Some(409 | 422)) => match api.get(target)? {
            Some(live) if live["metadata"]["uid"].as_str() == uid => Err(error),
            Some(live) if !is_made_by(&live, manager_of(&mark)) => Err(Error::Foreign(target.id.clone())),
            _ => attempt(None),
        },
        outcome => outcome,
    }
}

/// Forwards the server's warnings, unless a dry run has already shown them.
fn write(object: &Object, request: Request, context: &Context) -> Result<Json> {
    let outcome = request.send();
    let warnings = if object.unchecked.known().is_some() { object.warnings(&outcome) } else { Vec::new() };
    api::object(outcome).inspect(|_| warnings.into_iter().for_each(|warning| context.warn(warning)))
}
