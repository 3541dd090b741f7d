//! Answers an editor's questions about one package from its syntax, without evaluating it.
//!
//! A [`Snapshot`] holds the files, and has a method for each question. Everything else comes from a
//! [`Context`].
//!
//! Names are resolved in the syntax, because a file that is being edited rarely evaluates. Schemas
//! are read directly, because the whole generated package for AWS is 7 MB.
//!
//! | Question | Module |
//! |---|---|
//! | How is a file with syntax errors parsed? | `repair` |
//! | Which declaration does an identifier refer to? | `lower`, `tree` |
//! | Which structs and schemas are unified into a field? | `graph`, `child_step`, `packages` |
//! | Which fields does a provider's type have, and which meta fields? | `shape`, `meta.cue` |
//! | What is shown about a name? | `describe`, `markdown` |
//! | What is offered, shown, listed and found? | `completion`, `hover`, `symbols`, `references` |
//! | Can the label of a field end up in a value? | `labels` |
//! | Could a field hold resources with other tags? | `resources` |

mod child_step;
mod completion;
mod context;
mod describe;
mod graph;
mod hover;
mod labels;
mod lower;
pub(crate) mod markdown;
mod packages;
mod references;
mod repair;
mod resources;
mod results;
mod shape;
mod snapshot;
mod symbols;
#[cfg(test)]
mod tests;
mod tree;

pub(crate) use completion::is_in_word;
pub(crate) use context::{Context, EvaluatedField};
pub(crate) use graph::is_definition;
pub(crate) use labels::LabelReader;
pub(crate) use repair::parse_text;
pub(crate) use results::*;
pub(crate) use snapshot::Snapshot;
