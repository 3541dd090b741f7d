//! Labels and paths as text.

use std::fmt::Write as _;

use super::scalars;
use super::store::Graph;
use crate::Node;
use crate::intern::{Label, LabelKind, is_identifier};

/// A label as it is written in a path: in quotes if necessary, and with its package if it is a
/// hidden label of an imported package.
pub(crate) fn label_text(graph: &Graph, label: Label) -> String {
    match label.kind() {
        LabelKind::Index => label.id().to_string(),
        LabelKind::Anonymous => String::new(),
        LabelKind::Regular => {
            let text = graph.scalars.texts.get(label.text());
            let plain = is_identifier(text) && !text.starts_with('_') && !text.starts_with('#');
            if plain {
                text.to_string()
            } else {
                scalars::quote(text)
            }
        }
        LabelKind::Definition => graph.scalars.texts.get(label.text()).to_string(),
        LabelKind::Hidden | LabelKind::HiddenDefinition => {
            let (name, package) = graph.scalars.texts.name(label);
            let main = graph
                .program()
                .packages
                .first()
                .map_or("", |package| &package.path);
            if package == main {
                name.to_owned()
            } else {
                format!("{name}({package})")
            }
        }
    }
}

/// The path from the root to a node, such as `a.b[0]`. Operands and `let`s have no label, and are
/// left out.
pub(crate) fn path(graph: &Graph, node: Node) -> String {
    path_with(graph, node, |field| {
        label_text(graph, graph.node(field).label)
    })
}

/// Like [`path`], but `name_of` gives the text for each field on the way.
pub(crate) fn path_with(graph: &Graph, node: Node, name_of: impl Fn(Node) -> String) -> String {
    let nodes: Vec<Node> = graph.ancestors(node).take(10_000).collect();

    let mut out = String::new();
    for at in nodes.into_iter().rev() {
        let label = graph.node(at).label;
        match label.kind() {
            LabelKind::Anonymous => {}
            LabelKind::Index => {
                let _ = write!(out, "[{}]", label.id());
            }
            _ => {
                if !out.is_empty() {
                    out.push('.');
                }
                out.push_str(&name_of(at));
            }
        }
    }
    out
}

/// The text of a label, without quotes and without the package of a hidden one.
pub(crate) fn label_name(graph: &Graph, label: Label) -> String {
    if label.is_index() {
        label.id().to_string()
    } else {
        graph.scalars.texts.name(label).0.to_owned()
    }
}
