//! Orders conditionals that test for each other's fields.

use super::errors;
use crate::graph::{ErrorCode, FrameId, Graph, InfoId, NO_NODE, Reason, Task};
use crate::hosting::Tracer;
use crate::intern::Label;
use crate::program::{ComprehensionId, Expr, ExprId, LoweredClause, Operator};
use crate::schedule::{SEARCH_DEPTH, declarations};
use crate::{Map, Node, Set};

/// What identifies a comprehension among the tasks of a node.
type Key = (ComprehensionId, FrameId, InfoId);

/// Conditionals that add each other's fields, but apply only if those exist. They have one smallest
/// solution, which is found by running those that hold before the others.
#[derive(Default)]
pub(crate) struct Rings(Map<(Node, Key), usize>);

impl Rings {
    /// The remaining members of the ring of the task at `index`, if it is in one. They are adjacent.
    pub(crate) fn around(&self, graph: &Graph, node: Node, index: usize) -> Option<Vec<Task>> {
        let ring_of = |task: &Task| self.0.get(&(node, key_of(task)?));
        let (before, rest) = graph.state(node)?.tasks.split_at_checked(index)?;
        let ring = ring_of(rest.first()?)?;
        let is_member = |task: &&Task| ring_of(task) == Some(ring);
        let before = before.iter().rev().take_while(is_member);
        Some(
            rest.iter()
                .take_while(is_member)
                .chain(before)
                .copied()
                .collect(),
        )
    }
}

/// Moves a conditional that tests for a field behind those that may add it. Conditionals that test
/// for each other's fields are a cycle, unless they form one of the [`Rings`].
pub(crate) fn order(graph: &mut Graph, tracer: &Tracer, rings: &mut Rings, node: Node) {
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
    let position: Map<Key, usize> = conditionals
        .iter()
        .filter_map(|(task, ..)| key_of(task))
        .zip(0..)
        .collect();
    let adders_of = |path: &Vec<Label>| adders(graph, node, path, &position);
    let adders = conditionals.iter().enumerate().map(|(one, (.., paths))| {
        paths
            .iter()
            .flat_map(adders_of)
            .filter(|other| *other != one)
            .collect()
    });
    let adders: Vec<Vec<usize>> = adders.collect();
    let mut readers = vec![Vec::new(); adders.len()];
    for (reader, own) in adders.iter().enumerate() {
        own.iter().for_each(|adder| readers[*adder].push(reader));
    }
    let mut later = Vec::new();
    for (index, (task, id, paths)) in conditionals.into_iter().enumerate() {
        let earlier = reachable(&adders, index);
        if earlier.is_empty() {
            continue;
        }
        graph.remove_task(node, task, 0);
        let is_cyclic = earlier.contains(&index);
        if is_cyclic && applies_if_absent(graph, id) {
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
        } else if is_cyclic {
            let members = &earlier & &reachable(&readers, index);
            let first = members.into_iter().min().unwrap_or(index);
            rings
                .0
                .extend(key_of(&task).map(|key| ((node, key), first)));
            // It does not come after itself.
            later.push(((earlier.len() - 1, first), task));
        } else {
            later.push(((earlier.len(), index), task));
        }
    }
    later.sort_by_key(|(earlier, _)| *earlier);
    later
        .into_iter()
        .for_each(|(_, task)| graph.push_task(node, task));
}

/// Whether a comprehension can add something because a field is missing.
fn applies_if_absent(graph: &Graph, id: ComprehensionId) -> bool {
    let code = graph.code();
    let tests_absence = |clause: &LoweredClause| matches!(clause, LoweredClause::If(condition) if matches!(bottom_test(graph, *condition), Some((Operator::Equal, _))));
    code.comprehension(id).is_some_and(|comprehension| {
        comprehension.fallback.is_some() || comprehension.clauses.iter().any(tests_absence)
    })
}

/// The positions of the waiting comprehensions that name a path.
pub(super) fn adders(
    graph: &Graph,
    node: Node,
    path: &[Label],
    positions: &Map<Key, usize>,
) -> Vec<usize> {
    let named = |(id, ..): &Key| {
        declarations::comprehension_names(graph.program(), *id, path, SEARCH_DEPTH)
    };
    graph
        .tasks_near(node, path)
        .filter_map(key_of)
        .filter(named)
        .filter_map(|key| positions.get(&key).copied())
        .collect()
}

pub(super) fn key_of(task: &Task) -> Option<Key> {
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
    conditions
        .filter_map(|condition| bottom_test(graph, condition))
        .filter_map(|(_, operand)| own_path(graph, node, operand, env))
        .collect()
}

/// The operator and the other operand of a comparison with bottom.
fn bottom_test(graph: &Graph, condition: ExprId) -> Option<(Operator, ExprId)> {
    let code = graph.code();
    let Expr::Binary {
        operator: operator @ (Operator::Equal | Operator::NotEqual),
        left,
        right,
    } = code.expr(condition)
    else {
        return None;
    };
    match (code.expr(left), code.expr(right)) {
        (_, Expr::Bottom) => Some((operator, left)),
        (Expr::Bottom, _) => Some((operator, right)),
        _ => None,
    }
}

/// The path below a node that a reference names.
pub(super) fn own_path(
    graph: &Graph,
    node: Node,
    reference: ExprId,
    env: FrameId,
) -> Option<Vec<Label>> {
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
