//! Tells from the syntax whether a field could hold resources, whatever the tags are.

use pravo_cue::Set;
use pravo_model::Segment;

use super::graph::{Graph, Part, Vertex};
use super::labels::key;
use super::packages::PackageArena;
use super::tree::{Id, Key, Kind, Node};
use super::{Context, Snapshot};

/// A recursive definition has no end, so a field with more than this in it may hold anything.
const MOST_VERTICES: usize = 20_000;

impl Snapshot {
    /// Whether the field at `path`, or anything inside it, could be a resource. Every condition and
    /// every alternative counts, also in definitions and imported packages. Reaching a limit gives
    /// true, because a wrong false would let a rename destroy objects.
    pub(crate) fn may_hold_resources(&self, context: &dyn Context, path: &[Segment]) -> bool {
        let packages = PackageArena::new();
        let mut graph = Graph::new(self, context, &packages);
        let root = graph.root;
        let field = path
            .iter()
            .map_while(key)
            .fold(root, |parent, key| graph.child(parent, key));
        let mut open = vec![field];
        let mut seen = Set::default();
        while let Some(vertex) = open.pop() {
            if !seen.insert(vertex) {
                continue;
            }
            if seen.len() > MOST_VERTICES || is_managed(&mut graph, vertex) {
                return true;
            }
            open.extend(graph.members(vertex));
            for part in graph.parts(vertex) {
                // A call such as `and` or `list.Concat` may return its arguments.
                if let Part::Leaf(node) = part
                    && matches!(node.kind(), Kind::Other)
                {
                    open.extend(references_in(node).filter_map(|node| graph.meaning(node)));
                }
            }
        }
        graph.is_exhausted
    }
}

/// Whether it is a resource, or something else that declares `$from`, such as a module or a bundle.
fn is_managed(graph: &mut Graph<'_>, vertex: Vertex) -> bool {
    let shapes = graph.shapes(vertex);
    let is_module = |part: &Part<'_>| matches!(part, Part::Struct(node, _) if matches!(node.kind(), Kind::Struct(inner) if inner.is_module));
    shapes.iter().any(|shape| shape.meta() == Some("#Resource"))
        || graph.parts(vertex).iter().any(is_module)
        || shapes.is_empty() && graph.keys(vertex).contains(&Key::regular("$from"))
}

/// The complete references in an expression: `a.b`, but not its `a`.
///
/// Nodes are stored parents first, so those of the expression follow it directly and are recognised
/// by their offsets.
fn references_in(expression: Node<'_>) -> impl Iterator<Item = Node<'_>> {
    let inside = (expression.id + 1..expression.tree.nodes.len())
        .map(move |id| expression.at(id))
        .take_while(move |node| node.range.start < expression.range.end);
    let operands: Set<Id> = inside
        .clone()
        .filter_map(|node| match node.kind() {
            Kind::Select { operand, .. } | Kind::Element { operand, .. } => Some(*operand),
            _ => None,
        })
        .collect();
    inside.filter(move |node| {
        matches!(
            node.kind(),
            Kind::Reference { .. } | Kind::Select { .. } | Kind::Element { .. }
        ) && !operands.contains(&node.id)
    })
}
