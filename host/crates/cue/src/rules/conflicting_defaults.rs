//! Finds the defaults that cancel each other, as in `(*1 | int) & (*2 | int)`. The result only
//! explains why a value is not concrete, and decides nothing.

use pravo_diag::Span;

use crate::graph::{Graph, Reason, spans};
use crate::program::{Expr, ExprId, NOWHERE};
use crate::{Kinds, Node};

/// The most defaults that one error shows.
const MOST_SHOWN: usize = 4;

/// The places of the defaults of `node`, if the node has several that differ and none of them has
/// prevailed. Otherwise the result is empty.
pub(crate) fn places(graph: &Graph, node: Node) -> Vec<Span> {
    let Some(state) = graph.state(graph.deref(node)) else {
        return Vec::new();
    };
    let has_default = state.disjuncts.iter().any(|(_, is_default)| *is_default);
    if has_default || state.disjuncts.len() < 2 {
        return Vec::new();
    }

    let mut defaults: Vec<ExprId> = Vec::new();
    for mark in &state.decided {
        if let Some(default) = marked_branch(graph, mark.expr)
            && defaults.len() < MOST_SHOWN
            && !defaults
                .iter()
                .any(|other| is_same_value(graph, *other, default))
        {
            defaults.push(default);
        }
    }
    if defaults.len() < 2 {
        return Vec::new();
    }

    defaults
        .into_iter()
        .map(|default| spans::of_expr(graph, default))
        .filter(|span| span.file != NOWHERE.file)
        .collect()
}

/// The reason why `node`, which has these `kinds`, is not concrete.
pub(crate) fn why_not_concrete(graph: &Graph, node: Node, kinds: Kinds) -> Reason {
    let defaults = places(graph, node);
    if defaults.is_empty() {
        Reason::NotConcrete(kinds)
    } else {
        Reason::ConflictingDefaults(kinds, defaults)
    }
}

/// The first branch of a disjunction that is marked with `*`.
fn marked_branch(graph: &Graph, disjunction: ExprId) -> Option<ExprId> {
    if !disjunction.is_expression() {
        return None;
    }
    let Expr::Disjunction(branches) = graph.code().expr(disjunction) else {
        return None;
    };
    graph
        .code()
        .marked_operands(branches)
        .find_map(|(branch, is_default)| is_default.then_some(branch))
}

/// Whether two expressions are the same code, or literals with the same value.
fn is_same_value(graph: &Graph, one: ExprId, other: ExprId) -> bool {
    match (graph.scalar_of(one), graph.scalar_of(other)) {
        (Some(one), Some(other)) => graph.scalars.same(one, other),
        _ => one == other,
    }
}
