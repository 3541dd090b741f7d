//! Keeps an object for as long as Terraform would, in case a step fails.
//!
//! With `create_before_destroy`, an object that is replaced or removed stays until its dependencies
//! and its dependents have been applied, because one of those may be what switches traffic away
//! from it. Any object stays until its dependents that go are gone. All of this includes indirect
//! dependence.
//!
//! Every other constraint takes precedence, so this closes no cycle.

use std::collections::{BTreeMap, HashMap, HashSet};

use petgraph::algo::kosaraju_scc;
use pravo_model::dependencies::Parts;
use pravo_model::plan::Action;
use pravo_model::{Address, Dependencies, JunctionId};

use super::{OrderConstraints, OrderInput, StepGraph, without_deposed};
use crate::plan::data::plan::Work;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Vertex<'t> {
    Resource(&'t Address),
    Junction(JunctionId),
}

/// What directly depends on each vertex.
#[derive(Default)]
struct UsersByVertex<'t>(BTreeMap<Vertex<'t>, Vec<Vertex<'t>>>);

impl<'t> UsersByVertex<'t> {
    /// Notes that `user` depends on everything in `dependencies`.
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
                    for half in junction.halves() {
                        self.add(half, vertex);
                    }
                }
                self.0.entry(vertex).or_default().push(user);
            }
        }
    }

    /// What each vertex directly depends on.
    fn reversed(&self) -> Self {
        let mut reversed = Self::default();
        for (used, users) in &self.0 {
            for user in users {
                reversed.0.entry(*user).or_default().push(*used);
            }
        }
        reversed
    }
}

/// The steps that delete an object which already has a successor, each with its address.
pub(super) fn old_objects<'t>(
    targets: &'t [OrderInput],
    steps: &StepGraph<'_>,
) -> Vec<(usize, &'t Address)> {
    let deletions = steps.steps.iter().enumerate().filter_map(|(step, draft)| {
        let task = draft.task.as_ref()?;
        let target = targets.get(task.target)?;
        let is_replaced = target.action == Action::CreateThenDelete && task.work == Work::Delete;
        (is_replaced || target.deposed.is_some()).then_some((step, &target.address))
    });
    deletions.collect()
}

/// Delays deletions as described for this module: old objects wait for the writes around them, and
/// every deletion waits for the deletions of its former dependents.
///
/// An old object is one that `create_before_destroy` keeps until its successor is in use. `present`
/// has the dependencies in the specification, and `former` those in the records. These waits are
/// dropped wherever they would close a cycle, so all other constraints must already be in `steps`.
pub(super) fn after_dependents<'t>(
    targets: &'t [OrderInput],
    constraints: OrderConstraints<'t>,
    steps: &mut StepGraph<'t>,
) {
    if steps.deletions.is_empty() {
        return;
    }

    let mut present = UsersByVertex::default();
    let mut former = UsersByVertex::default();
    for one in without_deposed(targets).chain(constraints.unchanged) {
        present.add(&one.dependencies, Vertex::Resource(&one.address));
        former.add(&one.stored, Vertex::Resource(&one.address));
    }
    for (address, dependencies) in constraints.relays {
        present.add(dependencies, Vertex::Resource(address));
    }

    let mut old = old_objects(targets, steps);
    for block in constraints.outliving {
        let Some(first) = block.removed.first() else {
            continue;
        };
        // The first stands for the whole block.
        let others = block.users.iter().map(Vertex::Resource);
        present
            .0
            .entry(Vertex::Resource(first))
            .or_default()
            .extend(others);
        for address in &block.removed {
            if let Some(&step) = steps.delete.get(address) {
                old.extend([(step, address), (step, first)]);
            }
        }
    }

    let writes = steps.main.clone();
    let deletions = steps.delete.clone();
    after_successors(targets, steps);
    wait_for_users(steps, &old, &present, &writes);
    wait_for_users(steps, &old, &former, &writes);
    wait_for_users(steps, &old, &former.reversed(), &writes);
    let all = without_deposed(targets)
        .filter_map(|one| Some((*deletions.get(&one.address)?, &one.address)));
    wait_for_users(steps, &all.collect::<Vec<_>>(), &former, &deletions);
}

/// Makes the deletion of a deposed object wait for the create or update at its address, unless that
/// closes a cycle. An object that an earlier run has deposed may be the only one that works until
/// then.
fn after_successors(targets: &[OrderInput], steps: &mut StepGraph<'_>) {
    let first_barrier = steps.steps.len();
    let deposed: HashSet<_> = targets
        .iter()
        .filter(|one| one.deposed.is_some())
        .map(|one| &one.address)
        .collect();
    for (step, address) in old_objects(targets, steps) {
        if deposed.contains(address)
            && let Some(&write) = steps.main.get(address)
        {
            let barrier = steps.add(None, [write]);
            steps.add_need(step, barrier);
        }
    }
    if steps.steps.len() > first_barrier {
        break_cycles(steps, first_barrier, |_| true);
    }
}

/// Makes each deletion wait for the `awaited` steps of all direct and indirect users of an address.
///
/// Each wait goes through a barrier, which is a step without a task. On a cycle, only these new
/// barriers lose edges, so the earlier constraints always win.
fn wait_for_users<'t>(
    steps: &mut StepGraph<'_>,
    deletions: &[(usize, &'t Address)],
    users: &UsersByVertex<'t>,
    awaited: &HashMap<&Address, usize>,
) {
    // Each vertex with users gets one barrier.
    let first_barrier = steps.steps.len();
    let mut barriers = HashMap::new();
    let mut waiting: Vec<_> = deletions
        .iter()
        .map(|(step, address)| (*step, Vertex::Resource(address)))
        .collect();
    while let Some((step, vertex)) = waiting.pop() {
        let Some(users) = users.0.get(&vertex) else {
            continue;
        };
        let barrier = *barriers.entry(vertex).or_insert_with(|| {
            let needs = users.iter().filter_map(|user| match user {
                Vertex::Resource(address) => awaited.get(*address).copied(),
                Vertex::Junction(_) => None,
            });
            let barrier = steps.add(None, needs);
            waiting.extend(users.iter().map(|user| (barrier, *user)));
            barrier
        });
        steps.add_need(step, barrier);
    }

    if !barriers.is_empty() {
        break_cycles(steps, first_barrier, |need| need < first_barrier);
        // The edges of records from different applies may form a cycle by themselves.
        break_cycles(steps, first_barrier, |_| true);
    }
}

/// Stops the barriers from `first_barrier` on from waiting for the steps that are on a cycle and
/// that `may_drop` accepts.
fn break_cycles(steps: &mut StepGraph<'_>, first_barrier: usize, may_drop: impl Fn(usize) -> bool) {
    let cycles = kosaraju_scc(&steps.graph())
        .into_iter()
        .filter(|members| members.len() > 1);
    let on_cycle: HashSet<_> = cycles.flatten().map(|step| step.index()).collect();
    for barrier in steps.steps.iter_mut().skip(first_barrier) {
        barrier
            .needs
            .retain(|need| !(on_cycle.contains(need) && may_drop(*need)));
    }
}
