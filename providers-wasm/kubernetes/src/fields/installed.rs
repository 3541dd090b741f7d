//! Reconstructs the manifest of an object that something else installed.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use pravo_sdk::{Json as _, Value};
use serde_json::{Value as Json, json};

use super::managers::{FieldManager, fields_of, managers};
use super::set::FieldSet;
use super::{defaults, step};
use crate::body::body;
use crate::error::Result;
use crate::manifest::{LAST_APPLIED, OWNER, SERVER_ANNOTATIONS, SERVER_METADATA, remove};

/// Builds a manifest from the fields of `live` that kubectl, Helm or the field manager `own` set,
/// and those that people have edited since. If no such installer has written the object, uses the
/// fields of every writer outside the control plane.
pub fn manifest(live: &Json, own: &str, default_namespace: &str) -> Result<Value> {
    let mut managers = managers(live);
    managers.retain(|manager| {
        manager.subresource.is_empty()
            && !manager.is_control_plane()
            && manager.name != "kubectl-rollout"
    });
    if managers
        .iter()
        .any(|manager| manager.is_installer() || manager.is(own))
    {
        managers.retain(|manager| manager.is_installer() || manager.is(own) || manager.is_manual());
    }

    let mut manifest = json!({"apiVersion": live["apiVersion"], "kind": live["kind"], "metadata": {"name": live["metadata"]["name"]}});
    // The object does not show whether its manifest had a namespace. Those of a chart usually do.
    let is_from_chart = managers.iter().any(FieldManager::is_helm);
    if let Some(namespace) = live["metadata"]["namespace"]
        .as_str()
        .filter(|namespace| is_from_chart || *namespace != default_namespace)
    {
        manifest["metadata"]["namespace"] = namespace.into();
    }

    // kubectl's copy of the manifest has the values as they were written, so it takes precedence.
    let applied = last_applied(live);
    let (from_annotation, from_object): (Vec<_>, Vec<_>) = managers
        .iter()
        .partition(|manager| is_described_by(manager, &applied));
    without_bookkeeping(&fields_of(from_annotation)).copy(&applied, &mut manifest);
    let intended: Vec<_> = from_object
        .into_iter()
        .map(|manager| intended(manager, live, &applied))
        .collect();
    without_bookkeeping(&FieldSet::union(&intended)).copy(live, &mut manifest);
    restore_string_data(&mut manifest, live, &managers);
    Ok(Value::from_json(&manifest)?)
}

/// The fields that a manager meant to set, as opposed to the defaults that came with them.
/// `applied` is [`last_applied`].
pub fn intended(manager: &FieldManager, live: &Json, applied: &Json) -> FieldSet {
    if manager.applies {
        manager.fields.clone()
    } else if is_described_by(manager, applied) {
        manager.fields.within(applied)
    } else {
        defaults::strip(&manager.fields, live)
    }
}

/// Whether `applied`, the last-applied annotation, is the manifest that `manager` wrote.
fn is_described_by(manager: &FieldManager, applied: &Json) -> bool {
    !applied.is_null() && !manager.applies && manager.is_installer() && !manager.is_helm()
}

/// kubectl's copy of the manifest as a request body, or null.
pub fn last_applied(live: &Json) -> Json {
    let applied = Value::from_json(&annotation(live))
        .ok()
        .and_then(|applied| body(&applied, "").ok());
    applied
        .filter(|applied| applied["apiVersion"] == live["apiVersion"])
        .unwrap_or_default()
}

/// The parsed last-applied annotation, or null.
fn annotation(live: &Json) -> Json {
    live["metadata"]["annotations"][LAST_APPLIED]
        .as_str()
        .and_then(|text| serde_json::from_str(text).ok())
        .unwrap_or_default()
}

/// A set without `status` and the metadata that the server, kubectl and pravo maintain.
pub fn without_bookkeeping(fields: &FieldSet) -> FieldSet {
    fields.filter(|path, _| {
        match path
            .iter()
            .map_while(|step| step::name(step))
            .collect::<Vec<_>>()[..]
        {
            ["status", ..] | ["metadata"] | ["metadata", "annotations" | "labels"] => false,
            ["metadata", "annotations", name] => {
                name != OWNER && !SERVER_ANNOTATIONS.contains(&name)
            }
            ["metadata", name, ..] => !SERVER_METADATA.contains(&name),
            [.., "metadata", "creationTimestamp"] => false,
            _ => true,
        }
    })
}

/// Moves the values of a Secret that were written as `stringData` back there.
fn restore_string_data(manifest: &mut Json, live: &Json, managers: &[FieldManager]) {
    let applied = annotation(live);
    let owned = fields_of(managers);
    if live["apiVersion"] != "v1" || live["kind"] != "Secret" {
        return;
    }
    let Some(Json::Object(data)) = remove(manifest, "data") else {
        return;
    };
    for (key, encoded) in data {
        let was_text = applied["stringData"].get(&key).is_some()
            || owned
                .child("f:stringData")
                .child(&step::field(&key))
                .is_member();
        let bytes = match encoded.as_str() {
            Some(encoded) if was_text => BASE64_STANDARD.decode(encoded).ok(),
            _ => None,
        };
        match bytes.and_then(|bytes| String::from_utf8(bytes).ok()) {
            Some(text) => manifest["stringData"][key] = text.into(),
            None => manifest["data"][key] = encoded,
        }
    }
}
