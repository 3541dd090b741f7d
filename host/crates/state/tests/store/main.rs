//! Tests of the store through its public API.

mod crash;
mod files;
mod laws;
mod sharing;
mod support;
