//! The SDK for writing pravo providers: traits, derive macros, an export macro and a native test
//! harness.
//!
//! A single struct defines a resource's schema, encoding and documentation:
//!
//! ```
//! use pravo_sdk::{Attr, Context, Resource, Result};
//!
//! /// A greeting.
//! #[derive(Resource)]
//! #[pravo(name = "demo_greeting")]
//! pub struct Greeting {
//!     /// The person to greet.
//!     #[pravo(required, replace)]
//!     name: String,
//!     /// The word to greet them with.
//!     #[pravo(optional, default = "Hello")]
//!     word: Attr<String>,
//!     /// The full greeting.
//!     #[pravo(computed)]
//!     text: Attr<String>,
//! }
//!
//! impl Resource for Greeting {
//!     type Configuration = ();
//!
//!     fn create(mut planned: Self, _: &Context<'_, ()>) -> Result<Self> {
//!         let word = planned.word.known().cloned().unwrap_or_default();
//!         planned.text = format!("{word}, {}!", planned.name).into();
//!         Ok(planned)
//!     }
//! }
//!
//! fn provider() -> pravo_sdk::Provider {
//!     pravo_sdk::Provider::new("0.1.0").resource::<Greeting>()
//! }
//! # use pravo_sdk::Value;
//! # let lab = pravo_sdk::testing::Lab::new(provider()).unwrap();
//! # let made = lab.create("demo_greeting", &Value::object([("name", "pravo".into())])).unwrap();
//! # assert_eq!(made.attribute("text"), &"Hello, pravo!".into());
//! ```
//!
//! [`export_provider!`] then turns the crate into a component. Fields accept these options in
//! `#[pravo(…)]`:
//!
//! | Option | Meaning |
//! |---|---|
//! | `required`, `optional`, `computed` | Whether the user must set the attribute, may set it, or the provider sets it. |
//! | `sensitive` | The value is hidden in output. |
//! | `write_only` | The value is passed to the provider, but never stored. |
//! | `identity`, `path` | The attribute identifies the real object. With `path`, it is compared as a file path. |
//! | `replace`, `replace = FUNCTION` | A change forces a replacement, either always or if the function returns `true`. |
//! | `keep_prior` | An update keeps the computed value instead of making it unknown. |
//! | `issued_once` | A secret that the service shows only once. A result without it keeps the recorded value. |
//! | `example = VALUE` | The value that the generated documentation shows. |
//! | `default = VALUE` | The value to use if the attribute is not set. |
//! | `validate = CHECK` | A check of the configured value; see [`validators`]. |
//! | `deprecated = STRING` | Why the attribute should no longer be used. |
//! | `block` | The attribute is a nested block, as in Terraform providers. |
//!
//! All except `path` and `block` also work in `#[derive(Nested)]`. [`Object`] lists the options
//! for the struct itself.
//!
//! To share attributes between types, put them in a struct with `#[derive(Attributes)]`. `flatten`
//! includes them as if they were declared in place:
//!
//! ```
//! use pravo_sdk::{Attr, Attributes, Context, Resource, Result};
//!
//! /// A postal address.
//! #[derive(Attributes)]
//! pub struct Address {
//!     /// The country.
//!     #[pravo(required, replace)]
//!     country: String,
//!     /// The city.
//!     #[pravo(optional, default = "anywhere")]
//!     city: Attr<String>,
//! }
//!
//! /// A house.
//! #[derive(Resource)]
//! #[pravo(name = "demo_house")]
//! pub struct House {
//!     #[pravo(flatten)]
//!     address: Address,
//!     /// The ID of the house.
//!     #[pravo(computed)]
//!     id: Attr<String>,
//! }
//!
//! impl Resource for House {
//!     type Configuration = ();
//!
//!     fn create(mut planned: Self, _: &Context<'_, ()>) -> Result<Self> {
//!         planned.id = planned.address.country.clone().into();
//!         Ok(planned)
//!     }
//! }
//! # use pravo_sdk::Value;
//! # let lab = pravo_sdk::testing::Lab::new(pravo_sdk::Provider::new("0.1.0").resource::<House>()).unwrap();
//! # let made = lab.create("demo_house", &Value::object([("country", "Ruritania".into())])).unwrap();
//! # assert_eq!(made, Value::object([("country", "Ruritania"), ("city", "anywhere"), ("id", "Ruritania")].map(|(name, text)| (name, text.into()))));
//! # assert!(lab.server.schema().resources["demo_house"].block.attributes["country"].required);
//! ```
//!
//! The SDK exchanges exactly what `wit/provider` defines with the host, and never panics on what
//! the host sends. All input and output goes through [`files`], [`http`], [`tcp`] and [`host`].

#![warn(missing_docs)]

extern crate self as pravo_sdk;

pub mod attribute;
mod context;
pub mod diagnostics;
pub mod files;
pub mod function;
#[cfg(target_arch = "wasm32")]
pub mod guest;
pub mod host;
pub mod http;
mod json;
mod list;
mod mismatch;
mod nested;
pub mod object;
mod plan;
pub mod provider;
mod recorded;
mod registered;
pub mod resource;
mod rounding;
mod spelling;
pub mod tcp;
#[cfg(not(target_arch = "wasm32"))]
pub mod testing;
mod timeouts;
pub mod validators;
pub mod wait;
#[cfg(target_arch = "wasm32")]
mod world;

pub use attribute::{Attr, AttributeValue, JsonText, Mismatch};
pub use diagnostics::{Diagnostic, DiagnosticExt, Diagnostics, OrError, Result};
pub use function::{FunctionDefinition, FunctionError};
pub use json::Json;
pub use list::{List, Listed};
pub use object::{Change, Field, Object};
pub use pravo_model::{Entries, Number, Path, PathStep, Type, Value, codec, schema};
pub use pravo_sdk_macros::{
    Attributes, Configuration, DataSource, Enum, Ephemeral, Nested, Newtype, Resource, function,
};
pub use provider::{Provider, Server};
pub use resource::{Context, DataSource, Ephemeral, Opened, Plan, Resource};
pub use serde_json;
pub use validators::Problem;

#[doc(hidden)]
pub use pravo_sdk_macros::manifest;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
mod guide {}

/// Turns the crate into a component: exports the world's functions and writes the custom section
/// `pravo:manifest`.
///
/// The version is the crate's, unless `version: "1.2.3"` follows the name. The macro also defines
/// the constant `PRAVO_NEEDS` with the value of `needs`, for use with [`testing::Lab::with_needs`].
///
/// ```ignore
/// pravo_sdk::export_provider! {
///     name: "example/demo",
///     needs: r#"{"random": true, "fs": [{"path": "out", "access": "write"}]}"#,
///     provider: provider,
/// }
/// ```
#[macro_export]
macro_rules! export_provider {
    (name: $name:literal, $(version: $version:literal,)? needs: $needs:literal, provider: $provider:ident $(,)?) => {
        $crate::manifest!($name, $($version)?, $needs);

        /// The capabilities that the provider requests, as JSON.
        #[allow(dead_code)]
        pub const PRAVO_NEEDS: &str = $needs;

        #[cfg(target_arch = "wasm32")]
        #[allow(unsafe_code)]
        mod pravo_component {
            use ::std::rc::Rc;

            ::std::thread_local! {
                static SERVER: Rc<$crate::Server> = Rc::new(super::$provider().needing($needs).serve());
            }

            struct Source;

            impl $crate::guest::Source for Source {
                fn server() -> Rc<$crate::Server> {
                    SERVER.with(Rc::clone)
                }
            }

            type Component = $crate::guest::Component<Source>;
            $crate::guest::bindings::export_component!(Component with_types_in $crate::guest::bindings);
        }
    };
}
