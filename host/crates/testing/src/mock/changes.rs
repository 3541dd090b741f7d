//! Finds the differences between an object and its configuration, and decides which of them force a
//! replacement.

use std::collections::BTreeSet;

use pravo_model::contract::shape::Shape;
use pravo_model::schema::Nesting;
use pravo_model::{Name, Path, PathStep, Type, Value};

use super::object::{SchemaMember, join, members};

/// In `updates`, every attribute that nothing else names.
pub(super) const ALL_OTHERS: &str = "*";

/// One difference between an object and its configuration.
pub(super) struct AttributeChange {
    pub(super) path: Path,
    /// The attribute of the schema that it is in, as names joined by dots.
    pub(super) attribute: String,
    /// `attribute`, followed by the keys that lead to the difference.
    pub(super) name: String,
}

impl AttributeChange {
    fn below(&self, step: PathStep) -> Self {
        Self {
            path: self.path.then(step),
            attribute: self.attribute.clone(),
            name: self.name.clone(),
        }
    }

    fn member(&self, name: &Name) -> Self {
        let joined = join(&self.attribute, name);
        Self {
            path: self.path.then(PathStep::Attribute(name.clone())),
            attribute: joined.clone(),
            name: joined,
        }
    }

    fn root() -> Self {
        Self {
            path: Path::root(),
            attribute: String::new(),
            name: String::new(),
        }
    }
}

/// Lists the differences between the `prior` object and `config`. A computed attribute that is not
/// configured never differs.
pub(super) fn between(shape: Shape<'_>, prior: &Value, config: &Value) -> Vec<AttributeChange> {
    let mut found = Vec::new();
    diff_object(shape, prior, config, &AttributeChange::root(), &mut found);
    found
}

/// Adds the differences between two objects to `found`. `at` is the position of the objects.
fn diff_object(
    shape: Shape<'_>,
    prior: &Value,
    config: &Value,
    at: &AttributeChange,
    found: &mut Vec<AttributeChange>,
) {
    for (name, member) in members(shape) {
        let prior = prior.attribute(name);
        let config = config.attribute(name);
        match (member, member.nested()) {
            _ if prior == config => {}
            (SchemaMember::Attribute(attribute), _) if attribute.computed && config.is_null() => {}
            (SchemaMember::Attribute(attribute), None)
                if !matches!(attribute.value_type(), Type::Set(_)) =>
            {
                diff_value(prior, config, at.member(name), found)
            }
            (_, Some((nesting, inner))) if !config.is_unknown() => {
                diff_nested(nesting, inner, prior, config, at.member(name), found)
            }
            _ => found.push(at.member(name)),
        }
    }
}

/// Adds the differences between two collections of nested objects to `found`. `at` is the position
/// of the collection.
///
/// List elements are paired by index and map entries by key, with null for a missing side. In a
/// set, the elements without a counterpart are paired in order. The binary search relies on sets
/// being sorted.
fn diff_nested(
    nesting: Nesting,
    shape: Shape<'_>,
    prior: &Value,
    config: &Value,
    at: AttributeChange,
    found: &mut Vec<AttributeChange>,
) {
    let old = prior.as_list().unwrap_or_default();
    let new = config.as_list().unwrap_or_default();

    // Pair each old element with the new element that takes its place.
    let pairs: Vec<(Option<PathStep>, &Value, &Value)> = match nesting {
        Nesting::Single | Nesting::Group => vec![(None, prior, config)],
        Nesting::Map => keys(prior, config)
            .map(|key| {
                (
                    Some(PathStep::Key(key.clone())),
                    prior.attribute(key),
                    config.attribute(key),
                )
            })
            .collect(),
        Nesting::List => (0..)
            .zip(padded(old.iter(), new.iter()))
            .map(|(index, (old, new))| (Some(PathStep::Index(index)), old, new))
            .collect(),
        Nesting::Set => {
            let is_same = |old: &Value, new: &Value| {
                old == new || !new.is_unknown() && between(shape, old, new).is_empty()
            };
            let removed = old.iter().filter(|old| {
                new.binary_search(old).is_err() && !new.iter().any(|new| is_same(old, new))
            });
            let added = new.iter().filter(|new| {
                old.binary_search(new).is_err() && !old.iter().any(|old| is_same(old, new))
            });
            padded(removed, added)
                .map(|(old, new)| (Some(PathStep::Element(String::new())), old, new))
                .collect()
        }
    };

    // If elements were added or removed but no attribute differs, the collection itself is the
    // difference.
    let before = found.len();
    let mut is_reshaped = old.len() != new.len() || prior.is_null() != config.is_null();
    for (step, old, new) in pairs {
        is_reshaped |= old.is_null() != new.is_null();
        let element = step.map(|step| at.below(step));
        match (new, element) {
            (Value::Unknown, Some(element)) => found.push(element),
            (_, element) => diff_object(shape, old, new, element.as_ref().unwrap_or(&at), found),
        }
    }
    if is_reshaped && found.len() == before {
        found.push(at);
    }
}

/// Adds the differences between two unequal values to `found`: the entries that differ if both are
/// maps, and otherwise the value as a whole.
fn diff_value(
    prior: &Value,
    config: &Value,
    at: AttributeChange,
    found: &mut Vec<AttributeChange>,
) {
    let before = found.len();
    if let (Value::Map(_) | Value::Null, Value::Map(_) | Value::Null) = (prior, config) {
        for key in keys(prior, config).filter(|key| prior.attribute(key) != config.attribute(key)) {
            let entry = AttributeChange {
                name: join(&at.name, key),
                ..at.below(PathStep::Key(key.clone()))
            };
            diff_value(prior.attribute(key), config.attribute(key), entry, found);
        }
    }
    if found.len() == before {
        found.push(at);
    }
}

fn keys<'v>(one: &'v Value, other: &'v Value) -> impl Iterator<Item = &'v Name> {
    [one, other]
        .into_iter()
        .filter_map(Value::as_map)
        .flat_map(|entries| entries.keys())
        .collect::<BTreeSet<_>>()
        .into_iter()
}

/// Pairs elements in order. The shorter side is continued with nulls.
fn padded<'v>(
    mut old: impl Iterator<Item = &'v Value>,
    mut new: impl Iterator<Item = &'v Value>,
) -> impl Iterator<Item = (&'v Value, &'v Value)> {
    std::iter::from_fn(move || match (old.next(), new.next()) {
        (None, None) => None,
        (old, new) => Some((old.unwrap_or(&Value::Null), new.unwrap_or(&Value::Null))),
    })
}

/// What is known about the effect of changes, as names joined by dots. A name covers everything
/// below it.
#[derive(Default)]
pub(super) struct ReplacementRules {
    pub(super) replaces: Vec<String>,
    pub(super) updates: Vec<String>,
}

/// Whether the dotted name `inner` is `outer`, or lies below `outer`.
fn covers(outer: &str, inner: &str) -> bool {
    inner
        .strip_prefix(outer)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

impl ReplacementRules {
    /// Whether a change to the attribute `name` forces a replacement, if that is known. The longest
    /// rule that covers the name decides.
    ///
    /// `replaces` wins a tie, and `*` in `updates` applies only if no other rule does. `None` makes
    /// the change uncertain.
    pub(super) fn replaces(&self, name: &str) -> Option<bool> {
        // A change is only reported as a whole if its parts cannot be compared, so any of them may
        // differ.
        if self.replaces.iter().any(|rule| covers(name, rule)) {
            return Some(true);
        }
        let longest = |rules: &[String]| {
            rules
                .iter()
                .filter(|rule| covers(rule, name))
                .map(String::len)
                .max()
        };
        match (longest(&self.replaces), longest(&self.updates)) {
            (None, None) => self
                .updates
                .iter()
                .any(|rule| rule == ALL_OTHERS)
                .then_some(false),
            (replaces, updates) => Some(replaces >= updates),
        }
    }
}
