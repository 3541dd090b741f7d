//! Reduces a Kubernetes resource to one diff. Its attributes hold the object twice: as the
//! `manifest` that the user wrote, and as the `object` that the server returns.

mod manifest;

use pravo_model::plan::{Action, ResourceChange};
use pravo_model::{Address, Entries, Segment, Value};

use super::diff::Body;
use super::marks::Marks;
use super::text::plain_line;

/// The type whose planned `object` is the result of a dry run.
const BUILT_IN: &str = "kubernetes_object";
const TYPES: [&str; 2] = [BUILT_IN, "kubernetes_manifest"];
/// Computed attributes that only pravo itself uses.
const INTERNAL: [&str; 3] = ["contains", "preexisting", "prerequisite"];
/// Computed attributes that describe one plan. Their recorded values are out of date.
const ABOUT_THE_PLAN: [&str; 2] = ["unchecked", "conflicts"];
/// All that matters about an object that is deleted or forgotten.
pub(super) const ESSENTIAL: [&str; 3] = ["id", "deletion", "keep"];
/// Metadata that the server changes by itself.
const SERVER_METADATA: [&str; 5] = [
    "creationTimestamp",
    "generation",
    "managedFields",
    "resourceVersion",
    "uid",
];

/// Whether these are the attributes of a Kubernetes object. Drift does not name its provider, so
/// this goes by type and attributes.
pub(super) fn is_object(type_name: &str, body: Body<'_>) -> bool {
    let has_both = |value: &Value| {
        value.as_map().is_some_and(|entries| {
            entries.contains_key("manifest") && entries.contains_key("object")
        })
    };
    TYPES.contains(&type_name) && (has_both(body.before) || has_both(body.after))
}

/// Reduces the attributes before and after a change to those that are worth comparing. `object` is
/// only among them if the manifest does not explain the change. `change` is `None` for drift.
///
/// The result is the pair of attributes before and after. A deletion keeps only the essential ones.
/// An import with an update compares the objects instead of the manifests, if that hides no change
/// and reveals no secret. Otherwise `object` is added if it alone forces the replacement, or if the
/// manifests are equal.
pub(super) fn reduced(body: Body<'_>, change: Option<&ResourceChange>) -> (Value, Value) {
    let Body {
        before,
        after,
        forces,
        ..
    } = body;
    if after.is_null() {
        return (essentials(before), Value::Null);
    }

    let [old_object, new_object] =
        [before, after].map(|side| without_server_fields(side.attribute("object")));
    let is_known = old_object.as_map().is_some() && new_object.as_map().is_some();

    // An imported manifest is only a reconstruction, so its diff would list changes that do not
    // happen.
    let is_takeover =
        change.is_some_and(|change| is_dry_run_update(change) && change.import.is_some());
    if is_takeover && is_known && can_replace_manifests(body, [&old_object, &new_object]) {
        let new_object = without_unknowns(&old_object, &new_object, body.hidden.member("object"));
        return (
            reduced_side(before, None, Some(&old_object), false),
            reduced_side(after, None, Some(&new_object), true),
        );
    }

    let old = before.attribute("manifest");
    let new = planned_manifest(body);
    let is_forced_by_object =
        !forces.member("object").is_empty() && forces.member("manifest").is_empty();
    let shows_object = is_forced_by_object || is_known && *old == new;
    (
        reduced_side(
            before,
            Some(old),
            shows_object.then_some(&old_object),
            false,
        ),
        reduced_side(after, Some(&new), shows_object.then_some(&new_object), true),
    )
}

/// One side of a change, with `manifest` and `object` replaced by the given values or left out.
/// The attributes that describe a plan are kept only on the planned side.
fn reduced_side(
    attributes: &Value,
    manifest: Option<&Value>,
    object: Option<&Value>,
    is_planned: bool,
) -> Value {
    filter_map_members(attributes, |name, value| match name {
        "manifest" => manifest.cloned(),
        "object" => object.cloned(),
        _ if INTERNAL.contains(&name) => None,
        _ if ABOUT_THE_PLAN.contains(&name) => {
            (is_planned && !value.is_unknown()).then(|| value.clone())
        }
        _ => Some(value.clone()),
    })
}

/// What the fields of the manifest are after an update, in the shape of the attributes. It includes
/// those that the manifest no longer sets.
pub(super) fn outcome(body: Body<'_>, change: &ResourceChange) -> Value {
    if !is_dry_run_update(change) || body.hidden.here() {
        return Value::Null;
    }
    Value::object([(
        "manifest",
        manifest::outcome(
            body.after.attribute("manifest"),
            body.after.attribute("object"),
            body.hidden.member("object"),
        ),
    )])
}

fn is_dry_run_update(change: &ResourceChange) -> bool {
    change.action == Action::Update && change.type_name.as_str() == BUILT_IN
}

/// The new manifest, without the differences that do not affect the object.
fn planned_manifest(Body { before, after, .. }: Body<'_>) -> Value {
    let old = before.attribute("manifest");
    let new = manifest::respelled(
        old,
        after.attribute("manifest"),
        [before, after].map(|side| side.attribute("object")),
    );
    let stays_in_place = before.attribute("id").as_str().is_some()
        && before.attribute("id") == after.attribute("id");
    if stays_in_place && !old.is_null() {
        manifest::with_namespace_of(old, &new)
    } else {
        new
    }
}

/// Whether the diff of the objects shows every change that the manifests would, and no secret that
/// they would hide.
fn can_replace_manifests(
    Body {
        before,
        after,
        hidden,
        ..
    }: Body<'_>,
    objects: [&Value; 2],
) -> bool {
    objects
        .iter()
        .all(|object| is_hidden_alike(object, hidden.member("manifest"), hidden.member("object")))
        && !is_unknown_where_changed(
            objects[1],
            before.attribute("manifest"),
            after.attribute("manifest"),
        )
}

/// Whether the marks `in_object` hide the same parts of `object` as the marks `in_manifest` would.
///
/// They can differ, because in `object` only strings are recognised as copies of a secret, and a
/// list that contains such a string is hidden as a whole.
fn is_hidden_alike(object: &Value, in_manifest: &Marks, in_object: &Marks) -> bool {
    match object {
        _ if in_manifest == in_object || object.is_null() => true,
        Value::Map(entries) if !in_manifest.here() && !in_object.here() => {
            entries.iter().all(|(name, value)| {
                is_hidden_alike(value, in_manifest.member(name), in_object.member(name))
            })
        }
        Value::Map(_) | Value::List(_) => false,
        _ => in_object.here(),
    }
}

/// Whether `object` is unknown in any place where the `old` and the `new` manifest differ.
fn is_unknown_where_changed(object: &Value, old: &Value, new: &Value) -> bool {
    match object {
        Value::Map(entries) => entries.iter().any(|(name, value)| {
            is_unknown_where_changed(value, old.attribute(name), new.attribute(name))
        }),
        _ => object.is_unknown() && old != new,
    }
}

/// The new object with the old values for its unknown fields. A sensitive one stays unknown,
/// because a saved plan may have omitted its value.
fn without_unknowns(old: &Value, new: &Value, hidden: &Marks) -> Value {
    filter_map_members(new, |name, value| match value {
        _ if hidden.member(name).here() => Some(value.clone()),
        Value::Unknown => old.as_map()?.get(name).cloned(),
        _ => Some(without_unknowns(
            old.attribute(name),
            value,
            hidden.member(name),
        )),
    })
}

pub(super) fn essentials(attributes: &Value) -> Value {
    filter_map_members(attributes, |name, value| {
        ESSENTIAL.contains(&name).then(|| value.clone())
    })
}

/// The `id`, or else `Kind/namespace/name` as far as these are known and not sensitive.
pub(super) fn identity(attributes: &Value, hidden: &Marks) -> Option<String> {
    let text = |path: &[&str]| public_string(attributes, hidden, path);
    let from = |attribute: &str| {
        let parts = [
            text(&[attribute, "kind"]),
            text(&[attribute, "metadata", "namespace"]),
            Some(text(&[attribute, "metadata", "name"])?),
        ];
        Some(parts.into_iter().flatten().collect::<Vec<_>>().join("/"))
    };
    text(&["id"])
        .map(str::to_owned)
        .or_else(|| from("manifest"))
        .map(|identity| plain_line(&identity))
}

/// The string at `path` within a value, unless it or a value around it is sensitive.
fn public_string<'v>(mut value: &'v Value, mut hidden: &Marks, path: &[&str]) -> Option<&'v str> {
    for name in path {
        if hidden.here() {
            return None;
        }
        value = value.attribute(name);
        hidden = hidden.member(name);
    }
    if hidden.here() { None } else { value.as_str() }
}

/// The part of an identity that the address does not repeat. An address in a bundle has the kind
/// and the name, which leaves the namespace.
pub(super) fn beyond_address(identity: String, address: &Address) -> Option<String> {
    let segments = address.segments();
    let has = |part: &str| {
        segments
            .iter()
            .any(|segment| matches!(segment, Segment::Field(name) if name == part))
    };
    let Some((kind, rest)) = identity.split_once('/') else {
        return Some(identity);
    };
    let (namespace, name) = rest
        .split_once('/')
        .map_or((None, rest), |(namespace, name)| (Some(namespace), name));
    if (has(kind) || kind.split_once('.').is_some_and(|(kind, _)| has(kind)))
        && (has(name) || has(rest))
    {
        if has(rest) {
            return None;
        }
        return namespace.map(|namespace| format!("in {namespace}"));
    }
    Some(identity)
}

fn without_server_fields(object: &Value) -> Value {
    filter_map_members(object, |name, value| match name {
        "status" => None,
        "metadata" => Some(filter_map_members(value, |name, value| {
            (!SERVER_METADATA.contains(&name)).then(|| value.clone())
        })),
        _ => Some(value.clone()),
    })
}

/// Copies a struct with each member replaced by the result of `member`, or left out if that is
/// `None`. Any other value is copied as it is.
fn filter_map_members(value: &Value, member: impl Fn(&str, &Value) -> Option<Value>) -> Value {
    let Some(entries) = value.as_map() else {
        return value.clone();
    };
    Value::Map(
        entries
            .iter()
            .filter_map(|(name, value)| Some((name.clone(), member(name, value)?)))
            .collect::<Entries>(),
    )
}
