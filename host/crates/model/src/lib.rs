//! What crosses pravo's borders: values, types, schemas, addresses, plans, records and the traits between the parts.
//!
//! Kept true here: everything is plain data or an object-safe trait; whatever comes from outside is decoded with bounds
//! on size, depth and count. Deliberately absent: input and output, CUE, wasmtime, gRPC, redb. The crate builds for
//! `wasm32-wasip2` too, since the provider SDK shares the values and the codec.

#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

pub mod address;
pub mod capability;
pub mod codec;
pub mod contract;
#[cfg(feature = "host")]
pub mod dependencies;
pub mod json;
pub mod limits;
pub mod location;
pub mod msgpack;
pub mod normal;
pub mod number;
pub mod path;
#[cfg(feature = "host")]
pub mod plan;
#[cfg(feature = "host")]
pub mod policy;
pub mod provider;
#[cfg(feature = "host")]
pub mod refresh;
pub mod reserved;
pub mod schema;
#[cfg(feature = "host")]
pub mod settings;
#[cfg(feature = "host")]
pub mod specification;
#[cfg(feature = "host")]
pub mod state;
pub mod text;
pub mod types;
pub mod value;

pub use address::{Address, AddressError, Segment};
#[cfg(feature = "host")]
pub use dependencies::{Dependencies, Junction, JunctionId};
pub use location::Location;
pub use number::Number;
pub use path::{Path, PathStep};
#[cfg(feature = "host")]
pub use refresh::RefreshAge;
pub use types::Type;
pub use value::{Entries, Name, Value};
