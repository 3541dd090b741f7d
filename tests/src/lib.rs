//! Support code for the integration tests, and the runner for the providers' conformance cases.
//! `tests/README.md` is the guide.
//!
//! Tests only contact servers that they have started. A test that needs something that the machine
//! lacks calls [`support::skip`].

pub mod provider_conformance;
pub mod support;
