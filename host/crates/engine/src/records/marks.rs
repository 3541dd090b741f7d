//! The sensitive paths that a record holds.

use std::collections::HashSet;

use pravo_model::{Path, PathStep, Value, json};
use serde_json::Value as Json;

use super::{Object, Record};
use crate::secrets::marks::{at_any_index, texts, union};

/// The marks of a record's object.
pub(crate) fn recorded_marks(record: Option<&Record>) -> &[Path] {
    record
        .and_then(|record| record.object.as_ref())
        .map_or(&[], |object| &object.sensitive)
}

/// The marks of a record, plus the places to which an upgrade or a read has moved their values.
pub(crate) fn marks_after_read(
    record: Option<&Record>,
    before: &Value,
    after: &Value,
) -> Vec<Path> {
    let object = record.and_then(|record| record.object.as_ref());
    let mut moved = object
        .map(|object| renamed(object, before))
        .unwrap_or_default();
    for mark in recorded_marks(record)
        .iter()
        .filter(|mark| before.get(mark).is_some() && before.get(mark) != after.get(mark))
    {
        moved.extend(
            at_any_index(mark, after)
                .into_iter()
                .filter(|place| after.get(place) == before.get(mark)),
        );
    }
    union([recorded_marks(record), &moved])
}

/// The attributes of an upgraded object that hold the strings of marks which no longer fit it.
fn renamed(object: &Object, upgraded: &Value) -> Vec<Path> {
    let lost: Vec<_> = object
        .sensitive
        .iter()
        .filter(|mark| upgraded.get(mark).is_none())
        .collect();
    if lost.is_empty() {
        return Vec::new();
    }
    let Some(attributes) = upgraded.as_map() else {
        return Vec::new();
    };
    let stored = json::parse(&object.attributes).unwrap_or_default();
    let mut open: Vec<_> = lost
        .into_iter()
        .filter_map(|mark| {
            mark.steps()
                .iter()
                .try_fold(&stored, |value, step| match step {
                    PathStep::Attribute(name) | PathStep::Key(name) => value.get(name.as_str()),
                    PathStep::Index(index) => value.get(usize::try_from(*index).ok()?),
                    PathStep::Element(_) => Some(value),
                })
        })
        .collect();
    let mut secrets = HashSet::new();
    while let Some(value) = open.pop() {
        match value {
            Json::String(text) if !text.is_empty() => _ = secrets.insert(text.as_str()),
            Json::Array(elements) => open.extend(elements),
            Json::Object(entries) => open.extend(entries.values()),
            _ => {}
        }
    }
    attributes
        .iter()
        .filter(|(_, value)| texts(value).iter().any(|text| secrets.contains(text)))
        .map(|(name, _)| Path::attribute(name.as_str()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::Handle;

    #[test]
    fn a_mark_follows_its_attribute_to_a_new_name() {
        let object = Object {
            attributes: br#"{"name": "app", "note": "hunter2"}"#.to_vec(),
            schema_version: 0,
            handle: Handle::default(),
            sensitive: vec![Path::attribute("note")],
        };
        let upgraded = Value::object([("name", Value::from("app")), ("text", "hunter2".into())]);
        assert_eq!(renamed(&object, &upgraded), [Path::attribute("text")]);
    }
}
