//! Finds the checks that cannot be made because a value is unknown.
//!
//! An ordinary evaluation lets them pass, because it is repeated when the value is known. A session
//! that checks given data has to tell them from checks that have succeeded.

use crate::graph::{Disjunct, Flags, Graph, TraceId, spans};
use crate::hosting::Tracer;
use crate::program::{ExprId, Presence};
use crate::{Node, Set};

/// Notes that the check `expr` of a node was skipped because of the unknowns in `cause`.
pub(crate) fn note_skipped(graph: &mut Graph, node: Node, expr: ExprId, cause: TraceId) {
    if graph.checks_given_data {
        let span = spans::of_expr(graph, expr);
        graph.state_mut(node).open.push((span, cause));
    }
}

/// Where the unknowns in a value come from.
pub(crate) fn unknowns_in(graph: &Graph, tracer: &mut Tracer, value: Node) -> TraceId {
    let mut total = TraceId::NONE;
    let mut open = vec![value];
    let mut seen = Set::default();
    while let Some(node) = open.pop() {
        let node = graph.deref(node);
        if graph.has(node, Flags::UNKNOWN) {
            total = tracer.traces.union(total, graph.node(node).trace);
        }
        open.extend(members(graph, node).filter(|member| seen.insert(*member)));
    }
    total
}

/// The unknowns that may still make a value fail, or `None` if it holds whatever they turn out to
/// be. A disjunction holds if one of its alternatives does.
pub(crate) fn cause(graph: &Graph, tracer: &mut Tracer, value: Node) -> Option<TraceId> {
    let mut causes = Vec::new();
    let mut open = vec![value];
    let mut seen = Set::default();
    while let Some(node) = open.pop() {
        let node = graph.deref(node);
        if constrains_unknown(graph, node) {
            causes.push(graph.node(node).trace);
        }
        if let Some(state) = graph.state(node) {
            causes.extend(state.open.iter().map(|(_, trace)| *trace));

            // Collecting into an `Option` gives no cause if any alternative has none.
            if !state.disjuncts.is_empty() {
                let of_all = state.disjuncts.iter().map(|(disjunct, _)| match disjunct {
                    Disjunct::Node(fork) if graph.deref(*fork) != node => {
                        stacker::maybe_grow(128 * 1024, 4 * 1024 * 1024, || {
                            cause(graph, tracer, *fork)
                        })
                    }
                    _ => None,
                });
                causes.extend(of_all.collect::<Option<Vec<_>>>().into_iter().flatten());
                continue;
            }
        }
        open.extend(members(graph, node).filter(|member| seen.insert(*member)));
    }
    causes.into_iter().reduce(|a, b| tracer.traces.union(a, b))
}

/// Whether a node unifies an unknown with more than a type.
fn constrains_unknown(graph: &Graph, node: Node) -> bool {
    graph.has(node, Flags::UNKNOWN)
        && (graph.node(node).scalar.is_some()
            || graph.is_struct(node)
            || graph.is_constrained(node)
            || graph.state(node).is_some_and(|state| state.list.is_some()))
}

/// The fields and elements of a node that are present, without its definitions.
fn members(graph: &Graph, node: Node) -> impl Iterator<Item = Node> {
    graph.node(node).arcs.iter().copied().filter(|arc| {
        let arc = graph.node(*arc);
        arc.presence == Presence::Member && !arc.label.is_definition()
    })
}
