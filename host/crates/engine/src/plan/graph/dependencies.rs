//! The dependency graph of a plan. It releases each node once all its dependencies are decided.
//!
//! Shared sets of dependencies are vertices of their own, so N nodes that depend on the same M cost
//! N + M notifications.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use pravo_model::dependencies::Parts;
use pravo_model::specification::Kind;
use pravo_model::{Address, Dependencies, Junction, JunctionId};

use super::node::{DependencyProgress, Node, NodeId, UpstreamSummary, Vertex};

/// A junction in a plan.
struct JunctionVertex {
    junction: Arc<Junction>,
    waits: DependencyProgress,
    waiters: Vec<Vertex>,
}

/// The junctions of a plan.
#[derive(Default)]
struct SharedDependencies {
    junctions: Vec<JunctionVertex>,
    numbers: HashMap<JunctionId, usize>,
    /// A cache for [`PlanGraph::without_ephemerals`].
    without_ephemerals: HashMap<JunctionId, Dependencies>,
}

/// All nodes, found by address, and the junctions between them.
#[derive(Default)]
pub(crate) struct PlanGraph {
    nodes: Vec<Node>,
    index: HashMap<Address, NodeId>,
    shared: SharedDependencies,
}

impl PlanGraph {
    pub(crate) fn with_capacity(addresses: usize) -> Self {
        Self {
            nodes: Vec::with_capacity(addresses),
            index: HashMap::with_capacity(addresses),
            shared: SharedDependencies::default(),
        }
    }

    /// The node of an address, which is created if it does not exist yet.
    pub(crate) fn enter(&mut self, address: &Address, kind: Kind) -> NodeId {
        if let Some(id) = self.index.get(address) {
            return *id;
        }
        let id = NodeId(u32::try_from(self.nodes.len()).unwrap_or(u32::MAX));
        self.nodes.push(Node::new(address.clone(), kind));
        self.index.insert(address.clone(), id);
        id
    }

    /// The node of an address.
    pub(crate) fn find(&self, address: &Address) -> Option<NodeId> {
        self.index.get(address).copied()
    }

    #[expect(
        clippy::indexing_slicing,
        reason = "ids come from this graph only, and nodes are never removed"
    )]
    pub(crate) fn node(&self, id: NodeId) -> &Node {
        &self.nodes[id.0 as usize]
    }

    #[expect(
        clippy::indexing_slicing,
        reason = "ids come from this graph only, and nodes are never removed"
    )]
    pub(crate) fn node_mut(&mut self, id: NodeId) -> &mut Node {
        &mut self.nodes[id.0 as usize]
    }

    /// Every node, in the order in which they were added.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (NodeId, &Node)> {
        self.nodes
            .iter()
            .enumerate()
            .map(|(index, node)| (NodeId(index as u32), node))
    }

    /// The ids of all nodes.
    pub(crate) fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.nodes.len() as u32).map(NodeId)
    }

    /// Makes a node wait for all its dependencies.
    pub(crate) fn connect(&mut self, id: NodeId, dependencies: Dependencies) {
        let waits = self.register_waiter(Vertex::Node(id), &dependencies);
        let node = self.node_mut(id);
        node.waits = waits;
        node.dependencies = dependencies;
    }

    /// Whether any of `dependencies`, which belong to the node `id`, changes. They must all be
    /// decided.
    pub(crate) fn any_changes(&mut self, id: NodeId, dependencies: &Dependencies) -> bool {
        self.register_waiter(Vertex::Node(id), dependencies)
            .upstream
            .changes
    }

    /// Registers `waiter` with each undecided member of `dependencies`. Returns how many those are,
    /// and a summary of the decided members.
    ///
    /// A junction is a large set that many nodes share. It is a vertex of its own, and counts as
    /// one member however many addresses it has. An address without a node gets one here, since its
    /// body may arrive later.
    fn register_waiter(
        &mut self,
        waiter: Vertex,
        dependencies: &Dependencies,
    ) -> DependencyProgress {
        let mut waits = DependencyProgress::default();
        match dependencies.parts() {
            Parts::Addresses(addresses) => {
                for address in addresses {
                    let id = self.enter(address, Kind::Resource);
                    let node = self.node_mut(id);
                    if node.outcome.is_none() {
                        node.waiters.push(waiter);
                        waits.open += 1;
                    } else {
                        waits.upstream = waits.upstream.with(node.as_upstream());
                    }
                }
            }
            Parts::Junction(junction) => {
                let number = self.enter_junction(junction);
                if let Some(vertex) = self.shared.junctions.get_mut(number) {
                    if vertex.waits.open > 0 {
                        vertex.waiters.push(waiter);
                        waits.open += 1;
                    } else {
                        waits.upstream = waits.upstream.with(vertex.waits.upstream);
                    }
                }
            }
        }
        waits
    }

    /// The index of a junction's vertex. A new vertex is made to wait for everything in the
    /// junction.
    fn enter_junction(&mut self, junction: &Arc<Junction>) -> usize {
        if let Some(number) = self.shared.numbers.get(&junction.id()) {
            return *number;
        }
        let number = self.shared.junctions.len();
        self.shared.numbers.insert(junction.id(), number);
        self.shared.junctions.push(JunctionVertex {
            junction: Arc::clone(junction),
            waits: DependencyProgress::default(),
            waiters: Vec::new(),
        });
        let waits = junction
            .halves()
            .iter()
            .map(|half| self.register_waiter(Vertex::Junction(number), half))
            .fold(DependencyProgress::default(), DependencyProgress::with);
        if let Some(vertex) = self.shared.junctions.get_mut(number) {
            vertex.waits = waits;
        }
        number
    }

    /// Notifies the waiters of a decided node. Returns those that are now ready.
    ///
    /// Call this once, after setting the node's outcome. A node is ready if this was its last
    /// undecided dependency and it still has its body.
    pub(crate) fn release_waiters(&mut self, id: NodeId) -> Vec<NodeId> {
        let node = self.node_mut(id);
        let upstream = node.as_upstream();
        let mut released: Vec<(Vertex, UpstreamSummary)> = std::mem::take(&mut node.waiters)
            .into_iter()
            .map(|waiter| (waiter, upstream))
            .collect();

        // `released` is a queue, to which a junction adds its own waiters once it is complete.
        let mut ready = Vec::new();
        let mut next = 0;
        while let Some((waiter, upstream)) = released.get(next).copied() {
            next += 1;
            match waiter {
                Vertex::Node(id) => {
                    let node = self.node_mut(id);
                    if node.waits.release(upstream) && node.body.is_some() {
                        ready.push(id);
                    }
                }
                Vertex::Junction(number) => {
                    if let Some(vertex) = self.shared.junctions.get_mut(number)
                        && vertex.waits.release(upstream)
                    {
                        let upstream = vertex.waits.upstream;
                        released.extend(
                            std::mem::take(&mut vertex.waiters)
                                .into_iter()
                                .map(|waiter| (waiter, upstream)),
                        );
                    }
                }
            }
        }
        ready
    }

    /// The nodes that can be reached along `edges` from the nodes that `is_start` selects. A start
    /// is included only if it is reached too.
    pub(crate) fn upstream<'g>(
        &'g self,
        is_start: impl Fn(&Node) -> bool,
        edges: impl Fn(&'g Node) -> Option<&'g Dependencies>,
    ) -> HashSet<NodeId> {
        let mut open: Vec<NodeId> = self.ids().filter(|id| is_start(self.node(*id))).collect();
        let mut found = HashSet::new();
        let mut junctions = HashSet::new();
        while let Some(id) = open.pop() {
            let addresses = edges(self.node(id))
                .into_iter()
                .flat_map(|edges| edges.unseen(&mut junctions));
            open.extend(
                addresses
                    .filter_map(|address| self.find(address))
                    .filter(|id| found.insert(*id)),
            );
        }
        found
    }

    /// The direct dependencies of a vertex.
    pub(crate) fn next(&self, vertex: Vertex) -> Vec<Vertex> {
        let sets = match vertex {
            Vertex::Node(id) => std::slice::from_ref(&self.node(id).dependencies),
            Vertex::Junction(number) => self
                .shared
                .junctions
                .get(number)
                .map_or(&[][..], |vertex| vertex.junction.halves()),
        };
        let mut next = Vec::new();
        for set in sets {
            match set.parts() {
                Parts::Addresses(addresses) => next.extend(
                    addresses
                        .iter()
                        .filter_map(|address| self.find(address))
                        .map(Vertex::Node),
                ),
                Parts::Junction(junction) => next.extend(
                    self.shared
                        .numbers
                        .get(&junction.id())
                        .copied()
                        .map(Vertex::Junction),
                ),
            }
        }
        next
    }

    /// Computes the edges to store for a node whose dependencies are all decided.
    pub(crate) fn settle_edges(&mut self, id: NodeId) {
        let node = self.node(id);
        let dependencies = node.dependencies.clone();
        let edges = if node.waits.upstream.ephemeral {
            self.without_ephemerals(&dependencies)
        } else {
            dependencies
        };
        self.node_mut(id).edges = edges;
    }

    fn is_ephemeral(&self, address: &Address) -> bool {
        self.find(address)
            .is_some_and(|id| self.node(id).kind == Kind::Ephemeral)
    }

    /// Replaces each ephemeral in a set by its own dependencies.
    ///
    /// Ephemerals have no records, so a stored edge cannot lead to one. The result for a junction,
    /// which is a set that many nodes share, is cached, so all dependencies must be decided by now.
    fn without_ephemerals(&mut self, dependencies: &Dependencies) -> Dependencies {
        let junction = match dependencies.parts() {
            Parts::Junction(junction) => Some(junction.id()),
            Parts::Addresses(_) => None,
        };
        if let Some(known) = junction.and_then(|id| self.shared.without_ephemerals.get(&id)) {
            return known.clone();
        }

        // An ephemeral may read further ephemerals, so the list grows while it is processed.
        let mut without_ephemerals = dependencies.clone();
        let mut more = Vec::new();
        let mut ephemerals: Vec<Address> = dependencies
            .iter()
            .filter(|address| self.is_ephemeral(address))
            .cloned()
            .collect();
        let mut next = 0;
        while let Some(ephemeral) = ephemerals.get(next).cloned() {
            next += 1;
            without_ephemerals = without_ephemerals.without(&ephemeral);
            let Some(id) = self.find(&ephemeral) else {
                continue;
            };
            for address in self.node(id).dependencies.iter() {
                if !self.is_ephemeral(address) {
                    more.push(address.clone());
                } else if !ephemerals.contains(address) {
                    ephemerals.push(address.clone());
                }
            }
        }

        let without_ephemerals = without_ephemerals.union(&more.into_iter().collect());
        if let Some(id) = junction {
            self.shared
                .without_ephemerals
                .insert(id, without_ephemerals.clone());
        }
        without_ephemerals
    }
}
