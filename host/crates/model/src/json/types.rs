//! The protocol's JSON form of types. Every dynamic value carries one, so it is read and written
//! without building a JSON tree.

use std::collections::BTreeMap;
use std::{fmt, iter};

use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Serialize, Serializer};
use serde_json::Value as Json;

use super::check_depth;
use crate::codec::{CodecError, excerpt};
use crate::{Name, Type};

/// A type in the protocol's JSON form: `"string"`, `["list","string"]`,
/// `["object",{"a":"number"}]`, `["tuple",[…]]`.
pub fn encode_type(kind: &Type) -> Json {
    // Only a key that is not a string could fail.
    serde_json::to_value(ProtocolForm(kind)).unwrap_or_default()
}

/// Decodes a type from the protocol's JSON form. Optional attributes of objects are treated as
/// ordinary ones.
///
/// # Errors
/// If the JSON is not a type.
pub fn decode_type(json: &Json) -> Result<Type, CodecError> {
    TypeReader(0)
        .deserialize(json)
        .map_err(|error| no_type(&json.to_string(), &error))
}

/// Like [`decode_type`], but from bytes.
///
/// # Errors
/// As for [`decode_type`], and if the bytes are not JSON.
pub fn decode_type_bytes(text: &[u8]) -> Result<Type, CodecError> {
    let mut reader = serde_json::Deserializer::from_slice(text);
    let kind = TypeReader(0)
        .deserialize(&mut reader)
        .and_then(|kind| reader.end().map(|()| kind));
    // The deepest types exceed serde_json's limit on nesting, which it reports as a syntax error.
    if kind.as_ref().is_err_and(serde_json::Error::is_syntax)
        && let Ok(json) = super::parse(text)
    {
        return decode_type(&json);
    }
    kind.map_err(|error| match serde_json::from_slice(text) {
        Ok(IgnoredAny) => no_type(&String::from_utf8_lossy(text), &error),
        Err(error) => CodecError::new(format!("a type that is not JSON: {error}")),
    })
}

fn no_type(text: &str, error: &serde_json::Error) -> CodecError {
    CodecError::new(format!(
        "{} is not a type: {:.100}",
        excerpt(text),
        error.to_string()
    ))
}

/// Serializes a type, or a part of one, in the protocol's form.
pub(crate) struct ProtocolForm<'a, T>(pub(crate) &'a T);

impl Serialize for ProtocolForm<'_, Type> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Type::Bool => out.serialize_str("bool"),
            Type::Number => out.serialize_str("number"),
            Type::String => out.serialize_str("string"),
            Type::Dynamic => out.serialize_str("dynamic"),
            Type::List(element) => ("list", ProtocolForm(&**element)).serialize(out),
            Type::Set(element) => ("set", ProtocolForm(&**element)).serialize(out),
            Type::Map(element) => ("map", ProtocolForm(&**element)).serialize(out),
            Type::Tuple(elements) => ("tuple", ProtocolForm(elements)).serialize(out),
            Type::Object(attributes) => ("object", ProtocolForm(attributes)).serialize(out),
        }
    }
}

impl Serialize for ProtocolForm<'_, Vec<Type>> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        out.collect_seq(self.0.iter().map(ProtocolForm))
    }
}

impl Serialize for ProtocolForm<'_, BTreeMap<Name, Type>> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        out.collect_map(self.0.iter().map(|(name, kind)| (name, ProtocolForm(kind))))
    }
}

/// Reads a type at a depth.
#[derive(Clone, Copy)]
struct TypeReader(usize);

/// Reads the elements of a tuple.
struct TupleReader(TypeReader);

/// Reads the attributes of an object.
struct ObjectReader(TypeReader);

impl<'de> DeserializeSeed<'de> for TypeReader {
    type Value = Type;

    fn deserialize<D: Deserializer<'de>>(self, input: D) -> Result<Type, D::Error> {
        check_depth(self.0).map_err(Error::custom)?;
        input.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for TypeReader {
    type Value = Type;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a name or a pair")
    }

    fn visit_str<E: Error>(self, name: &str) -> Result<Type, E> {
        match name {
            "bool" => Ok(Type::Bool),
            "number" => Ok(Type::Number),
            "string" => Ok(Type::String),
            "dynamic" => Ok(Type::Dynamic),
            _ => Err(E::custom(format!("{} is unknown", excerpt(name)))),
        }
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut parts: A) -> Result<Type, A::Error> {
        let inner = TypeReader(self.0 + 1);
        let kind = match parts.next_element::<Name>()?.as_deref() {
            Some("list") => parts
                .next_element_seed(inner)?
                .map(Box::new)
                .map(Type::List),
            Some("set") => parts.next_element_seed(inner)?.map(Box::new).map(Type::Set),
            Some("map") => parts.next_element_seed(inner)?.map(Box::new).map(Type::Map),
            Some("tuple") => parts.next_element_seed(TupleReader(inner))?,
            Some("object") => {
                let object = parts.next_element_seed(ObjectReader(inner))?;
                let _optional = parts.next_element::<Vec<IgnoredAny>>()?;
                object
            }
            _ => None,
        };
        kind.ok_or_else(|| {
            Error::custom("expected list, set, map, tuple or object, followed by its element types")
        })
    }
}

impl<'de> DeserializeSeed<'de> for TupleReader {
    type Value = Type;

    fn deserialize<D: Deserializer<'de>>(self, input: D) -> Result<Type, D::Error> {
        input.deserialize_seq(self)
    }
}

impl<'de> Visitor<'de> for TupleReader {
    type Value = Type;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the elements of a tuple")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Type, A::Error> {
        iter::from_fn(|| elements.next_element_seed(self.0).transpose())
            .collect::<Result<_, _>>()
            .map(Type::Tuple)
    }
}

impl<'de> DeserializeSeed<'de> for ObjectReader {
    type Value = Type;

    fn deserialize<D: Deserializer<'de>>(self, input: D) -> Result<Type, D::Error> {
        input.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for ObjectReader {
    type Value = Type;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the attributes of an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Type, A::Error> {
        let mut attributes = BTreeMap::new();
        while let Some(name) = entries.next_key()? {
            attributes.insert(name, entries.next_value_seed(self.0)?);
        }
        Ok(Type::Object(attributes))
    }
}
