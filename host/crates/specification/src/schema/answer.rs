//! Translates a provider's value to what CUE reads: singleton blocks become structs, and a path
//! into a set finds its element.

use pravo_model::{Path, PathStep, Value};

use super::path::Level;

/// Several elements of a set match the configured one equally well, but differ in the value that is
/// read.
#[derive(Debug)]
pub(crate) struct Ambiguous;

/// Converts each singleton block to a struct, or to null if it is absent.
pub(crate) fn unwrap_singletons(level: Level<'_>, value: Value) -> Value {
    match (level, value) {
        (Level::Type(_), value) => value,
        (Level::Singleton(..), Value::List(elements)) => unwrap_singletons(
            level.element(0),
            elements.into_iter().next().unwrap_or_default(),
        ),
        (_, Value::List(elements)) => Value::List(
            elements
                .into_iter()
                .map(|element| unwrap_singletons(level.element(0), element))
                .collect(),
        ),
        (_, Value::Map(entries)) => {
            let members = entries.into_iter().map(|(name, value)| {
                let value = unwrap_singletons(level.field(&name), value);
                (name, value)
            });
            Value::Map(members.collect())
        }
        (_, value) => value,
    }
}

/// Selects the part of `value` at a path. An index into a set refers to the order in `configured`,
/// the specification's version of `value`.
pub(crate) fn select(
    level: Level<'_>,
    value: &Value,
    configured: &Value,
    path: &[PathStep],
) -> Result<Value, Ambiguous> {
    let Some((step, rest)) = path.split_first() else {
        return Ok(value.clone());
    };
    let inner = level.step(step);
    let configured = configured
        .get(&Path(vec![step.clone()]))
        .unwrap_or(&Value::Null);
    match (value, step) {
        (Value::Unknown, _) => Ok(Value::Unknown),
        (_, PathStep::Attribute(name)) => select(inner, value.attribute(name), configured, rest),
        (Value::List(elements), PathStep::Index(_)) if level.is_set() => {
            select_in_set(inner, elements, configured, rest)
        }
        (Value::List(elements), PathStep::Index(index)) => select(
            inner,
            elements.get(*index as usize).unwrap_or(&Value::Null),
            configured,
            rest,
        ),
        _ => Ok(Value::Null),
    }
}

/// Finds the element of a set that is closest to the `configured` element, and selects the part at
/// `rest` in that element. `inner` is the schema of the elements.
///
/// A provider may reorder a set, so an index cannot be used. The result is null for an empty set.
/// It is unknown if the configured element is not wholly known, or if the closest elements disagree
/// while a part of the set is unknown.
fn select_in_set(
    inner: Level<'_>,
    elements: &[Value],
    configured: &Value,
    rest: &[PathStep],
) -> Result<Value, Ambiguous> {
    if !configured.is_wholly_known() {
        return Ok(Value::Unknown);
    }

    let distances: Vec<Distance> = elements
        .iter()
        .map(|element| distance(inner, configured, element))
        .collect();
    let least = distances.iter().min();
    let nearest = elements
        .iter()
        .zip(&distances)
        .filter(|(_, distance)| Some(*distance) == least);

    // Elements that are equally close are fine, as long as they agree in the part that is read.
    let mut found = nearest
        .map(|(element, _)| select(inner, element, configured, rest))
        .collect::<Result<Vec<_>, _>>()?;
    found.dedup();
    match found.len() {
        0 | 1 => Ok(found.pop().unwrap_or_default()),
        _ if elements.iter().all(Value::is_wholly_known) => Err(Ambiguous),
        _ => Ok(Value::Unknown),
    }
}

/// How much a value differs from a configuration. Equality is not enough, because old SDKs
/// normalise values and fill in defaults.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Distance {
    /// Configured values that differ.
    changed: usize,
    /// Values that are neither configured nor computed.
    added: usize,
}

impl std::iter::Sum for Distance {
    fn sum<I: Iterator<Item = Self>>(parts: I) -> Self {
        parts.fold(Self::default(), |sum, part| Self {
            changed: sum.changed + part.changed,
            added: sum.added + part.added,
        })
    }
}

/// Measures how much `value` differs from what is `configured`. Each configured element of a set is
/// compared with the closest actual element.
fn distance(level: Level<'_>, configured: &Value, value: &Value) -> Distance {
    let changed = |changed| Distance { changed, added: 0 };

    match (configured, value) {
        (Value::Null, value) => Distance {
            changed: 0,
            added: usize::from(!value.is_zero()),
        },
        (Value::Map(fields), Value::Map(entries)) => {
            let is_computed = |name: &str| {
                level
                    .attribute(name)
                    .is_some_and(|attribute| attribute.computed)
            };
            let unset = entries
                .iter()
                .filter(|(name, _)| !is_computed(name) && !fields.contains_key(name.as_str()));
            let set = fields.iter().map(|(name, configured)| {
                distance(level.field(name), configured, value.attribute(name))
            });
            set.chain(unset.map(|(_, value)| distance(level, &Value::Null, value)))
                .sum()
        }
        (Value::List(written), Value::List(elements)) => {
            let each = written
                .iter()
                .enumerate()
                .filter_map(|(index, configured)| {
                    let candidates = if level.is_set() {
                        elements.as_slice()
                    } else {
                        elements.get(index..=index)?
                    };
                    candidates
                        .iter()
                        .map(|element| distance(level.element(index), configured, element))
                        .min()
                });
            each.chain([changed(written.len().abs_diff(elements.len()))])
                .sum()
        }
        (configured, value) => changed(usize::from(configured != value)),
    }
}
