//! Errors about sensitive and ephemeral values give their position and hide their reason.

use pravo_diag::Diagnostic;

use super::reporter::ErrorReporter;
use crate::Node;
use crate::graph::{BottomData, Flags, NO_NODE, Reason, paths, spans};
use crate::hosting::Marks;
use crate::intern::Label;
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
    pub(super) fn is_secret(&self, node: Node) -> bool {
        let trace = self.graph.node(self.graph.deref(node)).trace;
        self.tracer.must_not_be_quoted(trace)
    }

    /// A diagnostic without the reason, if the reason could reveal a sensitive value. `None` if the
    /// error can be shown as it is.
    ///
    /// A reason that quotes no value is shown, unless a label in the path is secret too. The path
    /// of a redacted error ends above the outermost label that may come from a secret.
    pub(super) fn redacted(&self, code: &str, data: &BottomData) -> Option<Diagnostic> {
        if !self.tracer.is_active()
            || !self.reveals_secret(data)
            || (self.quotes_no_value(data) && self.above_secret_labels(data.node) == data.node)
        {
            return None;
        }
        let path = paths::path(self.graph, self.above_secret_labels(data.node));
        let summary = if path.is_empty() {
            HIDDEN.to_owned()
        } else {
            format!("{path}: {HIDDEN}")
        };
        let known = data
            .spans
            .iter()
            .copied()
            .chain(spans::of_node(self.graph, data.node))
            .find(|span| span.file != NOWHERE.file);
        let diagnostic = Diagnostic::error(code, summary).with_path(path);
        Some(diagnostic.at_known(known))
    }

    /// Whether the message of an error names only types, or a field whose name is written in the
    /// code or shown in the error's path.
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

    /// The nearest node, at or above `node`, whose path has no label that was computed from a
    /// secret.
    fn above_secret_labels(&self, node: Node) -> Node {
        let mut shown = node;
        let mut at = node;
        while at != NO_NODE {
            let data = self.graph.node(at);
            if data.label != Label::NONE
                && !data.flags.contains(Flags::HOSTED)
                && self.has_secret_label(at)
            {
                shown = data.parent;
            }
            at = data.parent;
        }
        shown
    }

    /// Whether the label of a field may come from a secret: it was computed from one, or it is a
    /// key of a secret struct that the code does not spell out.
    fn has_secret_label(&self, field: Node) -> bool {
        let data = self.graph.node(field);
        if self.tracer.traces.get(data.trace).guard_marks != Marks::default() {
            return true;
        }

        let around = self.graph.deref(data.parent);
        let marks_around = self.tracer.traces.get(self.graph.node(around).trace).marks;
        data.label.is_regular()
            && marks_around != Marks::default()
            && self
                .declared_names(around, |label| label == data.label)
                .is_empty()
    }
}
