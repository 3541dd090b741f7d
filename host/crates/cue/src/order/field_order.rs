//! Computes the order of a node's fields, and caches it.

use std::sync::{Mutex, PoisonError};

use super::precedence::{self, PrecedenceGraph};
use super::view::{self, ArcIndex, DynamicArcs, OrderView};
use super::{keys, sharing, sources, toposort};
use crate::graph::{Flags, Graph, NodeData, StructInfo};
use crate::intern::Label;
use crate::program::{Declared, StructId, StructLiteral};
use crate::{Kinds, Map, Node, Set};

/// The cache is cleared when it holds this many orders.
const MOST_CACHED_ORDERS: usize = 4_096;

/// Caches the permutation of arcs by the labels, literals and references that determine it.
#[derive(Debug, Default)]
pub(crate) struct FieldOrder(Mutex<Permutations>);

type Permutations = Map<Box<[u32]>, Box<[u32]>>;

impl FieldOrder {
    /// Applies the cached permutation for `key` to `arcs`, if there is one.
    fn permuted(&self, key: &[u32], arcs: &[Node]) -> Option<Vec<Node>> {
        let kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut permuted = Vec::with_capacity(arcs.len());
        permuted.extend(
            kept.get(key)?
                .iter()
                .filter_map(|at| arcs.get(*at as usize)),
        );
        Some(permuted)
    }

    /// Caches a permutation.
    fn keep(&self, key: Vec<u32>, order: &[usize]) {
        let mut kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if kept.len() >= MOST_CACHED_ORDERS {
            kept.clear();
        }
        kept.insert(key.into(), order.iter().map(|at| *at as u32).collect());
    }

    /// The arcs of a node in order, whatever their class and presence.
    pub(crate) fn arcs(&self, graph: &Graph, node: Node) -> Vec<Node> {
        let node = graph.deref(node);
        let data = graph.node(node);
        if data.arcs.len() <= 1 || data.kinds == Kinds::LIST {
            return data.arcs.to_vec();
        }
        if !needs_sorting(graph, data) {
            return OrderView::with(graph, node, 0, |view| view.arcs.to_vec());
        }

        // A node that only refers to another takes the order of that original.
        let sorted = |node, followed| {
            OrderView::with(graph, node, followed, |view| {
                self.cached(graph, view, &view.arcs)
            })
        };
        let (original, followed, more) = sharing::follow(graph, node);
        if original != node {
            let order = sorted(original, more)
                .into_iter()
                .filter_map(|arc| graph.find_arc(node, graph.node(arc).label));
            let order: Vec<Node> = order.collect();
            if order.len() == data.arcs.len() {
                return order;
            }
        }
        // The original need not be evaluated.
        sorted(node, followed + more)
    }

    /// The arcs of a node together with `constraints`, the nodes of its unset optional fields, in
    /// order.
    pub(crate) fn arcs_with(&self, graph: &Graph, node: Node, constraints: &[Node]) -> Vec<Node> {
        OrderView::with(graph, node, 0, |data| {
            let mut arcs = data.arcs.to_vec();
            // Skip constraints whose label already has an arc.
            let known: Set<Label> = arcs.iter().map(|arc| graph.node(*arc).label).collect();
            arcs.extend(
                constraints
                    .iter()
                    .copied()
                    .filter(|node| !known.contains(&graph.node(*node).label)),
            );
            self.cached(graph, data, &arcs)
        })
    }

    /// Sorts the arcs of a node. The order is cached unless the node has computed labels or data.
    ///
    /// The exact key identifies the node's literals, whereas the structural key also matches other
    /// literals with the same labels in the same relative positions. Anything that `compute` comes
    /// to depend on must be added to both keys, or a node gets the order of another.
    fn cached(&self, graph: &Graph, data: OrderView<'_>, arcs: &[Node]) -> Vec<Node> {
        let computed = view::dynamic_arcs(graph, &data);
        if !computed.is_empty() || data.flags.contains(Flags::DATA) {
            return compute(graph, data, arcs, computed)
                .into_iter()
                .filter_map(|at| arcs.get(at).copied())
                .collect();
        }

        let paths = keys::paths(graph, data);
        let key = keys::exact(graph, data, arcs, &paths);
        if let Some(ordered) = self.permuted(&key, arcs) {
            return ordered;
        }
        let alike = keys::structural(graph, data, arcs, &paths);
        if let Some(ordered) = alike.as_ref().and_then(|alike| self.permuted(alike, arcs)) {
            return ordered;
        }

        let order = compute(graph, data, arcs, computed);
        self.keep(key, &order);
        alike.into_iter().for_each(|alike| self.keep(alike, &order));
        order
            .into_iter()
            .filter_map(|at| arcs.get(at).copied())
            .collect()
    }
}

/// Builds the precedence graph of `arcs` and sorts it. Returns indices into `arcs`.
fn compute(
    graph: &Graph,
    data: OrderView<'_>,
    arcs: &[Node],
    mut computed: DynamicArcs,
) -> Vec<usize> {
    let by_label = ArcIndex::new(arcs.iter().map(|arc| graph.node(*arc).label));
    let sources = sources::of_node(graph, data, arcs, &by_label, &computed);
    let mut precedence = PrecedenceGraph::new(arcs.len());
    precedence::add_sources(graph, &sources, &by_label, &mut computed, &mut precedence);
    precedence.chain_the_rest();
    let names: Vec<&str> = arcs
        .iter()
        .map(|arc| name_of(graph, graph.node(*arc).label))
        .collect();
    toposort::sorted(&precedence.next, &names)
}

/// Whether the order of a node's arcs is not simply that of one literal.
fn needs_sorting(graph: &Graph, data: &NodeData) -> bool {
    let is_moved = |structure: &StructLiteral| structure.deferred || structure.redeclares;
    let moved = |literal: StructId| graph.code().struct_literal(literal).is_some_and(is_moved);
    let beside_data = data.flags.contains(Flags::DATA) && !data.structs.is_empty();
    beside_data
        || data
            .structs
            .iter()
            .any(|StructInfo { literal, .. }| moved(*literal))
        || data.structs.len() > 1 && !has_one_source(graph, data)
}

/// Whether one literal declares all fields of a node, none as optional or required. The others only
/// have patterns or embed.
fn has_one_source(graph: &Graph, data: &NodeData) -> bool {
    let declares = |literal: &StructId| {
        graph
            .code()
            .declarations(*literal)
            .iter()
            .any(|declared| matches!(declared, Declared::Field(_)))
    };
    let mut sources = data.structs.iter().map(|one| one.literal).filter(declares);
    !data.has_constraints
        && sources
            .next()
            .is_none_or(|first| sources.all(|other| other == first))
}

/// The name that breaks ties between fields. It is empty for an index.
fn name_of(graph: &Graph, label: Label) -> &str {
    if label.is_index() {
        ""
    } else {
        graph.scalars.texts.get(label.text())
    }
}
