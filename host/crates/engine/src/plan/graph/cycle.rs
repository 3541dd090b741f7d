//! Explains why a plan is stuck, usually by listing the addresses on a dependency cycle.

use std::collections::HashMap;

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::front_end::Locator;

use super::dependencies::PlanGraph;
use super::node::Vertex;

/// The error for a conversation in which everything waits.
pub(crate) fn explain(graph: &PlanGraph, locator: &dyn Locator) -> Diagnostic {
    if let Some(diagnostic) = through(graph, locator) {
        return diagnostic;
    }
    let mut waiting: Vec<String> = graph
        .iter()
        .filter(|(_, node)| {
            node.outcome.is_none() && (node.body.is_some() || !node.questions.is_empty())
        })
        .map(|(_, node)| node.address.to_string())
        .collect();
    waiting.sort();
    waiting.truncate(10);
    Diagnostic::error(
        "engine.stuck",
        format!("the evaluation is stuck waiting for {}", waiting.join(", ")),
    )
    .with_help("this is a bug in pravo; please report it and include the specification")
}

/// The error for a cycle among the undecided nodes, if there is one.
pub(crate) fn through(graph: &PlanGraph, locator: &dyn Locator) -> Option<Diagnostic> {
    let is_open =
        |vertex: &Vertex| !matches!(vertex, Vertex::Node(id) if graph.node(*id).outcome.is_some());
    let waits = |vertex: Vertex| -> Vec<Vertex> {
        graph.next(vertex).into_iter().filter(is_open).collect()
    };
    let cycle = find_cycle(graph.ids().map(Vertex::Node).filter(is_open), waits)?;
    let addresses = cycle.into_iter().filter_map(|vertex| match vertex {
        Vertex::Node(id) => Some(graph.node(id).address.clone()),
        Vertex::Junction(_) => None,
    });
    let addresses: Vec<Address> = addresses.collect();
    let places = addresses
        .iter()
        .filter_map(|address| locator.locate(address.as_str()));
    Some(places.fold(diagnostic(&addresses), |diagnostic, span| {
        diagnostic.at(span, "")
    }))
}

/// The error `cycle: a -> b -> a` for the addresses on a cycle, starting with the smallest.
pub(crate) fn diagnostic(cycle: &[Address]) -> Diagnostic {
    let smallest = cycle
        .iter()
        .enumerate()
        .min_by(|a, b| a.1.cmp(b.1))
        .map_or(0, |(index, _)| index);
    let turned: Vec<&Address> = cycle
        .iter()
        .cycle()
        .skip(smallest)
        .take(cycle.len() + 1)
        .collect();
    let text: Vec<&str> = turned.iter().map(|address| address.as_str()).collect();

    let nested = turned
        .iter()
        .zip(turned.iter().skip(1))
        .find(|(outer, nested)| outer != nested && outer.contains(nested));
    let help = match nested {
        Some((outer, nested)) => {
            format!(
                "{nested} is nested in {outer}, so it is created first; to make it depend on \
                 {outer}, define it outside {outer}"
            )
        }
        None => "a resource cannot depend on itself: remove one of the references or an entry of \
                 $depends_on"
            .to_owned(),
    };
    Diagnostic::error("engine.cycle", format!("cycle: {}", text.join(" -> "))).with_help(help)
}

/// Finds a cycle in a graph, in the order of its edges. It is iterative, because a chain may be as
/// long as the specification.
fn find_cycle(
    vertices: impl Iterator<Item = Vertex>,
    edges: impl Fn(Vertex) -> Vec<Vertex>,
) -> Option<Vec<Vertex>> {
    // In this depth-first search, a vertex maps to `false` while it is on the current path.
    let mut finished: HashMap<Vertex, bool> = HashMap::new();
    for start in vertices {
        if finished.contains_key(&start) {
            continue;
        }
        let mut path = vec![start];
        let mut open = vec![edges(start)];
        finished.insert(start, false);
        while let Some(next) = open.last_mut() {
            match next.pop() {
                None => {
                    open.pop();
                    if let Some(id) = path.pop() {
                        finished.insert(id, true);
                    }
                }
                Some(id) => match finished.get(&id) {
                    Some(true) => {}
                    Some(false) => {
                        let from = path.iter().position(|other| *other == id).unwrap_or(0);
                        return path.get(from..).map(<[Vertex]>::to_vec);
                    }
                    None => {
                        finished.insert(id, false);
                        path.push(id);
                        open.push(edges(id));
                    }
                },
            }
        }
    }
    None
}
