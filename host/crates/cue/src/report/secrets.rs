//! Errors about sensitive and ephemeral values give their position and hide their reason.

use pravo_diag::{Diagnostic, Span};

use super::reporter::ErrorReporter;
use crate::graph::{BottomData, Culprit, NO_NODE, Reason, Scalar, spans};
use crate::program::{Expr, NOWHERE};
use crate::{Kinds, Node};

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
        let in_data = self
            .span_in_data(data.node)
            .filter(|span| known.is_none_or(|known| known.file != span.file));
        Some(diagnostic.at_known(known).at_known(in_data))
    }

    /// The position of a node, or of the nearest field around it, in a source that is not quoted.
    /// If the keys of a table are hidden, only this position tells which entry is wrong.
    fn span_in_data(&self, node: Node) -> Option<Span> {
        self.graph
            .ancestors(node)
            .flat_map(|at| self.graph.node(at).conjuncts.iter())
            .map(|conjunct| spans::of_expr(self.graph, conjunct.expr))
            .find(|span| self.graph.code().unquoted_sources.contains(&span.file))
    }

    /// The message for a string or number that stands where a struct or list belongs, with only its
    /// type. `None` for other errors, and if the program has no secrets.
    ///
    /// In `login: #Login & "token:abc"`, the mark is on a field that the string has never reached.
    pub(super) fn misplaced_scalar_text(&self, data: &BottomData) -> Option<String> {
        if !self.tracer.has_sensitive_fields() {
            return None;
        }

        match &data.reason {
            Reason::Conflict(first, second) => self
                .scalar_for_composite(*first, *second)
                .or_else(|| self.scalar_for_composite(*second, *first)),
            Reason::Disjunction(parts) => parts
                .iter()
                .filter_map(|part| self.graph.bottom_data(*part))
                .find_map(|part| match part.reason {
                    // The second culprit is the branch, which may be a scalar without being misplaced.
                    Reason::Conflict(value, branch) if part.node == data.node => {
                        self.scalar_for_composite(value, branch)
                    }
                    _ => self.misplaced_scalar_text(part),
                }),
            _ => None,
        }
    }

    /// The message for a conflict, if `value` is a string or number and `expected` may be a struct or list.
    fn scalar_for_composite(&self, value: Culprit, expected: Culprit) -> Option<String> {
        let Culprit::Scalar(scalar) = value else {
            return None;
        };
        if matches!(scalar, Scalar::Null | Scalar::Bool(_)) || !self.may_be_composite(expected) {
            return None;
        }

        let found = self.graph.scalars.kind(scalar);
        let expected = self.culprit_text(expected);
        Some(format!("conflicting values {found} and {expected}"))
    }

    fn may_be_composite(&self, culprit: Culprit) -> bool {
        let code = self.graph.code();
        let kinds = match culprit {
            Culprit::Struct(_) | Culprit::List(_) => return true,
            Culprit::Scalar(_) => return false,
            Culprit::Kinds(kinds) => kinds,
            Culprit::Expr(expr, kinds) => {
                let kinds = kinds & code.possible_kinds(expr);
                if kinds == Kinds::TOP {
                    // A branch that was ruled out without being evaluated has no kinds of its own.
                    return code.is_reference(expr) || matches!(code.expr(expr), Expr::Struct(_));
                }
                kinds
            }
        };
        kinds.intersects(Kinds::STRUCT | Kinds::LIST)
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
