//! Renders diffs, plans, progress lines, diagnostics and JSON documents.
//!
//! These functions take data and return strings. Only the terminal and the commands write to
//! streams. Text from providers and files is escaped if it could move the cursor.
//!
//! A plan becomes a list of entries (`outline`, `entry`), each with a tree of its differences
//! ([`diff`]). [`plan`] prints the entries for the terminal, [`markdown`] for a pull request, and
//! `html` for a browser. `recap` repeats the most important entries above the question.
//!
//! `diagnostics` prepares errors and warnings for people, and `wrap` fits prose to a terminal.

pub(crate) mod activity;
pub(crate) mod deletions;
pub(crate) mod diagnostics;
pub(crate) mod diff;
pub(crate) mod document;
mod entry;
pub(crate) mod grants;
pub(crate) mod groups;
pub(crate) mod hcl;
pub(crate) mod html;
pub(crate) mod json;
pub(crate) mod junit;
mod kubernetes;
mod line;
pub(crate) mod logins;
pub(crate) mod markdown;
pub(crate) mod marks;
mod markup;
pub(crate) mod moves;
mod outline;
pub(crate) mod paint;
mod parallel;
pub(crate) mod plan;
pub(crate) mod provider_text;
pub(crate) mod published;
pub(crate) mod recap;
pub(crate) mod repeated;
pub(crate) mod roots;
pub(crate) mod run;
pub(crate) mod schema;
pub(crate) mod scope;
pub(crate) mod test;
pub(crate) mod text;
pub(crate) mod time;
pub(crate) mod value;
pub(crate) mod warnings;
pub(crate) mod why;
pub(crate) mod wrap;
