//! `list`
//!
//! Sorting is a stable merge sort. With an inconsistent comparator it still terminates, in an
//! unspecified order.

use bigdecimal::BigDecimal;

use super::arguments::{
    self as args, ANY, CONSTRAINT, INT, LIST as CONCRETE_LIST, LOOSE_LIST, NUMBER, Result, boolean,
    function, strings,
};
use super::strings::MAXIMUM_REPEAT;
use crate::builtin::{Demand, Failure, Function, Host, Package, Parameter};
use crate::{Kinds, Node, Number, Value};

/// The first parameter of `FlattenN`: declared as `_`, although the call fails for anything but a
/// list.
const NESTED: Parameter = Parameter::loose(Kinds::TOP);

const UNKNOWN_LIST: Value = Value::Partial {
    kinds: Kinds::LIST,
    unknown: true,
};

const FUNCTIONS: &[Function] = &[
    function("Avg", &[CONCRETE_LIST], Kinds::NUMBER, average),
    function("Concat", &[LOOSE_LIST], Kinds::LIST, concat),
    function(
        "Contains",
        &[LOOSE_LIST, ANY],
        Kinds::BOOL,
        |arguments, _| {
            let wanted = args::value(arguments, 1)?;
            boolean(
                args::list(arguments, 0)?
                    .iter()
                    .any(|value| args::same(value, wanted)),
            )
        },
    ),
    function("Drop", &[LOOSE_LIST, INT], Kinds::LIST, |arguments, _| {
        let from = index_argument(arguments)?;
        Ok(Value::List(
            args::list(arguments, 0)?
                .get(from..)
                .unwrap_or(&[])
                .to_vec(),
        ))
    }),
    function("FlattenN", &[NESTED, INT], Kinds::LIST, flatten),
    function(
        "IsSorted",
        &[LOOSE_LIST, CONSTRAINT],
        Kinds::BOOL,
        is_sorted,
    ),
    function(
        "IsSortedStrings",
        &[CONCRETE_LIST],
        Kinds::BOOL,
        |arguments, _| boolean(args::texts(arguments, 0)?.is_sorted()),
    ),
    function(
        "MatchN",
        &[LOOSE_LIST, CONSTRAINT, CONSTRAINT],
        Kinds::BOOL,
        match_count,
    ),
    function("Max", &[CONCRETE_LIST], Kinds::NUMBER, |arguments, _| {
        extreme(arguments, std::cmp::Ordering::Greater)
    }),
    function(
        "MaxItems",
        &[LOOSE_LIST, INT],
        Kinds::BOOL,
        |arguments, host| {
            let count = args::list(arguments, 0)?.len() as i64;
            let wanted = args::integer(arguments, 1)?;
            args::validator_result(host, count <= wanted, || {
                format!("len(list) > MaxItems({wanted}) ({count} > {wanted})")
            })
        },
    ),
    function("Min", &[CONCRETE_LIST], Kinds::NUMBER, |arguments, _| {
        extreme(arguments, std::cmp::Ordering::Less)
    }),
    function(
        "MinItems",
        &[LOOSE_LIST, INT],
        Kinds::BOOL,
        |arguments, host| {
            let count = args::list(arguments, 0)?.len() as i64;
            let wanted = args::integer(arguments, 1)?;
            if count >= wanted {
                return boolean(true);
            }
            if !host.validates() {
                return boolean(false);
            }
            let message = format!("len(list) < MinItems({wanted}) ({count} < {wanted})");
            Err(if host.openness(0).open {
                Failure::incomplete(message)
            } else {
                Failure::eval(message)
            })
        },
    ),
    function(
        "Product",
        &[CONCRETE_LIST],
        Kinds::NUMBER,
        |arguments, _| fold(arguments, Number::Int(1), Number::multiply),
    ),
    function("Range", &[NUMBER, NUMBER, NUMBER], Kinds::LIST, range),
    function("Repeat", &[LOOSE_LIST, INT], Kinds::LIST, repeat),
    function("Reverse", &[LOOSE_LIST], Kinds::LIST, |arguments, _| {
        Ok(Value::List(
            args::list(arguments, 0)?.iter().rev().cloned().collect(),
        ))
    }),
    function("Slice", &[LOOSE_LIST, INT, INT], Kinds::LIST, slice),
    function("Sort", &[LOOSE_LIST, CONSTRAINT], Kinds::LIST, sort),
    function("SortStable", &[LOOSE_LIST, CONSTRAINT], Kinds::LIST, sort),
    function(
        "SortStrings",
        &[CONCRETE_LIST],
        Kinds::LIST,
        |arguments, _| {
            let mut texts = args::texts(arguments, 0)?;
            texts.sort_unstable();
            strings(texts)
        },
    ),
    function("Sum", &[CONCRETE_LIST], Kinds::NUMBER, |arguments, _| {
        fold(arguments, Number::Int(0), Number::add)
    }),
    function("Take", &[LOOSE_LIST, INT], Kinds::LIST, |arguments, _| {
        let elements = args::list(arguments, 0)?;
        let to = index_argument(arguments)?;
        Ok(Value::List(elements.get(..to).unwrap_or(elements).to_vec()))
    }),
    function("UniqueItems", &[LOOSE_LIST], Kinds::BOOL, unique),
];

pub(super) static LIST: Package = Package {
    path: "list",
    functions: FUNCTIONS,
    source: "Comparer: {\n\tT:    _\n\tx:    T\n\ty:    T\n\tless: bool\n}\nAscending: \
             {\n\tComparer\n\tT:    number | string\n\tx:    T\n\ty:    T\n\tless: x < \
             y\n}\nDescending: {\n\tComparer\n\tT:    number | string\n\tx:    T\n\ty:    \
             T\n\tless: x > y\n}\n",
};

/// The second argument, as an index that must not be negative.
fn index_argument(arguments: &[Value]) -> Result<usize> {
    usize::try_from(args::integer(arguments, 1)?).map_err(|_| Failure::eval("negative index"))
}

fn int_if_integral(number: Number) -> Result {
    match number.to_decimal() {
        Some(decimal) => args::from_decimal(decimal),
        None => Ok(Value::Number(number)),
    }
}

/// Combines the numbers of the list argument with `step`, for `Sum` and `Product`.
fn fold(arguments: &[Value], start: Number, step: fn(&Number, &Number) -> Number) -> Result {
    int_if_integral(
        args::numbers(arguments, 0)?
            .into_iter()
            .fold(start, |sum, number| step(&sum, number)),
    )
}

/// The greatest or the least number of the list argument, depending on `wanted`.
fn extreme(arguments: &[Value], wanted: std::cmp::Ordering) -> Result {
    let numbers = args::numbers(arguments, 0)?;
    let better = |best: &'_ Number, other: &'_ Number| other.compare(best) == Some(wanted);
    let best = numbers
        .into_iter()
        .reduce(|best, other| if better(best, other) { other } else { best });
    int_if_integral(best.cloned().ok_or_else(|| Failure::eval("empty list"))?)
}

fn average(arguments: &[Value], _: &mut dyn Host) -> Result {
    let numbers = args::numbers(arguments, 0)?;
    let count = Number::Int(numbers.len() as i64);
    let sum = numbers
        .into_iter()
        .fold(Number::Int(0), |sum, number| sum.add(number));
    let quotient = sum
        .divide(&count)
        .and_then(|quotient| quotient.to_decimal());
    let quotient = quotient.ok_or_else(|| Failure::eval("empty list"))?;
    args::from_decimal(quotient)
}

/// The value in an unknown or secret element, if it may have one of these kinds.
fn unwrapped(element: &Value, kinds: Kinds, host: &mut dyn Host) -> Option<Value> {
    match element {
        Value::Handle(handle) => host.unwrap_as(kinds, *handle),
        _ => None,
    }
}

/// `list.Concat(lists)`. The result is unknown if any of the lists is unknown.
fn concat(arguments: &[Value], host: &mut dyn Host) -> Result {
    let mut out = Vec::new();
    let mut is_known = true;
    for element in args::list(arguments, 0)? {
        match unwrapped(element, Kinds::TOP, host)
            .as_ref()
            .unwrap_or(element)
        {
            Value::List(elements) => out.extend_from_slice(elements),
            Value::Partial { unknown: true, .. } => is_known = false,
            Value::Partial { .. } | Value::Handle(_) => {
                return Err(Failure::incomplete(
                    "an element of the list is not concrete",
                ));
            }
            _ => return Err(Failure::eval("an element of the list is not a list")),
        }
        args::check_size(host, out.len() * size_of::<Value>())?;
    }
    Ok(if is_known {
        Value::List(out)
    } else {
        UNKNOWN_LIST
    })
}

/// `list.FlattenN(list, depth)`: expands nested lists up to `depth` levels, or all if negative.
///
/// An unknown element that may be a list makes the whole result unknown, because its length is not
/// known. A negative depth never reaches zero.
fn flatten(arguments: &[Value], host: &mut dyn Host) -> Result {
    let depth = args::integer(arguments, 1)?;
    let mut out = Vec::new();
    // A stack of pending values and their remaining depth.
    let mut rest: Vec<(Value, i64)> = args::list(arguments, 0)?
        .iter()
        .rev()
        .map(|value| (value.clone(), depth))
        .collect();
    while let Some((value, depth)) = rest.pop() {
        if depth == 0 {
            out.push(value);
            continue;
        }
        match unwrapped(&value, Kinds::LIST, host).unwrap_or(value) {
            Value::List(elements) => rest.extend(
                elements
                    .into_iter()
                    .rev()
                    .map(|value| (value, depth.saturating_sub(1))),
            ),
            Value::Partial { unknown: true, .. } => return Ok(UNKNOWN_LIST),
            other => out.push(other),
        }
    }
    Ok(Value::List(out))
}

/// `list.Repeat(list, count)`
fn repeat(arguments: &[Value], host: &mut dyn Host) -> Result {
    let elements = args::list(arguments, 0)?;
    let count = args::integer(arguments, 1)?;
    let Ok(times) = usize::try_from(count) else {
        return Err(Failure::eval("negative count"));
    };
    if count > MAXIMUM_REPEAT {
        return Err(Failure::eval(format!(
            "count {count} exceeds limit of {MAXIMUM_REPEAT}"
        )));
    }
    args::check_size(
        host,
        elements
            .len()
            .saturating_mul(times)
            .saturating_mul(size_of::<Value>()),
    )?;
    Ok(Value::List(
        std::iter::repeat_n(elements, times)
            .flatten()
            .cloned()
            .collect(),
    ))
}

/// `list.Slice(list, from, to)`, where `to` is exclusive.
fn slice(arguments: &[Value], _: &mut dyn Host) -> Result {
    let elements = args::list(arguments, 0)?;
    let from = args::integer(arguments, 1)?;
    let to = args::integer(arguments, 2)?;
    if from < 0 {
        return Err(Failure::eval("negative index"));
    }
    if from > to {
        return Err(Failure::eval(format!("invalid index: {from} > {to}")));
    }
    let range = super::strings::range(from, to, elements.len());
    let range = range.map_err(|_| Failure::eval("slice bounds out of range"))?;
    Ok(Value::List(elements.get(range).unwrap_or(&[]).to_vec()))
}

/// `list.Range(start, end, step)`: the numbers from `start` up to, but not including, `end`.
fn range(arguments: &[Value], host: &mut dyn Host) -> Result {
    let start = args::decimal(arguments, 0)?;
    let end = args::decimal(arguments, 1)?;
    let step = args::decimal(arguments, 2)?;
    let zero = BigDecimal::from(0);
    if step == zero {
        return Err(Failure::eval("step must be non zero"));
    }
    let upwards = step > zero;
    if upwards && start > end || !upwards && start < end {
        let word = if upwards { "greater" } else { "less" };
        let sign = if upwards { "positive" } else { "negative" };
        return Err(Failure::eval(format!(
            "end must be {word} than start when step is {sign}"
        )));
    }

    // Refuse a huge range before building any of it.
    let count = crate::decimal::quotient_size(&(&end - &start), &step);
    args::check_size(host, count.saturating_mul(size_of::<Value>()))?;

    let mut out = Vec::new();
    let mut at = start;
    while if upwards { at < end } else { at > end } {
        out.push(args::from_decimal(at.clone())?);
        args::check_size(host, out.len().saturating_mul(size_of::<Value>()))?;
        let next = crate::decimal::round(&(&at + &step));
        if next == at {
            return Err(Failure::eval("the step is too small for the start"));
        }
        at = next;
    }
    Ok(Value::List(out))
}

/// `list.UniqueItems(list)`: compares every pair of elements, and charges the host for that work.
///
/// A handle is an element that is not concrete. As a validator, the function fails with a message
/// instead of returning false.
fn unique(arguments: &[Value], host: &mut dyn Host) -> Result {
    let elements = args::list(arguments, 0)?;
    for (at, value) in elements.iter().enumerate() {
        host.work(4 * (elements.len() - at))?;
        for (distance, other) in elements.iter().skip(at + 1).enumerate() {
            match (value, other) {
                // Identical non-concrete elements may still become distinct.
                (Value::Handle(value), Value::Handle(other))
                    if host.validates() && host.alike(*value, *other) =>
                {
                    return Err(Failure::incomplete(
                        "two elements of the list are equal so far",
                    ));
                }
                _ if args::same(value, other) => {
                    return args::validator_result(host, false, || {
                        duplicate_message(value, at, at + distance + 1)
                    });
                }
                _ => {}
            }
        }
    }
    boolean(true)
}

/// The error message for a duplicate in `UniqueItems`.
fn duplicate_message(value: &Value, first: usize, second: usize) -> String {
    let shown = crate::encode::json::compact(value)
        .map_or_else(|_| String::new(), |value| format!(" ({value})"));
    format!("equal value{shown} at position {first} and {second}")
}

/// `list.MatchN(list, count, pattern)`: whether the number of elements that unify with `pattern`
/// satisfies the constraint `count`.
fn match_count(arguments: &[Value], host: &mut dyn Host) -> Result {
    let wanted = args::constraint(arguments, 1)?;
    let pattern = args::constraint(arguments, 2)?;
    let mut count = 0;
    for element in args::list(arguments, 0)? {
        match host.accepts(pattern, element, Demand::Present) {
            Ok(()) => count += 1,
            Err(limit @ Failure::Limit(_)) => return Err(limit),
            Err(_) => {}
        }
    }
    match host.accepts(wanted, &Value::integer(count), Demand::Present) {
        Ok(()) => boolean(true),
        Err(limit @ Failure::Limit(_)) => Err(limit),
        Err(_) if !host.validates() => boolean(false),
        Err(_) => Err(Failure::eval(format!(
            "{count} elements of the list match, which is not the required number"
        ))),
    }
}

fn is_sorted(arguments: &[Value], host: &mut dyn Host) -> Result {
    let comparator = args::constraint(arguments, 1)?;
    for pair in args::list(arguments, 0)?.windows(2) {
        if let [first, second] = pair
            && less_or_false(host, comparator, second, first)?
        {
            return boolean(false);
        }
    }
    boolean(true)
}

/// Whether `x` sorts before `y`. A comparator error counts as false; only resource limits
/// propagate.
fn less_or_false(host: &mut dyn Host, comparator: Node, x: &Value, y: &Value) -> Result<bool> {
    match host.less(comparator, x, y) {
        Err(Failure::Limit(limit)) => Err(Failure::Limit(limit)),
        other => Ok(other.unwrap_or(false)),
    }
}

fn sort(arguments: &[Value], host: &mut dyn Host) -> Result {
    let comparator = args::constraint(arguments, 1)?;
    let elements: Vec<&Value> = args::list(arguments, 0)?.iter().collect();
    Ok(Value::List(
        merge_sort(elements, comparator, host)?
            .into_iter()
            .cloned()
            .collect(),
    ))
}

/// Sorts stably with a CUE comparator. Unlike the standard sort, this can propagate the
/// comparator's errors and tolerates an inconsistent order.
fn merge_sort<'v>(
    mut elements: Vec<&'v Value>,
    comparator: Node,
    host: &mut dyn Host,
) -> Result<Vec<&'v Value>> {
    if elements.len() < 2 {
        return Ok(elements);
    }
    let right = elements.split_off(elements.len() / 2);
    let mut left = merge_sort(elements, comparator, host)?
        .into_iter()
        .peekable();
    let mut right = merge_sort(right, comparator, host)?.into_iter().peekable();
    let mut out = Vec::with_capacity(left.len() + right.len());
    while let (Some(first), Some(second)) = (left.peek(), right.peek()) {
        let from_right = host.less(comparator, second, first)?;
        out.extend(if from_right {
            right.next()
        } else {
            left.next()
        });
    }
    out.extend(left);
    out.extend(right);
    Ok(out)
}
