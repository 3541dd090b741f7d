//! Functions on sets.

use std::collections::BTreeSet;

use super::arguments::Arguments;
use super::signature::{CONTAINER, Extent, Function, Parameter, StaticType, function, generic};
use crate::failure::Result;
use crate::types::{Type, convert};
use crate::value::{Refinement, Value};

const SET: Parameter = Parameter::of(StaticType::Set(&StaticType::Any));
const KNOWN_SET: Parameter = SET.known(Extent::All);
const FACTOR: Parameter = CONTAINER.known(Extent::Nothing);

pub(super) const FUNCTIONS: &[Function] = &[
    generic("setintersection", &[KNOWN_SET], common_type, |args| {
        filter_first_set(args, true)
    })
    .rest(KNOWN_SET),
    function("setproduct", &[FACTOR, FACTOR], StaticType::Any, product).rest(FACTOR),
    generic(
        "setsubtract",
        &[KNOWN_SET, KNOWN_SET],
        common_type,
        |args| filter_first_set(args, false),
    ),
    generic("setunion", &[SET], common_type, union).rest(SET),
];

/// The set type to which all arguments can be converted. `[]` says nothing about the type of the
/// elements.
fn common_type(args: &Arguments<'_>) -> Result<Type> {
    let is_blank = |set: &Value| {
        set.ty().element() == Some(&Type::Dynamic) && set.as_sequence().is_some_and(<[_]>::is_empty)
    };
    args.unified(
        args.values
            .iter()
            .filter(|set| !is_blank(set))
            .filter_map(|set| set.ty().element()),
    )
    .map(Type::set)
}

/// The elements of each argument, in the common type.
fn members(args: &Arguments<'_>, ty: &Type) -> Result<Vec<Vec<Value>>> {
    (0..args.values.len())
        .map(|index| {
            Ok(args
                .converted(index, ty)?
                .as_sequence()
                .unwrap_or_default()
                .to_vec())
        })
        .collect()
}

fn set_of(args: &Arguments<'_>, elements: Vec<Value>, ty: &Type) -> Result<Value> {
    convert(&Value::tuple(elements), ty, args.budget())
}

fn union(args: &Arguments<'_>) -> Result<Value> {
    let ty = common_type(args)?;
    set_of(args, members(args, &ty)?.concat(), &ty)
}

/// The elements of the first set that are in all the others, or in none.
fn filter_first_set(args: &Arguments<'_>, is_in_others: bool) -> Result<Value> {
    let ty = common_type(args)?;
    let mut sets = members(args, &ty)?.into_iter();
    let mut kept = sets.next().unwrap_or_default();
    for set in sets {
        let set: BTreeSet<_> = set.iter().map(Value::identity).collect();
        kept.retain(|element| set.contains(&element.identity()) == is_in_others);
    }
    set_of(args, kept, &ty)
}

/// The type that the elements of the argument at `index` have in common.
fn factor_type(args: &Arguments<'_>, index: usize) -> Result<Type> {
    let ty = args.ty(index)?;
    if ty.is_sequence() {
        args.unified(ty.parts())
            .map_err(|failure| failure.in_argument(index))
    } else {
        Err(args.expected(index, "a list, a set or a tuple"))
    }
}

/// The type of `setproduct`'s result: a list of tuples, or a set of them if a factor is a set.
fn product_type(args: &Arguments<'_>) -> Result<Type> {
    let row = Type::Tuple(
        (0..args.values.len())
            .map(|index| factor_type(args, index))
            .collect::<Result<_>>()?,
    );
    Ok(
        if args
            .values
            .iter()
            .any(|factor| matches!(factor.ty(), Type::Set(_)))
        {
            Type::set(row)
        } else {
            Type::list(row)
        },
    )
}

/// `setproduct(factors…)`: a tuple for each way to choose one element of every factor.
fn product(args: &Arguments<'_>) -> Result<Value> {
    if args.values.iter().any(Value::is_untyped) {
        return Ok(Value::untyped());
    }
    let ty = product_type(args)?;
    let factors: Vec<Value> = (0..args.values.len())
        .map(|index| args.converted(index, &Type::list(factor_type(args, index)?)))
        .collect::<Result<_>>()?;

    // With an unknown factor, only bounds on the length are known.
    if !factors.iter().all(Value::is_known) {
        let max_length = factors.iter().try_fold(1_usize, |product, factor| {
            product.checked_mul(factor.bounds().max_length?)
        });
        let has_rows = factors.iter().all(|factor| factor.bounds().min_length > 0);
        let min_length = if has_rows { 1 } else { 0 };
        return Ok(Value::refined(
            ty,
            Refinement {
                min_length,
                max_length,
                ..Refinement::default()
            },
        ));
    }

    // Check the size before building the rows. Each element occurs in an equal share of them.
    let factors: Vec<&[Value]> = factors.iter().filter_map(Value::as_sequence).collect();
    let count = factors
        .iter()
        .fold(1_usize, |count, factor| count.saturating_mul(factor.len()));
    let share = |factor: &&[Value]| {
        factor
            .iter()
            .map(Value::size)
            .sum::<usize>()
            .saturating_mul(count / factor.len().max(1))
    };
    args.budget()
        .fit(factors.iter().map(share).fold(count, usize::saturating_add))?;

    let rows: Vec<Value> = (0..count).map(|index| row(&factors, index)).collect();
    let element = rows.first().map(|row| row.ty().clone());
    Ok(Value::sequence(
        &element.map_or_else(|| ty.clone(), |element| ty.with_element(element)),
        rows,
    ))
}

/// The combination at `index` in the product of `factors`. The last factor changes fastest.
fn row(factors: &[&[Value]], mut index: usize) -> Value {
    let mut cells = Vec::new();
    for factor in factors.iter().rev() {
        cells.extend(factor.get(index % factor.len()).cloned());
        index /= factor.len();
    }
    cells.reverse();
    Value::tuple(cells)
}
