//! The source position by which each struct literal of a node is sorted.

use pravo_diag::Span;

use super::iteration::LabelRanks;
use super::view::{ArcIndex, DynamicArcs, OrderView};
use super::{insertion, provenance};
use crate::graph::{Graph, InfoId, StructInfo, spans};
use crate::intern::Label;
use crate::program::{Declared, ExprId, NOWHERE, StructId};
use crate::{Map, Node, Set};

/// The declarations of a node's literals, sorted by value expression.
struct Declarations(Vec<Declaration>);

/// The value, rank and span of a declaration.
type Declaration = (ExprId, Rank, Span);

/// Whether a field is dynamic, the index of its literal, and its index there.
type Rank = (bool, usize, usize);

impl Declarations {
    fn new(mut declared: Vec<Declaration>) -> Self {
        declared.sort_by_key(|(value, ..)| *value);
        Self(declared)
    }

    /// The declarations with this value, in the order of the literals.
    fn of(&self, value: ExprId) -> &[Declaration] {
        let from = self.0.partition_point(|(other, ..)| *other < value);
        let rest = self.0.get(from..).unwrap_or_default();
        let count = rest
            .iter()
            .take_while(|(other, ..)| *other == value)
            .count();
        rest.get(..count).unwrap_or_default()
    }
}

/// The position of each literal: its last field that is present, or the reference that led to it. A
/// literal that embeds references takes the position of the last.
pub(super) fn of_literals(
    graph: &Graph,
    data: OrderView<'_>,
    arcs: &[Node],
    by_label: &ArcIndex,
    computed: &DynamicArcs,
) -> Vec<Span> {
    let mut positions = Vec::with_capacity(data.structs.len());
    let mut declared: Vec<Declaration> = Vec::new();
    let mut known: Set<StructId> = Set::default();

    // For each embedded or followed reference, the literals that take its position.
    let mut together: Map<ExprId, Vec<usize>> = Map::default();

    for (at, StructInfo { literal, .. }) in data.structs.iter().enumerate() {
        let structure = graph.code().struct_literal(*literal);
        positions.push(structure.map_or(NOWHERE, |structure| structure.span));
        // A literal that a comprehension repeats keeps its first position.
        if !known.insert(*literal) {
            continue;
        }
        for (number, one) in structure
            .map_or(&[][..], |structure| &structure.declarations)
            .iter()
            .enumerate()
        {
            match one {
                Declared::Field(field) => {
                    declared.push((field.slot.value, (false, at, number), field.span))
                }
                Declared::Dynamic { label, slot, .. } => declared.push((
                    slot.value,
                    (true, at, number),
                    spans::of_expr(graph, *label),
                )),
                Declared::Pattern { pattern, slot } => declared.push((
                    slot.value,
                    (false, at, number),
                    spans::of_expr(graph, *pattern),
                )),
                Declared::Embedding(value) => together.entry(*value).or_default().push(at),
                Declared::Comprehension(_) => {}
            }
        }
    }

    // Each field moves the literals that declare it, so the last field wins.
    let fields = Declarations::new(declared);
    let mut put = |at: usize, position: Span| {
        positions
            .iter_mut()
            .skip(at)
            .take(1)
            .for_each(|slot| *slot = position)
    };
    for (expr, reference) in field_conjuncts(graph, data, arcs, &fields, by_label, computed) {
        let declared = fields.of(expr);
        declared
            .iter()
            .for_each(|(_, (_, at, _), span)| put(*at, *span));
        let Some(reference) = reference.filter(|_| !declared.is_empty()) else {
            continue;
        };
        let with = together.entry(reference).or_default();
        for (_, (_, at, _), _) in declared {
            if !with.contains(at) {
                with.push(*at);
            }
        }
        let position = spans::of_expr(graph, reference);
        with.iter().for_each(|at| put(*at, position));
    }
    positions
}

/// The conjuncts of all declared fields, each with the first reference on the shortest path to it.
/// Fields are in order of declaration, or of [`insertion`] if some labels are computed. Within a
/// field, direct conjuncts come first.
fn field_conjuncts(
    graph: &Graph,
    data: OrderView<'_>,
    arcs: &[Node],
    fields: &Declarations,
    by_label: &ArcIndex,
    computed: &DynamicArcs,
) -> Vec<(ExprId, Option<ExprId>)> {
    let mut inserted = LabelRanks::default();
    if !computed.is_empty() {
        insertion::rank(graph, data, computed.clone(), &mut inserted);
    }

    // A row is a sort key, and the conjunct with its reference.
    let mut rows = Vec::new();
    let row = |label: Label,
               number: usize,
               first: Rank,
               expr: ExprId,
               (distance, reference): (usize, Option<ExprId>)| {
        let position = fields
            .of(expr)
            .first()
            .map(|(.., span)| (span.file.0, span.start));
        (
            (inserted.of(label), first, number, distance, position),
            (expr, reference),
        )
    };
    let path = |info: InfoId| provenance::path_to(graph, &data, info);

    for (number, arc) in arcs.iter().enumerate() {
        let conjuncts = data.conjuncts_of(graph, *arc);
        let arc = graph.node(*arc);
        let declared = conjuncts
            .iter()
            .filter_map(|conjunct| fields.of(conjunct.expr).first());
        let first = declared
            .map(|(_, rank, _)| *rank)
            .min()
            .unwrap_or((true, usize::MAX, 0));
        rows.extend(
            conjuncts
                .iter()
                .map(|conjunct| row(arc.label, number, first, conjunct.expr, path(conjunct.info))),
        );
    }

    // Optional and required fields without an arc count too.
    let mut absent = Vec::new();
    for (at, StructInfo { literal, info, .. }) in data.structs.iter().enumerate() {
        let Some(structure) = graph
            .code()
            .struct_literal(*literal)
            .filter(|structure| !structure.constraints.is_empty())
        else {
            continue;
        };
        let path = path(*info);
        for (label, number) in structure
            .constraints
            .iter()
            .filter(|(label, _)| by_label.get(*label).is_none())
        {
            if let Some(Declared::Field(field)) = structure.declarations.get(*number as usize) {
                absent.push((
                    *label,
                    (false, at, *number as usize),
                    field.slot.value,
                    path,
                ));
            }
        }
    }
    // The first literal that names a field ranks all its declarations.
    absent.sort_by_key(|(label, position, ..)| (*label, *position));
    for same in absent.chunk_by(|(one, ..), (other, ..)| one == other) {
        let first = same
            .first()
            .map_or((true, usize::MAX, 0), |(_, first, ..)| *first);
        rows.extend(
            same.iter()
                .map(|(label, _, value, path)| row(*label, usize::MAX, first, *value, *path)),
        );
    }

    rows.sort_by_key(|(key, _)| *key);
    let mut known: Set<ExprId> = Set::default();
    rows.into_iter()
        .map(|(_, joined)| joined)
        .filter(|(expr, _)| known.insert(*expr))
        .collect()
}
