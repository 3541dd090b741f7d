//! The types of the values that a provider computes for dynamic attributes.
//!
//! A `Value` does not distinguish a list from a tuple, or a map from an object, but a provider
//! expects to get its values back with their original types. The types are therefore taken from its
//! responses and stored with its private bytes. Only top-level attributes of resources are covered.

use std::collections::BTreeMap;

use pravo_model::codec::Limits;
use pravo_model::schema::{Attribute, AttributeKind, Block};
use pravo_model::{Name, Type, Value, json, msgpack};
use rmp::{decode as read, encode as write};
use serde::de::IgnoredAny;

use crate::error::Result;
use crate::proto::DynamicValue;
use crate::wire;

/// Starts a dynamic value that has a type: an array of that type and the value.
const PAIR: u8 = 0x92;

pub(crate) type DynamicTypes = BTreeMap<Name, Type>;

fn is_computed_dynamic(attribute: &Attribute) -> bool {
    attribute.computed && attribute.kind == AttributeKind::Type(Type::Dynamic)
}

/// Extracts the types of the computed dynamic attributes from an encoded object. The object must
/// have been decoded before, which limits its depth.
///
/// Returns `None` if the block has no such attribute, or the object cannot be read as a MessagePack
/// map. An attribute that is null or unknown carries no type, and is left out.
pub(crate) fn types_in(answer: &DynamicValue, block: &Block) -> Option<DynamicTypes> {
    if !block.attributes.values().any(is_computed_dynamic) {
        return None;
    }
    let mut rest = answer.msgpack.as_slice();
    let mut types = DynamicTypes::new();
    for _ in 0..read::read_map_len(&mut rest).ok()? {
        let name: Name = rmp_serde::from_read(&mut rest).ok()?;
        if let Some(mut pair) = rest.strip_prefix(&[PAIR])
            && block.attributes.get(&name).is_some_and(is_computed_dynamic)
        {
            let length = usize::try_from(read::read_bin_len(&mut pair).ok()?).ok()?;
            types.insert(name, json::decode_type_bytes(pair.get(..length)?).ok()?);
        }
        rmp_serde::from_read::<_, IgnoredAny>(&mut rest).ok()?;
    }
    Some(types)
}

/// Encodes an object of the type `kind`. A dynamic attribute gets its type from `types`, if its
/// value fits that type.
pub(crate) fn encode(
    object: &Value,
    kind: &Type,
    types: &DynamicTypes,
) -> Result<Option<DynamicValue>> {
    let typed = match (object, kind) {
        (Value::Map(_), Type::Object(attributes)) if !types.is_empty() => {
            encode_attributes(object, attributes, types)
        }
        _ => None,
    };
    match typed {
        Some(msgpack) => Ok(Some(DynamicValue {
            msgpack,
            json: Vec::new(),
        })),
        None => wire::encode(object, kind),
    }
}

/// Implements [`encode`] for an object with these declared `attributes`. Returns `None` if a value
/// cannot be encoded.
fn encode_attributes(
    object: &Value,
    attributes: &DynamicTypes,
    types: &DynamicTypes,
) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    write::write_map_len(&mut bytes, attributes.len().try_into().ok()?).ok()?;
    for (name, declared) in attributes {
        let value = object.attribute(name);
        let plain = wire::encode(value, declared).ok()??.msgpack;
        let typed = match types.get(name) {
            Some(kind) if *declared == Type::Dynamic => encode_pair(value, kind),
            _ => None,
        };
        // A type that belongs to another value could add attributes or merge elements.
        let meaning = |encoded: &[u8]| msgpack::decode(encoded, declared, Limits::default());
        write::write_str(&mut bytes, name).ok()?;
        bytes.extend(
            typed
                .filter(|typed| meaning(typed) == meaning(&plain))
                .unwrap_or(plain),
        );
    }
    Some(bytes)
}

/// Encodes a dynamic value as MessagePack: an array of its type and the value.
pub(crate) fn encode_pair(value: &Value, kind: &Type) -> Option<Vec<u8>> {
    let mut bytes = vec![PAIR];
    write::write_bin(&mut bytes, json::encode_type(kind).to_string().as_bytes()).ok()?;
    bytes.extend(wire::encode(value, kind).ok()??.msgpack);
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_type_is_kept_while_the_value_has_it() {
        let attribute = Attribute {
            computed: true,
            ..Attribute::new(AttributeKind::Type(Type::Dynamic))
        };
        let block = Block {
            attributes: [("a".into(), attribute.clone()), ("b".into(), attribute)].into(),
            ..Block::default()
        };
        let value = Value::object([("key", "text".into())]);
        let object = Value::object([("a", Value::Unknown), ("b", value.clone())]);
        let sent_as = |kind: &Type| {
            let encoded = encode(
                &object,
                &block.value_type(),
                &[("b".into(), kind.clone())].into(),
            )
            .unwrap()
            .unwrap();
            types_in(&encoded, &block).unwrap()["b"].clone()
        };
        let map = Type::Map(Box::new(Type::String));
        assert_eq!(sent_as(&map), map);
        assert_eq!(sent_as(&Type::Bool), Type::implied(&value));
        assert_eq!(
            sent_as(&Type::Object(
                [("key".into(), Type::String), ("more".into(), Type::String)].into()
            )),
            Type::implied(&value)
        );
    }
}
