//! Terraform's binary providers behind the provider trait.
//!
//! A [`Binary`] hands out providers. Those with equal grants and configuration share a `Session`, which starts a confined `Plugin` process
//! on the first call, again after a crash, and stops it when it is idle. Everything here needs a tokio runtime.
//!
//! Kept true here: a process is configured at most once, no process outlives pravo, and whatever one sends is bounded and escaped.
//! Deliberately absent: where binaries come from, and the checks of plans and results, which the engine makes for all providers.

#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

mod binary;
mod compat;
mod confine;
mod credentials;
mod dynamic;
mod error;
mod inputs;
mod location;
mod plugin;
mod program;
mod provider;
mod reply;
mod rpc;
mod schema;
mod selectors;
mod session;
mod wire;
mod words;

pub use binary::Binary;
pub use compat::{confinement, is_reattached, selectors};
pub use confine::{confinement_in, default_grants};
pub use credentials::credentials;
#[doc(hidden)]
pub use credentials::{credentials_in, looks_like_credential};
#[doc(hidden)]
pub use inputs::{Inputs, Proposal, Proposals};
#[doc(hidden)]
pub use location::{component_location, location};
pub use plugin::{is_reattached_in, shutdown};
pub use selectors::selectors_in;

/// The messages of the provider service. Public for servers in tests only.
#[doc(hidden)]
#[allow(missing_docs, reason = "generated")]
pub mod proto {
    tonic::include_proto!("tfplugin");
}

/// Locks a mutex whose data stays consistent even if a holder panics.
fn lock<T>(mutex: &std::sync::Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
}
