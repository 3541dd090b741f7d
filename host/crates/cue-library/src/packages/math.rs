//! `math`
//!
//! As in CUE, rounding, `MultipleOf`, `Pow`, `Exp`, `Exp2`, `Log`, `Log2`, `Log10` and `Cbrt` use
//! decimal arithmetic; `Sqrt`, `Mod`, `Remainder` and the other transcendental functions use `f64`.

use bigdecimal::{BigDecimal, RoundingMode};
use num_bigint::BigInt;
use num_traits::{FromPrimitive, Signed, ToPrimitive, Zero};

use super::arguments::{
    self as args, INT, NUMBER, Result, boolean, from_decimal, from_float, function, int,
};
use super::math_bits::jacobi;
use crate::builtin::{Failure, Function, Host, Package};
use crate::{Kinds, Number, Value};

/// Declares a builtin that wraps a unary `f64` function.
macro_rules! real {
    ($name:literal, $function:expr) => {
        function($name, &[NUMBER], Kinds::NUMBER, |arguments, _| {
            from_float($function(args::float(arguments, 0)?))
        })
    };
}

/// Declares a builtin that wraps a binary `f64` function.
macro_rules! real_pair {
    ($name:literal, $function:expr) => {
        function($name, &[NUMBER, NUMBER], Kinds::NUMBER, |arguments, _| {
            from_float($function(
                args::float(arguments, 0)?,
                args::float(arguments, 1)?,
            ))
        })
    };
}

const FUNCTIONS: &[Function] = &[
    function(
        "Abs",
        &[NUMBER],
        Kinds::NUMBER,
        |arguments, _| match args::number(arguments, 0)? {
            Number::Infinity(_) => Ok(Value::Number(Number::Infinity(false))),
            _ => from_decimal(args::decimal(arguments, 0)?.abs()),
        },
    ),
    real!("Acos", libm::acos),
    real!("Acosh", libm::acosh),
    real!("Asin", libm::asin),
    real!("Asinh", libm::asinh),
    real!("Atan", libm::atan),
    real_pair!("Atan2", libm::atan2),
    real!("Atanh", libm::atanh),
    function("Cbrt", &[NUMBER], Kinds::NUMBER, |arguments, _| {
        cube_root(&args::decimal(arguments, 0)?)
    }),
    function("Ceil", &[NUMBER], Kinds::INT, |arguments, _| {
        round_to_integer(arguments, RoundingMode::Ceiling)
    }),
    function(
        "Copysign",
        &[NUMBER, NUMBER],
        Kinds::NUMBER,
        |arguments, _| {
            let x = args::decimal(arguments, 0)?;
            let y = args::decimal(arguments, 1)?;
            from_decimal(if x.is_negative() == y.is_negative() {
                x
            } else {
                -x
            })
        },
    ),
    real!("Cos", libm::cos),
    real!("Cosh", libm::cosh),
    function("Dim", &[NUMBER, NUMBER], Kinds::NUMBER, |arguments, _| {
        let difference = args::decimal(arguments, 0)? - args::decimal(arguments, 1)?;
        if difference.is_negative() {
            int(0)
        } else {
            from_decimal(difference)
        }
    }),
    real!("Erf", libm::erf),
    real!("Erfc", libm::erfc),
    real!("Erfcinv", |x| inverse_erf(1.0 - x)),
    real!("Erfinv", inverse_erf),
    function("Exp", &[NUMBER], Kinds::NUMBER, |arguments, _| {
        from_decimal(exponential(&args::decimal(arguments, 0)?)?)
    }),
    function("Exp2", &[NUMBER], Kinds::NUMBER, |arguments, _| {
        power(&BigDecimal::from(2), &args::decimal(arguments, 0)?)
    }),
    real!("Expm1", libm::expm1),
    function("Floor", &[NUMBER], Kinds::INT, |arguments, _| {
        round_to_integer(arguments, RoundingMode::Floor)
    }),
    real!("Gamma", libm::tgamma),
    real_pair!("Hypot", libm::hypot),
    function("Ilogb", &[NUMBER], Kinds::INT, |arguments, _| {
        int(match args::float(arguments, 0)? {
            0.0 => i64::from(i32::MIN),
            x if x.is_nan() || x.is_infinite() => i64::from(i32::MAX),
            x => i64::from(libm::ilogb(x)),
        })
    }),
    real!("J0", libm::j0),
    real!("J1", libm::j1),
    function("Jacobi", &[INT, INT], Kinds::INT, jacobi),
    function("Jn", &[INT, NUMBER], Kinds::NUMBER, |arguments, _| {
        from_float(libm::jn(
            bessel_order(arguments)?,
            args::float(arguments, 1)?,
        ))
    }),
    function("Ldexp", &[NUMBER, INT], Kinds::NUMBER, |arguments, _| {
        let exponent = args::integer(arguments, 1)?.clamp(-5_000, 5_000) as i32;
        from_float(libm::ldexp(args::float(arguments, 0)?, exponent))
    }),
    function("Log", &[NUMBER], Kinds::NUMBER, |arguments, _| {
        logarithm(arguments, None)
    }),
    function("Log10", &[NUMBER], Kinds::NUMBER, |arguments, _| {
        logarithm(arguments, Some(10))
    }),
    real!("Log1p", libm::log1p),
    function("Log2", &[NUMBER], Kinds::NUMBER, |arguments, _| {
        logarithm(arguments, Some(2))
    }),
    real!("Logb", |x: f64| if x == 0.0 {
        f64::NEG_INFINITY
    } else if x.is_infinite() {
        f64::INFINITY
    } else if x.is_nan() {
        x
    } else {
        f64::from(libm::ilogb(x))
    }),
    real_pair!("Mod", libm::fmod),
    function("MultipleOf", &[NUMBER, NUMBER], Kinds::BOOL, multiple_of),
    function("Pow", &[NUMBER, NUMBER], Kinds::NUMBER, |arguments, _| {
        power(&args::decimal(arguments, 0)?, &args::decimal(arguments, 1)?)
    }),
    function("Pow10", &[INT], Kinds::NUMBER, |arguments, host| {
        let exponent = i32::try_from(args::integer(arguments, 0)?)
            .map_err(|_| Failure::eval("the exponent does not fit in int32"))?;
        args::check_size(host, usize::try_from(exponent).unwrap_or(0))?;
        from_decimal(BigDecimal::new(BigInt::from(1), -i64::from(exponent)))
    }),
    real_pair!("Remainder", libm::remainder),
    function("Round", &[NUMBER], Kinds::INT, |arguments, _| {
        round_to_integer(arguments, RoundingMode::HalfUp)
    }),
    function("RoundToEven", &[NUMBER], Kinds::INT, |arguments, _| {
        round_to_integer(arguments, RoundingMode::HalfEven)
    }),
    function("Signbit", &[NUMBER], Kinds::BOOL, |arguments, _| {
        boolean(match args::number(arguments, 0)? {
            Number::Infinity(negative) => *negative,
            Number::NaN => false,
            number => number.to_decimal().is_some_and(|value| value.is_negative()),
        })
    }),
    real!("Sin", libm::sin),
    real!("Sinh", libm::sinh),
    real!("Sqrt", libm::sqrt),
    real!("Tan", libm::tan),
    real!("Tanh", libm::tanh),
    function("Trunc", &[NUMBER], Kinds::INT, |arguments, _| {
        round_to_integer(arguments, RoundingMode::Down)
    }),
    real!("Y0", |x: f64| if x < 0.0 { f64::NAN } else { libm::y0(x) }),
    real!("Y1", |x: f64| if x < 0.0 { f64::NAN } else { libm::y1(x) }),
    function("Yn", &[INT, NUMBER], Kinds::NUMBER, |arguments, _| {
        let order = bessel_order(arguments)?;
        let x = args::float(arguments, 1)?;
        from_float(if x < 0.0 {
            f64::NAN
        } else {
            libm::yn(order, x)
        })
    }),
];

pub(super) static MATH: Package = Package {
    path: "math",
    functions: FUNCTIONS,
    source: CONSTANTS,
};

const CONSTANTS: &str = "\
MaxExp: 2147483647
MinExp: -2147483648
MaxPrec: 4294967295
ToNearestEven: 0
ToNearestAway: 1
ToZero: 2
AwayFromZero: 3
ToNegativeInf: 4
ToPositiveInf: 5
Below: -1
Exact: 0
Above: 1
MaxBase: 62
E: 2.71828182845904523536028747135266249775724709369995957496696763
Pi: 3.14159265358979323846264338327950288419716939937510582097494459
Phi: 1.61803398874989484820458683436563811772030917980576286213544861
Sqrt2: 1.41421356237309504880168872420969807856967187537694807317667974
SqrtE: 1.64872127070012814684865078781416357165377610071014801157507931
SqrtPi: 1.77245385090551602729816748334114518279754945612238712821380779
SqrtPhi: 1.27201964951406896425242246173749149171560804184009624861664038
Ln2: 0.693147180559945309417232121458176568075500134360255254120680009
Log2E: 1.442695040888963407359924681001892137426645954152985934135449408
Ln10: 2.3025850929940456840179914546843642076011014886287729760333278
Log10E: 0.43429448190325182765112891891660508229439700580366656611445378
";

/// The first argument as the order of a Bessel function, clamped to ±1,000,000.
fn bessel_order(arguments: &[Value]) -> Result<i32> {
    Ok(args::integer(arguments, 0)?.clamp(-1_000_000, 1_000_000) as i32)
}

fn round_to_integer(arguments: &[Value], mode: RoundingMode) -> Result {
    let value = args::decimal(arguments, 0)?;
    args::check_bits(crate::decimal::integer_bits(&value))?;
    int(value.with_scale_round(0, mode).into_bigint_and_scale().0)
}

/// Rounds or zero-pads a result to the full decimal precision. An integral result becomes an `int`.
fn to_full_precision(value: &BigDecimal) -> Result {
    from_decimal(crate::decimal::round(value).with_prec(crate::decimal::PRECISION))
}

/// The precision of intermediate results, including guard digits.
const WORKING_DIGITS: u64 = 60;

fn to_working_precision(value: BigDecimal) -> BigDecimal {
    value.with_prec(WORKING_DIGITS)
}

/// `e^x` at working precision.
fn exponential(x: &BigDecimal) -> Result<BigDecimal> {
    // The result's exponent would exceed the limit of ±100,000.
    if x.abs() > 230_258 {
        return Err(Failure::eval(if x.is_negative() {
            "underflow"
        } else {
            "overflow"
        }));
    }
    // Argument reduction: halve x so that the Taylor series converges quickly, then square the sum
    // once per halving.
    let halvings = 20;
    let x = to_working_precision(x / BigDecimal::from(1_i64 << halvings));
    let mut sum = BigDecimal::from(1);
    let mut term = BigDecimal::from(1);
    for step in 1..60 {
        term = to_working_precision(term * &x / BigDecimal::from(step));
        if term.is_zero() {
            break;
        }
        sum = to_working_precision(sum + &term);
    }
    for _ in 0..halvings {
        sum = to_working_precision(sum.square());
    }
    Ok(sum)
}

/// The natural logarithm of a positive number.
fn natural_logarithm(x: &BigDecimal) -> Result<BigDecimal> {
    // Take the initial guess from `f64`, with the exponent split off so that it cannot overflow.
    let (digits, scale) = x.as_bigint_and_exponent();
    let exponent = i64::try_from(x.digits())
        .unwrap_or(i64::MAX)
        .saturating_sub(1)
        .saturating_sub(scale);
    let first = BigDecimal::new(digits, scale.saturating_add(exponent))
        .to_f64()
        .unwrap_or(1.0);
    let start = first.ln() + exponent as f64 * std::f64::consts::LN_10;
    let mut sum =
        BigDecimal::from_f64(start).ok_or_else(|| Failure::eval("the result is not a number"))?;
    // Each iteration of Halley's method triples the number of correct digits.
    for _ in 0..3 {
        let power = exponential(&sum)?;
        sum = to_working_precision(
            &sum + to_working_precision(BigDecimal::from(2) * (x - &power) / (x + &power)),
        );
    }
    Ok(sum)
}

/// The logarithm to a base, or the natural one.
fn logarithm(arguments: &[Value], base: Option<i64>) -> Result {
    let x = args::decimal(arguments, 0)?;
    if x.is_negative() {
        return Err(Failure::eval(
            "invalid operation: the logarithm of a negative number",
        ));
    }
    if x.is_zero() {
        return Ok(Value::Number(Number::Infinity(true)));
    }
    let natural = natural_logarithm(&x)?;
    match base {
        None => to_full_precision(&natural),
        // Only `Log2` strips trailing zeros.
        Some(2) => from_decimal(
            crate::decimal::round(&to_working_precision(
                natural / natural_logarithm(&BigDecimal::from(2))?,
            ))
            .normalized(),
        ),
        Some(base) => to_full_precision(&to_working_precision(
            natural / natural_logarithm(&BigDecimal::from(base))?,
        )),
    }
}

fn cube_root(x: &BigDecimal) -> Result {
    if x.is_zero() {
        return int(0);
    }
    let root = exponential(&to_working_precision(
        natural_logarithm(&x.abs())? / BigDecimal::from(3),
    ))?;
    to_full_precision(&if x.is_negative() { -root } else { root })
}

/// `math.MultipleOf(x, y)`. Fails if the quotient would exceed the size limit for integers.
fn multiple_of(arguments: &[Value], _: &mut dyn Host) -> Result {
    let x = args::decimal(arguments, 0)?;
    let y = args::decimal(arguments, 1)?;
    if y.is_zero() {
        return Err(Failure::eval("division by zero"));
    }
    let distance = crate::decimal::quotient_digits(&x, &y).unsigned_abs();
    args::check_bits(distance.saturating_mul(10) / 3)?;
    boolean((x % y).is_zero())
}

/// `x` to the power of `y`, in decimal arithmetic where possible.
fn power(x: &BigDecimal, y: &BigDecimal) -> Result {
    let invalid = || Failure::eval("invalid operation");
    if x.is_zero() {
        return match y {
            y if y.is_zero() => Err(invalid()),
            y if y.is_negative() => Ok(Value::Number(Number::Infinity(false))),
            _ => int(0),
        };
    }

    let exponent = y
        .is_integer()
        .then(|| y.to_i64())
        .flatten()
        .filter(|exponent| exponent.unsigned_abs() <= 100_000);

    // A fractional or huge exponent needs `e^(y ln x)`, or `f64` if `x` is negative.
    let Some(exponent) = exponent else {
        if x.is_negative() {
            return if y.is_integer() {
                from_float(
                    x.to_f64()
                        .unwrap_or(f64::NAN)
                        .powf(y.to_f64().unwrap_or(f64::NAN)),
                )
            } else {
                Err(invalid())
            };
        }
        return to_full_precision(&exponential(&to_working_precision(
            y * natural_logarithm(x)?,
        ))?);
    };

    // Exponentiation by squaring.
    let mut result = BigDecimal::from(1);
    let mut base = x.clone();
    let mut rest = exponent.unsigned_abs();
    while rest > 0 {
        if rest & 1 == 1 {
            result = crate::decimal::round(&(result * &base));
        }
        rest >>= 1;
        if rest > 0 {
            base = crate::decimal::round(&(&base * &base));
        }
    }

    if exponent < 0 {
        let quotient = Number::Int(1)
            .divide(&Number::from(result))
            .and_then(|quotient| quotient.to_decimal());
        return to_full_precision(&quotient.ok_or_else(invalid)?);
    }
    from_decimal(result)
}

/// The inverse error function: a closed-form approximation, refined by Halley's method.
///
/// The approximation is Winitzki's, and 0.147 is its constant. The result is NaN outside -1 to 1.
fn inverse_erf(y: f64) -> f64 {
    if !(-1.0..=1.0).contains(&y) {
        return f64::NAN;
    }
    if y.abs() == 1.0 {
        return f64::INFINITY.copysign(y);
    }
    let a = 0.147;
    let logarithm = libm::log1p(-y * y);
    let part = 2.0 / (std::f64::consts::PI * a) + logarithm / 2.0;
    let mut x = (libm::sqrt(part * part - logarithm / a) - part)
        .max(0.0)
        .sqrt()
        .copysign(y);
    for _ in 0..8 {
        // Near ±1, `erfc` avoids cancellation.
        let error = if y.abs() < 0.5 {
            libm::erf(x) - y
        } else {
            (1.0 - y.abs()) - libm::erfc(x.abs())
        };
        let error = if y.abs() < 0.5 {
            error
        } else {
            error * y.signum()
        };
        let slope = 2.0 / std::f64::consts::PI.sqrt() * libm::exp(-x * x);
        let step = error / slope;
        x -= step / (1.0 + x * step);
    }
    x
}
