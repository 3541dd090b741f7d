//! A package as one equivalent, unevaluated file, as `cue def` prints it.
//!
//! References are kept. The declarations of a field are combined: structs are merged, constants are
//! folded, and the rest is joined with `&`. Structs with patterns, dynamic fields, comprehensions
//! or aliases are not merged. Unused `let`s are dropped, and clashing or shadowed names are
//! changed. Of the source layout, only the line breaks of clauses and blank lines before comments
//! remain.

mod constants;
mod excerpt;
mod file;
mod hoisting;
mod incomplete;
mod links;
mod merge;
mod order;
mod raw;
mod structs;
mod writer;

pub use file::{definition, definition_of};
pub use hoisting::definition_at;
pub(crate) use incomplete::{shown, with_bottoms};
