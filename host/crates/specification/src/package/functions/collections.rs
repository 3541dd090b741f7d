//! Functions that pass members on without reading them. Each member stays as known and as sensitive
//! as it was, and a resource stays a reference to itself.

use std::collections::BTreeMap;
use std::sync::Arc;

use pravo_cue::builtin::{Failure, Host};
use pravo_cue::{Kinds, Number, Value};

use super::{read, unknown};

type Outcome = Result<Value, Failure>;

/// Reads an argument, which has to be of one of these kinds.
fn argument(arguments: &[Value], index: usize, wanted: Kinds, host: &mut dyn Host) -> Outcome {
    let value = read(arguments.get(index).unwrap_or(&Value::Null), host)?;
    if value.kinds().intersects(wanted) {
        Ok(value)
    } else {
        Err(Failure::eval(format!(
            "argument {}: expected {wanted}, found {}",
            index + 1,
            value.kinds()
        )))
    }
}

/// Merges structs, where a later field replaces an earlier one. A single list stands for its
/// elements, like `...` in HCL.
pub(super) fn merge(arguments: &[Value], host: &mut dyn Host) -> Outcome {
    let structs = match argument(arguments, 0, Kinds::TOP, host)? {
        Value::List(elements) if arguments.len() == 1 => elements,
        Value::Partial { .. } if arguments.len() == 1 => return Ok(unknown(Kinds::STRUCT)),
        _ => arguments.to_vec(),
    };
    let mut merged = BTreeMap::new();
    let mut is_known = true;
    for index in 0..structs.len() {
        match argument(&structs, index, Kinds::STRUCT | Kinds::NULL, host)? {
            Value::Struct(fields) => merged.extend(fields),
            Value::Null => {}
            _ => is_known = false,
        }
    }
    if is_known {
        Ok(Value::Struct(merged.into_iter().collect()))
    } else {
        unknown_from(arguments, Kinds::STRUCT, host)
    }
}

pub(super) fn concat(arguments: &[Value], host: &mut dyn Host) -> Outcome {
    let mut all = Vec::new();
    for index in 0..arguments.len() {
        match argument(arguments, index, Kinds::LIST, host)? {
            Value::List(elements) => all.extend(elements),
            _ => return unknown_from(arguments, Kinds::LIST, host),
        }
    }
    Ok(Value::List(all))
}

/// An unknown result, with the dependencies and marks of every member that it may turn out to have.
fn unknown_from(arguments: &[Value], kinds: Kinds, host: &mut dyn Host) -> Outcome {
    super::read_all(&Value::List(arguments.to_vec()), host, 0).map(|_| unknown(kinds))
}

/// The element of a list at an index, which wraps around.
pub(super) fn element(arguments: &[Value], host: &mut dyn Host) -> Outcome {
    match (
        argument(arguments, 0, Kinds::LIST, host)?,
        argument(arguments, 1, Kinds::INT, host)?,
    ) {
        (Value::List(elements), Value::Number(Number::Int(index))) => index
            .checked_rem_euclid(elements.len() as i64)
            .and_then(|index| elements.into_iter().nth(index as usize))
            .ok_or_else(|| Failure::eval("the list is empty")),
        (_, Value::Number(index)) if !matches!(index, Number::Int(_)) => {
            Err(Failure::eval("the index is too large"))
        }
        _ => unknown_from(arguments, Kinds::TOP, host),
    }
}

/// The field of a struct with a given name, or else the third argument.
pub(super) fn lookup(arguments: &[Value], host: &mut dyn Host) -> Outcome {
    match (
        argument(arguments, 0, Kinds::STRUCT, host)?,
        argument(arguments, 1, Kinds::STRING, host)?,
    ) {
        (Value::Struct(fields), Value::String(key)) => {
            let found = fields
                .iter()
                .find(|(name, _)| *name == key)
                .map(|(_, value)| value);
            Ok(found.or(arguments.get(2)).cloned().unwrap_or(Value::Null))
        }
        _ => unknown_from(arguments, Kinds::TOP, host),
    }
}

pub(super) fn keys(arguments: &[Value], host: &mut dyn Host) -> Outcome {
    by_name(arguments, host, |(name, _)| Value::String(name))
}

pub(super) fn values(arguments: &[Value], host: &mut dyn Host) -> Outcome {
    by_name(arguments, host, |(_, value)| value)
}

/// One element for each field, in the order of their names.
fn by_name(
    arguments: &[Value],
    host: &mut dyn Host,
    element: fn((Arc<str>, Value)) -> Value,
) -> Outcome {
    Ok(match argument(arguments, 0, Kinds::STRUCT, host)? {
        Value::Struct(fields) => {
            let sorted: BTreeMap<_, _> = fields.into_iter().collect();
            Value::List(sorted.into_iter().map(element).collect())
        }
        _ => unknown(Kinds::LIST),
    })
}
