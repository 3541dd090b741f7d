//! Functions on numbers.

use num_bigint::{BigInt, Sign};

use super::arguments::{Arguments, invalid};
use super::signature::{ANY, Extent, Function, NUMBER, StaticType, function};
use crate::failure::{Failure, Result, fail, quoted};
use crate::number::{LONGEST_TEXT, Number, out_of_range};
use crate::types::Type;
use crate::value::Value;

const LONGEST_RANGE: usize = 1024;

pub(super) const FUNCTIONS: &[Function] = &[
    function("abs", &[NUMBER], StaticType::Number, |args| {
        Ok(args.number(0)?.abs().into())
    }),
    function("ceil", &[NUMBER], StaticType::Number, |args| {
        Ok(args.number(0)?.ceil().into())
    }),
    function("floor", &[NUMBER], StaticType::Number, |args| {
        Ok(args.number(0)?.floor().into())
    }),
    function("log", &[NUMBER, NUMBER], StaticType::Number, |args| {
        in_floats(args, |number, base| libm::log(number) / libm::log(base))
    }),
    function("max", &[NUMBER], StaticType::Number, |args| {
        extreme(numbers(args).max_by(|left, right| left.compare(right)))
    })
    .rest(NUMBER),
    function("min", &[NUMBER], StaticType::Number, |args| {
        extreme(numbers(args).min_by(|left, right| left.compare(right)))
    })
    .rest(NUMBER),
    function(
        "parseint",
        &[ANY, NUMBER],
        StaticType::Number,
        parse_integer,
    ),
    function("pow", &[NUMBER, NUMBER], StaticType::Number, |args| {
        in_floats(args, |base, exponent| {
            args.corrected(
                power(base, exponent, libm::exp),
                power(base, exponent, exponential),
            )
        })
    }),
    function(
        "range",
        &[NUMBER],
        StaticType::List(&StaticType::Number),
        range,
    )
    .rest(NUMBER),
    function("signum", &[NUMBER], StaticType::Number, |args| {
        Ok(Number::from(args.integer(0)?.signum()).into())
    }),
    function("sum", &[ANY.known(Extent::All)], StaticType::Number, sum),
];

fn numbers<'a>(args: &'a Arguments<'_>) -> impl Iterator<Item = &'a Number> {
    args.values.iter().filter_map(Value::as_number)
}

fn extreme(found: Option<&Number>) -> Result<Value> {
    found
        .cloned()
        .map(Value::from)
        .ok_or_else(|| Failure::new("there is no number"))
}

/// Applies `compute` to the first two arguments as `f64`s. NaN is a failure.
fn in_floats(args: &Arguments<'_>, compute: impl Fn(f64, f64) -> f64) -> Result<Value> {
    let result = compute(args.number(0)?.to_f64(), args.number(1)?.to_f64());
    Number::from_f64(result)
        .map(Value::from)
        .ok_or_else(|| Failure::new("the result is not a real number"))
}

/// Raises `base` to `exponent` by squaring and multiplying, which rounds as Terraform does. A
/// correctly rounded power would differ in the last digit. `exp` computes eˣ for the exponent's
/// fractional part.
fn power(base: f64, exponent: f64, exp: fn(f64) -> f64) -> f64 {
    if exponent.abs() == 0.5 {
        return if exponent < 0.0 {
            1.0 / base.sqrt()
        } else {
            base.sqrt()
        };
    }
    let whole = (exponent.abs() - 0.5).ceil().max(0.0);
    let fraction = exponent.abs() - whole;
    let mut result = if fraction == 0.0 {
        1.0
    } else {
        exp(fraction * libm::log(base))
    };
    let mut square = base;
    let mut bits = whole as u64;
    while bits > 0 {
        result *= if bits & 1 == 1 { square } else { 1.0 };
        square *= square;
        bits >>= 1;
    }
    match result {
        _ if !result.is_normal() => libm::pow(base, exponent),
        _ if exponent < 0.0 => 1.0 / result,
        _ => result,
    }
}

/// Computes eˣ. Rounds as Terraform does on x86-64: a Taylor series for a sixteenth of the reduced
/// argument, which is then squared four times.
fn exponential(x: f64) -> f64 {
    const LN_2_IN_PARTS: [f64; 2] = [0.693_147_180_559_663, 2.823_529_056_303_157_7e-13];
    const FACTORIALS: [f64; 8] = [40320.0, 5040.0, 720.0, 120.0, 24.0, 6.0, 2.0, 1.0];
    let twos = (x * std::f64::consts::LOG2_E).round_ties_even();
    let small = LN_2_IN_PARTS
        .iter()
        .fold(x, |rest, part| part.mul_add(-twos, rest))
        / 16.0;
    let series = FACTORIALS
        .iter()
        .fold(0.0, |sum, factorial| small.mul_add(sum, factorial.recip()));
    let less_one = (0..3).fold(series * small, |y, _| y * (y + 2.0));
    libm::ldexp(less_one.mul_add(less_one + 2.0, 1.0), twos as i32)
}

/// `parseint(text, base)`.
fn parse_integer(args: &Arguments<'_>) -> Result<Value> {
    let text = args.text(0)?;
    let base = u32::try_from(args.integer(1)?)
        .ok()
        .filter(|base| (2..=62).contains(base))
        .ok_or_else(|| invalid(1, "the base must be from 2 to 62"))?;

    // Above base 36, the capital letters follow the small ones.
    let digit = |c: char| {
        let offset = if base > 36 && c.is_ascii_uppercase() {
            26
        } else {
            0
        };
        c.to_digit(36).map(|digit| (digit + offset) as u8)
    };
    let digits: Option<Vec<u8>> = text
        .strip_prefix(['-', '+'])
        .unwrap_or(text)
        .chars()
        .map(digit)
        .collect();
    let sign = if text.starts_with('-') {
        Sign::Minus
    } else {
        Sign::Plus
    };

    if digits
        .as_ref()
        .is_some_and(|digits| digits.len() > LONGEST_TEXT)
    {
        return Err(out_of_range());
    }
    let integer = digits
        .filter(|digits| !digits.is_empty())
        .and_then(|digits| BigInt::from_radix_be(sign, &digits, base));
    let Some(integer) = integer else {
        return Err(invalid(
            0,
            format!("{} is not an integer in base {base}", quoted(text)),
        ));
    };
    Ok(Number::from_integer(integer)?.into())
}

/// `range(end)`, `range(start, end)` or `range(start, end, step)`. The end is excluded.
fn range(args: &Arguments<'_>) -> Result<Value> {
    let zero = Number::from(0_i64);
    let (start, end, step) = match numbers(args).collect::<Vec<_>>().as_slice() {
        [end] => (&zero, *end, None),
        [start, end] => (*start, *end, None),
        [start, end, step] => (*start, *end, Some(Number::clone(step))),
        _ => return fail("it takes at most 3 arguments"),
    };
    let step = step.unwrap_or_else(|| {
        Number::from(if end.compare(start).is_lt() {
            -1_i64
        } else {
            1
        })
    });

    // `Greater` means that the number has not reached the end yet, and `Less` that it is past it.
    let to_go = |number: &Number| {
        if step.is_negative() {
            number.compare(end)
        } else {
            end.compare(number)
        }
    };
    if to_go(start).is_lt() {
        return Err(invalid(2, "the step leads away from the end"));
    }

    let mut elements = Vec::new();
    let mut next = start.clone();
    while to_go(&next).is_gt() {
        if elements.len() == LONGEST_RANGE {
            return fail(format!("a range has at most {LONGEST_RANGE} elements"));
        }
        args.budget().spend(1)?;
        elements.push(next.clone().into());
        next = next.add(&step)?;
    }
    Ok(Value::list(Type::Number, elements))
}

fn sum(args: &Arguments<'_>) -> Result<Value> {
    let list = args.converted(0, &Type::list(Type::Number))?;
    let mut numbers = list.items().map(|(_, element)| {
        element
            .as_number()
            .ok_or_else(|| invalid(0, "an element is null"))
    });
    let first = numbers.next().ok_or_else(|| invalid(0, "it is empty"))??;
    numbers
        .try_fold(first.clone(), |sum, number| sum.add(number?))
        .map(Value::from)
}
