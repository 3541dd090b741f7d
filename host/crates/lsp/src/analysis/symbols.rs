//! The outline of a file.

use std::path::Path;

use pravo_model::text::one_line;

use super::describe::describe_part;
use super::graph::Graph;
use super::packages::PackageArena;
use super::tree::{Kind, Label, Node};
use super::{Context, NameKind, Snapshot, Symbol};

/// Deeper fields are left out, because editors limit the nesting of JSON.
const MAXIMUM_DEPTH: usize = 32;

impl Snapshot {
    pub(crate) fn document_symbols(&self, context: &dyn Context, file: &Path) -> Vec<Symbol> {
        let packages = PackageArena::new();
        let mut graph = Graph::new(self, context, &packages);
        self.tree(file)
            .map(|tree| symbols(&mut graph, tree.node(0), 0))
            .unwrap_or_default()
    }
}

/// The outline of the fields and `let`s in `node`. `depth` counts the fields around it.
fn symbols<'a>(graph: &mut Graph<'a>, node: Node<'a>, depth: usize) -> Vec<Symbol> {
    let inner = match node.kind() {
        Kind::Struct(body) => &body.declarations,
        Kind::All(inner)
        | Kind::Any(inner)
        | Kind::Comprehension(inner)
        | Kind::List {
            elements: inner, ..
        } => inner,
        _ => return symbol(graph, node, depth).into_iter().collect(),
    };
    inner
        .iter()
        .flat_map(|id| symbols(graph, node.at(*id), depth))
        .collect()
}

/// The outline entry for a field or variable, with its children. Other nodes have none.
fn symbol<'a>(graph: &mut Graph<'a>, node: Node<'a>, depth: usize) -> Option<Symbol> {
    let (label, kind, children) = match node.kind() {
        Kind::Field(field) if depth < MAXIMUM_DEPTH => {
            let is_definition = matches!(&field.label, Label::Named(key) if key.is_definition());
            (
                field.label_range.clone(),
                is_definition.then_some(NameKind::Type),
                symbols(graph, node.at(field.value), depth + 1),
            )
        }
        Kind::Variable(variable) => (
            variable.name_range.clone(),
            Some(NameKind::Variable),
            Vec::new(),
        ),
        _ => return None,
    };
    let name =
        Some(one_line(node.tree.slice(&label), 200)).filter(|name| !name.trim().is_empty())?;
    let vertex = graph.meaning(node)?;
    let facts = graph
        .parts(vertex)
        .iter()
        .find_map(describe_part)
        .unwrap_or_default();
    let range = node.range.start.min(label.start)..node.range.end.max(label.end);
    Some(Symbol {
        name,
        detail: one_line(&facts.type_name, 200),
        kind: kind.unwrap_or(facts.kind()),
        range,
        label,
        children,
    })
}
