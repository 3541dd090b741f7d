//! Sensitive marks: the paths of an object that are hidden although its schema does not say so.
//!
//! A mark stays as long as the value that it was put on, whatever the configuration says by then.

use pravo_model::specification::Body;
use pravo_model::state::Record;
use pravo_model::{Path, PathStep, Value};

use crate::secrets::{MIN_LENGTH, quotes};
use crate::subject::Subject;

/// The marks of a record's object.
pub(crate) fn recorded(record: Option<&Record>) -> &[Path] {
    record.and_then(|record| record.object.as_ref()).map_or(&[], |object| &object.sensitive)
}

/// All marks, sorted, each once.
pub(crate) fn union<const N: usize>(lists: [&[Path]; N]) -> Vec<Path> {
    let mut marks = lists.concat();
    marks.sort();
    marks.dedup();
    marks
}

/// Whether a mark is at, above or below a path. Attributes and keys of the same name match.
pub(crate) fn touch(marks: &[Path], path: &Path) -> bool {
    let matches = |steps: (&PathStep, &PathStep)| match steps {
        (PathStep::Attribute(left) | PathStep::Key(left), PathStep::Attribute(right) | PathStep::Key(right)) => left == right,
        (left, right) => left == right || matches!(left, PathStep::Element(_)),
    };
    marks.iter().any(|mark| mark.steps().iter().zip(path.steps()).all(matches))
}

/// The marks of `before` whose values are still in `after`.
pub(crate) fn retained(marks: &[Path], before: &Value, after: &Value) -> Vec<Path> {
    marks.iter().filter(|mark| before.get(mark) == after.get(mark)).cloned().collect()
}

/// The marks of a record, and the places in lists to which a read has moved their values.
pub(crate) fn after_read(record: Option<&Record>, before: &Value, after: &Value) -> Vec<Path> {
    let mut moved = Vec::new();
    for mark in recorded(record).iter().filter(|mark| before.get(mark).is_some() && before.get(mark) != after.get(mark)) {
        moved.extend(at_any_index(mark, after).into_iter().filter(|place| after.get(place) == before.get(mark)));
    }
    union([recorded(record), &moved])
}

/// The paths into a value that differ from a path in their indexes at most.
fn at_any_index(path: &Path, value: &Value) -> Vec<Path> {
    let below = |place: &Path, step: &PathStep| match (step, value.get(place)) {
        (PathStep::Index(_), Some(Value::List(elements))) => (0..elements.len() as u64).map(|index| place.then(PathStep::Index(index))).collect(),
        _ => vec![place.then(step.clone())],
    };
    path.steps().iter().fold(vec![Path::root()], |places, step| places.iter().flat_map(|place| below(place, step)).collect())
}

/// The marks of an object: the inherited ones, those of its body, and wherever the provider has copied a marked string.
pub(crate) fn of_object(_subject: &Subject, body: &Body, object: &Value, inherited: &[Path]) -> Vec<Path> {
    let marks = union([&body.sensitive, inherited]);
    let secrets: Vec<&str> = marks.iter().filter_map(|mark| object.get(mark)?.as_str()).filter(|text| text.len() >= MIN_LENGTH).collect();
    if secrets.is_empty() {
        return marks;
    }
    let mut copies = Vec::new();
    for (name, value) in object.as_map().into_iter().flatten().filter(|(name, _)| body.config.attribute(name).is_null()) {
        find_copies(value, Path::attribute(name.clone()), &secrets, &mut copies);
    }
    union([&marks, &copies])
}

/// A list is marked as a whole: it may be a set, whose elements have no stable positions.
fn find_copies(value: &Value, path: Path, secrets: &[&str], copies: &mut Vec<Path>) {
    match value {
        Value::Map(entries) => entries.iter().for_each(|(key, entry)| find_copies(entry, path.then(PathStep::Key(key.clone())), secrets, copies)),
        _ if contains(value, secrets) => copies.push(path),
        _ => {}
    }
}

fn contains(value: &Value, secrets: &[&str]) -> bool {
    match value {
        Value::String(text) => secrets.iter().any(|secret| quotes(text, secret)),
        Value::List(elements) => elements.iter().any(|element| contains(element, secrets)),
        Value::Map(entries) => entries.values().any(|element| contains(element, secrets)),
        _ => false,
    }
}
