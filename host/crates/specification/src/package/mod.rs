//! Provider packages as CUE text, generated from schemas, and the packages of pravo's own.
//!
//! Kept true here: the text is ordinary CUE that any CUE tool can read, with attributes that say what is hosted: `@host(provider)`,
//! `@host(resource)`, `@host(data)`, `@host(ephemeral)`, `@host(function)` on the structs, `@mark(sensitive)` on fields whose
//! values must not be shown, `@reference()` on fields that are read by where they point, `@view()` on the field that reads the
//! object, `@watch()` on the one that may keep the object from following the body, `@templates()` in the structs of types. The same schema gives the same text.
//! Only the types that a [`Selection`] names are written: a schema of 1,500 types costs what is used. Deliberately
//! absent: anything that a provider validates itself (ranges, formats, conflicts between attributes).

mod attribute;
mod builtin;
mod import;
mod provider;
mod selection;
pub(crate) mod value;
pub(crate) mod writer;

pub(crate) use attribute::{VIEW, without_view};
pub use builtin::{META, POLICY, SETTINGS, builtin};
pub use import::{Import, import_file, literal};
pub(crate) use provider::{REPLACE_TRIGGERED_BY, argument_field};
pub use provider::{package_name, provider_package};
pub use selection::Selection;

#[cfg(test)]
pub(crate) mod tests;
