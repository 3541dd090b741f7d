//! The predefined functions of templates.

use std::borrow::Cow;
use std::cmp::Ordering;

use super::escape::{escape_html, escape_js};
use super::print;
use crate::builtin::Failure;
use crate::packages::arguments::Result;
use crate::packages::net::escape_query;
use crate::{Number, Value};

/// The result of a command; `None` is Go's `<no value>`, as for a missing field.
pub(super) type MaybeValue<'d> = Option<Cow<'d, Value>>;

pub(super) fn error(message: impl std::fmt::Display) -> Failure {
    Failure::eval(format!("template: {message}"))
}

pub(super) fn is_true(value: &MaybeValue<'_>) -> bool {
    match value.as_deref() {
        None | Some(Value::Null) => false,
        Some(Value::Bool(value)) => *value,
        Some(Value::Number(number)) => !number.is_zero(),
        Some(Value::String(text)) => !text.is_empty(),
        Some(Value::Bytes(bytes)) => !bytes.is_empty(),
        Some(Value::List(elements)) => !elements.is_empty(),
        Some(Value::Struct(fields)) => !fields.is_empty(),
        Some(_) => true,
    }
}

/// Calls the predefined function `name`. For `printf`, `literals` tells which arguments after the
/// format were written as constants, and `budget` limits the output in bytes.
pub(super) fn builtin(
    name: &str,
    arguments: &[&Value],
    literals: &[bool],
    budget: usize,
) -> Result<Value> {
    let text = |text: String| Ok(Value::string(text));
    let boolean = |value: bool| Ok(Value::Bool(value));
    match (name, arguments) {
        ("print", values) => text(print::sprint(values)),
        ("println", values) => text(print::sprintln(values)),
        ("printf", [Value::String(format), values @ ..]) => {
            text(print::sprintf(format, values, literals, budget)?)
        }
        ("html", values) => text(escape_html(&print::sprint(values))),
        ("js", values) => text(escape_js(&print::sprint(values))),
        ("urlquery", values) => text(escape_query(&print::sprint(values))),
        ("len", [value]) => length(value),
        ("not", [value]) => boolean(!is_true(&Some(Cow::Borrowed(*value)))),
        ("index", [value, indexes @ ..]) => indexes
            .iter()
            .try_fold((*value).clone(), |value, index| item(&value, index)),
        ("slice", [value, indexes @ ..]) => slice(value, indexes),
        ("eq", [first, others @ ..]) if !others.is_empty() => {
            for other in others {
                if equal(first, other)? {
                    return boolean(true);
                }
            }
            boolean(false)
        }
        ("ne", [a, b]) => boolean(!equal(a, b)?),
        ("lt", [a, b]) => boolean(order(a, b)? == Ordering::Less),
        ("le", [a, b]) => boolean(order(a, b)? != Ordering::Greater),
        ("gt", [a, b]) => boolean(order(a, b)? == Ordering::Greater),
        ("ge", [a, b]) => boolean(order(a, b)? != Ordering::Less),
        ("call", _) => Err(error("call of a value that is not a function")),
        _ => Err(error(format!(
            "wrong number or type of arguments for {name}"
        ))),
    }
}

fn length(value: &Value) -> Result<Value> {
    let length = match value {
        Value::String(text) => text.len(),
        Value::Bytes(bytes) => bytes.len(),
        Value::List(elements) => elements.len(),
        Value::Struct(fields) => fields.len(),
        other => return Err(error(format!("len of type {}", other.kinds()))),
    };
    Ok(Value::integer(length as i64))
}

/// Converts an index argument, which must be an integer from 0 to `limit` inclusive.
fn position(index: &Value, limit: usize) -> Result<usize> {
    let at = match index {
        Value::Number(number) if number.is_integer() => {
            number.to_i64().and_then(|at| usize::try_from(at).ok())
        }
        other => return Err(error(format!("cannot index with type {}", other.kinds()))),
    };
    at.filter(|at| *at <= limit)
        .ok_or_else(|| error("index out of range"))
}

/// One step of `index`: a list's element, a byte, or a field, which is null if missing.
fn item(value: &Value, index: &Value) -> Result<Value> {
    let out_of_range = || error("index out of range");
    match (value, index) {
        (Value::List(elements), index) => elements
            .get(position(index, elements.len())?)
            .cloned()
            .ok_or_else(out_of_range),
        (Value::String(text), index) => {
            let byte = text.as_bytes().get(position(index, text.len())?).copied();
            byte.map(|byte| Value::integer(i64::from(byte)))
                .ok_or_else(out_of_range)
        }
        (Value::Bytes(bytes), index) => {
            let byte = bytes.get(position(index, bytes.len())?).copied();
            byte.map(|byte| Value::integer(i64::from(byte)))
                .ok_or_else(out_of_range)
        }
        (Value::Struct(_), Value::String(name)) => {
            Ok(value.field(name).cloned().unwrap_or(Value::Null))
        }
        (Value::Null, _) => Err(error("index of untyped nil")),
        (other, _) => Err(error(format!("can't index item of type {}", other.kinds()))),
    }
}

/// `slice value start end capacity`, where the indexes are optional and must not decrease.
fn slice(value: &Value, indexes: &[&Value]) -> Result<Value> {
    let length = match value {
        Value::String(text) if indexes.len() < 3 => text.len(),
        Value::Bytes(bytes) => bytes.len(),
        Value::List(elements) => elements.len(),
        other => {
            return Err(error(format!(
                "can't slice item of type {} this way",
                other.kinds()
            )));
        }
    };

    let mut bounds = vec![0, length];
    for (at, index) in indexes.iter().enumerate() {
        let position = position(index, length)?;
        match bounds.get_mut(at) {
            Some(bound) => *bound = position,
            None => bounds.push(position),
        }
    }
    if indexes.len() > 3 || !bounds.is_sorted() {
        return Err(error("invalid slice index"));
    }

    let range = match bounds.as_slice() {
        [start, end, ..] => *start..*end,
        _ => 0..length,
    };
    Ok(match value {
        Value::String(text) => Value::string(String::from_utf8_lossy(
            text.as_bytes().get(range).unwrap_or(&[]),
        )),
        Value::Bytes(bytes) => Value::Bytes(bytes.get(range).unwrap_or(&[]).into()),
        Value::List(elements) => Value::List(elements.get(range).unwrap_or(&[]).to_vec()),
        _ => Value::Null,
    })
}

fn incompatible(a: &Value, b: &Value) -> Failure {
    error(format!(
        "incompatible types for comparison: {} and {}",
        a.kinds(),
        b.kinds()
    ))
}

fn same_kind(a: &Number, b: &Number) -> bool {
    a.is_integer() == b.is_integer()
}

fn equal(a: &Value, b: &Value) -> Result<bool> {
    match (a, b) {
        (Value::Null, other) | (other, Value::Null) => Ok(*other == Value::Null),
        (Value::Number(x), Value::Number(y)) if same_kind(x, y) => {
            Ok(x.compare(y) == Some(Ordering::Equal))
        }
        (Value::Bool(_), Value::Bool(_)) | (Value::String(_), Value::String(_)) => Ok(a == b),
        (
            Value::List(_) | Value::Struct(_) | Value::Bytes(_),
            Value::List(_) | Value::Struct(_) | Value::Bytes(_),
        ) => Err(error("lists and maps cannot be compared")),
        _ => Err(incompatible(a, b)),
    }
}

fn order(a: &Value, b: &Value) -> Result<Ordering> {
    match (a, b) {
        (Value::Number(x), Value::Number(y)) if same_kind(x, y) => {
            x.compare(y).ok_or_else(|| incompatible(a, b))
        }
        (Value::String(x), Value::String(y)) => Ok(x.cmp(y)),
        (Value::Number(_) | Value::String(_), Value::Number(_) | Value::String(_)) => {
            Err(incompatible(a, b))
        }
        _ => Err(error("invalid type for comparison")),
    }
}
