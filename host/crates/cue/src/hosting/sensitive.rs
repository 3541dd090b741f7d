//! Which nodes `@sensitive()` applies to.

use crate::graph::{Conjunct, Flags, Graph, Hosted, NO_NODE};
use crate::intern::Label;
use crate::program::{Expr, ExprId, Program};
use crate::{Node, Set};

pub(super) struct SensitiveValues {
    /// The values of all fields and patterns that are declared as sensitive.
    values: Set<ExprId>,
    /// The nodes that have such a value as their own conjunct, or from a definition. A copy of a
    /// regular struct is not listed: it gets its mark by reading the original.
    declared: Set<Node>,
}

impl SensitiveValues {
    pub(super) fn of(program: &Program) -> Self {
        let values = program.packages.iter().flat_map(|one| &one.sensitive);
        Self {
            values: values.copied().collect(),
            declared: Set::default(),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// Notes that a node is unified with a conjunct, which may declare the node as sensitive.
    ///
    /// `via` is the field that a reference has copied the conjunct from. A struct that arrives in
    /// that way does not declare this node as sensitive, unless it is also one of the node's own
    /// conjuncts.
    pub(super) fn note(
        &mut self,
        graph: &Graph,
        node: Node,
        Conjunct { expr, info, .. }: Conjunct,
    ) {
        if !self.values.contains(&expr) || self.declared.contains(&node) {
            return;
        }
        // A struct that lists its fields may be embedded in a larger struct, and those fields have
        // their own marks.
        let is_part = graph.code().lists_its_fields(expr);
        let is_copy =
            graph.info(info).via != NO_NODE && matches!(graph.code().expr(expr), Expr::Struct(_));
        if !is_part && !is_copy
            || graph
                .node(node)
                .conjuncts
                .iter()
                .any(|own| own.expr == expr)
        {
            self.declared.insert(node);
        }
    }

    /// Whether a node, or a field around it, is declared as sensitive. Inside a hosted node, this
    /// applies only to the fields that the code sets.
    pub(super) fn cover(&self, graph: &Graph, node: Node) -> bool {
        let is_written = |one: &Conjunct| graph.info(one.info).hosted == Hosted::No;
        if self.declared.is_empty()
            || graph.has(node, Flags::HOSTED)
            || !graph.node(node).conjuncts.iter().any(is_written)
        {
            return false;
        }
        let ends_search =
            |at: &Node| self.declared.contains(at) || !is_data(graph, graph.node(*at).label);
        graph
            .ancestors(node)
            .find(ends_search)
            .is_some_and(|at| self.declared.contains(&at))
    }
}

/// Operands, definitions and the host's `$` fields are not part of a struct's data.
fn is_data(graph: &Graph, label: Label) -> bool {
    let is_meta = label.is_regular() && graph.scalars.texts.get(label.text()).starts_with('$');
    label != Label::NONE && !label.is_definition() && !is_meta
}
