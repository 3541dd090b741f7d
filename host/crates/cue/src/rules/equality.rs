//! Compares the constraints of two nodes.

use std::hash::BuildHasher;

use crate::Node;
use crate::graph::{
    BottomId, Bound, Disjunct, FrameId, Graph, NodeState, Scalar, StructInfo, Validator,
    ValidatorCheck, versions,
};
use crate::intern::Label;
use crate::program::{Declared, Element, Expr, ExprId, ListId, Presence, Slot, StructId};

/// An optional field that is not set.
struct OptionalField {
    label: Label,
    slot: Slot,
    /// The frame in which the value is evaluated.
    frame: FrameId,
}

/// Hashes the scalars of an evaluated value down to a depth. Identical values have equal hashes.
pub(crate) fn digest(graph: &Graph, value: Disjunct, depth: u32) -> u64 {
    let hasher = foldhash::fast::FixedState::default();
    let data = match value {
        // Equal numbers and bytes may have different ids.
        Disjunct::Scalar(Scalar::Number(_) | Scalar::Bytes(_)) => return 0,
        Disjunct::Scalar(_) | Disjunct::Kinds(_) => return hasher.hash_one(value),
        Disjunct::Node(node) => graph.node(graph.deref(node)),
    };

    let own = data
        .scalar
        .map_or(0, |scalar| digest(graph, Disjunct::Scalar(scalar), 0));
    let members = data
        .arcs
        .iter()
        .filter(|arc| depth > 0 && graph.node(**arc).presence == Presence::Member);
    members
        .map(|arc| {
            hasher.hash_one((
                graph.node(*arc).label,
                digest(graph, Disjunct::Node(*arc), depth - 1),
            ))
        })
        .fold(own, u64::wrapping_add)
}

/// Whether two nodes have the same bounds and validators, in any order.
pub(crate) fn same_constraints(graph: &Graph, a: Node, b: Node) -> bool {
    // A concrete value has satisfied them.
    let is_concrete = |node: Node| {
        graph.node(node).bottom == BottomId::NONE
            && (graph.node(node).scalar.is_some() || graph.is_composite(node))
    };
    if is_concrete(a) && is_concrete(b) {
        return true;
    }

    let none = NodeState::default();
    let p = graph.state(a).unwrap_or(&none);
    let q = graph.state(b).unwrap_or(&none);
    if p.bounds.len() != q.bounds.len() || p.validators.len() != q.validators.len() {
        return false;
    }

    let bound = |x: &Bound| {
        q.bounds
            .iter()
            .any(|y| x.operator == y.operator && graph.scalars.same(x.value, y.value))
    };
    let validator = |x: &Validator| {
        q.validators.iter().any(|y| match (&x.check, &y.check) {
            (ValidatorCheck::Call(f, these), ValidatorCheck::Call(g, those)) => {
                graph.code().same_function(*f, *g) && these == those
                    || (x.expr, x.env) == (y.expr, y.env)
            }
            _ => x.expr == y.expr && versions::same_frame(graph, x.env, y.env),
        })
    };
    p.bounds.iter().all(bound) && p.validators.iter().all(validator)
}

/// Whether two nodes have the same optional fields that are not set.
pub(crate) fn same_optional_fields(graph: &Graph, a: Node, b: Node) -> bool {
    let x = optional_fields(graph, a);
    let y = optional_fields(graph, b);
    let same = |one: &OptionalField, other: &OptionalField| {
        let comparison = SyntaxComparison {
            graph,
            frames: (one.frame, other.frame),
        };
        one.label == other.label && comparison.same_slot(one.slot, other.slot, 0)
    };

    // Both lists are sorted by label, so one pass finds the candidates for each field.
    let covered = |some: &[OptionalField], all: &[OptionalField]| {
        let mut rest = all;
        some.iter().all(|one| {
            while let [first, others @ ..] = rest
                && first.label < one.label
            {
                rest = others;
            }
            rest.iter()
                .take_while(|other| other.label == one.label)
                .any(|other| same(one, other))
        })
    };

    // Forks of one node mostly list the same fields in the same order.
    let in_order = x.len() == y.len() && x.iter().zip(&y).all(|(one, other)| same(one, other));
    in_order || covered(&x, &y) && covered(&y, &x)
}

/// The sorted, distinct labels of the optional fields that are not set.
pub(crate) fn optional_labels(graph: &Graph, node: Node) -> Vec<Label> {
    let fields = optional_fields(graph, node);
    let mut labels: Vec<Label> = fields.iter().map(|field| field.label).collect();
    labels.dedup();
    labels
}

/// The optional fields that the literals of a node declare and that are not set, sorted by label.
fn optional_fields(graph: &Graph, node: Node) -> Vec<OptionalField> {
    let mut out = Vec::new();
    for StructInfo { literal, frame, .. } in &graph.node(node).structs {
        for declared in graph.code().declarations(*literal) {
            if let Declared::Field(field) = declared
                && field.presence == Presence::Optional
                && !has_member(graph, node, field.label)
            {
                out.push(OptionalField {
                    label: field.label,
                    slot: field.slot,
                    frame: *frame,
                });
            }
        }
    }
    out.sort_by_key(|field| field.label);
    out
}

fn has_member(graph: &Graph, node: Node, label: Label) -> bool {
    graph
        .find_arc(node, label)
        .is_some_and(|arc| graph.node(arc).presence == Presence::Member)
}

/// Compares expressions by their syntax, each in its own frame. `depth` counts the struct literals
/// that were entered.
struct SyntaxComparison<'g> {
    graph: &'g Graph,
    frames: (FrameId, FrameId),
}

impl SyntaxComparison<'_> {
    /// Whether the values of two fields or elements are the same. The frame of an alias counts as
    /// one more level of `depth`.
    fn same_slot(&self, a: Slot, b: Slot, depth: u32) -> bool {
        let is_itself = a == b && versions::same_frame(self.graph, self.frames.0, self.frames.1);
        is_itself
            || a.framed == b.framed
                && self.same_expression(a.value, b.value, depth + u32::from(a.framed))
    }

    /// Whether two expressions are written alike and refer to the same fields. Forms that are not
    /// listed here count as different.
    fn same_expression(&self, a: ExprId, b: ExprId, depth: u32) -> bool {
        let code = self.graph.code();
        stacker::maybe_grow(64 * 1024, 1024 * 1024, || {
            match (code.expr(a), code.expr(b)) {
                (
                    x @ (Expr::Kind(_) | Expr::Text(_) | Expr::Int(_) | Expr::Bool(_) | Expr::Null),
                    y,
                ) => x == y,

                (
                    Expr::Bound {
                        operator: p,
                        operand: x,
                    },
                    Expr::Bound {
                        operator: q,
                        operand: y,
                    },
                ) => p == q && self.same_expression(x, y, depth),

                (Expr::Field { up: x, label: p }, Expr::Field { up: y, label: q }) => {
                    p == q && self.same_scope(x, y, depth)
                }

                (Expr::Unify(x), Expr::Unify(y)) | (Expr::Disjunction(x), Expr::Disjunction(y)) => {
                    x.count == y.count
                        && code
                            .marked_operands(x)
                            .zip(code.marked_operands(y))
                            .all(|(x, y)| x.1 == y.1 && self.same_expression(x.0, y.0, depth))
                }

                (Expr::List(x), Expr::List(y)) => code
                    .list(ListId(x))
                    .zip(code.list(ListId(y)))
                    .is_some_and(|(x, y)| {
                        x.len() == y.len()
                            && x.iter()
                                .zip(y)
                                .all(|(x, y)| self.same_element(*x, *y, depth))
                    }),

                (Expr::Struct(x), Expr::Struct(y)) => {
                    let x = code.declarations(StructId(x));
                    let y = code.declarations(StructId(y));
                    x.len() == y.len()
                        && x.iter()
                            .zip(y)
                            .all(|(x, y)| self.same_declaration(x, y, depth + 1))
                }
                _ => false,
            }
        })
    }

    /// Whether two references start in the same scope, given that they go `a` and `b` frames up.
    /// The first `depth` frames belong to the compared expressions themselves.
    fn same_scope(&self, a: u32, b: u32, depth: u32) -> bool {
        match (a.checked_sub(depth), b.checked_sub(depth)) {
            (Some(a), Some(b)) => versions::same_frame(
                self.graph,
                self.graph.frame_up(self.frames.0, a),
                self.graph.frame_up(self.frames.1, b),
            ),
            _ => a == b,
        }
    }

    fn same_element(&self, a: Element, b: Element, depth: u32) -> bool {
        match (a, b) {
            (Element::Value(x), Element::Value(y)) => self.same_slot(x, y, depth),
            (Element::Rest(Some(x)), Element::Rest(Some(y))) => self.same_expression(x, y, depth),
            (Element::Rest(None), Element::Rest(None)) => true,
            _ => false,
        }
    }

    fn same_declaration(&self, a: &Declared, b: &Declared, depth: u32) -> bool {
        let (Declared::Field(x), Declared::Field(y)) = (a, b) else {
            return false;
        };
        (x.label, x.presence) == (y.label, y.presence) && self.same_slot(x.slot, y.slot, depth)
    }
}
