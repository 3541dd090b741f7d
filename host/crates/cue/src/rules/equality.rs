//! Compares the constraints of two nodes.

use std::hash::BuildHasher;

use crate::Node;
use crate::graph::{Bound, Check, Disjunct, FrameId, Graph, NodeState, Scalar, StructInfo, Validator, versions};
use crate::intern::Label;
use crate::program::{Declared, Expr, ExprId, Presence};

/// The label of an optional field, or the pattern of a pattern constraint.
#[derive(Clone, Copy, Debug)]
enum PermissionKey {
    Optional(Label),
    Pattern(ExprId),
}

/// The patterns and optional fields of a struct.
#[derive(Debug, Default)]
struct Permissions {
    /// The key, value expression and frame of each.
    fields: Vec<(PermissionKey, ExprId, FrameId)>,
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
    let own = data.scalar.map_or(0, |scalar| digest(graph, Disjunct::Scalar(scalar), 0));
    let members = data.arcs.iter().filter(|arc| depth > 0 && graph.node(**arc).presence == Presence::Member);
    members.map(|arc| hasher.hash_one((graph.node(*arc).label, digest(graph, Disjunct::Node(*arc), depth - 1)))).fold(own, u64::wrapping_add)
}

/// Whether two nodes have the same bounds and validators, in any order.
pub(crate) fn same_constraints(graph: &Graph, a: Node, b: Node) -> bool {
    let none = NodeState::default();
    let (p, q) = (graph.state(a).unwrap_or(&none), graph.state(b).unwrap_or(&none));
    if p.bounds.len() != q.bounds.len() || p.validators.len() != q.validators.len() {
        return false;
    }
    let bound = |x: &Bound| q.bounds.iter().any(|y| x.operator == y.operator && graph.scalars.same(x.value, y.value));
    let validator = |x: &Validator| {
        q.validators.iter().any(|y| match (&x.check, &y.check) {
            (Check::Call(f, these), Check::Call(g, those)) => {
                graph.code().same_function(*f, *g) && these == those || (x.expr, x.env) == (y.expr, y.env)
            }
            _ => x.expr == y.expr && versions::same_frame(graph, x.env, y.env),
        })
    };
    p.bounds.iter().all(bound) && p.validators.iter().all(validator)
}

/// The patterns of a node, and its optional fields that are not set.
fn permissions(graph: &Graph, node: Node) -> Permissions {
    let mut out = Permissions::default();
    for StructInfo { literal, frame, .. } in &graph.node(node).structs {
        let Some(literal) = graph.code().struct_literal(*literal) else { continue };
        for declared in &literal.declarations {
            let (key, slot) = match declared {
                Declared::Pattern { pattern, slot } => (PermissionKey::Pattern(*pattern), slot),
                Declared::Field(field) if field.presence == Presence::Optional && !has_member(graph, node, field.label) => {
                    (PermissionKey::Optional(field.label), &field.slot)
                }
                _ => continue,
            };
            let permission = (key, slot.value, *frame);
            if !out.fields.iter().any(|other| same_permission(graph, *other, permission)) {
                out.fields.push(permission);
            }
        }
    }
    out
}

fn has_member(graph: &Graph, node: Node, label: Label) -> bool {
    graph.find_arc(node, label).is_some_and(|arc| graph.node(arc).presence == Presence::Member)
}

fn same_permission(graph: &Graph, a: (PermissionKey, ExprId, FrameId), b: (PermissionKey, ExprId, FrameId)) -> bool {
    let key = match (a.0, b.0) {
        (PermissionKey::Optional(x), PermissionKey::Optional(y)) => x == y,
        (PermissionKey::Pattern(x), PermissionKey::Pattern(y)) => same_expression(graph, (x, a.2), (y, b.2)),
        _ => false,
    };
    key && same_expression(graph, (a.1, a.2), (b.1, b.2))
}

/// Whether two expressions are the same one in the same frame, or literals of the same value.
fn same_expression(graph: &Graph, a: (ExprId, FrameId), b: (ExprId, FrameId)) -> bool {
    if a.0 == b.0 && versions::same_frame(graph, a.1, b.1) {
        return true;
    }
    match (graph.code().expr(a.0), graph.code().expr(b.0)) {
        (Expr::Kind(x), Expr::Kind(y)) => x == y,
        (Expr::Text(x), Expr::Text(y)) => x == y,
        (Expr::Int(x), Expr::Int(y)) => x == y,
        (Expr::Bool(x), Expr::Bool(y)) => x == y,
        (Expr::Null, Expr::Null) => true,
        (Expr::Bound { operator: p, operand: x }, Expr::Bound { operator: q, operand: y }) => p == q && same_expression(graph, (x, a.1), (y, b.1)),
        _ => false,
    }
}

pub(crate) fn same_permissions(graph: &Graph, a: Node, b: Node) -> bool {
    let (x, y) = (permissions(graph, a), permissions(graph, b));
    let covered = |some: &[(PermissionKey, ExprId, FrameId)], all: &[(PermissionKey, ExprId, FrameId)]| {
        some.iter().all(|one| all.iter().any(|other| same_permission(graph, *one, *other)))
    };
    covered(&x.fields, &y.fields) && covered(&y.fields, &x.fields)
}
