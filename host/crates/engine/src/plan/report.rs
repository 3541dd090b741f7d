//! The counts, the drift and the diagnostics of a plan.

use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::plan::{Drift, GraphCounts};

use crate::failure::Failure;

#[derive(Default)]
pub(super) struct Report {
    pub(super) counts: GraphCounts,
    pub(super) drift: Vec<Drift>,
    pub(super) errors: Vec<Diagnostic>,
    pub(super) warnings: Vec<Diagnostic>,
    /// Errors that hold back single addresses.
    pub(super) blocked: Vec<Diagnostic>,
}

impl Report {
    /// Adds the diagnostics of one job. Both passes of a replacement give the same warnings.
    pub(super) fn add(&mut self, diagnostics: Vec<Diagnostic>) {
        let mut warnings = Vec::new();
        for diagnostic in diagnostics {
            if diagnostic.is_error() {
                self.errors.push(diagnostic);
            } else if !warnings.contains(&diagnostic) {
                warnings.push(diagnostic);
            }
        }
        self.warnings.extend(warnings);
    }

    /// Fails if there are errors.
    pub(super) fn check(&mut self) -> Result<(), Failure> {
        if self.errors.is_empty() { Ok(()) } else { Err(Failure::new(std::mem::take(&mut self.errors), SourceMap::new())) }
    }
}
