//! Exact numbers.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::str::FromStr;

use bigdecimal::BigDecimal;
use num_traits::ToPrimitive;

/// An exact number of any size and precision, like Terraform's `number`. Spelling does not matter
/// (`1.0` equals `1`), and equality, ordering and hashing agree.
#[derive(Clone, Debug, Eq)]
pub struct Number(Representation);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Representation {
    Integer(i64),
    /// Normalised, and not an integer that fits `i64`.
    Decimal(BigDecimal),
    /// A number in one of the other forms, and how many decimal places to show.
    Padded(Box<Number>, u16),
}

/// The largest absolute exponent that is parsed, so that `1e999999999` cannot exhaust memory.
const MAX_EXPONENT: u64 = 10_000;

/// The longest string that is parsed as a number. Parsing takes quadratic time.
const MAX_LENGTH: usize = 1 << 17;

/// A string that is not a number, or is out of range.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not a number")]
pub struct NumberError(pub String);

impl Number {
    /// From an exact decimal.
    pub fn from_decimal(decimal: BigDecimal) -> Self {
        let decimal = decimal.normalized();
        if decimal.as_bigint_and_exponent().1 <= 0
            && let Some(integer) = decimal.to_i64()
        {
            return Self(Representation::Integer(integer));
        }
        Self(Representation::Decimal(decimal))
    }

    /// Like [`Number::from_decimal`], but returns `None` if the number has a digit more than 10,000
    /// places from the decimal point.
    pub fn bounded(decimal: BigDecimal) -> Option<Self> {
        let (digits, scale) = decimal.as_bigint_and_scale();
        // Counting many digits is slow, so this uses the fact that a digit takes fewer than four
        // bits.
        let is_short = digits.bits() <= 8 * MAX_EXPONENT && scale.unsigned_abs() <= MAX_EXPONENT;
        (is_short && decimal.digits().saturating_add_signed(-scale) <= MAX_EXPONENT + 1)
            .then(|| Self::from_decimal(decimal))
    }

    /// The same number, padded with zeros to `places` decimal places, such as `1.0` for 1. For
    /// output only.
    #[must_use]
    pub fn with_decimal_places(&self, places: u16) -> Self {
        Self(Representation::Padded(
            Box::new(self.unpadded().clone()),
            places,
        ))
    }

    fn unpadded(&self) -> &Self {
        if let Representation::Padded(number, _) = &self.0 {
            number
        } else {
            self
        }
    }

    /// From a finite binary float, exactly; `None` for NaN and the infinities.
    pub fn from_f64(float: f64) -> Option<Self> {
        BigDecimal::try_from(float).ok().map(Self::from_decimal)
    }

    /// The value as `i64`, if it is one.
    pub fn as_i64(&self) -> Option<i64> {
        match &self.0 {
            Representation::Integer(integer) => Some(*integer),
            Representation::Decimal(_) => None,
            Representation::Padded(number, _) => number.as_i64(),
        }
    }

    /// The nearest binary float.
    pub fn to_f64(&self) -> f64 {
        match &self.0 {
            Representation::Integer(integer) => *integer as f64,
            Representation::Decimal(decimal) => decimal.to_f64().unwrap_or(f64::NAN),
            Representation::Padded(number, _) => number.to_f64(),
        }
    }

    /// The exact decimal.
    pub fn to_decimal(&self) -> BigDecimal {
        match &self.0 {
            Representation::Integer(integer) => BigDecimal::from(*integer),
            Representation::Decimal(decimal) => decimal.clone(),
            Representation::Padded(number, _) => number.to_decimal(),
        }
    }

    /// How many decimal places or trailing zeros the number has. It is 0 for a number that fits
    /// `i64`.
    pub(crate) fn places(&self) -> usize {
        match &self.unpadded().0 {
            Representation::Decimal(decimal) => {
                usize::try_from(decimal.fractional_digit_count().unsigned_abs())
                    .unwrap_or(usize::MAX)
            }
            _ => 0,
        }
    }

    /// Whether the number is an integer of any size.
    pub fn is_integer(&self) -> bool {
        match &self.0 {
            Representation::Integer(_) => true,
            Representation::Decimal(decimal) => decimal.is_integer(),
            Representation::Padded(number, _) => number.is_integer(),
        }
    }
}

impl From<i64> for Number {
    fn from(integer: i64) -> Self {
        Self(Representation::Integer(integer))
    }
}

impl FromStr for Number {
    type Err = NumberError;

    fn from_str(text: &str) -> Result<Self, NumberError> {
        if let Ok(integer) = text.parse::<i64>() {
            return Ok(Self(Representation::Integer(integer)));
        }
        let error = || NumberError(text.chars().take(80).collect());
        if text.len() > MAX_LENGTH {
            return Err(error());
        }
        let decimal = BigDecimal::from_str(text).map_err(|_| error())?;
        let scale = decimal.fractional_digit_count();
        // It is stored without an exponent, and has to be parsed again in that form.
        let length = text.len() as u64 + scale.min(0).unsigned_abs();
        if scale.unsigned_abs() > MAX_EXPONENT || length > MAX_LENGTH as u64 {
            return Err(error());
        }
        Ok(Self::from_decimal(decimal))
    }
}

impl fmt::Display for Number {
    /// Plain decimal, no exponent, no trailing zeros unless they were requested.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Representation::Integer(integer) => integer.fmt(f),
            Representation::Decimal(decimal) => f.write_str(&decimal.to_plain_string()),
            Representation::Padded(number, places) => {
                let decimal = number.to_decimal();
                f.write_str(
                    &decimal
                        .with_scale(decimal.fractional_digit_count().max((*places).into()))
                        .to_plain_string(),
                )
            }
        }
    }
}

impl PartialEq for Number {
    fn eq(&self, other: &Self) -> bool {
        self.unpadded().0 == other.unpadded().0
    }
}

impl Hash for Number {
    fn hash<H: Hasher>(&self, state: &mut H) {
        match &self.0 {
            Representation::Integer(integer) => integer.hash(state),
            Representation::Decimal(decimal) => decimal.hash(state),
            Representation::Padded(number, _) => number.hash(state),
        }
    }
}

impl PartialOrd for Number {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Number {
    fn cmp(&self, other: &Self) -> Ordering {
        match (&self.0, &other.0) {
            (Representation::Integer(a), Representation::Integer(b)) => a.cmp(b),
            _ => self.to_decimal().cmp(&other.to_decimal()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_numbers_have_one_form() {
        for (a, b) in [
            ("1", "1.0"),
            ("100", "1e2"),
            ("0.10", "0.1"),
            ("-0", "0"),
            ("9223372036854775808", "9223372036854775808.0"),
        ] {
            assert_eq!(a.parse::<Number>(), b.parse::<Number>(), "{a} {b}");
        }
        assert_eq!("1e3".parse::<Number>().unwrap().to_string(), "1000");
        assert_eq!("0.1".parse::<Number>().unwrap().to_string(), "0.1");
        assert!("1e99999999".parse::<Number>().is_err());
        let padded = Number::from(1).with_decimal_places(2);
        assert_eq!((padded.to_string().as_str(), padded), ("1.00", 1.into()));
        assert!("x".parse::<Number>().is_err());
    }

    #[test]
    fn a_number_that_could_not_be_read_back_is_rejected() {
        assert!(("1".repeat(125_000) + "e9999").parse::<Number>().is_err());
    }
}
