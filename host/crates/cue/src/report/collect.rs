//! Finds the errors of a finished evaluation.

use crate::graph::{BottomData, BottomId, ErrorCode, Graph, NO_NODE, Reason};
use crate::intern::Label;
use crate::order::{FieldOrder, sharing};
use crate::program::Presence;
use crate::rules::errors;
use crate::{Node, Set};

/// The errors of the other nodes in a reference cycle.
pub(crate) fn errors_around_cycle(graph: &Graph, first: &BottomData) -> Vec<BottomId> {
    let mut out = Vec::new();
    let mut at = first.node;
    while first.code == ErrorCode::Cycle && at != NO_NODE && out.len() < 16 {
        let bottom = graph.node(graph.deref(at)).bottom;
        let Some(next) = graph
            .bottom_data(bottom)
            .filter(|next| bottom != BottomId::NONE && next.node != at && !out.contains(&bottom))
        else {
            break;
        };
        out.push(bottom);
        at = next.node;
    }
    out
}

/// Whether a node is an alias of another node below `top` that has an error of the same code.
fn repeats_error(graph: &Graph, node: Node, top: Node) -> bool {
    let Some(original) = sharing::original(graph, node) else {
        return false;
    };
    let is_there = |node: &Node| {
        graph.node(*node).presence != Presence::Optional && graph.node(*node).label != Label::NONE
    };
    let above = |node: &Node| Some(graph.node(*node).parent).filter(|above| *above != NO_NODE);
    let mut path = std::iter::successors(Some(original), above)
        .take_while(|node| *node == top || is_there(node));
    let own = graph.node(node).bottom;
    let other = graph.node(original).bottom;
    other != BottomId::NONE
        && graph.code_of(other) == graph.code_of(own)
        && path.any(|node| node == top)
}

/// The nodes with an error at or below them. Only these need to be ordered.
fn holders_of_errors(graph: &Graph, node: Node) -> Set<Node> {
    // Breadth first, each node with the index of its parent.
    let mut nodes = vec![(node, 0)];
    let mut at = 0;
    while let Some((node, _)) = nodes.get(at).copied() {
        let arcs = graph.node(graph.deref(node)).arcs.iter().copied();
        nodes.extend(
            arcs.filter(|arc| graph.node(*arc).presence != Presence::Optional)
                .map(|arc| (arc, at as u32)),
        );
        at += 1;
    }

    // Go backwards, so that each node is seen before its parent.
    let mut holders = Set::default();
    let mut holds = vec![false; nodes.len()];
    for (at, (node, above)) in nodes.iter().enumerate().rev() {
        if holds[at] || graph.node(graph.deref(*node)).bottom != BottomId::NONE {
            holders.insert(*node);
            holds[*above as usize] = true;
        }
    }
    holders
}

/// Whether there is an error at or below a node.
fn has_errors(graph: &Graph, node: Node) -> bool {
    if !graph.has_bottoms() {
        return false;
    }
    let mut stack = vec![node];
    while let Some(node) = stack.pop() {
        let data = graph.node(graph.deref(node));
        if data.bottom != BottomId::NONE {
            return true;
        }
        stack.extend(
            data.arcs
                .iter()
                .copied()
                .filter(|arc| graph.node(*arc).presence != Presence::Optional),
        );
    }
    false
}

/// Every error at and below a node, except in optional fields. An alias does not repeat the error
/// of its target.
pub(crate) fn errors(graph: &Graph, order: &FieldOrder, top: Node) -> Vec<(Node, ErrorCode)> {
    let mut out = Vec::new();
    if !has_errors(graph, top) {
        return out;
    }
    let holders = holders_of_errors(graph, top);

    // Each node comes with whether its parent is a field that is not allowed.
    let mut stack = vec![(top, false)];
    while let Some((node, inside)) = stack.pop() {
        let node = graph.deref(node);
        let data = graph.node(node);
        let refused = errors::is_not_allowed(graph, data.bottom);
        // A refused field is reported once, not again for each field in it.
        if data.bottom != BottomId::NONE && !(refused && inside) && !repeats_error(graph, node, top)
        {
            out.push((node, graph.code_of(data.bottom)));
        }
        // The fields of a node with a conflict are not reported.
        if graph
            .bottom_data(data.bottom)
            .is_some_and(|data| matches!(data.reason, Reason::Conflict(..)))
        {
            continue;
        }
        let mut fields: Vec<Node> = data
            .arcs
            .iter()
            .copied()
            .filter(|arc| holders.contains(arc))
            .collect();
        if fields.len() > 1 {
            fields = order.arcs(graph, node);
            fields.retain(|arc| holders.contains(arc));
        }
        stack.extend(fields.into_iter().rev().map(|arc| (arc, refused)));
    }
    out
}
