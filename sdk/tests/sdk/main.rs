//! Tests that use the SDK as a provider author would.

mod allowed_values;
mod common_crates;
mod common_types;
mod defaults;
mod examples;
mod harness;
mod imports;
mod json_text;
mod lookups;
mod planning;
mod replacements;
mod services;
mod tcp;
mod timeouts;
mod updates;
mod values;

/// A value written as JSON, with `"?"` for an unknown.
#[macro_export]
macro_rules! value {
    ($($json:tt)+) => {
        $crate::with_unknowns(pravo_sdk::Json::from_json(&serde_json::json!($($json)+)).unwrap())
    };
}

use pravo_sdk::{Result, Value};

fn with_unknowns(value: Value) -> Value {
    match value {
        Value::String(text) if text == "?" => Value::Unknown,
        Value::List(elements) => Value::List(elements.into_iter().map(with_unknowns).collect()),
        Value::Map(entries) => Value::object(
            entries
                .into_iter()
                .map(|(key, value)| (key, with_unknowns(value))),
        ),
        value => value,
    }
}

#[track_caller]
fn assert_fails<T: std::fmt::Debug>(result: Result<T>, expected: &str) {
    let errors: Vec<_> = result
        .unwrap_err()
        .0
        .iter()
        .map(|error| format!("{}: {}: {}", error.path, error.summary, error.detail))
        .collect();
    assert!(
        errors.iter().any(|error| error.contains(expected)),
        "{errors:?}"
    );
}
