//! Whether one value can stand in for another. Unlike equality, this includes marks, types and what
//! is known about unknown values.

use std::sync::Arc;

use super::{Data, Value};
use crate::types::Type;

/// How many parts are compared before giving up.
const MAXIMUM_PARTS: usize = 64;

impl Value {
    /// Whether nothing can tell the two apart. Large values qualify only if they share their parts.
    pub(crate) fn is_identical(&self, other: &Self) -> bool {
        identical(self, other, &mut 0)
    }
}

/// Whether `a` and `b` are interchangeable. `compared` counts the parts seen so far, and the answer
/// is false once they exceed [`MAXIMUM_PARTS`].
fn identical(a: &Value, b: &Value, compared: &mut usize) -> bool {
    *compared += 1;
    if *compared > MAXIMUM_PARTS || a.marks != b.marks || a.size() != b.size() {
        return false;
    }
    let has_same_type = match (&a.ty, &b.ty) {
        // These types follow from those of the parts.
        (Type::Tuple(_), Type::Tuple(_)) | (Type::Object(_), Type::Object(_))
            if a.is_known() && !a.is_null() =>
        {
            true
        }
        (a, b) => a == b,
    };
    has_same_type
        && match (&a.data, &b.data) {
            (Data::Null, Data::Null) => true,
            (Data::Bool(a), Data::Bool(b)) => a == b,
            (Data::Unknown(a), Data::Unknown(b)) => Arc::ptr_eq(a, b),
            (Data::Number(a), Data::Number(b)) => a.is_identical(b),
            (Data::String(a), Data::String(b)) => Arc::ptr_eq(a, b) || a == b,
            (Data::Sequence(a), Data::Sequence(b)) => {
                Arc::ptr_eq(a, b)
                    || a.len() == b.len()
                        && a.iter()
                            .zip(b.iter())
                            .all(|(a, b)| identical(a, b, compared))
            }
            (Data::Mapping(a), Data::Mapping(b)) => {
                Arc::ptr_eq(a, b)
                    || a.len() == b.len()
                        && a.iter()
                            .zip(b.iter())
                            .all(|(a, b)| a.0 == b.0 && identical(a.1, b.1, compared))
            }
            _ => false,
        }
}
