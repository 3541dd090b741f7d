//! Restores numbers such as `1/3`, which lose digits when they pass through an `f64` field.

use std::collections::BTreeMap;

use pravo_model::Value;

use crate::attribute::AttributeValue as _;

/// `result` with the exact numbers of `expected` in place of their rounded forms.
pub(crate) fn restore_exact_numbers(mut result: Value, expected: &Value) -> Value {
    let mut exact = BTreeMap::new();
    collect_exact_numbers(expected, &mut exact);
    exact.retain(|rounded, number| rounded != *number);
    if !exact.is_empty() {
        result = replace_numbers(&result, &exact);
    }
    result
}

/// Maps the rounded form of each number in `value` to that number. If several numbers have the same
/// rounded form, one that needs no rounding takes precedence.
fn collect_exact_numbers<'v>(value: &'v Value, exact: &mut BTreeMap<Value, &'v Value>) {
    match value {
        Value::List(elements) => elements
            .iter()
            .for_each(|inner| collect_exact_numbers(inner, exact)),
        Value::Map(entries) => entries
            .iter()
            .for_each(|(_, inner)| collect_exact_numbers(inner, exact)),
        Value::Number(number) => {
            let rounded = if number.as_i64().is_some() {
                value.clone()
            } else {
                number.to_f64().to_value()
            };
            if rounded == *value || !exact.contains_key(&rounded) {
                exact.insert(rounded, value);
            }
        }
        _ => {}
    }
}

fn replace_numbers(value: &Value, exact: &BTreeMap<Value, &Value>) -> Value {
    match value {
        Value::List(elements) => Value::List(
            elements
                .iter()
                .map(|inner| replace_numbers(inner, exact))
                .collect(),
        ),
        Value::Map(entries) => Value::Map(
            entries
                .iter()
                .map(|(key, inner)| (key.clone(), replace_numbers(inner, exact)))
                .collect(),
        ),
        Value::Number(_) => exact.get(value).copied().unwrap_or(value).clone(),
        _ => value.clone(),
    }
}
