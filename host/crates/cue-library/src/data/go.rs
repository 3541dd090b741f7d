//! The values that Go programs get from YAML through `sigs.k8s.io/yaml`, which converts it to JSON
//! with go-yaml v2.
//!
//! Scalars follow YAML 1.1 without its base-60 numbers, so `no` is a boolean. Keys become strings,
//! and the last of several equal keys wins. Floats have 64 bits, and become integers if they are
//! whole.

use std::collections::HashSet;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bigdecimal::BigDecimal;
use granit_parser::ScalarStyle;

use super::locations::Locations;
use super::scalar::{NAMESPACE, Scalar, integer, is_float};
use crate::{Number, Value};

/// What the text of a scalar stands for.
#[derive(Clone, Copy)]
enum Resolved {
    Null,
    Bool(bool),
    Integer(i128),
    Float(f64),
    String,
}

/// Reads a scalar by go-yaml's rules. `tag` is the scalar's full tag, if it has one. Errors quote
/// neither the text nor the tag, because either may be a password.
///
/// The result has the scalar both as a value and as a key. Null, and an integer beyond `i64`,
/// cannot be a key. A float key is printed with 32 bits of precision.
pub(super) fn scalar(text: &str, style: ScalarStyle, tag: Option<&str>) -> Result<Scalar, String> {
    let kind = tag.map(|tag| tag.strip_prefix(NAMESPACE).unwrap_or(""));
    let is_implicit = kind.is_none() && matches!(style, ScalarStyle::Plain { .. });
    let resolved = match kind {
        Some("binary") => return binary(text),
        Some(kind @ ("null" | "bool" | "int" | "float")) => as_kind(resolve(text), kind)
            .ok_or_else(|| format!("cannot read the value as !!{kind}"))?,
        _ if is_implicit => resolve(text),
        _ => Resolved::String,
    };

    let (value, label) = match resolved {
        Resolved::Null => (Some(Value::Null), None),
        Resolved::Bool(truth) => (Some(Value::Bool(truth)), Some(truth.to_string())),
        Resolved::Integer(whole) => match i64::try_from(whole) {
            Ok(whole) => (Some(Value::integer(whole)), Some(whole.to_string())),
            Err(_) => (float(whole as f64), None),
        },
        Resolved::Float(number) => (float(number), Some(float_key(number as f32))),
        Resolved::String => {
            return Ok(Scalar {
                merge: text == "<<" && (is_implicit || kind == Some("merge")),
                ..string(text)
            });
        }
    };
    let value = value.ok_or("the number is infinite or NaN, which JSON cannot represent")?;
    Ok(Scalar {
        value: Some(value),
        label: label.map(Arc::from),
        merge: false,
    })
}

fn string(text: &str) -> Scalar {
    let text: Arc<str> = text.into();
    Scalar {
        value: Some(Value::String(Arc::clone(&text))),
        label: Some(text),
        merge: false,
    }
}

/// Decodes a `!!binary` scalar to a string. Bytes that are not UTF-8 are an error, because Go would
/// replace them and so corrupt the value.
fn binary(text: &str) -> Result<Scalar, String> {
    let bytes = STANDARD
        .decode(text.replace(['\n', '\r'], ""))
        .map_err(|_| "!!binary value is not base64")?;
    let decoded = String::from_utf8(bytes)
        .map_err(|_| "!!binary value is not UTF-8 text: remove the tag to keep it in base64")?;
    Ok(string(&decoded))
}

/// Infers the type and value of an unquoted scalar from its text.
fn resolve(text: &str) -> Resolved {
    match text {
        "" | "~" | "null" | "Null" | "NULL" => Resolved::Null,
        "y" | "Y" | "yes" | "Yes" | "YES" | "on" | "On" | "ON" | "true" | "True" | "TRUE" => {
            Resolved::Bool(true)
        }
        "n" | "N" | "no" | "No" | "NO" | "off" | "Off" | "OFF" | "false" | "False" | "FALSE" => {
            Resolved::Bool(false)
        }
        ".nan" | ".NaN" | ".NAN" => Resolved::Float(f64::NAN),
        ".inf" | ".Inf" | ".INF" | "+.inf" | "+.Inf" | "+.INF" => Resolved::Float(f64::INFINITY),
        "-.inf" | "-.Inf" | "-.INF" => Resolved::Float(f64::NEG_INFINITY),
        _ if text.starts_with('.') && separates_digits(text) => number(&text.replace('_', "")),
        _ if text.starts_with(|c: char| c.is_ascii_digit() || matches!(c, '+' | '-')) => {
            number(&text.replace('_', ""))
        }
        _ => Resolved::String,
    }
}

/// Whether every underscore is between two digits.
fn separates_digits(text: &str) -> bool {
    let is_digit = |c: char| c.is_ascii_digit();
    text.split('_')
        .zip(text.split('_').skip(1))
        .all(|(before, after)| before.ends_with(is_digit) && after.starts_with(is_digit))
}

/// Reads text without underscores as an integer, or else as a float. Other text is a string.
fn number(plain: &str) -> Resolved {
    if let Some(whole) = integer(plain) {
        return Resolved::Integer(whole);
    }
    match plain.parse() {
        Ok(float) if is_float(plain) => Resolved::Float(float),
        _ => Resolved::String,
    }
}

/// Applies an explicit tag such as `!!float`. Returns `None` if the value is not of that kind.
fn as_kind(resolved: Resolved, kind: &str) -> Option<Resolved> {
    match (resolved, kind) {
        (Resolved::Integer(whole), "float") => Some(Resolved::Float(whole as f64)),
        (Resolved::Null, "null")
        | (Resolved::Bool(_), "bool")
        | (Resolved::Integer(_), "int")
        | (Resolved::Float(_), "float") => Some(resolved),
        _ => None,
    }
}

/// A float after it has been written as JSON and read again. `None` unless it is finite.
fn float(number: f64) -> Option<Value> {
    let shortest = number.to_string();
    shortest
        .parse()
        .map(Value::integer)
        .or_else(|_| {
            shortest
                .parse::<BigDecimal>()
                .map(|decimal| Value::Number(Number::from(decimal)))
        })
        .ok()
}

/// Go's shortest `%g`, which has an exponent of at least two digits for large and small numbers.
fn float_key(number: f32) -> String {
    let scientific = format!("{number:e}");
    match scientific
        .split_once('e')
        .and_then(|(digits, exponent)| Some((digits, exponent.parse::<i32>().ok()?)))
    {
        Some((digits, exponent)) if !(-4..6).contains(&exponent) => {
            format!("{digits}e{exponent:+03}")
        }
        _ => number.to_string().replace("inf", ".inf"),
    }
}

/// Makes decoded JSON match what Go reads: numbers outside `i64` are rounded to 64-bit floats, and
/// the last of several equal keys wins. The decoder's depth limit bounds the recursion.
pub(super) fn normalise_json(value: &mut Value, locations: &mut Locations) {
    match value {
        Value::Number(number) if number.to_i64().is_none() => {
            if let Some(rounded) = float(number.to_f64()) {
                *value = rounded;
            }
        }
        Value::List(elements) => elements
            .iter_mut()
            .zip(&mut locations.parts)
            .for_each(|(value, part)| normalise_json(value, &mut part.locations)),
        Value::Struct(fields) => {
            let mut seen = HashSet::new();
            let mut last: Vec<_> = fields
                .drain(..)
                .zip(locations.parts.drain(..))
                .rev()
                .filter(|((name, _), _)| seen.insert(Arc::clone(name)))
                .collect();
            last.iter_mut()
                .for_each(|((_, value), part)| normalise_json(value, &mut part.locations));
            (*fields, locations.parts) = last.into_iter().rev().unzip();
        }
        _ => {}
    }
}
