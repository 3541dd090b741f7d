//! Arcs of a struct, and whether braces around embeddings make a struct.

use super::errors;
use crate::graph::{BottomId, Disjunct, ErrorCode, Flags, Graph, Reason, StructInfo};
use crate::hosting::Tracer;
use crate::intern::Label;
use crate::program::{ComprehensionId, Declared, Expr, Presence, StructId};
use crate::{Kinds, Node};

/// Finds or creates the arc of a label, without adding conjuncts. An existing arc gets the stronger
/// of the two presences. Returns the arc, and whether it is new.
pub(crate) fn insert_arc(
    graph: &mut Graph,
    tracer: &Tracer,
    node: Node,
    label: Label,
    presence: Presence,
) -> (Node, bool) {
    if let Some(arc) = graph.find_arc(node, label) {
        if presence < graph.node(arc).presence {
            graph.node_mut(arc).presence = presence;
            if presence == Presence::Member
                && !graph.has(node, Flags::TEMPLATE)
                && !label.is_definition()
            {
                graph.clear(arc, Flags::TEMPLATE);
            }
        }
        return (arc, false);
    }

    if graph.has(node, Flags::SIZED) && presence == Presence::Member && label.is_regular() {
        let text = format!(
            "adding field {} is not allowed: the fields have already been counted",
            graph.scalars.texts.get(label.text())
        );
        let bottom = errors::create(
            graph,
            tracer,
            ErrorCode::Eval,
            node,
            Reason::AddedLate(text),
            Vec::new(),
        );
        graph.fail(node, bottom);
    }
    (graph.push_arc(node, label, presence), true)
}

/// Whether a node defaults to a struct because no embedding gave it another kind.
pub(crate) fn defaults_to_struct(graph: &Graph, node: Node) -> bool {
    let data = graph.node(node);
    !data.structs.is_empty()
        && (!data.flags.contains(Flags::TOP) || may_have_fields(graph, node))
        && data.state.as_ref().is_none_or(|state| {
            state.disjuncts.is_empty()
                && state.bounds.is_empty()
                && state.validators.is_empty()
                && state.list.is_none()
        })
        && !embeds_top(graph, node)
}

/// Whether a node has validators and, besides them, only braces whose comprehensions yielded
/// nothing. These are the empty struct.
pub(crate) fn is_validated_empty_struct(graph: &Graph, node: Node) -> bool {
    let data = graph.node(node);
    if !data.flags.contains(Flags::EMBEDS)
        || data
            .flags
            .intersects(Flags::UNKNOWN | Flags::OPEN_ENDED | Flags::TOP)
    {
        return false;
    }

    let has_comprehension = |one: &StructInfo| {
        graph
            .code()
            .declarations(one.literal)
            .iter()
            .any(|declared| matches!(declared, Declared::Comprehension(_)))
    };
    data.kinds.intersects(Kinds::STRUCT)
        && data.bottom == BottomId::NONE
        && graph.is_only_validated(node)
        && graph
            .state(node)
            .is_some_and(|state| state.disjuncts.is_empty())
        && data.structs.iter().any(has_comprehension)
        && !data
            .structs
            .iter()
            .any(|one| graph.info(one.info).conditional)
}

/// Whether a literal has a comprehension with named fields. Without one, braces around `_` are `_`.
fn may_have_fields(graph: &Graph, node: Node) -> bool {
    let names = |declared: &Declared| match declared {
        Declared::Comprehension(id) => graph
            .code()
            .comprehension(ComprehensionId(*id))
            .is_some_and(|comprehension| {
                let Expr::Struct(body) = graph.code().expr(comprehension.value) else {
                    return true;
                };
                let body = graph.code().declarations(StructId(body));
                body.is_empty()
                    || !body
                        .iter()
                        .all(|declared| matches!(declared, Declared::Dynamic { .. }))
            }),
        _ => false,
    };
    graph
        .node(node)
        .structs
        .iter()
        .filter_map(|one| graph.code().struct_literal(one.literal))
        .any(|literal| literal.declarations.iter().any(names))
}

/// Whether some embedding is `_` itself, which leaves the kind open.
fn embeds_top(graph: &Graph, node: Node) -> bool {
    graph.node(node).structs.iter().any(|StructInfo { literal, .. }| {
        graph.code().struct_literal(*literal).is_some_and(|literal| {
            literal.declarations.iter().any(|declared| {
                matches!(declared, Declared::Embedding(value)
                        if matches!(graph.code().expr(*value), Expr::Kind(kinds) if kinds == Kinds::TOP))
            })
        })
    })
}

/// Whether a node, or one of its disjuncts, is a struct only because its embeddings yielded
/// nothing.
pub(crate) fn is_struct_by_default(graph: &Graph, node: Node) -> bool {
    let data = graph.node(graph.deref(node));
    let own = data.kinds.intersects(Kinds::STRUCT)
        && data.flags.contains(Flags::EMBEDS)
        && !data.flags.contains(Flags::STRUCT);
    let branch = |(disjunct, _): &(Disjunct, bool)| matches!(disjunct, Disjunct::Node(branch) if is_struct_by_default(graph, *branch));
    own || data
        .state
        .as_ref()
        .is_some_and(|state| state.disjuncts.iter().any(branch))
}

/// Whether a literal of a node declares a field that is neither optional nor required.
pub(crate) fn declares_member(graph: &Graph, node: Node, label: Label) -> bool {
    let mut declarations = graph
        .node(node)
        .structs
        .iter()
        .flat_map(|StructInfo { literal, .. }| graph.code().declarations(*literal));
    declarations.any(|declared| matches!(declared, Declared::Field(field) if field.label == label && field.presence == Presence::Member))
}

/// How many optional and required fields a struct declares that are not there.
pub(crate) fn missing_fields(graph: &Graph, node: Node) -> usize {
    let node = graph.deref(node);
    let arcs = &graph.node(node).arcs;
    let presence = |label: Label| {
        arcs.iter()
            .map(|arc| graph.node(*arc))
            .find(|arc| arc.label == label)
            .map(|arc| arc.presence)
    };

    let mut missing: Vec<Label> = Vec::new();
    for StructInfo { literal, .. } in &graph.node(node).structs {
        let Some(structure) = graph.code().struct_literal(*literal) else {
            continue;
        };
        for declared in &structure.declarations {
            if let Declared::Field(field) = declared
                && field.presence != Presence::Member
                && field.label.is_regular()
                && presence(field.label) != Some(Presence::Member)
                && !missing.contains(&field.label)
            {
                missing.push(field.label);
            }
        }
    }
    missing.len()
}
