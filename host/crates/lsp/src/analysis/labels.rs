//! Finds code that can read the label of a field as a value, so that another name would have another effect.

use pravo_cue::Set;
use pravo_model::Segment;

use super::graph::{Graph, Part, Vertex};
use super::packages::Packages;
use super::tree::{Binding, Id, Key, Kind, Label, Node, Tree};
use super::{Context, Location, Snapshot};

/// The meta fields that only say which resources are meant.
const REFERENCE_LISTS: [&str; 2] = ["$depends_on", "replace_triggered_by"];

/// How the label of a field can become a value.
pub(crate) enum LabelReader {
    /// A pattern with an alias, such as `[Name=string]`.
    Pattern(Location),
    /// A use of an enclosing struct as a whole, such as `for name, _ in buckets`.
    Struct(String, Location),
}

impl Snapshot {
    /// Finds code that may read the last label of a path. Code under a condition counts, whatever the tags are.
    pub(crate) fn label_reader(&self, context: &dyn Context, path: &[Segment]) -> Option<LabelReader> {
        let packages = Packages::new();
        let mut graph = Graph::new(self, context, &packages);
        let mut parent = graph.root;
        for segment in path.split_last()?.1 {
            let key = match segment {
                Segment::Field(name) => Key::regular(name),
                Segment::Hidden(name, _) => Key::identifier(name),
                Segment::Index(_) => return None,
            };
            parent = graph.child(parent, key.clone());
            let imported = graph.declarations(parent).into_iter().filter(|node| !graph.is_own(*node)).map(|node| node.tree);
            if let Some(node) = self.trees().chain(imported).find_map(|tree| use_as_whole(tree, &key.name)) {
                return Some(LabelReader::Struct(key.written(), location(node)));
            }
        }
        pattern_with_alias(&mut graph, parent).map(|node| LabelReader::Pattern(location(node)))
    }
}

fn location(node: Node<'_>) -> Location {
    Location { path: node.tree.path.clone(), range: node.range.clone() }
}

fn pattern_with_alias<'a>(graph: &mut Graph<'a>, parent: Vertex) -> Option<Node<'a>> {
    let mut open =
        Vec::from_iter(graph.parts(parent).into_iter().filter_map(|part| if let Part::Struct(node, _) = part { Some(node) } else { None }));
    while let Some(node) = open.pop() {
        match node.kind() {
            Kind::Struct(inner) => open.extend(inner.declarations.iter().map(|id| node.at(*id))),
            Kind::Comprehension(bodies) => open.extend(bodies.iter().map(|id| node.at(*id))),
            Kind::Field(field) if matches!(field.label, Label::Pattern(_)) => {
                // The variables of a label are the nodes between its field and the value.
                if (node.id..field.value).any(|id| is_label_variable(node.at(id))) {
                    return Some(node);
                }
            }
            _ => {}
        }
    }
    None
}

fn is_label_variable(node: Node<'_>) -> bool {
    matches!(node.kind(), Kind::Variable(variable) if matches!(variable.binding, Binding::Label))
}

/// A use of a name that neither selects one member nor iterates over the values alone. Names are not resolved, which errs on the safe side.
fn use_as_whole<'a>(tree: &'a Tree, name: &str) -> Option<Node<'a>> {
    let harmless_operand = |node: Node<'_>| match node.kind() {
        Kind::Select { operand, .. } => Some(*operand),
        Kind::Variable(variable) => match variable.binding {
            // The key of a `for` clause is the node before its value.
            Binding::Each(source) if !is_label_variable(node.at(node.id - 1)) => Some(source),
            _ => None,
        },
        _ => None,
    };
    let harmless: Set<Id> = tree.all().filter_map(harmless_operand).collect();
    let is_use =
        |node: &Node<'_>| matches!(node.kind(), Kind::Reference { .. } | Kind::Select { .. }) && node.name().is_some_and(|(used, _)| used == name);
    let is_listed = |node: &Node<'_>| {
        let field = std::iter::successors(node.parent(), |node| node.parent()).find(|node| node.field().is_some());
        field.and_then(Node::name).is_some_and(|(label, _)| REFERENCE_LISTS.contains(&label))
    };
    tree.all().filter(is_use).find(|node| !harmless.contains(&node.id) && !is_listed(node))
}
