//! The read-only view from which messages are made.

use crate::graph::Graph;
use crate::hosting::Tracer;
use crate::suggest::Suggestions;

/// Read access to an evaluation, for making messages.
pub(crate) struct ErrorReporter<'s> {
    pub graph: &'s Graph,
    pub tracer: &'s Tracer,
    pub suggestions: &'s Suggestions,
}
