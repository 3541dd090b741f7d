//! Conversion of a value to a type. Marks stay where they are, and where the target says `any`, the
//! value keeps its type.

use std::collections::BTreeMap;

use super::{Type, unify};
use crate::failure::{Failure, Result, fail, quoted};
use crate::limits::Budget;
use crate::number::Number;
use crate::value::{Data, Entries, Name, Refinement, Value};

/// Converts `value` to the type `target`, keeping its marks. Where `target` says `any`, the value
/// keeps its own type.
pub(crate) fn convert(value: &Value, target: &Type, budget: &Budget) -> Result<Value> {
    if *target == Type::Dynamic || value.ty() == target {
        return Ok(value.clone());
    }

    budget.spend(1)?;
    let converted = match (value.data(), target) {
        (Data::Null, _) => Value::null(convert_type_only(value, target, budget)?),
        (Data::Unknown(_), _) => convert_unknown(value, target, budget)?,
        (Data::Bool(value), Type::String) => Value::string(value.to_string()),
        (Data::Number(number), Type::String) => {
            budget.spend(number.digits())?;
            Value::string(number.to_string())
        }
        (Data::String(text), Type::Number) => {
            let number = Number::read(text)
                .or_else(|failure| budget.exceed(failure.message))?
                .ok_or_else(|| Failure::new(format!("{} is not a number", quoted(text))))?;
            budget.spend(number.digits())?;
            number.into()
        }
        (Data::String(text), Type::Bool) => match &**text {
            "true" | "1" => true.into(),
            "false" | "0" => false.into(),
            _ => {
                return fail(format!(
                    "{} is neither \"true\" nor \"false\"",
                    quoted(text)
                ));
            }
        },

        // The unknown elements of a set may turn out to be equal, so the list is unknown.
        (Data::Sequence(_), Type::List(_)) if !value.has_known_length() => {
            Value::unknown(convert_type_only(value, target, budget)?)
        }
        (Data::Sequence(elements), Type::List(element) | Type::Set(element)) => {
            let (element, elements) = to_elements(value, elements.iter(), element, target, budget)?;
            Value::sequence(&target.with_element(element), elements)
        }
        (Data::Mapping(entries), Type::Map(element)) => {
            let (element, values) = to_elements(value, entries.values(), element, target, budget)?;
            Value::map(element, entries.keys().cloned().zip(values).collect())
        }
        (Data::Sequence(elements), Type::Tuple(types)) if matches!(value.ty(), Type::Tuple(_)) => {
            if elements.len() != types.len() {
                return fail(format!(
                    "expected a tuple of {} elements, found {}",
                    types.len(),
                    elements.len()
                ));
            }
            Value::tuple(convert_parts(
                value,
                elements.iter().zip(types.iter()),
                budget,
            )?)
        }
        (Data::Mapping(entries), Type::Object(types)) => object_of(types, |name, ty| {
            Some(convert(entries.get(name)?, ty, budget))
        })?,
        _ => return Err(mismatch(value.ty(), target)),
    };
    Ok(converted.marked(value.marks()))
}

/// An object with the wanted attributes. `attribute` returns `None` for one that is missing.
pub(super) fn object_of<T>(
    wanted: &BTreeMap<Name, T>,
    attribute: impl Fn(&str, &T) -> Option<Result<Value>>,
) -> Result<Value> {
    let attributes = wanted.iter().map(|(name, target)| {
        let value = attribute(name, target)
            .ok_or_else(|| Failure::new(format!("the attribute {} is required", quoted(name))))?
            .map_err(|failure| failure.within(format!("attribute {}", quoted(name))))?;
        Ok((name.clone(), value))
    });
    attributes.collect::<Result<Entries>>().map(Value::object)
}

fn mismatch(found: &Type, target: &Type) -> Failure {
    if (found.is_sequence() && target.is_sequence()) || (found.is_mapping() && target.is_mapping())
    {
        return Failure::new(format!(
            "{} with these elements cannot be converted to {}",
            found.describe(),
            target.describe()
        ));
    }
    Failure::new(format!(
        "expected {}, found {}",
        target.describe(),
        found.describe()
    ))
}

/// The type of the result for a value that has no parts to convert.
fn convert_type_only(value: &Value, target: &Type, budget: &Budget) -> Result<Type> {
    let ty =
        converted_type(value.ty(), target, budget).ok_or_else(|| mismatch(value.ty(), target))?;
    budget.spend(ty.size_and_depth().0)?;
    Ok(ty)
}

/// Converts an unknown value. Keeps whether it can be null, and the bounds on its length.
///
/// A tuple or an object has as many elements as its type. In a set, equal elements merge, so the
/// least length is at most 1.
fn convert_unknown(value: &Value, target: &Type, budget: &Budget) -> Result<Value> {
    let known = value.bounds();
    let (min_length, max_length) = match value.ty() {
        _ if target.element().is_none() => (0, None),
        structure @ (Type::Tuple(_) | Type::Object(_)) => {
            (structure.parts().count(), Some(structure.parts().count()))
        }
        _ => (known.min_length, known.max_length),
    };
    let min_length = if matches!(target, Type::Set(_)) {
        min_length.min(1)
    } else {
        min_length
    };
    Ok(Value::refined(
        convert_type_only(value, target, budget)?,
        Refinement {
            not_null: known.not_null,
            min_length,
            max_length,
            ..Refinement::default()
        },
    ))
}

/// Converts each part of `whole` to the type that it is paired with. A failure names the part's key
/// or index.
fn convert_parts<'v>(
    whole: &Value,
    parts: impl Iterator<Item = (&'v Value, &'v Type)>,
    budget: &Budget,
) -> Result<Vec<Value>> {
    let key = |index: usize| {
        whole
            .as_mapping()
            .and_then(|entries| entries.keys().nth(index))
            .map_or(index.to_string(), |key| quoted(key))
    };
    let locate = |failure: Failure, index| failure.within(format!("element {}", key(index)));
    parts
        .enumerate()
        .map(|(index, (part, ty))| {
            convert(part, ty, budget).map_err(|failure| locate(failure, index))
        })
        .collect()
}

/// Converts the parts of `whole` to one type that fits `element`, the element type of `target`.
/// Returns that type and the converted parts.
fn to_elements<'v>(
    whole: &Value,
    parts: impl ExactSizeIterator<Item = &'v Value>,
    element: &'v Type,
    target: &Type,
    budget: &Budget,
) -> Result<(Type, Vec<Value>)> {
    if parts.len() == 0 {
        return Ok((
            convert_type_only(whole, target, budget)?
                .element()
                .unwrap_or(element)
                .clone(),
            Vec::new(),
        ));
    }

    budget.spend(parts.len())?;
    let parts = convert_parts(whole, parts.map(|part| (part, element)), budget)?;
    if !element.has_dynamic() {
        return Ok((element.clone(), parts));
    }

    // `element` contains `any`, so the parts may still have different types.
    let differing = || {
        Failure::new(format!(
            "the elements of {} must all have the same type",
            target.describe()
        ))
    };
    let unified =
        unify(&parts.iter().map(Value::ty).collect::<Vec<_>>(), budget).ok_or_else(differing)?;
    let mut parts = convert_parts(whole, parts.iter().map(|part| (part, &unified)), budget)?;
    // Only a map gets a second round, in which an untyped null or unknown takes on the type of the
    // collections beside it.
    if target.is_mapping() {
        let typed: Vec<&Type> = parts
            .iter()
            .map(Value::ty)
            .filter(|ty| **ty != Type::Dynamic)
            .collect();
        let unified = unify(&typed, budget).ok_or_else(differing)?;
        parts = convert_parts(whole, parts.iter().map(|part| (part, &unified)), budget)?;
    }

    let element = parts.first().map_or(&unified, Value::ty).clone();
    if parts.iter().all(|part| *part.ty() == element) {
        Ok((element, parts))
    } else {
        Err(differing())
    }
}

/// The type that values of type `from` have after a conversion, or `None` if none of them can be
/// converted.
pub(crate) fn converted_type(from: &Type, target: &Type, budget: &Budget) -> Option<Type> {
    budget.spend(1).ok()?;
    match (from, target) {
        (_, Type::Dynamic) => Some(from.clone()),
        (Type::Dynamic, _)
        | (Type::Bool | Type::Number, Type::String)
        | (Type::String, Type::Bool | Type::Number) => Some(target.clone()),
        _ if from == target => Some(target.clone()),
        (_, Type::List(element) | Type::Set(element)) if from.is_sequence() => {
            element_type(from, element, budget).map(|ty| target.with_element(ty))
        }
        (_, Type::Map(element)) if from.is_mapping() => {
            element_type(from, element, budget).map(Type::map)
        }
        (Type::Tuple(from), Type::Tuple(types)) if from.len() == types.len() => from
            .iter()
            .zip(types.iter())
            .map(|(from, ty)| converted_type(from, ty, budget))
            .collect::<Option<_>>()
            .map(Type::Tuple),
        (_, Type::Object(types)) if from.is_mapping() => {
            let attributes = types.iter().map(|(name, ty)| {
                let part = if let Type::Object(attributes) = from {
                    attributes.get(name)
                } else {
                    from.element()
                };
                Some((name.clone(), converted_type(part?, ty, budget)?))
            });
            attributes.collect::<Option<Vec<_>>>().map(Type::object)
        }
        _ => None,
    }
}

/// The element type that results from converting `from` to a collection of `element`, or `None` if
/// that is impossible.
fn element_type(from: &Type, element: &Type, budget: &Budget) -> Option<Type> {
    let parts: Vec<Type> = from
        .parts()
        .map(|part| converted_type(part, element, budget))
        .collect::<Option<_>>()?;
    if parts.is_empty() || !element.has_dynamic() {
        return Some(element.clone());
    }
    match unify(&parts.iter().collect::<Vec<_>>(), budget) {
        Some(Type::Dynamic)
            if from.is_sequence() && parts.iter().any(|part| *part != Type::Dynamic) =>
        {
            None
        }
        // Parts that do not fit together only show when they are converted.
        None if *element != Type::Dynamic => Some(element.clone()),
        unified => unified,
    }
}
