//! What a host adds to CUE: fields whose values it is asked for, and the tracing of what depends on
//! them.
//!
//! A struct with `@host(kind)` is a *template*. A node that is unified with one is *hosted*, and
//! *owns* its fields unless it is an alias of another hosted node. A field that the template
//! declares and that is not concrete raises a question when another node reads it. The owner's own
//! body never contains the answers. A struct with `@templates()` holds templates, and is one under
//! whatever name it is given.

pub(crate) mod attributes;
mod changes;
mod given;
pub(crate) mod owners;
mod public_labels;
mod questions;
mod sensitive;
mod tracer;
mod traces;
mod watched;

pub(crate) use changes::HostChanges;
pub(crate) use given::GivenData;
pub use questions::{Answer, Question};
pub(crate) use questions::{QuestionState, Questions};
pub(crate) use tracer::Tracer;
pub use traces::{Marks, NodeSet, QuestionSet, Trace};
pub use watched::WatchedRead;
pub(crate) use watched::WatchedReads;
