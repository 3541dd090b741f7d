//! Plans and applies a workspace.

pub(crate) mod apply;
mod drift;
pub(crate) mod plan;
pub(crate) mod saved;
