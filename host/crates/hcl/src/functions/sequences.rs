//! Functions that make a list or a tuple from others.

use std::collections::BTreeSet;

use super::arguments::{Arguments, first_type, invalid};
use super::signature::{
    CONTAINER, Extent, Function, LIST, NUMBER, STRINGS, StaticType, function, generic,
};
use crate::failure::Result;
use crate::types::{Type, convert};
use crate::value::{Marks, Refinement, Value};

pub(super) const FUNCTIONS: &[Function] = &[
    generic(
        "chunklist",
        &[LIST.unmarked(Extent::Top), NUMBER],
        |args| first_type(args).map(Type::list),
        chunks,
    ),
    function(
        "compact",
        &[STRINGS.known(Extent::All)],
        StaticType::List(&StaticType::String),
        compact,
    ),
    generic("concat", &[CONTAINER], concatenated_type, concatenate).rest(CONTAINER),
    generic("distinct", &[LIST.known(Extent::All)], first_type, distinct),
    function("flatten", &[CONTAINER], StaticType::Any, flatten),
    generic("reverse", &[CONTAINER], reversed_type, reverse),
    generic("slice", &[CONTAINER, NUMBER, NUMBER], slice_type, slice),
    function(
        "sort",
        &[STRINGS.known(Extent::Nothing)],
        StaticType::List(&StaticType::String),
        sort,
    ),
];

/// `chunklist(list, size)`. A size of zero puts all elements into one chunk.
fn chunks(args: &Arguments<'_>) -> Result<Value> {
    let ty = args.ty(0)?;
    let size = match args.count(1)? {
        0 => usize::MAX,
        size => size,
    };
    Ok(Value::list(
        ty.clone(),
        args.elements(0)?
            .chunks(size)
            .map(|chunk| Value::sequence(ty, chunk.to_vec()))
            .collect(),
    ))
}

fn compact(args: &Arguments<'_>) -> Result<Value> {
    Ok(Value::strings(
        args.elements(0)?
            .iter()
            .filter_map(Value::as_str)
            .filter(|text| !text.is_empty()),
    ))
}

/// The type of the result, if all arguments are lists that have one in common.
fn common_list(args: &Arguments<'_>) -> Result<Option<Type>> {
    let types: Vec<&Type> = (0..args.values.len())
        .map(|index| args.ordered_type(index))
        .collect::<Result<_>>()?;
    Ok(if types.iter().all(|ty| matches!(ty, Type::List(_))) {
        args.unified(types).ok()
    } else {
        None
    })
}

/// The type of `concat`'s result when an argument is unknown: a list if the arguments are
/// compatible lists, a tuple if the types of all elements are known, and otherwise any type.
fn concatenated_type(args: &Arguments<'_>) -> Result<Type> {
    let types = |value: &Value| match value.as_sequence() {
        Some(elements) => Some(
            elements
                .iter()
                .map(|element| element.ty().clone())
                .collect::<Vec<_>>(),
        ),
        None => value
            .ty()
            .element()
            .is_none()
            .then(|| value.ty().parts().cloned().collect()),
    };
    let tuple = || {
        args.values
            .iter()
            .map(types)
            .collect::<Option<Vec<_>>>()
            .map_or(Type::Dynamic, |types| Type::Tuple(types.concat().into()))
    };
    Ok(common_list(args)?.unwrap_or_else(tuple))
}

fn concatenate(args: &Arguments<'_>) -> Result<Value> {
    let ty = common_list(args)?.unwrap_or(Type::Dynamic);
    let mut elements = Vec::new();
    for index in 0..args.values.len() {
        elements.extend_from_slice(
            args.converted(index, &ty)?
                .as_sequence()
                .unwrap_or_default(),
        );
    }
    // Where the common type says `any`, the elements can still differ.
    if ty.has_dynamic() && !elements.is_empty() {
        return convert(&Value::tuple(elements), &ty, args.budget());
    }
    Ok(Value::sequence(&ty, elements))
}

fn distinct(args: &Arguments<'_>) -> Result<Value> {
    let mut seen = BTreeSet::new();
    Ok(Value::sequence(
        args.ty(0)?,
        args.elements(0)?
            .iter()
            .filter(|element| seen.insert(element.identity()))
            .cloned()
            .collect(),
    ))
}

fn flatten(args: &Arguments<'_>) -> Result<Value> {
    args.elements(0)?;
    let mut leaves = Vec::new();
    let mut marks = Marks::NONE;
    let is_known = collect_leaves(args.value(0)?, &mut leaves, &mut marks);
    Ok(if is_known {
        Value::tuple(leaves)
    } else {
        Value::untyped()
    }
    .marked(marks))
}

/// Appends to `leaves` what is inside the nested sequences of `value`, and adds the marks of those
/// sequences to `marks`. Returns whether the number of leaves is known.
fn collect_leaves(value: &Value, leaves: &mut Vec<Value>, marks: &mut Marks) -> bool {
    if value.is_null() || !(value.ty().is_sequence() || value.is_untyped()) {
        leaves.push(value.clone());
        return true;
    }
    *marks |= value.marks();
    let elements = value.as_sequence().unwrap_or_default();
    elements
        .iter()
        .fold(value.has_known_length(), |is_known, element| {
            collect_leaves(element, leaves, marks) && is_known
        })
}

fn reversed_type(args: &Arguments<'_>) -> Result<Type> {
    match args.ty(0)? {
        Type::List(element) | Type::Set(element) => Ok(Type::List(element.clone())),
        Type::Tuple(types) => Ok(Type::Tuple(types.iter().rev().cloned().collect())),
        _ => Err(args.expected(0, "a list, a set or a tuple")),
    }
}

fn reverse(args: &Arguments<'_>) -> Result<Value> {
    Ok(Value::sequence(
        &reversed_type(args)?,
        args.elements(0)?.iter().rev().cloned().collect(),
    ))
}

/// The part of `all` from the index in the second argument up to that in the third.
fn slice_by_arguments<'t, T>(args: &Arguments<'_>, all: &'t [T]) -> Result<&'t [T]> {
    let start = args.count(1)?;
    let end = args.count(2)?;
    let head = all.get(..end).ok_or_else(|| {
        invalid(
            2,
            format!("the end is {end}, but the length is {}", all.len()),
        )
    })?;
    head.get(start..)
        .ok_or_else(|| invalid(1, "the start is after the end"))
}

fn slice_type(args: &Arguments<'_>) -> Result<Type> {
    match args.ordered_type(0)? {
        Type::Tuple(types) if args.rest(1).iter().all(Value::is_known) => {
            Ok(Type::Tuple(slice_by_arguments(args, types)?.into()))
        }
        Type::Tuple(_) => Ok(Type::Dynamic),
        list => Ok(list.clone()),
    }
}

fn slice(args: &Arguments<'_>) -> Result<Value> {
    Ok(Value::sequence(
        args.ty(0)?,
        slice_by_arguments(args, args.ordered(0)?)?.to_vec(),
    ))
}

fn sort(args: &Arguments<'_>) -> Result<Value> {
    let list = args.value(0)?;
    if !list.is_wholly_known() {
        return Ok(Value::refined(
            list.ty().clone(),
            Refinement {
                not_null: true,
                ..list.bounds()
            },
        ));
    }
    let mut texts = args.texts(0)?;
    texts.sort_unstable();
    Ok(Value::strings(texts))
}
