//! Errors, messages and small helpers, which know nothing of a root.

pub(crate) mod advice;
pub(crate) mod blocking;
pub(crate) mod directories;
pub(crate) mod error;
pub(crate) mod outdated_outputs;
pub mod permissions;
pub(crate) mod refusals;
pub(crate) mod reporter;
pub(crate) mod shell_addresses;
pub(crate) mod store;
pub mod values;
