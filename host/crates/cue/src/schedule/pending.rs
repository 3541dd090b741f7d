//! What the unfinished tasks of a node may still add.
//!
//! A waiting comprehension affects only the fields that its body declares. Readers of other fields
//! need not wait, and a field that no task declares is absent for good. Reading a declared field
//! anyway, because reader and task wait for each other, is a cycle.

use super::declarations::{self, SEARCH_DEPTH};
use super::reach;
use crate::graph::{BottomId, ErrorCode, Flags, Graph, NO_NODE, Reason, StructInfo, Task, Wait};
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

/// Whether an unfinished task of a node may add a conjunct at a path below it.
pub(super) fn may_affect(graph: &Graph, node: Node, path: &[Label]) -> bool {
    graph.tasks_near(node, path).any(|task| {
        if graph.finality.is_required {
            reach::of_task(graph, *task, path).is_some()
        } else {
            task_affects(graph, *task, path)
        }
    })
}

fn task_affects(graph: &Graph, task: Task, path: &[Label]) -> bool {
    match task {
        Task::Comprehension { id, .. } => {
            declarations::comprehension_touches(graph.program(), id, path, SEARCH_DEPTH)
        }
        Task::Conjunct(conjunct) => !declarations::is_scalar(graph.code().expr(conjunct.expr)),
        Task::List(_) => path.first().is_none_or(|label| label.is_index()),
        Task::Dynamic { .. } | Task::Pattern { .. } => true,
    }
}

/// Whether a task may yield something other than a scalar.
pub(crate) fn may_add_fields(graph: &Graph, task: Task) -> bool {
    task_affects(graph, task, &[])
}

/// Whether a task may add a conjunct to a field. Computed labels and patterns only reach regular
/// fields.
pub(crate) fn may_declare(graph: &Graph, task: Task, label: Label) -> bool {
    match task {
        Task::Comprehension { id, .. } if !label.is_regular() => {
            declarations::comprehension_names(graph.program(), id, &[label], SEARCH_DEPTH)
        }
        Task::Dynamic { .. } | Task::Pattern { .. } => label.is_regular(),
        _ => task_affects(graph, task, &[label]),
    }
}

/// Whether a task is a comprehension that declares the field at a path by name.
pub(super) fn names(graph: &Graph, task: Task, path: &[Label]) -> bool {
    matches!(task, Task::Comprehension { id, .. } if declarations::comprehension_names(graph.program(), id, path, SEARCH_DEPTH))
        && can_reach(graph, task, path)
}

/// Rules out the tasks that a field did not have to wait for.
fn can_reach(graph: &Graph, task: Task, path: &[Label]) -> bool {
    !graph.finality.is_required || reach::of_task(graph, task, path).is_some()
}

/// Whether a waiting task may still add this field, and the error for reading it early: a cycle if
/// a conditional names it, otherwise incomplete.
pub(crate) fn may_gain(graph: &Graph, node: Node, label: Label) -> Option<ErrorCode> {
    let mut path = vec![label];
    let mut at = node;
    let mut found = None;
    loop {
        let data = graph.node(at);
        for task in graph
            .tasks_near(at, &path)
            .filter(|task| can_reach(graph, **task, &path))
        {
            match task {
                Task::Comprehension { id, .. }
                    if declarations::comprehension_names(
                        graph.program(),
                        *id,
                        &path,
                        SEARCH_DEPTH,
                    ) =>
                {
                    return Some(ErrorCode::Cycle);
                }
                Task::Comprehension { id, .. }
                    if declarations::comprehension_touches(
                        graph.program(),
                        *id,
                        &path,
                        SEARCH_DEPTH,
                    ) =>
                {
                    found = Some(ErrorCode::Incomplete)
                }
                Task::Conjunct(conjunct)
                    if at == node && !declarations::is_scalar(graph.code().expr(conjunct.expr)) =>
                {
                    found = Some(ErrorCode::Incomplete)
                }
                _ => {}
            }
        }
        if data.parent == NO_NODE || data.flags.contains(Flags::INLINE) || graph.is_released(at) {
            return found;
        }
        path.insert(0, data.label);
        at = data.parent;
    }
}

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
            .any(|wait| matches!(wait, Wait::Settled(other) if graph.deref(*other) == node))
    })
}

/// Whether some task waits for a part of the node itself.
pub(crate) fn waits_below(graph: &Graph, node: Node) -> bool {
    graph.state(node).is_some_and(|state| {
        state.waits.iter().any(|wait| match wait {
            Wait::Settled(other) | Wait::Sealed(other) => graph.is_at_or_below(*other, node),
            Wait::Answer(_) => false,
        })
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
