//! Decides what is a secret, and masks secrets in text.
//!
//! Values are hidden by their marks and schemas. This crate is for what has neither: messages,
//! logs, recordings, and the credentials that providers do not declare.
//!
//! | Question | Module |
//! |---|---|
//! | Does a name or a URL suggest a secret? | [`classifier`] |
//! | Which parts of a value does its schema declare sensitive or write-only? | `schema_paths` |
//! | Which part of a sensitive document is the actual secret? | `parts` |
//! | How may a secret be escaped or encoded? | `spellings` |
//! | Where does a text spell one? | `occurrences` |
//! | Which strings does a sensitive value hold? | `secrets` |
//! | Which of its keys are secret? | `keys` |
//! | How are they removed from text? | [`masker`] |
//! | Has a provider copied one into another attribute? | `copies` |
//! | Is an attribute the hash of one? | `checksums` |
//! | How do the log and recordings learn of them? | `subscription` |

#![warn(unreachable_pub)]
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

mod checksums;
pub mod classifier;
mod copies;
mod keys;
pub mod masker;
mod occurrences;
mod parts;
pub mod schema_paths;
mod secrets;
mod spellings;
mod subscription;

pub use self::checksums::checksum_attributes;
pub use self::copies::Copies;
pub use self::occurrences::occurrences;
pub use self::secrets::{Secrets, overlap};
pub use self::spellings::{LONGEST_ENCODED, all_forms, encodings, spellings};
pub use self::subscription::{Subscription, publish_credentials, publish_declared};

/// What is shown in place of a secret.
pub const SENSITIVE: &str = "(sensitive value)";

/// Shorter secrets cannot be distinguished from parts of ordinary words.
pub const MIN_LENGTH: usize = 4;

/// A match of this many bytes with a secret counts as a quotation rather than a coincidence.
pub const FRAGMENT: usize = 8;
