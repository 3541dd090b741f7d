//! Bookkeeping for references: what a node has referred to, and how copied conjuncts are rebased.

use crate::Node;
use crate::graph::{
    Conjunct, CycleType, Flags, FollowedReference, Graph, Hosted, InfoId, NO_NODE, ReferenceId,
    TraceId, state,
};
use crate::hosting::Tracer;
use crate::program::ExprId;
use crate::schedule::sealing;

/// How many of the references that a node follows are recorded.
const MAXIMUM_ORIGINS: usize = 64;

/// Whether an expression is the only conjunct of a node.
fn is_sole_conjunct(graph: &Graph, node: Node, expr: ExprId) -> bool {
    matches!(graph.node(node).conjuncts.as_slice(), [only] if graph.code().is_wrapper_of(only.expr, expr))
}

/// Whether a reference is the whole value of one of a node's declarations, and the others are `_`
/// or come from a definition or a pattern.
pub(crate) fn is_passed(graph: &Graph, node: Node, reference: ExprId) -> bool {
    let is_value = |conjunct: &Conjunct| graph.code().may_yield(conjunct.expr, reference);
    let is_constraint = |conjunct: &Conjunct| {
        let info = graph.info(conjunct.info);
        graph.code().is_top(conjunct.expr)
            || info.references != ReferenceId::NONE
            || info.cycle != CycleType::No
    };
    let conjuncts = &graph.node(node).conjuncts;
    conjuncts.iter().any(is_value)
        && conjuncts
            .iter()
            .all(|conjunct| is_value(conjunct) || is_constraint(conjunct))
}

/// Records that a node has followed the reference `conjunct` to `target`.
///
/// Only the first `MAXIMUM_ORIGINS` references are kept in the node, so readers of `origins` must
/// not assume that the list is complete.
pub(crate) fn note_origin(graph: &mut Graph, node: Node, target: Node, conjunct: Conjunct) {
    // A reference is bare if it is the node's only conjunct, or the only conjunct of a bare
    // reference's target.
    let leads = |origin: &FollowedReference| {
        origin.bare && is_sole_conjunct(graph, graph.deref(origin.target), conjunct.expr)
    };
    let bare = graph.node(node).conjuncts.len() == 1
        && (is_sole_conjunct(graph, node, conjunct.expr)
            || graph
                .state(node)
                .is_some_and(|state| state.origins.iter().any(leads)));

    let expr = conjunct.expr;
    let origins = &mut graph.state_mut(node).origins;
    let followed = FollowedReference { target, bare, expr };
    let position = origins.len();
    if position < MAXIMUM_ORIGINS {
        state::push_lean(origins, followed);
    }
    graph.timeline.note_reference(node, followed, position);
}

/// The references that a node has followed, or `None` if there were too many to record.
pub(crate) fn all_origins(graph: &Graph, node: Node) -> Option<&[FollowedReference]> {
    let origins = graph.state(node).map_or(&[][..], |state| &state.origins);
    (origins.len() < MAXIMUM_ORIGINS).then_some(origins)
}

/// Whether a node has followed a reference to a target, or too many to tell.
pub(super) fn may_have_followed(graph: &Graph, node: Node, target: Node) -> bool {
    all_origins(graph, node)
        .is_none_or(|origins| origins.iter().any(|origin| origin.target == target))
}

/// Whether a node is sealed and consists only of a reference to the field `target`, directly or
/// through other aliases.
pub(crate) fn is_pure_alias(graph: &Graph, node: Node, target: Node, reference: Conjunct) -> bool {
    let origins = graph.state(node).map_or(&[][..], |state| &state.origins);
    let mut at = node;
    for FollowedReference {
        target: next, expr, ..
    } in origins
    {
        if graph.has(*next, Flags::BINDING)
            || !graph
                .node(at)
                .conjuncts
                .iter()
                .all(|conjunct| conjunct.expr == *expr || graph.code().is_top(conjunct.expr))
        {
            return false;
        }
        at = *next;
    }
    at == target && graph.code().is_reference(reference.expr) && sealing::is_sealed(graph, node)
}

/// Rebases a conjunct of a reference's target on the referrer's info, which drops the closedness of
/// the target's ancestors. A value alias is rebound to the referring node.
///
/// `base` is the info of the reference, and `node` is the node that follows it. Only what the host
/// needs is taken from the original conjunct: its trace and, unless `base` is hosted itself, its
/// template declaration with the owner.
pub(crate) fn rebase(
    graph: &mut Graph,
    tracer: &mut Tracer,
    conjunct: Conjunct,
    base: InfoId,
    node: Node,
) -> Conjunct {
    let from = graph.info(conjunct.info);
    let mut info = graph.info(base);
    if info.hosted == Hosted::No {
        info.hosted = from.hosted;
        info.owner = from.owner;
        // The target may be in a copy of a part of the owner. The host only knows the original.
        if from.hosted != Hosted::No && from.via != NO_NODE {
            info.via = from.via;
        }
    }

    if from.trace != TraceId::NONE {
        info.trace = tracer.traces.union(info.trace, from.trace);
    }
    let info = if info == graph.info(base) {
        base
    } else {
        graph.push_info(info)
    };

    // A value alias (`X=value`) has to mean the referring node from now on.
    let env = match graph.code().carried.binary_search(&conjunct.expr) {
        Ok(_) => {
            let alias = graph.frame(conjunct.env);
            graph.alias_frame(alias.up, node, alias.label)
        }
        Err(_) => conjunct.env,
    };
    Conjunct {
        env,
        info,
        ..conjunct
    }
}
