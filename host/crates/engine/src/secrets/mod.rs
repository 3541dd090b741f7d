//! Keeps sensitive values out of plans, messages and output.
//!
//! | Question | Module |
//! |---|---|
//! | Which parts of a value does its schema declare sensitive or write-only? | `schema_paths` |
//! | For how long do other parts stay hidden? | `marks` |
//! | How are secrets removed from a provider's messages? | `redaction` |
//! | Has a provider copied a secret into another attribute? | `copies` |
//! | Which part of a sensitive document or URL is the actual secret? | `parts` |

mod copies;
pub(crate) mod marks;
mod parts;
mod redaction;
pub(crate) mod schema_paths;

pub(crate) use self::copies::Copies;
pub(crate) use self::redaction::{FRAGMENT, MIN_LENGTH, REDACTED, Secrets, overlap};
