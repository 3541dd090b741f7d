//! The error for a specification that was rejected before a conversation began.

use pravo_diag::{Diagnostic, SourceMap};

/// Diagnostics, together with the sources that they point into.
#[derive(Clone, Debug)]
pub struct Rejected {
    /// The diagnostics. At least one is an error.
    pub diagnostics: Vec<Diagnostic>,
    /// The sources.
    pub sources: SourceMap,
}

impl From<Diagnostic> for Rejected {
    fn from(diagnostic: Diagnostic) -> Self {
        Self {
            diagnostics: vec![diagnostic],
            sources: SourceMap::new(),
        }
    }
}
