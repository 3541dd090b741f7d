//! Whether a waiting task can change the value at a path, judged by its text. A reference can bring
//! anything.

use super::declarations::{SEARCH_DEPTH, is_scalar};
use crate::Kinds;
use crate::graph::{Graph, Task};
use crate::intern::Label;
use crate::program::{ComprehensionId, Declared, Expr, ExprId, Slot, StructId};

/// Whether a task may change the value at `path` below its node.
pub(crate) fn of_task(graph: &Graph, task: Task, path: &[Label]) -> bool {
    match task {
        Task::Conjunct(conjunct) | Task::List(conjunct) => {
            of_value(graph, conjunct.expr, path, SEARCH_DEPTH)
        }
        Task::Comprehension { id, .. } => of_comprehension(graph, id, path, SEARCH_DEPTH),
        Task::Dynamic { literal, index, .. } => {
            let declared = graph.code().declaration(literal, index);
            declared.is_some_and(|declared| of_declaration(graph, declared, path, SEARCH_DEPTH))
        }
        Task::Pattern { pattern, slot, .. } => {
            let declared = Declared::Pattern { pattern, slot };
            of_declaration(graph, &declared, path, SEARCH_DEPTH)
        }
    }
}

/// Whether a computed label or a pattern may stand for a label.
///
/// If the host has fields of its own, it needs some labels that start with `$` before it can answer
/// anything. They are assumed to be written out; if one is not, the change is reported.
pub(crate) fn may_compute(graph: &Graph, expr: ExprId, label: Label) -> bool {
    if !label.is_regular() {
        return false;
    }
    let code = graph.code();
    let texts = &graph.scalars.texts;
    let name = texts.get(label.text());
    let is_reserved = name.starts_with('$') && !graph.exempt_fields.is_empty();
    let literal = |piece: Option<ExprId>| match piece.map(|piece| code.expr(piece)) {
        Some(Expr::Text(text)) => &**texts.get(text),
        _ => "",
    };
    match code.expr(expr) {
        Expr::Text(text) => text == label.text(),
        Expr::Interpolation { pieces, .. } => {
            let prefix = literal(code.operand_ids(pieces).next());
            name.starts_with(prefix)
                && name.ends_with(literal(code.operand_ids(pieces).next_back()))
                && (!is_reserved || prefix.starts_with('$'))
        }
        _ => !is_reserved,
    }
}

/// Whether the body or the `else` of a comprehension may change the value at `path`.
fn of_comprehension(graph: &Graph, id: ComprehensionId, path: &[Label], depth_left: u32) -> bool {
    graph.code().comprehension(id).is_some_and(|found| {
        let mut bodies = found.fallback.into_iter().chain([found.value]);
        bodies.any(|body| of_value(graph, body, path, depth_left))
    })
}

/// Whether unifying with `value` may change what is at `path`. The answer is also true once
/// `depth_left` is used up.
fn of_value(graph: &Graph, value: ExprId, path: &[Label], depth_left: u32) -> bool {
    let (Some(first), Some(depth_left)) = (path.first(), depth_left.checked_sub(1)) else {
        return true;
    };
    let code = graph.code();
    match code.expr(value) {
        Expr::Struct(literal) => code
            .declarations(StructId(literal))
            .iter()
            .any(|declared| of_declaration(graph, declared, path, depth_left)),
        Expr::Unify(operands) => code
            .operand_ids(operands)
            .any(|operand| of_value(graph, operand, path, depth_left)),
        // The chosen branch replaces the whole struct.
        Expr::Disjunction(_) => code
            .possible_kinds(value)
            .intersects(Kinds::STRUCT | Kinds::LIST),
        Expr::List(_) => first.is_index(),
        Expr::Kind(_) => false,
        other => !is_scalar(other),
    }
}

/// Whether a declaration may change the value at `path` below its struct.
fn of_declaration(graph: &Graph, declared: &Declared, path: &[Label], depth_left: u32) -> bool {
    let Some((first, rest)) = path.split_first() else {
        return true;
    };
    let below = |slot: &Slot| of_value(graph, slot.value, rest, depth_left);
    match declared {
        Declared::Field(field) if field.label == *first => below(&field.slot),
        // The host applies such a field to everything in its struct.
        Declared::Field(field) => graph.exempt_fields.contains(&field.label),
        Declared::Pattern { pattern, slot } => {
            (first.is_index() || may_compute(graph, *pattern, *first)) && below(slot)
        }
        Declared::Dynamic { label, slot, .. } => may_compute(graph, *label, *first) && below(slot),
        Declared::Embedding(value) => of_value(graph, *value, path, depth_left),
        Declared::Comprehension(id) => {
            of_comprehension(graph, ComprehensionId(*id), path, depth_left)
        }
    }
}
