//! `--target` deletes and replaces only what it selects.

use std::collections::BTreeSet;

use pravo_model::Address;
use pravo_model::plan::ResourceChange;

use super::{Checked, Invariant, deletes};
use crate::history::Options;
use crate::project::Project;
use crate::store::inventory::Inventory;

/// The first address depends on the second.
type Edge<'a> = (&'a Address, &'a Address);

/// A target selects what it depends on in the specification, or in a destroy, what depends on it.
pub fn check_target(
    change: &ResourceChange,
    project: &Project,
    options: &Options,
    inventory: &Inventory,
) -> Checked {
    let Some(target) = options.target.as_ref().filter(|_| deletes(change)) else {
        return Ok(());
    };
    let specified = specified_edges(project);
    let mut all = specified.clone();
    for entry in &inventory.entries {
        all.extend(
            entry
                .dependencies
                .iter()
                .map(|other| (&entry.address, other)),
        );
    }
    let reversed: Vec<Edge<'_>> = all.iter().map(|&(from, to)| (to, from)).collect();

    let declared = project
        .present_resources()
        .map(|(_, resource)| &resource.address);
    let recorded = inventory.entries.iter().map(|entry| &entry.address);
    let named: BTreeSet<&Address> = declared
        .chain(recorded)
        .filter(|address| target.contains(address))
        .collect();
    let has_change = |addresses: BTreeSet<&Address>| {
        change
            .previous
            .iter()
            .chain([&change.address])
            .any(|address| addresses.contains(address))
    };
    if has_change(reachable(
        &named,
        if options.destroy {
            &reversed
        } else {
            &specified
        },
    )) {
        return Ok(());
    }

    let message = format!("--target {target} deletes the object of {}", change.address);
    Err(Invariant::PlansObeyTheirLimits.violated(message))
}

fn specified_edges(project: &Project) -> Vec<Edge<'_>> {
    let mut edges = Vec::new();
    for (_, resource) in project.present_resources() {
        let address = &resource.address;
        edges.extend(
            project
                .dependencies(resource)
                .into_iter()
                .map(|other| (address, &other.address)),
        );
        // Both ends of a move stand for the same object.
        edges.extend(
            resource
                .from
                .iter()
                .flat_map(|old| [(address, old), (old, address)]),
        );
    }
    edges
}

fn reachable<'a>(start: &BTreeSet<&'a Address>, edges: &[Edge<'a>]) -> BTreeSet<&'a Address> {
    let mut found = start.clone();
    while let Some((_, next)) = edges
        .iter()
        .find(|(from, to)| found.contains(from) && !found.contains(to))
    {
        found.insert(next);
    }
    found
}
