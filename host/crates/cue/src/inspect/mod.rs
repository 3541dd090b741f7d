//! Reflection on evaluated values, for exporters and `encoding/openapi`.
//!
//! Functions that take the evaluator create and settle helper nodes; none changes an existing
//! value.

pub(crate) mod details;
pub(crate) mod expressions;
pub(crate) mod fields;
pub(crate) mod gaps;
pub(crate) mod shapes;
pub(crate) mod subsumption;

pub(crate) use expressions::{Composition, Referent};
pub use fields::{FieldArc, FieldClass};
pub(crate) use shapes::Concrete;
pub use shapes::{Choice, Shape};
