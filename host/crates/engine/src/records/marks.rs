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

/// The sensitive paths of a record, plus the paths to which their values have moved. `before` is
/// the recorded object after its upgrade, and `after` is what the provider has read.
pub(crate) fn marks_after_read(
    record: Option<&Record>,
    before: &Value,
    after: &Value,
) -> Vec<Path> {
    let object = record.and_then(|record| record.object.as_ref());
    let mut moved = object
        .map(|object| renamed_secrets(object, before))
        .unwrap_or_default();

    // A read may reorder a list, so a secret is also looked for at the other indexes.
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

/// Finds the secrets that a schema upgrade has moved. If a sensitive path of `object` no longer
/// exists in `upgraded`, returns the attributes of `upgraded` that hold any of its strings.
fn renamed_secrets(object: &Object, upgraded: &Value) -> Vec<Path> {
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

    // The old paths only fit the attributes as they are stored.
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
        assert_eq!(
            renamed_secrets(&object, &upgraded),
            [Path::attribute("text")]
        );
    }
}
