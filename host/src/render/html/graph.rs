//! The graph of a plan's changes, as data for `graph.js`.

use std::collections::{BTreeSet, HashMap};

use pravo_model::dependencies::Parts;
use pravo_model::{Address, Dependencies, JunctionId};
use serde_json::{Value as Json, json};

use super::{PageEntry, PagePart};
use crate::render::groups::GraphNode as _;
use crate::render::text::plain_line;

/// The first vertices are the entries of the page, in its order. The others are junctions, which
/// keep the page from growing with the square of the plan.
struct Vertices<'a> {
    /// The entries of the plan whose edges are being added.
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

/// The edges, and each entry's root and groups followed by its address. `None` if no object changes.
pub(super) fn data(parts: &[PagePart<'_>], entries: &[PageEntry]) -> Option<Json> {
    let mut of_parts: Vec<HashMap<&Address, usize>> = vec![HashMap::new(); parts.len()];
    let mut paths = Vec::new();
    for (vertex, PageEntry { part, entry }) in entries.iter().enumerate() {
        of_parts[*part].extend(entry.target().map(|address| (address, vertex)));
        paths.push(entry.target().map(|address| path(&parts[*part], address)));
    }
    if of_parts.iter().all(HashMap::is_empty) {
        return None;
    }

    let mut vertices = Vertices {
        entries: HashMap::new(),
        junctions: HashMap::new(),
        needs: vec![Vec::new(); entries.len()],
    };
    // The junction that stands for all changes of a root. Publishers come before their readers.
    let mut whole_roots: HashMap<&str, usize> = HashMap::new();
    for (part, own_entries) in parts.iter().zip(of_parts) {
        let own_vertices: BTreeSet<usize> = own_entries.values().copied().collect();
        vertices.entries = own_entries;
        vertices.junctions.clear();
        for (address, dependencies) in part.plan.dependencies() {
            if let Some(&vertex) = vertices.entries.get(address) {
                vertices.connect(vertex, dependencies);
            }
        }

        let Some(root) = part.root else { continue };
        let names = root.publishers.iter();
        let publishers: Vec<usize> = names
            .filter_map(|name| whole_roots.get(&**name))
            .copied()
            .collect();
        for vertex in &own_vertices {
            vertices.needs[*vertex].extend(&publishers);
        }
        whole_roots.insert(&root.name, vertices.needs.len());
        vertices.needs.push(own_vertices.into_iter().collect());
    }
    Some(json!({ "paths": paths, "needs": vertices.needs }))
}

/// Each step starts with the one before it, and `graph.js` labels it with the rest.
fn path(part: &PagePart<'_>, address: &Address) -> Vec<String> {
    let groups = address.enclosing();
    let steps = groups
        .iter()
        .chain([address])
        .map(|step| plain_line(step.as_str()));
    let Some(root) = part.root else {
        return steps.collect();
    };
    let root = plain_line(&root.name);
    let in_root = steps.map(|step| format!("{root}.{step}"));
    [root.clone()].into_iter().chain(in_root).collect()
}
