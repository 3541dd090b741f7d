//! Sorts the comprehensions of a struct that wait for each other.
//!
//! Tasks are tried in passes. If each reads what a later one adds, a pass finishes only one. Sorted
//! by the pass in which they would finish, they finish in the same order, but all in one.

use crate::graph::{FrameId, Graph, InfoId, Task, TaskCode, Wait, spans};
use crate::hosting::{QuestionSet, Tracer};
use crate::intern::Label;
use crate::program::{ComprehensionId, Expr, ExprId, LoweredClause};
use crate::schedule::{SEARCH_DEPTH, declarations};
use crate::{Map, Node, Set};

/// What identifies a comprehension among the tasks of a node.
type ComprehensionKey = (ComprehensionId, FrameId, InfoId);

/// Sorts the tasks of a node. Those in or behind a cycle come last, in their present order.
pub(crate) fn sort(graph: &mut Graph, node: Node) {
    let tasks: Vec<_> = graph.tasks_near(node, &[]).copied().collect();
    let ranks = passes(graph, node, &tasks);
    reorder(graph, node, tasks, ranks);
}

/// Sorts the tasks when a cycle is broken, by what they wait for: a plain value, a computed one, a
/// field that is missing from a struct that a comprehension adds to, and one that is missing from
/// their own. The released order of fields depends on this.
pub(crate) fn sort_by_input(graph: &mut Graph, node: Node) {
    let rank = |task: &Task| match graph.finality.wait_of(node, *task) {
        Some(Wait::Field(whole, _)) if whole == node => 3,
        Some(Wait::Field(whole, _)) if graph.is_at_or_below(whole, node) => {
            let path = graph.labels_below(node, whole);
            let mut all = graph.tasks_near(node, &path).filter_map(key_of);
            let is_added_to = all.any(|(id, ..)| {
                declarations::comprehension_names(graph.program(), id, &path, SEARCH_DEPTH)
            });
            if is_added_to { 2 } else { 0 }
        }
        Some(Wait::Settled(input)) if graph.tasks_near(input, &[]).next().is_some() => 1,
        _ => 0,
    };
    let tasks: Vec<_> = graph.tasks_near(node, &[]).copied().collect();
    let ranks = tasks.iter().map(rank).collect();
    reorder(graph, node, tasks, ranks);
}

/// Comprehensions under conditions on different answers become tasks as those arrive. This puts the
/// ones in a cycle into the order in which they are written. All other tasks keep their places.
pub(crate) fn sort_guarded(graph: &mut Graph, tracer: &Tracer, node: Node, cycle: &Set<TaskCode>) {
    let tasks: Vec<_> = graph.tasks_near(node, &[]).copied().collect();

    // The guards of a task are the answers that the conditions around it depend on.
    let guard = |at: &usize| {
        tracer
            .traces
            .get(graph.info(tasks[*at].info()).trace)
            .guards
    };
    let places: Vec<_> = (0..tasks.len())
        .filter(|at| {
            key_of(&tasks[*at]).is_some()
                && guard(at) != QuestionSet::default()
                && cycle.contains(&tasks[*at].code())
        })
        .collect();
    if places.iter().all(|at| guard(at) == guard(&places[0])) {
        return;
    }

    // The guarded tasks swap places among themselves.
    let mut sorted = places.clone();
    let mut ranks: Vec<usize> = (0..tasks.len()).collect();
    sorted.sort_by_key(|at| spans::of_task(graph, tasks[*at].code()));
    for (old, new) in sorted.into_iter().zip(places) {
        ranks[old] = new;
    }
    reorder(graph, node, tasks, ranks);
}

/// If a cycle has a task that waits for a missing field of a nested struct, adds all other such
/// tasks to the cycle, so that they keep their order.
pub(crate) fn join_tests(graph: &Graph, node: Node, cycle: &mut Set<TaskCode>) {
    let is_test = |task: &&Task| matches!(graph.finality.wait_of(node, **task), Some(Wait::Field(whole, _)) if whole != node);
    let tests: Vec<_> = graph
        .tasks_near(node, &[])
        .filter(is_test)
        .map(|task| task.code())
        .collect();
    if tests.iter().any(|test| cycle.contains(test)) {
        cycle.extend(tests);
    }
}

/// Puts the tasks of a node into the order of their `ranks`. Tasks of equal rank keep their order.
fn reorder(graph: &mut Graph, node: Node, tasks: Vec<Task>, ranks: Vec<usize>) {
    if ranks.is_sorted() {
        return;
    }
    for task in &tasks {
        graph.remove_task(node, *task, 0);
    }
    let mut sorted: Vec<_> = ranks.into_iter().zip(tasks).collect();
    sorted.sort_by_key(|(rank, _)| *rank);
    for (_, task) in sorted {
        graph.push_task(node, task);
    }
}

/// The first pass in which each task can finish, or `usize::MAX` for a task in or behind a cycle.
fn passes(graph: &Graph, node: Node, tasks: &[Task]) -> Vec<usize> {
    let positions: Map<_, usize> = tasks
        .iter()
        .enumerate()
        .filter_map(|(at, task)| Some((key_of(task)?, at)))
        .collect();

    // Link each task to the tasks that read what it adds.
    let mut readers: Vec<Vec<usize>> = vec![Vec::new(); tasks.len()];
    let mut awaited = vec![0_usize; tasks.len()];
    for (reader, task) in tasks.iter().enumerate() {
        for path in read_paths(graph, node, *task) {
            // The last adder alone keeps the edges linear. Any other costs at most further passes.
            let all = adders(graph, node, &path, &positions).into_iter();
            if let Some(adder) = all.filter(|adder| *adder != reader).max() {
                readers[adder].push(reader);
                awaited[reader] += 1;
            }
        }
    }

    // Visit the tasks in topological order. A reader that stands before its adder needs one more
    // pass.
    let mut earliest = vec![0_usize; tasks.len()];
    let mut passes = vec![usize::MAX; tasks.len()];
    let mut ready: Vec<usize> = (0..tasks.len()).filter(|at| awaited[*at] == 0).collect();
    while let Some(adder) = ready.pop() {
        passes[adder] = earliest[adder];
        for &reader in &readers[adder] {
            let pass = if reader < adder {
                passes[adder] + 1
            } else {
                passes[adder]
            };
            earliest[reader] = earliest[reader].max(pass);
            awaited[reader] -= 1;
            if awaited[reader] == 0 {
                ready.push(reader);
            }
        }
    }
    passes
}

/// The paths below a node that the clauses of a comprehension read, up to the first that binds a
/// name.
fn read_paths(graph: &Graph, node: Node, task: Task) -> Vec<Vec<Label>> {
    let Task::Comprehension { id, env, .. } = task else {
        return Vec::new();
    };

    let code = graph.code();
    let mut open = Vec::new();
    let mut paths = Vec::new();
    for clause in code
        .comprehension(id)
        .into_iter()
        .flat_map(|lowered| &lowered.clauses)
    {
        match clause {
            LoweredClause::If(condition) => open.push(*condition),
            LoweredClause::For { source } => {
                open.push(*source);
                break;
            }
            _ => break,
        }
    }

    // Take the operators and calls apart, down to the references.
    while let Some(expr) = open.pop() {
        match code.expr(expr) {
            Expr::Not(operand) | Expr::Negate(operand) => open.push(operand),
            Expr::Binary { left, right, .. } => open.extend([left, right]),
            Expr::Index { base, index } => open.extend([base, index]),
            Expr::Call(operands) => open.extend(code.operand_ids(operands)),
            _ => paths.extend(own_path(graph, node, expr, env)),
        }
    }
    paths
}

/// The positions of the waiting comprehensions that name a path.
fn adders(
    graph: &Graph,
    node: Node,
    path: &[Label],
    positions: &Map<ComprehensionKey, usize>,
) -> Vec<usize> {
    let named = |(id, ..): &ComprehensionKey| {
        declarations::comprehension_names(graph.program(), *id, path, SEARCH_DEPTH)
    };
    graph
        .tasks_near(node, path)
        .filter_map(key_of)
        .filter(named)
        .filter_map(|key| positions.get(&key).copied())
        .collect()
}

/// The identity of a task, if it is a comprehension.
fn key_of(task: &Task) -> Option<ComprehensionKey> {
    if let Task::Comprehension { id, env, info } = *task {
        Some((id, env, info))
    } else {
        None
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
