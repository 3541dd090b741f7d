//! Serialises values for plan files, which are the only stored form that can contain unknowns.

use std::collections::BTreeMap;

use pravo_model::{Entries, Value};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

#[derive(Serialize)]
enum BorrowedValue<'v> {
    Null,
    Unknown,
    Bool(bool),
    Number(String),
    String(&'v str),
    #[serde(serialize_with = "serialize_list")]
    List(&'v [Value]),
    #[serde(serialize_with = "serialize_map")]
    Map(&'v Entries),
}

fn serialize_list<S: Serializer>(elements: &[Value], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(elements.iter().map(BorrowedValue::from))
}

fn serialize_map<S: Serializer>(entries: &Entries, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(
        entries
            .iter()
            .map(|(key, value)| (key.as_str(), BorrowedValue::from(value))),
    )
}

#[derive(Deserialize)]
enum OwnedValue {
    Null,
    Unknown,
    Bool(bool),
    Number(String),
    String(String),
    List(Vec<OwnedValue>),
    Map(BTreeMap<String, OwnedValue>),
}

impl<'v> From<&'v Value> for BorrowedValue<'v> {
    fn from(value: &'v Value) -> Self {
        match value {
            Value::Null => Self::Null,
            Value::Unknown => Self::Unknown,
            Value::Bool(truth) => Self::Bool(*truth),
            Value::Number(number) => Self::Number(number.to_string()),
            Value::String(text) => Self::String(text),
            Value::List(elements) => Self::List(elements),
            Value::Map(entries) => Self::Map(entries),
        }
    }
}

/// Converts a deserialised value back. Fails if a number cannot be parsed.
fn restore(read: OwnedValue) -> Result<Value, pravo_model::number::NumberError> {
    Ok(match read {
        OwnedValue::Null => Value::Null,
        OwnedValue::Unknown => Value::Unknown,
        OwnedValue::Bool(truth) => Value::Bool(truth),
        OwnedValue::Number(text) => Value::Number(text.parse()?),
        OwnedValue::String(text) => Value::String(text),
        OwnedValue::List(elements) => Value::List(
            elements
                .into_iter()
                .map(restore)
                .collect::<Result<_, _>>()?,
        ),
        OwnedValue::Map(entries) => Value::Map(
            entries
                .into_iter()
                .map(|(key, value)| Ok((key.into(), restore(value)?)))
                .collect::<Result<_, _>>()?,
        ),
    })
}

pub(crate) fn serialize<S: Serializer>(value: &Value, serializer: S) -> Result<S::Ok, S::Error> {
    BorrowedValue::from(value).serialize(serializer)
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Value, D::Error> {
    restore(OwnedValue::deserialize(deserializer)?).map_err(serde::de::Error::custom)
}
