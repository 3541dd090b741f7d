//! Orders conditionals that test for each other's fields.

use super::errors;
use crate::graph::{ErrorCode, FrameId, Graph, InfoId, NO_NODE, Reason, Task};
use crate::hosting::Tracer;
use crate::intern::Label;
use crate::program::{ComprehensionId, Expr, ExprId, LoweredClause, Operator};
use crate::schedule::{SEARCH_DEPTH, declarations};
use crate::{Map, Node, Set};

/// Moves a conditional that tests for a field behind those that may add it. Conditionals that test
/// for each other's fields are a cycle.
pub(crate) fn order(graph: &mut Graph, tracer: &Tracer, node: Node) {
    let asked = |task: &Task| match task {
        Task::Comprehension { id, env, .. } => {
            Some((*task, *id, tested_paths(graph, node, *id, *env)))
        }
        _ => None,
    };
    let tasks = graph.state(node).into_iter().flat_map(|state| &state.tasks);
    let conditionals: Vec<_> = tasks
        .filter_map(asked)
        .filter(|(.., paths)| !paths.is_empty())
        .collect();
    let position: Map<(ComprehensionId, FrameId, InfoId), usize> = conditionals
        .iter()
        .filter_map(|(task, ..)| key_of(task))
        .zip(0..)
        .collect();
    let adders_of = |path: &Vec<Label>| -> Vec<usize> {
        let named = |(id, ..): &(ComprehensionId, FrameId, InfoId)| {
            declarations::comprehension_names(graph.program(), *id, path, SEARCH_DEPTH)
        };
        graph
            .tasks_near(node, path)
            .filter_map(key_of)
            .filter(named)
            .filter_map(|key| position.get(&key).copied())
            .collect()
    };
    let adders = conditionals.iter().enumerate().map(|(one, (.., paths))| {
        paths
            .iter()
            .flat_map(adders_of)
            .filter(|other| *other != one)
            .collect()
    });
    let adders: Vec<Vec<usize>> = adders.collect();
    let mut later = Vec::new();
    for (index, (task, id, paths)) in conditionals.into_iter().enumerate() {
        let earlier = reachable(&adders, index);
        if earlier.is_empty() {
            continue;
        }
        graph.remove_task(node, task, 0);
        if earlier.contains(&index) {
            let spans = graph
                .code()
                .comprehension(id)
                .map_or_else(Vec::new, |comprehension| vec![comprehension.span]);
            let label = paths
                .first()
                .and_then(|path| path.last())
                .copied()
                .unwrap_or(Label::NONE);
            let bottom = errors::create(
                graph,
                tracer,
                ErrorCode::Cycle,
                node,
                Reason::MayChange(label, NO_NODE),
                spans,
            );
            graph.fail(node, bottom);
        } else {
            later.push((earlier.len(), task));
        }
    }
    later.sort_by_key(|(earlier, _)| *earlier);
    later
        .into_iter()
        .for_each(|(_, task)| graph.push_task(node, task));
}

/// What identifies a comprehension among the tasks of a node.
fn key_of(task: &Task) -> Option<(ComprehensionId, FrameId, InfoId)> {
    if let Task::Comprehension { id, env, info } = *task {
        Some((id, env, info))
    } else {
        None
    }
}

/// The paths below a node that a conditional compares with bottom.
fn tested_paths(graph: &Graph, node: Node, id: ComprehensionId, env: FrameId) -> Vec<Vec<Label>> {
    let clauses = graph
        .code()
        .comprehension(id)
        .map_or(&[][..], |comprehension| &comprehension.clauses);
    let conditions = clauses.iter().map_while(|clause| match clause {
        LoweredClause::If(condition) => Some(*condition),
        _ => None,
    });
    let is_bottom = |operand: ExprId| matches!(graph.code().expr(operand), Expr::Bottom);
    let operand = |condition| match graph.code().expr(condition) {
        Expr::Binary {
            operator: Operator::Equal | Operator::NotEqual,
            left,
            right,
        } if is_bottom(right) => Some(left),
        Expr::Binary {
            operator: Operator::Equal | Operator::NotEqual,
            left,
            right,
        } if is_bottom(left) => Some(right),
        _ => None,
    };
    conditions
        .filter_map(operand)
        .filter_map(|operand| own_path(graph, node, operand, env))
        .collect()
}

/// The path below a node that a reference names.
fn own_path(graph: &Graph, node: Node, reference: ExprId, env: FrameId) -> Option<Vec<Label>> {
    match graph.code().expr(reference) {
        Expr::Field { up, label } => {
            (graph.deref(graph.frame(graph.frame_up(env, up)).node) == node).then(|| vec![label])
        }
        Expr::Select { base, label } => {
            let mut path = own_path(graph, node, base, env)?;
            path.push(label);
            Some(path)
        }
        _ => None,
    }
}

/// The vertices that one or more edges lead to from `start`.
fn reachable(edges: &[Vec<usize>], start: usize) -> Set<usize> {
    let (mut reached, mut open) = (Set::default(), vec![start]);
    while let Some(at) = open.pop() {
        open.extend(edges[at].iter().filter(|next| reached.insert(**next)));
    }
    reached
}
