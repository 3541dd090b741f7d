//! The known immutable fields of built-in kinds, for plans that cannot ask the server.
//!
//! A needless replacement destroys an object, while a missed one only stops the apply. So a
//! difference counts only if the server cannot take it for another spelling or a default.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use pravo_sdk::{Path, Value};

use super::Object;
use crate::id::group_of;
use crate::manifest::{self, is_core, text_at, value_at};
use crate::quantity;

/// An API group, some of its kinds, and the paths of their immutable fields.
const IMMUTABLE: [(&str, &[&str], &[&str]); 10] = [
    (
        "",
        &["PersistentVolumeClaim"],
        &["spec.accessModes", "spec.selector", "spec.volumeMode"],
    ),
    ("", &["Pod"], &["spec"]),
    ("", &["Secret"], &["type"]),
    (
        "apps",
        &["DaemonSet", "Deployment", "ReplicaSet", "StatefulSet"],
        &["spec.selector"],
    ),
    (
        "apps",
        &["StatefulSet"],
        &[
            "spec.podManagementPolicy",
            "spec.serviceName",
            "spec.volumeClaimTemplates",
        ],
    ),
    (
        "batch",
        &["Job"],
        &[
            "spec.backoffLimitPerIndex",
            "spec.completionMode",
            "spec.podFailurePolicy",
            "spec.selector",
            "spec.successPolicy",
            "spec.template",
        ],
    ),
    ("networking.k8s.io", &["IngressClass"], &["spec.controller"]),
    (
        "rbac.authorization.k8s.io",
        &["ClusterRoleBinding", "RoleBinding"],
        &["roleRef"],
    ),
    (
        "scheduling.k8s.io",
        &["PriorityClass"],
        &["preemptionPolicy", "value"],
    ),
    (
        "storage.k8s.io",
        &["StorageClass"],
        &[
            "parameters",
            "provisioner",
            "reclaimPolicy",
            "volumeBindingMode",
        ],
    ),
];

/// What may change in the `spec` of a Pod, at least in some ways.
const MUTABLE_IN_A_POD: [&str; 7] = [
    "activeDeadlineSeconds",
    "affinity",
    "image",
    "nodeSelector",
    "schedulingGates",
    "terminationGracePeriodSeconds",
    "tolerations",
];

/// The structs whose keys the user chooses, and which therefore have no defaults.
const WITHOUT_DEFAULTS: [&str; 8] = [
    "annotations",
    "binaryData",
    "data",
    "labels",
    "limits",
    "matchLabels",
    "nodeSelector",
    "parameters",
];

/// The fields that hold quantities.
const QUANTITIES: [&str; 4] = ["divisor", "limits", "requests", "sizeLimit"];

/// The paths of the immutable fields that `manifest` certainly changes. If `is_imported`, the
/// recorded manifest is a reconstruction, so a field that `manifest` lacks is not a change.
pub fn changes(prior: &Object, manifest: &Value, is_imported: bool) -> Vec<Path> {
    let old = with_encoded_data(&prior.manifest);
    let new = with_encoded_data(manifest);
    let comparison = ImmutableComparison {
        skipped: if is_core(&old, "Pod") {
            &MUTABLE_IN_A_POD
        } else {
            &[]
        },
        counts_removals: !is_imported,
    };
    let changed = fields(prior, manifest).into_iter().filter_map(|field| {
        let mut names: Vec<_> = field.split('.').collect();
        let values = [&old, &new, &prior.object].map(|value| value_at(value, &names));
        if !comparison.differs(values, &mut names) {
            return None;
        }
        let is_as_text =
            field == "data" && prior.manifest.attribute("data") == manifest.attribute("data");
        Some(manifest::path(if is_as_text {
            &["stringData"]
        } else {
            &names[..]
        }))
    });
    changed.collect()
}

/// The dotted paths of the fields that are immutable in the recorded object.
fn fields(prior: &Object, manifest: &Value) -> Vec<&'static str> {
    let group = group_of(prior.field(&["apiVersion"]));
    let kind = prior.field(&["kind"]);
    let known = IMMUTABLE
        .iter()
        .filter(|(of, kinds, _)| *of == group && kinds.contains(&kind));
    let mut fields: Vec<_> = known.flat_map(|(_, _, fields)| *fields).copied().collect();
    let live = &prior.object;
    let has = |value, field| text_at(value, &["spec", field]).is_some();
    match (group, kind) {
        ("", "ConfigMap" | "Secret") if live.attribute("immutable").as_bool() == Some(true) => {
            fields.extend(["binaryData", "data", "immutable"])
        }
        // These can be set once.
        ("", "Service") if has(live, "clusterIP") && has(manifest, "clusterIP") => {
            fields.push("spec.clusterIP")
        }
        ("", "PersistentVolumeClaim") if has(live, "storageClassName") => {
            fields.push("spec.storageClassName")
        }
        _ => {}
    }
    fields
}

/// A Secret with its `stringData` in `data`, as the server has it.
fn with_encoded_data(manifest: &Value) -> Value {
    let mut result = manifest.clone();
    let texts = manifest.attribute("stringData");
    if let Value::Map(fields) = &mut result
        && is_core(manifest, "Secret")
        && !texts.is_null()
    {
        let encoded = texts.as_map().into_iter().flatten().map(|(key, text)| {
            let value = text
                .as_str()
                .map(|text| Value::string(BASE64_STANDARD.encode(text)));
            (key.clone(), value.unwrap_or_else(|| text.clone()))
        });
        let data = manifest.attribute("data");
        let mut merged = data.as_map().cloned().unwrap_or_default();
        for (key, value) in encoded {
            merged.insert(key, value);
        }
        let is_open = texts.is_unknown() || data.is_unknown();
        fields.insert(
            "data".into(),
            if is_open {
                Value::Unknown
            } else {
                Value::Map(merged)
            },
        );
    }
    result
}

struct ImmutableComparison {
    skipped: &'static [&'static str],
    counts_removals: bool,
}

impl ImmutableComparison {
    /// Whether the new manifest certainly changes the value at the path `names`. `old`, `new` and
    /// `live` are that value in the recorded manifest, the new manifest and the recorded object.
    ///
    /// A value that equals either `old` or `live` is no change, since the server may have rewritten
    /// what the manifest said. In doubt the result must be `false`, because `true` destroys the
    /// object. `names` is restored before returning.
    fn differs<'v>(&self, [old, new, live]: [&'v Value; 3], names: &mut Vec<&'v str>) -> bool {
        let name = names.last().copied().unwrap_or_default();
        let parent = names.iter().rev().nth(1).copied().unwrap_or_default();
        if new == old || new == live || new.is_unknown() || self.skipped.contains(&name) {
            return false;
        }

        match (old, new) {
            (Value::Map(_), Value::Null) | (_, Value::Map(_)) => {
                let keys = [old, new].into_iter().filter_map(Value::as_map).flatten();
                let keys: std::collections::BTreeSet<_> = keys.map(|(key, _)| &**key).collect();
                keys.into_iter().any(|key| {
                    names.push(key);
                    let differs =
                        self.differs([old, new, live].map(|one| one.attribute(key)), names);
                    names.pop();
                    differs
                })
            }
            // A removed field is only a certain change if no default can take its place.
            (_, Value::Null) => {
                let has_no_default = old.as_list().is_some()
                    || WITHOUT_DEFAULTS.contains(&parent)
                    || name == "value" && parent == "env";
                self.counts_removals && has_no_default && !old.is_zero() && !live.is_null()
            }
            // Elements are compared by position, with the lists that have the same length.
            (_, Value::List(elements)) => {
                let [old, live] = [old, live].map(|list| {
                    Some(list.as_list().unwrap_or_default())
                        .filter(|list| list.len() == elements.len())
                });
                if old.is_none() && live.is_none() {
                    return true;
                }
                elements.iter().enumerate().any(|(index, new)| {
                    let at = |list: Option<&'v [Value]>| {
                        list.and_then(|list| list.get(index))
                            .unwrap_or(&Value::Null)
                    };
                    self.differs([at(old), new, at(live)], names)
                })
            }
            _ if QUANTITIES.contains(&name) || QUANTITIES.contains(&parent) => ![old, live]
                .map(quantity::parse)
                .contains(&quantity::parse(new)),
            // The server drops an empty value, or puts a default in its place.
            _ if new.is_zero() && !WITHOUT_DEFAULTS.contains(&parent) => {
                !old.is_zero() && (new.as_str().is_none() || parent == "env")
            }
            _ => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use pravo_sdk::Json as _;
    use serde_json::{Value as Json, json};

    use super::*;

    fn job(container: &Json) -> Value {
        let template = json!({"spec": {"containers": [container]}});
        let job = json!({"apiVersion": "batch/v1", "kind": "Job", "spec": {"template": template}});
        Value::from_json(&job).unwrap()
    }

    #[test]
    fn only_a_certain_change_replaces() {
        let written = json!({"image": "a", "args": ["x"], "imagePullPolicy": "IfNotPresent", "resources": {"limits": {"cpu": 1}}});
        let mut stored = written.clone();
        stored["terminationMessagePolicy"] = "File".into();
        let prior = Object {
            manifest: job(&written),
            object: job(&stored),
            ..Object::default()
        };
        for (field, value, expected) in [
            ("image", json!("b"), true),
            ("args", json!(["x", "y"]), true),
            ("args", json!(["y"]), true),
            ("args", json!(null), true),
            ("resources", json!({"limits": {"cpu": "2"}}), true),
            ("resources", json!(null), true),
            ("resources", json!({"limits": {"cpu": "1000m"}}), false),
            ("imagePullPolicy", json!(null), false),
            ("terminationMessagePolicy", json!("File"), false),
            ("env", json!([]), false),
            ("stdin", json!(false), false),
        ] {
            let mut new = written.clone();
            new[field] = value;
            assert_eq!(
                changes(&prior, &job(&new), false).len(),
                usize::from(expected),
                "{new}"
            );
        }
    }
}
