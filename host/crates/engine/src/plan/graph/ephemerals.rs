//! The ephemerals that a plan has to open. This only becomes known when a resource that reads one
//! is reached.

use std::collections::BTreeSet;

use pravo_model::specification::Kind;
use pravo_model::{Address, Dependencies};

use super::dependencies::PlanGraph;

#[derive(Default)]
pub(crate) struct NeededEphemerals {
    pub(crate) addresses: BTreeSet<Address>,
    /// Whether this conversation added one. It was answered as unknown, so the conversation has to
    /// start over.
    pub(crate) grew: bool,
}

impl NeededEphemerals {
    /// Adds the ephemerals among some dependencies, and those that they read.
    pub(crate) fn add(&mut self, graph: &PlanGraph, dependencies: &Dependencies) {
        let mut open = vec![dependencies];
        while let Some(next) = open.pop() {
            for node in next
                .iter()
                .filter_map(|address| graph.find(address))
                .map(|id| graph.node(id))
            {
                if node.kind == Kind::Ephemeral && self.addresses.insert(node.address.clone()) {
                    self.grew = true;
                    open.push(&node.dependencies);
                }
            }
        }
    }
}
