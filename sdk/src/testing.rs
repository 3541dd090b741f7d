//! Tests of a provider without WebAssembly.
//!
//! A [`Lab`] takes the steps that pravo takes, and judges plans and results by pravo's own rules. A directory ([`with_root`]) and a
//! scripted server ([`Script`], [`with_server`]) stand in for the world. Pauses take no time.

mod host;
mod lab;
mod limits;
mod meter;
mod resources;
pub(crate) mod sandbox;
mod script;
mod watchdog;

pub use crate::files::native::{with_directory, with_root};
pub use crate::http::native::{with_cluster, with_server};
pub use lab::Lab;
pub use limits::Limits;
pub use meter::Allocator;
pub use sandbox::with_interrupt;
pub use script::Script;

/// What [`crate::host::project_id`] gives in native tests.
pub const PROJECT_ID: &str = "test";
