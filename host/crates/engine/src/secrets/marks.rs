//! Marks are the paths in an object that are hidden even though its schema does not declare them
//! sensitive.
//!
//! A mark lasts as long as the value that it was put on, even if the configuration changes.

use pravo_model::{Path, PathStep, Value};

/// The union of several lists of marks, sorted and without duplicates.
pub(crate) fn union<const N: usize>(lists: [&[Path]; N]) -> Vec<Path> {
    let mut marks = lists.concat();
    marks.sort();
    marks.dedup();
    marks
}

/// Whether a mark is at, above or below a path. Attributes and keys of the same name match.
pub(crate) fn touch(marks: &[Path], path: &Path) -> bool {
    let matches = |steps: (&PathStep, &PathStep)| match steps {
        (
            PathStep::Attribute(left) | PathStep::Key(left),
            PathStep::Attribute(right) | PathStep::Key(right),
        ) => left == right,
        (left, right) => left == right || matches!(left, PathStep::Element(_)),
    };
    marks
        .iter()
        .any(|mark| mark.steps().iter().zip(path.steps()).all(matches))
}

/// The marks of `before` whose values are still in `after`.
pub(crate) fn retained(marks: &[Path], before: &Value, after: &Value) -> Vec<Path> {
    marks
        .iter()
        .filter(|mark| before.get(mark) == after.get(mark))
        .cloned()
        .collect()
}

/// Returns the paths into `value` that equal `path` apart from their indexes.
pub(crate) fn at_any_index(path: &Path, value: &Value) -> Vec<Path> {
    let below = |place: &Path, step: &PathStep| match (step, value.get(place)) {
        (PathStep::Index(_), Some(Value::List(elements))) => (0..elements.len() as u64)
            .map(|index| place.then(PathStep::Index(index)))
            .collect(),
        _ => vec![place.then(step.clone())],
    };
    path.steps()
        .iter()
        .fold(vec![Path::root()], |places, step| {
            places.iter().flat_map(|place| below(place, step)).collect()
        })
}

/// Every string in a value.
pub(crate) fn texts(value: &Value) -> Vec<&str> {
    let mut found = Vec::new();
    let mut open = vec![value];
    while let Some(value) = open.pop() {
        match value {
            Value::String(text) => found.push(text.as_str()),
            Value::List(elements) => open.extend(elements),
            Value::Map(entries) => open.extend(entries.values()),
            _ => {}
        }
    }
    found
}
