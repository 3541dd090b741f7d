//! Finds code that depends on the labels in a struct, so that another name or another field would
//! have an effect.

use pravo_cue::Set;
use pravo_model::Segment;

use super::graph::{Graph, Part, Vertex};
use super::packages::PackageArena;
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
    /// Finds code that may read the last label of a path. Code under a condition counts, whatever
    /// the tags are.
    pub(crate) fn label_reader(
        &self,
        context: &dyn Context,
        path: &[Segment],
    ) -> Option<LabelReader> {
        let packages = PackageArena::new();
        let mut graph = Graph::new(self, context, &packages);
        let mut parent = graph.root;
        for key in path.split_last()?.1.iter().map_while(key) {
            parent = graph.child(parent, key.clone());
            if !key.is_definition()
                && let Some(node) = self.use_as_whole(&mut graph, parent, &key, Reads::Labels)
            {
                return Some(LabelReader::Struct(key.written(), location(node)));
            }
        }
        // The variables of a label are the nodes between its field and the value.
        let has_alias = |node: &Node<'_>| {
            node.field().is_some_and(|field| {
                (node.id..field.value).any(|id| is_label_variable(node.at(id)))
            })
        };
        patterns(&mut graph, parent)
            .into_iter()
            .find(has_alias)
            .map(|node| LabelReader::Pattern(location(node)))
    }

    /// Finds code that would notice a `$from` in the struct at a path, because it uses the whole
    /// struct.
    pub(crate) fn member_reader(
        &self,
        context: &dyn Context,
        path: &[Segment],
    ) -> Option<Location> {
        let packages = PackageArena::new();
        let mut graph = Graph::new(self, context, &packages);
        let root = graph.root;
        let vertex = path
            .iter()
            .map_while(key)
            .fold(root, |parent, key| graph.child(parent, key));
        self.use_as_whole(&mut graph, vertex, &key(path.last()?)?, Reads::Members)
            .map(location)
    }

    /// Finds a use of the struct `key` as a whole, in this package or in the imported files that
    /// declare the struct.
    fn use_as_whole<'a>(
        &'a self,
        graph: &mut Graph<'a>,
        vertex: Vertex,
        key: &Key,
        reads: Reads,
    ) -> Option<Node<'a>> {
        let imported = graph
            .declarations(vertex)
            .into_iter()
            .filter(|node| !graph.is_own(*node))
            .map(|node| node.tree);
        self.trees()
            .chain(imported)
            .find_map(|tree| use_as_whole(tree, &key.name, reads))
    }
}

/// What a use of a struct has to see of it.
#[derive(Clone, Copy, PartialEq)]
enum Reads {
    Labels,
    Members,
}

pub(super) fn key(segment: &Segment) -> Option<Key> {
    match segment {
        Segment::Field(name) => Some(Key::regular(name)),
        Segment::Hidden(name, _) => Some(Key::identifier(name)),
        Segment::Index(_) => None,
    }
}

fn location(node: Node<'_>) -> Location {
    Location {
        path: node.tree.path.clone(),
        range: node.range.clone(),
    }
}

/// The pattern constraints of a struct.
fn patterns<'a>(graph: &mut Graph<'a>, vertex: Vertex) -> Vec<Node<'a>> {
    let structs = graph.parts(vertex).into_iter().filter_map(|part| {
        if let Part::Struct(node, _) = part {
            Some(node)
        } else {
            None
        }
    });
    let mut open: Vec<_> = structs.collect();
    let mut found = Vec::new();
    while let Some(node) = open.pop() {
        match node.kind() {
            Kind::Struct(inner) => open.extend(inner.declarations.iter().map(|id| node.at(*id))),
            Kind::Comprehension(bodies) => open.extend(bodies.iter().map(|id| node.at(*id))),
            Kind::Field(field) if matches!(field.label, Label::Pattern(_)) => found.push(node),
            _ => {}
        }
    }
    found
}

fn is_label_variable(node: Node<'_>) -> bool {
    matches!(node.kind(), Kind::Variable(variable) if matches!(variable.binding, Binding::Label))
}

/// Finds a use of `name` in `tree` that could observe the struct's labels or members, unlike the
/// selection of one field. Names are not resolved, which errs on the safe side.
///
/// Which uses are harmless depends on `reads`: an index cannot notice an extra member, and a `for`
/// without a key variable cannot see labels. An entry of `$depends_on` or `replace_triggered_by` is
/// always harmless.
fn use_as_whole<'a>(tree: &'a Tree, name: &str, reads: Reads) -> Option<Node<'a>> {
    let harmless_operand = |node: Node<'_>| match node.kind() {
        Kind::Select { operand, .. } => Some(*operand),
        Kind::Element { operand, .. } if reads == Reads::Members => Some(*operand),
        Kind::Variable(variable) => match variable.binding {
            // The key of a `for` clause is the node before its value.
            Binding::Each(source)
                if reads == Reads::Labels && !is_label_variable(node.at(node.id - 1)) =>
            {
                Some(source)
            }
            _ => None,
        },
        _ => None,
    };
    let harmless: Set<Id> = tree.all().filter_map(harmless_operand).collect();
    let is_use = |node: &Node<'_>| {
        matches!(node.kind(), Kind::Reference { .. } | Kind::Select { .. })
            && node.name().is_some_and(|(used, _)| used == name)
    };
    let is_listed = |node: &Node<'_>| {
        let field = std::iter::successors(node.parent(), |node| node.parent())
            .find(|node| node.field().is_some());
        field
            .and_then(Node::name)
            .is_some_and(|(label, _)| REFERENCE_LISTS.contains(&label))
    };
    tree.all()
        .filter(is_use)
        .find(|node| !harmless.contains(&node.id) && !is_listed(node))
}
