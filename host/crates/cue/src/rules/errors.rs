//! Creates errors, and finds them in a value.

use pravo_diag::Span;

use crate::graph::{
    BottomData, BottomId, Conjunct, Culprit, ErrorCode, Graph, ROOT, Reason, spans,
};
use crate::hosting::Tracer;
use crate::program::{Element, Expr, ExprId, ListId, Presence};
use crate::{Kinds, Node};

/// Creates an error. It is secret if the running task has read a sensitive or ephemeral value.
pub(crate) fn create(
    graph: &mut Graph,
    tracer: &Tracer,
    code: ErrorCode,
    node: Node,
    reason: Reason,
    spans: Vec<Span>,
) -> BottomId {
    graph.push_bottom(BottomData {
        code,
        node,
        reason,
        spans,
        secret: tracer.must_not_be_quoted(tracer.reads()),
        is_at_selector: false,
        member_error: BottomId::NONE,
    })
}

/// Creates an error at an expression.
pub(crate) fn create_at(
    graph: &mut Graph,
    tracer: &Tracer,
    code: ErrorCode,
    at: Node,
    reason: Reason,
    expr: ExprId,
) -> BottomId {
    let data = BottomData {
        code,
        node: at,
        reason,
        spans: vec![spans::of_expr(graph, expr)],
        secret: tracer.must_not_be_quoted(tracer.reads()),
        is_at_selector: matches!(graph.code().expr(expr), Expr::Select { .. }),
        member_error: BottomId::NONE,
    };
    graph.push_bottom(data)
}

/// A copy of the error of a call, which is reported as `member_error`. Evaluation treats the copy
/// like any other failed call.
pub(crate) fn caused_by_member(
    graph: &mut Graph,
    call: BottomId,
    member_error: BottomId,
) -> BottomId {
    match graph.bottom_data(call).cloned() {
        Some(data) => graph.push_bottom(BottomData {
            member_error,
            ..data
        }),
        None => call,
    }
}

/// Fails a node with an error at an expression.
pub(crate) fn fail_at(
    graph: &mut Graph,
    tracer: &Tracer,
    code: ErrorCode,
    node: Node,
    reason: Reason,
    expr: ExprId,
) {
    let bottom = create_at(graph, tracer, code, node, reason, expr);
    graph.fail(node, bottom);
}

/// Turns an incomplete error into a cycle error, for a comparison with a field that may still be
/// added. Any other error is returned as it is.
pub(crate) fn as_cycle(graph: &mut Graph, tracer: &Tracer, bottom: BottomId) -> BottomId {
    match graph.bottom_data(bottom).cloned() {
        Some(data) if data.code == ErrorCode::Incomplete => create(
            graph,
            tracer,
            ErrorCode::Cycle,
            data.node,
            data.reason,
            data.spans,
        ),
        _ => bottom,
    }
}

/// The code of a disjunction whose branches all failed: that of the branch which failed least.
/// Custom errors do not count.
pub(crate) fn disjunction_code(graph: &Graph, failed: &[BottomId]) -> ErrorCode {
    let parts = || {
        failed
            .iter()
            .filter_map(|part| graph.bottom_data(*part))
            .filter(|part| !matches!(part.reason, Reason::Custom(_)))
    };
    let codes = [
        ErrorCode::Cycle,
        ErrorCode::Incomplete,
        ErrorCode::Structural,
        ErrorCode::User,
    ];
    codes
        .into_iter()
        .find(|code| parts().any(|part| part.code == *code))
        .unwrap_or(ErrorCode::Eval)
}

/// The error of a call whose argument has the error `bottom`. A cycle becomes an incomplete error,
/// because an argument that waits for the call's result is merely not concrete.
pub(crate) fn of_argument(graph: &mut Graph, bottom: BottomId) -> BottomId {
    match graph
        .bottom_data(bottom)
        .filter(|data| data.code == ErrorCode::Cycle && data.reason == Reason::Cycle)
        .cloned()
    {
        Some(data) => graph.push_bottom(BottomData {
            code: ErrorCode::Incomplete,
            ..data
        }),
        None => bottom,
    }
}

/// Which of two errors to report: the earlier one, unless only the later one is final.
pub(crate) fn worse(graph: &Graph, earlier: Option<BottomId>, later: BottomId) -> Option<BottomId> {
    match earlier {
        Some(earlier) if graph.is_final(earlier) || !graph.is_final(later) => Some(earlier),
        _ => Some(later),
    }
}

/// A final copy of an error.
pub(crate) fn as_final(graph: &mut Graph, tracer: &Tracer, bottom: BottomId, at: Node) -> BottomId {
    match graph.bottom_data(bottom).cloned() {
        Some(data) => create(graph, tracer, ErrorCode::Eval, at, data.reason, data.spans),
        None => bottom,
    }
}

/// Fails a node with a structural cycle, at `expr` unless that is `ExprId::NONE`.
pub(crate) fn fail_structural(graph: &mut Graph, tracer: &Tracer, node: Node, expr: ExprId) {
    let spans = if expr == ExprId::NONE {
        Vec::new()
    } else {
        vec![spans::of_expr(graph, expr)]
    };
    let bottom = create(
        graph,
        tracer,
        ErrorCode::Structural,
        node,
        Reason::Structural,
        spans,
    );
    graph.fail(node, bottom);
}

/// The first error of a node or of its direct fields that are not optional.
pub(crate) fn in_members(graph: &Graph, node: Node) -> BottomId {
    let node = graph.deref(node);
    let members = graph
        .node(node)
        .arcs
        .iter()
        .filter(|arc| graph.node(**arc).presence != Presence::Optional);
    let bottoms = std::iter::once(&node)
        .chain(members)
        .map(|at| graph.node(graph.deref(*at)).bottom);
    bottoms
        .into_iter()
        .find(|bottom| *bottom != BottomId::NONE)
        .unwrap_or(BottomId::NONE)
}

/// Whether a field has a final error, which takes precedence over those of validators.
pub(crate) fn has_failed_field(graph: &Graph, node: Node) -> bool {
    let bottoms = graph
        .node(node)
        .arcs
        .iter()
        .map(|arc| graph.node(graph.deref(*arc)).bottom);
    bottoms.into_iter().any(|bottom| graph.is_final(bottom))
}

/// Whether a required field, here or below, is missing.
pub(crate) fn lacks_required(graph: &Graph, node: Node) -> bool {
    let mut stack = vec![node];
    while let Some(node) = stack.pop() {
        let node = graph.deref(node);
        for &arc in &graph.node(node).arcs {
            match graph.node(arc).presence {
                Presence::Required => return true,
                Presence::Member => stack.push(arc),
                Presence::Optional => {}
            }
        }
    }
    false
}

/// Whether an error is that of a field which closedness disallows.
pub(crate) fn is_not_allowed(graph: &Graph, bottom: BottomId) -> bool {
    let is_refused = |data: &BottomData| match data.reason {
        Reason::NotAllowed(..) => true,
        Reason::RequiredMissing(_) => data.code.is_final(),
        _ => false,
    };
    graph.bottom_data(bottom).is_some_and(is_refused)
}

/// The error of the first disallowed field, or `BottomId::NONE`.
pub(crate) fn disallowed_field(graph: &Graph, node: Node) -> BottomId {
    let members = graph
        .node(node)
        .arcs
        .iter()
        .map(|arc| graph.node(*arc))
        .filter(|arc| arc.presence == Presence::Member);
    members
        .map(|arc| arc.bottom)
        .find(|bottom| is_not_allowed(graph, *bottom))
        .unwrap_or(BottomId::NONE)
}

/// Whether an error is that of a name that an imported package does not have.
pub(crate) fn is_missing_in_package(graph: &Graph, bottom: BottomId) -> bool {
    let root = |node: Node| node != ROOT && graph.package_of(node).is_some();
    graph
        .bottom_data(bottom)
        .is_some_and(|data| matches!(data.reason, Reason::Undefined(_, node) if root(node)))
}

/// Whether an error is that of values which contradict each other, whatever is unified with them
/// later.
pub(crate) fn is_conflict(graph: &Graph, bottom: BottomId) -> bool {
    let contradicts = |data: &BottomData| {
        matches!(
            data.reason,
            Reason::Conflict(..)
                | Reason::OutOfBound(..)
                | Reason::ListLength(..)
                | Reason::Explicit
                | Reason::Custom(_)
        )
    };
    graph.is_final(bottom) && graph.bottom_data(bottom).is_some_and(contradicts)
}

/// Whether an error is that of an undefined field.
pub(crate) fn is_undefined(graph: &Graph, bottom: BottomId) -> bool {
    graph
        .bottom_data(bottom)
        .is_some_and(|data| matches!(data.reason, Reason::Undefined(..)))
}

/// Whether the error of a node is that no branch of a disjunction is left.
pub(crate) fn is_disjunction(graph: &Graph, node: Node) -> bool {
    graph
        .bottom_data(graph.node(node).bottom)
        .is_some_and(|data| matches!(data.reason, Reason::Disjunction(_)))
}

/// An expression as one side of a conflict.
pub(crate) fn expr_culprit(graph: &Graph, expr: ExprId, kinds: Kinds) -> Culprit {
    graph
        .scalar_of(expr)
        .map_or(Culprit::Expr(expr, kinds), Culprit::Scalar)
}

/// The value of a node so far, as one side of a conflict.
pub(crate) fn node_culprit(graph: &Graph, node: Node) -> Culprit {
    let data = graph.node(node);
    let code = graph.code();
    let list = |expr| {
        if let Expr::List(list) = code.expr(expr) {
            Some(ListId(list))
        } else {
            None
        }
    };
    let is_plain = |list: &ListId| {
        code.list(*list).is_some_and(|elements| {
            elements
                .iter()
                .all(|element| matches!(element, Element::Value(_)))
        })
    };
    let plain_list = |conjunct: &Conjunct| match code.expr(conjunct.expr) {
        Expr::Unify(operands) => code.operand_ids(operands).filter_map(list).find(is_plain),
        _ => list(conjunct.expr).filter(is_plain),
    };

    match (data.scalar, data.kinds, data.structs.as_slice()) {
        (Some(scalar), ..) => Culprit::Scalar(scalar),
        (_, Kinds::STRUCT, [only]) => Culprit::Struct(only.literal),
        (_, Kinds::LIST, _) => data
            .conjuncts
            .iter()
            .find_map(plain_list)
            .map_or(Culprit::Kinds(Kinds::LIST), Culprit::List),
        _ => Culprit::Kinds(data.kinds),
    }
}
