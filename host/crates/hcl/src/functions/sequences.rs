//! Functions that make a list or a tuple from others.

use std::collections::BTreeSet;

use super::arguments::{Arguments, first_type, invalid};
use super::signature::{
    CONTAINER, Extent, Function, Kind, LIST, NUMBER, STRINGS, function, generic,
};
use crate::failure::Result;
use crate::types::{Type, convert};
use crate::value::{Marks, Refinement, Value};

pub(super) const FUNCTIONS: &[Function] = &[
    generic(
        "chunklist",
        &[LIST.unmarked(Extent::Top), NUMBER],
        |a| first_type(a).map(Type::list),
        chunks,
    ),
    function(
        "compact",
        &[STRINGS.known(Extent::All)],
        Kind::List(&Kind::String),
        compact,
    ),
    generic("concat", &[CONTAINER], concatenated_type, concatenate).rest(CONTAINER),
    generic("distinct", &[LIST.known(Extent::All)], first_type, distinct),
    function("flatten", &[CONTAINER], Kind::Any, flatten),
    generic("reverse", &[CONTAINER], reversed_type, reverse),
    generic("slice", &[CONTAINER, NUMBER, NUMBER], slice_type, slice),
    function(
        "sort",
        &[STRINGS.known(Extent::Nothing)],
        Kind::List(&Kind::String),
        sort,
    ),
];

fn chunks(a: &Arguments<'_>) -> Result<Value> {
    let ty = a.ty(0)?;
    let size = match a.count(1)? {
        0 => usize::MAX,
        size => size,
    };
    Ok(Value::list(
        ty.clone(),
        a.elements(0)?
            .chunks(size)
            .map(|chunk| Value::sequence(ty, chunk.to_vec()))
            .collect(),
    ))
}

fn compact(a: &Arguments<'_>) -> Result<Value> {
    Ok(Value::strings(
        a.elements(0)?
            .iter()
            .filter_map(Value::as_str)
            .filter(|text| !text.is_empty()),
    ))
}

/// The type of the result, if all arguments are lists that have one in common.
fn common_list(a: &Arguments<'_>) -> Result<Option<Type>> {
    let types: Vec<&Type> = (0..a.values.len())
        .map(|index| a.ordered_type(index))
        .collect::<Result<_>>()?;
    Ok(if types.iter().all(|ty| matches!(ty, Type::List(_))) {
        a.unified(types).ok()
    } else {
        None
    })
}

fn concatenated_type(a: &Arguments<'_>) -> Result<Type> {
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
        a.values
            .iter()
            .map(types)
            .collect::<Option<Vec<_>>>()
            .map_or(Type::Dynamic, |types| Type::Tuple(types.concat().into()))
    };
    Ok(common_list(a)?.unwrap_or_else(tuple))
}

fn concatenate(a: &Arguments<'_>) -> Result<Value> {
    let ty = common_list(a)?.unwrap_or(Type::Dynamic);
    let mut elements = Vec::new();
    for index in 0..a.values.len() {
        elements.extend_from_slice(a.converted(index, &ty)?.as_sequence().unwrap_or_default());
    }
    // Where the common type says `any`, the elements can still differ.
    if ty.has_dynamic() && !elements.is_empty() {
        return convert(&Value::tuple(elements), &ty, a.budget());
    }
    Ok(Value::sequence(&ty, elements))
}

fn distinct(a: &Arguments<'_>) -> Result<Value> {
    let mut seen = BTreeSet::new();
    Ok(Value::sequence(
        a.ty(0)?,
        a.elements(0)?
            .iter()
            .filter(|element| seen.insert(element.identity()))
            .cloned()
            .collect(),
    ))
}

fn flatten(a: &Arguments<'_>) -> Result<Value> {
    a.elements(0)?;
    let mut leaves = Vec::new();
    let mut marks = Marks::NONE;
    let is_known = collect_leaves(a.value(0)?, &mut leaves, &mut marks);
    Ok(if is_known {
        Value::tuple(leaves)
    } else {
        Value::untyped()
    }
    .marked(marks))
}

/// Returns whether it is known how many there are.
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

fn reversed_type(a: &Arguments<'_>) -> Result<Type> {
    match a.ty(0)? {
        Type::List(element) | Type::Set(element) => Ok(Type::List(element.clone())),
        Type::Tuple(types) => Ok(Type::Tuple(types.iter().rev().cloned().collect())),
        _ => Err(a.expected(0, "a list, a set or a tuple")),
    }
}

fn reverse(a: &Arguments<'_>) -> Result<Value> {
    Ok(Value::sequence(
        &reversed_type(a)?,
        a.elements(0)?.iter().rev().cloned().collect(),
    ))
}

fn cut<'t, T>(a: &Arguments<'_>, all: &'t [T]) -> Result<&'t [T]> {
    let start = a.count(1)?;
    let end = a.count(2)?;
    let head = all.get(..end).ok_or_else(|| {
        invalid(
            2,
            format!("the end is {end}, but the length is {}", all.len()),
        )
    })?;
    head.get(start..)
        .ok_or_else(|| invalid(1, "the start is after the end"))
}

fn slice_type(a: &Arguments<'_>) -> Result<Type> {
    match a.ordered_type(0)? {
        Type::Tuple(types) if a.rest(1).iter().all(Value::is_known) => {
            Ok(Type::Tuple(cut(a, types)?.into()))
        }
        Type::Tuple(_) => Ok(Type::Dynamic),
        list => Ok(list.clone()),
    }
}

fn slice(a: &Arguments<'_>) -> Result<Value> {
    Ok(Value::sequence(a.ty(0)?, cut(a, a.ordered(0)?)?.to_vec()))
}

fn sort(a: &Arguments<'_>) -> Result<Value> {
    let list = a.value(0)?;
    if !list.is_wholly_known() {
        return Ok(Value::refined(
            list.ty().clone(),
            Refinement {
                not_null: true,
                ..list.bounds()
            },
        ));
    }
    let mut texts = a.texts(0)?;
    texts.sort_unstable();
    Ok(Value::strings(texts))
}
