//! Policies, which can reject a plan.

use pravo_diag::{Diagnostic, SourceMap};

use crate::plan::PlanDocument;

/// A loaded policy.
pub trait Policy: Send + Sync {
    /// Returns every violation, with the policy's file, line and message. The plan may proceed if
    /// there are none. A guard that depends on an unknown value also counts as a violation.
    fn judge(&self, plan: &PlanDocument) -> Vec<Diagnostic>;

    /// The policy's sources, for the diagnostics.
    fn sources(&self) -> &SourceMap;
}
