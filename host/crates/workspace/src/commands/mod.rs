//! The work of the commands that neither plan, apply nor migrate a root.

pub mod addresses;
mod generate;
pub mod modules;
pub mod preview;
pub mod scratch;
pub(crate) mod served;
mod validate;
