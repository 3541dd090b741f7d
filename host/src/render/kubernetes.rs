//! Reduces a Kubernetes resource to one diff. Its attributes hold the object twice: as the `manifest` that the user wrote, and as the `object`
//! that the server returns.

use pravo_model::{Entries, Value};

use super::diff::Body;
use super::marks::Marks;
use super::text::plain_line;

const TYPES: [&str; 2] = ["kubernetes_object", "kubernetes_manifest"];
/// Computed attributes that only pravo itself uses.
const INTERNAL: [&str; 2] = ["contains", "prerequisite"];
/// Computed attributes that describe one plan. Their recorded values are out of date.
const ABOUT_THE_PLAN: [&str; 2] = ["unchecked", "conflicts"];
/// All that matters about an object that is deleted, forgotten, or imported as it is.
pub(super) const ESSENTIAL: [&str; 3] = ["id", "deletion", "keep"];
/// Metadata that the server changes by itself.
const SERVER_METADATA: [&str; 5] = ["creationTimestamp", "generation", "managedFields", "resourceVersion", "uid"];

/// Whether these are the attributes of a Kubernetes object. Drift does not name its provider, so this goes by type and attributes.
pub(super) fn is_object(type_name: &str, body: Body<'_>) -> bool {
    let has_both = |value: &Value| value.as_map().is_some_and(|entries| entries.contains_key("manifest") && entries.contains_key("object"));
    TYPES.contains(&type_name) && (has_both(body.before) || has_both(body.after))
}

/// The attributes to compare. `object` is only among them if the manifest does not explain the change.
pub(super) fn reduced(body: Body<'_>) -> (Value, Value) {
    let Body { before, after, forces, .. } = body;
    if after.is_null() {
        return (essentials(before), Value::Null);
    }
    let is_forced_by_object = !forces.member("object").is_empty() && forces.member("manifest").is_empty();
    let is_known = [before, after].iter().all(|side| side.attribute("object").as_map().is_some());
    let shows_object = is_forced_by_object || is_known && before.attribute("manifest") == after.attribute("manifest");
    let side = |attributes: &Value, is_planned: bool| {
        rewritten(attributes, |name, value| match name {
            "object" => shows_object.then(|| without_server_fields(value)),
            _ if INTERNAL.contains(&name) => None,
            _ if ABOUT_THE_PLAN.contains(&name) => (is_planned && !value.is_unknown()).then(|| value.clone()),
            _ => Some(value.clone()),
        })
    };
    (side(before, false), side(after, true))
}

pub(super) fn essentials(attributes: &Value) -> Value {
    rewritten(attributes, |name, value| ESSENTIAL.contains(&name).then(|| value.clone()))
}

/// The `id`, or else `Kind/namespace/name` as far as these are known and not sensitive.
pub(super) fn identity(attributes: &Value, hidden: &Marks) -> Option<String> {
    let text = |path: &[&str]| {
        let step = |(value, hidden), name: &&str| Some((Value::attribute(value, name), Marks::member(hidden, name))).filter(|_| !hidden.here());
        path.iter().try_fold((attributes, hidden), step).filter(|(_, hidden)| !hidden.here())?.0.as_str()
    };
    let from = |attribute: &str| {
        let parts = [text(&[attribute, "kind"]), text(&[attribute, "metadata", "namespace"]), Some(text(&[attribute, "metadata", "name"])?)];
        Some(parts.into_iter().flatten().collect::<Vec<_>>().join("/"))
    };
    text(&["id"]).map(str::to_owned).or_else(|| from("manifest")).map(|identity| plain_line(&identity))
}

fn without_server_fields(object: &Value) -> Value {
    rewritten(object, |name, value| match name {
        "status" => None,
        "metadata" => Some(rewritten(value, |name, value| (!SERVER_METADATA.contains(&name)).then(|| value.clone()))),
        _ => Some(value.clone()),
    })
}

fn rewritten(value: &Value, member: impl Fn(&str, &Value) -> Option<Value>) -> Value {
    let Some(entries) = value.as_map() else { return value.clone() };
    Value::Map(entries.iter().filter_map(|(name, value)| Some((name.clone(), member(name, value)?))).collect::<Entries>())
}
