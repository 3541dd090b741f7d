//! The graph of a plan's changes, as data for `graph.js`.

use std::collections::HashMap;

use pravo_engine::Plan;
use pravo_model::dependencies::Parts;
use pravo_model::{Address, Dependencies, JunctionId};
use serde_json::{Value as Json, json};

use crate::render::entry::PlanEntry;
use crate::render::groups::enclosing;
use crate::render::text::plain_line;

/// The first vertices are the entries of the page, in its order. The others are junctions, which
/// keep the page from growing with the square of the plan.
struct Vertices<'a> {
    entries: HashMap<&'a Address, usize>,
    junctions: HashMap<JunctionId, usize>,
    /// What each vertex depends on.
    needs: Vec<Vec<usize>>,
}

impl Vertices<'_> {
    /// Adds the edges from `vertex` to its dependencies. A junction gets a vertex of its own when
    /// it is first seen, and addresses without an entry are left out.
    fn connect(&mut self, vertex: usize, dependencies: &Dependencies) {
        let mut pending = vec![(vertex, dependencies)];
        while let Some((vertex, dependencies)) = pending.pop() {
            match dependencies.parts() {
                Parts::Addresses(addresses) => {
                    let changing = addresses.iter().filter_map(|one| self.entries.get(one));
                    self.needs[vertex].extend(changing);
                }
                Parts::Junction(junction) => {
                    let shared = *self.junctions.entry(junction.id()).or_insert_with(|| {
                        let new = self.needs.len();
                        self.needs.push(Vec::new());
                        pending.extend(junction.halves().iter().map(|half| (new, half)));
                        new
                    });
                    self.needs[vertex].push(shared);
                }
            }
        }
    }
}

/// The edges, and each entry's groups followed by its address. `None` if no object changes.
pub(super) fn data(plan: &Plan, entries: &[PlanEntry]) -> Option<Json> {
    let addresses = entries.iter().map(PlanEntry::target);
    let numbered = addresses.clone().enumerate();
    let mut vertices = Vertices {
        entries: numbered
            .filter_map(|(vertex, address)| Some((address?, vertex)))
            .collect(),
        junctions: HashMap::new(),
        needs: vec![Vec::new(); entries.len()],
    };
    for (address, dependencies) in plan.dependencies() {
        if let Some(&vertex) = vertices.entries.get(address) {
            vertices.connect(vertex, dependencies);
        }
    }
    let paths: Vec<_> = addresses.map(|address| address.map(path)).collect();
    (!vertices.entries.is_empty()).then(|| json!({ "paths": paths, "needs": vertices.needs }))
}

fn path(address: &Address) -> Vec<String> {
    enclosing(address)
        .iter()
        .chain([address])
        .map(|step| plain_line(step.as_str()))
        .collect()
}
