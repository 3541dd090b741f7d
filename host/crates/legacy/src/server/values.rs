//! Decodes the values of a request, and encodes those of its response.
//!
//! A `Value` does not distinguish a list from a tuple or a set, nor a map from an object. Terraform
//! does, and rejects a plan in which a dynamic attribute has another type than in the
//! configuration. So a dynamic value that comes back unchanged is sent as the bytes in which it
//! arrived.

use std::collections::BTreeMap;

use pravo_model::codec::Limits;
use pravo_model::normal::{element_type, entry_type};
use pravo_model::schema::{Block, mentions_dynamic};
use pravo_model::{Name, Type, Value, json, msgpack};
use pravo_secrets::schema_paths::sensitive_paths;
use rmp::{decode as read, encode as write};
use serde::de::IgnoredAny;
use serde_json::Value as Json;

use super::diagnostics::{CallReport, Outcome};
use crate::proto::DynamicValue;
use crate::{dynamic, wire};

/// The names of the attributes that lead to a value, without keys and indexes.
type Position = Vec<Name>;

/// Converts the values of one call, which all have one type.
pub(super) struct ValueCodec<'a> {
    kind: &'a Type,
    /// Says which of their parts are sensitive.
    block: Option<&'a Block>,
    /// The encoded form of each dynamic value that has arrived. The first one wins.
    arrived: BTreeMap<(Position, Value), Vec<u8>>,
}

impl<'a> ValueCodec<'a> {
    pub(super) fn new(kind: &'a Type) -> Self {
        Self {
            kind,
            block: None,
            arrived: BTreeMap::new(),
        }
    }

    /// For objects of a schema. The sensitive parts of all that pass through are hidden from then
    /// on.
    pub(super) fn of_block(kind: &'a Type, block: &'a Block) -> Self {
        Self {
            block: Some(block),
            ..Self::new(kind)
        }
    }

    fn hide_secrets(&self, value: &Value, report: &mut CallReport) {
        if let Some(block) = self.block {
            report.hide(value, &sensitive_paths(block.into(), value), block);
        }
    }

    /// Hides the secrets of `stored`, an object as JSON, from the diagnostics. Does nothing if the
    /// object needs an upgrade to fit the schema.
    pub(super) fn hide_stored(&self, stored: &[u8], report: &mut CallReport) {
        let encoded = DynamicValue {
            json: stored.to_vec(),
            msgpack: Vec::new(),
        };
        if let Ok(value) = wire::decode(Some(&encoded), self.kind, &[]) {
            self.hide_secrets(&value, report);
            report.accepted_strings.accept(&value);
        }
    }

    /// Decodes a value of a request, remembers its dynamic values, and hides its secrets. A value
    /// that the client has left out is null.
    pub(super) fn decode(
        &mut self,
        encoded: Option<&DynamicValue>,
        report: &mut CallReport,
    ) -> Outcome<Value> {
        let Some(encoded) = encoded.filter(|encoded| **encoded != DynamicValue::default()) else {
            return Ok(Value::Null);
        };
        let value = wire::decode(Some(encoded), self.kind, &[]).map_err(|error| {
            report.error(
                "the request does not match the provider's schema",
                error.message,
            )
        })?;
        self.collect_msgpack(&mut encoded.msgpack.as_slice(), self.kind, &[]);
        self.hide_secrets(&value, report);
        report.accepted_strings.accept(&value);
        Ok(value)
    }

    /// Encodes a value for a response, and hides its secrets. A dynamic value that has arrived in
    /// the request is encoded exactly as it arrived.
    pub(super) fn encode(&self, value: &Value, report: &mut CallReport) -> Outcome<DynamicValue> {
        self.hide_secrets(value, report);
        let warning = report.accepted_strings.warning(value);
        report.diagnostics.extend(warning);

        let mut bytes = Vec::new();
        if self.arrived.is_empty() || self.write(&mut bytes, value, self.kind, &[]).is_none() {
            let plain = wire::encode(value, self.kind).map_err(|error| report.bug(&error.message));
            return Ok(plain?.unwrap_or_default());
        }
        Ok(DynamicValue {
            msgpack: bytes,
            json: Vec::new(),
        })
    }

    /// Notes the dynamic values of an object as a state stores it.
    pub(super) fn collect_stored(&mut self, stored: &[u8]) {
        if mentions_dynamic(self.kind)
            && let Ok(stored) = json::parse(stored)
        {
            self.collect_json(&stored, self.kind, &[]);
        }
    }

    /// Remembers the encoded form of a dynamic value at this position.
    fn remember(&mut self, position: &[Name], bytes: Vec<u8>) {
        if let Ok(value) = msgpack::decode(&bytes, &Type::Dynamic, Limits::default()) {
            self.arrived
                .entry((position.to_vec(), value))
                .or_insert(bytes);
        }
    }

    /// Advances `rest` past one MessagePack value of the type `kind`, and remembers the dynamic
    /// values in it. The value has been decoded before, which limits its depth.
    ///
    /// A dynamic value is remembered with its bytes so that a response can repeat its exact type.
    /// `position` has the names of the attributes that lead here, and must be built as in `write`.
    /// Returns `None` if the bytes cannot be read, and `rest` is then unreliable.
    fn collect_msgpack(&mut self, rest: &mut &[u8], kind: &Type, position: &[Name]) -> Option<()> {
        let start = *rest;
        let mut inner = *rest;
        if *kind != Type::Dynamic && mentions_dynamic(kind) {
            if let Ok(length) = read::read_map_len(&mut inner) {
                for _ in 0..length {
                    let key: Name = rmp_serde::from_read(&mut inner).ok()?;
                    let position = child_position(position, kind, &key);
                    self.collect_msgpack(&mut inner, entry_type(kind, &key), &position)?;
                }
                *rest = inner;
                return Some(());
            }
            inner = start;
            if let Ok(length) = read::read_array_len(&mut inner) {
                for index in 0..usize::try_from(length).ok()? {
                    self.collect_msgpack(&mut inner, element_type(kind, index), position)?;
                }
                *rest = inner;
                return Some(());
            }
        }
        rmp_serde::from_read::<_, IgnoredAny>(&mut *rest).ok()?;
        if *kind == Type::Dynamic {
            self.remember(position, start.get(..start.len() - rest.len())?.to_vec());
        }
        Some(())
    }

    /// Remembers the dynamic values in `stored`, a JSON value of the type `kind`.
    fn collect_json(&mut self, stored: &Json, kind: &Type, position: &[Name]) {
        match stored {
            _ if *kind == Type::Dynamic => {
                if let Some(bytes) = typed_value(stored) {
                    self.remember(position, bytes);
                }
            }
            _ if !mentions_dynamic(kind) => {}
            Json::Array(elements) => {
                for (index, element) in elements.iter().enumerate() {
                    self.collect_json(element, element_type(kind, index), position);
                }
            }
            Json::Object(entries) => {
                for (key, entry) in entries {
                    self.collect_json(
                        entry,
                        entry_type(kind, key),
                        &child_position(position, kind, key),
                    );
                }
            }
            _ => {}
        }
    }

    /// Appends `value` to `bytes` as MessagePack, and reuses the remembered form of each dynamic
    /// value. Returns `None` if the value does not fit its type.
    fn write(
        &self,
        bytes: &mut Vec<u8>,
        value: &Value,
        kind: &Type,
        position: &[Name],
    ) -> Option<()> {
        let arrived = || self.arrived.get(&(position.to_vec(), value.clone()));
        match (value, kind) {
            (_, Type::Dynamic) if let Some(arrived) = arrived() => bytes.extend(arrived),
            (Value::Map(_), Type::Object(attributes)) if mentions_dynamic(kind) => {
                write::write_map_len(bytes, attributes.len().try_into().ok()?).ok()?;
                for (name, inner) in attributes {
                    write::write_str(bytes, name).ok()?;
                    let position = child_position(position, kind, name);
                    self.write(bytes, value.attribute(name), inner, &position)?;
                }
            }
            (Value::Map(entries), Type::Map(inner)) if mentions_dynamic(kind) => {
                write::write_map_len(bytes, entries.len().try_into().ok()?).ok()?;
                for (key, entry) in entries {
                    write::write_str(bytes, key).ok()?;
                    self.write(bytes, entry, inner, position)?;
                }
            }
            (Value::List(elements), Type::List(_) | Type::Set(_) | Type::Tuple(_))
                if mentions_dynamic(kind) =>
            {
                write::write_array_len(bytes, elements.len().try_into().ok()?).ok()?;
                for (index, element) in elements.iter().enumerate() {
                    self.write(bytes, element, element_type(kind, index), position)?;
                }
            }
            _ => bytes.extend(wire::encode(value, kind).ok()??.msgpack),
        }
        Some(())
    }
}

/// The position of the entry `key` in a value of the type `parent`. The keys of a map are no part
/// of a position.
fn child_position(position: &[Name], parent: &Type, key: &str) -> Position {
    let attribute = matches!(parent, Type::Object(_)).then(|| Name::new(key));
    position.iter().cloned().chain(attribute).collect()
}

/// Converts `{"type": …, "value": …}` to MessagePack.
fn typed_value(stored: &Json) -> Option<Vec<u8>> {
    let kind = json::decode_type(stored.get("type")?).ok()?;
    dynamic::encode_pair(&json::decode(stored.get("value")?, &kind).ok()?, &kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kind(text: &str) -> Type {
        json::decode_type_bytes(text.as_bytes()).unwrap()
    }

    /// An object whose attribute `items` is a list with one dynamic value of the type `inner`.
    fn message(value: &Value, inner: &str) -> DynamicValue {
        let pair = dynamic::encode_pair(value, &kind(inner)).unwrap();
        DynamicValue {
            msgpack: [b"\x81\xa5items\x91".as_slice(), &pair].concat(),
            json: Vec::new(),
        }
    }

    #[test]
    fn an_unchanged_dynamic_value_keeps_its_type() {
        let (object, mut report) = (
            kind(r#"["object",{"items":["list","dynamic"]}]"#),
            CallReport::default(),
        );
        let list = Value::List(vec!["a".into()]);
        for (value, inner) in [
            (&list, r#"["set","string"]"#),
            (&Value::List(Vec::new()), r#"["list","bool"]"#),
            (&Value::Unknown, r#""string""#),
        ] {
            let (sent, mut values) = (message(value, inner), ValueCodec::new(&object));
            let decoded = values.decode(Some(&sent), &mut report).ok().unwrap();
            assert_eq!(values.encode(&decoded, &mut report).ok(), Some(sent));
        }

        let mut values = ValueCodec::new(&object);
        values.collect_stored(br#"{"items":[{"value":["a"],"type":["set","string"]}]}"#);
        let mut encode = |item: &Value| {
            let object = Value::object([("items", Value::List(vec![item.clone()]))]);
            values.encode(&object, &mut report).ok()
        };
        assert_eq!(encode(&list), Some(message(&list, r#"["set","string"]"#)));
        let changed = Value::List(vec![true.into()]);
        assert_eq!(
            encode(&changed),
            Some(message(&changed, r#"["tuple",["bool"]]"#))
        );
    }
}
