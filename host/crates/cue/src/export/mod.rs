//! Values as text: JSON, YAML and CUE.
//!
//! Everything here starts from a [`tree::Tree`], so that the output does not depend on how a value
//! was computed. Only [`definition()`] starts from the sources.

mod astutil;
pub mod cue;
mod definition;
pub mod json;
mod lets;
mod problems;
mod snapshot;
#[cfg(test)]
mod tests;
pub mod tree;
mod type_names;
pub mod values;

pub use pravo_cue_library::encode::{toml, yaml};

pub use definition::{definition, definition_at, definition_of};
pub(crate) use definition::{shown, with_bottoms};
pub use snapshot::{schema_of, tree as tree_of};
