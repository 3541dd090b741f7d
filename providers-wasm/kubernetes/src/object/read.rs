//! Refreshing records.

use pravo_sdk::{Diagnostic, DiagnosticExt, Json as _, Value};
use serde_json::{Value as Json, json};

use super::claim::{Migration, OwnershipClaim};
use super::delete::deletion_blocker;
use super::{Context, Object, jobs, settle};
use crate::api::{Api, ObjectTarget, if_found};
use crate::drift::observe;
use crate::error::Result;
use crate::fields::added;
use crate::fields::managers::managers;
use crate::kind::is_built_in;
use crate::manifest::{is_terminating, mark, stored_form, text_at};
use crate::mark::{is_made_by, owner_of};

/// Refreshes the records with as few requests as possible. Returns a result for each in the same
/// order, which is `None` if the object counts as deleted.
///
/// The target of a record is `Ok(None)` if the server no longer has its kind, which counts as
/// deleted. `answers` has one element for each target that was found, and must be consumed in that
/// order.
pub fn all(recorded: Vec<(Object, &Context)>) -> Vec<pravo_sdk::Result<Option<Object>>> {
    let Some(api) = recorded.first().map(|(_, context)| context.configuration) else {
        return Vec::new();
    };
    api.discovered.mark_outdated();
    api.discover(
        recorded
            .iter()
            .map(|(object, _)| object.field(&["apiVersion"])),
    );

    let targets: Vec<_> = recorded
        .iter()
        .map(|(object, _)| if_found(object.location(api)))
        .collect();
    let states = recorded
        .iter()
        .map(|(object, _)| (!needs_whole(object, api)).then_some(&object.object));
    let wanted: Vec<_> = targets
        .iter()
        .zip(states)
        .filter_map(|(target, state)| Some((target.as_ref().ok()?.as_ref()?, state)))
        .collect();
    let mut answers = api.get_changed(&wanted).into_iter();

    let mut results = Vec::with_capacity(recorded.len());
    for ((mut object, context), target) in recorded.into_iter().zip(targets) {
        // Only the records whose kind was found have an answer.
        let exists = match target {
            Ok(Some(target)) => answers
                .next()
                .unwrap_or(Ok(None))
                .and_then(|live| refresh_or_recover(&mut object, &target, live, context)),
            Ok(None) => Ok(false),
            Err(error) => Err(error),
        };
        results.push(match exists {
            Ok(true) => {
                object.note_contents();
                Ok(Some(object))
            }
            Ok(false) => {
                // The claim ends with the object.
                context.set_private([]);
                Ok(None)
            }
            Err(error) => Err(object.failure("read", &error, api).into()),
        });
    }
    results
}

/// Updates a record from `live`, the object that now has its name. Returns whether the record
/// stays, which it may for a Job that has deleted itself after it finished.
///
/// `live` is `None` if no object has the name. A record without a UID comes from a create that was
/// interrupted before its response was stored.
fn refresh_or_recover(
    object: &mut Object,
    target: &ObjectTarget,
    live: Option<Json>,
    context: &Context,
) -> Result<bool> {
    // A finished Job that only waits for its Pods to be deleted counts as gone.
    let live =
        live.filter(|live| !(jobs::is_removing_itself(live) && jobs::has_removed_itself(object)));
    if live.is_none() && object.uid().is_none() {
        return jobs::killed::recover(object, target, context);
    }

    if let Some(live) = live {
        let uid = object.uid().map(str::to_owned);
        if refresh(object, target, live, context)? {
            jobs::home::refresh(object, uid.as_deref(), context);
            return Ok(true);
        }
    }
    Ok(jobs::has_removed_itself(object) && !jobs::home::is_lost(object, context)?)
}

/// Whether an object has to be compared even if its `resourceVersion` is the same. The server
/// applies the current definition whenever it returns a custom resource, which may drop fields.
/// Added fields may be older than the setting that detects them.
fn needs_whole(object: &Object, api: &Api) -> bool {
    !is_built_in(object.field(&["apiVersion"])) || object.detection(api).is_enabled
}

/// Updates a record from `live`, and writes any drift into its manifest. Returns `false` if the
/// live object is not the recorded one, or now belongs to another project.
///
/// Unless the UID or the resource version differs or `needs_whole` holds, `live` may have only
/// metadata, and must not be compared with the record. `note_killed_update` compares with the old
/// record, so it has to run before `observe` replaces that.
fn refresh(
    object: &mut Object,
    target: &ObjectTarget,
    live: Json,
    context: &Context,
) -> Result<bool> {
    if object.uid().is_none() {
        return recover(object, target, live, context);
    }

    let claim = OwnershipClaim::load(context);
    let differs =
        |field| live["metadata"][field].as_str() != text_at(&object.object, &["metadata", field]);
    if differs("uid") && !is_made_by(&live, owner_of(&claim.mark)) {
        // This is someone else's object with the same name. One that was restored from a backup
        // would still have the mark.
        return Ok(false);
    }

    let warn = |what: &str, detail: &str| {
        context.warn(Diagnostic::warning(format!("{} {what}", target.id), detail))
    };
    if claim.is_lost(&live, &context.configuration.owner) {
        warn(
            "was adopted by another root",
            "It stays in the cluster, but counts as deleted in this root.",
        );
        return Ok(false);
    }
    if is_terminating(&live) {
        warn(
            "is being deleted",
            &format!(
                "It is still there because {}. It can be applied again once it is gone.",
                deletion_blocker(&live)
            ),
        );
    } else if mark(&live).is_some_and(|mark| !claim.expects(mark)) {
        warn(
            "was adopted by another resource",
            "Two resources for one object undo each other's changes; remove this one.",
        );
    }

    if target.kind.api_version != object.field(&["apiVersion"]) {
        // Fields may have moved between versions, so they cannot be compared.
        warn(
            "cannot be checked for drift",
            &format!(
                "Its apiVersion is no longer served; change it to {}.",
                target.kind.api_version
            ),
        );
    } else {
        let may_differ = differs("uid")
            || differs("resourceVersion")
            || needs_whole(object, context.configuration);
        let inspected = object
            .detection(context.configuration)
            .is_enabled
            .then(|| live.clone());
        if may_differ {
            settle::note_killed_update(object, &live, context)?;
            (object.manifest, object.object) =
                observe(&object.manifest, &object.object, live, &target.kind)?;
        }
        if let Some(live) = inspected {
            show_additions(object, &live, &claim, context.configuration)?;
        }
    }
    show_deletion(object);
    Ok(true)
}

/// Adds the fields that other managers have added to the recorded manifest, as drift.
fn show_additions(
    object: &mut Object,
    live: &Json,
    claim: &OwnershipClaim,
    api: &Api,
) -> Result<()> {
    let all = managers(live);
    let detection = object.detection(api);
    let others = all
        .iter()
        .filter(|manager| detection.covers(manager) && !manager.is(claim.manager()));
    object.manifest = added::include(&object.manifest, live, others)?;
    Ok(())
}

/// Reports a pending deletion as drift, so that no plan considers the object up to date.
fn show_deletion(object: &mut Object) {
    if let Some(since) = text_at(&object.object, &["metadata", "deletionTimestamp"])
        && let Value::Map(manifest) = &mut object.manifest
        && let Value::Map(metadata) = manifest.entry("metadata".into()).or_default()
    {
        metadata.insert("deletionTimestamp".into(), since.into());
    }
}

/// Completes the record of a create that lost its response, or was killed while it was waiting.
/// Returns `false` if `live` is not this project's.
fn recover(
    object: &mut Object,
    target: &ObjectTarget,
    live: Json,
    context: &Context,
) -> Result<bool> {
    // Earlier releases used the bare field manager as the mark.
    if !is_made_by(&live, &context.configuration.owner)
        && !is_made_by(&live, &context.configuration.manager)
    {
        return Ok(false);
    }
    OwnershipClaim::store(context, &target.id, &live, Migration::Done);
    object.id = target.id.to_string().into();
    object.clear_plan_notes();
    settle::note_if_unready(object, &live, context);
    // There is no response to measure drift against. If others have written to the object since,
    // the next plan applies the manifest again.
    let mut managers = live["metadata"]["managedFields"]
        .as_array()
        .into_iter()
        .flatten();
    if managers.any(|entry| {
        entry["manager"] != context.configuration.manager && entry["subresource"] != "status"
    }) {
        object.manifest = minimal_manifest(target)?;
    }
    object.object = stored_form(live)?;
    Ok(true)
}

/// A manifest that sets no field.
fn minimal_manifest(target: &ObjectTarget) -> Result<Value> {
    Ok(Value::from_json(
        &json!({"apiVersion": target.kind.api_version, "kind": target.id.kind, "metadata": {"name": target.id.name}}),
    )?)
}
