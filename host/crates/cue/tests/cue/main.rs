//! Tests of the evaluator's cost and structure, in one executable.

mod copies;
mod counts;
mod imports;
mod json;
mod shapes;
mod suggestions;
