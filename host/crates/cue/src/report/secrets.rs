//! Errors about sensitive and ephemeral values give their position and hide their reason.

use pravo_diag::Diagnostic;

use super::reporter::ErrorReporter;
use crate::Node;
use crate::graph::{BottomData, NO_NODE, Reason};
use crate::program::NOWHERE;

/// Replaces the message.
const HIDDEN: &str =
    "a (sensitive value) is invalid; the reason is hidden because it could reveal the value";

impl ErrorReporter<'_> {
    /// Whether an error, or one of its parts, may reveal a sensitive value.
    fn reveals_secret(&self, data: &BottomData) -> bool {
        let own = data.secret || (data.node != NO_NODE && self.is_secret(data.node));
        let parts = match &data.reason {
            Reason::Disjunction(parts) => parts.as_slice(),
            _ => &[],
        };
        own || parts
            .iter()
            .filter_map(|part| self.graph.bottom_data(*part))
            .any(|part| self.reveals_secret(part))
    }

    /// Whether the value of a node, or the names of its fields, may come from a secret.
    pub(crate) fn is_secret(&self, node: Node) -> bool {
        let trace = self.graph.node(self.graph.deref(node)).trace;
        self.tracer.must_not_be_quoted(trace)
    }

    /// A diagnostic without the reason, if the reason could reveal a sensitive value. `None` if the
    /// error can be shown as it is.
    ///
    /// Below a secret key, any value may be a copy of the key, as in `[Name=string]: name: Name`.
    pub(super) fn redacted(&self, code: &str, data: &BottomData) -> Option<Diagnostic> {
        if !self.tracer.is_active() || self.quotes_no_value(data) {
            return None;
        }
        if !self.reveals_secret(data) && !self.is_below_secret_key(data.node) {
            return None;
        }

        let path = self.path(data.node);
        let summary = if path.is_empty() {
            HIDDEN.to_owned()
        } else {
            format!("{path}: {HIDDEN}")
        };
        let known = data
            .spans
            .iter()
            .copied()
            .chain(self.span_around(data.node))
            .find(|span| span.file != NOWHERE.file);
        let diagnostic = Diagnostic::error(code, summary).with_path(path);
        Some(diagnostic.at_known(known))
    }

    /// Whether the message of an error names only types, or a field whose name is written in the
    /// code or is left to the error's path.
    fn quotes_no_value(&self, data: &BottomData) -> bool {
        match data.reason {
            Reason::WrongType { .. }
            | Reason::Operands(..)
            | Reason::NotConcrete(_)
            | Reason::Cycle => true,
            Reason::NotAllowed(label, _) => self.graph.node(data.node).label == label,
            // In `users[token]`, the missing label is itself the secret.
            Reason::Undefined(..)
            | Reason::MayChange(..)
            | Reason::OptionalReference(_)
            | Reason::RequiredMissing(_) => data.is_at_selector,
            _ => false,
        }
    }
}
