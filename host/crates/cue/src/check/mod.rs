//! Checks an evaluation against its own result.
//!
//! Unification gives the same value in any order, but some reads do not: a default, the members of
//! a struct or a list, the absence of a field, and the absence of errors. Every condition, test
//! against `_|_`, loop and computed label is a function of such reads and of concrete values. So
//! each of them is recorded in the [`ReadLog`], and repeated on the final values. If all give the
//! same answer, so does the code that made them. The body of each true condition is looked up in
//! the result too.
//!
//! If a read of a comprehension differs, `eval::recheck` runs its clauses again. The result must
//! already have the body of each new iteration. An iteration may only disappear if it has itself
//! changed what it has read, as in `if x.a == _|_ {x: a: 1}`. Any other difference is an error.
//!
//! This module only reads the graph. It knows nothing about waiting or sealing, so a mistake in
//! `schedule` ends as an error, not as a wrong value.

mod iterations;
mod log;
mod reads;

pub(crate) use iterations::{ComprehensionUse, Iteration, frames, is_set_by};
pub(crate) use log::ReadLog;
pub(crate) use reads::{Read, ReadOrigin, ReadSummary, Seen, chosen};
