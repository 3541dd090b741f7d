//! The steps of a path in `managedFields`: `f:NAME` is a field, `k:KEYS` is the list element with
//! these keys, and `v:VALUE` is an element of a set.

use serde_json::{Map, Value as Json};

pub fn field(name: &str) -> String {
    format!("f:{name}")
}

pub fn name(step: &str) -> Option<&str> {
    step.strip_prefix("f:")
}

/// The keys of a list element, without the one that manifests usually leave to its default.
pub fn keys(step: &str) -> Option<Map<String, Json>> {
    let mut keys = all_keys(step)?;
    keys.retain(|name, key| name != "protocol" || key != "TCP");
    Some(keys)
}

fn all_keys(step: &str) -> Option<Map<String, Json>> {
    serde_json::from_str(step.strip_prefix("k:")?).ok()
}

/// The index of the element that a step selects. A manifest may omit a key that has a default.
pub fn position(elements: &[Json], step: &str) -> Option<usize> {
    if let Some(value) = step.strip_prefix("v:") {
        let value: Json = serde_json::from_str(value).ok()?;
        return elements.iter().position(|element| *element == value);
    }
    let keys = all_keys(step)?;
    let has = |element: &Json, name: &str, key: &Json| match &element[name] {
        Json::Null => name != "protocol" || key == "TCP",
        own => own == key,
    };
    elements.iter().position(|element| {
        element.is_object() && keys.iter().all(|(name, key)| has(element, name, key))
    })
}

/// The value that a step selects, or null.
pub fn child<'j>(parent: &'j Json, step: &str) -> &'j Json {
    match (parent, name(step)) {
        (_, Some(name)) => &parent[name],
        (Json::Array(elements), None) => {
            position(elements, step).map_or(&Json::Null, |at| &elements[at])
        }
        _ => &Json::Null,
    }
}

pub fn child_mut<'j>(parent: &'j mut Json, step: &str) -> Option<&'j mut Json> {
    match parent {
        Json::Object(fields) => fields.get_mut(name(step)?),
        Json::Array(elements) => position(elements, step).and_then(|at| elements.get_mut(at)),
        _ => None,
    }
}

pub fn follow<'j>(root: &'j Json, path: &[impl AsRef<str>]) -> &'j Json {
    path.iter()
        .fold(root, |value, step| child(value, step.as_ref()))
}

pub fn follow_mut<'j>(root: &'j mut Json, path: &[impl AsRef<str>]) -> Option<&'j mut Json> {
    path.iter()
        .try_fold(root, |value, step| child_mut(value, step.as_ref()))
}

pub fn remove(parent: &mut Json, step: &str) {
    match (parent, name(step)) {
        (Json::Object(fields), Some(name)) => {
            fields.shift_remove(name);
        }
        (Json::Array(elements), None) => {
            if let Some(at) = position(elements, step) {
                elements.remove(at);
            }
        }
        _ => {}
    }
}

/// Sets a field or appends an element. A null parent becomes a struct or a list.
pub fn insert(parent: &mut Json, step: &str, value: Json) {
    match (parent, name(step)) {
        (parent @ (Json::Null | Json::Object(_)), Some(name)) => parent[name] = value,
        (parent @ Json::Null, None) => *parent = Json::Array(vec![value]),
        (Json::Array(elements), None) => elements.push(value),
        _ => {}
    }
}

/// A path as the server writes it in a conflict, such as `.spec.containers[name="web"].image`.
pub fn describe(path: &[impl AsRef<str>]) -> String {
    let describe = |step: &str| match (name(step), all_keys(step)) {
        (Some(name), _) => format!(".{name}"),
        (_, Some(keys)) => format!(
            "[{}]",
            keys.iter()
                .map(|(name, key)| format!("{name}={key}"))
                .collect::<Vec<_>>()
                .join(",")
        ),
        _ => format!("[={}]", step.get(2..).unwrap_or_default()),
    };
    path.iter().map(|step| describe(step.as_ref())).collect()
}

/// Whether a value is null, `""`, `[]` or `{}`.
pub fn is_blank(value: &Json) -> bool {
    match value {
        Json::Null => true,
        Json::String(text) => text.is_empty(),
        Json::Array(elements) => elements.is_empty(),
        Json::Object(fields) => fields.is_empty(),
        _ => false,
    }
}
