//! Refreshing records, and importing.

use pravo_sdk::http::Request;
use pravo_sdk::{Diagnostic, DiagnosticExt, Json as _, Value};
use serde_json::{Value as Json, json};

use super::claim::{Claim, is_made_by, manager_of};
use super::delete::deletion_blocker;
use super::{Context, Object, jobs};
use crate::api::{self, Target, found};
use crate::drift::observe;
use crate::error::{Error, Result};
use crate::id::Id;
use crate::manifest::{is_terminating, mark, stored, text};

pub fn all(recorded: Vec<(Object, &Context)>) -> Vec<pravo_sdk::Result<Option<Object>>> {
    let Some(api) = recorded.first().map(|(_, context)| context.configuration) else { return Vec::new() };
    api.discovered.forget_failures();
    let targets: Vec<_> = recorded.iter().map(|(object, _)| found(object.location(api))).collect();
    let mut answers = api.get_all(&targets.iter().flatten().flatten().collect::<Vec<_>>()).into_iter();
    let mut exists = |object: &mut Object, context: &Context, target: Result<Option<Target>>| {
        let Some(target) = target? else { return Ok(false) };
        answers.next().transpose()?.flatten().map_or(Ok(false), |live| refresh(object, &target, live, context))
    };
    let read = |((mut object, context), target)| match exists(&mut object, context, target) {
        Ok(true) => {
            object.note_contents();
            Ok(Some(object))
        }
        Ok(false) if jobs::has_removed_itself(&object) => Ok(Some(object)),
        Ok(false) => {
            // The claim ends with the object.
            context.set_private([]);
            Ok(None)
        }
        Err(error) => Err(object.failure("read", &error, api).into()),
    };
    recorded.into_iter().zip(targets).map(read).collect()
}

/// Updates a record. Returns `false` if the live object is not the recorded one.
fn refresh(object: &mut Object, target: &Target, live: Json, context: &Context) -> Result<bool> {
    if object.uid().is_none() {
        return recover(object, target, live, context);
    }
    let claim = Claim::load(context);
    let differs = |field| live["metadata"][field].as_str() != text(&object.object, &["metadata", field]);
    if differs("uid") && !is_made_by(&live, manager_of(&claim.mark)) {
        // This is someone else's object with the same name. One that was restored from a backup would still have the mark.
        return Ok(false);
    }
    let warn = |what: &str, detail: &str| context.warn(Diagnostic::warning(format!("{} {what}", target.id), detail));
    if is_terminating(&live) {
        warn("is being deleted", &format!("It is still there because {}. It can be applied again once it is gone.", deletion_blocker(&live)));
    } else if mark(&live).is_some_and(|mark| mark != claim.mark) {
        warn("was adopted by another resource", "Two resources for one object undo each other's changes; remove this one.");
    }
    if target.kind.api_version != object.field(&["apiVersion"]) {
        // Fields may have moved between versions, so they cannot be compared.
        warn("cannot be checked for drift", &format!("Its apiVersion is no longer served; change it to {}.", target.kind.api_version));
    } else if differs("uid") || differs("resourceVersion") {
        (object.manifest, object.object) = observe(&object.manifest, &object.object, live, &target.kind)?;
    }
    show_deletion(object);
    Ok(true)
}

/// Reports a pending deletion as drift, so that no plan considers the object up to date.
fn show_deletion(object: &mut Object) {
    if let Some(since) = text(&object.object, &["metadata", "deletionTimestamp"])
        && let Value::Map(manifest) = &mut object.manifest
        && let Value::Map(metadata) = manifest.entry("metadata".into()).or_default()
    {
        metadata.insert("deletionTimestamp".into(), since.into());
    }
}

/// Completes the record of a create that never received its response, and therefore did not wait.
fn recover(object: &mut Object, target: &Target, live: Json, context: &Context) -> Result<bool> {
    if !is_made_by(&live, &context.configuration.manager) {
        return Ok(false);
    }
    Claim::store(context, &target.id, &live);
    object.id = target.id.to_string().into();
    (object.wait, object.unchecked, object.prerequisite, object.conflicts) = Default::default();
    // There is no response to measure drift against. If others have written to the object since, the next plan applies the manifest
    // again.
    let mut managers = live["metadata"]["managedFields"].as_array().into_iter().flatten();
    if managers.any(|entry| entry["manager"] != context.configuration.manager && entry["subresource"] != "status") {
        object.manifest = naming(target)?;
    }
    object.object = stored(live)?;
    Ok(true)
}

/// A manifest that sets no field.
fn naming(target: &Target) -> Result<Value> {
    Ok(Value::from_json(&json!({"apiVersion": target.kind.api_version, "kind": target.id.kind, "metadata": {"name": target.id.name}}))?)
}

/// The imported manifest only names the object: pravo has applied none of its fields yet.
pub fn import(text: &str, context: &Context) -> Result<Object> {
    let api = context.configuration;
    api.discovered.forget_failures();
    let id = Id::parse(text)
        .ok_or_else(|| Error::Other("Write the ID as Kind[.group]/[namespace/]name, such as Deployment/default/web or Namespace/shop.".to_owned()))?;
    let kind = api.search(Some(id.group.as_str()).filter(|group| !group.is_empty()), &id.kind)?;
    let target = api.target(kind, id.namespace.as_deref(), &id.name);
    let live = api::object(Request::get(api.url(&target)).send())?;
    if let Some(other) = mark(&live).map(manager_of).filter(|other| *other != api.manager) {
        let detail = format!("Its field manager is {other}. That project can still change and delete it: release it there with $forget.");
        context.warn(Diagnostic::warning(format!("{} was created by another project", target.id), detail));
    }
    Claim::store(context, &target.id, &live);
    Ok(Object { manifest: naming(&target)?, id: target.id.to_string().into(), object: stored(live)?, ..Object::default() })
}
