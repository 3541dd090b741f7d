//! Runs the tests of specifications, against mock, recorded or real providers.

#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]
#![deny(clippy::print_stdout, clippy::print_stderr, clippy::exit)]
#![allow(clippy::result_large_err, reason = "a diagnostic is built once, where a step ends")]

#[doc(hidden)]
pub mod mock;
