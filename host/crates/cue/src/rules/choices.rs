//! Whether an unknown decides between the branches of a disjunction.

use super::effects::Effects;
use crate::Node;
use crate::graph::{Disjunct, Flags, Graph, Hosted, Scalar, TraceId};
use crate::program::{Expr, Operator};

/// What a branch demands of a value.
#[derive(Default, PartialEq)]
struct Demands {
    /// The value itself, or the literals among which it has to be.
    values: Vec<Scalar>,
    bounds: Vec<(Operator, Scalar)>,
}

/// The trace of an unknown field that may rule out the default, or any branch if there is no default,
/// without ruling out all others. An example is `kind` in `*{kind: "a"} | {kind: "b"}`.
pub(crate) fn discriminator(graph: &Graph, effects: &Effects, node: Node) -> Option<TraceId> {
    let disjuncts = &graph.state(node)?.disjuncts;
    let forks = Vec::from_iter(disjuncts.iter().filter_map(|(disjunct, _)| match disjunct {
        Disjunct::Node(fork) => Some(graph.deref(*fork)),
        _ => None,
    }));
    let has_default = graph.default_of(node).is_some();
    let first = if has_default {
        graph.default_node(node)?
    } else {
        *forks.first()?
    };
    let mut pairs = Vec::from_iter(
        forks
            .iter()
            .filter(|other| **other != first)
            .map(|other| (first, *other)),
    );
    while let Some((own, other)) = pairs.pop() {
        graph.count_visits(1);
        let cause = |node| match effects.of(node).first() {
            _ if graph.has(node, Flags::UNKNOWN) => Some(graph.node(node).trace),
            effect => Some(effects.cause_of(*effect?).trace),
        };
        if let (Some(trace), Some(_)) = (cause(own), cause(other)) {
            let demanded = demands(graph, own);
            if demanded != demands(graph, other) && (!has_default || demanded != Demands::default())
            {
                return Some(trace);
            }
        }
        let fields = graph
            .node(own)
            .arcs
            .iter()
            .map(|arc| graph.node(*arc).label);
        pairs.extend(
            fields.filter_map(|label| graph.field(own, label).zip(graph.field(other, label))),
        );
    }
    None
}

fn demands(graph: &Graph, node: Node) -> Demands {
    let (code, data) = (graph.code(), graph.node(node));
    let mut values = Vec::from_iter(data.scalar);
    for conjunct in &data.conjuncts {
        if let Expr::Disjunction(operands) = code.expr(conjunct.expr)
            && graph.info(conjunct.info).hosted == Hosted::No
        {
            let literals = code
                .operand_ids(operands)
                .map(|branch| Scalar::literal(code.expr(branch)));
            values.extend(literals.collect::<Option<Vec<_>>>().unwrap_or_default());
        }
    }
    let bounds = graph
        .state(node)
        .into_iter()
        .flat_map(|state| &state.bounds);
    Demands {
        values,
        bounds: bounds.map(|bound| (bound.operator, bound.value)).collect(),
    }
}
