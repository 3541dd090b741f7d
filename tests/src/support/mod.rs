//! Helpers for the integration tests.

pub mod backends;
pub mod binaries;
pub mod cargo;
pub mod cluster;
pub mod conformance;
pub mod gateway;
pub mod guest;
pub mod landlock;
pub mod links;
pub mod moto;
pub mod page;
pub mod parts;
pub mod registry;
pub mod root;
mod run;
pub mod sandbox;
pub mod served;
mod server_log;
pub mod services;
pub mod signal;
pub mod skip;
pub mod sources;
pub mod terminal;
pub(crate) mod user;
