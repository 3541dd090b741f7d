//! What a node demands of an unknown value, in a form that can be compared between variants.
//!
//! Two demands are equal only if they certainly accept the same values. Where that is hard to tell,
//! they are compared by their place in the code.

use std::sync::Arc;

use pravo_diag::Span;

use super::{branches, closedness, equality};
use crate::graph::{
    Conjunct, Datum, Disjunct, Flags, Graph, Hosted, InfoId, Scalar, ValidatorCheck,
};
use crate::hosting::QuestionSet;
use crate::intern::Label;
use crate::program::{
    ComprehensionId, Core, Declared, Element, Expr, ExprId, ListId, Operator, Presence, StructId,
};
use crate::{Kinds, Node, Value};

/// A value that a node is unified with.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum GivenValue {
    Scalar(Scalar),
    /// An expression whose result is unknown.
    Expression(ExprId),
    /// An attribute that the host does not know yet.
    Attribute(Node),
    /// Whatever the skipped code at this place would add.
    Skipped(Span),
    /// An unknown that is only identified by the questions behind it.
    Answers(QuestionSet),
}

/// A check that a value may fail once it is known.
#[derive(Clone, PartialEq)]
pub(crate) enum Demand {
    Bound(Operator, Scalar),
    OneOf(Vec<Scalar>),
    Validator {
        package: &'static str,
        name: &'static str,
        arguments: Arc<[Value]>,
    },
    Length(u32),
    MinimumLength(u32),
    /// The fields that a closed struct allows.
    Fields(Vec<Label>),
    /// The type of all elements or fields.
    MemberKinds(Kinds),
    /// The definition that all elements or fields must satisfy.
    MemberDefinition(Label),
    /// Any other constraint.
    Code(ExprId),
    /// The code at this place must stay skipped, because its result would be an error.
    StaysSkipped(Span),
}

/// The demands that a node makes through its bounds, its length and its members. The types that a
/// hosted template declares are left out, because a value of the wrong type selects no variant.
pub(crate) fn of_shape(graph: &Graph, node: Node) -> Vec<Demand> {
    let is_written = |info: InfoId| graph.info(info).hosted == Hosted::No;
    let mut demands = Vec::new();
    let Some(state) = graph.state(node) else {
        return demands;
    };

    for bound in &state.bounds {
        demands.push(Demand::Bound(bound.operator, bound.value));
    }
    if let Some(list) = &state.list {
        demands.extend(list.length.map(Demand::Length));
        for (start, rest) in &list.rests {
            if *start > 0 {
                demands.push(Demand::MinimumLength(*start));
            }
            if let Some(rest) = rest.filter(|rest| is_written(rest.info)) {
                demands.push(of_members(graph, rest.expr));
            }
        }
    }

    // The fields that a struct has are nodes of their own, unlike those that it only constrains.
    let literals = &graph.node(node).structs;
    for pattern in state.patterns.iter().filter(|one| is_written(one.info)) {
        demands.push(of_members(graph, pattern.slot.value));
    }
    for literal in literals.iter().filter(|one| is_written(one.info)) {
        for declared in graph.code().declarations(literal.literal) {
            if let Declared::Field(field) = declared
                && field.presence != Presence::Member
                && plain_type(graph, field.slot.value).is_none()
            {
                demands.push(Demand::Code(field.slot.value));
            }
        }
    }

    let is_closed = !literals.is_empty()
        && literals.iter().all(|one| is_written(one.info))
        && !graph.has(node, Flags::HOSTED)
        && closedness::has_requirements(graph, node)
        && !closedness::has_ellipsis(graph, node)
        && state.patterns.is_empty();
    if is_closed {
        let mut labels = equality::optional_labels(graph, node);
        labels.extend(
            graph
                .node(node)
                .arcs
                .iter()
                .map(|arc| graph.node(*arc).label),
        );
        labels.sort_unstable();
        labels.dedup();
        demands.push(Demand::Fields(labels));
    }
    demands
}

/// The demand that a pattern or `...T` with the value `constraint` makes of all members.
fn of_members(graph: &Graph, constraint: ExprId) -> Demand {
    if let Some(kinds) = plain_type(graph, constraint) {
        return Demand::MemberKinds(kinds);
    }
    match graph.code().expr(constraint) {
        Expr::Field { label, .. } | Expr::Select { label, .. } if label.is_definition() => {
            Demand::MemberDefinition(label)
        }
        _ => Demand::Code(constraint),
    }
}

/// The demands of a node's validators, except those that count its members and are satisfied.
pub(crate) fn of_validators(graph: &Graph, node: Node) -> Vec<Demand> {
    let mut demands = Vec::new();
    for validator in graph
        .state(node)
        .into_iter()
        .flat_map(|state| &state.validators)
    {
        // Each variant has its own handles, so arguments with handles cannot be compared.
        if let ValidatorCheck::Call(id, arguments) = &validator.check
            && let Some((package, function)) = graph.code().function(*id).copied()
            && !arguments.iter().any(|one| matches!(one, Value::Handle(_)))
        {
            if !is_satisfied_count(graph, node, function.name, arguments) {
                demands.push(Demand::Validator {
                    package,
                    name: function.name,
                    arguments: Arc::clone(arguments),
                });
            }
        } else {
            demands.push(Demand::Code(validator.expr));
        }
    }
    demands
}

/// Whether a validator only limits the number of members, and the node is known to be within that
/// limit.
fn is_satisfied_count(graph: &Graph, node: Node, validator: &str, arguments: &[Value]) -> bool {
    let [Value::Number(limit)] = arguments else {
        return false;
    };
    let Some(limit) = limit.to_i64() else {
        return false;
    };
    if graph.has(node, Flags::UNKNOWN | Flags::OPEN_ENDED) {
        return false;
    }

    let count = graph.data_arcs(node).len() as i64;
    match validator {
        "MinItems" | "MinFields" => count >= limit,
        "MaxItems" | "MaxFields" => count <= limit,
        _ => false,
    }
}

/// The demand that a disjunction makes of a value of these `kinds`. Returns `None` if every such
/// value is accepted, as every string is by `*"small" | string`.
pub(crate) fn of_disjunction(graph: &Graph, disjunction: ExprId, kinds: Kinds) -> Option<Demand> {
    let branches = branches::flatten(graph, Conjunct::bare(disjunction));
    let mut accepted = Kinds::NULL;
    let mut literals = Vec::new();
    for branch in &branches {
        accepted = accepted | plain_type(graph, branch.expr).unwrap_or(Kinds::NONE);
        if let Some(Disjunct::Scalar(literal)) = branches::simple(graph, branch.expr) {
            literals.push(literal);
        }
    }
    if literals.contains(&Scalar::Bool(true)) && literals.contains(&Scalar::Bool(false)) {
        accepted = accepted | Kinds::BOOL;
    }

    if accepted.contains(kinds) {
        None
    } else if literals.len() == branches.len() {
        Some(Demand::OneOf(literals))
    } else if let Some(Datum::Or(call, _)) = graph.datum_of(disjunction) {
        Some(Demand::Code(*call))
    } else {
        Some(Demand::Code(disjunction))
    }
}

/// The kinds of a constraint that is only a type, such as `int`, `[...string]` or `{[string]: _}`.
fn plain_type(graph: &Graph, constraint: ExprId) -> Option<Kinds> {
    let code = graph.code();
    let is_plain = |expr| plain_type(graph, expr).is_some();
    match code.expr(constraint) {
        Expr::Kind(kinds) => Some(kinds),
        Expr::Disjunction(_) => code.kind_union(constraint),
        Expr::List(id) => match code.list(ListId(id))?[..] {
            [Element::Rest(rest)] if rest.is_none_or(is_plain) => Some(Kinds::LIST),
            _ => None,
        },
        Expr::Struct(id) => match code.declarations(StructId(id)) {
            [] if code.struct_literal(StructId(id))?.open => Some(Kinds::STRUCT),
            [Declared::Pattern { pattern, slot }] if is_plain(*pattern) && is_plain(slot.value) => {
                Some(Kinds::STRUCT)
            }
            _ => None,
        },
        _ => None,
    }
}

/// Whether the body of a condition has `_|_` or `error(…)`, and so is meant to reject a value.
pub(crate) fn is_rejection(graph: &Graph, body: ExprId) -> bool {
    let code = graph.code();
    let mut open = vec![body];
    while let Some(expr) = open.pop() {
        match code.expr(expr) {
            Expr::Bottom => return true,
            Expr::Call(call) if code.expr(code.callee(call)) == Expr::Core(Core::Error) => {
                return true;
            }
            Expr::Unify(operands) => open.extend(code.operand_ids(operands)),
            Expr::Struct(id) => {
                let declarations = code.declarations(StructId(id)).iter();
                open.extend(declarations.filter_map(|declared| match declared {
                    Declared::Field(field) if field.presence == Presence::Member => {
                        Some(field.slot.value)
                    }
                    Declared::Embedding(value) => Some(*value),
                    Declared::Comprehension(id) => {
                        Some(code.comprehension(ComprehensionId(*id))?.value)
                    }
                    _ => None,
                }));
            }
            _ => {}
        }
    }
    false
}
