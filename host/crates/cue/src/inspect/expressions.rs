//! Splits a value into the expressions that it was written as, like `Value.Expr` in CUE's Go API.

use std::sync::Arc;

use super::fields;
use crate::eval::Evaluator;
use crate::graph::{
    Conjunct, Datum, Flags, FollowedReference, FrameId, Graph, InfoId, NodeData, Run, StructInfo,
    Target, Term,
};
use crate::program::{Core, Declared, Expr, ExprId, FunctionId, Operands, Presence, StructId};
use crate::{Kinds, Node};

/// The outermost operator of a value.
pub(crate) enum Composition {
    /// Neither a conjunction nor a disjunction.
    Atom,
    /// The operands of `&`.
    And(Vec<Node>),
    /// The operands of `|`, each with whether it is marked as a default.
    Or(Vec<(Node, bool)>),
}

/// The target of a reference.
#[derive(Clone, Copy)]
pub(crate) enum Referent {
    /// A field.
    Field(Node),
    /// A function of a standard package.
    Function(&'static str),
}

/// Splits a value at its outermost operator.
pub(crate) fn decompose(eval: &mut Evaluator, node: Node) -> Run<Composition> {
    eval.ensure(node)?;
    let mut parts: Vec<(ExprId, FrameId)> = Vec::new();
    for conjunct in &eval.graph.node(node).conjuncts {
        if !parts.contains(&(conjunct.expr, conjunct.env)) {
            parts.push((conjunct.expr, conjunct.env));
        }
    }
    match parts.as_slice() {
        [] => Ok(Composition::Atom),
        [(expr, env)] => decompose_expr(eval, node, *expr, *env),
        _ => {
            let parts = parts
                .into_iter()
                .map(|(expr, env)| isolate(eval, expr, env, node));
            Ok(Composition::And(parts.collect::<Run<_>>()?))
        }
    }
}

/// Evaluates one expression alone, in a new node that has the same path as `at`.
fn isolate(eval: &mut Evaluator, expr: ExprId, env: FrameId, at: Node) -> Run<Node> {
    if let Some(Datum::Node(target)) = eval.graph.datum_of(expr).cloned() {
        eval.ensure(target)?;
        return Ok(target);
    }
    let part = blank_version(&mut eval.graph, at);
    eval.graph.node_mut(part).conjuncts.push(Conjunct {
        expr,
        env,
        info: InfoId::NONE,
    });
    eval.ensure(part)?;
    Ok(part)
}

/// Splits the only conjunct of `node` at its outermost operator. Calls of `and` and `or` count as
/// operators.
fn decompose_expr(
    eval: &mut Evaluator,
    node: Node,
    expr: ExprId,
    env: FrameId,
) -> Run<Composition> {
    match eval.graph.datum_of(expr) {
        Some(Datum::Node(target)) => return decompose(eval, *target),
        Some(Datum::Or(_, branches)) => {
            let branches = Arc::clone(branches)
                .iter()
                .map(|branch| Ok((isolate(eval, *branch, env, node)?, false)))
                .collect::<Run<_>>()?;
            return Ok(Composition::Or(branches));
        }
        Some(_) => return Ok(Composition::Atom),
        None => {}
    }
    if let Term::File(literal) = expr.term() {
        return decompose_struct(eval, node, literal, env);
    }

    match eval.graph.code().expr(expr) {
        Expr::Unify(operands) => Ok(Composition::And(
            isolate_operands(eval, operands, env, node)?
                .into_iter()
                .map(|(part, _)| part)
                .collect(),
        )),
        Expr::Disjunction(operands) => Ok(Composition::Or(isolate_operands(
            eval, operands, env, node,
        )?)),
        Expr::Struct(literal) => decompose_struct(eval, node, StructId(literal), env),
        Expr::Call(operands) if operands.count == 2 => match eval
            .graph
            .code()
            .expr(eval.graph.code().operand(operands, 0))
        {
            Expr::Core(core @ (Core::And | Core::Or)) => {
                let list = isolate(eval, eval.graph.code().operand(operands, 1), env, node)?;
                let elements = fields::elements(eval, list)?;
                let any = || elements.iter().map(|element| (*element, false)).collect();
                Ok(if core == Core::Or {
                    Composition::Or(any())
                } else {
                    Composition::And(elements)
                })
            }
            _ => Ok(Composition::Atom),
        },
        _ => Ok(Composition::Atom),
    }
}

/// Evaluates each operand alone. Returns its node, and whether it is marked as a default.
fn isolate_operands(
    eval: &mut Evaluator,
    operands: Operands,
    env: FrameId,
    node: Node,
) -> Run<Vec<(Node, bool)>> {
    let operands: Vec<_> = eval.graph.code().marked_operands(operands).collect();
    operands
        .into_iter()
        .map(|(operand, is_default)| Ok((isolate(eval, operand, env, node)?, is_default)))
        .collect()
}

/// Splits a struct literal into its embeddings and its own fields. Braces around one value are
/// transparent.
fn decompose_struct(
    eval: &mut Evaluator,
    node: Node,
    literal: StructId,
    env: FrameId,
) -> Run<Composition> {
    let program = Arc::clone(&eval.program);
    let Some(structure) = program.code.struct_literal(literal) else {
        return Ok(Composition::Atom);
    };
    let declarations = &structure.declarations;
    let embedded = declarations.iter().filter_map(|declared| {
        if let Declared::Embedding(value) = declared {
            Some(*value)
        } else {
            None
        }
    });
    let embedded: Vec<ExprId> = embedded.collect();

    // The embeddings are evaluated in the frame that the node has created for this literal.
    let structs = &eval.graph.node(eval.graph.deref(node)).structs;
    let instance = structs
        .iter()
        .find(|info| info.literal == literal && eval.graph.frame(info.frame).up == env);
    let Some(&StructInfo { frame, .. }) = instance else {
        return Ok(Composition::Atom);
    };
    if embedded.is_empty() {
        return Ok(Composition::Atom);
    }

    let mut parts = embedded
        .iter()
        .map(|value| isolate(eval, *value, frame, node))
        .collect::<Run<Vec<_>>>()?;
    match parts.as_slice() {
        [only] if structure.braces => return decompose(eval, *only),
        _ if declarations.len() > parts.len() || structure.open => {
            parts.push(own_fields(eval, node, literal, frame)?)
        }
        _ => {}
    }
    Ok(Composition::And(parts))
}

/// A new node with the declarations of a struct literal, apart from its embeddings and optional
/// fields.
fn own_fields(eval: &mut Evaluator, node: Node, literal: StructId, frame: FrameId) -> Run<Node> {
    let part = blank_version(&mut eval.graph, node);
    eval.graph.set(part, Flags::STRUCT);
    eval.graph.push_literal(part, literal, frame, InfoId::NONE);
    eval.unify_kinds(part, Kinds::STRUCT, ExprId::NONE)?;
    let program = Arc::clone(&eval.program);
    let declarations = program.code.declarations(literal);
    for (index, declared) in declarations.iter().enumerate() {
        match declared {
            Declared::Field(field) if field.presence == Presence::Optional => {}
            Declared::Field(field) => eval.declare(part, field, frame, InfoId::NONE)?,
            Declared::Embedding(_) => {}
            other => {
                eval.unify_declared(part, literal, index as u32, other, (frame, InfoId::NONE))?
            }
        }
    }
    eval.ensure(part)?;
    Ok(part)
}

/// The target of a value that is only a reference.
pub(crate) fn referent(eval: &mut Evaluator, node: Node) -> Run<Option<Referent>> {
    let [Conjunct { expr, env, .. }] = *eval.graph.node(node).conjuncts.as_slice() else {
        return Ok(None);
    };
    if let Some(Datum::Node(target)) = eval.graph.datum_of(expr) {
        return referent(eval, *target);
    }
    if !expr.is_expression() {
        return Ok(None);
    }
    match eval.graph.code().expr(expr) {
        Expr::Function(index) => Ok(eval
            .graph
            .code()
            .function(FunctionId(index))
            .map(|(_, function)| Referent::Function(function.name))),
        Expr::Field { .. } | Expr::Select { .. } | Expr::Index { .. }
            if eval.graph.code().starts_at_field(expr) =>
        {
            match eval.resolve(expr, env, node)? {
                Target::Node(target, _) => {
                    eval.ensure(target)?;
                    Ok(Some(Referent::Field(target)))
                }
                _ => Ok(None),
            }
        }
        _ => Ok(None),
    }
}

/// The end of the chain of references that an argument consists of, if any.
pub(crate) fn named_argument(graph: &Graph, node: Node) -> Option<Node> {
    let origins = &graph.state(node)?.origins;
    origins
        .iter()
        .rev()
        .find(|FollowedReference { bare, .. }| *bare)
        .map(|FollowedReference { target, .. }| *target)
}

/// A new node that unifies the given ones.
pub(crate) fn conjunction(eval: &mut Evaluator, parts: &[Node], at: Node) -> Run<Node> {
    let value = blank_version(&mut eval.graph, at);
    for part in parts {
        let expr = eval.graph.push_datum(Datum::Node(*part));
        eval.graph
            .node_mut(value)
            .conjuncts
            .push(Conjunct::bare(expr));
    }
    eval.ensure(value)?;
    Ok(value)
}

/// A new empty node with the same path as `node`.
fn blank_version(graph: &mut Graph, node: Node) -> Node {
    let NodeData {
        parent,
        label,
        presence,
        ..
    } = *graph.node(node);
    let version = graph.new_node(parent, label, presence);
    graph.set(
        version,
        Flags::FORCE_SEALED | Flags::INLINE | Flags::UNROOTED,
    );
    version
}
