//! Source positions of expressions and nodes.

use pravo_diag::Span;

use super::conjunct::Conjunct;
use super::store::Graph;
use super::terms::Term;
use crate::Node;
use crate::graph::{StructInfo, TaskCode};
use crate::program::{ComprehensionId, Declared, Expr, ExprId, NOWHERE};

/// The span of an expression or of a file's struct.
pub(crate) fn of_expr(graph: &Graph, expr: ExprId) -> Span {
    match expr.term() {
        Term::Expr => graph.code().span(expr),
        Term::File(literal) => graph
            .code()
            .struct_literal(literal)
            .map_or(NOWHERE, |literal| literal.span),
        Term::Datum(_) => NOWHERE,
    }
}

/// The span of the code that a task runs.
pub(crate) fn of_task(graph: &Graph, task: TaskCode) -> Span {
    let code = graph.code();
    match task {
        TaskCode::Expr(expr) => of_expr(graph, expr),
        TaskCode::Comprehension(id) => code.comprehension(id).map_or(NOWHERE, |found| found.span),
        TaskCode::Declaration(literal, index) => match code.declaration(literal, index) {
            Some(Declared::Dynamic { label, .. }) => code.span(*label),
            _ => NOWHERE,
        },
    }
}

/// The span of the label that declares `conjunct` as the value of the field `arc`. Falls back to
/// the span of the conjunct if there is no such label.
pub(crate) fn of_field(graph: &Graph, arc: Node, conjunct: Conjunct) -> Span {
    let label = graph.node(arc).label;
    let structs = &graph.node(graph.node(arc).parent).structs;
    let label_span = |declared: &Declared| match declared {
        Declared::Field(field) if field.label == label && field.slot.value == conjunct.expr => {
            Some(field.span)
        }
        _ => None,
    };

    // The binary search can miss, and then all declarations of the parent are scanned.
    let span = match declaration_of(graph, structs, conjunct) {
        Some(Declared::Dynamic { .. } | Declared::Pattern { .. }) => None,
        found => found.and_then(label_span).or_else(|| {
            structs
                .iter()
                .flat_map(|one| graph.code().declarations(one.literal))
                .find_map(label_span)
        }),
    };
    span.unwrap_or_else(|| of_expr(graph, conjunct.expr))
}

/// Finds the declaration of a conjunct by binary search, since a struct may have very many.
/// Literals are in the order of their frames unless one was repeated, and declarations in the order
/// of their values. A miss therefore proves nothing.
fn declaration_of<'g>(
    graph: &'g Graph,
    structs: &[StructInfo],
    conjunct: Conjunct,
) -> Option<&'g Declared> {
    let value = |declared: &Declared| match declared {
        Declared::Field(field) => field.slot.value,
        Declared::Dynamic { slot, .. } | Declared::Pattern { slot, .. } => slot.value,
        Declared::Embedding(value) => *value,
        Declared::Comprehension(id) => graph
            .code()
            .comprehension(ComprehensionId(*id))
            .map_or(ExprId::NONE, |comprehension| comprehension.value),
    };

    // A field with an alias has a frame of its own, inside that of its literal.
    [conjunct.env, graph.frame(conjunct.env).up]
        .into_iter()
        .find_map(|frame| {
            let literal = structs
                .get(structs.binary_search_by_key(&frame, |one| one.frame).ok()?)?
                .literal;
            let declarations = graph.code().declarations(literal);
            declarations.get(
                declarations
                    .binary_search_by_key(&conjunct.expr, value)
                    .ok()?,
            )
        })
}

/// The span of a node's first declaration.
pub(crate) fn of_node(graph: &Graph, node: Node) -> Option<Span> {
    let data = graph.node(node);
    let first = data
        .conjuncts
        .iter()
        .find(|conjunct| !conjunct.expr.is_datum())?;
    Some(of_field(graph, node, *first))
}

/// The spans of a node's conjuncts.
pub(crate) fn of_conjuncts(graph: &Graph, node: Node) -> Vec<Span> {
    let data = graph.node(graph.deref(node));
    data.conjuncts
        .iter()
        .filter(|conjunct| !conjunct.expr.is_datum())
        .map(|conjunct| of_expr(graph, conjunct.expr))
        .collect()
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
            Expr::Unify(operands) if out.len() < 32 => {
                open.extend(graph.code().operand_ids(operands).rev())
            }
            _ => out.push(of_expr(graph, expr)),
        }
    }
}
