//! Through which references a conjunct reached a node, and whether it is an operand of `&`.

use super::view::OrderView;
use crate::Node;
use crate::graph::{
    ChosenBranch, FollowedReference, Graph, InfoId, NodeData, ReferenceId, StructInfo,
};
use crate::program::{Declared, Expr, ExprId, StructId};

/// The struct literals and the other expressions that are operands of `&`, each list sorted.
#[derive(Default)]
pub(super) struct ConjunctionOperands {
    literals: Vec<StructId>,
    references: Vec<ExprId>,
}

impl ConjunctionOperands {
    pub(super) fn has_literal(&self, literal: StructId) -> bool {
        self.literals.binary_search(&literal).is_ok()
    }

    pub(super) fn has_reference(&self, reference: ExprId) -> bool {
        self.references.binary_search(&reference).is_ok()
    }
}

/// The number of references that led to a conjunct, and the first of them. The node's own reference
/// is preferred to that of a pattern or `...T` with the same target.
pub(super) fn path_to(
    graph: &Graph,
    data: &OrderView<'_>,
    info: InfoId,
) -> (usize, Option<ExprId>) {
    let (count, first) = reference_path(graph, graph.info(info).references, data.followed);
    let is_general = |expr: &ExprId| graph.code().general.contains(expr);
    let origins = data.state.as_ref().map_or(&[][..], |state| &state.origins);
    let general = first.filter(is_general).and_then(|first| {
        origins
            .iter()
            .find(|FollowedReference { expr, .. }| *expr == first)
    });
    let Some(FollowedReference { target, .. }) = general else {
        return (count, first);
    };
    let mut others = origins.iter().filter(
        |FollowedReference {
             target: other,
             expr,
             ..
         }| target == other && !is_general(expr),
    );
    let own = others.find(|FollowedReference { expr, .. }| has_own(graph, data, *expr));
    (
        count,
        own.map(|FollowedReference { expr, .. }| *expr).or(first),
    )
}

/// Whether a reference is written in the node itself.
fn has_own(graph: &Graph, data: &OrderView<'_>, reference: ExprId) -> bool {
    let embeds = |StructInfo { literal, info, .. }: &StructInfo| {
        let structure = graph
            .code()
            .struct_literal(*literal)
            .filter(|structure| structure.embeds);
        let mut declarations = structure
            .map_or(&[][..], |structure| &structure.declarations)
            .iter();
        declarations
            .any(|declared| matches!(declared, Declared::Embedding(expr) if *expr == reference))
            && reference_path(graph, graph.info(*info).references, data.followed).0 == 0
    };
    data.conjuncts
        .iter()
        .any(|conjunct| conjunct.expr == reference)
        || operands_of(graph, data).has_reference(reference)
        || data.structs.iter().any(embeds)
}

/// The length and first reference of a path, without its first `skipped` references.
pub(super) fn reference_path(
    graph: &Graph,
    references: ReferenceId,
    skipped: usize,
) -> (usize, Option<ExprId>) {
    // Every step goes to an older entry of the table.
    let next = |at: &ReferenceId| {
        graph
            .reference(*at)
            .map(|reference| reference.next)
            .filter(|next| *next != ReferenceId::NONE && next < at)
    };
    let steps =
        || std::iter::successors(Some(references).filter(|at| *at != ReferenceId::NONE), next);
    let (count, last) = steps().fold((0_usize, None), |(count, _), at| (count + 1, Some(at)));
    let count = count.saturating_sub(skipped);
    let first = if skipped == 0 {
        last
    } else {
        count.checked_sub(1).and_then(|last| steps().nth(last))
    };
    (
        count,
        first
            .and_then(|at| graph.reference(at))
            .map(|reference| reference.expr),
    )
}

/// The branches that a fork chose, if it is one of several remaining disjuncts.
pub(super) fn chosen_branches<'n>(graph: &Graph, data: &'n NodeData) -> &'n [ChosenBranch] {
    let Some(state) = data.state.as_deref() else {
        return &[];
    };
    let is_one_of_several = |canonical: Node| {
        graph
            .state(canonical)
            .is_some_and(|state| !state.disjuncts.is_empty())
    };
    if state.canonical.is_some_and(is_one_of_several) {
        &state.choices
    } else {
        &[]
    }
}

/// Whether a node is a disjunct of a disjunction without a default.
pub(super) fn is_ambiguous_disjunct(graph: &Graph, data: &NodeData) -> bool {
    !chosen_branches(graph, data).is_empty()
        && data
            .state
            .as_ref()
            .and_then(|state| state.canonical)
            .is_some_and(|canonical| graph.is_undecided(canonical))
}

/// The operands of `&` among a node's own conjuncts and what is embedded in its literals.
pub(super) fn operands_of(graph: &Graph, data: &NodeData) -> ConjunctionOperands {
    if is_ambiguous_disjunct(graph, data) {
        return ConjunctionOperands::default();
    }

    let mut open: Vec<ExprId> = data
        .conjuncts
        .iter()
        .map(|conjunct| conjunct.expr)
        .filter(|expr| expr.is_expression())
        .collect();
    for StructInfo { literal, .. } in &data.structs {
        let structure = graph
            .code()
            .struct_literal(*literal)
            .filter(|structure| structure.embeds);
        for declared in structure.map_or(&[][..], |structure| &structure.declarations) {
            if let Declared::Embedding(expr) = declared {
                open.push(*expr);
            }
        }
    }

    // Take each `&` apart. A disjunction stands for the branch that was chosen.
    let choice = chosen_branches(graph, data);
    let mut out = ConjunctionOperands::default();
    while let Some(expr) = open.pop() {
        let Expr::Unify(operands) = graph.code().expr(expr) else {
            continue;
        };
        for operand in graph.code().operand_ids(operands) {
            let operand = choice
                .iter()
                .find(|choice| choice.expr == operand)
                .map_or(operand, |choice| choice.branch);
            match graph.code().expr(operand) {
                Expr::Struct(literal) => out.literals.push(StructId(literal)),
                Expr::Unify(_) => open.push(operand),
                _ => out.references.push(operand),
            }
        }
    }

    out.literals.sort_unstable();
    out.references.sort_unstable();
    out
}
