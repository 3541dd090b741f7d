//! Encodes and decodes the values in requests and responses.

use pravo_model::codec::{Limits, normalized};
use pravo_model::normal::{as_sent, element_type, entry_type, normalize};
use pravo_model::schema::{Block, with_blocks};
use pravo_model::{Type, Value, json, msgpack};
use serde_json::Value as Json;

use crate::error::{Error, Result};
use crate::proto::DynamicValue;
use crate::rpc::MAX_MESSAGE;

/// A value as a field of a request.
pub(crate) fn encode(value: &Value, kind: &Type) -> Result<Option<DynamicValue>> {
    let encoded = normalize(value, kind)
        .and_then(|normal| msgpack::encode(&normal, kind).map_err(|error| error.to_string()));
    let msgpack = encoded
        .map_err(|problem| Error::unavailable(format!("cannot accept this value: {problem}")))?;
    Ok(Some(DynamicValue {
        msgpack,
        json: Vec::new(),
    }))
}

/// Encodes a configuration, which may omit unset attributes.
pub(crate) fn encode_body(config: &Value, block: &Block) -> Result<Option<DynamicValue>> {
    encode(&with_blocks(config, block), &block.value_type())
}

/// Decodes a value in a response. Where it means the same as one of the `sent` values, it takes
/// that value's spelling.
pub(crate) fn decode(
    encoded: Option<&DynamicValue>,
    kind: &Type,
    sent: &[&Value],
) -> Result<Value> {
    let limits = Limits {
        bytes: MAX_MESSAGE,
        ..Limits::default()
    };
    let invalid = |problem: String| {
        Error::invalid(format!(
            "answered with a value that cannot be decoded: {problem}"
        ))
    };
    let decoded = match encoded.unwrap_or(&DynamicValue::default()) {
        DynamicValue { msgpack, .. } if !msgpack.is_empty() => {
            msgpack::decode_lossy(msgpack, kind, limits)
        }
        // In JSON, only the length limits the number of values.
        DynamicValue { json, .. } if json.len() > Limits::default().bytes => {
            return Err(invalid(format!(
                "{} bytes of JSON exceed the limit",
                json.len()
            )));
        }
        DynamicValue { json, .. } if !json.is_empty() => json::decode_bytes(json, kind),
        DynamicValue { .. } => {
            return Err(Error::invalid("answered with neither a value nor an error"));
        }
    };
    decoded
        .map_err(|error| error.to_string())
        .and_then(|value| as_sent(value, kind, sent))
        .map_err(invalid)
}

/// Removes the attributes that a type no longer has from a stored object. Providers drop attributes
/// without a new schema version.
pub(crate) fn prune(stored: &mut Json, kind: &Type) {
    match stored {
        Json::Array(elements) => elements
            .iter_mut()
            .enumerate()
            .for_each(|(index, element)| prune(element, element_type(kind, index))),
        Json::Object(entries) => {
            if let Type::Object(attributes) = kind {
                entries.retain(|name, _| attributes.contains_key(name.as_str()));
            }
            entries
                .iter_mut()
                .for_each(|(key, value)| prune(value, entry_type(kind, key)));
        }
        _ => {}
    }
}

/// A stored object with its strings in Unicode normal form.
pub(crate) fn normalize_json(stored: Json) -> Json {
    match stored {
        Json::String(text) => normalized(&text).into(),
        Json::Array(elements) => elements.into_iter().map(normalize_json).collect(),
        Json::Object(entries) => entries
            .into_iter()
            .map(|(key, value)| (normalized(&key).into_owned(), normalize_json(value)))
            .collect(),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_that_are_not_utf8_are_replaced_one_by_one() {
        let encoded = DynamicValue {
            msgpack: b"\xa4a\xe2\x82b".to_vec(),
            json: Vec::new(),
        };
        assert_eq!(
            decode(Some(&encoded), &Type::String, &[]).ok(),
            Some("a\u{fffd}\u{fffd}b".into())
        );
    }

    #[test]
    fn pruning_keeps_digits_and_dynamic_values() {
        let kind = json::decode_type_bytes(
            br#"["object",{"any":"dynamic","list":["list",["object",{"n":"number"}]]}]"#,
        )
        .unwrap();
        let mut stored = serde_json::from_str(
            r#"{"any":{"value":1},"gone":1,"list":[{"gone":1,"n":0.10000000000000000001}]}"#,
        )
        .unwrap();
        prune(&mut stored, &kind);
        assert_eq!(
            stored.to_string(),
            r#"{"any":{"value":1},"list":[{"n":0.10000000000000000001}]}"#
        );
    }
}
