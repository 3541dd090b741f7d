//! Deletes the recorded object, but never another one with the same name, and waits for its
//! finalizers.

mod contents;
mod dependents;
mod losses;
mod plan;
mod volume;

use pravo_sdk::http::Request;
use pravo_sdk::wait::{Poll, Wait};
use pravo_sdk::{Diagnostic, DiagnosticExt};
use serde_json::{Value as Json, json};

use super::claim::OwnershipClaim;
use super::{Context, Object};
use crate::api::{Api, ObjectTarget, decode_response, if_found};
use crate::error::Result;
use crate::id::ObjectId;
use crate::list::inventory::InventoryEntry;
use crate::manifest::{is_terminating, mark, text_at};
use crate::mark::{is_made_by, is_other_project, project_of};
pub use plan::{plan, plan_replacements};

/// The annotation with which a chart or a person says that an object must outlive its release.
const RESOURCE_POLICY: &str = "helm.sh/resource-policy";

/// Whether the object stays in the cluster when its resource is deleted. `keep` decides, or else
/// Helm's resource policy.
pub fn is_kept(object: &Object) -> bool {
    let asks_for_it =
        |part| is_keep_policy(text_at(part, &["metadata", "annotations", RESOURCE_POLICY]));
    object
        .keep
        .known()
        .copied()
        .unwrap_or_else(|| asks_for_it(&object.manifest) || asks_for_it(&object.object))
}

fn is_keep_policy(policy: Option<&str>) -> bool {
    policy.is_some_and(|policy| policy.trim().eq_ignore_ascii_case("keep"))
}

/// The propagation policy for deleting the object.
fn policy(object: &Object) -> &str {
    object.deletion.known().map_or("Background", String::as_str)
}

/// Whether a live object is the one that the record stands for.
fn is_recorded(live: &Json, object: &Object, context: &Context) -> bool {
    match mark(live) {
        Some(mark) => OwnershipClaim::load(context).expects(mark),
        None => live["metadata"]["uid"].as_str() == object.uid(),
    }
}

/// Whether this project created an object. Earlier releases used the bare field manager as the
/// mark.
fn is_own(entry: &InventoryEntry, api: &Api) -> bool {
    let project = mark(&entry.stub).and_then(project_of);
    project.is_some() && project == project_of(&api.owner)
        || is_made_by(&entry.stub, &api.owner)
        || is_made_by(&entry.stub, &api.manager)
}

/// Whether this project manages an object, or has done so. Unlike [`is_own`], this leaves out the
/// objects to which a controller has only copied the mark.
fn is_managed_here(entry: &InventoryEntry, api: &Api) -> bool {
    entry.managed_by.is_some() && is_own(entry, api)
}

/// Whether another project manages an object.
fn is_foreign(entry: &InventoryEntry, api: &Api) -> bool {
    entry
        .managed_by
        .as_ref()
        .is_some_and(|mark| is_other_project(mark, &api.owner))
}

/// Fails if another project manages any of the objects that would be deleted along with `live`.
fn require_no_foreign<'e>(
    id: &ObjectId,
    live: &Json,
    lost: impl Iterator<Item = &'e InventoryEntry>,
    api: &Api,
) -> Result<()> {
    // If the object has just been moved here, those that came with it have the same old mark.
    let origin = mark(live).and_then(project_of);
    let foreign = lost
        .filter(|entry| is_foreign(entry, api) && mark(&entry.stub).and_then(project_of) != origin);
    let advice = format!("To leave {id} in the cluster, use keep: true or $forget.");
    losses::require_none(
        &foreign.map(|entry| entry.id.to_string()).collect(),
        &advice,
    )
}

/// Whether deleting the object also deletes its dependents. The token controller deletes the tokens
/// of a ServiceAccount under any policy.
fn takes_dependents(id: &ObjectId, object: &Object) -> bool {
    policy(object) != "Orphan" || is_account(id)
}

fn is_account(id: &ObjectId) -> bool {
    id.group.is_empty() && id.kind == "ServiceAccount"
}

/// Deletes the recorded object, and waits until it is gone.
pub fn run(object: &Object, context: &Context) -> pravo_sdk::Result<()> {
    let api = context.configuration;
    api.discovered.mark_outdated();
    let failed = |error| object.failure("delete", &error, api);
    let Some((target, uid)) = request_deletion(object, context).map_err(failed)? else {
        return Ok(());
    };
    Wait::new(
        format!("the deletion of {} on {}", target.id, api.server),
        object.timeout(),
    )
    .until(|| match api.get(&target) {
        Ok(Some(live)) if live["metadata"]["uid"] == uid => {
            Ok(Poll::Pending(deletion_blocker(&live)))
        }
        Ok(_) => Ok(Poll::Ready(())),
        Err(error) if error.is_transient() => Ok(Poll::Pending(error.to_string())),
        Err(error) => Err(failed(error).into()),
    })
}

/// Requests the deletion. Returns the object to wait for and its UID, or `None` if the object is
/// gone or has to be left in place.
fn request_deletion(object: &Object, context: &Context) -> Result<Option<(ObjectTarget, Json)>> {
    let api = context.configuration;
    let Some(target) = if_found(object.location(api))? else {
        return Ok(None);
    };
    let Some(live) = api.get(&target)? else {
        return Ok(None);
    };
    let uid = live["metadata"]["uid"].clone();

    if !is_recorded(&live, object, context) {
        context.warn(Diagnostic::warning(
            format!("{} was left in place", target.id),
            "Another resource or someone else has since created or adopted it.",
        ));
        return Ok(None);
    }
    if object.keep.is_null()
        && is_keep_policy(live["metadata"]["annotations"][RESOURCE_POLICY].as_str())
    {
        let detail = format!("It has since been annotated with {RESOURCE_POLICY}: keep.");
        context.warn(Diagnostic::warning(
            format!("{} was left in place", target.id),
            detail,
        ));
        return Ok(None);
    }

    if !is_terminating(&live) {
        contents::check_other_projects(&target.id, &live, api)?;
        if takes_dependents(&target.id, object) {
            dependents::check_other_projects(&target.id, &live, api)?;
        }
        let options = json!({"apiVersion": "v1", "kind": "DeleteOptions", "propagationPolicy": policy(object), "preconditions": {"uid": uid}});
        api.unless_gone(
            &target,
            decode_response(Request::delete(api.url(&target)).json(&options).send()),
        )?;
    }
    Ok(Some((target, uid)))
}

/// Explains why a deleted object still exists.
pub fn deletion_blocker(live: &Json) -> String {
    let conditions = live["status"]["conditions"]
        .as_array()
        .into_iter()
        .flatten()
        .filter(|condition| condition["status"] == "True");
    let reasons: Vec<_> = conditions
        .filter_map(|condition| condition["message"].as_str())
        .collect();
    if live["kind"] == "Namespace" && !reasons.is_empty() {
        return format!("it is not empty ({})", reasons.join("; "));
    }
    // A Namespace has finalizers in its spec too.
    let lists = ["metadata", "spec"]
        .into_iter()
        .filter_map(|part| live[part]["finalizers"].as_array());
    let names: Vec<_> = lists.flatten().filter_map(Json::as_str).collect();
    let finalizers = names.join(", ");
    if finalizers.is_empty() {
        "it is terminating".to_owned()
    } else {
        format!("it has the finalizers {finalizers}")
    }
}
