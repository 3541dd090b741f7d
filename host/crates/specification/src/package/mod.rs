//! Generates provider packages from schemas as CUE source, and contains pravo's built-in packages.
//!
//! The output is ordinary CUE that any CUE tool can read. Attributes mark what pravo supplies:
//!
//! - `@host(provider)`, `@host(resource)`, `@host(data)`, `@host(ephemeral)`, `@host(function)` and
//!   `@host(module)`: the kind of a struct.
//! - `@mark(sensitive)`: a field whose value must not be displayed.
//! - `@reference()`: a field of which only the targets of references matter, not their values.
//! - `@view()`: the field that exposes the actual object.
//! - `@watch()`: the field that can make the object differ from the body.
//! - `@templates()`: a struct that contains types.
//! - `@bundle()`: a struct whose resources come from embedded Kubernetes manifests.
//!
//! The same schema always produces the same output. Only the types in a [`Selection`] are written,
//! so a schema with 1,500 types costs only what is used. Constraints that a provider validates
//! itself (ranges, formats, conflicts between attributes) are not included.

mod allowed;
mod attribute;
mod builtin;
mod bundle;
mod cidr;
mod functions;
mod import;
mod module;
mod provider;
mod selection;
pub(crate) mod value;
pub(crate) mod writer;

pub(crate) use attribute::{VIEW, without_view};
pub use builtin::{META, POLICY, SETTINGS, builtin};
pub use builtin::{NATIVE, native};
pub(crate) use bundle::{BUNDLE, BUNDLE_MARK, EMBEDDED_MARK};
pub use import::configuration;
pub use import::{Import, import_file, literal};
pub(crate) use module::{
    CALLED_MARK, DATA_REFRESH, EPHEMERAL_INPUT, module_package, project_package,
};
pub(crate) use provider::{REPLACE_TRIGGERED_BY, argument_field, provider_package_with};
pub use provider::{package_name, provider_package};
pub use selection::Selection;

#[cfg(test)]
pub(crate) mod tests;
