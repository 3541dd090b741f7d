//! What exporters print beside a value: validators, names and comments.

use std::sync::Arc;

use pravo_diag::Span;

use crate::graph::{Flags, Graph, NO_NODE, ValidatorCheck, paths, spans};
use crate::intern::LabelKind;
use crate::program::{Operator, Presence};
use crate::{Kinds, Node, Value};

/// The arguments of the validators of a node, in their order.
pub(crate) fn validator_arguments(graph: &Graph, node: Node) -> Vec<Arc<[Value]>> {
    let arguments = |check: &ValidatorCheck| match check {
        ValidatorCheck::Call(_, arguments) => Some(Arc::clone(arguments)),
        ValidatorCheck::Match(..) => Some(Arc::default()),
        ValidatorCheck::Equality(..) => None,
    };
    checks(graph, graph.deref(node))
        .filter_map(arguments)
        .collect()
}

/// The function name of each validator other than `==x` and `!=x`; `None` for `matchN` and
/// `matchIf`.
pub(crate) fn validator_names(graph: &Graph, node: Node) -> Vec<Option<String>> {
    checks(graph, graph.deref(node))
        .filter(|check| !matches!(check, ValidatorCheck::Equality(..)))
        .map(|check| function_name(graph, check))
        .collect()
}

fn function_name(graph: &Graph, check: &ValidatorCheck) -> Option<String> {
    let ValidatorCheck::Call(function, _) = check else {
        return None;
    };
    let (package, function) = graph.code().function(*function)?;
    Some(format!(
        "{}.{}",
        package.rsplit('/').next().unwrap_or(package),
        function.name
    ))
}

/// The structs and lists that a node must be equal to, or must not.
pub(crate) fn equalities(graph: &Graph, node: Node) -> Vec<(Operator, Node)> {
    checks(graph, node)
        .filter_map(|check| {
            if let ValidatorCheck::Equality(operator, target) = check {
                Some((*operator, *target))
            } else {
                None
            }
        })
        .collect()
}

fn checks(graph: &Graph, node: Node) -> impl Iterator<Item = &ValidatorCheck> {
    graph
        .state(node)
        .into_iter()
        .flat_map(|state| &state.validators)
        .map(|validator| &validator.check)
}

/// The text of the label of a field.
pub(crate) fn label_text_of(graph: &Graph, field: Node) -> &str {
    graph.scalars.texts.get(graph.node(field).label.text())
}

/// Whether a node is the value of an operand, or a part of it.
pub(crate) fn is_operand(graph: &Graph, node: Node) -> bool {
    graph.has(graph.deref(node), Flags::UNROOTED)
}

/// The label of the nearest node, from `node` upwards, that has a conjunct with the span `place`.
pub(crate) fn label_under(graph: &Graph, node: Node, place: Span) -> Option<String> {
    let mut at = graph.deref(node);
    while at != NO_NODE {
        if spans::of_conjuncts(graph, at).contains(&place) {
            return Some(paths::label_name(graph, graph.node(at).label).to_string());
        }
        at = graph.node(at).parent;
    }
    None
}

/// The names on the path to `node`, and the node at which that path starts: `top` if `node` is
/// below it, or else the root of the package. The error describes a step that has no name.
pub(crate) fn names_to(
    graph: &Graph,
    node: Node,
    top: Node,
) -> Result<(Vec<String>, Node), &'static str> {
    let mut names = Vec::new();
    let mut at = node;
    while at != top && graph.node(at).parent != NO_NODE {
        let data = graph.node(at);
        match data.label.kind() {
            LabelKind::Regular => names.push(paths::label_name(graph, data.label)),
            LabelKind::Definition => names.push(paths::label_name(graph, data.label).split_off(1)),
            LabelKind::Hidden | LabelKind::HiddenDefinition => return Err("a hidden field"),
            LabelKind::Index => return Err("an element of a list"),
            LabelKind::Anonymous if data.flags.contains(Flags::INLINE) => {}
            LabelKind::Anonymous
                if data.presence == Presence::Optional
                    && graph.node(data.parent).kinds == Kinds::STRUCT =>
            {
                names.push("_".into())
            }
            LabelKind::Anonymous => return Err("a value without a name"),
        }
        at = data.parent;
    }
    names.reverse();
    Ok((names, at))
}

/// The doc comments of the fields that declare a node.
pub(crate) fn documentation(graph: &Graph, node: Node) -> Vec<&str> {
    let mut out: Vec<&str> = Vec::new();
    for conjunct in &graph.node(node).conjuncts {
        for text in graph
            .code()
            .documentation
            .get(&conjunct.expr)
            .into_iter()
            .flatten()
        {
            let text = &**graph.code().interner.get(*text);
            if !out.contains(&text) {
                out.push(text);
            }
        }
    }
    out
}
