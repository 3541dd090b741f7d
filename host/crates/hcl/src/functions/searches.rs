//! Functions that measure a collection, or look for something in it.

use std::collections::BTreeSet;

use unicode_segmentation::UnicodeSegmentation;

use super::arguments::{Arguments, first_type, invalid};
use super::signature::{
    ANY, CONTAINER, Extent, Function, LIST, NUMBER, Parameter, StaticType, function, generic,
};
use crate::failure::{Result, fail};
use crate::host::Revision;
use crate::number::Number;
use crate::types::Type;
use crate::value::{Refinement, Value};

const BOOLS: Parameter = Parameter::of(StaticType::List(&StaticType::Bool));
const CANDIDATE: Parameter = ANY.nullable().known(Extent::Nothing);
const KNOWN_LIST: Parameter = LIST.known(Extent::All);

pub(super) const FUNCTIONS: &[Function] = &[
    function("alltrue", &[BOOLS], StaticType::Bool, all_true),
    function("anytrue", &[BOOLS], StaticType::Bool, |args| {
        Ok(any(args.elements(0)?.iter().map(truth)))
    }),
    function("coalesce", &[CANDIDATE], StaticType::Any, coalesce).rest(CANDIDATE),
    function("coalescelist", &[CANDIDATE], StaticType::Any, coalesce_list).rest(CANDIDATE),
    function(
        "contains",
        &[ANY, ANY.nullable()],
        StaticType::Bool,
        contains,
    )
    .charges_own_work(),
    generic("element", &[CONTAINER, NUMBER], element_type, |args| {
        element_at_wrapped_index(args, args.ordered(0)?).cloned()
    })
    .nullable()
    .charges_own_work(),
    function("index", &[ANY, ANY], StaticType::Number, index),
    function(
        "length",
        &[CONTAINER.known(Extent::Nothing)],
        StaticType::Number,
        length,
    )
    .charges_own_work(),
    generic(
        "matchkeys",
        &[KNOWN_LIST, KNOWN_LIST, KNOWN_LIST],
        |args| {
            args.unified([args.ty(1)?, args.ty(2)?])
                .and(first_type(args))
        },
        match_keys,
    ),
    generic("one", &[ANY], only_type, only).nullable(),
];

/// The truth of a bool, where null counts as false. `None` if the value is unknown.
fn truth(value: &Value) -> Option<bool> {
    value.is_known().then(|| value.as_bool() == Some(true))
}

fn all_true(args: &Arguments<'_>) -> Result<Value> {
    let outcome = args
        .elements(0)?
        .iter()
        .map(truth)
        .find(|truth| *truth != Some(true))
        .unwrap_or(Some(true));
    Ok(outcome.map_or_else(|| Value::unknown(Type::Bool), Value::from))
}

/// True if any of `truths` is. Otherwise, unknown if any is `None`, and else false.
fn any(truths: impl Iterator<Item = Option<bool>>) -> Value {
    let mut is_known = true;
    for truth in truths {
        match truth {
            Some(true) => return true.into(),
            other => is_known &= other.is_some(),
        }
    }
    if is_known {
        false.into()
    } else {
        Value::unknown(Type::Bool)
    }
}

/// Whether each element is equal to the second argument.
fn matches<'a>(
    args: &'a Arguments<'_>,
    elements: &'a [Value],
) -> Result<impl Iterator<Item = Option<bool>> + 'a> {
    let wanted = args.value(1)?;
    args.budget().spend(if wanted.is_wholly_known() {
        0
    } else {
        elements.len().saturating_mul(wanted.size())
    })?;
    Ok(elements.iter().map(|element| element.equals(wanted)))
}

/// `contains(sequence, value)`. The result is unknown if no element is equal but one may turn out
/// to be. The function charges the budget itself, so the binary search in a set of strings does not
/// pay for the set's size.
fn contains(args: &Arguments<'_>) -> Result<Value> {
    let collection = args.value(0)?;
    let elements = args.elements(0)?;
    let wanted = args.value(1)?;
    if wanted.is_null() && !args.evaluator.has(Revision::NullArguments) {
        return Err(invalid(
            1,
            "it must not be null before Terraform 1.16 and OpenTofu 1.13",
        ));
    }
    // Modules look up each name of a `fileset` in another one, and a set is sorted.
    if *collection.ty() == Type::set(Type::String)
        && collection.is_wholly_known()
        && wanted.as_str().is_some()
    {
        let wanted = wanted.identity();
        let found = elements.binary_search_by(|element| element.identity().cmp(&wanted));
        return Ok(found.is_ok().into());
    }
    args.budget()
        .spend(collection.size().saturating_add(wanted.size()))?;
    Ok(any(matches(args, elements)?))
}

fn index(args: &Arguments<'_>) -> Result<Value> {
    match matches(args, args.ordered(0)?)?
        .enumerate()
        .find(|(_, equal)| *equal != Some(false))
    {
        Some((index, Some(_))) => Ok(index.into()),
        Some((_, None)) => Ok(Value::unknown(Type::Number)),
        None => Err(invalid(1, "it is not in the list")),
    }
}

/// `coalesce(values…)`: the first argument that is neither null nor `""`, in the type that all have
/// in common.
fn coalesce(args: &Arguments<'_>) -> Result<Value> {
    let ty = args.unified(args.values.iter().map(Value::ty))?;
    for index in 0..args.values.len() {
        match args.converted(index, &ty)? {
            value if !value.is_known() => return Ok(Value::unknown(ty)),
            value if value.is_null() || value.as_str() == Some("") => {}
            value => return Ok(value),
        }
    }
    fail("all arguments are null or empty strings")
}

/// `coalescelist(lists…)`: the first argument that has elements. The result is unknown if an
/// unknown argument comes before it.
fn coalesce_list(args: &Arguments<'_>) -> Result<Value> {
    (0..args
        .values
        .iter()
        .take_while(|value| value.is_known())
        .count())
        .try_for_each(|index| args.ordered_type(index).map(drop))?;
    match args.values.iter().find(|value| {
        !value.is_known()
            || value
                .as_sequence()
                .is_some_and(|elements| !elements.is_empty())
    }) {
        Some(value) if value.is_known() => Ok(value.clone()),
        Some(_) => Ok(Value::untyped()),
        None => fail("all arguments are null or empty"),
    }
}

/// The item of `all` at the index in the second argument. The index wraps around, and a negative
/// one counts from the end.
///
/// Terraform 1.11 refuses a negative index into a tuple. That is recorded as a leniency, so that
/// `try` can tell that its result depends on the version.
fn element_at_wrapped_index<'t, T>(args: &Arguments<'_>, all: &'t [T]) -> Result<&'t T> {
    let index = args.integer(1)?;
    let length = all.len() as i64;
    let element = index
        .checked_rem_euclid(length)
        .and_then(|position| all.get(usize::try_from(position).ok()?))
        .ok_or_else(|| invalid(0, "it is empty"))?;
    if index % length < 0 && matches!(args.ty(0)?, Type::Tuple(_)) && !args.evaluator.follows_1_15()
    {
        args.evaluator.leniency.set(Some(
            "`element` takes no negative index into a tuple; use `tolist`, or add the length",
        ));
    }
    Ok(element)
}

fn element_type(args: &Arguments<'_>) -> Result<Type> {
    match args.ordered_type(0)? {
        Type::Tuple(types) if args.value(1)?.is_known() => {
            element_at_wrapped_index(args, types).cloned()
        }
        ty => Ok(ty.element().cloned().unwrap_or(Type::Dynamic)),
    }
}

/// `length(value)`. For an unknown value, the result has the bounds that are known for its length.
fn length(args: &Arguments<'_>) -> Result<Value> {
    let value = args.value(0)?;
    let between = |min: usize, max: Option<Number>| {
        Value::refined(
            Type::Number,
            Refinement {
                min: Some(min.into()),
                max,
                ..Refinement::not_null()
            },
        )
    };
    let known = value.bounds();
    Ok(match (value.ty(), value.as_str()) {
        (_, Some(text)) => text.graphemes(true).count().into(),
        (Type::String, None) => between(known.prefix.graphemes(true).count(), None),
        (Type::Tuple(types), _) => types.len().into(),
        (Type::Object(types), _) => types.len().into(),
        (Type::List(_) | Type::Set(_) | Type::Map(_), _) => between(
            known.min_length,
            Some(known.max_length.map_or(i64::MAX.into(), Number::from)),
        ),
        (Type::Dynamic, _) => Value::unknown(Type::Number),
        (Type::Bool | Type::Number, _) => return Err(args.expected(0, "a string or a collection")),
    })
}

/// `matchkeys(values, keys, wanted)`: the values whose corresponding key is among `wanted`.
fn match_keys(args: &Arguments<'_>) -> Result<Value> {
    let ty = args.unified([args.ty(1)?, args.ty(2)?])?;
    let values = args.elements(0)?;
    let keys = args.converted(1, &ty)?;
    let wanted = args.converted(2, &ty)?;
    if values.len() != args.elements(1)?.len() {
        return Err(invalid(1, "there must be as many keys as values"));
    }
    let wanted: BTreeSet<_> = wanted.items().map(|(_, key)| key.identity()).collect();
    let found = values
        .iter()
        .zip(keys.items())
        .filter(|(_, (_, key))| wanted.contains(&key.identity()));
    Ok(Value::sequence(
        args.ty(0)?,
        found.map(|(value, _)| value.clone()).collect(),
    ))
}

fn only_type(args: &Arguments<'_>) -> Result<Type> {
    match args.ty(0)? {
        Type::List(element) | Type::Set(element) => Ok(Type::clone(element)),
        Type::Tuple(types) if types.len() <= 1 => {
            Ok(types.first().cloned().unwrap_or(Type::Dynamic))
        }
        Type::Tuple(_) => Err(invalid(0, "it has more than one element")),
        _ => Err(args.expected(0, "a list, a set or a tuple")),
    }
}

/// `one(sequence)`: the only element, or null if there is none.
fn only(args: &Arguments<'_>) -> Result<Value> {
    match args.elements(0)? {
        [] => only_type(args).map(Value::null),
        [element] => Ok(element.clone()),
        _ if !args.value(0)?.has_known_length() => only_type(args).map(Value::unknown),
        _ => Err(invalid(0, "it has more than one element")),
    }
}
