//! The order in which a `for` clause visits the fields of a struct.

use super::insertion;
use super::view::{self, OrderView};
use crate::graph::{Graph, StructInfo};
use crate::intern::Label;
use crate::program::{ComprehensionId, Declared, Expr, ExprId, StructId, StructLiteral};
use crate::{Map, Node};

/// The rank of each label.
#[derive(Default)]
pub(super) struct LabelRanks(Map<Label, usize>);

impl LabelRanks {
    /// Gives a label the next rank, unless it has one.
    pub(super) fn add(&mut self, label: Label) {
        let next = self.0.len();
        self.0.entry(label).or_insert(next);
    }

    /// The rank of a label. A label without a rank comes last.
    pub(super) fn of(&self, label: Label) -> usize {
        self.0.get(&label).copied().unwrap_or(usize::MAX)
    }
}

/// The arcs in the order in which the literals mention them. Computed labels are placed by
/// [`insertion`].
pub(crate) fn arcs(graph: &Graph, node: Node) -> Vec<Node> {
    OrderView::with(graph, node, 0, |data| arcs_of(graph, data))
}

fn arcs_of(graph: &Graph, data: OrderView<'_>) -> Vec<Node> {
    let mut arcs = data.arcs.to_vec();
    let literals = || {
        data.structs
            .iter()
            .filter_map(|StructInfo { literal, .. }| graph.code().struct_literal(*literal))
    };
    if literals().any(|literal| literal.deferred || !literal.constraints.is_empty()) {
        let mut ranks = LabelRanks::default();
        let computed = view::dynamic_arcs(graph, &data);
        if computed.is_empty() {
            literals().for_each(|literal| rank_named(graph, literal, &mut ranks));
        } else {
            insertion::rank(graph, data, computed, &mut ranks);
        }
        arcs.sort_by_key(|arc| ranks.of(graph.node(*arc).label));
    }
    arcs
}

/// Ranks the fields that a literal names, including those in embedded literals and comprehensions.
pub(super) fn rank_named(graph: &Graph, literal: &StructLiteral, ranks: &mut LabelRanks) {
    let code = graph.code();

    // A stack of the literals that are being read, each with whether it is in a comprehension.
    let mut open = vec![(literal.declarations.iter(), false)];
    while let Some((declarations, in_comprehension)) = open.last_mut() {
        let (inner, in_comprehension) = match declarations.next() {
            Some(Declared::Field(field)) => {
                ranks.add(field.label);
                continue;
            }
            Some(Declared::Embedding(value)) => (
                literals_of(graph, *value, !*in_comprehension),
                *in_comprehension,
            ),
            Some(Declared::Comprehension(id)) => {
                let value = code
                    .comprehension(ComprehensionId(*id))
                    .map(|comprehension| comprehension.value);
                (
                    value.map_or_else(Vec::new, |value| literals_of(graph, value, false)),
                    true,
                )
            }
            Some(Declared::Dynamic { .. } | Declared::Pattern { .. }) => continue,
            None => {
                open.pop();
                continue;
            }
        };
        open.extend(
            inner
                .into_iter()
                .rev()
                .map(|literal| (literal.declarations.iter(), in_comprehension)),
        );
    }
}

/// The struct literal that `value` is. If `with_operands` is set and `value` is an `&`, the
/// literals among its operands.
fn literals_of(graph: &Graph, value: ExprId, with_operands: bool) -> Vec<&StructLiteral> {
    let code = graph.code();
    let literal = |value: ExprId| match code.expr(value) {
        Expr::Struct(literal) => code.struct_literal(StructId(literal)),
        _ => None,
    };
    match code.expr(value) {
        Expr::Unify(operands) if with_operands => {
            code.operand_ids(operands).filter_map(&literal).collect()
        }
        _ => literal(value).into_iter().collect(),
    }
}
