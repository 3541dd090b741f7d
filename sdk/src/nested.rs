//! Walks over objects and the objects nested in them, guided by their [`Field`]s.

use std::collections::BTreeMap;

use pravo_model::contract::shape::each;
use pravo_model::schema::Nesting;
use pravo_model::{Name, Value};

use crate::object::Field;

/// Returns a field's new value, given the field, the object that it belongs to, and the counterpart
/// of that object. `None` keeps the value, and applies the rule to the objects nested in it.
pub(crate) type FieldRule<'a> = &'a dyn Fn(&Field, &Value, &Value) -> Option<Value>;

/// Applies a rule to every field at every depth. Null attributes are left out, as in what the host
/// sends.
///
/// Nested objects are paired with their counterparts in `other` by index, by key, or in sets by
/// their configured attributes.
pub(crate) fn rewrite_fields(
    fields: &[Field],
    object: &Value,
    other: &Value,
    rule: FieldRule<'_>,
) -> Value {
    let Value::Map(entries) = object else {
        return object.clone();
    };
    let mut entries = entries.clone();
    for field in fields {
        let mut replacement = rule(field, object, other);
        if replacement.is_none()
            && let Some(nesting) = field.nesting()
        {
            replacement = Some(rewrite_nested(
                field,
                nesting,
                field.value_in(object),
                field.value_in(other),
                rule,
            ));
        }
        if let Some(value) = replacement {
            entries.insert(Name::new_static(field.name), value);
        }
    }
    entries.retain(|_, value| !value.is_null());
    Value::Map(entries)
}

fn rewrite_nested(
    field: &Field,
    nesting: Nesting,
    value: &Value,
    other: &Value,
    rule: FieldRule<'_>,
) -> Value {
    let for_object =
        |value: &Value, other: &Value| rewrite_fields(&field.nested, value, other, rule);
    let others = other.as_list().unwrap_or_default();
    match (nesting, value) {
        (Nesting::List, Value::List(elements)) => Value::List(
            elements
                .iter()
                .enumerate()
                .map(|(index, element)| {
                    for_object(element, others.get(index).unwrap_or(&Value::Null))
                })
                .collect(),
        ),
        (Nesting::Set, Value::List(elements)) => Value::set(
            elements
                .iter()
                .zip(counterparts(&field.nested, elements, others))
                .map(|(element, other)| for_object(element, other))
                .collect(),
        ),
        (Nesting::Map, Value::Map(entries)) => Value::Map(
            entries
                .iter()
                .map(|(key, element)| (key.clone(), for_object(element, other.attribute(key))))
                .collect(),
        ),
        _ => for_object(value, other),
    }
}

/// The configured attributes that tell the elements of a collection apart, if any are marked.
pub(crate) fn element_identity(fields: &[Field]) -> Vec<&Field> {
    fields
        .iter()
        .filter(|field| field.identifies && !field.is_computed_by_provider())
        .collect()
}

/// For each element of a set, the element of another set with the same configured attributes, or
/// else with the same `identity`; null if there is none.
pub(crate) fn counterparts<'v>(
    fields: &[Field],
    elements: &[Value],
    others: &'v [Value],
) -> Vec<&'v Value> {
    let mut found = vec![&Value::Null; elements.len()];
    if others.is_empty() {
        return found;
    }

    let key = |element: &Value| {
        rewrite_fields(fields, element, &Value::Null, &|field, object, _| {
            if field.is_computed_by_provider() || field.attribute.write_only {
                return Some(Value::Null);
            }
            field.normalized(field.value_in(object))
        })
    };
    let mut unused: BTreeMap<Value, Vec<&Value>> = BTreeMap::new();
    for other in others {
        unused.entry(key(other)).or_default().push(other);
    }

    // The result of an apply has to find its planned element to get its spellings back, although
    // the computed attributes of that element were still unknown.
    let unknown_agrees = any_field(fields, Field::has_spellings);

    // Elements that set more of the optional computed attributes choose first.
    let mut waiting: Vec<_> = elements.iter().zip(&mut found).collect();
    waiting.sort_by_key(|(element, _)| {
        fields
            .iter()
            .filter(|field| field.value_in(element).is_null())
            .count()
    });
    for (element, found) in waiting {
        let agrees = |other: &&Value| {
            let mut computed = fields
                .iter()
                .filter(|field| field.is_computed_by_provider());
            computed.all(|field| {
                let own = field.value_in(element);
                let other = field.value_in(other);
                own.is_null()
                    || other.is_null()
                    || own == other
                    || (unknown_agrees && !other.is_wholly_known())
                    || (field.has_spellings() && field.are_equivalent(own, other))
            })
        };
        if let Some(candidates) = unused.get_mut(&key(element))
            && let Some(index) = candidates.iter().position(agrees)
        {
            *found = candidates.swap_remove(index);
        }
    }

    let identity = element_identity(fields);
    if !identity.is_empty() {
        let key = |element: &Value| -> Vec<Value> {
            let parts = identity.iter().map(|field| field.value_in(element).clone());
            parts.collect()
        };
        let remaining = unused.into_values().flatten();
        let mut edited: BTreeMap<_, _> = remaining.map(|other| (key(other), other)).collect();
        for (element, found) in elements.iter().zip(&mut found) {
            if found.is_null()
                && let Some(other) = edited.remove(&key(element))
            {
                *found = other;
            }
        }
    }
    found
}

/// The object without the selected fields, at every depth.
pub(crate) fn without_fields(
    fields: &[Field],
    object: &Value,
    selected: fn(&Field) -> bool,
) -> Value {
    rewrite_fields(fields, object, &Value::Null, &|field, _, _| {
        selected(field).then_some(Value::Null)
    })
}

/// The object without its null attributes, at every depth. That is the form in which
/// [`rewrite_fields`] returns objects, so the two can be compared.
pub(crate) fn without_nulls(fields: &[Field], object: &Value) -> Value {
    without_fields(fields, object, |_| false)
}

/// A configuration with defaults for the attributes that are not set.
pub(crate) fn with_defaults(fields: &[Field], config: &Value) -> Value {
    rewrite_fields(fields, config, &Value::Null, &|field, object, _| {
        let default = field.default.as_ref()?;
        if !field.value_in(object).is_null() {
            return None;
        }
        Some(match field.nesting() {
            Some(nesting) => each(nesting, default, |inner| {
                with_defaults(&field.nested, inner)
            }),
            None => default.clone(),
        })
    })
}

/// Returns `object` with the values of `earlier` wherever the two mean the same, by a field's type
/// or its `equivalent` function.
pub(crate) fn keep_equivalent_spelling(fields: &[Field], object: Value, earlier: &Value) -> Value {
    if !any_field(fields, Field::has_equivalent_values) {
        return object;
    }
    rewrite_fields(fields, &object, earlier, &|field, object, earlier| {
        let earlier = field.value_in(earlier);
        if field.are_equivalent(field.value_in(object), earlier) {
            Some(earlier.clone())
        } else {
            None
        }
    })
}

/// Whether `selected` holds for any field at any depth.
pub(crate) fn any_field(fields: &[Field], selected: fn(&Field) -> bool) -> bool {
    fields
        .iter()
        .any(|field| selected(field) || any_field(&field.nested, selected))
}
