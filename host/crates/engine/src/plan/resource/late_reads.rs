//! Defers the read of a data source until the blocks that it depends on have lost their instances.
//!
//! Otherwise an object could be made from a result that the same apply outdates, and the next plan
//! would replace it. Deletions are known only after all reads, so the plan starts over.

use std::collections::BTreeMap;

use pravo_model::plan::Action;
use pravo_model::{Address, Dependencies};

use super::reads::RequiredReads;
use crate::bodies::Body;
use crate::plan::graph::dependencies::PlanGraph;

#[derive(Default)]
pub(crate) struct LateReads {
    /// The data sources of this pass, with the blocks that can defer them.
    readers: Vec<(Address, Dependencies)>,
}

/// A block that loses instances, and the data sources that wait for that.
#[derive(Default)]
pub(crate) struct ShrinkingBlock {
    pub(crate) deletions: Vec<Address>,
    pub(crate) readers: Vec<Address>,
}

impl LateReads {
    /// Notes a data source, if any blocks can defer its read.
    pub(crate) fn add_reader(&mut self, body: &Body) {
        let blocks = &body.relations.deferring_blocks;
        if !blocks.is_empty() {
            self.readers.push((body.address.clone(), blocks.clone()));
        }
    }

    /// The blocks that lose instances and that a data source waits for. Every node must be decided.
    pub(crate) fn shrinking(&self, graph: &PlanGraph) -> Vec<ShrinkingBlock> {
        if self.readers.is_empty() {
            return Vec::new();
        }
        let mut blocks = BTreeMap::<Address, ShrinkingBlock>::new();
        for (_, node) in graph
            .iter()
            .filter(|(_, node)| node.action() == Action::Delete)
        {
            // An instance without a key has the address of its block.
            for block in parent(&node.address)
                .into_iter()
                .chain([node.address.clone()])
            {
                blocks
                    .entry(block)
                    .or_default()
                    .deletions
                    .push(node.address.clone());
            }
        }

        if blocks.is_empty() {
            return Vec::new();
        }
        for (reader, deferring) in &self.readers {
            for block in deferring.iter() {
                if let Some(shrinking) = blocks.get_mut(block) {
                    shrinking.readers.push(reader.clone());
                }
            }
        }
        blocks
            .into_values()
            .filter(|block| !block.readers.is_empty())
            .collect()
    }

    /// Defers the data sources that have to wait. Every node must be decided.
    pub(crate) fn defer(&self, graph: &PlanGraph, reads: &mut RequiredReads) {
        let blocks = self.shrinking(graph);
        for reader in blocks.into_iter().flat_map(|block| block.readers) {
            let action = graph.find(&reader).map(|id| graph.node(id).action());
            reads.defer(reader, action != Some(Action::Read));
        }
    }
}

/// The address without its last segment. For an instance with a key, this is its block.
pub(crate) fn parent(address: &Address) -> Option<Address> {
    Address::from_segments(address.segments().split_last()?.1).ok()
}
