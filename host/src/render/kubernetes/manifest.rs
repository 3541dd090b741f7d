//! Compares a manifest with the objects before and after the change, to tell what its differences
//! do.

use std::collections::HashMap;

use pravo_model::Value;

use super::filter_map_members;
use crate::render::marks::Marks;

/// The `new` manifest, spelled like the `old` manifest wherever a null, or a number in place of a
/// string, makes no difference to the object. `before` and `after` are the matching parts of the
/// object on each side of the change.
pub(super) fn respelled(old: &Value, new: &Value, [before, after]: [&Value; 2]) -> Value {
    match (old, new) {
        (_, Value::Map(entries)) => {
            // A null has an effect if the member changes, and is null or missing afterwards.
            let has_effect = |name: &str| {
                member(before, name) != member(after, name) && after.attribute(name).is_null()
            };
            let is_shown_null = |name: &str| match member(old, name) {
                Some(value) => value.is_null() || member(after, name) == Some(&Value::Null),
                None => has_effect(name),
            };
            let shown = entries
                .iter()
                .filter(|(name, value)| !value.is_null() || is_shown_null(name))
                .map(|(name, value)| {
                    (
                        name.clone(),
                        respelled(
                            old.attribute(name),
                            value,
                            [before, after].map(|object| object.attribute(name)),
                        ),
                    )
                });

            // A null that the new manifest drops is put back, unless dropping it has an effect.
            let old_nulls =
                old.as_map().into_iter().flatten().filter(|(name, value)| {
                    value.is_null() && !entries.contains_key(name.as_str())
                });
            Value::object(
                shown.chain(
                    old_nulls
                        .filter(|(name, _)| !has_effect(name))
                        .map(|(name, _)| (name.clone(), Value::Null)),
                ),
            )
        }
        (_, Value::List(elements)) => {
            let [old, before, after] =
                [old, before, after].map(|list| counterparts(elements, list));
            Value::List(
                elements
                    .iter()
                    .enumerate()
                    .map(|(at, element)| respelled(old[at], element, [before[at], after[at]]))
                    .collect(),
            )
        }
        (Value::Number(_), Value::String(_)) | (Value::String(_), Value::Number(_))
            if before == after && !before.is_null() =>
        {
            old.clone()
        }
        _ => new.clone(),
    }
}

/// The new manifest with the `metadata.namespace` of the old one, which may have none.
pub(super) fn with_namespace_of(old: &Value, new: &Value) -> Value {
    let namespace = member(old.attribute("metadata"), "namespace")
        .map(|namespace| ("namespace".into(), namespace.clone()));
    filter_map_members(new, |name, value| {
        let metadata = match value.as_map() {
            Some(metadata) if name == "metadata" => metadata,
            _ => return Some(value.clone()),
        };
        let others = metadata
            .iter()
            .filter(|(name, _)| name.as_str() != "namespace")
            .map(|(name, value)| (name.clone(), value.clone()));
        Some(Value::object(others.chain(namespace.clone())))
    })
}

/// The object with the elements of its lists at the same indexes as in the manifest, and with its
/// sensitive parts unknown.
pub(super) fn outcome(manifest: &Value, object: &Value, hidden: &Marks) -> Value {
    match (manifest, object) {
        _ if hidden.here() => Value::Unknown,
        (_, Value::Map(_)) => filter_map_members(object, |name, value| {
            Some(outcome(
                manifest.attribute(name),
                value,
                hidden.member(name),
            ))
        }),
        (_, Value::List(_)) if !hidden.is_empty() => Value::Unknown,
        (Value::List(elements), Value::List(_)) => Value::List(
            elements
                .iter()
                .zip(counterparts(elements, object))
                .map(|(element, object)| outcome(element, object, hidden))
                .collect(),
        ),
        _ => object.clone(),
    }
}

fn member<'v>(value: &'v Value, name: &str) -> Option<&'v Value> {
    value.as_map()?.get(name)
}

/// For each of `elements`, the same element in `list`, or null. They are matched by a unique name,
/// or by index if the lists are equally long.
fn counterparts<'v>(elements: &[Value], list: &'v Value) -> Vec<&'v Value> {
    let others = list.as_list().unwrap_or_default();
    // A name that occurs several times maps to `None`.
    let mut named = HashMap::new();
    for other in others {
        named
            .entry(other.attribute("name"))
            .and_modify(|found| *found = None)
            .or_insert(Some(other));
    }
    let counterpart = |(index, element): (usize, &Value)| {
        let name = element.attribute("name");
        let by_index = || {
            others
                .get(index)
                .filter(|other| others.len() == elements.len() && other.attribute("name") == name)
        };
        let by_name = if name.is_null() {
            None
        } else {
            named.get(name).copied().flatten()
        };
        by_name.or_else(by_index).unwrap_or(&Value::Null)
    };
    elements.iter().enumerate().map(counterpart).collect()
}
