//! Tools for syntax trees: building, visiting, resolving and renaming.

pub(super) mod build;
pub(super) mod names;
pub(super) mod numbering;
pub(super) mod paths;
mod predeclared;
pub(super) mod unique;
pub(super) mod visit;
