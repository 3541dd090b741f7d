//! The struct literals and data that declare a node's fields, sorted and grouped by position.

use pravo_diag::Span;

use super::positions;
use super::provenance::{self, ConjunctionOperands};
use super::view::{ArcIndex, DynamicArcs, OrderView};
use crate::graph::{Conjunct, Flags, Graph, StructInfo, spans};
use crate::program::{Declared, ExprId, NOWHERE, StructId};
use crate::{Map, Node};

/// A struct literal or data that declares fields of a node.
pub(super) struct OrderSource {
    /// `None` for data.
    pub(super) literal: Option<StructId>,
    /// The arcs that come from data.
    pub(super) given: Vec<usize>,
    /// The file. Sources without a position sort last.
    pub(super) file: u32,
    position: (u32, u32),
    /// Whether it is an operand of `&`.
    pub(super) explicit: bool,
    /// Whether it has a computed label that has added a field.
    dynamic: bool,
    /// How often a comprehension has added it.
    times: usize,
    repeated_by: Option<Span>,
}

/// The distinct sources of a node, sorted by position.
pub(super) fn of_node(
    graph: &Graph,
    data: OrderView<'_>,
    arcs: &[Node],
    by_label: &ArcIndex,
    computed: &DynamicArcs,
) -> Vec<OrderSource> {
    let operands = provenance::operands_of(graph, &data);
    let positions = positions::of_literals(graph, data, arcs, by_label, computed);
    let source = |(StructInfo { literal, info, .. }, position): (&StructInfo, Span)| {
        let structure = graph.code().struct_literal(*literal);
        let declarations = structure.map_or(&[][..], |structure| &structure.declarations);
        let is_computed = |declared: &Declared| matches!(declared, Declared::Dynamic { slot, .. } if computed.contains_key(&slot.value));
        let reference = provenance::path_to(graph, &data, *info).1;
        let explicit = operands.has_literal(*literal)
            || reference.is_some_and(|reference| operands.has_reference(reference));
        let dynamic = declarations.iter().any(is_computed);
        let repeated_by = structure.and_then(|structure| structure.repeated_by);
        let file = position.file.0;
        let position = (position.file.0, position.start);
        OrderSource {
            literal: Some(*literal),
            given: Vec::new(),
            file,
            position,
            explicit,
            dynamic,
            times: 1,
            repeated_by,
        }
    };

    let mut sources: Vec<OrderSource> = Vec::new();
    let mut known: Map<StructId, usize> = Map::default();
    for one in data.structs.iter().zip(positions) {
        match known
            .get(&one.0.literal)
            .and_then(|at| sources.get_mut(*at))
        {
            // A repeated literal counts again only if a comprehension repeats it.
            Some(source) => source.times += usize::from(source.repeated_by.is_some()),
            None => {
                known.insert(one.0.literal, sources.len());
                sources.push(source(one));
            }
        }
    }

    if data.flags.contains(Flags::DATA) {
        sources.extend(of_data(graph, data, arcs, &operands));
    }
    sources.sort_by_key(|source| (source.position, source.dynamic));
    sources
}

/// The data in a node, grouped by the reference that led to it.
fn of_data(
    graph: &Graph,
    data: OrderView<'_>,
    arcs: &[Node],
    operands: &ConjunctionOperands,
) -> Vec<OrderSource> {
    let mut by_reference: Map<Option<ExprId>, Vec<usize>> = Map::default();
    for (conjunct, at) in data_conjuncts(graph, data, arcs) {
        let (_, first) =
            provenance::reference_path(graph, graph.info(conjunct.info).references, data.followed);
        let reference = first.filter(|expr| graph.code().is_reference(*expr));
        by_reference.entry(reference).or_default().push(at);
    }
    let mut groups: Vec<_> = by_reference.into_iter().collect();
    groups.sort_unstable();
    let source = |(reference, given): (Option<ExprId>, Vec<usize>)| {
        let position = reference.map_or(NOWHERE, |expr| spans::of_expr(graph, expr));
        let explicit = reference.is_some_and(|reference| operands.has_reference(reference));
        let file = position.file.0;
        let position = (position.file.0, position.start);
        OrderSource {
            literal: None,
            given,
            file,
            position,
            explicit,
            dynamic: false,
            times: 1,
            repeated_by: None,
        }
    };
    groups.into_iter().map(source).collect()
}

/// The conjuncts of some arcs that are data, each with the index of its arc. The answers to
/// questions of the arcs themselves come last.
fn data_conjuncts(graph: &Graph, data: OrderView<'_>, arcs: &[Node]) -> Vec<(Conjunct, usize)> {
    let mut given = Vec::new();
    let mut answers = Vec::new();
    for (at, &arc) in arcs.iter().enumerate() {
        let field = graph.node(arc);
        for &conjunct in field.conjuncts.iter().filter(|one| one.expr.is_datum()) {
            if !graph.timeline.is_own_answer(arc, conjunct) {
                given.push((conjunct, at));
            } else if field.label.is_regular() {
                answers.push((conjunct, at));
            }
        }
    }
    // Datum ids ascend in the order of the data's fields.
    given.sort_unstable_by_key(|(conjunct, at)| (conjunct.expr, *at));
    if let Some(sorter) = data.sorter {
        given = sorter.sorted(
            given
                .into_iter()
                .map(|(one, at)| ((one, at), sorter.step_of(arcs[at], one))),
        );
    }
    given.extend(answers);
    given
}

/// The indices of the sources, with those of a comprehension repeated for each iteration.
fn rounds(sources: &[OrderSource]) -> Vec<usize> {
    let mut out = Vec::new();
    let mut from = 0;
    while let Some(first) = sources.get(from) {
        let together = |source: &&OrderSource| {
            first.repeated_by.is_some() && source.repeated_by == first.repeated_by
        };
        let count = 1 + sources.iter().skip(from + 1).take_while(together).count();
        (0..first.times).for_each(|_| out.extend(from..from + count));
        from += count;
    }
    out
}

/// Groups sources that share a position, and adjacent operands of `&` in one file.
pub(super) fn groups(sources: &[OrderSource]) -> Vec<Vec<usize>> {
    let mut batches: Vec<Vec<usize>> = Vec::new();

    // First group the sources that have the same position.
    for at in rounds(sources) {
        let Some(source) = sources.get(at) else {
            continue;
        };
        let first = batches
            .last()
            .and_then(|batch| batch.first())
            .and_then(|first| sources.get(*first));
        match batches.last_mut() {
            Some(batch)
                if first.is_some_and(|first| first.position == source.position)
                    && !source.dynamic =>
            {
                batch.push(at)
            }
            _ => batches.push(vec![at]),
        }
    }

    // Then join adjacent groups in one file that have several members or an operand of `&`.
    let mut out: Vec<Vec<usize>> = Vec::new();
    let explicit = |batch: &[usize]| {
        batch.len() > 1
            || batch
                .iter()
                .any(|at| sources.get(*at).is_some_and(|source| source.explicit))
    };
    let file = |batch: &[usize]| {
        batch
            .first()
            .and_then(|at| sources.get(*at))
            .map(|source| source.file)
    };
    for batch in batches {
        match out.last_mut() {
            Some(last) if explicit(&batch) && explicit(last) && file(&batch) == file(last) => {
                last.extend(batch)
            }
            _ => out.push(batch),
        }
    }
    out
}
