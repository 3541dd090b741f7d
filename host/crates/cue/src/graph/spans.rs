//! Source positions of expressions and nodes.

use pravo_diag::Span;

use super::conjunct::Conjunct;
use super::store::Graph;
use super::terms::Term;
use crate::Node;
use crate::graph::StructInfo;
use crate::program::{Declared, Expr, ExprId, NOWHERE};

/// The span of an expression or of a file's struct.
pub(crate) fn of_expr(graph: &Graph, expr: ExprId) -> Span {
    match expr.term() {
        Term::Expr => graph.code().span(expr),
        Term::File(literal) => graph.code().struct_literal(literal).map_or(NOWHERE, |literal| literal.span),
        Term::Datum(_) => NOWHERE,
    }
}

/// The span of the label whose value is the conjunct; otherwise that of the conjunct.
pub(crate) fn of_field(graph: &Graph, arc: Node, conjunct: Conjunct) -> Span {
    let label = graph.node(arc).label;
    let parent = graph.node(arc).parent;
    for StructInfo { literal, .. } in &graph.node(parent).structs {
        let Some(structure) = graph.code().struct_literal(*literal) else { continue };
        for declared in &structure.declarations {
            if let Declared::Field(field) = declared
                && field.label == label
                && field.slot.value == conjunct.expr
            {
                return field.span;
            }
        }
    }
    of_expr(graph, conjunct.expr)
}

/// The span of a node's first declaration.
pub(crate) fn of_node(graph: &Graph, node: Node) -> Option<Span> {
    let data = graph.node(node);
    let first = data.conjuncts.iter().find(|conjunct| !conjunct.expr.is_datum())?;
    Some(of_field(graph, node, *first))
}

/// The spans of a node's conjuncts.
pub(crate) fn of_conjuncts(graph: &Graph, node: Node) -> Vec<Span> {
    let data = graph.node(graph.deref(node));
    data.conjuncts.iter().filter(|conjunct| !conjunct.expr.is_datum()).map(|conjunct| of_expr(graph, conjunct.expr)).collect()
}

/// The spans of an expression and of the conjuncts that it conflicts with.
pub(crate) fn of_conflict(graph: &Graph, node: Node, expr: ExprId) -> Vec<Span> {
    let mut spans = Vec::new();
    if !expr.is_datum() {
        spans.push(of_expr(graph, expr));
    }
    for conjunct in graph.node(node).conjuncts.iter().take(8) {
        if conjunct.expr != expr && conjunct.expr.is_expression() {
            of_operands(graph, conjunct.expr, &mut spans);
        }
    }
    spans
}

/// Adds the spans of the operands of `&`.
fn of_operands(graph: &Graph, expr: ExprId, out: &mut Vec<Span>) {
    let mut open = vec![expr];
    while let Some(expr) = open.pop() {
        if !expr.is_expression() {
            continue;
        }
        match graph.code().expr(expr) {
            Expr::Unify(operands) if out.len() < 32 => open.extend(graph.code().operand_ids(operands).rev()),
            _ => out.push(of_expr(graph, expr)),
        }
    }
}
