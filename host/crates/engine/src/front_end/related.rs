//! What the [`Relations`] of a body mean for a participant.

use pravo_diag::{Diagnostic, Severity};
use pravo_model::Dependencies;
use pravo_model::front_end::Relations;
use pravo_model::specification::{Body, Kind, Move};

/// The part of its relations that does not fit into a body.
pub(crate) struct Related {
    /// The dependencies whose changes defer a read. `None` if all of them do.
    pub(crate) deferring: Option<Dependencies>,
    pub(crate) previous: Vec<Move>,
    pub(crate) may_fail: bool,
    pub(crate) is_block: bool,
}

impl Related {
    /// Adds what a body comes after to its references, so that it is ordered, targeted and stored
    /// like any other dependency.
    pub(super) fn merge(
        body: &mut Body,
        Relations {
            after,
            previous,
            may_fail,
            is_block,
            ..
        }: Relations,
    ) -> Self {
        let deferring = (!after.is_empty()).then(|| body.references.union(&body.depends_on));
        body.references = body.references.union(&after.without(&body.address));
        Self {
            deferring,
            previous,
            may_fail: may_fail && body.kind == Kind::Data,
            is_block,
        }
    }
}

/// Turns the errors of a read that may fail into warnings.
pub(crate) fn tolerate(diagnostics: &mut [Diagnostic]) {
    diagnostics
        .iter_mut()
        .for_each(|diagnostic| diagnostic.severity = Severity::Warning);
}
