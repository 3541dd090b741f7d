//! Tells a fallback that is written as a value from one that is only a type.
//!
//! In `*network.zones | []`, the author says what to use if the lookup fails. In
//! `*network.zones | [...string]`, the second branch only says what may override the default. CUE
//! reads both as an empty list, so a renamed field would remove everything that was made from it.

use crate::graph::{Flags, Graph, Phase};
use crate::intern::Label;
use crate::program::{Declared, Element, Expr, ExprId, ListId, Presence, StructId, StructLiteral};
use crate::{Kinds, Node, Set};

/// Whether the syntax of a branch allows it to be the type of a list or a struct.
pub(crate) fn may_be_collection_type(graph: &Graph, branch: ExprId) -> bool {
    if branch.is_datum() || names_data(graph, branch) {
        return false;
    }

    let code = graph.code();
    match code.expr(branch) {
        Expr::List(id) => {
            let first = code.list(ListId(id)).and_then(|elements| elements.first());
            matches!(first, Some(Element::Rest(_)))
        }
        Expr::Struct(id) => !code.struct_literal(StructId(id)).is_some_and(is_value),
        _ => code
            .possible_kinds(branch)
            .intersects(Kinds::LIST | Kinds::STRUCT),
    }
}

/// Whether the fork `survivor` has only the type of a list or a struct, either as a whole or on the
/// way to `path`. `choice` is the node that was forked, and `path` is where another fork has failed.
pub(crate) fn has_only_type(graph: &Graph, choice: Node, survivor: Node, path: &[Label]) -> bool {
    let chosen = graph.state(survivor).and_then(|state| state.choices.last());
    if chosen.is_none_or(|chosen| !may_be_collection_type(graph, chosen.branch)) {
        return false;
    }

    let mut node = with_default(graph, survivor);
    let mut given = Some(choice);
    for label in path {
        if is_collection_type(graph, node, given) {
            return true;
        }
        match graph.field(node, *label) {
            Some(field) if !is_copy_of_data(graph, field) => node = with_default(graph, field),
            _ => return false,
        }
        given = given.and_then(|given| graph.field(given, *label));
    }
    is_collection_type(graph, node, given)
}

/// Whether a node is a list without a length, or a struct to which the branch has added no value.
/// `given` is the same node without the branch.
fn is_collection_type(graph: &Graph, node: Node, given: Option<Node>) -> bool {
    if !graph.has_structure(node) {
        return false;
    }

    let mut open = vec![(node, given)];
    while let Some((node, given)) = open.pop() {
        let data = graph.node(node);
        if data.scalar.is_some() || graph.has(node, Flags::UNKNOWN) {
            return false;
        }
        if let Some(list) = graph.state(node).and_then(|state| state.list.as_ref()) {
            if list.length.is_some() || list.known > 0 {
                return false;
            }
            continue;
        }
        if graph.default_of(node).is_some() {
            return false;
        }

        for literal in added_literals(graph, node, given) {
            if is_value(literal) {
                return false;
            }
            for label in regular_labels(literal) {
                let Some(field) = graph.field(node, label) else {
                    continue;
                };
                if graph.node(field).phase != Phase::Settled || is_copy_of_data(graph, field) {
                    return false;
                }
                let given = given.and_then(|given| graph.field(given, label));
                open.push((with_default(graph, field), given));
            }
        }
    }
    true
}

/// The struct literals that a branch has added to a node. If it has added none, as `_` does, the
/// node's other literals decide.
fn added_literals(graph: &Graph, node: Node, given: Option<Node>) -> Vec<&StructLiteral> {
    let literals = |node: Node| graph.node(node).structs.iter().map(|one| one.literal);
    let without_branch: Set<StructId> = given.into_iter().flat_map(literals).collect();
    let adds_any = literals(node).any(|id| !without_branch.contains(&id));
    literals(node)
        .filter(|id| !adds_any || !without_branch.contains(id))
        .filter_map(|id| graph.code().struct_literal(id))
        .collect()
}

/// Whether a struct literal is a value whatever its fields are: `{}`, a struct that computes its
/// fields, or one that the host gives a meaning, such as a resource.
fn is_value(literal: &StructLiteral) -> bool {
    let is_empty = literal.declarations.is_empty() && !literal.open;
    is_empty || literal.deferred || literal.host.is_some()
}

fn regular_labels(literal: &StructLiteral) -> impl Iterator<Item = Label> {
    let declarations = literal.declarations.iter();
    declarations.filter_map(|declared| match declared {
        Declared::Field(field) if field.presence == Presence::Member => {
            field.label.is_regular().then_some(field.label)
        }
        _ => None,
    })
}

fn is_copy_of_data(graph: &Graph, field: Node) -> bool {
    let mut conjuncts = graph.node(field).conjuncts.iter();
    conjuncts.any(|conjunct| names_data(graph, conjunct.expr))
}

/// Whether an expression refers to an ordinary field. Such a field is a value even if it is empty,
/// as an input `zones: [...string]` is when nobody sets it.
fn names_data(graph: &Graph, expr: ExprId) -> bool {
    if expr.is_datum() {
        return true;
    }
    match graph.code().expr(expr) {
        Expr::Field { label, .. } | Expr::Select { label, .. } => !label.is_definition(),
        Expr::Unify(operands) => {
            let mut operands = graph.code().operand_ids(operands);
            operands.any(|operand| names_data(graph, operand))
        }
        _ => graph.code().is_reference(expr),
    }
}

fn with_default(graph: &Graph, node: Node) -> Node {
    let node = graph.deref(node);
    graph.default_node(node).unwrap_or(node)
}
