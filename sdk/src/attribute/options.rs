//! Adapts the expressions in `default = …` and `validate = …` to the type of their field.
//!
//! The derive macros call `FieldType::<T>::default_value` and `FieldType::<T>::check`. Rust prefers
//! an inherent function to that of a trait, so the types that need special treatment have inherent
//! functions, and all other types use those of [`AnyFieldType`].

use std::marker::PhantomData;

use pravo_model::Value;

use super::AttributeValue;
use crate::validators::{Check, Problem};

/// Stands for the type `T` of a field.
pub struct FieldType<T>(PhantomData<T>);

/// How the options work for most types.
pub trait AnyFieldType<T: AttributeValue> {
    /// Accepts whatever can be converted to the field's type.
    fn default_value<D>(default: D) -> Value
    where
        T: From<D>,
    {
        T::from(default).to_value()
    }

    /// Accepts any check for the field's type.
    fn check<C: Check<T>>(check: C) -> C {
        check
    }
}

impl<T: AttributeValue> AnyFieldType<T> for FieldType<T> {}

/// Lets `default = …` take an integer literal for fields of these types. In `u16::from(8080)`, Rust
/// would take the literal for an `i32`, and reject the conversion.
macro_rules! integer_defaults {
    ($($type:ty),*) => {$(
        impl FieldType<$type> {
            /// Accepts an integer of the field's own type.
            pub fn default_value(default: $type) -> Value {
                default.to_value()
            }
        }
    )*};
}

integer_defaults!(i8, i16, i128, isize, u8, u16, u32, u64, u128, usize);

/// Marks the types with `#[derive(Newtype)]`.
pub trait IsNewtype: AttributeValue {}

impl<T: IsNewtype> FieldType<T> {
    /// Accepts a function of the newtype. The orphan rule keeps the derive macro from implementing
    /// [`Check`] for such functions.
    pub fn check(check: impl Fn(&T) -> Result<(), Problem>) -> impl Check<T> {
        NewtypeCheck(check)
    }
}

struct NewtypeCheck<F>(F);

impl<T, F: Fn(&T) -> Result<(), Problem>> Check<T> for NewtypeCheck<F> {
    fn check(&self, value: &T) -> Result<(), Problem> {
        (self.0)(value)
    }
}
