//! Compares the values of a record before and after an upgrade, which may have renamed them.

use std::collections::BTreeMap;

use pravo_model::specification::Kind;
use pravo_model::state::Record;
use pravo_model::{Path, PathStep, Value};
use pravo_workspace::records::{Schemas, undeclared};
use pravo_workspace::values::{attributes, to_json};

/// A shorter secret may be part of another value by chance.
const MIN_DISTINCT: usize = 8;

/// The strings, numbers and booleans of an object, except empty strings.
#[derive(Default)]
pub(super) struct RecordScalars(BTreeMap<Path, Scalar>);

#[derive(PartialEq)]
struct Scalar {
    text: String,
    is_sensitive: bool,
    /// Whether any read may change it.
    is_volatile: bool,
}

impl RecordScalars {
    /// Collects the scalars of a record. Attributes that the schema does not declare are left out,
    /// because no code can refer to them.
    pub(crate) fn of(record: &Record, schemas: &Schemas) -> Self {
        let record = schemas.mark(record.clone());
        let mut values = Self::default();
        let provider = schemas.get(&record.binding.package);
        let schema = provider
            .as_ref()
            .and_then(|provider| provider.get(record.head.kind, &record.type_name));
        let Some((object, schema)) = record.object.as_ref().zip(schema) else {
            return values;
        };

        let value = attributes(object);
        let marks: Vec<_> = object.sensitive.iter().map(Path::steps).collect();
        values.add(&value, Path::root(), &marks);
        for unknown in undeclared(&schema.block.value_type(), &value) {
            let unknown = Path(unknown.0.into_iter().map(as_attribute).collect());
            values.0.retain(|path, _| !unknown.contains(path));
        }

        let volatile: Vec<_> = schema
            .volatile
            .iter()
            .cloned()
            .map(Path::attribute)
            .collect();
        for (path, scalar) in &mut values.0 {
            scalar.is_volatile =
                record.head.kind == Kind::Data || volatile.iter().any(|outer| outer.contains(path));
        }
        values
    }

    /// Adds the scalars in `value`, whose path is `at`. `marks` are the sensitive paths, relative to
    /// `value`.
    fn add(&mut self, value: &Value, at: Path, marks: &[&[PathStep]]) {
        let is_sensitive = marks.iter().any(|mark| mark.is_empty());
        let text = match value {
            Value::Map(entries) => {
                for (name, entry) in entries.iter() {
                    let at = at.then(PathStep::Attribute(name.clone()));
                    let below = marks_below(
                        marks,
                        |step| matches!(step, PathStep::Attribute(key) | PathStep::Key(key) if key == name),
                    );
                    self.add(entry, at, &below);
                }
                return;
            }
            Value::List(elements) => {
                for (index, element) in elements.iter().enumerate() {
                    let at = at.then(PathStep::Index(index as u64));
                    let below = marks_below(marks, |step| match step {
                        PathStep::Element(json) => {
                            let written = to_json(element).to_string();
                            *json == written
                        }
                        other => Some(other) == at.steps().last(),
                    });
                    self.add(element, at, &below);
                }
                return;
            }
            Value::String(text) if !text.is_empty() => text.clone(),
            Value::Number(number) => number.to_string(),
            Value::Bool(boolean) => boolean.to_string(),
            _ => return,
        };
        self.0.insert(
            at,
            Scalar {
                text,
                is_sensitive,
                is_volatile: false,
            },
        );
    }

    fn has(&self, path: &Path, text: &str) -> bool {
        self.0.get(path).is_some_and(|scalar| scalar.text == text)
    }

    /// The paths of the values that are lost `after` the upgrade: they are no longer at their path,
    /// and have not appeared at another. Volatile values do not count.
    pub(crate) fn lost<'a>(&'a self, after: &'a Self) -> impl Iterator<Item = &'a Path> {
        self.0.iter().filter_map(|(path, old)| {
            let is_kept = old.is_volatile
                || after
                    .0
                    .get(path)
                    .is_some_and(|new| new.is_volatile || new.text == old.text)
                || after
                    .0
                    .iter()
                    .any(|(place, new)| new.text == old.text && !self.has(place, &old.text));
            (!is_kept).then_some(path)
        })
    }

    /// The sensitive values that are visible `after` the upgrade, each with the place that shows
    /// it.
    ///
    /// A long secret is exposed wherever a visible value contains it. A short one has to match
    /// exactly, and does not count at another path if a hidden copy remains. A value that is no
    /// longer sensitive at its own path counts even if it has changed, unless a hidden copy of the
    /// old value remains. Values that were visible before and are unchanged never count.
    pub(crate) fn exposed<'a>(
        &'a self,
        after: &'a Self,
    ) -> impl Iterator<Item = (&'a Path, &'a Path)> {
        let secrets = self.0.iter().filter(|(_, old)| old.is_sensitive);
        secrets.filter_map(|(path, old)| {
            let has_hidden_copy = after
                .0
                .values()
                .any(|new| new.is_sensitive && new.text == old.text);
            let shows_it = |place: &Path, new: &Scalar| {
                if old.text.len() >= MIN_DISTINCT && new.text.contains(&old.text) {
                    true
                } else if place == path {
                    new.text == old.text || !has_hidden_copy
                } else {
                    new.text == old.text && !has_hidden_copy
                }
            };
            let (place, _) = after.0.iter().find(|&(place, new)| {
                !new.is_sensitive && self.0.get(place) != Some(new) && shows_it(place, new)
            })?;
            Some((path, place))
        })
    }
}

/// The marks of the member that `is_member` recognises. The mark of a whole value also covers each
/// of its members.
fn marks_below<'m>(
    marks: &[&'m [PathStep]],
    is_member: impl Fn(&PathStep) -> bool,
) -> Vec<&'m [PathStep]> {
    let below = marks.iter().filter_map(|mark| match mark.split_first() {
        Some((first, rest)) => is_member(first).then_some(rest),
        None => Some(*mark),
    });
    below.collect()
}

/// Turns a map's key into an attribute, because the collected paths do not tell the two apart.
fn as_attribute(step: PathStep) -> PathStep {
    match step {
        PathStep::Key(name) => PathStep::Attribute(name),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses `a=1 b=!2`, where `!` marks a sensitive value.
    fn values(text: &str) -> RecordScalars {
        let scalar = |entry: &str| {
            let (name, text) = entry.split_once('=').unwrap();
            let scalar = Scalar {
                text: text.replace('!', ""),
                is_sensitive: text.starts_with('!'),
                is_volatile: name == "time",
            };
            (Path::attribute(name), scalar)
        };
        RecordScalars(text.split_whitespace().map(scalar).collect())
    }

    #[test]
    fn a_value_is_followed_to_its_new_place() {
        for (before, after, lost, exposed) in [
            ("a=1 time=1", "a=1 b=2 time=2", "", ""),
            ("a=!1", "b=!1", "", ""),
            ("a=1", "a=!1", "", ""),
            ("a=!1", "a=!1 b=1", "", ""),
            ("a=!password b=password", "a=!password b=password", "", ""),
            ("a=!1", "", "a", ""),
            ("a=1", "a=0", "a", ""),
            ("a=1 b=1", "b=1", "a", ""),
            ("a=!1", "a=1", "", "a"),
            ("a=!1", "b=1", "", "b"),
            ("time=!1", "time=2", "", "time"),
            ("a=!password", "a=!password b=me:password", "", "b"),
        ] {
            let (old, new) = (values(before), values(after));
            let found = (
                String::from_iter(old.lost(&new).map(ToString::to_string)),
                String::from_iter(old.exposed(&new).map(|(_, place)| place.to_string())),
            );
            assert_eq!(
                (&*found.0, &*found.1),
                (lost, exposed),
                "{before} to {after}"
            );
        }
    }
}
