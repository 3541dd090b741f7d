//! Data files: JSON, YAML, TOML, CSV, text and bytes, read into values.
//!
//! Kept true here: a decoder gives what CUE's own decoder of that format gives, or an error with its place; it never
//! panics, never goes deeper than [`MAXIMUM_DEPTH`], and what it makes is linear in what it reads (aliases of YAML, the
//! one way around that, have a limit of their own). A name that occurs twice in a struct stays there twice, for it is
//! the evaluator that says whether the two values agree.
//!
//! Deliberately absent: input and output, and comments, which have no place in a value.

mod csv;
mod decoder;
mod format;
mod json;
mod locations;
mod scalar;
mod syntax;
#[cfg(test)]
mod tests;
mod toml;
mod yaml;

pub(crate) use csv::encode as encode_csv;
pub use decoder::{DecodeError, MAXIMUM_DEPTH};
pub use format::{Format, decode};
pub(crate) use json::check as check_json;
pub(crate) use scalar::resolve as yaml_kind;
pub use syntax::expressions;
