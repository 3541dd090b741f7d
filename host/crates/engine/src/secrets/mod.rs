//! Which parts of a value are hidden. `pravo_secrets` finds and masks them in text.
//!
//! | Question | Module |
//! |---|---|
//! | Which parts of a value does its schema declare sensitive or write-only? | `schema_paths` |
//! | For how long do other parts stay hidden? | `marks` |

pub(crate) mod marks;
pub(crate) mod schema_paths;
