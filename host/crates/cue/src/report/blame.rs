//! Chooses the node at which an error is reported when several share it.

use pravo_diag::Span;

use crate::Node;
use crate::graph::{
    BottomData, BottomId, ErrorCode, Flags, FollowedReference, Graph, NO_NODE, spans, versions,
};
use crate::rules::ALIASES;

/// How many nodes are searched for the origin of a cycle.
const MOST_SEARCHED_NODES: u32 = 1_000;

/// The node at which a structural cycle is reported: where its reference is written, looking
/// through aliases and operands.
pub(super) fn cycle_node(graph: &Graph, bottom: &BottomData) -> Node {
    if bottom.code != ErrorCode::Structural {
        return bottom.node;
    }
    let Some(&span) = bottom.spans.first() else {
        return bottom.node;
    };
    let mut node = bottom.node;
    while node != NO_NODE && graph.has(node, Flags::UNROOTED) {
        node = graph.node(node).parent;
    }
    if node == NO_NODE {
        return bottom.node;
    }
    let origins = graph
        .state(bottom.node)
        .map_or(&[][..], |state| &state.origins);
    if let Some(FollowedReference { target, .. }) = origins
        .iter()
        .find(|FollowedReference { expr, .. }| spans::of_expr(graph, *expr) == span)
        && !is_within(graph, bottom.node, graph.deref(*target))
        && let Some(own) = cycle_below(graph, graph.deref(*target), span)
    {
        return own;
    }
    shared_node(graph, node, span)
}

/// The node that an error belongs to. An alias shares the errors of its target.
pub(crate) fn error_node(graph: &Graph, bottom: &BottomData) -> Node {
    match bottom.spans.first() {
        Some(span)
            if bottom.code != ErrorCode::Structural && !graph.has(bottom.node, Flags::UNROOTED) =>
        {
            shared_node(graph, bottom.node, *span)
        }
        _ => cycle_node(graph, bottom),
    }
}

fn is_within(graph: &Graph, node: Node, around: Node) -> bool {
    graph
        .ancestors(node)
        .any(|at| versions::same_node(graph, at, around))
}

/// Finds the node at or below `node` that has a structural cycle through the reference at `span`.
fn cycle_below(graph: &Graph, node: Node, span: Span) -> Option<Node> {
    let mut stack = vec![node];
    for _ in 0..MOST_SEARCHED_NODES {
        let node = graph.deref(stack.pop()?);
        let data = graph.node(node);
        let own = graph
            .bottom_data(data.bottom)
            .filter(|own| data.bottom != BottomId::NONE && own.code == ErrorCode::Structural);
        if own.is_some_and(|own| graph.deref(own.node) == node && own.spans.first() == Some(&span))
        {
            return Some(node);
        }
        stack.extend(data.arcs.iter().rev());
    }
    None
}

/// The node that is reached by following aliases at every level of the path of `node`. The
/// reference at `span` is not followed.
///
/// An alias is a node that is only a reference, and so repeats the errors of its target. The path
/// is walked from the root, and after each alias it continues in the target. If the target lacks
/// the next field, the walk returns to the original path.
fn shared_node(graph: &Graph, node: Node, span: Span) -> Node {
    let path: Vec<Node> = graph.ancestors(node).take(10_000).collect();
    let mut place = NO_NODE;
    for step in path.into_iter().rev() {
        let moved = place != NO_NODE && place != graph.node(step).parent;
        let step = if moved {
            graph
                .find_arc(graph.deref(place), graph.node(step).label)
                .unwrap_or(step)
        } else {
            step
        };
        place = follow_sharing(graph, step, span);
    }
    place
}

/// Follows a node while it is only a reference to a named node, but not through the reference at
/// `span`.
fn follow_sharing(graph: &Graph, node: Node, span: Span) -> Node {
    let mut at = node;
    for _ in 0..ALIASES {
        let [only] = graph.node(at).conjuncts.as_slice() else {
            break;
        };
        let Some(FollowedReference { target, expr, .. }) = graph
            .state(at)
            .and_then(|state| state.origins.first().copied())
        else {
            break;
        };
        if expr != only.expr || spans::of_expr(graph, expr) == span || graph.is_unnamed(target) {
            break;
        }
        at = graph.deref(target);
    }
    at
}
