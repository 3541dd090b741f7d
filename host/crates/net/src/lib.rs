//! Outbound HTTP, its policy, and credentials.

#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

#[doc(hidden)]
pub mod aws;
#[doc(hidden)]
pub mod command;
#[doc(hidden)]
pub mod download;
#[doc(hidden)]
pub mod system;

/// The default `User-Agent`.
const USER_AGENT: http::HeaderValue = http::HeaderValue::from_static(concat!("pravo/", env!("CARGO_PKG_VERSION")));
