//! Carries the record's computed values into an update, and into the result of an operation.

use pravo_model::schema::Nesting;
use pravo_model::{Name, Value};

use crate::nested::{counterparts, rewrite_fields};
use crate::object::Field;
use crate::plan::lists::align_with_desired;

/// Decides whether a computed field, which has this value, gets the record's value instead.
type TakesRecorded = fn(&Field, &Value) -> bool;

/// The plan that `update` gets. A field that cannot be unknown has the record's value, so that the
/// provider neither sends an empty value to the service nor returns one.
pub(crate) fn fill_plan(fields: &[Field], planned: &Value, record: &Value) -> Value {
    fill(fields, planned, record, |field, value| {
        value.is_unknown() && !field.holds_unknown
    })
}

/// The result of a read or an update. What the provider has left unknown keeps the record's value,
/// and so does a secret that the service no longer shows.
pub(crate) fn fill_result(fields: &[Field], result: &Value, record: &Value) -> Value {
    fill(fields, result, record, |field, value| {
        // In a field that cannot be unknown, it stands for a value such as NaN, which is an error.
        let is_left_alone = value.is_unknown() && field.holds_unknown;
        is_left_alone || (field.is_issued_once && (value.is_zero() || field.is_unset(value)))
    })
}

fn fill(fields: &[Field], object: &Value, record: &Value, takes: TakesRecorded) -> Value {
    let aligned = align_with_desired(fields, record, &without_gaps(fields, object, takes));
    fill_object(fields, object, &aligned, takes)
}

/// Leaves out the values that are unknown or about to be filled in, which would keep an element
/// from matching its record.
fn without_gaps(fields: &[Field], object: &Value, takes: TakesRecorded) -> Value {
    rewrite_fields(fields, object, &Value::Null, &|field, object, _| {
        let value = field.value_in(object);
        let is_gap = value.is_unknown() || (field.is_computed_by_provider() && takes(field, value));
        is_gap.then_some(Value::Null)
    })
}

/// `recorded` is null for a new element of a collection, which inherits nothing.
fn fill_object(fields: &[Field], object: &Value, recorded: &Value, takes: TakesRecorded) -> Value {
    let (Value::Map(attributes), Value::Map(_)) = (object, recorded) else {
        return object.clone();
    };

    let mut attributes = attributes.clone();
    for field in fields {
        let value = field.value_in(object);
        let filled = if field.is_computed_by_provider() && takes(field, value) {
            field.value_in(recorded).clone()
        } else if field.nesting().is_some() {
            fill_nested(field, value, field.value_in(recorded), takes)
        } else {
            continue;
        };
        attributes.insert(Name::new_static(field.name), filled);
    }
    attributes.retain(|_, value| !value.is_null());
    Value::Map(attributes)
}

fn fill_nested(field: &Field, value: &Value, recorded: &Value, takes: TakesRecorded) -> Value {
    let fill_element =
        |element: &Value, recorded: &Value| fill_object(&field.nested, element, recorded, takes);
    let recorded_elements = recorded.as_list().unwrap_or_default();

    match (field.nesting(), value) {
        (Some(Nesting::List), Value::List(elements)) => {
            let filled = elements.iter().enumerate().map(|(index, element)| {
                fill_element(
                    element,
                    recorded_elements.get(index).unwrap_or(&Value::Null),
                )
            });
            Value::List(filled.collect())
        }
        (Some(Nesting::Set), Value::List(elements)) => {
            let comparable: Vec<Value> = elements
                .iter()
                .map(|element| without_gaps(&field.nested, element, takes))
                .collect();
            let matched = counterparts(&field.nested, &comparable, recorded_elements);
            let filled = elements
                .iter()
                .zip(matched)
                .map(|(element, recorded)| fill_element(element, recorded));
            Value::set(filled.collect())
        }
        (Some(Nesting::Map), Value::Map(entries)) => {
            let filled = entries.iter().map(|(key, element)| {
                (key.clone(), fill_element(element, recorded.attribute(key)))
            });
            Value::Map(filled.collect())
        }
        _ => fill_element(value, recorded),
    }
}
