//! The precedence graph: an edge for each field that must come before another.

use super::sources::{self, OrderSource};
use super::toposort::Edges;
use super::view::{ArcIndex, DynamicArcs};
use crate::graph::Graph;
use crate::program::Declared;

/// A directed graph over the indices of arcs.
pub(super) struct PrecedenceGraph {
    /// The successors of each arc.
    pub(super) next: Vec<Edges>,
    /// The source that declared an arc last.
    source: Vec<Option<usize>>,
}

impl PrecedenceGraph {
    pub(super) fn new(count: usize) -> Self {
        Self {
            next: vec![Edges::new(); count],
            source: vec![None; count],
        }
    }

    fn edge(&mut self, from: usize, to: usize) {
        // Duplicate edges are harmless, but comprehensions would add many.
        const LOOK_BACK: usize = 8;
        if let Some(next) = self.next.get_mut(from)
            && !next.iter().rev().take(LOOK_BACK).any(|other| *other == to)
        {
            next.push(to);
        }
    }

    /// Adds edges that keep the arcs which no source declares in their order of insertion.
    pub(super) fn chain_the_rest(&mut self) {
        let rest: Vec<usize> = self
            .source
            .iter()
            .enumerate()
            .filter(|(_, source)| source.is_none())
            .map(|(at, _)| at)
            .collect();
        rest.windows(2).for_each(|pair| {
            if let [from, to] = pair {
                self.edge(*from, *to);
            }
        });
    }
}

/// Adds edges between consecutive fields of each source, and from each group of sources to the
/// next.
///
/// `sources` must be sorted by position. The members of one group, such as the operands of `&`, get
/// no edges between each other, and neither do sources in different files. Each computed label
/// takes its arc out of `computed`.
pub(super) fn add_sources(
    graph: &Graph,
    sources: &[OrderSource],
    by_label: &ArcIndex,
    computed: &mut DynamicArcs,
    precedence: &mut PrecedenceGraph,
) {
    let mut previous: Vec<usize> = Vec::new();
    let mut previous_file = None;
    for group in sources::groups(sources) {
        let explicit = group.len() > 1
            || group
                .iter()
                .any(|at| sources.get(*at).is_some_and(|source| source.explicit));
        let file = group
            .first()
            .and_then(|at| sources.get(*at))
            .map(|source| source.file);
        if previous_file.is_some() && previous_file != file {
            previous.clear();
        }

        let mut next = Vec::new();
        for at in group {
            let Some(source) = sources.get(at) else {
                continue;
            };
            let before = add_source(
                graph,
                (at, source, explicit),
                sources,
                by_label,
                computed,
                (previous.clone(), precedence),
            );
            next.extend(before);
        }
        previous = next;
        previous_file = file;
    }
}

/// Adds an edge from each of `previous` to the source's first field, and from each field to the
/// next. `number` is the index of the source, and `explicit` says whether its group has an operand
/// of `&` or several members. Returns the predecessors for the next group.
///
/// A source is a struct literal or data that declares fields. A field is passed over if this source
/// has placed it already, or if an earlier source in the same file has and the group is not
/// `explicit`.
fn add_source(
    graph: &Graph,
    (number, source, explicit): (usize, &OrderSource, bool),
    sources: &[OrderSource],
    by_label: &ArcIndex,
    computed: &mut DynamicArcs,
    (mut previous, precedence): (Vec<usize>, &mut PrecedenceGraph),
) -> Vec<usize> {
    let structure = source
        .literal
        .and_then(|literal| graph.code().struct_literal(literal));
    let declarations = structure.map_or(&[][..], |structure| &structure.declarations);
    let declared = declarations.iter().filter_map(|declared| match declared {
        Declared::Field(field) => by_label.get(field.label),
        Declared::Dynamic { slot, .. } => computed
            .get_mut(&slot.value)
            .and_then(std::collections::VecDeque::pop_front),
        _ => None,
    });

    for at in declared.chain(source.given.iter().copied()) {
        let declared_by = precedence.source.get(at).copied().flatten();
        let same_file = declared_by
            .and_then(|other| sources.get(other))
            .is_some_and(|other| other.file == source.file);
        if declared_by == Some(number) || same_file && !explicit {
            continue;
        }
        if let Some(slot) = precedence.source.get_mut(at) {
            *slot = Some(number);
        }
        previous
            .iter()
            .for_each(|before| precedence.edge(*before, at));
        previous = vec![at];
    }
    previous
}
