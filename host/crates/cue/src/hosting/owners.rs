//! Hosted nodes, and which of them owns a field.

use crate::Node;
use crate::graph::{Flags, Graph, NO_NODE};
use crate::intern::Label;

/// Whether a node is part of the body of a hosted node. Operands, `let`s and hidden fields are not.
/// A module has no body, because nothing depends on it as a whole.
pub(crate) fn is_in_body(graph: &Graph, node: Node) -> bool {
    let mut at = node;
    while at != NO_NODE {
        let data = graph.node(at);
        if data.flags.contains(Flags::HOSTED)
            && !data.flags.intersects(Flags::TEMPLATE | Flags::BINDING)
        {
            return host_kind(graph, at) != Some("module");
        }
        if !data.label.is_regular() && !data.label.is_index() {
            return false;
        }
        at = data.parent;
    }
    false
}

/// Whether a node is inside `owner`, or inside an alias of `owner` that is not part of another
/// hosted node.
///
/// `owner` is a hosted node, which is one that is unified with a `@host` template. An alias is a
/// node that has become hosted by referring to `owner`. An alias inside another hosted node is an
/// input of that node, so its fields read the owner from outside.
pub(crate) fn is_own(graph: &Graph, node: Node, owner: Node) -> bool {
    let owner = graph.deref(owner);
    let mut at = node;
    while at != NO_NODE {
        let here = graph.deref(at);
        if here == owner {
            return true;
        }
        if graph.has(here, Flags::HOSTED)
            && graph
                .state(here)
                .and_then(|state| state.owner)
                .map(|other| graph.deref(other))
                == Some(owner)
        {
            return !is_in_hosted(graph, graph.node(at).parent);
        }
        at = graph.node(at).parent;
    }
    false
}

/// The owner of the body that a node is a field of, at any depth and also through an alias.
///
/// The owner is the node that a `@host` template was first unified with, and an alias is a node
/// that refers to it. Returns `None` if the path from the hosted node has a label other than a
/// regular field or an index, or if the owner is in a template, a `let` or an operand.
pub(crate) fn owner_of_field(graph: &Graph, node: Node) -> Option<Node> {
    let is_data =
        |at: &Node| graph.node(*at).label.is_regular() || graph.node(*at).label.is_index();
    let mut parents = graph
        .ancestors(node)
        .take_while(is_data)
        .map(|at| graph.node(at).parent);
    let hosted = parents.find(|at| graph.has(*at, Flags::HOSTED))?;
    let owner = graph.deref(graph.state(hosted)?.owner?);
    (!graph.has(owner, Flags::TEMPLATE | Flags::BINDING)).then_some(owner)
}

/// Whether a node is inside `owner` or an alias of it. A copy of `owner` that is a value in another
/// body does not count as an alias.
pub(crate) fn is_inside(graph: &Graph, node: Node, owner: Node) -> bool {
    let is_alias = |at: Node| {
        let has_owner = graph.has(at, Flags::HOSTED)
            && graph
                .state(at)
                .and_then(|state| state.owner)
                .map(|other| graph.deref(other))
                == Some(owner);
        has_owner && owner_of_field(graph, at).is_none()
    };
    graph
        .ancestors(node)
        .any(|at| graph.deref(at) == owner || is_alias(at))
}

fn is_in_hosted(graph: &Graph, node: Node) -> bool {
    graph
        .ancestors(node)
        .any(|at| graph.has(graph.deref(at), Flags::HOSTED))
}

/// The labels that lead to `node` from `owner`, or from the nearest alias of `owner` around it.
pub(crate) fn path_below(graph: &Graph, owner: Node, node: Node) -> Vec<Label> {
    let mut path = Vec::new();
    let mut at = node;
    let owner = graph.deref(owner);
    while at != NO_NODE && graph.deref(at) != owner {
        let repeats = graph
            .state(graph.deref(at))
            .and_then(|state| state.owner)
            .map(|other| graph.deref(other))
            == Some(owner);
        if repeats {
            break;
        }
        let data = graph.node(at);
        if data.label != Label::NONE {
            path.push(data.label);
        }
        at = data.parent;
    }
    path.reverse();
    path
}

/// The kind of the hosted template that a node is made from.
pub(crate) fn host_kind(graph: &Graph, node: Node) -> Option<&str> {
    let node = graph.deref(node);
    let kind = graph.state(node)?.host?;
    Some(graph.scalars.texts.get(kind))
}

/// Whether a node is hosted and its own owner, rather than an alias.
pub(crate) fn is_nested_owner(graph: &Graph, node: Node) -> bool {
    let node = graph.deref(node);
    graph.has(node, Flags::HOSTED) && graph.state(node).and_then(|state| state.owner) == Some(node)
}
