//! Whether a waiting task can change the value at a path, and how surely it is meant to.
//!
//! A session that requires final values uses this in place of [`super::declarations`]. Waiting for a
//! provider is costly, so it rules out more labels. It also knows about the host's own fields.

use super::declarations::{SEARCH_DEPTH, is_scalar};
use crate::Kinds;
use crate::graph::{Graph, Task};
use crate::intern::Label;
use crate::program::{ComprehensionId, Declared, Expr, ExprId, StructId};

/// How many labels of a path the code spells out, or `None` if it cannot change the value there.
/// The other labels are computed or hidden behind a reference.
pub(crate) type Reach = Option<usize>;

pub(crate) fn of_task(graph: &Graph, task: Task, path: &[Label]) -> Reach {
    match task {
        Task::Conjunct(conjunct) | Task::List(conjunct) => {
            of_value(graph, conjunct.expr, path, SEARCH_DEPTH)
        }
        Task::Comprehension { id, .. } => of_comprehension(graph, id, path, SEARCH_DEPTH),
        Task::Dynamic { literal, index, .. } => {
            let declared = graph.code().declaration(literal, index)?;
            of_declaration(graph, declared, path, SEARCH_DEPTH)
        }
        Task::Pattern { pattern, slot, .. } => {
            let declared = Declared::Pattern { pattern, slot };
            of_declaration(graph, &declared, path, SEARCH_DEPTH)
        }
    }
}

/// Whether a computed label or a pattern may stand for a label.
///
/// Labels that start with `$` belong to the host, which needs some of them before it can answer
/// anything. They are assumed to be written out; if one is not, the change is reported.
pub(crate) fn may_compute(graph: &Graph, expr: ExprId, label: Label) -> bool {
    if !label.is_regular() {
        return false;
    }
    let (code, texts) = (graph.code(), &graph.scalars.texts);
    let name = texts.get(label.text());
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
                && name.starts_with('$') == prefix.starts_with('$')
        }
        _ => !name.starts_with('$'),
    }
}

fn of_comprehension(graph: &Graph, id: ComprehensionId, path: &[Label], depth_left: u32) -> Reach {
    let comprehension = graph.code().comprehension(id)?;
    let bodies = comprehension
        .fallback
        .into_iter()
        .chain([comprehension.value]);
    bodies
        .filter_map(|body| of_value(graph, body, path, depth_left))
        .max()
}

fn of_value(graph: &Graph, value: ExprId, path: &[Label], depth_left: u32) -> Reach {
    let (Some(first), Some(depth_left)) = (path.first(), depth_left.checked_sub(1)) else {
        return Some(0);
    };
    let code = graph.code();
    let of_operands = |operands| {
        code.operand_ids(operands)
            .filter_map(|operand| of_value(graph, operand, path, depth_left))
            .max()
    };
    match code.expr(value) {
        Expr::Struct(literal) => code
            .declarations(StructId(literal))
            .iter()
            .filter_map(|declared| of_declaration(graph, declared, path, depth_left))
            .max(),
        Expr::Unify(operands) => of_operands(operands),
        // The chosen branch replaces the whole struct.
        Expr::Disjunction(operands) => code
            .possible_kinds(value)
            .intersects(Kinds::STRUCT | Kinds::LIST)
            .then(|| of_operands(operands).unwrap_or(0)),
        Expr::List(_) => first.is_index().then_some(0),
        Expr::Kind(_) => None,
        other => (!is_scalar(other)).then_some(0),
    }
}

fn of_declaration(graph: &Graph, declared: &Declared, path: &[Label], depth_left: u32) -> Reach {
    let Some((first, rest)) = path.split_first() else {
        return Some(0);
    };
    match declared {
        Declared::Field(field) if field.label == *first => {
            Some(1 + of_value(graph, field.slot.value, rest, depth_left)?)
        }
        // The host applies such a field to everything in its struct.
        Declared::Field(field) => graph.exempt_fields.contains(&field.label).then_some(0),
        Declared::Pattern { slot, .. } if first.is_index() => {
            of_value(graph, slot.value, rest, depth_left)
        }
        Declared::Dynamic { label, slot, .. }
        | Declared::Pattern {
            pattern: label,
            slot,
        } => may_compute(graph, *label, *first)
            .then(|| of_value(graph, slot.value, rest, depth_left))?,
        Declared::Embedding(value) => of_value(graph, *value, path, depth_left),
        Declared::Comprehension(id) => {
            of_comprehension(graph, ComprehensionId(*id), path, depth_left)
        }
    }
}
