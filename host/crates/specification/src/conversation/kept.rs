//! Objects that must not be deleted, because code that was skipped might declare or protect them.
//!
//! Some such code cannot be refused in itself: an incomplete hidden field may be a template. A
//! record at its address shows that it is not.

use std::collections::HashMap;

use pravo_diag::{Diagnostic, codes};
use pravo_model::{Address, Segment};

use super::lookup;
use crate::evaluator::RootEvaluator;

#[derive(Default)]
pub(super) struct KeptObjects {
    /// The reasons by the prefix of the addresses; `None` is the root.
    reasons: HashMap<Option<Address>, Diagnostic>,
}

impl KeptObjects {
    /// Keeps all objects at or below `prefix` from being deleted. The first reason for a prefix is
    /// the one that is shown.
    pub(super) fn add(&mut self, prefix: Option<Address>, reason: Diagnostic) {
        self.reasons.entry(prefix).or_insert(reason);
    }

    /// The reason why the object at an address must not be deleted, if there is one.
    pub(super) fn reason(&self, address: &Address) -> Option<Diagnostic> {
        if self.reasons.is_empty() {
            return None;
        }
        let segments = address.segments();
        let mut prefixes = (0..=segments.len()).filter_map(|length| segments.get(..length));
        prefixes.find_map(|prefix| {
            self.reasons
                .get(&Address::from_segments(prefix).ok())
                .cloned()
        })
    }
}

/// The error for an address in a field that is required, but not set.
pub(super) fn in_missing_field(evaluator: &RootEvaluator, address: &Address) -> Option<Diagnostic> {
    let session = &evaluator.session;
    let segments = address.segments();
    let (parent, [Segment::Field(name), ..]) = lookup::find(evaluator, &segments) else {
        return None;
    };
    let field = session.required_field(parent, name)?;
    let summary = format!("{}: field is required but not present", session.path(field));
    Some(Diagnostic::error(codes::CUE_INCOMPLETE, summary).at_known(evaluator.span(field)))
}
