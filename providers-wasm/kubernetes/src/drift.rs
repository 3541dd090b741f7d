//! Drift: what has changed in the fields that a manifest sets, whoever owns them now.
//!
//! The object is compared with the server's earlier response rather than the manifest, since the
//! server rewrites values (`1000m` becomes `1`). Differences are written into the recorded
//! manifest, where the next plan finds them.

use std::borrow::Cow;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use pravo_sdk::{Json as _, Value};
use serde_json::Value as Json;

use crate::body::body;
use crate::error::Result;
use crate::fields::placeholders;
use crate::fields::set::FieldSet;
use crate::kind::Kind;
use crate::manifest::{SERVER_ANNOTATIONS, SERVER_METADATA, is_core, stored_form};

/// The field sets of all managers at one path. They reveal how the server merges that field, so its
/// schemas are not needed.
struct MergeHints<'a>(Vec<&'a Json>);

impl<'a> MergeHints<'a> {
    fn entries(&self) -> impl Iterator<Item = (&'a String, &'a Json)> {
        self.0.iter().filter_map(|set| set.as_object()).flatten()
    }

    fn field(&self, name: &str) -> Self {
        let key = format!("f:{name}");
        Self(self.0.iter().filter_map(|set| set.get(&key)).collect())
    }

    fn elements(&self) -> Self {
        Self(self.entries().map(|(_, set)| set).collect())
    }

    /// The fields that identify the elements, if this is a list that is merged by key.
    fn keys(&self) -> Option<Vec<String>> {
        let key: serde_json::Map<_, _> =
            serde_json::from_str(self.entries().find_map(|(key, _)| key.strip_prefix("k:"))?)
                .ok()?;
        Some(key.keys().cloned().collect())
    }

    /// Whether this is a list that is merged by value.
    fn is_set(&self) -> bool {
        self.entries().any(|(key, _)| key.starts_with("v:"))
    }

    /// Whether the field is owned as a whole.
    fn is_atomic(&self) -> bool {
        !self.0.is_empty() && self.entries().next().is_none()
    }
}

/// Returns the manifest updated with the changes from `old` to `live` in the fields that it sets,
/// and `live` in its stored form.
///
/// `old` is the object as it was recorded, and `live` must still have its `managedFields`, which
/// show how lists are merged. `apiVersion` never drifts, and neither does a `status` that an apply
/// cannot write.
pub fn observe(
    manifest: &Value,
    old: &Value,
    mut live: Json,
    kind: &Kind,
) -> Result<(Value, Value)> {
    let filled = body(manifest, "")
        .map(|body| placeholders::filled(&body, &live))
        .unwrap_or_default();

    let managers = live
        .pointer_mut("/metadata/managedFields")
        .map(Json::take)
        .unwrap_or_default();
    let fields = MergeHints(
        managers
            .as_array()
            .into_iter()
            .flatten()
            .map(|entry| &entry["fieldsV1"])
            .collect(),
    );

    // A placeholder that somebody else has filled in is not drift, so both sides omit it.
    let stored = stored_form(live)?;
    let old = &*without(old, &filled)?;
    let new = without(&stored, &filled)?;

    let manifest = map_fields(manifest, |name, own| match name {
        "apiVersion" => own.clone(),
        "status" if kind.has_status => own.clone(),
        "metadata" => metadata_with_drift(
            own,
            old.attribute(name),
            new.attribute(name),
            &fields.field(name),
        ),
        "stringData" if is_core(manifest, "Secret") => value_with_drift(
            own,
            &string_data(old),
            &string_data(&new),
            &fields.field("data"),
        ),
        _ => field(name, own, old, &new, &fields),
    });
    Ok((manifest, stored))
}

/// A copy of `object` without `fields`, or `object` itself if there are none.
fn without<'v>(object: &'v Value, fields: &FieldSet) -> Result<Cow<'v, Value>> {
    if fields.is_empty() {
        return Ok(Cow::Borrowed(object));
    }
    let mut json = object.to_json()?;
    fields.remove_from(&mut json);
    Ok(Cow::Owned(Value::from_json(&json)?))
}

/// Like [`value_with_drift`], for `metadata`. Ignores the fields and annotations that the server
/// maintains.
fn metadata_with_drift(own: &Value, old: &Value, new: &Value, fields: &MergeHints) -> Value {
    map_fields(own, |name, own| match name {
        _ if own.is_null() || SERVER_METADATA.contains(&name) => own.clone(),
        "annotations" => map_fields(own, |key, own| {
            if SERVER_ANNOTATIONS.contains(&key) {
                own.clone()
            } else {
                field(
                    key,
                    own,
                    old.attribute(name),
                    new.attribute(name),
                    &fields.field(name),
                )
            }
        }),
        _ => field(name, own, old, new, fields),
    })
}

/// Applies [`value_with_drift`] to the field `name` of `old` and `new`. `own` is already that
/// field's value.
fn field(name: &str, own: &Value, old: &Value, new: &Value, fields: &MergeHints) -> Value {
    value_with_drift(
        own,
        old.attribute(name),
        new.attribute(name),
        &fields.field(name),
    )
}

/// Maps the fields of a struct, and drops those that become null.
fn map_fields(own: &Value, change: impl Fn(&str, &Value) -> Value) -> Value {
    let changed = own
        .as_map()
        .into_iter()
        .flatten()
        .map(|(name, own)| (name, own, change(name, own)));
    Value::object(
        changed
            .filter(|(_, own, new)| own.is_null() || !new.is_null())
            .map(|(name, _, new)| (name.clone(), new)),
    )
}

/// Returns `own`, a part of the manifest, with the drift written into it. `old` and `new` are the
/// same part of the recorded and the live object. Fields that `own` does not set are ignored.
fn value_with_drift(own: &Value, old: &Value, new: &Value, fields: &MergeHints) -> Value {
    match (own, new) {
        _ if old == new || own.is_null() => own.clone(),
        // An empty struct that the server kept is significant, as in `emptyDir: {}`.
        (Value::Map(entries), Value::Null) if entries.is_empty() && own == old => Value::Null,
        (Value::List(elements), Value::Null) if elements.is_empty() => own.clone(),
        (Value::Map(_), Value::Map(_) | Value::Null) if !fields.is_atomic() => {
            map_fields(own, |name, own| field(name, own, old, new, fields))
        }
        (Value::List(own), Value::List(new)) => Value::List(list_with_drift(
            own,
            old.as_list().unwrap_or_default(),
            new,
            fields,
        )),
        _ => new.clone(),
    }
}

/// Like [`value_with_drift`], for the elements of a list. Elements that others add to a merged list
/// are not drift. An atomic list is compared as a single value.
///
/// In a list that is merged by key, each element of `own` is matched with one in `old`, and that
/// one with one in `new`. An element that `old` lacks has no position and stays as it is.
fn list_with_drift(own: &[Value], old: &[Value], new: &[Value], fields: &MergeHints) -> Vec<Value> {
    let Some(keys) = fields.keys() else {
        return if fields.is_set() {
            own.iter()
                .filter(|own| new.contains(own) || !old.contains(own))
                .cloned()
                .collect()
        } else {
            new.to_vec()
        };
    };

    // A key that the manifest leaves out has a default, such as the protocol of a port. The server
    // keeps the manifest's order.
    let fits = |own: &Value, other: &Value| {
        keys.iter()
            .all(|key| own.attribute(key).is_null() || own.attribute(key) == other.attribute(key))
    };
    let mut unmatched: Vec<_> = old.iter().enumerate().collect();
    let element_fields = fields.elements();

    let mut elements = Vec::new();
    for own_element in own {
        let Some(at) = unmatched.iter().position(|(_, old)| fits(own_element, old)) else {
            elements.push((None, own_element.clone()));
            continue;
        };
        let (old_index, old_element) = unmatched.remove(at);
        // An element that the object no longer has is dropped from the manifest too.
        let Some(new_index) = new.iter().position(|new| fits(old_element, new)) else {
            continue;
        };
        let element = value_with_drift(own_element, old_element, &new[new_index], &element_fields);
        elements.push((
            Some(ElementPosition {
                old_index,
                new_index,
            }),
            element,
        ));
    }

    // Order matters too, for example for init containers, unless admission control has already
    // changed the list.
    if elements.iter().all(|(position, _)| position.is_some())
        && elements.is_sorted_by_key(|(position, _)| *position)
    {
        elements.sort_by_key(|(position, _)| position.map(|position| position.new_index));
    }
    elements.into_iter().map(|(_, element)| element).collect()
}

/// Where a list element is in the recorded object and in the live one.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
struct ElementPosition {
    old_index: usize,
    new_index: usize,
}

/// The `data` of a Secret, decoded as it would be written in `stringData`.
fn string_data(secret: &Value) -> Value {
    let decode = |encoded: &Value| BASE64_STANDARD.decode(encoded.as_str()?).ok();
    map_fields(secret.attribute("data"), |_, encoded| {
        decode(encoded).map_or(Value::Null, |bytes| {
            Value::string(String::from_utf8_lossy(&bytes))
        })
    })
}
