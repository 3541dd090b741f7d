//! Errors as people read them. Nothing here changes the graph.

pub(crate) mod blame;
pub(crate) mod collect;
mod diagnostics;
mod disjunctions;
mod messages;
mod reporter;
mod secret_keys;
mod secrets;
mod show;

pub(crate) use diagnostics::with_conflicting_defaults;
pub(crate) use reporter::ErrorReporter;
pub use secret_keys::SENSITIVE_KEY;
