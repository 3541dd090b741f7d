//! Numbers: arbitrary-precision integers, and decimals with 34 significant digits.
//!
//! Kept true here: an integer in the range of `i64` is always stored as one, so each integer has a
//! single representation; arithmetic never uses binary floating point.

use std::cmp::Ordering;
use std::sync::Arc;

use bigdecimal::BigDecimal;
use num_bigint::BigInt;
use num_traits::{Signed, ToPrimitive, Zero};

use crate::decimal::{
    add_decimals, compare_decimals, decimal_text, divide_decimals, multiply_decimals, round,
};

/// How many bits an integer may have: some 300,000 digits.
pub const INTEGER_BITS: u64 = 1 << 20;

/// The bound on a product's exponent; beyond it the product becomes zero or infinity.
const MAXIMUM_SCALE: u64 = 1 << 60;

/// A number.
#[derive(Clone, Debug)]
pub enum Number {
    /// An integer in the range of `i64`.
    Int(i64),
    /// An integer outside the range of `i64`.
    Big(Arc<BigInt>),
    /// A decimal number.
    Decimal(Arc<BigDecimal>),
    /// Not a number, as returned by some builtins.
    NaN,
    /// Infinity; negative if the flag is true.
    Infinity(bool),
}

impl From<i64> for Number {
    fn from(value: i64) -> Self {
        Self::Int(value)
    }
}

impl From<BigInt> for Number {
    fn from(value: BigInt) -> Self {
        value
            .to_i64()
            .map_or_else(|| Self::Big(Arc::new(value)), Self::Int)
    }
}

impl From<BigDecimal> for Number {
    fn from(value: BigDecimal) -> Self {
        Self::Decimal(Arc::new(value))
    }
}

impl Number {
    /// Whether its kind is `int` (that of `3.0` is not).
    pub fn is_integer(&self) -> bool {
        matches!(self, Self::Int(_) | Self::Big(_))
    }

    /// The value of an `int`; `None` for a `float`.
    pub fn to_integer(&self) -> Option<BigInt> {
        match self {
            Self::Int(value) => Some(BigInt::from(*value)),
            Self::Big(value) => Some((**value).clone()),
            _ => None,
        }
    }

    /// The bit length of an `int`'s magnitude; 0 for a `float`.
    pub fn bits(&self) -> u64 {
        match self {
            Self::Int(value) => u64::from(64 - value.unsigned_abs().leading_zeros()),
            Self::Big(value) => value.bits(),
            _ => 0,
        }
    }

    /// The estimated cost in bytes, beyond the enum itself. It is quadratic in the length of a big
    /// integer, to account for the work of converting it to text.
    ///
    /// The evaluator charges this against its memory budget, so the constants are rough estimates
    /// that decide only when that limit is reached, and never a result. 64 and 96 stand for the
    /// fixed allocations of a big integer and of a 34-digit decimal. Each 64-bit word counts as 20
    /// bytes, which is about the number of its decimal digits, and `words / 64` is the quadratic
    /// term.
    pub fn size(&self) -> usize {
        match self {
            Self::Big(value) => {
                let words = usize::try_from(value.bits() / 64).unwrap_or(usize::MAX);
                64 + words.saturating_mul(20 + words / 64)
            }
            Self::Decimal(_) => 96,
            Self::Int(_) | Self::NaN | Self::Infinity(_) => 0,
        }
    }

    /// The value of an `int` that fits in an `i64`.
    pub fn to_i64(&self) -> Option<i64> {
        match self {
            Self::Int(value) => Some(*value),
            _ => None,
        }
    }

    /// Converts to a decimal; `None` for NaN and infinity.
    pub fn to_decimal(&self) -> Option<BigDecimal> {
        match self {
            Self::Int(value) => Some(BigDecimal::from(*value)),
            Self::Big(value) => Some(BigDecimal::from((**value).clone())),
            Self::Decimal(value) => Some((**value).clone()),
            _ => None,
        }
    }

    /// The nearest `f64`.
    pub fn to_f64(&self) -> f64 {
        match self {
            Self::Int(value) => *value as f64,
            Self::Big(value) => value.to_f64().unwrap_or(f64::NAN),
            Self::Decimal(value) => value.to_string().parse().unwrap_or(f64::NAN),
            Self::NaN => f64::NAN,
            Self::Infinity(negative) => {
                if *negative {
                    f64::NEG_INFINITY
                } else {
                    f64::INFINITY
                }
            }
        }
    }

    /// Compares by value, whatever the kinds.
    ///
    /// Returns `None` if either number is NaN. The flag of an infinity means negative, which is why
    /// two of them are compared in reverse.
    pub fn compare(&self, other: &Self) -> Option<Ordering> {
        match (self, other) {
            (Self::Int(a), Self::Int(b)) => Some(a.cmp(b)),
            (Self::NaN, _) | (_, Self::NaN) => None,
            (Self::Infinity(a), Self::Infinity(b)) => Some(b.cmp(a)),
            (Self::Infinity(negative), _) => Some(if *negative {
                Ordering::Less
            } else {
                Ordering::Greater
            }),
            (_, Self::Infinity(negative)) => Some(if *negative {
                Ordering::Greater
            } else {
                Ordering::Less
            }),
            (a, b) => compare_decimals(&a.to_decimal()?, &b.to_decimal()?),
        }
    }

    /// `-x`
    pub fn negate(&self) -> Self {
        match self {
            Self::Int(value) => value
                .checked_neg()
                .map_or_else(|| Self::from(-BigInt::from(*value)), Self::Int),
            Self::Big(value) => Self::from(-(**value).clone()),
            Self::Decimal(value) => Self::from(-(**value).clone()),
            Self::NaN => Self::NaN,
            Self::Infinity(negative) => Self::Infinity(!negative),
        }
    }

    /// Applies a binary operation in the cheapest representation that holds the result: `small` on
    /// `i64`s, `big` on other integers, or else `decimal`, rounded. A non-finite operand gives NaN.
    fn combine(
        &self,
        other: &Self,
        small: fn(i64, i64) -> Option<i64>,
        big: fn(BigInt, BigInt) -> BigInt,
        decimal: fn(BigDecimal, BigDecimal) -> BigDecimal,
    ) -> Self {
        if let (Self::Int(a), Self::Int(b)) = (self, other)
            && let Some(result) = small(*a, *b)
        {
            return Self::Int(result);
        }
        if let (Some(a), Some(b)) = (self.to_integer(), other.to_integer()) {
            return Self::from(big(a, b));
        }
        match (self.to_decimal(), other.to_decimal()) {
            (Some(a), Some(b)) => Self::from(round(&decimal(a, b))),
            _ => Self::NaN,
        }
    }

    /// `x + y`
    pub fn add(&self, other: &Self) -> Self {
        self.combine(other, i64::checked_add, |a, b| a + b, add_decimals)
    }

    /// `x - y`
    pub fn subtract(&self, other: &Self) -> Self {
        self.combine(
            other,
            i64::checked_sub,
            |a, b| a - b,
            |a, b| add_decimals(a, -b),
        )
    }

    /// `x * y`
    pub fn multiply(&self, other: &Self) -> Self {
        let scale = |number: &Self| match number {
            Self::Decimal(value) => value.as_bigint_and_exponent().1,
            _ => 0,
        };

        // A product whose exponent is out of range underflows to zero or overflows to infinity.
        match scale(self).checked_add(scale(other)) {
            Some(sum) if sum.unsigned_abs() < MAXIMUM_SCALE => {}
            Some(sum) if sum > 0 => return Self::from(BigDecimal::zero()),
            None if scale(self) > 0 => return Self::from(BigDecimal::zero()),
            _ => return Self::Infinity(self.is_negative() != other.is_negative()),
        }
        self.combine(other, i64::checked_mul, |a, b| a * b, multiply_decimals)
    }

    /// Whether it is less than zero.
    pub fn is_negative(&self) -> bool {
        match self {
            Self::Int(value) => *value < 0,
            Self::Big(value) => value.is_negative(),
            Self::Decimal(value) => value.is_negative(),
            Self::NaN => false,
            Self::Infinity(negative) => *negative,
        }
    }

    /// `x / y`, always as a decimal. `None` if `y` is zero.
    pub fn divide(&self, other: &Self) -> Option<Self> {
        let a = self.to_decimal()?;
        let b = other.to_decimal()?;
        if b.is_zero() {
            return None;
        }
        divide_decimals(&a, &b).map(Self::from)
    }

    /// Whether it is zero.
    pub fn is_zero(&self) -> bool {
        match self {
            Self::Int(value) => *value == 0,
            Self::Decimal(value) => value.is_zero(),
            _ => false,
        }
    }
}

impl PartialEq for Number {
    fn eq(&self, other: &Self) -> bool {
        self.compare(other) == Some(Ordering::Equal)
    }
}

impl Number {
    /// Formats the number for JSON and YAML, without the `.0` that `Display` adds to mark a float:
    /// `6.339e3` is `6339`, but `6339.0` keeps its digits.
    pub fn data_text(&self) -> String {
        let text = self.to_string();
        match self {
            Self::Decimal(value) if value.as_bigint_and_exponent().1 == 0 => {
                text.trim_end_matches(".0").to_owned()
            }
            _ => text,
        }
    }
}

impl Number {
    /// Formats the number for string interpolation: no `.0` is added to mark a float, and exponents
    /// use `E`.
    pub fn in_text(&self) -> String {
        match self {
            Self::Decimal(value) if value.as_bigint_and_exponent().1 == 0 => {
                value.as_bigint_and_exponent().0.to_string()
            }
            Self::Decimal(value) => decimal_text(value).replace('e', "E"),
            other => other.to_string(),
        }
    }
}

impl std::fmt::Display for Number {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Int(value) => write!(f, "{value}"),
            Self::Big(value) => write!(f, "{value}"),
            Self::Decimal(value) => f.write_str(&decimal_text(value)),
            Self::NaN => f.write_str("NaN"),
            Self::Infinity(negative) => {
                f.write_str(if *negative { "-Infinity" } else { "Infinity" })
            }
        }
    }
}

/// Quotient and remainder of integers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IntegerDivision {
    /// `div`: Euclidean quotient.
    Div,
    /// `mod`: Euclidean remainder.
    Mod,
    /// `quo`: truncated quotient.
    Quo,
    /// `rem`: truncated remainder.
    Rem,
}

impl IntegerDivision {
    /// Divides `a` by `b`; `None` if `b` is zero or an operand is not an `int`.
    pub fn apply(self, a: &Number, b: &Number) -> Option<Number> {
        if b.is_zero() {
            return None;
        }
        if let (Number::Int(a), Number::Int(b)) = (a, b) {
            let small = match self {
                Self::Div => a.checked_div_euclid(*b),
                Self::Mod => a.checked_rem_euclid(*b),
                Self::Quo => a.checked_div(*b),
                Self::Rem => a.checked_rem(*b),
            };
            if let Some(result) = small {
                return Some(Number::Int(result));
            }
        }
        let a = a.to_integer()?;
        let b = b.to_integer()?;
        let quotient = &a / &b;
        let remainder = &a % &b;
        Some(Number::from(match self {
            Self::Quo => quotient,
            Self::Rem => remainder,
            Self::Mod if remainder.is_negative() => remainder + b.abs(),
            Self::Mod => remainder,
            Self::Div if remainder.is_negative() => {
                if b.is_negative() {
                    quotient + 1
                } else {
                    quotient - 1
                }
            }
            Self::Div => quotient,
        }))
    }
}
