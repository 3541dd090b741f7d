//! What the unfinished tasks of a node may still add.
//!
//! A waiting comprehension affects only the fields that its body declares. Readers of other fields
//! need not wait, and a field that no task declares is absent for good. Reading a declared field
//! anyway, because reader and task wait for each other, is a cycle.

use super::declarations::{self, SEARCH_DEPTH};
use super::reach;
use super::sealing::{self, Work};
use crate::graph::{BottomId, ErrorCode, Flags, Graph, Reason, StructInfo, Task, Wait};
use crate::intern::Label;
use crate::program::Operator;
use crate::{Kinds, Node};

/// Whether an error is that of a field that may still be added.
pub(crate) fn may_change(graph: &Graph, bottom: BottomId) -> bool {
    graph
        .bottom_data(bottom)
        .is_some_and(|data| match &data.reason {
            Reason::MayChange(..) => true,
            Reason::Disjunction(parts) => parts.iter().any(|part| may_change(graph, *part)),
            _ => false,
        })
}

/// Whether a comparison with bottom may assume that a field stays absent, which is verified when
/// evaluation ends. The error must have arisen at `at`. If a waiting conditional declares the
/// field, only `!= _|_` may assume so.
pub(crate) fn may_assume_absent(
    graph: &Graph,
    bottom: BottomId,
    operator: Operator,
    at: Node,
) -> bool {
    graph
        .bottom_data(bottom)
        .filter(|data| data.node == at)
        .is_some_and(|data| match (data.code, &data.reason) {
            (ErrorCode::Incomplete, Reason::MayChange(_, within)) => graph.has_structure(*within),
            (code, _) => code == ErrorCode::Cycle && operator == Operator::NotEqual,
        })
}

/// The node itself, or the field in whose expression it is an operand or a `let`.
pub(crate) fn field_around(graph: &Graph, node: Node) -> Node {
    let mut at = node;
    while graph.has(at, Flags::BINDING) {
        at = graph.node(at).parent;
    }
    graph.deref(at)
}

/// Whether a conditional or computed label of a node may allow a field, for some values of its
/// siblings.
pub(crate) fn may_allow(graph: &Graph, node: Node, label: Label) -> bool {
    graph
        .node(node)
        .structs
        .iter()
        .any(|StructInfo { literal, .. }| {
            declarations::deferred_allows(graph.program(), *literal, label, SEARCH_DEPTH)
        })
}

/// Whether a task may yield something other than a scalar.
pub(crate) fn may_add_fields(graph: &Graph, task: Task) -> bool {
    !matches!(task, Task::Conjunct(conjunct) if declarations::is_scalar(graph.code().expr(conjunct.expr)))
}

/// Whether a task may add a conjunct to a field. Computed labels and patterns only reach regular
/// fields.
pub(crate) fn may_declare(graph: &Graph, task: Task, label: Label) -> bool {
    match task {
        Task::Comprehension { id, .. } if !label.is_regular() => {
            declarations::comprehension_names(graph.program(), id, &[label], SEARCH_DEPTH)
        }
        Task::Dynamic { .. } | Task::Pattern { .. } => label.is_regular(),
        _ => reach::of_task(graph, task, &[label]),
    }
}

/// If a waiting task may still add the field `label` to a node, returns the code of the error for
/// reading the field early: a cycle if a comprehension names it, and otherwise incomplete.
pub(crate) fn may_gain(graph: &Graph, node: Node, label: Label) -> Option<ErrorCode> {
    let mut found = None;
    let is_named = sealing::any_blocker(graph, Wait::Field(node, label), |blocker| {
        match blocker.work {
            Work::Task(Task::Comprehension { id, .. }) => {
                found = Some(ErrorCode::Incomplete);
                return declarations::comprehension_names(
                    graph.program(),
                    id,
                    &blocker.path,
                    SEARCH_DEPTH,
                );
            }
            Work::Task(Task::Conjunct(_)) if blocker.holder == node => {
                found = Some(ErrorCode::Incomplete)
            }
            _ => {}
        }
        false
    });
    is_named.then_some(ErrorCode::Cycle).or(found)
}

/// Whether a node has conjuncts or tasks left to process.
pub(crate) fn is_unfinished(graph: &Graph, node: Node) -> bool {
    let data = graph.node(node);
    (data.processed as usize) < data.conjuncts.len()
        || data.state.as_ref().is_some_and(|state| {
            !state.tasks.is_empty()
                || (!state.cyclic.is_empty() && data.flags.contains(Flags::ACYCLIC_VALUE))
        })
}

/// Whether some task waits for the value of the node itself.
pub(crate) fn waits_for_itself(graph: &Graph, node: Node) -> bool {
    graph.state(node).is_some_and(|state| {
        state
            .waits
            .iter()
            .any(|wait| matches!(wait, Wait::Settled(other) | Wait::Field(other, _) if graph.deref(*other) == node))
    })
}

/// Whether some task waits for a part of the node itself.
pub(crate) fn waits_below(graph: &Graph, node: Node) -> bool {
    graph.state(node).is_some_and(|state| {
        let mut awaited = state.waits.iter().filter_map(|wait| wait.node());
        awaited.any(|other| graph.is_at_or_below(other, node))
    })
}

/// Whether a node that is read during its own evaluation has no kind, bound or structure yet, or an
/// undecided disjunction.
pub(crate) fn is_undetermined(graph: &Graph, node: Node) -> bool {
    let data = graph.node(node);
    let Some(state) = data.state.as_deref() else {
        return false;
    };
    if graph.has_structure(node) {
        return false;
    }
    let undecided = !state.disjunctions.is_empty() || state.forks.is_some();
    undecided || (!state.tasks.is_empty() && data.kinds == Kinds::TOP && state.bounds.is_empty())
}
