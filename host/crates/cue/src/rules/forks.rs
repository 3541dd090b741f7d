//! Forks: copies of a node, each with one branch of a disjunction chosen.

use thin_vec::ThinVec;

use super::branches::Branch;
use crate::Node;
use crate::graph::timeline::TimelineSubject;
use crate::graph::{
    ChosenBranch, Conjunct, Datum, DefaultMode, Flags, Forks, FrameId, Graph, versions,
};
use crate::limits::Budget;
use crate::program::ExprId;

/// The branch that a fork has chosen for the disjunction `conjunct`, with its default mode.
pub(crate) fn choice(
    graph: &Graph,
    node: Node,
    conjunct: Conjunct,
) -> Option<(ExprId, DefaultMode)> {
    let of = (conjunct.expr, conjunct.env);
    let choice = graph
        .state(node)?
        .choices
        .iter()
        .find(|choice| same_disjunction(graph, (choice.expr, choice.env), of))?;

    // Each fork repeats a call of `or` and gets new ids for its branches, so those are matched by
    // position.
    let branch = match (
        or_branches(graph, choice.expr),
        or_branches(graph, conjunct.expr),
    ) {
        (Some((_, old)), Some((_, new))) if choice.expr != conjunct.expr => new
            .get(old.iter().position(|branch| *branch == choice.branch)?)
            .copied()?,
        _ => choice.branch,
    };
    Some((branch, choice.mode))
}

/// Whether two disjunctions are the same one, met in two forks of a node.
pub(super) fn same_disjunction(graph: &Graph, a: (ExprId, FrameId), b: (ExprId, FrameId)) -> bool {
    same_source(graph, a.0, b.0) && versions::same_frame(graph, a.1, b.1)
}

/// Whether two expressions are one disjunction, which a call may have made again.
pub(super) fn same_source(graph: &Graph, a: ExprId, b: ExprId) -> bool {
    a == b
        || matches!((or_branches(graph, a), or_branches(graph, b)), (Some((x, _)), Some((y, _))) if x == y)
}

/// The call of `or` that made a disjunction, and its branches.
fn or_branches(graph: &Graph, expr: ExprId) -> Option<(ExprId, &[ExprId])> {
    if !expr.is_datum() {
        return None;
    }
    match graph.datum_of(expr) {
        Some(Datum::Or(call, branches)) => Some((*call, branches)),
        _ => None,
    }
}

/// Creates a fork of a node for each of the `branches`. A fork starts with the conjuncts and the
/// earlier choices of the node.
pub(crate) fn create(
    graph: &mut Graph,
    budget: &mut Budget,
    node: Node,
    disjunction: Conjunct,
    branches: &[Branch],
) {
    let data = graph.node(node);
    let parent = data.parent;
    let label = data.label;
    let presence = data.presence;
    let conjuncts = data.conjuncts.clone();
    let keep = data.flags
        & (Flags::TEMPLATE
            | Flags::FORCE_SEALED
            | Flags::REFERENCE
            | Flags::INLINE
            | Flags::UNROOTED
            | Flags::BINDING);
    let (choices, canonical) = graph.state(node).map_or((ThinVec::new(), node), |state| {
        (state.choices.clone(), state.canonical.unwrap_or(node))
    });

    let mut live = Vec::new();
    for branch in branches {
        budget.count_branch();
        let fork = graph.new_node(parent, label, presence);
        graph.node_mut(fork).flags = keep | Flags::FORKED;
        graph.node_mut(fork).conjuncts.clone_from(&conjuncts);

        let mut own = choices.clone();
        own.push(ChosenBranch {
            expr: disjunction.expr,
            env: disjunction.env,
            branch: branch.expr,
            mode: branch.mode,
        });
        graph.state_mut(fork).choices = own;
        versions::set_canonical(graph, fork, canonical);
        graph.timeline.note(fork, TimelineSubject::Fork);
        live.push(fork);
    }

    graph.state_mut(node).forks = Some(Box::new(Forks {
        disjunction: (disjunction.expr, disjunction.env),
        live,
    }));
}
