//! Values as MessagePack, in the form that Terraform's plugin protocol uses. Both components and
//! binary providers exchange values this way.
//!
//! Every value is encoded according to its [`Type`], exactly as Terraform writes it. Decoding never
//! trusts a length: allocations are limited by the size of the input, and depth and count are
//! limited too. Duplicate keys, trailing bytes and other extension types are errors. Refinements of
//! unknowns are read and dropped, and never written.

mod decode;
mod encode;

pub use decode::{decode, decode_lossy, decode_sparse};
pub use encode::encode;

/// The extension type of an unknown with refinements.
const REFINED_UNKNOWN: i8 = 12;

/// The maximum size of the refinements of an unknown, in bytes.
const MAX_REFINEMENTS: usize = 1024;

#[cfg(test)]
mod tests;
