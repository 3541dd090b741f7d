//! Renders diffs, plans, progress lines, diagnostics and JSON documents.
//!
//! These functions take data and return strings. Only the terminal and the commands write to streams. Text from providers and files is escaped if
//! it could move the cursor.

pub mod diff;
pub mod document;
pub mod json;
pub mod markdown;
pub mod marks;
pub mod paint;
pub mod plan;
pub(crate) mod published;
pub mod run;
pub(crate) mod schema;
pub mod text;
pub mod time;
pub mod value;
pub mod why;

pub use crate::compat::sensitive;
