//! Helpers for the fields of manifests and live objects.

use pravo_sdk::{Json as _, Path, PathStep, Value};
use serde_json::Value as Json;

use crate::error::Result;
use crate::id::group_of;

/// The annotation that records which project created an object. `managedFields` cannot serve,
/// because a manager without fields has no entry.
pub const OWNER: &str = "pravo.dev/owner";

/// kubectl's copy of a whole manifest, secrets included.
pub const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// Metadata that the server sets. A manifest saved from `kubectl get` contains it, and would be
/// rejected.
pub const SERVER_METADATA: [&str; 6] = [
    "uid",
    "resourceVersion",
    "generation",
    "creationTimestamp",
    "managedFields",
    "selfLink",
];

/// Annotations in such a manifest that kubectl and controllers maintain. Applying them would cause
/// conflicts.
pub const SERVER_ANNOTATIONS: [&str; 3] = [
    LAST_APPLIED,
    "deployment.kubernetes.io/revision",
    "deprecated.daemonset.template.generation",
];

/// The fields that identify a manifest's object.
pub const NAMING_FIELDS: [&[&str]; 4] = [
    &["apiVersion"],
    &["kind"],
    &["metadata", "name"],
    &["metadata", "namespace"],
];

/// The value at a path of fields. Anything below an unknown is unknown.
pub fn value_at<'v>(value: &'v Value, fields: &[&str]) -> &'v Value {
    fields.iter().fold(value, |value, field| {
        if value.is_unknown() {
            value
        } else {
            value.attribute(field)
        }
    })
}

/// The string at a path of fields, unless it is empty or not a known string.
pub fn text_at<'v>(value: &'v Value, fields: &[&str]) -> Option<&'v str> {
    value_at(value, fields)
        .as_str()
        .filter(|text| !text.is_empty())
}

/// The path of a field below the attribute `manifest`.
pub fn path(fields: &[&str]) -> Path {
    fields
        .iter()
        .fold(Path::attribute("manifest"), |path, field| {
            path.then(PathStep::Key((*field).into()))
        })
}

/// Whether the manifest has this `kind` of the core API group.
pub fn is_core(manifest: &Value, kind: &str) -> bool {
    text_at(manifest, &["apiVersion"]) == Some("v1") && text_at(manifest, &["kind"]) == Some(kind)
}

/// The ID pattern of the objects in a namespace, or of the objects of a CustomResourceDefinition's
/// kind.
pub fn contents(object: &Value) -> Option<String> {
    match (
        group_of(text_at(object, &["apiVersion"])?),
        text_at(object, &["kind"])?,
    ) {
        ("", "Namespace") => Some(format!("*/{}/*", text_at(object, &["metadata", "name"])?)),
        ("apiextensions.k8s.io", "CustomResourceDefinition") => Some(all_of_kind(
            text_at(object, &["spec", "names", "kind"])?,
            text_at(object, &["spec", "group"])?,
        )),
        _ => None,
    }
}

pub fn all_of_kind(kind: &str, group: &str) -> String {
    format!("{kind}.{group}/*")
}

/// The [mark](crate::mark) of a live object, which names the project that owns it.
pub fn mark(live: &Json) -> Option<&str> {
    live["metadata"]["annotations"][OWNER].as_str()
}

pub fn is_terminating(live: &Json) -> bool {
    !live["metadata"]["deletionTimestamp"].is_null()
}

/// An object as pravo displays and stores it, without the bookkeeping fields of applies.
pub fn stored_form(mut live: Json) -> Result<Value> {
    if let Some(metadata) = live.get_mut("metadata") {
        remove(metadata, "managedFields");
        if let Some(Json::Object(mut annotations)) = remove(metadata, "annotations") {
            annotations.retain(|name, _| name != OWNER && name != LAST_APPLIED);
            if !annotations.is_empty() {
                metadata["annotations"] = annotations.into();
            }
        }
    }
    Ok(Value::from_json(&live)?)
}

pub fn remove(object: &mut Json, field: &str) -> Option<Json> {
    object.as_object_mut()?.remove(field)
}
