//! What pravo reads out of CUE: settings, provider instances, resources, meta fields, bodies and edges.
//!
//! A [`Root`] parses files ([`load`]) and adds the providers' generated packages ([`package`]). A `conversation` evaluates them and walks
//! the `nodes`. It copies each resource out as a `tree`, which `meta` and `schema` turn into a body for the engine.

#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

mod advice;
mod conversation;
mod convert;
mod cycle;
mod evaluator;
#[cfg(test)]
mod fixtures;
mod imports;
mod literals;
pub mod load;
mod meta;
mod names;
mod nodes;
pub mod package;
pub mod policy;
mod rejected;
mod requirements;
mod root;
mod schema;
mod settings;
mod tree;

pub use advice::advise;
pub use rejected::Rejected;
pub use requirements::{ProviderRequirement, Written};
pub use root::{Options, Root, Schemas};
