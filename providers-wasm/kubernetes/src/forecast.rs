//! Determines which parts of a dry run's result will still hold after the apply.

use pravo_sdk::Value;

use crate::manifest::{is_core, text_at, value_at};

/// The fields that the server allocates for a Service. A dry run returns placeholders for them.
pub const ALLOCATED_FIELDS: [&str; 4] =
    ["clusterIP", "clusterIPs", "nodePort", "healthCheckNodePort"];

/// The result of a dry run, with unknowns for the values that only the apply determines. `prior` is
/// null for a new object.
pub fn forecast(mut object: Value, manifest: &Value, prior: &Value) -> Value {
    if prior.is_null() {
        // A Job also has its UID in its labels and selector.
        let uid = value_at(&object, &["metadata", "uid"]).clone();
        forget_where(&mut object, &|_, value| !uid.is_null() && *value == uid);
        forget(&mut object, &["metadata", "creationTimestamp"]);
        if is_core(manifest, "Secret")
            && text_at(manifest, &["type"]) == Some("kubernetes.io/service-account-token")
        {
            forget(&mut object, &["data"]);
        }
    }
    if is_core(manifest, "Service") {
        forget_where(&mut object, &|name, value| {
            ALLOCATED_FIELDS.contains(&name)
                && !has(manifest, name, value)
                && !has(prior, name, value)
        });
    }
    forget(&mut object, &["metadata", "resourceVersion"]);
    // A custom resource has no status until its controller writes one. Every kind with a status
    // either has a generation or returns the status immediately.
    if !object.attribute("status").is_null()
        || !value_at(&object, &["metadata", "generation"]).is_null()
    {
        forget(&mut object, &["status"]);
    }
    object
}

/// Marks a field as unknown, or its nearest ancestor that is not a struct.
pub fn forget(value: &mut Value, fields: &[&str]) {
    match (value, fields) {
        (Value::Map(entries), [field, rest @ ..]) => {
            forget(entries.entry((*field).into()).or_default(), rest)
        }
        (value, _) => *value = Value::Unknown,
    }
}

/// Marks as unknown every field, at any depth, whose name and value `is_open` accepts.
fn forget_where(value: &mut Value, is_open: &impl Fn(&str, &Value) -> bool) {
    match value {
        Value::Map(entries) => {
            for (name, value) in entries.iter_mut() {
                if is_open(name, value) {
                    *value = Value::Unknown
                } else {
                    forget_where(value, is_open)
                }
            }
        }
        Value::List(elements) => elements
            .iter_mut()
            .for_each(|element| forget_where(element, is_open)),
        _ => {}
    }
}

/// Whether a field of this name has this value, at any depth.
fn has(within: &Value, name: &str, value: &Value) -> bool {
    match within {
        Value::Map(entries) => {
            entries.get(name) == Some(value)
                || entries.values().any(|inner| has(inner, name, value))
        }
        Value::List(elements) => elements.iter().any(|inner| has(inner, name, value)),
        _ => false,
    }
}
