//! The shape of a settled node.

use pravo_diag::Span;

use crate::eval::Evaluator;
use crate::graph::{
    BottomId, Bound, Disjunct, ErrorCode, Flags, Graph, NoValue, Phase, Run, Scalar, StructInfo,
    ValidatorCheck, spans,
};
use crate::order::FieldOrder;
use crate::program::{Declared, Operator, Presence, StructId};
use crate::{Kinds, Node, Value};

/// What a settled node is.
#[derive(Clone, Debug, PartialEq)]
pub enum Shape {
    /// It is not settled: it waits for something.
    Waiting,
    /// An error.
    Bottom,
    /// A concrete scalar.
    Scalar(Value),
    /// A struct. If `open_ended`, an answer may still add fields.
    Struct {
        /// Whether fields may come with an answer.
        open_ended: bool,
    },
    /// A list of so many elements; `open` if more may follow.
    List {
        /// How many elements there are.
        length: usize,
        /// Whether more may follow.
        open: bool,
    },
    /// Not known before the apply.
    Pending(Kinds),
    /// Not concrete: kinds and bounds.
    Constraint {
        /// The kinds that it may have.
        kinds: Kinds,
        /// Its bounds.
        bounds: Vec<(Operator, Value)>,
        /// The spans of its validators.
        validators: Vec<Span>,
    },
    /// The disjuncts, each with whether it is a default.
    Disjunction(Vec<(Choice, bool)>),
}

/// One disjunct of a [`Shape::Disjunction`].
#[derive(Clone, Debug, PartialEq)]
pub enum Choice {
    /// A scalar.
    Scalar(Value),
    /// Some kinds.
    Kinds(Kinds),
    /// A node.
    Node(Node),
}

/// A settled node that is concrete, its defaults taken.
pub(crate) enum Concrete {
    /// A scalar.
    Scalar(Scalar),
    /// A struct: its regular fields in order.
    Struct(Vec<Node>),
    /// A list: its elements in order.
    List(Vec<Node>),
}

/// The shape of a node. Defaults are not taken.
pub(crate) fn shape(graph: &Graph, node: Node) -> Shape {
    let node = graph.deref(node);
    let data = graph.node(node);
    if data.bottom != BottomId::NONE {
        return Shape::Bottom;
    }
    if let Some(scalar) = data.scalar {
        return Shape::Scalar(graph.scalars.value(scalar));
    }
    if data.phase != Phase::Settled {
        return Shape::Waiting;
    }

    if let Some(state) = &data.state
        && !state.disjuncts.is_empty()
    {
        let choices = state.disjuncts.iter().map(|(disjunct, default)| {
            let choice = match disjunct {
                Disjunct::Scalar(scalar) => Choice::Scalar(graph.scalars.value(*scalar)),
                Disjunct::Kinds(kinds) => Choice::Kinds(*kinds),
                Disjunct::Node(node) => Choice::Node(graph.deref(*node)),
            };
            (choice, *default)
        });
        return Shape::Disjunction(choices.collect());
    }

    if data.flags.contains(Flags::UNKNOWN) && !graph.is_composite(node) {
        return Shape::Pending(data.kinds);
    }
    if data.kinds == Kinds::STRUCT && !graph.is_only_validated(node) {
        return Shape::Struct {
            open_ended: data.flags.contains(Flags::OPEN_ENDED),
        };
    }
    if data.kinds == Kinds::LIST && !graph.is_only_validated(node) {
        let list = data.state.as_ref().and_then(|state| state.list.as_ref());
        let open = list.is_some_and(|list| list.length.is_none());
        return Shape::List {
            length: graph.list_length(node) as usize,
            open,
        };
    }

    let Some(state) = &data.state else {
        return Shape::Constraint {
            kinds: data.kinds,
            bounds: Vec::new(),
            validators: Vec::new(),
        };
    };
    let mut bounds = state.bounds.to_vec();
    bounds.sort_by_key(|bound| spans::of_expr(graph, bound.expr));
    let bounds = bounds
        .iter()
        .map(|bound| (bound.operator, graph.scalars.value(bound.value)))
        .collect();
    let validators = state
        .validators
        .iter()
        .filter(|validator| !matches!(validator.check, ValidatorCheck::Equality(..)))
        .map(|validator| validator.expr)
        .chain(state.function)
        .map(|expr| spans::of_expr(graph, expr))
        .collect();
    Shape::Constraint {
        kinds: data.kinds,
        bounds,
        validators,
    }
}

/// The top level of a concrete node. `None` if it is not concrete or lacks a required field.
pub(crate) fn concrete(graph: &Graph, order: &FieldOrder, node: Node) -> Option<Concrete> {
    // Follow defaults down to a node that is not a disjunction.
    let mut node = graph.original(node);
    for _ in 0..64 {
        let data = graph.node(node);
        if data.bottom != BottomId::NONE {
            return None;
        }
        if let Some(scalar) = data.scalar {
            return Some(Concrete::Scalar(scalar));
        }
        if data.phase != Phase::Settled {
            return None;
        }
        if data
            .state
            .as_ref()
            .is_none_or(|state| state.disjuncts.is_empty())
        {
            break;
        }
        match graph.default_of(node)? {
            Disjunct::Scalar(scalar) => return Some(Concrete::Scalar(scalar)),
            Disjunct::Node(default) => node = graph.deref(default),
            Disjunct::Kinds(_) => return None,
        }
    }

    let data = graph.node(node);
    if data.flags.contains(Flags::UNKNOWN) && !graph.is_composite(node)
        || graph.is_only_validated(node)
    {
        return None;
    }
    match data.kinds {
        Kinds::STRUCT => {
            if data
                .arcs
                .iter()
                .any(|arc| graph.node(*arc).presence == Presence::Required)
            {
                return None;
            }
            let mut fields = order.arcs(graph, node);
            fields.retain(|arc| {
                graph.node(*arc).label.is_regular() && graph.node(*arc).presence == Presence::Member
            });
            Some(Concrete::Struct(fields))
        }
        Kinds::LIST => {
            let mut elements = order.arcs(graph, node);
            elements.retain(|arc| graph.node(*arc).label.is_index());
            elements.sort_by_key(|arc| graph.node(*arc).label.id());
            Some(Concrete::List(elements))
        }
        _ => None,
    }
}

/// The default of a disjunction, if it has a default and is no longer choosing.
pub(crate) fn default_choice(graph: &Graph, node: Node) -> Option<Choice> {
    let node = graph.deref(node);
    if graph.is_choosing(node) {
        return None;
    }
    Some(match graph.default_of(node)? {
        Disjunct::Scalar(scalar) => Choice::Scalar(graph.scalars.value(scalar)),
        Disjunct::Kinds(kinds) => Choice::Kinds(kinds),
        Disjunct::Node(node) => Choice::Node(graph.deref(node)),
    })
}

/// The kinds that a value may have, narrowed by its bounds.
pub(crate) fn bounded_kinds(graph: &Graph, node: Node) -> Kinds {
    let node = graph.deref(node);
    let Some(state) = graph.state(node) else {
        return graph.node(node).kinds;
    };
    if state.disjuncts.is_empty() {
        let kinds = |bound: &Bound| match (bound.operator, graph.scalars.kind(bound.value)) {
            (Operator::NotEqual, Kinds::NULL) => Kinds(Kinds::TOP.0 & !Kinds::NULL.0),
            (_, kinds) if Kinds::NUMBER.contains(kinds) => Kinds::NUMBER,
            (_, kinds) => kinds,
        };
        return state
            .bounds
            .iter()
            .fold(graph.node(node).kinds, |all, bound| all & kinds(bound));
    }
    state
        .disjuncts
        .iter()
        .fold(Kinds::NONE, |all, (disjunct, _)| {
            all | match disjunct {
                Disjunct::Scalar(scalar) => graph.scalars.kind(*scalar),
                Disjunct::Kinds(kinds) => *kinds,
                Disjunct::Node(node) => bounded_kinds(graph, *node),
            }
        })
}

/// A fully concrete value with defaults taken. The error is `None` if a part is unknown.
pub(crate) fn concrete_value(
    eval: &mut Evaluator,
    node: Node,
) -> Run<Result<Value, Option<(ErrorCode, String)>>> {
    Ok(eval.value_tree(node)?.map_err(|unread| match unread {
        NoValue::Bottom(bottom) => Some((
            eval.graph.code_of(bottom),
            eval.report().bottom_text(bottom),
        )),
        NoValue::Open(kinds) => Some((ErrorCode::Incomplete, format!("incomplete value {kinds}"))),
        NoValue::Unknown => None,
    }))
}

/// Like [`Graph::is_struct`], but also true of braces that hold only undecided comprehensions.
pub(crate) fn is_struct_so_far(graph: &Graph, node: Node) -> bool {
    let data = graph.node(graph.deref(node));
    let plain = |literal: StructId| {
        let literal = graph.code().struct_literal(literal);
        literal.is_some_and(|literal| {
            !literal
                .declarations
                .iter()
                .any(|declared| matches!(declared, Declared::Embedding(_)))
        })
    };
    graph.is_struct(node)
        || (data.kinds.intersects(Kinds::STRUCT)
            && data
                .structs
                .iter()
                .any(|StructInfo { literal, .. }| plain(*literal)))
}
