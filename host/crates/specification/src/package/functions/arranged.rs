//! Those functions of the `hcl` crate that only move the elements of a list.
//!
//! If an element has an unknown or marked part, the function is called with the elements' numbers,
//! which are then replaced in its result. So each part stays as known and as sensitive as it was.

use std::collections::BTreeMap;
use std::ops::Range;

use pravo_cue::builtin::{Failure, Host};
use pravo_cue::{Kinds, Number, Value};
use pravo_terraform::hcl::limits::VALUE_DEPTH;

use super::shared;

/// What a function does with the types of the elements.
#[derive(Clone, Copy)]
pub(super) enum Types {
    Kept,
    /// It converts the elements of each list to one type.
    Unified,
}

/// Calls the HCL function `name`, which only moves elements. `lists` has the positions of the
/// arguments whose elements are moved.
pub(super) fn call(
    name: &str,
    lists: Range<usize>,
    types: Types,
    arguments: &[Value],
    host: &mut dyn Host,
) -> Result<Value, Failure> {
    by_numbers(name, lists, types, arguments, host)
        .map_or_else(|| shared::call(name, arguments, host), Ok)
}

/// Calls a function with numbers in place of the elements of the `lists`, and puts the elements
/// back into its result. `None` leaves the call to the plain function, which also words the errors.
fn by_numbers(
    name: &str,
    lists: Range<usize>,
    types: Types,
    arguments: &[Value],
    host: &mut dyn Host,
) -> Option<Value> {
    let mut arguments = arguments.to_vec();
    let end = lists.end.min(arguments.len());
    let lists = arguments.get_mut(lists.start..end)?;
    for list in &mut *lists {
        if let Value::Handle(node) = list {
            *list = host.read_wrapped(*node)?;
        }
    }
    if lists.iter().all(Value::is_concrete) {
        return None;
    }

    // Replace each element with its index in `elements`.
    let mut elements = Vec::new();
    for list in lists {
        match list {
            Value::List(_) => {}
            // It is read with the other arguments. The function does not return what it cannot see.
            Value::Handle(node) if matches!(host.peek(*node)?, Value::Partial { .. }) => continue,
            _ => return None,
        }
        let Value::List(more) = converted(list, types, host)? else {
            return None;
        };
        let numbers = (elements.len() as i64..).take(more.len());
        *list = Value::List(numbers.map(Value::integer).collect());
        elements.extend(more);
    }

    // Replace each number in the result with the element that it stands for.
    let mut result = shared::call(name, &arguments, host).ok()?;
    let mut open = vec![&mut result];
    let mut budget = host.budget();
    while let Some(part) = open.pop() {
        match part {
            Value::Number(Number::Int(number)) => {
                let element = elements.get(usize::try_from(*number).ok()?)?;
                budget = budget.checked_sub(element.size())?;
                *part = element.clone();
            }
            Value::List(parts) => open.extend(parts),
            Value::Struct(fields) => open.extend(fields.iter_mut().map(|(_, field)| field)),
            _ => return None,
        }
    }
    Some(result)
}

/// A list as it comes back from HCL, with its wrappers in place.
fn converted(list: &Value, types: Types, host: &mut dyn Host) -> Option<Value> {
    let plain = unwrapped(list, host, 0)?;
    if let Types::Unified = types {
        let unified = shared::call("ToList", std::slice::from_ref(&plain), host).ok();
        let unified = unified.and_then(|unified| rewrapped(list, unified, host));
        // HCL finds no common type with an unknown list or struct, so that is left to the apply.
        if unified.is_some() || !has_untyped_part(&plain) {
            return unified;
        }
    }
    let same = shared::call("One", &[Value::List(vec![plain])], host).ok()?;
    rewrapped(list, same, host)
}

fn has_untyped_part(value: &Value) -> bool {
    match value {
        Value::Partial { kinds, .. } => kinds.intersects(Kinds::LIST | Kinds::STRUCT),
        Value::List(elements) => elements.iter().any(has_untyped_part),
        Value::Struct(fields) => fields.iter().any(|(_, field)| has_untyped_part(field)),
        _ => false,
    }
}

/// A copy of a value in which each handle is replaced with its content. Returns `None` if the value
/// is too deep or a handle cannot be read.
fn unwrapped(value: &Value, host: &dyn Host, depth: usize) -> Option<Value> {
    let part = |part: &Value| unwrapped(part, host, depth + 1);
    Some(match value {
        _ if depth > VALUE_DEPTH => return None,
        Value::Handle(wrapper) => part(&host.peek(*wrapper)?)?,
        Value::List(elements) => Value::List(elements.iter().map(part).collect::<Option<_>>()?),
        Value::Struct(fields) => Value::Struct(
            fields
                .iter()
                .map(|(name, field)| Some((name.clone(), part(field)?)))
                .collect::<Option<_>>()?,
        ),
        other => other.clone(),
    })
}

/// Wraps the parts of a converted value that are wrapped in the original.
fn rewrapped(original: &Value, converted: Value, host: &mut dyn Host) -> Option<Value> {
    Some(match (original, converted) {
        (Value::Handle(wrapper), converted) => {
            let content = rewrapped(&host.peek(*wrapper)?, converted, host)?;
            host.rewrap(*wrapper, content)?
        }
        (Value::List(originals), Value::List(elements)) => Value::List(
            std::iter::zip(originals, elements)
                .map(|(original, element)| rewrapped(original, element, host))
                .collect::<Option<_>>()?,
        ),
        (Value::Struct(originals), Value::Struct(mut fields)) => {
            let originals: BTreeMap<_, _> =
                originals.iter().map(|(name, one)| (name, one)).collect();
            for (name, field) in &mut fields {
                let converted = std::mem::replace(field, Value::Null);
                *field = rewrapped(originals.get(&*name)?, converted, host)?;
            }
            Value::Struct(fields)
        }
        (Value::Partial { kinds, .. }, converted) if kinds.intersects(converted.kinds()) => {
            original.clone()
        }
        (Value::List(_) | Value::Struct(_), _) => return None,
        (_, converted) => converted,
    })
}
