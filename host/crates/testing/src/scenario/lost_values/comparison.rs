//! Compares an object before and after an update, along its schema.

use std::collections::{BTreeSet, HashSet};

use pravo_model::contract::shape::Shape;
use pravo_model::schema::{Attribute, AttributeKind, Nesting};
use pravo_model::{Name, Path, PathStep, Value};
use serde_json::Value as Json;

use super::elements::{same_computed_element, same_configured_element};

/// What languages have as the empty value of a UUID or a time.
const EMPTY_TEXTS: [&str; 3] = [
    "00000000-0000-0000-0000-000000000000",
    "0001-01-01T00:00:00Z",
    "1970-01-01T00:00:00Z",
];

pub(super) fn is_empty(value: &Value) -> bool {
    value.is_zero()
        || value
            .as_str()
            .is_some_and(|text| EMPTY_TEXTS.contains(&text))
}

/// One part of an object at three points of an update.
#[derive(Clone, Copy)]
pub(super) struct Versions<'v> {
    pub(super) before: &'v Value,
    pub(super) planned: &'v Value,
    pub(super) after: &'v Value,
}

impl Versions<'_> {
    fn member(self, name: &str) -> Self {
        Self {
            before: self.before.attribute(name),
            planned: if self.planned.is_unknown() {
                self.planned
            } else {
                self.planned.attribute(name)
            },
            after: self.after.attribute(name),
        }
    }
}

/// The names under which the service's responses have `0` or `false`. A counter or a flag may well
/// change to that, and then the attribute of that name has lost nothing.
pub(super) struct ReportedZeros(HashSet<String>);

impl ReportedZeros {
    pub(super) fn of(responses: impl IntoIterator<Item = Json>) -> Self {
        let mut names = HashSet::new();
        let mut open: Vec<Json> = responses.into_iter().collect();
        while let Some(json) = open.pop() {
            match json {
                Json::Array(elements) => open.extend(elements),
                Json::Object(members) => {
                    for (name, member) in members {
                        if member.as_bool() == Some(false) || member.as_i64() == Some(0) {
                            names.insert(without_style(&name));
                        }
                        open.push(member);
                    }
                }
                _ => {}
            }
        }
        Self(names)
    }

    fn explains(&self, path: &Path, after: &Value) -> bool {
        let Some(PathStep::Attribute(name)) = path.steps().last() else {
            return false;
        };
        matches!(after, Value::Bool(_) | Value::Number(_)) && self.0.contains(&without_style(name))
    }
}

/// A name as it is in both `snake_case` and `camelCase`.
fn without_style(name: &str) -> String {
    name.replace(['_', '-'], "").to_lowercase()
}

pub(super) struct Comparison<'a> {
    /// The attributes that the service changes on its own.
    pub(super) volatile: &'a [Name],
    pub(super) sensitive: &'a [Path],
    /// The attributes that the code has set before, as names joined by dots.
    pub(super) configured: Option<&'a BTreeSet<String>>,
    pub(super) reported_zeros: &'a ReportedZeros,
}

/// Where a comparison is in an object.
#[derive(Default)]
struct Position {
    path: Path,
    /// The path without indices and keys.
    names: Vec<String>,
}

impl Position {
    fn attribute(&self, name: &Name) -> Self {
        Self {
            path: self.path.then(PathStep::Attribute(name.clone())),
            names: [&self.names[..], &[name.to_string()]].concat(),
        }
    }

    fn element(&self, step: PathStep) -> Self {
        Self {
            path: self.path.then(step),
            names: self.names.clone(),
        }
    }
}

/// A value that has become empty.
struct Emptied<'v> {
    path: Path,
    after: &'v Value,
}

impl Comparison<'_> {
    /// The paths of the computed values that the update has emptied. A path ends at a sensitive
    /// value, whose keys may be secret too.
    pub(super) fn lost_values(&self, shape: Shape<'_>, object: Versions<'_>) -> Vec<Path> {
        let lost = self.in_object(shape, object, &Position::default());
        lost.into_iter()
            .map(|path| {
                let is_above = |mark: &&Path| !mark.steps().is_empty() && mark.contains(&path);
                self.sensitive
                    .iter()
                    .find(is_above)
                    .cloned()
                    .unwrap_or(path)
            })
            .collect()
    }

    fn in_object(&self, shape: Shape<'_>, object: Versions<'_>, at: &Position) -> Vec<Path> {
        let mut lost = Vec::new();
        if object.before.as_map().is_none() || object.after.as_map().is_none() {
            return lost;
        }

        for (name, attribute) in shape.attributes() {
            if at.names.is_empty() && self.volatile.contains(name) {
                continue;
            }
            let member = object.member(name);
            let at = at.attribute(name);
            if self.is_left_to_provider(attribute, member.planned, &at) {
                lost.extend(self.in_computed(attribute, member, at.path));
            } else if let AttributeKind::Nested(nesting, attributes) = &attribute.kind {
                lost.extend(self.in_nested(*nesting, attributes.into(), member, &at));
            }
        }
        for (name, nested) in shape.blocks() {
            let shape = (&nested.block).into();
            let at = at.attribute(name);
            lost.extend(self.in_nested(nested.nesting, shape, object.member(name), &at));
        }
        lost
    }

    /// Whether the update itself has decided an attribute. A value that is known in the plan was
    /// chosen by the code, or on purpose by the provider.
    fn is_left_to_provider(&self, attribute: &Attribute, planned: &Value, at: &Position) -> bool {
        if !attribute.computed {
            return false;
        }
        if !attribute.optional {
            return planned.is_null() || !planned.is_wholly_known();
        }
        let was_configured = self
            .configured
            .is_some_and(|names| names.contains(&at.names.join(".")));
        planned.is_unknown() && !was_configured
    }

    fn in_computed(&self, attribute: &Attribute, value: Versions<'_>, path: Path) -> Vec<Path> {
        let mut emptied = emptied_parts(value.before, value.after, &path);
        if attribute.sensitive {
            return if emptied.is_empty() {
                Vec::new()
            } else {
                vec![path]
            };
        }

        // If the user may set the attribute, the service may only be repeating a zero that the
        // update has sent by mistake.
        if !attribute.optional {
            emptied.retain(|one| !self.reported_zeros.explains(&one.path, one.after));
        }
        emptied.into_iter().map(|one| one.path).collect()
    }

    /// Compares the elements that are there both before and after the update.
    fn in_nested(
        &self,
        nesting: Nesting,
        shape: Shape<'_>,
        nested: Versions<'_>,
        at: &Position,
    ) -> Vec<Path> {
        let mut lost = Vec::new();
        match nesting {
            Nesting::Single | Nesting::Group => return self.in_object(shape, nested, at),
            Nesting::Map => {
                for (key, _) in nested.after.as_map().into_iter().flatten() {
                    let at = at.element(PathStep::Key(key.clone()));
                    lost.extend(self.in_object(shape, nested.member(key), &at));
                }
            }
            Nesting::List | Nesting::Set => {
                let elements = nested.after.as_list().unwrap_or_default();
                for (index, after) in elements.iter().enumerate() {
                    let find = |others| same_configured_element(shape, elements, index, others);
                    let Some(before) = find(nested.before) else {
                        continue;
                    };
                    let element = Versions {
                        before,
                        // If the plan has no such element, no value in it counts as unknown.
                        planned: find(nested.planned).unwrap_or(&Value::Null),
                        after,
                    };
                    let at = at.element(PathStep::Index(index as u64));
                    lost.extend(self.in_object(shape, element, &at));
                }
            }
        }
        lost
    }
}

/// The parts of a wholly computed value that have become empty. A part that is gone does not count.
fn emptied_parts<'v>(before: &Value, after: &'v Value, path: &Path) -> Vec<Emptied<'v>> {
    if is_empty(before) {
        return Vec::new();
    }
    if is_empty(after) {
        let path = path.clone();
        return vec![Emptied { path, after }];
    }

    let mut emptied = Vec::new();
    for (name, member) in after.as_map().into_iter().flatten() {
        let path = path.then(PathStep::Attribute(name.clone()));
        emptied.extend(emptied_parts(before.attribute(name), member, &path));
    }
    let elements = after.as_list().unwrap_or_default();
    for (index, element) in elements.iter().enumerate() {
        if let Some(earlier) = same_computed_element(elements, element, before) {
            let path = path.then(PathStep::Index(index as u64));
            emptied.extend(emptied_parts(earlier, element, &path));
        }
    }
    emptied
}
