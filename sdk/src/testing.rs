//! Test a provider natively, without WebAssembly.
//!
//! A [`Lab`] performs the same steps as pravo, and checks plans and results against pravo's own
//! rules. A directory ([`with_root`]) and a scripted server ([`Script`] or [`with_server`] for
//! HTTP, [`Dialogue`] or [`with_tcp_server`] for TCP) replace the outside world. Pauses take no
//! time.

mod dialogue;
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
pub use crate::tcp::native::{Peer, with_tcp_server};
pub use dialogue::Dialogue;
pub use lab::Lab;
pub use limits::Limits;
pub use meter::Allocator;
pub use sandbox::with_interrupt;
pub use script::Script;

/// The value of [`crate::host::project_id`] in native tests.
pub const PROJECT_ID: &str = "test";
