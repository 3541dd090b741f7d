//! Values as JSON, in the form that Terraform's plugin protocol uses. Records are stored this way.
//!
//! Numbers are exact at any size: they go from JSON to [`Number`] and back without passing through
//! a float. In a component, serde_json rounds numbers, so the SDK reads records with [`plain`].
//! Strings are kept byte for byte, and sets are in canonical order. An unknown has no JSON
//! form, and is an error. Types have their own JSON form: see [`encode_type`].

pub mod plain;
mod types;

use std::collections::BTreeMap;

use serde_json::{Map, Value as Json};

use crate::codec::{CodecError, MAX_DEPTH, excerpt};
use crate::{Name, Number, PathStep, Type, Value};
pub(crate) use types::ProtocolForm;
pub use types::{decode_type, decode_type_bytes, encode_type};

/// Encodes a value as JSON. Null attributes are left out, which keeps wide but mostly unset objects
/// small.
///
/// # Errors
/// If something is unknown, does not match the type or is nested too deeply.
pub fn encode_bytes(value: &Value, kind: &Type) -> Result<Vec<u8>, CodecError> {
    let mut text = Vec::new();
    put_value(&mut text, value, kind, 0)?;
    Ok(text)
}

/// Decodes JSON as a value of a type. It is as lenient as the protocol requires: numbers and
/// booleans convert to and from strings, and a missing attribute is null. An attribute that the
/// type does not have is an error.
///
/// # Errors
/// If the JSON is not a value of the type.
pub fn decode(json: &Json, kind: &Type) -> Result<Value, CodecError> {
    decode_at(json, kind, 0)
}

/// Like [`decode`], but from bytes.
///
/// # Errors
/// As for [`decode`], and if the bytes are not JSON.
pub fn decode_bytes(text: &[u8], kind: &Type) -> Result<Value, CodecError> {
    let json = parse(text).map_err(|error| CodecError::new(format!("not JSON: {error}")))?;
    decode(&json, kind)
}

/// Parses JSON whose keys users choose. `serde_json::from_slice` would mistake a key such as
/// `$serde_json::private::Number` for one of its internal markers.
///
/// # Errors
/// If the bytes are not JSON, or are nested too deeply.
pub fn parse(text: &[u8]) -> serde_json::Result<Json> {
    let text = std::str::from_utf8(text).map_err(serde::de::Error::custom)?;

    // Every marker starts with `$s`, and either character may be escaped.
    let may_hold_marker = (text.contains('$') || text.contains('\\'))
        && ["\"$s", "\"$\\", "\"\\u0024"]
            .iter()
            .any(|start| text.contains(start));
    if may_hold_marker {
        parse_without_markers(&add_dollar_to_keys(text)).map(remove_dollar_from_keys)
    } else {
        parse_without_markers(text)
    }
}

fn parse_without_markers(text: &str) -> serde_json::Result<Json> {
    // The type of the deepest dynamic value is nested two levels deeper than serde_json reads.
    serde_json::from_str(text).or_else(|error| match plain::parse(text) {
        Ok(value) => Ok(plain::to_tree(&value)),
        Err(_) => Err(error),
    })
}

/// Puts a second `$` in front of each key that starts with one, so that no key is a marker.
fn add_dollar_to_keys(text: &str) -> String {
    let mut changed = String::with_capacity(text.len());
    let mut rest = text;
    while let Some((before, from_string)) = rest.split_once('"') {
        let (string, after) = split_after_string(from_string);
        changed.push_str(before);
        changed.push('"');

        let is_key = after.trim_start().starts_with(':');
        if is_key && (string.starts_with('$') || string.starts_with("\\u0024")) {
            changed.push('$');
        }
        changed.push_str(string);
        rest = after;
    }
    changed.push_str(rest);
    changed
}

/// Splits a text that starts inside a JSON string after the quote that ends the string.
fn split_after_string(text: &str) -> (&str, &str) {
    let mut is_escaped = false;
    for (index, byte) in text.bytes().enumerate() {
        if byte == b'"' && !is_escaped {
            return text.split_at(index + 1);
        }
        is_escaped = byte == b'\\' && !is_escaped;
    }
    (text, "")
}

/// Undoes [`add_dollar_to_keys`].
fn remove_dollar_from_keys(json: Json) -> Json {
    match json {
        Json::Array(elements) => elements.into_iter().map(remove_dollar_from_keys).collect(),
        Json::Object(entries) => entries
            .into_iter()
            .map(|(key, entry)| {
                let key = key.strip_prefix('$').unwrap_or(&key).to_owned();
                (key, remove_dollar_from_keys(entry))
            })
            .collect(),
        other => other,
    }
}

/// Appends the JSON of a value of the type `kind`, which is nested `depth` levels deep.
fn put_value(
    out: &mut Vec<u8>,
    value: &Value,
    kind: &Type,
    depth: usize,
) -> Result<(), CodecError> {
    check_depth(depth)?;
    match (value, kind) {
        (Value::Null, _) => out.extend(b"null"),
        (Value::Unknown, _) => return Err(CodecError::new("an unknown value cannot be stored")),
        (value, Type::Dynamic) => {
            let implied = Type::implied(value);
            out.extend(b"{\"value\":");
            put_value(out, value, &implied, depth + 1)?;
            out.extend(b",\"type\":");
            put_json(out, &ProtocolForm(&implied))?;
            out.push(b'}');
        }
        (Value::Bool(truth), Type::Bool) => {
            out.extend(if *truth { &b"true"[..] } else { b"false" })
        }
        // All digits, no exponent.
        (Value::Number(number), Type::Number) => out.extend(number.to_string().into_bytes()),
        (Value::String(text), Type::String) => put_json(out, text)?,
        (Value::List(elements), Type::List(element) | Type::Set(element)) => {
            put_elements(out, elements.iter().map(|value| (value, &**element)), depth)?;
        }
        (Value::List(elements), Type::Tuple(kinds)) if elements.len() == kinds.len() => {
            put_elements(out, elements.iter().zip(kinds), depth)?
        }
        (Value::Map(entries), Type::Map(element)) => {
            out.push(b'{');
            for (key, value) in entries {
                put_entry(out, key, value, element, depth)
                    .map_err(|error| error.below(PathStep::Key(key.clone())))?;
            }
            out.push(b'}');
        }
        (Value::Map(entries), Type::Object(kinds)) => {
            out.push(b'{');
            crate::codec::attributes(entries, kinds, |name, value, kind| {
                if value.is_null() {
                    Ok(())
                } else {
                    put_entry(out, name, value, kind, depth)
                }
            })?;
            out.push(b'}');
        }
        _ => return Err(CodecError::new(format!("not a {kind}"))),
    }
    Ok(())
}

fn put_json(out: &mut Vec<u8>, value: &(impl serde::Serialize + ?Sized)) -> Result<(), CodecError> {
    serde_json::to_writer(out, value).map_err(|error| CodecError::new(error.to_string()))
}

/// Appends a JSON array of values, each with its own type.
fn put_elements<'a>(
    out: &mut Vec<u8>,
    elements: impl Iterator<Item = (&'a Value, &'a Type)>,
    depth: usize,
) -> Result<(), CodecError> {
    out.push(b'[');
    for ((value, kind), index) in elements.zip(0..) {
        if index > 0 {
            out.push(b',');
        }
        put_value(out, value, kind, depth + 1)
            .map_err(|error| error.below(PathStep::Index(index)))?;
    }
    out.push(b']');
    Ok(())
}

/// Appends one member to the JSON object that `out` ends in, after a comma unless it is the first.
fn put_entry(
    out: &mut Vec<u8>,
    name: &Name,
    value: &Value,
    kind: &Type,
    depth: usize,
) -> Result<(), CodecError> {
    if out.last() != Some(&b'{') {
        out.push(b',');
    }
    put_json(out, name)?;
    out.push(b':');
    put_value(out, value, kind, depth + 1)
}

/// Decodes JSON that is nested `depth` levels deep as a value of the type `kind`.
fn decode_at(json: &Json, kind: &Type, depth: usize) -> Result<Value, CodecError> {
    check_depth(depth)?;
    match (json, kind) {
        (Json::Null, _) => Ok(Value::Null),
        (json, Type::Dynamic) => decode_dynamic(json, depth),
        (Json::Bool(truth), Type::Bool) => Ok(Value::Bool(*truth)),
        (Json::String(text), Type::Bool) if text == "true" || text == "false" => {
            Ok(Value::Bool(text == "true"))
        }
        (Json::Number(number), Type::Number) => parse_number(&number.to_string()),
        (Json::String(text), Type::Number) => parse_number(text),
        (Json::String(text), Type::String) => Ok(Value::String(text.clone())),
        (Json::Number(number), Type::String) => {
            let number = number.to_string();
            Ok(Value::String(
                number
                    .parse::<Number>()
                    .map_or(number, |number| number.to_string()),
            ))
        }
        (Json::Bool(truth), Type::String) => Ok(Value::String(truth.to_string())),
        (Json::Array(elements), Type::List(element)) => {
            Ok(Value::List(decode_elements(elements, |_| element, depth)?))
        }
        (Json::Array(elements), Type::Set(element)) => {
            Ok(Value::set(decode_elements(elements, |_| element, depth)?))
        }
        (Json::Array(elements), Type::Tuple(kinds)) if elements.len() == kinds.len() => {
            Ok(Value::List(decode_elements(
                elements,
                |index| kinds.get(index).unwrap_or(&Type::Dynamic),
                depth,
            )?))
        }
        (Json::Object(entries), Type::Map(element)) => {
            let entries = entries.iter().map(|(key, json)| {
                let value = decode_at(json, element, depth + 1)
                    .map_err(|error| error.below(PathStep::Key(key.into())))?;
                Ok((key.into(), value))
            });
            Ok(Value::Map(entries.collect::<Result<_, _>>()?))
        }
        (Json::Object(entries), Type::Object(kinds)) => decode_object(entries, kinds, depth),
        _ => Err(CodecError::new(format!(
            "expected {kind}, found {}",
            describe(json)
        ))),
    }
}

/// Decodes the elements of an array. `kind` gives the type for each index.
fn decode_elements<'a>(
    elements: &[Json],
    kind: impl Fn(usize) -> &'a Type,
    depth: usize,
) -> Result<Vec<Value>, CodecError> {
    let elements = elements.iter().enumerate().map(|(index, json)| {
        decode_at(json, kind(index), depth + 1)
            .map_err(|error| error.below(PathStep::Index(index as u64)))
    });
    elements.collect()
}

/// Decodes a JSON object with the attribute types `kinds`. A missing attribute is null, and an
/// extra one is an error.
fn decode_object(
    entries: &Map<String, Json>,
    kinds: &BTreeMap<Name, Type>,
    depth: usize,
) -> Result<Value, CodecError> {
    if let Some(name) = entries
        .keys()
        .find(|name| !kinds.contains_key(name.as_str()))
    {
        return Err(CodecError::new(format!(
            "{} is not an attribute of the type",
            excerpt(name)
        )));
    }
    let attributes = kinds.iter().map(|(name, kind)| {
        let value = match entries.get(name.as_str()) {
            Some(json) => decode_at(json, kind, depth + 1)
                .map_err(|error| error.below(PathStep::Attribute(name.clone())))?,
            None => Value::Null,
        };
        Ok((name.clone(), value))
    });
    Ok(Value::Map(attributes.collect::<Result<_, _>>()?))
}

/// Decodes a dynamic value, which is written as `{"value": …, "type": …}`.
fn decode_dynamic(json: &Json, depth: usize) -> Result<Value, CodecError> {
    let wrapped = json
        .as_object()
        .and_then(|object| Some((object.get("value")?, object.get("type")?)));
    let Some((value, kind)) = wrapped else {
        return Err(CodecError::new(format!(
            "expected an object with value and type, found {}",
            describe(json)
        )));
    };
    decode_at(value, &decode_type(kind)?, depth + 1)
}

fn parse_number(text: &str) -> Result<Value, CodecError> {
    let number = text
        .parse::<Number>()
        .map_err(|error| CodecError::new(error.to_string()))?;
    Ok(Value::Number(number))
}

fn describe(json: &Json) -> &'static str {
    match json {
        Json::Null => "null",
        Json::Bool(_) => "a boolean",
        Json::Number(_) => "a number",
        Json::String(_) => "a string",
        Json::Array(_) => "an array",
        Json::Object(_) => "an object",
    }
}

fn check_depth(depth: usize) -> Result<(), CodecError> {
    if depth > MAX_DEPTH {
        return Err(CodecError::new(format!(
            "nested more than {MAX_DEPTH} deep"
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn object(attributes: &[(&str, Type)]) -> Type {
        Type::Object(
            attributes
                .iter()
                .map(|(name, kind)| ((*name).into(), kind.clone()))
                .collect(),
        )
    }

    #[test]
    fn numbers_keep_every_digit() {
        for text in [
            "9223372036854775807",
            "9223372036854775808",
            "0.1",
            "-12345678901234567890.123456789",
            "100",
        ] {
            let value = decode_bytes(text.as_bytes(), &Type::Number).unwrap();
            assert_eq!(
                encode_bytes(&value, &Type::Number).unwrap(),
                text.as_bytes()
            );
        }
        assert_eq!(
            encode_bytes(&decode_bytes(b"1e3", &Type::Number).unwrap(), &Type::Number).unwrap(),
            b"1000"
        );
    }

    #[test]
    fn reading_is_lenient_where_the_protocol_is() {
        for (json, kind, expected) in [
            (
                "\"1.50\"",
                Type::Number,
                Value::Number("1.5".parse().unwrap()),
            ),
            ("1.50", Type::String, "1.5".into()),
            ("true", Type::String, "true".into()),
            ("\"false\"", Type::Bool, Value::Bool(false)),
            (
                "{\"a\":1}",
                object(&[("a", Type::Number), ("b", Type::Bool)]),
                Value::object([("a", Value::integer(1)), ("b", Value::Null)]),
            ),
            (
                "[2,1,2]",
                Type::Set(Box::new(Type::Number)),
                Value::List(vec![Value::integer(1), Value::integer(2)]),
            ),
            ("\"e\\u0301\"", Type::String, "e\u{301}".into()),
            (
                "{\"value\":[1],\"type\":[\"list\",\"number\"]}",
                Type::Dynamic,
                Value::List(vec![Value::integer(1)]),
            ),
        ] {
            assert_eq!(decode_bytes(json.as_bytes(), &kind), Ok(expected), "{json}");
        }
    }

    #[test]
    fn what_does_not_fit_is_an_error_with_its_place() {
        let kind = object(&[("a", Type::List(Box::new(Type::Number)))]);
        let error = decode_bytes(b"{\"a\":[1,true]}", &kind).unwrap_err();
        assert_eq!(error.to_string(), "a[1]: expected number, found a boolean");
        assert_eq!(
            decode_bytes(b"{\"b\":1}", &kind).unwrap_err().to_string(),
            "\"b\" is not an attribute of the type"
        );
        assert_eq!(
            encode_bytes(&Value::object([("a", Value::Unknown)]), &kind)
                .unwrap_err()
                .to_string(),
            "a: an unknown value cannot be stored"
        );
        assert!(decode_bytes(b"\"yes\"", &Type::Bool).is_err());
        assert!(decode_bytes(b"[", &Type::Bool).is_err());
    }

    #[test]
    fn types_have_the_form_of_the_protocol() {
        for text in [
            "\"string\"",
            "[\"list\",\"bool\"]",
            "[\"map\",[\"set\",\"number\"]]",
            "[\"tuple\",[\"string\",\"dynamic\"]]",
            "[\"object\",{\"a\":\"number\",\"b\":[\"list\",\"string\"]}]",
        ] {
            assert_eq!(
                encode_type(&decode_type_bytes(text.as_bytes()).unwrap()).to_string(),
                text
            );
        }
        let optional = decode_type_bytes(b"[\"object\",{\"a\":\"number\"},[\"a\"]]").unwrap();
        assert_eq!(optional, object(&[("a", Type::Number)]));
        for text in [
            "\"text\"",
            "[\"list\"]",
            "[\"tuple\",{}]",
            "1",
            "[\"capsule\",\"x\"]",
        ] {
            assert!(decode_type_bytes(text.as_bytes()).is_err(), "{text}");
        }
    }

    #[test]
    fn types_are_refused_alike_from_text_and_from_a_tree() {
        let lists = |depth| {
            format!(
                r#"{}"bool"{}"#,
                r#"["list","#.repeat(depth),
                "]".repeat(depth)
            )
        };
        assert!(decode_type_bytes(lists(MAX_DEPTH).as_bytes()).is_ok());
        for text in [
            "[]",
            r#"["object"]"#,
            r#"["object",1]"#,
            r#"["object",{},1]"#,
            r#"["object",{},[],[]]"#,
            r#"["set","bool",[]]"#,
            &lists(MAX_DEPTH + 1),
        ] {
            assert!(
                decode_type_bytes(text.as_bytes())
                    .unwrap_err()
                    .problem
                    .contains("is not a type"),
                "{text}"
            );
            assert!(
                decode_type(&parse(text.as_bytes()).unwrap()).is_err(),
                "{text}"
            );
        }
        assert!(
            decode_type_bytes(lists(100_000).as_bytes()).is_err()
                && decode_type_bytes(br#""bool" 1"#).is_err()
        );
    }

    #[test]
    fn no_key_is_special() {
        for key in [
            "$serde_json::private::Number",
            "$serde_json::private::RawValue",
        ] {
            let value = Value::List(vec![Value::object([(key, Value::string("1"))])]);
            for kind in [
                Type::Dynamic,
                Type::List(Box::new(Type::Map(Box::new(Type::String)))),
            ] {
                let text = String::from_utf8(encode_bytes(&value, &kind).unwrap()).unwrap();
                assert_eq!(decode_bytes(text.as_bytes(), &kind).unwrap(), value);
                assert_eq!(
                    decode_bytes(text.replace('$', "\\u0024").as_bytes(), &kind).unwrap(),
                    value
                );
            }
        }
    }

    #[test]
    fn only_markers_are_parsed_differently_from_serde_json() {
        for text in [
            r#"{"$schema": "$s", "$": ["$s", {"$$s" : "\"$s\": 1"}], "a\\": "$s", "\u0024t": 1.50}"#,
            r#"["$s", "é\\", {"é$s": {"$s": null}}]"#,
            r#"{"$s": "unfinished\"#,
            r#"{"$s" 1}"#,
        ] {
            let plain = serde_json::from_str::<Json>(text).ok();
            assert_eq!(parse(text.as_bytes()).ok(), plain, "{text}");
        }
    }

    #[test]
    fn the_deepest_dynamic_value_can_be_read_back() {
        use crate::msgpack;

        let value =
            (1..MAX_DEPTH).fold(Value::List(Vec::new()), |inner, _| Value::List(vec![inner]));
        for kind in [Type::Dynamic, Type::List(Box::new(Type::Dynamic))] {
            let stored = encode_bytes(&value, &kind).unwrap();
            assert_eq!(decode_bytes(&stored, &kind).unwrap(), value);
            let sent = msgpack::encode(&value, &kind).unwrap();
            assert_eq!(
                msgpack::decode(&sent, &kind, Default::default()).unwrap(),
                value
            );
        }
    }
}
