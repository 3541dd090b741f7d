//! The nodes of a mount, and how they wait for each other.

#![expect(
    clippy::indexing_slicing,
    reason = "ids come from this graph, and nothing is ever removed"
)]

use std::collections::{HashMap, HashSet, VecDeque};

use pravo_diag::Diagnostic;
use pravo_hcl::value::Name;

use super::modules::ModuleId;
use super::{Slot, Trace, Traced};
use crate::address::ResourceName;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct NodeId(usize);

/// What a node stands for, within its module instance.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum NodeItem {
    /// The value of a variable before its validations.
    Variable(Name),
    ValidVariable(Name),
    Local(Name),
    Output(Name),
    /// Creates the instances of a module.
    Call(Name),
    /// The value of `module.NAME`, with one output or with all of them.
    CallOutputs(Name, Option<Name>),
    /// The resources in all instances of a module, and what its arguments depend on.
    CallContents(Name),
    /// The resources in this instance and below it.
    Contents,
    Provider(Slot),
    /// Emits the bodies of a block.
    Resource(ResourceName),
    /// The value of a block, from the engine's answers.
    Objects(ResourceName),
    Import(usize),
    Check(Name),
    /// An `assert` block of the test that is running.
    Assertion(usize),
    /// The expression of the console.
    Entry,
}

/// Why a node has no result.
pub(super) enum NodeStop {
    /// It is tried again when all that it waits for is there.
    Waiting,
    Invalid(Diagnostic),
}

impl From<Diagnostic> for NodeStop {
    fn from(error: Diagnostic) -> Self {
        Self::Invalid(error)
    }
}

pub(super) type NodeResult<T = Traced> = Result<T, NodeStop>;

struct Node {
    module: ModuleId,
    item: NodeItem,
    result: Option<Traced>,
    /// How many nodes, answers and inputs it waits for.
    open: usize,
    /// Whether one of those is an input from the caller of the mount.
    awaits_input: bool,
    /// Whether one of its own questions has failed.
    has_failed: bool,
    /// What its expressions have cost.
    work: usize,
    waiters: Vec<NodeId>,
}

#[derive(Default)]
pub(super) struct Graph {
    nodes: Vec<Node>,
    ids: HashMap<(ModuleId, NodeItem), NodeId>,
    ready: VecDeque<NodeId>,
    unfinished: usize,
}

impl Graph {
    /// The node of an item, which is queued if it is new.
    pub(super) fn want(&mut self, module: ModuleId, item: NodeItem) -> NodeId {
        *self
            .ids
            .entry((module, item))
            .or_insert_with_key(|(_, item)| {
                let id = NodeId(self.nodes.len());
                self.nodes.push(Node {
                    module,
                    item: item.clone(),
                    result: None,
                    open: 0,
                    awaits_input: false,
                    has_failed: false,
                    work: 0,
                    waiters: Vec::new(),
                });
                self.ready.push_back(id);
                self.unfinished += 1;
                id
            })
    }

    /// Returns the nodes of the items if all are finished. Otherwise `waiter` waits for the rest.
    ///
    /// Nodes that do not exist yet are created and queued. After `NodeStop::Waiting`, the caller
    /// must return: `waiter` is queued again once all that it waits for is there, and is then
    /// evaluated from the start. The returned IDs have no duplicates.
    pub(super) fn need(
        &mut self,
        waiter: NodeId,
        items: impl IntoIterator<Item = (ModuleId, NodeItem)>,
    ) -> NodeResult<Vec<NodeId>> {
        let mut ids: Vec<NodeId> = items
            .into_iter()
            .map(|(module, item)| self.want(module, item))
            .collect();
        let mut seen = HashSet::new();
        ids.retain(|id| seen.insert(*id));
        for id in &ids {
            if self.nodes[id.0].result.is_none() {
                self.nodes[id.0].waiters.push(waiter);
                self.hold(waiter);
            }
        }
        if self.nodes[waiter.0].open == 0 {
            Ok(ids)
        } else {
            Err(NodeStop::Waiting)
        }
    }

    /// Like [`Graph::need`], for one item.
    pub(super) fn need_one(
        &mut self,
        waiter: NodeId,
        module: ModuleId,
        item: NodeItem,
    ) -> NodeResult<NodeId> {
        self.need(waiter, [(module, item.clone())])?;
        Ok(self.want(module, item))
    }

    /// Like [`Graph::need`], but returns what the items depend on.
    pub(super) fn need_trace(
        &mut self,
        waiter: NodeId,
        items: impl IntoIterator<Item = (ModuleId, NodeItem)>,
    ) -> NodeResult<Trace> {
        let ids = self.need(waiter, items)?;
        Ok(Trace::union(
            ids.iter()
                .filter_map(|id| self.result(*id))
                .map(|result| &result.trace),
        ))
    }

    /// Makes a node wait for one more call of [`Graph::release`].
    pub(super) fn hold(&mut self, id: NodeId) {
        self.nodes[id.0].open += 1;
    }

    pub(super) fn release(&mut self, id: NodeId) {
        self.nodes[id.0].open -= 1;
        if self.nodes[id.0].open == 0 {
            self.ready.push_back(id);
        }
    }

    /// Makes a node wait for [`Graph::supply`].
    pub(super) fn await_input(&mut self, id: NodeId) -> NodeStop {
        self.nodes[id.0].awaits_input = true;
        self.hold(id);
        NodeStop::Waiting
    }

    /// Releases the node of `item`, if it waits for an input.
    pub(super) fn supply(&mut self, module: ModuleId, item: NodeItem) {
        if let Some(id) = self.find(module, item)
            && std::mem::take(&mut self.nodes[id.0].awaits_input)
        {
            self.release(id);
        }
    }

    pub(super) fn next_ready(&mut self) -> Option<NodeId> {
        self.ready.pop_front()
    }

    pub(super) fn add_work(&mut self, id: NodeId, work: usize) {
        self.nodes[id.0].work += work;
    }

    pub(super) fn work_of(&self, id: NodeId) -> usize {
        self.nodes[id.0].work
    }

    pub(super) fn work(&self) -> impl Iterator<Item = (NodeId, usize)> {
        (0..)
            .map(NodeId)
            .zip(self.nodes.iter().map(|node| node.work))
    }

    pub(super) fn note_failure(&mut self, id: NodeId) {
        self.nodes[id.0].has_failed = true;
    }

    pub(super) fn has_failed(&self, id: NodeId) -> bool {
        self.nodes[id.0].has_failed
    }

    /// Stores the result of a node, and releases the nodes that wait for it.
    pub(super) fn finish(&mut self, id: NodeId, mut result: Traced) {
        result.trace.has_failed |= self.has_failed(id);
        self.nodes[id.0].result = Some(result);
        self.unfinished -= 1;
        for waiter in std::mem::take(&mut self.nodes[id.0].waiters) {
            self.release(waiter);
        }
    }

    pub(super) fn is_done(&self) -> bool {
        self.unfinished == 0
    }

    pub(super) fn find(&self, module: ModuleId, item: NodeItem) -> Option<NodeId> {
        self.ids.get(&(module, item)).copied()
    }

    pub(super) fn place(&self, id: NodeId) -> (ModuleId, NodeItem) {
        (self.nodes[id.0].module, self.nodes[id.0].item.clone())
    }

    pub(super) fn result(&self, id: NodeId) -> Option<&Traced> {
        self.nodes[id.0].result.as_ref()
    }

    /// The trace of a finished node.
    pub(super) fn trace(&self, id: NodeId) -> Trace {
        self.result(id)
            .map(|result| result.trace.clone())
            .unwrap_or_default()
    }

    /// The items that wait for the caller of the mount.
    pub(super) fn awaited_inputs(&self) -> impl Iterator<Item = &NodeItem> {
        self.nodes
            .iter()
            .filter(|node| node.awaits_input)
            .map(|node| &node.item)
    }

    /// Finds a cycle by depth-first search: nodes that each wait for the next, and the last for the
    /// first.
    pub(super) fn cycle(&self) -> Option<Vec<NodeId>> {
        let mut is_visited = vec![false; self.nodes.len()];
        let mut is_on_path = is_visited.clone();
        for start in 0..self.nodes.len() {
            // Each entry has a node and the number of its waiters that have been followed.
            let mut path = Vec::new();
            if !is_visited[start] {
                path.push((start, 0));
            }
            while let Some((node, followed)) = path.last_mut() {
                is_visited[*node] = true;
                is_on_path[*node] = true;
                let Some(&NodeId(waiter)) = self.nodes[*node].waiters.get(*followed) else {
                    is_on_path[*node] = false;
                    path.pop();
                    continue;
                };
                *followed += 1;
                if is_on_path[waiter] {
                    let others = path
                        .iter()
                        .rev()
                        .map(|(node, _)| *node)
                        .take_while(|node| *node != waiter);
                    return Some([waiter].into_iter().chain(others).map(NodeId).collect());
                }
                if !is_visited[waiter] {
                    path.push((waiter, 0));
                }
            }
        }
        None
    }
}
