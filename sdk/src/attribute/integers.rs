//! The integer types other than `i64` as attributes.

use std::fmt::Display;
use std::str::FromStr;

use pravo_model::schema::AttributeKind;
use pravo_model::{Type, Value};

use super::{AttributeValue, Mismatch, mismatch_error};

/// The bounds of an integer type that are worth showing to a user. Those of 32 bits and more are
/// only checked.
#[derive(Clone, Copy)]
pub struct IntegerRange {
    pub(crate) minimum: Option<i64>,
    pub(crate) maximum: Option<i64>,
}

impl IntegerRange {
    pub(super) const UNBOUNDED: Self = Self {
        minimum: None,
        maximum: None,
    };

    const fn of(bits: u32, is_signed: bool) -> Self {
        if bits >= 32 {
            return Self {
                minimum: if is_signed { None } else { Some(0) },
                maximum: None,
            };
        }
        let minimum = if is_signed { -(1 << (bits - 1)) } else { 0 };
        Self {
            minimum: Some(minimum),
            maximum: Some(minimum + (1 << bits) - 1),
        }
    }
}

/// Converts a number to the integer type `T`, whose range is from `least` to `largest`.
fn integer<T: FromStr + Display>(value: &Value, least: T, largest: T) -> Result<T, Mismatch> {
    let Value::Number(number) = value else {
        return mismatch_error(value, "an integer");
    };

    // A number is written without an exponent, so its text can be parsed if the number fits.
    number.to_string().parse().map_err(|_| {
        Mismatch::wrong(format!(
            "the value must be an integer between {least} and {largest}, got: {number}"
        ))
    })
}

/// Converts an integer through its text, because it may be too large for `i64`.
fn number(integer: &dyn Display) -> Value {
    integer
        .to_string()
        .parse()
        .map_or(Value::Unknown, Value::Number)
}

macro_rules! fixed_width_integers {
    ($($type:ty),*) => {$(
        impl AttributeValue for $type {
            const RANGE: IntegerRange = IntegerRange::of(Self::BITS, Self::MIN != 0);
            fn kind() -> AttributeKind {
                AttributeKind::Type(Type::Number)
            }
            fn from_value(value: &Value) -> Result<Self, Mismatch> {
                integer(value, Self::MIN, Self::MAX)
            }
            fn to_value(&self) -> Value {
                number(self)
            }
        }
    )*};
}

fixed_width_integers!(i8, i16, i32, i128, u8, u16, u32, u64, u128);

/// `usize` and `isize` have 32 bits in a component. Native tests accept the same range.
macro_rules! pointer_width_integers {
    ($($type:ty as $in_component:ty),*) => {$(
        impl AttributeValue for $type {
            const RANGE: IntegerRange = IntegerRange::of(Self::BITS, Self::MIN != 0);
            fn kind() -> AttributeKind {
                AttributeKind::Type(Type::Number)
            }
            fn from_value(value: &Value) -> Result<Self, Mismatch> {
                <$in_component>::from_value(value).map(|integer| integer as Self)
            }
            fn to_value(&self) -> Value {
                number(self)
            }
        }
    )*};
}

pointer_width_integers!(isize as i32, usize as u32);
