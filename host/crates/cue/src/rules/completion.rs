//! Keeps code that checks given data from supplying the fields that the data lacks.
//!
//! Closedness would not do: an embedding or a condition opens a struct again, and the struct that a
//! loop fills has no literal to close.
//!
//! Code may still build a struct of its own around the data. In the braces that embed or copy it, a
//! field is accepted if it is computed, has a default or is under a condition, since none of these
//! reads as a rule.

use super::{closedness, errors};
use crate::graph::{Conjunct, ErrorCode, Flags, FrameId, Graph, ROOT, Reason, spans};
use crate::hosting::{GivenData, Tracer};
use crate::intern::Label;
use crate::program::{
    Code, ComprehensionId, Core, Declared, Expr, ExprId, LoweredClause, Operator, Presence,
    StructId,
};
use crate::{Node, Set};

/// Notes a comprehension whose clauses have just run, if it is a loop that copies given data.
pub(crate) fn note_loop(
    graph: &Graph,
    tracer: &mut Tracer,
    node: Node,
    id: ComprehensionId,
    env: FrameId,
) {
    let is_for = |clause: &LoweredClause| matches!(clause, LoweredClause::For { .. });
    if tracer.reads_given()
        && let Some(comprehension) = graph.code().comprehension(id)
        && comprehension.clauses.iter().any(is_for)
        && copies_fields(graph.code(), comprehension.value)
    {
        note_copy(graph, &mut tracer.given, node, env);
    }
}

/// Notes a field whose label has just been computed, if a loop copies it from given data. That loop
/// may belong to a struct further out, as in `for k, v in data {copy: (k): v}`.
///
/// `label` and `value` are the expressions of the field, which is declared in `literal`. Given data
/// is what the host hands to the code for checking; other sessions have none, and nothing is noted.
pub(crate) fn note_field(
    graph: &Graph,
    tracer: &mut Tracer,
    field: Node,
    literal: StructId,
    (label, value): (ExprId, ExprId),
    env: FrameId,
) {
    if !graph.checks_given_data {
        return;
    }

    let code = graph.code();
    let is_given = match code.expr(label) {
        Expr::FrameLabel { up } => {
            let source = graph.node(graph.frame(graph.frame_up(env, up)).node).parent;
            tracer.traces.is_given(graph.node(source).trace)
        }
        _ => tracer.reads_given(),
    };

    let is_in_loop = code
        .struct_literal(literal)
        .is_some_and(|one| one.repeated_by.is_some());
    if is_given && is_in_loop && is_data(code, value) {
        tracer.given.copied_fields.insert(field);
        note_copy(graph, &mut tracer.given, graph.node(field).parent, env);
    }
}

/// Records that a loop in the environment `env` copies given data into `node`.
fn note_copy(graph: &Graph, given: &mut GivenData, node: Node, env: FrameId) {
    let outermost = literals_around(graph, node, env).last();
    given
        .structs
        .entry(node)
        .or_default()
        .loops
        .extend(outermost);
}

/// Fails the fields of a struct with given data that only the code declares.
pub(crate) fn check(graph: &mut Graph, tracer: &Tracer, node: Node) {
    for field in added_fields(graph, &tracer.given, node) {
        let data = graph.node(field);
        let reason = Reason::NotAllowed(data.label, node);
        let conjuncts = data.conjuncts.iter().take(3);
        let spans = conjuncts
            .map(|one| spans::of_field(graph, field, *one))
            .collect();
        let bottom = errors::create(graph, tracer, ErrorCode::Eval, field, reason, spans);
        graph.fail(graph.deref(field), bottom);
    }
}

/// If `value` has failed because the given data lacks a field, returns the name of that field.
pub(crate) fn missing_field<'g>(
    graph: &'g Graph,
    given: &GivenData,
    value: Node,
) -> Option<&'g str> {
    let error = graph.bottom_data(graph.final_error_in(value))?;
    match error.reason {
        Reason::NotAllowed(label, _) if !given.has(graph, error.node) => {
            Some(graph.scalars.texts.get(label.text()))
        }
        _ => None,
    }
}

/// The fields of a struct with given data that neither the data has, nor the code may add.
///
/// Given data is what the host hands to the code for checking, and what functions and loops derive
/// from it. If a rule such as `size: 3` could add its field, it would pass on data that lacks the
/// field. An empty result also means that the struct is not checked here.
fn added_fields(graph: &Graph, given: &GivenData, node: Node) -> Vec<Node> {
    let Some(source) = given.structs.get(&node) else {
        return Vec::new();
    };

    // The host checks the structs that it has left open, and each fork checks itself.
    if node == ROOT
        || source.is_written && !source.is_closed
        || graph
            .node(node)
            .flags
            .intersects(Flags::UNKNOWN | Flags::OPEN_ENDED)
        || graph
            .state(node)
            .is_some_and(|state| !state.disjuncts.is_empty())
    {
        return Vec::new();
    }

    let code = graph.code();
    let is_copy = !source.is_computed && !source.is_closed;
    let embedding = embedding_literals(graph, given, node);
    let builds =
        |frame: FrameId| embedding.contains(&frame) || is_copy && source.loops.contains(&frame);

    // Whether a conjunct makes its field legitimate: it is part of the data, asks for nothing, or
    // belongs to a struct that the code builds around the data.
    let supplies = |&Conjunct { expr, env, .. }: &Conjunct| {
        if given.is_written(graph, expr) {
            return !source.is_computed || !embedding.is_empty();
        }
        let is_general = code.general.contains(&expr);
        if given.is_computed(expr) || !is_general && asks_for_nothing(code, expr, is_copy) {
            return true;
        }
        let is_member_of_set = is_copy && code.expr(expr) == Expr::Bool(true);
        !is_general
            && literals_around(graph, node, env)
                .position(builds)
                .is_some_and(|depth| depth > 0 || is_member_of_set || is_own_value(code, expr))
    };

    let is_added = |field: &Node| {
        let data = graph.node(*field);
        let is_copied = given.copied_fields.contains(field) && (is_copy || !embedding.is_empty());
        data.presence != Presence::Optional
            && closedness::is_restricted(graph, data.label)
            && !is_copied
            && !data.conjuncts.iter().any(supplies)
    };

    graph
        .node(node)
        .arcs
        .iter()
        .copied()
        .filter(is_added)
        .collect()
}

/// The frames of a node's literals that enclose an environment, innermost first.
fn literals_around(graph: &Graph, node: Node, env: FrameId) -> impl Iterator<Item = FrameId> {
    std::iter::successors(Some(env), |frame| Some(graph.frame(*frame).up))
        .take_while(|frame| *frame != FrameId::NONE)
        .filter(move |frame| {
            graph.frame(*frame).node == node && graph.frame(*frame).label == Label::NONE
        })
}

/// The frames of a node's literals that embed given data.
fn embedding_literals(graph: &Graph, given: &GivenData, node: Node) -> Set<FrameId> {
    let origins = graph.state(node).map_or(&[][..], |state| &state.origins);
    let embeds_data = |declared: &Declared| {
        origins.iter().any(|origin| {
            *declared == Declared::Embedding(origin.expr)
                && given.structs.contains_key(&graph.deref(origin.target))
        })
    };
    graph
        .node(node)
        .structs
        .iter()
        .filter(|one| {
            graph
                .code()
                .declarations(one.literal)
                .iter()
                .any(embeds_data)
        })
        .map(|one| one.frame)
        .collect()
}

/// Whether the body of a loop stores data under computed labels.
fn copies_fields(code: &Code, body: ExprId) -> bool {
    let Expr::Struct(literal) = code.expr(body) else {
        return false;
    };
    code.declarations(StructId(literal))
        .iter()
        .any(|declared| match declared {
            Declared::Dynamic {
                slot,
                presence: Presence::Member,
                ..
            } => is_data(code, slot.value),
            Declared::Comprehension(id) => code
                .comprehension(ComprehensionId(*id))
                .is_some_and(|inner| copies_fields(code, inner.value)),
            _ => false,
        })
}

/// Whether an expression only yields a value. A loop over anything else makes a list of checks, to
/// which others may be added.
fn is_data(code: &Code, expr: ExprId) -> bool {
    match code.expr(expr) {
        Expr::Struct(literal) => {
            let is_plain = |declared: &Declared| match declared {
                Declared::Field(field) => is_data(code, field.slot.value),
                Declared::Embedding(value) => is_data(code, *value),
                _ => false,
            };
            copies_fields(code, expr) || code.declarations(StructId(literal)).iter().all(is_plain)
        }
        Expr::Open(operand) => is_data(code, operand),
        Expr::Call(call) if code.expr(code.callee(call)) == Expr::Core(Core::CloseAll) => {
            is_data(code, code.operand(call, 1))
        }
        Expr::Field { label, .. } | Expr::Select { label, .. } => !label.is_definition(),
        Expr::Binary { operator, .. } => operator == Operator::Add,
        Expr::Kind(_)
        | Expr::Bound { .. }
        | Expr::Unify(_)
        | Expr::Disjunction(_)
        | Expr::Not(_) => false,
        _ => !is_error(code, expr),
    }
}

/// Whether an expression is computed or has a default.
fn is_own_value(code: &Code, expr: ExprId) -> bool {
    match code.expr(expr) {
        Expr::Binary { .. } | Expr::Not(_) => true,
        other => code.marks_default(expr) || !other.is_literal() && is_data(code, expr),
    }
}

/// Whether a field is a check in itself, such as `true & a < b`, and not a rule about the data.
/// Among the results of a loop, that includes `size & <5`, and `{}` for a group that may be empty.
fn asks_for_nothing(code: &Code, expr: ExprId, is_copy: bool) -> bool {
    match code.expr(expr) {
        Expr::Unify(operands) => {
            let is_test = |one| match code.expr(one) {
                Expr::Bool(_) => true,
                Expr::Bound { .. } | Expr::Int(_) => is_copy,
                _ => false,
            };
            code.operand_ids(operands).any(is_test)
                && code
                    .operand_ids(operands)
                    .any(|one| is_own_value(code, one))
        }
        Expr::Struct(literal) => is_copy && code.declarations(StructId(literal)).is_empty(),
        _ => is_error(code, expr),
    }
}

/// Whether an expression is `_|_` or a call of `error`.
fn is_error(code: &Code, expr: ExprId) -> bool {
    match code.expr(expr) {
        Expr::Call(operands) => code.expr(code.callee(operands)) == Expr::Core(Core::Error),
        other => other == Expr::Bottom,
    }
}
