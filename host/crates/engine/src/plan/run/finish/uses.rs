//! Finds out what the changes of a plan depend on, by instance. The stored edges cannot tell,
//! because those of a `.tf` block lead to whole blocks.

use std::collections::{BTreeMap, HashMap, HashSet};

use pravo_model::plan::Action;
use pravo_model::specification::Kind;
use pravo_model::{Address, Dependencies};

use crate::plan::data::basis::{Basis, Footprint};
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::node::Node;
use crate::plan::resource::dispatch::Dispatcher;
use crate::plan::resource::late_reads::parent;

pub(super) struct ChangeDependencies<'a> {
    pub(super) graph: &'a PlanGraph,
    pub(super) dispatcher: &'a Dispatcher<'a>,
}

impl<'a> ChangeDependencies<'a> {
    /// The resources that the plan's changes and new dependencies rely on, and the protected
    /// resources. The apply stores these for the plans that were saved before it.
    pub(super) fn footprint(&self) -> Footprint {
        let newer = self.resources().filter_map(|node| {
            if node.has_action() || node.previous.is_some() || is_added(node) {
                return Some((node, self.dependencies(node)));
            }
            // An unchanged resource may have gained a dependency, such as a trigger.
            let stored = &node.head.as_ref()?.dependencies;
            if !node.head_changed || *stored == node.edges {
                return None;
            }
            let gained = self.dependencies(node).difference(stored).into_iter();
            Some((
                node,
                gained.filter(|one| node.edges.contains(one)).collect(),
            ))
        });
        let protected = self.resources().filter(|node| node.is_protected);
        Footprint {
            used: self.resources_behind(newer.filter(|(node, _)| node.action() != Action::Delete)),
            protected: protected.map(|node| node.address.clone()).collect(),
        }
    }

    /// Adds the data sources whose results have gone into a change.
    pub(super) fn add_reads(&self, basis: &mut Basis) {
        let changes = self
            .resources()
            .filter(|node| node.has_action())
            .map(|node| {
                let deciding = self.dispatcher.inputs.around(&node.address);
                (node, self.references(node).union(&deciding))
            });
        let mut reads = Vec::new();
        for (node, _) in self.upstream(changes, Self::references) {
            // The apply makes the other reads itself.
            if node.kind == Kind::Data && !node.has_action() {
                if let Some(digest) = node.body_digest {
                    basis.reads.push((node.address.clone(), digest));
                }
                if !node.is_pure {
                    reads.push(node);
                }
            }
        }
        basis.read_dependencies =
            self.resources_behind(reads.iter().map(|node| (*node, self.dependencies(node))));

        // A data source that waits for a whole block also depends on its future instances.
        let mut junctions = HashSet::new();
        for node in reads {
            let awaited = node.depends_on.unseen(&mut junctions).into_iter();
            let blocks = awaited
                .filter_map(parent)
                .filter(|block| node.blocks.contains(block));
            basis
                .read_dependencies
                .extend(blocks.map(|block| (block, node.address.clone())));
        }
    }

    /// See [`Basis::siblings`]. The instances of a block or a loop share their place in the code.
    pub(super) fn siblings(&self) -> BTreeMap<Address, Address> {
        let added = self.resources().filter(|node| is_added(node));
        let added: HashMap<_, _> = added
            .filter_map(|node| Some((node.span?, &node.address)))
            .collect();
        self.resources()
            .filter_map(|node| {
                let new = *added.get(&node.span?)?;
                Some((node.stored_address().clone(), new.clone()))
            })
            .collect()
    }

    fn resources(&self) -> impl Iterator<Item = &'a Node> {
        let nodes = self.graph.iter().map(|(_, node)| node);
        nodes.filter(|node| node.kind == Kind::Resource)
    }

    /// What the body of `node` or its provider's configuration reads.
    fn references(&self, node: &Node) -> Dependencies {
        let instances = &self.dispatcher.instances;
        match node.instance.as_ref().and_then(|one| instances.at(one)) {
            Some(provider) => node.references.union(&provider.instance.dependencies),
            None => node.references.clone(),
        }
    }

    fn dependencies(&self, node: &Node) -> Dependencies {
        self.references(node).union(&node.depends_on)
    }

    /// The stored addresses of the resources that `starts` depend on, directly or through data
    /// sources and ephemerals. Each maps to the address of one of those starts.
    fn resources_behind(
        &self,
        starts: impl Iterator<Item = (&'a Node, Dependencies)>,
    ) -> BTreeMap<Address, Address> {
        self.upstream(starts, Self::dependencies)
            .into_iter()
            .filter(|(node, _)| node.kind == Kind::Resource)
            .map(|(node, start)| (node.stored_address().clone(), start.address.clone()))
            .collect()
    }

    /// Follows the given dependencies of each start, and then the `edges` of data sources and
    /// ephemerals. Returns each node that is found, with the first start that leads to it.
    ///
    /// A resource ends the search along its path. Nodes and shared sets are visited only once for
    /// all starts together, which keeps the work linear.
    fn upstream(
        &self,
        starts: impl Iterator<Item = (&'a Node, Dependencies)>,
        edges: fn(&Self, &Node) -> Dependencies,
    ) -> Vec<(&'a Node, &'a Node)> {
        let mut found = Vec::new();
        let mut seen = HashSet::new();
        let mut junctions = HashSet::new();
        for (start, first) in starts {
            let mut open = vec![first];
            while let Some(set) = open.pop() {
                let addresses = set.unseen(&mut junctions).into_iter();
                for id in addresses.filter_map(|address| self.graph.find(address)) {
                    if seen.insert(id) {
                        let node = self.graph.node(id);
                        found.push((node, start));
                        if node.kind != Kind::Resource {
                            open.push(edges(self, node));
                        }
                    }
                }
            }
        }
        found
    }
}

fn is_added(node: &Node) -> bool {
    node.visited()
        .is_some_and(|visited| visited.action == Action::Create || visited.import.is_some())
}
