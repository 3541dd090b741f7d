//! Identity across forks.
//!
//! A fork is a version of the node whose disjunction it tries. All versions share one *canonical*
//! node.

use super::conjunct::Frame;
use super::flags::Flags;
use super::ids::{FrameId, NO_NODE};
use super::store::Graph;
use crate::Node;
use crate::intern::Label;
use crate::program::ExprId;

/// The node that `node` is a version of, or else `node` itself.
pub(crate) fn canonical(graph: &Graph, node: Node) -> Node {
    if graph.node(node).is_version {
        graph
            .state(node)
            .and_then(|state| state.canonical)
            .unwrap_or(node)
    } else {
        node
    }
}

/// The node whose disjunction a fork tries, or else the node itself. The forks of a field that is
/// unified with an answer belong to that field's shadow.
pub(crate) fn choice_of(graph: &Graph, node: Node) -> Node {
    let canonical = canonical(graph, node);
    let shadow = graph.state(canonical).and_then(|state| state.shadow);
    match shadow {
        Some(shadow) if canonical != node => shadow,
        _ => canonical,
    }
}

/// Makes a new node a version of a canonical one.
pub(crate) fn set_canonical(graph: &mut Graph, version: Node, canonical: Node) {
    graph.node_mut(version).is_version = true;
    graph.state_mut(version).canonical = Some(canonical);
}

/// Whether two nodes are versions of one node.
#[inline]
pub(crate) fn same_node(graph: &Graph, a: Node, b: Node) -> bool {
    let stands_for_another =
        |node: Node| graph.node(node).is_version || graph.node(node).forward != NO_NODE;
    a == b || (stands_for_another(a) || stands_for_another(b)) && same_canonical(graph, a, b)
}

/// The slow path of [`same_node`], which follows forwarding and versions.
fn same_canonical(graph: &Graph, a: Node, b: Node) -> bool {
    if a == NO_NODE || b == NO_NODE {
        return false;
    }
    let a = graph.deref(a);
    let b = graph.deref(b);
    a == b || canonical(graph, a) == canonical(graph, b)
}

/// Whether two environments are equal up to forks.
pub(crate) fn same_frame(graph: &Graph, a: FrameId, b: FrameId) -> bool {
    same_frame_at(graph, a, b, 0)
}

/// Compares two environments scope by scope, from the innermost outwards. `depth` bounds the
/// recursion through the environments of operands.
///
/// Each fork (a copy of a node that tries one branch of a disjunction) creates its own frames, so
/// equal scopes can have different ids. Reaching either limit, on scopes or on depth, counts as
/// different.
fn same_frame_at(graph: &Graph, mut a: FrameId, mut b: FrameId, depth: u32) -> bool {
    for _ in 0..10_000 {
        if a == b {
            return true;
        }
        let x = graph.frame(a);
        let y = graph.frame(b);
        if x.label != y.label
            || x.node == NO_NODE
            || y.node == NO_NODE
            || !corresponds(graph, x, y, depth)
        {
            return false;
        }
        a = x.up;
        b = y.up;
    }
    false
}

/// Whether two frames belong to versions of one node, or to the same operand in such versions.
fn corresponds(graph: &Graph, first: Frame, second: Frame, depth: u32) -> bool {
    let mut a = first.node;
    let mut b = second.node;
    loop {
        if canonical(graph, a) == canonical(graph, b) {
            return true;
        }

        let x = graph.node(a);
        let y = graph.node(b);
        if x.label != y.label || x.parent == NO_NODE || y.parent == NO_NODE {
            return false;
        }

        // An operand has no label, so its expression and its environment identify it.
        if x.label == Label::NONE {
            return match (x.conjuncts.first(), y.conjuncts.first()) {
                // The caller compares the enclosing frames.
                (Some(p), Some(q)) if (p.env, q.env) == (first.up, second.up) => p.expr == q.expr,
                (Some(p), Some(q)) => {
                    p.expr == q.expr && depth < 16 && same_frame_at(graph, p.env, q.env, depth + 1)
                }
                _ => false,
            };
        }
        a = x.parent;
        b = y.parent;
    }
}

/// The fork of `node` that encloses `at`, while its branches are being tried; otherwise `node`.
///
/// A fork is a copy of `node` that tries one branch of its disjunction. Code inside the fork that
/// refers to `node` has to see that branch, and not the undecided original.
pub(crate) fn own_version(graph: &Graph, node: Node, at: Node) -> Node {
    if !graph.has(at, Flags::FORKED) || graph.state(node).is_none_or(|state| state.forks.is_none())
    {
        return node;
    }
    let canonical = canonical(graph, node);
    graph
        .ancestors(at)
        .find(|at| {
            graph
                .state(*at)
                .is_some_and(|state| state.canonical == Some(canonical))
        })
        .unwrap_or(node)
}

/// The nearest fork at or above a node, or `NO_NODE`.
pub(crate) fn innermost_fork(graph: &Graph, at: Node) -> Node {
    graph
        .ancestors(at)
        .find(|fork| {
            graph
                .state(*fork)
                .is_some_and(|state| state.canonical.is_some())
        })
        .unwrap_or(NO_NODE)
}

/// The fork around `at`, if the operand `expr` comes from a frame outside of that fork and may
/// refer to it by name. The operand's value is then cached for that fork alone. Returns `NO_NODE`
/// otherwise.
///
/// A fork is a copy of a node that tries one branch of a disjunction, and the frames of `env` are
/// the lexical scopes of `expr`. The result is part of the key under which `Evaluator::inline_node`
/// caches the operand. Inside a fork, the name of the forked node resolves to that fork, so other
/// forks must not share such an operand. An operand whose frame is inside the fork needs no extra
/// key, because its `env` already differs between forks.
pub(crate) fn fork_around(graph: &Graph, expr: ExprId, env: FrameId, at: Node) -> Node {
    if !graph.has(at, Flags::FORKED) {
        return NO_NODE;
    }

    let fork = innermost_fork(graph, at);
    let mut inside = graph.frame(env).node;
    while inside != NO_NODE && inside != fork {
        inside = graph.node(inside).parent;
    }

    if inside == fork || !graph.code().mentions(expr, graph.node(fork).label) {
        NO_NODE
    } else {
        fork
    }
}
