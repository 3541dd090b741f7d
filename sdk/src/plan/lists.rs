//! Finds the recorded element for each element of a list, so that a kept value such as an ID
//! follows its element when others are added, removed or moved.

use std::collections::{BTreeMap, VecDeque};

use pravo_model::Value;
use pravo_model::contract::shape::each;
use pravo_model::schema::Nesting;

use crate::nested::{element_identity, rewrite_fields, without_fields};
use crate::object::Field;

/// The record with its lists in the order of `desired`, and null for each new element.
pub(crate) fn align_with_desired(fields: &[Field], prior: &Value, desired: &Value) -> Value {
    rewrite_fields(fields, prior, desired, &|field, prior, desired| {
        if field.nesting() != Some(Nesting::List) {
            return None;
        }
        let old = field.value_in(prior).as_list()?;
        let new = field.value_in(desired).as_list()?;
        let pairs = counterparts(&field.nested, old, new).into_iter().zip(new);
        Some(Value::List(
            pairs
                .map(|(old, new)| {
                    old.map_or(Value::Null, |old| {
                        align_with_desired(&field.nested, old, new)
                    })
                })
                .collect(),
        ))
    })
}

/// Finds the old element for each new element, in three rounds: by all configured values, by a
/// single value that is unique, and by the required values together. If the elements have an
/// `identity`, it takes the place of the last two rounds.
fn counterparts<'v>(
    fields: &[Field],
    old: &'v [Value],
    new: &'v [Value],
) -> Vec<Option<&'v Value>> {
    let mut pairing = Pairing {
        unused: old.iter().map(Some).collect(),
        new,
        found: vec![None; new.len()],
    };

    // A computed attribute tells elements apart only if all of them configure it.
    let configured: Vec<&Field> = fields
        .iter()
        .filter(|field| {
            !field.attribute.write_only
                && (!field.is_computed_by_provider()
                    || new.iter().all(|element| !field.value_in(element).is_null()))
        })
        .collect();
    pairing.pair_by(|element| Some(configured_values(&configured, element)));

    let identity = element_identity(fields);
    if !identity.is_empty() {
        pairing.pair_by(|element| Some(configured_values(&identity, element)));
        return pairing.found;
    }

    // An edited element is recognised by a value that no other element has, such as its name. A
    // flag or a choice, such as a role, is no such value, and neither is an option next to required
    // attributes.
    let required: Vec<_> = configured
        .iter()
        .copied()
        .filter(|field| field.attribute.required)
        .collect();
    let identifying = if required.is_empty() {
        &configured
    } else {
        &required
    };
    for field in identifying
        .iter()
        .filter(|field| field.allowed.choices.is_empty())
    {
        let old_counts = count_values(field, old);
        let new_counts = count_values(field, new);
        pairing.pair_by(|element| {
            let value = configured_value(field, element);
            let is_distinctive = !matches!(value, Value::Null | Value::Bool(_))
                && field.default.as_ref() != Some(&value);
            let is_unique =
                old_counts.get(&value) == Some(&1) && new_counts.get(&value) == Some(&1);
            (is_distinctive && is_unique).then_some(value)
        });
    }

    // Several required attributes may name an element together.
    if !required.is_empty() {
        pairing.pair_by(|element| Some(configured_values(&required, element)));
    }
    pairing.found
}

/// A field's value in an element, without nested attributes that are computed or write-only.
fn configured_value(field: &Field, element: &Value) -> Value {
    let Some(nesting) = field.nesting() else {
        return field.value_in(element).clone();
    };
    each(nesting, field.value_in(element), |inner| {
        without_fields(&field.nested, inner, |field| {
            field.is_computed_by_provider() || field.attribute.write_only
        })
    })
}

/// The values of several fields in an element, as one key.
fn configured_values(fields: &[&Field], element: &Value) -> Value {
    let values = fields.iter().map(|field| configured_value(field, element));
    Value::List(values.collect())
}

/// How many of the elements have each value of a field.
fn count_values(field: &Field, elements: &[Value]) -> BTreeMap<Value, usize> {
    let mut counts = BTreeMap::new();
    for element in elements {
        *counts.entry(configured_value(field, element)).or_default() += 1;
    }
    counts
}

struct Pairing<'v> {
    /// The old elements, with `None` for those that are already paired.
    unused: Vec<Option<&'v Value>>,
    new: &'v [Value],
    /// The old element for each new one.
    found: Vec<Option<&'v Value>>,
}

impl Pairing<'_> {
    /// Pairs the remaining elements that have the same key, in their order.
    fn pair_by(&mut self, key: impl Fn(&Value) -> Option<Value>) {
        let mut waiting = BTreeMap::<_, VecDeque<_>>::new();
        for old in &mut self.unused {
            if let Some(key) = old.and_then(&key) {
                waiting.entry(key).or_default().push_back(old);
            }
        }
        for (new, found) in self
            .new
            .iter()
            .zip(&mut self.found)
            .filter(|(_, found)| found.is_none())
        {
            *found = key(new).and_then(|key| waiting.get_mut(&key)?.pop_front()?.take());
        }
    }
}
