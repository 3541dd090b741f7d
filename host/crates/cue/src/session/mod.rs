//! One evaluation of a program: the public face of the evaluator.
//!
//! Say what is needed ([`Session::want`]), evaluate ([`Session::run`]), answer open questions ([`Session::answer`]) and run again, then
//! read values and errors. There is no input or output here, and no knowledge of providers or resources.

mod control;
mod errors;
mod nodes;
mod outcome;
mod questions;
#[cfg(test)]
mod tests;
mod traces;
mod values;

pub use control::{Session, Turn, Want};
pub use outcome::{OpenComprehension, Outcome};
pub use pravo_cue_library::INTEGER_BITS;
pub use traces::Origin;

pub use crate::graph::{ErrorCode as Code, quote};
pub use crate::hosting::{Answer, Marks, NodeSet, Question, QuestionSet, QuestionSet as AskSet, Trace, WatchedRead};
pub use crate::inspect::{Choice, FieldArc, FieldClass, Shape};
pub use crate::limits::{LimitExceeded, Limits, Stats};
