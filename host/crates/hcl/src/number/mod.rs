//! Numbers: binary floating point, in which each number has its own precision.
//!
//! Literals have 512 bits, counts 64, and the results of `pow` and `log` 53. A result has the
//! higher precision of its operands. Decimals would be simpler, but then `"${1.1 * 1.1}"` or
//! `ceil(100 * 0.07)` could differ from what Terraform has stored, and replace an object.

mod decimal;

use std::cmp::Ordering;

use num_bigint::{BigInt, BigUint, Sign};
use num_integer::Integer;
use num_traits::{Float, One, ToPrimitive, Zero};

use crate::failure::{Failure, Result, fail};
pub(crate) use decimal::Notation;

const LITERAL_BITS: u64 = 512;
const COUNT_BITS: u64 = 64;

/// Numbers lie between 2 to the power of minus this and plus this, about 1e±1233, which bounds the
/// cost of computing and printing.
const RANGE: i64 = 4096;

/// The most characters in the text of a number.
pub(crate) const LONGEST_TEXT: usize = 5000;

/// `±mantissa × 2^exponent`, or an infinity. Zero has a sign, and there is no NaN.
#[derive(Clone, Debug)]
pub struct Number {
    negative: bool,
    infinite: bool,
    /// Odd, or zero.
    mantissa: BigUint,
    exponent: i64,
    precision: u64,
}

impl Number {
    /// Unlike equality, this includes the precision and the sign of zero.
    pub(crate) fn is_identical(&self, other: &Self) -> bool {
        self.negative == other.negative && self.precision == other.precision && self == other
    }

    /// Rounds to the nearest number with `precision` bits, and to an even one in a tie.
    fn rounded(negative: bool, mut mantissa: BigUint, mut exponent: i64, precision: u64) -> Self {
        let excess = mantissa.bits().saturating_sub(precision);
        if excess > 0 {
            let is_tie = mantissa.trailing_zeros() == Some(excess - 1);
            let rounds_up = mantissa.bit(excess - 1) && (!is_tie || mantissa.bit(excess));
            mantissa = (mantissa >> excess) + u8::from(rounds_up);
            exponent += excess as i64;
        }
        let (mantissa, exponent) = match mantissa.trailing_zeros() {
            Some(zeros) => (mantissa >> zeros, exponent + zeros as i64),
            None => (mantissa, 0),
        };
        Self {
            negative,
            infinite: false,
            mantissa,
            exponent,
            precision,
        }
    }

    /// Computes `±dividend / divisor × 2^exponent`, rounded to `precision` bits.
    ///
    /// The dividend is shifted so that the integer quotient has at least two bits more than
    /// `precision`. `divisor` must not be zero.
    fn quotient(
        negative: bool,
        dividend: &BigUint,
        divisor: &BigUint,
        exponent: i64,
        precision: u64,
    ) -> Self {
        let shift = (precision + 2 + divisor.bits()).saturating_sub(dividend.bits());
        let (quotient, rest) = (dividend << shift).div_rem(divisor);
        // One more bit for the rest keeps an inexact quotient from looking like a tie.
        Self::rounded(
            negative,
            (quotient << 1_u8) + u8::from(!rest.is_zero()),
            exponent - shift as i64 - 1,
            precision,
        )
    }

    fn in_range(self) -> Result<Self> {
        if self.magnitude().abs() > RANGE {
            Err(out_of_range())
        } else {
            Ok(self)
        }
    }

    pub(crate) fn infinity(negative: bool) -> Self {
        Self {
            negative,
            infinite: true,
            mantissa: BigUint::one(),
            exponent: 0,
            precision: COUNT_BITS,
        }
    }

    /// Reads a number as a conversion from a string does.
    pub fn parse(text: &str) -> Option<Self> {
        Self::read(text).ok().flatten()
    }

    /// Parses a decimal number, with an optional exponent of ten (`e`) or of two (`p`). Returns
    /// `None` if the text is not a number, and an error if the number is out of range.
    pub(crate) fn read(text: &str) -> Result<Option<Self>> {
        let negative = text.starts_with('-');
        let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
        if matches!(unsigned, "Inf" | "inf") {
            return Ok(Some(Self::infinity(negative)));
        }
        let (digits, power) = unsigned
            .split_once(['e', 'E', 'p', 'P'])
            .unwrap_or((unsigned, "0"));
        let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
        let digits = [whole, fraction].concat();
        let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
        if !is_number {
            return Ok(None);
        }
        let Ok(power) = power.parse::<i32>().map(i64::from) else {
            return Ok(None);
        };

        // A power that is far out of range is refused before it is computed.
        if text.len() > LONGEST_TEXT || power.abs() > RANGE / 3 + digits.len() as i64 {
            return Err(out_of_range());
        }

        // A power of ten is a power of two, which goes into the exponent, times a power of five.
        let mantissa: BigUint = digits.parse().map_err(|_| out_of_range())?;
        let twos = power - fraction.len() as i64;
        let fives = if unsigned.contains(['p', 'P']) {
            twos - power
        } else {
            twos
        };
        let scale = BigUint::from(5_u8).pow(fives.unsigned_abs() as u32);
        let number = match fives {
            0.. => Self::rounded(negative, mantissa * scale, twos, LITERAL_BITS),
            _ => Self::quotient(negative, &mantissa, &scale, twos, LITERAL_BITS),
        };
        number.in_range().map(Some)
    }

    /// `None` for NaN.
    pub fn from_f64(value: f64) -> Option<Self> {
        let (mantissa, exponent, sign) = value.integer_decode();
        match value {
            _ if value.is_nan() => None,
            _ if value.is_infinite() => Some(Self::infinity(sign < 0)),
            _ => Some(Self::rounded(
                sign < 0,
                mantissa.into(),
                exponent.into(),
                f64::MANTISSA_DIGITS.into(),
            )),
        }
    }

    pub(crate) fn from_integer(value: BigInt) -> Result<Self> {
        let precision = value.bits().max(COUNT_BITS);
        let (sign, mantissa) = value.into_parts();
        Self::rounded(sign == Sign::Minus, mantissa, 0, precision).in_range()
    }

    /// The nearest `f64`.
    pub fn to_f64(&self) -> f64 {
        let short = Self::rounded(
            false,
            self.mantissa.clone(),
            self.exponent,
            f64::MANTISSA_DIGITS.into(),
        );
        let size = if self.infinite {
            f64::INFINITY
        } else {
            libm::ldexp(
                short.mantissa.to_f64().unwrap_or_default(),
                short.exponent as i32,
            )
        };
        if self.negative { -size } else { size }
    }

    /// The number if it is whole and fits.
    pub fn to_i64(&self) -> Option<i64> {
        self.to_integer()?.to_i64()
    }

    pub(crate) fn to_integer(&self) -> Option<BigInt> {
        self.is_integer().then(|| self.scaled(0))
    }

    pub fn is_integer(&self) -> bool {
        !self.infinite && self.exponent >= 0
    }

    pub fn is_infinite(&self) -> bool {
        self.infinite
    }

    pub(crate) fn is_zero(&self) -> bool {
        self.mantissa.is_zero()
    }

    pub(crate) fn is_negative(&self) -> bool {
        self.negative && !self.is_zero()
    }

    /// About how many digits the number has in decimal, which is what printing it costs.
    pub(crate) fn digits(&self) -> usize {
        (self.mantissa.bits() / 3 + self.exponent.unsigned_abs()) as usize
    }

    /// The position of the highest bit.
    fn magnitude(&self) -> i64 {
        self.mantissa.bits() as i64 + self.exponent
    }

    /// The number as a multiple of `2^exponent`, which is not above its own exponent.
    fn scaled(&self, exponent: i64) -> BigInt {
        BigInt::from_biguint(
            if self.negative {
                Sign::Minus
            } else {
                Sign::Plus
            },
            &self.mantissa << (self.exponent - exponent).unsigned_abs(),
        )
    }

    pub(crate) fn negated(&self) -> Self {
        Self {
            negative: !self.negative,
            ..self.clone()
        }
    }

    pub(crate) fn abs(&self) -> Self {
        Self {
            negative: false,
            ..self.clone()
        }
    }

    pub(crate) fn floor(&self) -> Self {
        self.round_to_integer(self.negative)
    }

    pub(crate) fn ceil(&self) -> Self {
        self.round_to_integer(!self.negative)
    }

    /// Rounds to a whole number, away from zero or towards it.
    fn round_to_integer(&self, away_from_zero: bool) -> Self {
        if self.exponent >= 0 {
            return Self {
                negative: self.is_negative(),
                ..self.clone()
            };
        }
        let mantissa = (&self.mantissa >> self.exponent.unsigned_abs()) + u8::from(away_from_zero);
        Self::rounded(
            self.negative && !mantissa.is_zero(),
            mantissa,
            0,
            self.precision,
        )
    }

    pub(crate) fn add(&self, other: &Self) -> Result<Self> {
        match (self.infinite, other.infinite) {
            (true, true) if self.negative != other.negative => {
                return fail("the sum of opposite infinities is not a number");
            }
            (true, _) => return Ok(self.clone()),
            (_, true) => return Ok(other.clone()),
            _ => {}
        }
        let exponent = self.exponent.min(other.exponent);
        let (sign, mantissa) = (self.scaled(exponent) + other.scaled(exponent)).into_parts();
        let negative = sign == Sign::Minus || (self.negative && other.negative);
        Self::rounded(
            negative,
            mantissa,
            exponent,
            self.precision.max(other.precision),
        )
        .in_range()
    }

    pub(crate) fn subtract(&self, other: &Self) -> Result<Self> {
        self.add(&other.negated())
    }

    /// A product gains the precision that it needs, up to that of a literal.
    pub(crate) fn multiply(&self, other: &Self) -> Result<Self> {
        let negative = self.negative != other.negative;
        if self.infinite || other.infinite {
            return if self.is_zero() || other.is_zero() {
                fail("zero times infinity is not a number")
            } else {
                Ok(Self::infinity(negative))
            };
        }
        let product = Self::rounded(
            negative,
            &self.mantissa * &other.mantissa,
            self.exponent + other.exponent,
            LITERAL_BITS,
        );
        Self {
            precision: product
                .mantissa
                .bits()
                .max(self.precision)
                .max(other.precision),
            ..product
        }
        .in_range()
    }

    pub(crate) fn divide(&self, other: &Self) -> Result<Self> {
        let negative = self.negative != other.negative;
        let precision = self.precision.max(other.precision);
        if (self.is_zero() && other.is_zero()) || (self.infinite && other.infinite) {
            fail("zero cannot be divided by zero, nor infinity by infinity")
        } else if self.infinite || other.is_zero() {
            Ok(Self::infinity(negative))
        } else if other.infinite {
            Ok(Self::rounded(negative, BigUint::zero(), 0, precision))
        } else {
            Self::quotient(
                negative,
                &self.mantissa,
                &other.mantissa,
                self.exponent - other.exponent,
                precision,
            )
            .in_range()
        }
    }

    /// The remainder of a division that rounds towards zero. It has the sign and the precision of
    /// `self`, and is `self` if `other` is zero.
    pub(crate) fn remainder(&self, other: &Self) -> Result<Self> {
        if self.infinite || other.infinite {
            return fail("there is no remainder of a division with infinity");
        }
        if other.is_zero() {
            return Ok(self.clone());
        }
        let as_precise = |number: Self| {
            Self::rounded(
                number.negative,
                number.mantissa,
                number.exponent,
                self.precision,
            )
        };
        let times = as_precise(self.divide(other)?.round_to_integer(false));
        self.subtract(&as_precise(other.multiply(&times)?))
    }

    pub fn compare(&self, other: &Self) -> Ordering {
        let rank = |number: &Self| match (number.infinite, number.negative) {
            (true, true) => -1_i8,
            (false, _) => 0,
            (true, false) => 1,
        };
        let exponent = self.exponent.min(other.exponent);
        rank(self)
            .cmp(&rank(other))
            .then_with(|| self.scaled(exponent).cmp(&other.scaled(exponent)))
    }
}

pub(crate) fn out_of_range() -> Failure {
    Failure::unsupported("the number is too large, or too close to zero")
}

/// Fractions of different precisions are equal if they are printed alike.
impl PartialEq for Number {
    fn eq(&self, other: &Self) -> bool {
        if self.precision == other.precision || self.is_integer() || other.is_integer() {
            return self.compare(other).is_eq();
        }
        self.to_string() == other.to_string()
    }
}

impl From<i64> for Number {
    fn from(value: i64) -> Self {
        Self::rounded(value < 0, value.unsigned_abs().into(), 0, COUNT_BITS)
    }
}

impl From<usize> for Number {
    fn from(value: usize) -> Self {
        Self::rounded(false, value.into(), 0, COUNT_BITS)
    }
}
