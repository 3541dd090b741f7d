//! Marks are the paths in an object that are hidden even though its schema does not declare them
//! sensitive.
//!
//! A mark lasts as long as the value that it was put on, even if the configuration changes.

use std::collections::HashSet;

use pravo_model::specification::Body;
use pravo_model::state::Record;
use pravo_model::{Path, PathStep, Value};

use crate::providers::subject::Subject;
use crate::secrets::Copies;
use crate::shape::clear;

/// The marks of a record's object.
pub(crate) fn recorded(record: Option<&Record>) -> &[Path] {
    record
        .and_then(|record| record.object.as_ref())
        .map_or(&[], |object| &object.sensitive)
}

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

/// The marks of a record, plus the list positions to which a read has moved their values.
pub(crate) fn after_read(record: Option<&Record>, before: &Value, after: &Value) -> Vec<Path> {
    let mut moved = Vec::new();
    for mark in recorded(record)
        .iter()
        .filter(|mark| before.get(mark).is_some() && before.get(mark) != after.get(mark))
    {
        moved.extend(
            at_any_index(mark, after)
                .into_iter()
                .filter(|place| after.get(place) == before.get(mark)),
        );
    }
    union([recorded(record), &moved])
}

/// The paths into a value that equal `path`, apart from their indexes.
fn at_any_index(path: &Path, value: &Value) -> Vec<Path> {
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

/// The marks of an object: the inherited ones, those of its body, and wherever the provider has
/// copied a secret.
pub(crate) fn of_object(
    subject: &Subject,
    body: &Body,
    object: &Value,
    inherited: &[Path],
) -> Vec<Path> {
    let marks = union([&body.sensitive, inherited]);
    union([
        &marks,
        &copies(
            subject,
            &body.config,
            object,
            &union([&marks, &body.ephemeral]),
        ),
    ])
}

/// The paths of an existing object that the body lists as sensitive, even if the object itself does
/// not list them yet.
pub(crate) fn listed_by(subject: &Subject, body: &Body, object: &Value) -> Vec<Path> {
    let lists = subject
        .schema()
        .sensitive_rules
        .iter()
        .filter_map(|rule| rule.listed_in.as_ref());
    let mut changed = lists
        .filter(|name| body.config.attribute(name) != object.attribute(name))
        .peekable();
    let Some(mut attributes) = changed.peek().and(object.as_map()).cloned() else {
        return Vec::new();
    };
    for name in changed {
        attributes.insert(name.clone(), body.config.attribute(name).clone());
    }
    subject.schema().sensitive_by_rule(&Value::Map(attributes))
}

/// The marks of an object that was read without a body: those of [`after_read`], and the copies of
/// secrets before and after.
pub(crate) fn of_drift(
    subject: &Subject,
    record: &Record,
    before: &Value,
    after: &Value,
) -> Vec<Path> {
    let marks = after_read(Some(record), before, after);
    let is_configured = |name: &str| {
        subject
            .shape()
            .attribute(name)
            .is_none_or(|attribute| !attribute.computed)
    };
    let configured = before
        .as_map()
        .into_iter()
        .flatten()
        .filter(|(name, _)| is_configured(name));
    let config = Value::Map(
        configured
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect(),
    );
    union([
        &marks,
        &copies(subject, &config, before, &marks),
        &copies(subject, &config, after, &marks),
    ])
}

/// The paths that are not hidden yet but contain a secret from the object, its record, its body or
/// its provider's configuration.
fn copies(subject: &Subject, config: &Value, object: &Value, marks: &[Path]) -> Vec<Path> {
    let hidden = union([marks, &subject.sensitive(object)]);
    let mut secrets = subject.reporter.secrets().clone();
    hidden
        .iter()
        .filter_map(|mark| object.get(mark))
        .for_each(|secret| secrets.add(secret));
    if secrets.is_empty() {
        return Vec::new();
    }
    let (mut shown, mut unmarked) = (config.clone(), object.clone());
    union([&hidden, &subject.sensitive(config)])
        .iter()
        .for_each(|mark| clear(&mut shown, mark.steps()));
    hidden
        .iter()
        .for_each(|mark| clear(&mut unmarked, mark.steps()));
    let copies = Copies::of(&secrets, &texts(&shown));
    let mut found = Vec::new();
    for (name, value) in unmarked.as_map().into_iter().flatten() {
        let search = Search {
            copies: &copies,
            configured: texts(shown.attribute(name)).into_iter().collect(),
        };
        search.find(name, value, Path::attribute(name.clone()), &mut found);
    }
    found
}

/// The search for copies in one attribute.
struct Search<'a> {
    copies: &'a Copies,
    /// The strings that the body itself sets there, which are therefore not the provider's copies.
    configured: HashSet<&'a str>,
}

impl Search<'_> {
    /// A list is marked as a whole, because it may be a set, whose elements have no stable
    /// positions.
    fn find(&self, name: &str, value: &Value, path: Path, found: &mut Vec<Path>) {
        match value {
            Value::Map(entries) => entries.iter().for_each(|(key, entry)| {
                self.find(key, entry, path.then(PathStep::Key(key.clone())), found)
            }),
            _ if self.holds_copy(name, value) => found.push(path),
            _ => {}
        }
    }

    fn holds_copy(&self, name: &str, value: &Value) -> bool {
        match value {
            Value::String(text) => {
                !self.configured.contains(text.as_str()) && self.copies.occur_in(name, text)
            }
            Value::List(elements) => elements
                .iter()
                .any(|element| self.holds_copy(name, element)),
            Value::Map(entries) => entries
                .iter()
                .any(|(key, entry)| self.holds_copy(key, entry)),
            _ => false,
        }
    }
}

/// Every string in a value.
pub(crate) fn texts(value: &Value) -> Vec<&str> {
    let (mut found, mut open) = (Vec::new(), vec![value]);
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
