//! Compiles syntax trees to a [`Program`](crate::program::Program): loads imports, resolves names
//! and lowers expressions.

mod comprehensions;
mod declarations;
mod documentation;
mod emit;
mod expressions;
mod identifiers;
mod lowering;
mod names;
mod packages;
mod scopes;
mod standalone;
mod structs;
#[cfg(test)]
mod tests;

pub use packages::{LoadedPackage, Loader, Main, build, build_main};
pub use standalone::without_asked;
