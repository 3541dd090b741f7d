//! Keeps the old object of a `create_before_destroy` until all that depends on it has been applied.
//!
//! A dependent may be what switches traffic to the new object. If its step fails, the old object has to
//! be there still. As in Terraform, this includes indirect dependents, and those that are replaced or new.

use std::collections::HashMap;

use pravo_model::dependencies::Parts;
use pravo_model::plan::Action;
use pravo_model::{Address, Dependencies, JunctionId};

use super::{OrderInput, Steps, own, reachable};
use crate::plan::data::plan::Work;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Vertex<'t> {
    Resource(&'t Address),
    Junction(JunctionId),
    /// A resource by the edges of its record. Nothing follows it, since old and new edges together may
    /// form a cycle.
    FormerUser(&'t Address),
}

/// What directly depends on each vertex.
#[derive(Default)]
struct Users<'t>(HashMap<Vertex<'t>, Vec<Vertex<'t>>>);

impl<'t> Users<'t> {
    fn add(&mut self, dependencies: &'t Dependencies, user: Vertex<'t>) {
        match dependencies.parts() {
            Parts::Addresses(addresses) => {
                for address in addresses {
                    self.0
                        .entry(Vertex::Resource(address))
                        .or_default()
                        .push(user);
                }
            }
            Parts::Junction(junction) => {
                let vertex = Vertex::Junction(junction.id());
                if !self.0.contains_key(&vertex) {
                    junction
                        .halves()
                        .iter()
                        .for_each(|half| self.add(half, vertex));
                }
                self.0.entry(vertex).or_default().push(user);
            }
        }
    }
}

/// The steps that delete an object which already has a successor, each with its address.
pub(super) fn old_objects<'t>(
    targets: &'t [OrderInput],
    steps: &Steps<'_>,
) -> Vec<(usize, &'t Address)> {
    let deletions = steps.steps.iter().enumerate().filter_map(|(step, draft)| {
        let task = draft.task.as_ref()?;
        let target = targets.get(task.target)?;
        let is_replaced = target.action == Action::CreateThenDelete && task.work == Work::Delete;
        (is_replaced || target.deposed.is_some()).then_some((step, &target.address))
    });
    deletions.collect()
}

/// Every other constraint takes precedence, so this closes no cycle.
pub(super) fn after_dependents(
    targets: &[OrderInput],
    relays: &[(Address, Dependencies)],
    steps: &mut Steps<'_>,
) {
    let old = old_objects(targets, steps);
    if old.is_empty() {
        return;
    }
    let mut users = Users::default();
    for target in own(targets).filter(|target| steps.main.contains_key(&target.address)) {
        users.add(&target.dependencies, Vertex::Resource(&target.address));
        users.add(&target.stored, Vertex::FormerUser(&target.address));
    }
    for (address, dependencies) in relays {
        users.add(dependencies, Vertex::Resource(address));
    }
    let late = reachable(
        old.iter().map(|(step, _)| *step).collect(),
        &steps.dependents(),
    );

    // Each vertex with users gets one barrier, which is done once all that follows it is applied.
    let mut barriers = HashMap::new();
    let mut waiting = Vec::from_iter(
        old.into_iter()
            .map(|(step, address)| (step, Vertex::Resource(address))),
    );
    while let Some((step, vertex)) = waiting.pop() {
        let Some(users) = users.0.get(&vertex) else {
            continue;
        };
        let barrier = *barriers.entry(vertex).or_insert_with(|| {
            let applied = users.iter().filter_map(|user| match user {
                Vertex::Resource(address) | Vertex::FormerUser(address) => {
                    steps.main.get(*address).copied()
                }
                Vertex::Junction(_) => None,
            });
            let needs = Vec::from_iter(applied.filter(|step| !late.contains(step)));
            let barrier = steps.add(None, needs);
            waiting.extend(users.iter().map(|user| (barrier, *user)));
            barrier
        });
        steps.need(step, barrier);
    }
}
