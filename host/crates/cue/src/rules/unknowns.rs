//! Type checks on values that are not known yet.
//!
//! An unknown has the kinds that its template declares. An operation that would fail for every
//! value of these kinds fails at once, so that the error shows before anything is applied. The
//! parts of an unknown list or struct get their kinds from the same declaration.

use super::errors;
use crate::graph::{BottomId, ErrorCode, Graph, NO_NODE, Reason, Target};
use crate::hosting::Tracer;
use crate::intern::Label;
use crate::program::{ExprId, Operator};
use crate::{Kinds, Node};

/// The kinds without `null`, which every attribute allows and no operation takes.
pub(crate) fn without_null(kinds: Kinds) -> Kinds {
    if kinds == Kinds::NULL || kinds == Kinds::TOP {
        kinds
    } else {
        Kinds(kinds.0 & !Kinds::NULL.0)
    }
}

/// The kinds that an operator can yield for operands of these kinds; none if it fails for all of
/// them.
pub(crate) fn result_kinds(operator: Operator, left: Kinds, right: Kinds) -> Kinds {
    let when = |holds: bool, kinds: Kinds| if holds { kinds } else { Kinds::NONE };
    let texts = Kinds::STRING | Kinds::BYTES;
    let common = left & right;
    let numeric = left.intersects(Kinds::NUMBER) && right.intersects(Kinds::NUMBER);
    let number = when(
        numeric,
        (common & Kinds::INT) | ((left | right) & Kinds::FLOAT),
    );
    match operator {
        Operator::Add => number | (common & texts),
        Operator::Subtract => number,
        Operator::Multiply => {
            number
                | when(right.intersects(Kinds::INT), left & texts)
                | when(left.intersects(Kinds::INT), right & texts)
        }
        Operator::Divide => when(numeric, Kinds::FLOAT),
        Operator::And | Operator::Or => common & Kinds::BOOL,
        Operator::Equal | Operator::NotEqual => Kinds::BOOL,
        Operator::Less | Operator::LessOrEqual | Operator::Greater | Operator::GreaterOrEqual => {
            when(numeric || common.intersects(texts), Kinds::BOOL)
        }
        Operator::Match | Operator::NotMatch => when(
            left.intersects(texts) && right.intersects(Kinds::STRING),
            Kinds::BOOL,
        ),
    }
}

/// Creates the error for an unknown of the kinds `found`, where one of `wanted` is needed.
pub(crate) fn wrong_type(
    graph: &mut Graph,
    tracer: &Tracer,
    found: Kinds,
    wanted: Kinds,
    expr: ExprId,
    at: Node,
) -> BottomId {
    errors::create_at(
        graph,
        tracer,
        ErrorCode::Eval,
        at,
        Reason::WrongType {
            found: without_null(found),
            wanted,
        },
        expr,
    )
}

/// Selects a field or an element from an unknown of these `kinds`. The part gets its type from the
/// `declared` type of the whole, if there is one.
pub(crate) fn select_unknown(
    graph: &mut Graph,
    tracer: &Tracer,
    kinds: Kinds,
    declared: Option<ExprId>,
    label: Label,
    expr: ExprId,
    at: Node,
) -> Target {
    if !label.is_index() && !label.is_regular() {
        return Target::Unknown(Kinds::TOP, None);
    }

    let wanted = if label.is_index() {
        Kinds::LIST
    } else {
        Kinds::STRUCT
    };
    if !kinds.intersects(wanted) {
        return Target::Bottom(wrong_type(graph, tracer, kinds, wanted, expr, at));
    }

    let Some(declared) = declared.map(|declared| graph.code().non_null_type(declared)) else {
        return Target::Unknown(Kinds::TOP, None);
    };
    match graph.code().part_type(declared, label) {
        Some(part) => Target::Unknown(without_null(graph.code().possible_kinds(part)), Some(part)),
        None if graph.code().lists_its_fields(declared) => Target::Bottom(errors::create_at(
            graph,
            tracer,
            ErrorCode::Eval,
            at,
            Reason::Undefined(label, NO_NODE),
            expr,
        )),
        None => Target::Unknown(Kinds::TOP, None),
    }
}
