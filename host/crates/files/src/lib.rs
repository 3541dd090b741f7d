//! How pravo reads and writes its user's files, and the [`Environment`] in which it finds them.
//!
//! Reading is bounded and accepts every Unicode encoding that editors and shells write. Writing is atomic: a full disk or a kill leaves
//! the old contents or the new ones. Providers do not come through here; their files are the sandbox's.

#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

mod environment;
mod read;
mod scope;
mod write;

pub use environment::Environment;
pub use read::{decode_text, extension, read_bytes, read_stream, read_text};
pub use scope::Scope;
pub use write::{create_new, create_new_private, follow_links, replace, replace_private};
