//! Converts attribute values to and from the plain JSON that web services use.

mod collections;
mod documents;

use std::panic::Location;

use pravo_model::codec::MAX_DEPTH;
use pravo_model::json::plain;
use pravo_model::{Number, PathStep, Value};

use crate::attribute::{AttributeValue, Mismatch};

/// Conversions to and from JSON, for [`Value`], [`crate::Attr`], nested structs and every other
/// attribute type.
///
/// ```
/// use pravo_sdk::serde_json::json;
/// use pravo_sdk::{Attr, Json};
///
/// let ports = Attr::<Vec<i64>>::from_json(&json!([80, 443]))?;
/// assert_eq!(ports.to_json()?, json!([80, 443]));
/// assert!(Attr::<i64>::Unknown.to_json().is_err());
/// # Ok::<(), pravo_sdk::Mismatch>(())
/// ```
pub trait Json: Sized {
    /// The value as JSON. Unset attributes of a struct are left out, and a fraction that serde_json
    /// cannot hold is rounded to an `f64`.
    ///
    /// # Errors
    /// Fails if any part of the value is unknown, or is an integer that would have to be rounded.
    fn to_json(&self) -> Result<serde_json::Value, Mismatch>;

    /// Reads JSON. A struct ignores members that it has no field for. A collection that is missing
    /// or null is empty, because many services leave out empty ones.
    ///
    /// # Errors
    /// Fails if the JSON does not match the type or is nested too deeply.
    #[track_caller]
    fn from_json(json: &serde_json::Value) -> Result<Self, Mismatch>;
}

impl<T: AttributeValue> Json for T {
    fn to_json(&self) -> Result<serde_json::Value, Mismatch> {
        encode(documents::embed::<T>(self.to_value()))
    }

    fn from_json(json: &serde_json::Value) -> Result<Self, Mismatch> {
        let caller = Location::caller();
        let explained = |mismatch| about_the_json(mismatch, caller);

        let decoded = documents::quote::<T>(decode(json, 0).map_err(explained)?);
        // Filling in collections needs the type's fields, so it is tried only where it can help.
        T::from_value(&decoded)
            .or_else(|_| T::from_value(&collections::fill_missing::<T>(&decoded)))
            .map_err(explained)
    }
}

/// Moves the path of an error into its text. The path leads through the JSON, so pravo would point
/// at the wrong attribute, and blame the user for what the service has sent.
fn about_the_json(mismatch: Mismatch, caller: &Location<'_>) -> Mismatch {
    let Mismatch { path, problem, .. } = mismatch;
    let part = if path.steps().is_empty() {
        String::new()
    } else {
        format!("{path} in ")
    };
    Mismatch::wrong(format!(
        "the provider cannot use {part}the JSON that it has read at {}:{}: {problem}",
        caller.file(),
        caller.line()
    ))
}

fn encode_number(number: &Number) -> Result<serde_json::Number, Mismatch> {
    if let Some(exact) = plain::exact_number(number) {
        return Ok(exact);
    }

    // An integer may be an ID, which must not change.
    match serde_json::Number::from_f64(number.to_f64()) {
        Some(rounded) if !number.is_integer() => Ok(rounded),
        _ => Err(wrong(
            "the number is too large for serde_json, unless the provider turns on its feature \
             arbitrary_precision",
        )),
    }
}

fn encode(value: Value) -> Result<serde_json::Value, Mismatch> {
    let inner = |value, step| encode(value).map_err(|error| error.below(step));
    match value {
        Value::Unknown => Err(Mismatch {
            unknown: true,
            ..Mismatch::wrong("the value is not known yet")
        }),
        Value::Null => Ok(serde_json::Value::Null),
        Value::Bool(truth) => Ok(truth.into()),
        Value::Number(number) => encode_number(&number).map(serde_json::Value::Number),
        Value::String(text) => Ok(text.into()),
        Value::List(elements) => elements
            .into_iter()
            .zip(0..)
            .map(|(element, index)| inner(element, PathStep::Index(index)))
            .collect(),
        Value::Map(entries) => entries
            .into_iter()
            .map(|(key, entry)| Ok((key.to_string(), inner(entry, PathStep::Key(key))?)))
            .collect(),
    }
}

fn decode(json: &serde_json::Value, depth: usize) -> Result<Value, Mismatch> {
    if depth > MAX_DEPTH {
        return Err(wrong(format!(
            "the value is nested more than {MAX_DEPTH} levels deep"
        )));
    }

    let inner = |json, step| decode(json, depth + 1).map_err(|error| error.below(step));
    Ok(match json {
        serde_json::Value::Null => Value::Null,
        serde_json::Value::Bool(truth) => Value::Bool(*truth),
        serde_json::Value::Number(number) => {
            Value::Number(number.to_string().parse().map_err(wrong)?)
        }
        serde_json::Value::String(text) => Value::string(text),
        serde_json::Value::Array(elements) => Value::List(
            elements
                .iter()
                .zip(0..)
                .map(|(element, index)| inner(element, PathStep::Index(index)))
                .collect::<Result<_, _>>()?,
        ),
        serde_json::Value::Object(members) => {
            let entries = members
                .iter()
                .map(|(key, member)| Ok((key.into(), inner(member, PathStep::Key(key.into()))?)));
            Value::Map(entries.collect::<Result<_, Mismatch>>()?)
        }
    })
}

fn wrong(error: impl ToString) -> Mismatch {
    Mismatch::wrong(error.to_string())
}
