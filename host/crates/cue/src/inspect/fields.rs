//! Fields and elements, including those that exist only as constraints.

use std::sync::Arc;

use thin_vec::ThinVec;

use crate::eval::Evaluator;
use crate::graph::{Conjunct, Flags, Graph, LabelMatcher, Pattern, Run, StructInfo};
use crate::intern::{Label, LabelKind};
use crate::limits::LimitExceeded;
use crate::order::sharing;
use crate::program::{Declared, Presence};
use crate::rules::cycles;
use crate::{Kinds, Node};

/// The class of a label.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldClass {
    /// `a`
    Regular,
    /// `_a`
    Hidden,
    /// `#A`
    Definition,
    /// `_#A`
    HiddenDefinition,
    /// An element of a list.
    Element,
}

/// A field of a struct, or an element of a list.
#[derive(Clone, Copy, Debug)]
pub struct FieldArc {
    /// The label.
    pub label: Label,
    /// The class of the label.
    pub class: FieldClass,
    /// Whether it is regular, required or optional.
    pub presence: Presence,
    /// Its node.
    pub node: Node,
}

/// The public description of an arc. `None` for an optional field and for a node without a label.
pub(crate) fn describe(graph: &Graph, arc: Node) -> Option<FieldArc> {
    let data = graph.node(arc);
    if data.presence == Presence::Optional {
        return None;
    }
    let class = class(data.label)?;
    Some(FieldArc {
        label: data.label,
        class,
        presence: data.presence,
        node: graph.deref(arc),
    })
}

fn class(label: Label) -> Option<FieldClass> {
    Some(match label.kind() {
        LabelKind::Regular => FieldClass::Regular,
        LabelKind::Hidden => FieldClass::Hidden,
        LabelKind::Definition => FieldClass::Definition,
        LabelKind::HiddenDefinition => FieldClass::HiddenDefinition,
        LabelKind::Index => FieldClass::Element,
        LabelKind::Anonymous => return None,
    })
}

/// The optional fields of a node that are not set, as unevaluated nodes.
///
/// The evaluator creates no arc for a plain optional field, so this adds the missing arcs to
/// `node`. They stay optional, and do not change its value.
pub(super) fn optional_fields(eval: &mut Evaluator, node: Node) -> Vec<Node> {
    let node = eval.graph.deref(node);
    let program = Arc::clone(&eval.program);
    let mut labels = Vec::new();
    for StructInfo { literal, .. } in &eval.graph.node(node).structs {
        let Some(structure) = program.code.struct_literal(*literal) else {
            continue;
        };
        for declared in &structure.declarations {
            if let Declared::Field(field) = declared
                && field.presence == Presence::Optional
                && !labels.contains(&field.label)
            {
                labels.push(field.label);
            }
        }
    }
    // Optional fields with computed labels.
    for arc in &eval.graph.node(node).arcs {
        let data = eval.graph.node(*arc);
        if data.presence == Presence::Optional && !labels.contains(&data.label) {
            labels.push(data.label);
        }
    }
    let arcs: Vec<Node> = labels
        .into_iter()
        .filter_map(|label| {
            eval.arc(node, label, Presence::Optional, |_, _| Ok(()))
                .ok()
        })
        .collect();
    arcs.into_iter()
        .filter(|arc| eval.graph.node(*arc).presence == Presence::Optional)
        .collect()
}

/// The fields of a node that are only constraints (`a?: …`), made into nodes on demand.
pub(crate) fn constraints(
    eval: &mut Evaluator,
    node: Node,
) -> Result<Vec<FieldArc>, LimitExceeded> {
    let mut out = Vec::new();
    for arc in optional_fields(eval, node) {
        eval.settle_now(arc)?;
        let label = eval.graph.node(arc).label;
        eval.refuse_if_closed(arc);
        if let Some(class) = class(label) {
            out.push(FieldArc {
                label,
                class,
                presence: Presence::Optional,
                node: eval.graph.deref(arc),
            });
        }
    }
    Ok(out)
}

/// The label and value of each pattern constraint, as nodes made on demand.
pub(crate) fn patterns(
    eval: &mut Evaluator,
    node: Node,
) -> Result<Vec<(Node, Node)>, LimitExceeded> {
    let node = eval.graph.deref(node);
    let program = Arc::clone(&eval.program);

    let mut out = Vec::new();
    let mut seen = Vec::new();
    for StructInfo {
        literal,
        frame,
        info,
    } in eval.graph.node(node).structs.clone()
    {
        if seen.contains(&(literal, frame)) {
            continue;
        }
        seen.push((literal, frame));
        let Some(structure) = program.code.struct_literal(literal) else {
            continue;
        };
        for declared in &structure.declarations {
            let Declared::Pattern { pattern, slot } = declared else {
                continue;
            };
            let pattern = eval.inline_node(*pattern, frame, node);
            let value = placeholder(&mut eval.graph, node);
            let env = if slot.framed {
                eval.graph.alias_frame(frame, value, Label::NONE)
            } else {
                frame
            };
            let info = cycles::optional_info(&mut eval.graph, info);
            let conjunct = Conjunct {
                expr: slot.value,
                env,
                info,
            };
            if eval.add_conjunct(value, conjunct).is_ok() {
                eval.settle_now(pattern)?;
                eval.settle_now(value)?;
                out.push((eval.graph.deref(pattern), eval.graph.deref(value)));
            }
        }
    }
    Ok(out)
}

/// The arcs of a node together with `constraints`, the nodes of its unset optional fields, in
/// output order.
pub(crate) fn ordered_with(eval: &mut Evaluator, node: Node, constraints: &[Node]) -> Vec<Node> {
    let node = eval.graph.deref(node);
    let (original, ..) = sharing::follow(&eval.graph, node);
    if original != node {
        let more = optional_fields(eval, original);
        let order: Vec<Label> = eval
            .order
            .arcs_with(&eval.graph, original, &more)
            .into_iter()
            .map(|arc| eval.graph.node(arc).label)
            .collect();
        return order
            .into_iter()
            .filter_map(|label| eval.graph.find_arc(node, label))
            .collect();
    }
    eval.order.arcs_with(&eval.graph, node, constraints)
}

/// The fields of a struct in order, including field constraints.
pub(crate) fn all_fields(eval: &mut Evaluator, node: Node) -> Run<Vec<FieldArc>> {
    let optional = optional_fields(eval, node);
    let order = if optional.is_empty() {
        eval.order.arcs(&eval.graph, node)
    } else {
        ordered_with(eval, node, &optional)
    };
    let mut fields = Vec::new();
    for arc in order {
        let label = eval.graph.node(arc).label;
        let presence = eval.graph.node(arc).presence;
        if let Some(class) = class(label) {
            eval.ensure(arc)?;
            fields.push(FieldArc {
                label,
                class,
                presence,
                node: arc,
            });
        }
    }
    Ok(fields)
}

/// The elements of a list that are there.
pub(crate) fn elements(eval: &mut Evaluator, node: Node) -> Run<Vec<Node>> {
    eval.ensure_arcs(node)?;
    let mut elements = eval.order.arcs(&eval.graph, node);
    elements.retain(|arc| eval.graph.node(*arc).label.is_index());
    elements.sort_by_key(|arc| eval.graph.node(*arc).label.id());
    elements
        .iter()
        .try_for_each(|element| eval.ensure(*element))?;
    Ok(elements)
}

/// The constraint of `[string]: …`, if the node has such a pattern.
pub(crate) fn any_field(eval: &mut Evaluator, node: Node) -> Run<Option<Node>> {
    let node = eval.graph.deref(node);
    let mut patterns = eval
        .graph
        .state(node)
        .map_or_else(ThinVec::new, |state| state.patterns.clone());
    patterns.retain(|pattern| match pattern.matcher {
        LabelMatcher::Kinds(kinds) => kinds.intersects(Kinds::STRING),
        LabelMatcher::Node(label) => {
            eval.graph.kinds(label).contains(Kinds::STRING) && !eval.graph.is_constrained(label)
        }
        LabelMatcher::Text(_) | LabelMatcher::Regex(..) => false,
    });
    if patterns.is_empty() {
        return Ok(None);
    }
    let value = placeholder(&mut eval.graph, node);
    for Pattern {
        slot, env, info, ..
    } in patterns
    {
        let env = if slot.framed {
            eval.graph.alias_frame(env, value, Label::NONE)
        } else {
            env
        };
        let info = cycles::optional_info(&mut eval.graph, info);
        eval.add_conjunct(
            value,
            Conjunct {
                expr: slot.value,
                env,
                info,
            },
        )?;
    }
    eval.ensure(value)?;
    Ok(Some(value))
}

/// The `T` of an open list's `...T`.
pub(crate) fn any_element(eval: &mut Evaluator, node: Node) -> Run<Option<Node>> {
    element_type(eval, node)
        .map(|value| eval.ensure(value).map(|()| value))
        .transpose()
}

/// Like [`any_element`], as an unevaluated node.
pub(crate) fn element_type(eval: &mut Evaluator, node: Node) -> Option<Node> {
    let graph = &mut eval.graph;
    let node = graph.deref(node);
    let list = graph
        .state(node)?
        .list
        .clone()
        .filter(|list| list.length.is_none())?;
    let value = placeholder(graph, node);
    for conjunct in list.rests.into_iter().filter_map(|(_, rest)| rest) {
        let info = cycles::optional_info(&mut eval.graph, conjunct.info);
        // A new node has no subscribers, so nothing is evaluated that could stop.
        eval.add_conjunct(value, Conjunct { info, ..conjunct })
            .ok()?;
    }
    Some(value)
}

/// A node that stands for any field or element of its parent.
fn placeholder(graph: &mut Graph, parent: Node) -> Node {
    let value = graph.new_node(parent, Label::NONE, Presence::Optional);
    graph.set(value, Flags::FORCE_SEALED);
    value
}
