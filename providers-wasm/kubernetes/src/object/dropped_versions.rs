//! Custom resources whose `managedFields` name a version that their definition has dropped.
//!
//! The server converts an object to the version of each of its managers. If that fails for any of
//! them, it answers every server-side apply with 500, and any other write erases all managers. So
//! those entries are first moved to a version that is served.

use std::collections::BTreeSet;

use serde_json::{Value as Json, json};

use crate::api::{Api, ObjectTarget};
use crate::error::{Error, Result};
use crate::fields::managers::entries;
use crate::fields::set::FieldSet;
use crate::kind::Kind;

/// How often to try the repair while others keep changing the object.
const REPAIR_ATTEMPTS: usize = 10;

/// The server keeps one entry of `managedFields` for each combination of these fields.
const ENTRY_KEY: [&str; 4] = ["manager", "operation", "subresource", "apiVersion"];

/// Whether a dropped version is among the possible causes of an error.
pub fn may_explain(error: &Error, target: &ObjectTarget) -> bool {
    target.kind.definition().is_some()
        && error.status().is_some_and(|status| {
            status.code == 500 && !status.is_schema_mismatch() && !status.is_webhook_down()
        })
}

/// Whether the object is known to need a repair. This only reads, so a plan may ask.
pub fn needs_repair(target: &ObjectTarget, api: &Api) -> bool {
    match api.get(target) {
        Ok(Some(live)) => unserved(&live, target, api).is_ok_and(|versions| !versions.is_empty()),
        _ => false,
    }
}

/// Reads the object, and repairs its `managedFields` if `is_own` accepts it. Returns whether a
/// repair was made.
pub fn repair(target: &ObjectTarget, api: &Api, is_own: impl Fn(&Json) -> bool) -> Result<bool> {
    if target.kind.definition().is_none() {
        return Ok(false);
    }
    let mut attempts = 1;
    loop {
        let Some(live) = api.get(target)?.filter(&is_own) else {
            return Ok(false);
        };
        match repair_once(&live, target, api) {
            Err(error) if error.code() == Some(409) && attempts < REPAIR_ATTEMPTS => attempts += 1,
            outcome => return outcome.map(|repaired| repaired.is_some()),
        }
    }
}

/// Returns the repaired object, or `None` if it needs no repair. The server returns 409 if the
/// object has changed since it was read.
pub fn repair_once(live: &Json, target: &ObjectTarget, api: &Api) -> Result<Option<Json>> {
    let dropped = unserved(live, target, api)?;
    if dropped.is_empty() {
        return Ok(None);
    }
    let moved = move_entries(entries(live), &dropped, &target.kind.api_version);
    api.merge_metadata(target, live, json!({"managedFields": moved}), &api.manager)
        .map(Some)
}

/// The versions in `managedFields` in which the object cannot be read. Discovery cannot tell,
/// because it lags behind a definition that the same apply has just changed.
fn unserved<'j>(live: &'j Json, target: &ObjectTarget, api: &Api) -> Result<BTreeSet<&'j str>> {
    let mut unserved = BTreeSet::new();
    if target.kind.definition().is_none() {
        return Ok(unserved);
    }

    let other_versions: BTreeSet<_> = entries(live)
        .iter()
        .filter_map(|entry| entry["apiVersion"].as_str())
        .filter(|version| *version != target.kind.api_version)
        .collect();
    for version in other_versions {
        let in_that_version = ObjectTarget {
            kind: Kind {
                api_version: version.to_owned(),
                ..target.kind.clone()
            },
            id: target.id.clone(),
        };
        if api.get(&in_that_version)?.is_none() {
            unserved.insert(version);
        }
    }
    Ok(unserved)
}

/// Moves the `managedFields` entries of the `dropped` versions to the version `served`. Every
/// manager keeps its fields. A manager that has written in both versions gets a single entry.
fn move_entries(entries: &[Json], dropped: &BTreeSet<&str>, served: &str) -> Vec<Json> {
    let mut moved: Vec<Json> = Vec::new();
    for entry in entries {
        let mut entry = entry.clone();
        let version = entry["apiVersion"].as_str();
        if version.is_some_and(|version| dropped.contains(version)) {
            entry["apiVersion"] = served.into();
        }

        let twin = moved.iter_mut().find(|other| {
            other.is_object() && ENTRY_KEY.iter().all(|key| other[key] == entry[key])
        });
        match twin {
            Some(twin) => {
                let mut fields = FieldSet::parse(&twin["fieldsV1"]);
                fields.add(&FieldSet::parse(&entry["fieldsV1"]));
                twin["fieldsV1"] = fields.to_json();
            }
            None => moved.push(entry),
        }
    }
    moved
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(manager: &str, version: &str, spec: &Json) -> Json {
        json!({"manager": manager, "operation": "Update", "apiVersion": version, "fieldsV1": {"f:spec": spec}})
    }

    #[test]
    fn every_manager_keeps_its_fields() {
        let before = [
            entry("operator", "a/v1beta1", &json!({"f:old": {}})),
            entry("colleague", "a/v2", &json!({"f:theirs": {}})),
            entry("operator", "a/v1", &json!({"f:new": {}})),
        ];
        assert_eq!(
            move_entries(&before, &["a/v1beta1"].into(), "a/v1"),
            [
                entry("operator", "a/v1", &json!({"f:new": {}, "f:old": {}})),
                before[1].clone()
            ]
        );
    }
}
