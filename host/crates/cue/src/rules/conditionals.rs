//! Conditionals that test for each other's fields.

use super::turns::own_path;
use crate::Node;
use crate::graph::{Graph, Task};
use crate::intern::Label;
use crate::program::{ComprehensionId, Expr, LoweredClause, Operator};
use crate::schedule::{SEARCH_DEPTH, declarations};

/// The field that makes a conditional circular, as `a` does for the first in
/// `if a == _|_ {b: …}, if b != _|_ {a: …}`. `cue` refuses that even if both fields exist.
pub(crate) fn circular_field(graph: &Graph, node: Node, task: Task) -> Option<Label> {
    let names = |id, path: &[Label]| {
        declarations::comprehension_names(graph.program(), id, path, SEARCH_DEPTH)
    };
    let (id, Operator::Equal, path) = existence_test(graph, node, task)? else {
        return None;
    };

    let mut others = graph
        .tasks_near(node, &path)
        .filter_map(|other| existence_test(graph, node, *other));
    let is_circular =
        others.any(|(other, _, tested)| other != id && names(other, &path) && names(id, &tested));
    if is_circular {
        path.last().copied()
    } else {
        None
    }
}

/// If a task is a comprehension that starts by comparing a path below its node with `_|_`, returns
/// the comprehension, the operator and the path.
fn existence_test(
    graph: &Graph,
    node: Node,
    task: Task,
) -> Option<(ComprehensionId, Operator, Vec<Label>)> {
    let code = graph.code();
    if let Task::Comprehension { id, env, .. } = task
        && let LoweredClause::If(condition) = *code.comprehension(id)?.clauses.first()?
        && let Expr::Binary {
            operator,
            left,
            right,
        } = code.expr(condition)
        && code.expr(right) == Expr::Bottom
    {
        return Some((id, operator, own_path(graph, node, left, env)?));
    }
    None
}
