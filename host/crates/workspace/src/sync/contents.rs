//! Tells whether a state that has no higher serial has other objects or outputs.
//!
//! Terraform may rewrite a file in its own spelling and keep the serial, so only the values are
//! compared.

use std::collections::BTreeMap;

use pravo_registry::ContentHash;
use serde_json::{Value as Json, json};

use super::base::is_empty;

/// A hash of the managed objects and the outputs, and of the serial with which pravo wrote them.
///
/// `None` if `text` is not JSON, or lacks `resources`, `instances` or `outputs`. The hash is stored
/// in pravo's state, so any change to how it is computed makes unchanged states look edited.
pub(super) fn digest(text: &str, serial: u64) -> Option<String> {
    let state: Json = text.parse().ok()?;
    let fields = |object: &Json, names: &[&str]| {
        Json::from_iter(names.iter().map(|name| canonical(&object[*name], is_empty)))
    };
    let mut objects = Vec::new();
    let resources = state.get("resources")?.as_array()?.iter();
    for resource in resources.filter(|resource| resource["mode"] == "managed") {
        for instance in resource.get("instances")?.as_array()? {
            let address = fields(resource, &["module", "type", "name"]);
            let names = [
                "index_key",
                "deposed",
                "status",
                "schema_version",
                "attributes",
            ];
            objects.push(json!([address, fields(instance, &names)]).to_string());
        }
    }
    objects.sort();
    let outputs = state.get("outputs")?.as_object()?.iter();
    let outputs: BTreeMap<_, _> = outputs
        .map(|(name, output)| (name, canonical(&output["value"], Json::is_null)))
        .collect();
    let contents = json!([serial, objects, outputs]).to_string();
    Some(ContentHash::of(contents.as_bytes()).to_string())
}

/// The same value with sorted keys, and without the attributes that count as absent.
fn canonical(value: &Json, is_absent: fn(&Json) -> bool) -> Json {
    match value {
        Json::Array(elements) => elements
            .iter()
            .map(|one| canonical(one, is_absent))
            .collect(),
        Json::Object(entries) => {
            let set = entries.iter().filter(|(_, entry)| !is_absent(entry));
            let sorted: BTreeMap<_, _> = set.collect();
            sorted
                .into_iter()
                .map(|(key, entry)| (key.clone(), canonical(entry, is_absent)))
                .collect()
        }
        other => other.clone(),
    }
}
