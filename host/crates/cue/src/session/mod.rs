//! One evaluation of a program. This is the evaluator's public interface.
//!
//! Request the nodes that you need ([`Session::want`]), evaluate ([`Session::run`]), answer open
//! questions ([`Session::answer`]) and run again, then read values and errors. A session does no
//! I/O, and knows nothing about providers or resources.

mod control;
mod errors;
mod finality;
mod missing;
mod nodes;
mod outcome;
mod questions;
#[cfg(test)]
mod tests;
mod traces;
mod values;

pub use control::{Session, Turn, Want};
pub use finality::{Failure, FailureId};
pub use outcome::Outcome;
pub use pravo_cue_library::INTEGER_BITS;
pub use traces::Origin;

pub use crate::graph::{ErrorCode as Code, quote};
pub use crate::hosting::{Answer, Marks, NodeSet, Question, QuestionSet, Trace, WatchedRead};
pub use crate::inspect::gaps::{Gap, Holds, Place};
pub use crate::inspect::{Choice, FieldArc, FieldClass, Shape};
pub use crate::limits::{LimitExceeded, Limits, Stats};
pub use crate::report::SENSITIVE_KEY;
