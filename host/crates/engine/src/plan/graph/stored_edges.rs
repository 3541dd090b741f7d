//! The stored edges that order deletions.
//!
//! A data source is never deleted, so it has no step to wait for. Anything that read one therefore
//! also depends on that data source's dependencies.

use std::collections::{HashMap, HashSet};

use pravo_model::dependencies::Parts;
use pravo_model::specification::Kind;
use pravo_model::{Address, Dependencies, JunctionId};

use super::dependencies::PlanGraph;
use crate::plan::data::scope::EdgesByAddress;

/// Resolves the dependencies in records: follows moves, and looks through data sources.
pub(crate) struct StoredEdges<'a> {
    graph: &'a PlanGraph,
    moves: &'a HashMap<Address, Address>,
    corrected: Option<&'a EdgesByAddress>,
    addresses: HashMap<Address, Dependencies>,
    junctions: HashMap<JunctionId, Dependencies>,
}

impl<'a> StoredEdges<'a> {
    pub(crate) fn new(graph: &'a PlanGraph, moves: &'a HashMap<Address, Address>) -> Self {
        Self {
            graph,
            moves,
            corrected: None,
            addresses: HashMap::new(),
            junctions: HashMap::new(),
        }
    }

    /// Takes the edges of data sources from `corrected`, if it has them.
    pub(crate) fn with_corrections(mut self, corrected: &'a EdgesByAddress) -> Self {
        self.corrected = Some(corrected);
        self
    }

    /// Translates the `stored` dependencies of a record to current addresses, and extends them
    /// through data sources. A shared set is resolved only once.
    pub(crate) fn resolve(&mut self, stored: &Dependencies) -> Dependencies {
        let junction = match stored.parts() {
            Parts::Addresses(addresses) => {
                return addresses
                    .iter()
                    .fold(Dependencies::default(), |all, address| {
                        all.union(&self.resolve_address(address))
                    });
            }
            Parts::Junction(junction) => junction,
        };
        if let Some(resolved) = self.junctions.get(&junction.id()) {
            return resolved.clone();
        }
        let halves = junction.halves().each_ref().map(|half| self.resolve(half));
        let resolved = match &halves {
            same if same == junction.halves() => stored.clone(),
            [left, right] => left.union(right),
        };
        self.junctions.insert(junction.id(), resolved.clone());
        resolved
    }

    /// The current address of `start` and, if it is a data source, everything that it depends on.
    /// The result is cached.
    fn resolve_address(&mut self, start: &Address) -> Dependencies {
        let graph = self.graph;
        let moves = self.moves;
        let corrected = self.corrected;
        let resolve = || {
            let mut found = HashSet::new();
            let mut junctions = HashSet::new();
            let mut open = vec![start];
            while let Some(stored) = open.pop() {
                let address = moves.get(stored).unwrap_or(stored);
                let head = graph
                    .find(address)
                    .and_then(|id| graph.node(id).head.as_ref());
                if found.insert(address)
                    && let Some(data) = head.filter(|head| head.kind == Kind::Data)
                {
                    let edges = corrected.and_then(|all| all.get(address));
                    open.extend(edges.unwrap_or(&data.dependencies).unseen(&mut junctions));
                }
            }
            found.into_iter().cloned().collect()
        };
        self.addresses
            .entry(start.clone())
            .or_insert_with(resolve)
            .clone()
    }
}
