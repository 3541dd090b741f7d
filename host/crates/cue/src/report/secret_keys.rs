//! Keeps the keys of secrets out of paths. In a table from tokens to users, the keys are the secret.

use pravo_diag::Span;

use super::reporter::ErrorReporter;
use crate::graph::{Flags, NO_NODE, paths, quote, spans};
use crate::hosting::Marks;
use crate::intern::Label;
use crate::program::{Declared, Expr};
use crate::rules::references;
use crate::{Node, Set};

/// Replaces a secret key in a path.
pub const SENSITIVE_KEY: &str = "(sensitive key)";

impl ErrorReporter<'_> {
    /// The path of a node, with a placeholder for each secret key.
    pub(crate) fn path(&self, node: Node) -> String {
        paths::path_with(self.graph, node, |field| {
            if self.has_secret_key(field) {
                quote(SENSITIVE_KEY)
            } else {
                paths::label_text(self.graph, self.graph.node(field).label)
            }
        })
    }

    /// Whether the path of a node has a secret key.
    pub(super) fn is_below_secret_key(&self, node: Node) -> bool {
        self.graph.ancestors(node).any(|at| self.has_secret_key(at))
    }

    /// The nearest code around a field of decoded data, which has no position of its own.
    pub(super) fn span_around(&self, node: Node) -> Option<Span> {
        self.graph
            .ancestors(node)
            .find_map(|at| spans::of_node(self.graph, at))
    }

    /// Whether a label in the struct `parent` may come from a secret: the struct is marked, or the
    /// field was computed from a marked value. A label that the code spells out, or computes from
    /// public values, is no secret.
    pub(crate) fn is_secret_key(&self, parent: Node, label: Label) -> bool {
        if !self.tracer.is_active() || !label.is_regular() {
            return false;
        }

        let parent = self.graph.deref(parent);
        let trace_of = |node| self.tracer.traces.get(self.graph.node(node).trace);
        let is_guarded = |node| trace_of(node).guard_marks != Marks::default();
        let is_marked = trace_of(parent).marks != Marks::default();
        let is_computed =
            is_guarded(parent) && self.graph.find_arc(parent, label).is_some_and(is_guarded);
        (is_marked || is_computed)
            && !self.is_spelled_out(parent, label)
            && !self.is_computed_from_public_values(parent, label)
    }

    /// Whether a label in the struct `parent` was computed from values without marks. `@sensitive()`
    /// on the whole struct hides such a label all the same.
    fn is_computed_from_public_values(&self, parent: Node, label: Label) -> bool {
        let field = self.graph.find_arc(parent, label);
        field.is_some_and(|field| self.tracer.public_labels.contains(field))
            && !self.may_come_from_marked_declaration(parent)
    }

    /// Whether a mark is declared on a node, on a field around it, or on a field that one of those
    /// has been copied from.
    pub(crate) fn may_come_from_marked_declaration(&self, node: Node) -> bool {
        let mut visited = Set::default();
        let mut unvisited = vec![node];
        while let Some(node) = unvisited.pop() {
            if node == NO_NODE || !visited.insert(node) {
                continue;
            }
            if self.tracer.declared_marks(self.graph, node) != Marks::default() {
                return true;
            }

            let Some(origins) = references::all_origins(self.graph, node) else {
                return true;
            };
            unvisited.extend(origins.iter().map(|origin| origin.target));
            unvisited.extend([self.graph.deref(node), self.graph.node(node).parent]);
        }
        false
    }

    /// Whether the label of a field is a secret key. A hosted struct's label is part of an address,
    /// and addresses are never hidden.
    fn has_secret_key(&self, field: Node) -> bool {
        let data = self.graph.node(field);
        data.parent != NO_NODE
            && !data.flags.contains(Flags::HOSTED)
            && (self.is_secret_key(data.parent, data.label)
                || data.arcs.is_empty() && self.may_be_misread_value(data.parent, data.label))
    }

    /// Whether a label is a key without a value in an embedded file that may hold secrets. YAML reads
    /// `{token:abc}`, without a space after the colon, as such a key.
    fn may_be_misread_value(&self, parent: Node, label: Label) -> bool {
        let code = self.graph.code();
        let has_no_value = |declared: &Declared| {
            matches!(declared, Declared::Field(field)
                if field.label == label && code.expr(field.slot.value) == Expr::Null)
        };

        let parent = self.graph.deref(parent);
        let structs = &self.graph.node(parent).structs;
        let is_key_without_value = structs
            .iter()
            .filter_map(|one| code.struct_literal(one.literal))
            .filter(|literal| code.unquoted_sources.contains(&literal.span.file))
            .any(|literal| literal.declarations.iter().any(has_no_value));
        is_key_without_value && !self.is_spelled_out(parent, label)
    }

    /// Whether one of the struct literals of a node declares a field with this label. Literals that
    /// were made from data do not count.
    fn is_spelled_out(&self, node: Node, label: Label) -> bool {
        let structs = &self.graph.node(node).structs;
        structs
            .iter()
            .filter_map(|one| self.graph.code().struct_literal(one.literal))
            .filter(|literal| !literal.is_data)
            .flat_map(|literal| &literal.declarations)
            .any(|declared| matches!(declared, Declared::Field(field) if field.label == label))
    }
}
