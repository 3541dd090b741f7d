//! Outbound HTTP, its policy, and credentials.

#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

#[doc(hidden)]
pub mod aws;
#[doc(hidden)]
pub mod command;
