//! Cycles through resources.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use pravo_diag::{Diagnostic, Span};

/// Finds a cycle in a graph and returns its nodes in order, starting with the smallest. Takes
/// linear time, plus one search from each node that remains after pruning (see [`cyclic_core()`]).
pub(crate) fn find<N: Ord>(edges: &BTreeMap<N, BTreeSet<N>>) -> Option<Vec<&N>> {
    let core = cyclic_core(edges);
    let mut cycle = core
        .iter()
        .find_map(|&node| shortest_cycle(node, edges, &core))?;
    let smallest = cycle
        .iter()
        .enumerate()
        .min_by_key(|(_, node)| **node)
        .map_or(0, |(at, _)| at);
    cycle.rotate_left(smallest);
    Some(cycle)
}

/// Formats a cycle as `a -> b -> a`.
fn format_cycle<N: std::fmt::Display>(cycle: &[N]) -> String {
    let mut names: Vec<String> = cycle.iter().map(N::to_string).collect();
    names.extend(names.first().cloned());
    names.join(" -> ")
}

/// The error for a cycle, with a label for each node on it.
pub(crate) fn diagnostic<N: std::fmt::Display>(
    cycle: &[N],
    span: impl Fn(&N) -> Option<Span>,
) -> Diagnostic {
    let help = match cycle {
        [_] => {
            "the resource refers to itself. If an attribute hides an outer field of the same name, \
             quote its label, as in \"name\": \"\\(name)-logs\". A body cannot use a value that its \
             own object computes"
        }
        _ => {
            "each resource needs a value from the next before it can be planned: break the cycle \
             by writing one of those values in the specification"
        }
    };
    let diagnostic = Diagnostic::error(
        "specification.cycle",
        format!("cycle: {}", format_cycle(cycle)),
    )
    .with_help(help);
    cycle
        .iter()
        .filter_map(span)
        .fold(diagnostic, |diagnostic, span| diagnostic.at(span, ""))
}

/// Repeatedly removes nodes without outgoing edges. What remains are the cycles and the nodes that
/// lead to them.
fn cyclic_core<N: Ord>(edges: &BTreeMap<N, BTreeSet<N>>) -> BTreeSet<&N> {
    let mut before: BTreeMap<&N, Vec<&N>> = BTreeMap::new();
    let mut open: BTreeMap<&N, usize> = BTreeMap::new();
    for (node, next) in edges {
        open.insert(node, next.iter().filter(|n| edges.contains_key(n)).count());
        for n in next {
            before.entry(n).or_default().push(node);
        }
    }

    let mut ends: Vec<&N> = open
        .iter()
        .filter(|(_, count)| **count == 0)
        .map(|(node, _)| *node)
        .collect();
    while let Some(end) = ends.pop() {
        open.remove(end);
        for node in before.get(end).into_iter().flatten() {
            if let Some(count) = open.get_mut(node) {
                *count = count.saturating_sub(1);
                if *count == 0 {
                    ends.push(node);
                }
            }
        }
    }
    open.into_keys().collect()
}

/// The shortest path from `start` back to itself that stays within `core`.
fn shortest_cycle<'g, N: Ord>(
    start: &'g N,
    edges: &'g BTreeMap<N, BTreeSet<N>>,
    core: &BTreeSet<&'g N>,
) -> Option<Vec<&'g N>> {
    let mut from: BTreeMap<&N, &N> = BTreeMap::new();
    let mut queue = VecDeque::from([start]);
    while let Some(node) = queue.pop_front() {
        for next in edges
            .get(node)
            .into_iter()
            .flatten()
            .filter(|next| core.contains(next))
        {
            if next == start {
                let mut cycle = vec![node];
                while let Some(previous) = cycle
                    .last()
                    .filter(|last| **last != start)
                    .and_then(|last| from.get(last))
                {
                    cycle.push(previous);
                }
                cycle.reverse();
                return Some(cycle);
            }
            if !from.contains_key(next) {
                from.insert(next, node);
                queue.push_back(next);
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cycle(graph: &[(&'static str, &'static str)]) -> Option<String> {
        let mut edges: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for (from, to) in graph {
            edges.entry(from).or_default().insert(to);
        }
        find(&edges).map(|cycle| format_cycle(&cycle))
    }

    #[test]
    fn a_cycle_starts_with_its_smallest_node() {
        assert_eq!(
            cycle(&[("c", "a"), ("a", "b"), ("b", "c")]).as_deref(),
            Some("a -> b -> c -> a")
        );
        assert_eq!(cycle(&[("a", "a")]).as_deref(), Some("a -> a"));
        assert_eq!(
            cycle(&[("a", "z"), ("z", "y"), ("y", "z"), ("y", "x")]).as_deref(),
            Some("y -> z -> y")
        );
        assert_eq!(cycle(&[("a", "b"), ("b", "c"), ("a", "c")]), None);
        assert_eq!(cycle(&[]), None);
    }
}
