//! Converts between values and JSON without a schema.

use pravo_model::Value;
use serde_json::Value as Json;

/// The maximum nesting depth. Any JSON that is nested more deeply is converted to null.
const MAX_DEPTH: usize = 256;

/// Converts a value to JSON. An unknown member of a struct is left out, and any other unknown
/// becomes null.
pub fn to_json(value: &Value) -> Json {
    match value {
        Value::Null | Value::Unknown => Json::Null,
        Value::Bool(boolean) => Json::Bool(*boolean),
        Value::Number(number) => number.to_string().parse().map_or(Json::Null, Json::Number),
        Value::String(text) => Json::String(text.clone()),
        Value::List(elements) => elements.iter().map(to_json).collect(),
        Value::Map(entries) => Json::Object(
            entries
                .iter()
                .filter(|(_, value)| !value.is_unknown())
                .map(|(name, value)| (name.to_string(), to_json(value)))
                .collect(),
        ),
    }
}

/// Converts JSON to a value.
pub fn from_json(json: &Json) -> Value {
    from_json_at(json, 0)
}

/// Converts JSON that is nested `depth` levels deep.
fn from_json_at(json: &Json, depth: usize) -> Value {
    match json {
        _ if depth > MAX_DEPTH => Value::Null,
        Json::Null => Value::Null,
        Json::Bool(boolean) => Value::Bool(*boolean),
        Json::Number(number) => number
            .to_string()
            .parse()
            .map_or(Value::Null, Value::Number),
        Json::String(text) => Value::String(text.clone()),
        Json::Array(elements) => Value::List(
            elements
                .iter()
                .map(|element| from_json_at(element, depth + 1))
                .collect(),
        ),
        Json::Object(entries) => Value::Map(
            entries
                .iter()
                .map(|(name, value)| (name.into(), from_json_at(value, depth + 1)))
                .collect(),
        ),
    }
}
