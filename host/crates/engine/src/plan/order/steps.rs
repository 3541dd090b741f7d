//! Computes the steps of an apply and their prerequisites.
//!
//! A create or update waits for its dependencies. A delete waits for the delete or update of
//! everything that has a stored edge to it. A replacement is two steps with an edge between them.
//! So is a deletion with the creation of the same object at another address. Such a deletion cannot
//! wait for the update of a dependent that needs the new object. The result is checked for cycles.
//!
//! Each junction gets a barrier step in each direction, so N steps that wait for the same M need
//! N + M edges.

mod barriers;
mod relax;
mod retire;
mod sort;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use petgraph::graph::{DiGraph, NodeIndex};
use pravo_diag::Diagnostic;
use pravo_model::dependencies::Parts;
use pravo_model::plan::Action;
use pravo_model::specification::Trigger;
use pravo_model::{Address, Dependencies, Junction, JunctionId};

use self::relax::relax;
use self::sort::{explain, sorted, topological};
use super::renames::DeletionPrecedence;
use super::stages::StagedChange;
use crate::plan::data::plan::{Step, Task, Work};
use crate::plan::resource::dispatch::invocations::PlannedInvocation;

/// A target with its edges.
pub(crate) struct OrderInput {
    pub(crate) address: Address,
    pub(crate) action: Action,
    /// The key of the deposed object, if the target is one.
    pub(crate) deposed: Option<String>,
    /// What its new configuration depends on.
    pub(crate) dependencies: Dependencies,
    /// What its record depends on.
    pub(crate) stored: Dependencies,
}

/// Ordering constraints other than the targets' edges.
#[derive(Clone, Copy, Default)]
pub(crate) struct OrderConstraints<'a> {
    /// Their targets are numbered after the others.
    pub(crate) invocations: &'a [PlannedInvocation],
    /// The first address deletes the real object that the second creates.
    pub(crate) successors: &'a [(Address, Address)],
    /// The first address has a deposed object that the second creates again.
    pub(crate) successors_of_deposed: &'a [(Address, Address)],
    pub(crate) precedences: &'a [DeletionPrecedence],
    /// Unchanged addresses whose dependents still wait for their dependencies.
    pub(crate) relays: &'a [(Address, Dependencies)],
    /// Groups of changes that are applied in stages.
    pub(crate) stages: &'a [Vec<StagedChange>],
    /// What the targets depend on or did, directly or not, apart from other targets.
    pub(crate) unchanged: &'a [OrderInput],
    pub(crate) outliving: &'a [OutlivingBlock],
}

/// A block with `create_before_destroy` that loses instances.
#[derive(Default)]
pub(crate) struct OutlivingBlock {
    pub(crate) removed: Vec<Address>,
    /// The changes that depend on the block, directly or not.
    pub(crate) users: Vec<Address>,
}

/// A step whose prerequisites are still being collected.
struct DraftStep {
    task: Option<Task>,
    needs: BTreeSet<usize>,
}

/// The step that deletes an object.
#[derive(Clone, Copy)]
struct Deletion {
    step: usize,
    /// The step that creates it again, in a replacement that destroys first.
    recreate: Option<usize>,
}

/// The steps of an apply while their order is worked out. A step is referred to by its index.
#[derive(Default)]
struct StepGraph<'t> {
    steps: Vec<DraftStep>,
    /// The step that creates, updates or reads each target, and the barrier of each relay.
    main: HashMap<&'t Address, usize>,
    /// The step that deletes each target's old object.
    delete: HashMap<&'t Address, usize>,
    /// The deletions of all objects of an address, deposed ones too.
    deletions: HashMap<&'t Address, Vec<Deletion>>,
    /// For each junction, the barrier that is done once everything in it is created or updated, if
    /// it has any such steps.
    made: HashMap<JunctionId, Option<usize>>,
    /// For each junction that contains a deletion, the barrier that waits for all its dependents.
    /// Dependents that may themselves wait for a re-creation (`false`) have a separate barrier.
    free: HashMap<(JunctionId, bool), Option<usize>>,
}

impl<'t> StepGraph<'t> {
    /// Adds a step that waits for `needs`, and returns its index. Without a task, the step is a
    /// barrier.
    fn add(&mut self, task: Option<Task>, needs: impl IntoIterator<Item = usize>) -> usize {
        self.steps.push(DraftStep {
            task,
            needs: needs.into_iter().collect(),
        });
        self.steps.len() - 1
    }

    /// Makes `step` wait for `other`, unless they are the same.
    fn add_need(&mut self, step: usize, other: usize) {
        if let Some(draft) = self.steps.get_mut(step)
            && step != other
        {
            draft.needs.insert(other);
        }
    }

    /// The steps that `step` waits for.
    fn needs(&self, step: usize) -> impl Iterator<Item = usize> {
        self.steps
            .get(step)
            .into_iter()
            .flat_map(|draft| draft.needs.iter().copied())
    }

    /// Adds the steps of the target at `index`, which wait only for each other so far.
    fn add_target(&mut self, index: usize, target: &'t OrderInput) {
        let task = |work| {
            Some(Task {
                target: index,
                work,
            })
        };
        let mut deletion = None;
        match (target.action, &target.deposed) {
            (_, Some(key)) => {
                deletion = Some(Deletion {
                    step: self.add(task(Work::DeleteDeposed(key.clone())), []),
                    recreate: None,
                })
            }
            (Action::Create, _) => _ = self.add_main_step(target, task(Work::Create), None),
            (Action::Update, _) => _ = self.add_main_step(target, task(Work::Update), None),
            (Action::Read, _) => _ = self.add_main_step(target, task(Work::Read), None),
            (Action::Delete, _) => {
                deletion = Some(Deletion {
                    step: self.add(task(Work::Delete), []),
                    recreate: None,
                })
            }
            (Action::DeleteThenCreate, _) => {
                let step = self.add(task(Work::Delete), []);
                deletion = Some(Deletion {
                    step,
                    recreate: Some(self.add_main_step(target, task(Work::Create), Some(step))),
                });
            }
            (Action::CreateThenDelete, _) => {
                let made = self.add_main_step(target, task(Work::Create), None);
                deletion = Some(Deletion {
                    step: self.add(task(Work::Delete), [made]),
                    recreate: None,
                });
            }
            (Action::NoOp | Action::Forget | Action::DeleteDeposed, None) => {}
        }

        if let Some(deletion) = deletion {
            self.deletions
                .entry(&target.address)
                .or_default()
                .push(deletion);
            if target.deposed.is_none() {
                self.delete.insert(&target.address, deletion.step);
            }
        }
    }

    /// Adds the step that creates, updates or reads `target`, and returns its index.
    fn add_main_step(
        &mut self,
        target: &'t OrderInput,
        task: Option<Task>,
        after: Option<usize>,
    ) -> usize {
        let step = self.add(task, after);
        self.main.insert(&target.address, step);
        step
    }

    /// Orders the deletion at one address and the creation at another like the halves of a
    /// replacement that destroys first.
    fn order_successor(&mut self, old: &Address, new: &Address) {
        let (Some(&delete), Some(&create)) = (self.delete.get(old), self.main.get(new)) else {
            return;
        };
        self.add_need(create, delete);
        for deletion in self
            .deletions
            .get_mut(old)
            .into_iter()
            .flatten()
            .filter(|deletion| deletion.step == delete)
        {
            deletion.recreate.get_or_insert(create);
        }
    }

    /// Makes the creation at `new` wait for the deletions of the deposed objects of `old`.
    fn order_successor_of_deposed(&mut self, old: &Address, new: &Address) {
        let Some(&create) = self.main.get(new) else {
            return;
        };
        let current = self.delete.get(old).copied();
        for deletion in self.deletions.get(old).cloned().unwrap_or_default() {
            if Some(deletion.step) != current {
                self.add_need(create, deletion.step);
            }
        }
    }

    /// The steps after which everything in a set has been created or updated.
    fn all_made(&mut self, dependencies: &Dependencies) -> Vec<usize> {
        match dependencies.parts() {
            Parts::Addresses(addresses) => addresses
                .iter()
                .filter_map(|address| self.main.get(address).copied())
                .collect(),
            Parts::Junction(junction) => self.junction_made(junction).into_iter().collect(),
        }
    }

    /// The step after which everything in `junction` has been created or updated, which is a
    /// barrier if there are several such steps. `None` if there is none.
    fn junction_made(&mut self, junction: &Arc<Junction>) -> Option<usize> {
        if let Some(known) = self.made.get(&junction.id()) {
            return *known;
        }
        let needs: BTreeSet<usize> = junction
            .halves()
            .iter()
            .flat_map(|half| self.all_made(half))
            .collect();
        let step = if needs.len() > 1 {
            Some(self.add(None, needs))
        } else {
            needs.first().copied()
        };
        self.made.insert(junction.id(), step);
        step
    }

    /// Makes the deletions of the objects in `dependencies` wait for `step`. `is_free` is false if
    /// that step itself waits for a re-creation, and the replacements that destroy first are then
    /// exempt.
    fn delete_after(&mut self, dependencies: &Dependencies, step: usize, is_free: bool) {
        match dependencies.parts() {
            Parts::Addresses(addresses) => {
                let deletions = addresses
                    .iter()
                    .filter_map(|address| self.deletions.get(address))
                    .flatten();
                let held: Vec<usize> = deletions
                    .filter(|deletion| is_free || deletion.recreate.is_none())
                    .map(|deletion| deletion.step)
                    .collect();
                for deletion in held {
                    self.add_need(deletion, step);
                }
            }
            Parts::Junction(junction) => {
                if let Some(released) = self.junction_free(dependencies, junction, is_free) {
                    self.add_need(released, step);
                }
            }
        }
    }

    /// The barrier that the deletions in `junction` wait for, or `None` if it has no such
    /// deletions. `dependencies` is the set that the junction stands for. See
    /// [`Self::delete_after`] for `is_free`.
    fn junction_free(
        &mut self,
        dependencies: &Dependencies,
        junction: &Arc<Junction>,
        is_free: bool,
    ) -> Option<usize> {
        let key = (junction.id(), is_free);
        if let Some(known) = self.free.get(&key) {
            return *known;
        }
        let deletions = dependencies
            .iter()
            .filter_map(|address| self.deletions.get(address))
            .flatten()
            .any(|deletion| is_free || deletion.recreate.is_none());
        let step = deletions.then(|| self.add(None, []));
        self.free.insert(key, step);
        if let Some(step) = step {
            for half in junction.halves() {
                self.delete_after(half, step, is_free);
            }
        }
        step
    }

    /// The steps that create an object again after its deletion.
    fn recreations(&self) -> Vec<usize> {
        self.deletions
            .values()
            .flatten()
            .filter_map(|deletion| deletion.recreate)
            .collect()
    }

    /// The steps as a graph, with an edge from each step to those that it waits for.
    fn graph(&self) -> DiGraph<(), ()> {
        DiGraph::from_edges((0..self.steps.len()).flat_map(|step| {
            self.needs(step)
                .map(move |need| (NodeIndex::new(step), NodeIndex::new(need)))
        }))
    }

    /// For each step, the steps that wait for it.
    fn dependents(&self) -> Vec<Vec<usize>> {
        let mut dependents = vec![Vec::new(); self.steps.len()];
        for (step, draft) in self.steps.iter().enumerate() {
            for need in &draft.needs {
                if let Some(dependents) = dependents.get_mut(*need) {
                    dependents.push(step);
                }
            }
        }
        dependents
    }
}

/// Computes the steps for `targets`, in an order in which they can run one by one. Fails if they
/// form a cycle.
///
/// Each step is sorted after those that it needs. The dependencies come first, and `relax` breaks
/// the cycles that come from waiting for an object's former users. The later constraints are only
/// preferences, and each leaves out the edges that would contradict what is already there.
pub(crate) fn steps(
    targets: &[OrderInput],
    constraints: OrderConstraints<'_>,
) -> Result<Vec<Step>, Diagnostic> {
    let mut steps = StepGraph::default();
    for (index, target) in targets.iter().enumerate() {
        steps.add_target(index, target);
    }
    make_in_order(targets, constraints.relays, &mut steps);
    invoke_in_order(targets.len(), constraints.invocations, &mut steps);
    for (old, new) in constraints.successors {
        steps.order_successor(old, new);
    }
    for (old, new) in constraints.successors_of_deposed {
        steps.order_successor_of_deposed(old, new);
    }

    if !steps.deletions.is_empty() {
        delete_in_order(targets, &mut steps);
        delete_after_deposed(targets, &mut steps);
        delete_before_creating(constraints.precedences, &mut steps);
        if topological(&steps).is_none() {
            relax(targets, &mut steps);
        }
    }

    // These constraints give way to the earlier ones, so they come last.
    for group in constraints.stages {
        barriers::add(group, &mut steps);
    }
    delete_before_updating(targets, constraints.outliving, &mut steps);
    retire::after_dependents(targets, constraints, &mut steps);

    sorted(&steps).ok_or_else(|| {
        let changed = targets.iter().map(|target| &target.address);
        let invoked = constraints
            .invocations
            .iter()
            .map(|invocation| &invocation.target.address);
        let addresses: Vec<&Address> = changed.chain(invoked).collect();
        explain(&addresses, &steps)
    })
}

/// Adds a step for each invocation, whose targets are numbered from `first_target`. An action waits
/// for what it reads and for the action before it in its list, and runs before or after the step
/// that triggers it.
fn invoke_in_order(
    first_target: usize,
    invocations: &[PlannedInvocation],
    steps: &mut StepGraph<'_>,
) {
    let mut previous = None;
    for (target, invocation) in (first_target..).zip(invocations) {
        let trigger = &invocation.shown.trigger;
        let mut needs = steps.all_made(&invocation.target.dependencies);
        if let Some((previous_trigger, previous_step)) = previous
            && previous_trigger == trigger
        {
            needs.push(previous_step);
        }
        let step = steps.add(
            Some(Task {
                target,
                work: Work::Invoke,
            }),
            needs,
        );
        previous = Some((trigger, step));

        match trigger
            .as_ref()
            .and_then(|(resource, trigger)| Some((*steps.main.get(resource)?, trigger)))
        {
            Some((main, Trigger::AfterCreate | Trigger::AfterUpdate)) => steps.add_need(step, main),
            Some((main, Trigger::BeforeCreate | Trigger::BeforeUpdate)) => {
                let needs = steps
                    .steps
                    .get(main)
                    .map(|draft| draft.needs.clone())
                    .unwrap_or_default();
                for need in needs {
                    steps.add_need(step, need);
                }
                steps.add_need(main, step);
            }
            None => {}
        }
    }
}

/// The targets that are not deposed objects.
fn without_deposed(targets: &[OrderInput]) -> impl Iterator<Item = &OrderInput> {
    targets.iter().filter(|target| target.deposed.is_none())
}

/// Orders creates and updates after their dependencies.
///
/// A relay is an unchanged address between two changes. It gets a barrier, which is a step without
/// a task, so that its dependents still wait for its dependencies.
fn make_in_order<'t>(
    targets: &[OrderInput],
    relays: &'t [(Address, Dependencies)],
    steps: &mut StepGraph<'t>,
) {
    for (address, _) in relays {
        let barrier = steps.add(None, []);
        steps.main.insert(address, barrier);
    }
    let changed = without_deposed(targets).map(|target| (&target.address, &target.dependencies));
    let unchanged = relays.iter().map(|(address, edges)| (address, edges));
    for (address, dependencies) in changed.chain(unchanged) {
        if let Some(main) = steps.main.get(address).copied() {
            for made in steps.all_made(dependencies) {
                steps.add_need(main, made);
            }
        }
    }
}

/// Orders deletions after their recorded dependents.
///
/// A deletion waits until each dependent has been deleted or updated. A re-creation is the create
/// of a replacement that destroys first. An update that waits for one is not free, and such
/// deletions do not wait for it in general, since that could close a cycle.
fn delete_in_order(targets: &[OrderInput], steps: &mut StepGraph<'_>) {
    // An object that is destroyed first cannot wait for an update that needs its replacement.
    let dependents = steps.dependents();
    let after_any = reachable(steps.recreations(), &dependents);
    let mut after: HashMap<usize, HashSet<usize>> = HashMap::new();
    for target in without_deposed(targets) {
        if let Some(delete) = steps.delete.get(&target.address).copied() {
            // If B's record depends on A, the deletion of A waits for that of B.
            steps.delete_after(&target.stored, delete, true);
            continue;
        }

        let Some(main) = steps.main.get(&target.address).copied() else {
            continue;
        };
        let is_free = !after_any.contains(&main);
        steps.delete_after(&target.stored, main, is_free);
        if is_free {
            continue;
        }

        // A dependency that stays is re-created before this update. One that is dropped waits for
        // it, unless that closes a cycle.
        for address in target.stored.difference(&target.dependencies) {
            for deletion in steps.deletions.get(&address).cloned().unwrap_or_default() {
                if let Some(recreate) = deletion.recreate
                    && !after
                        .entry(recreate)
                        .or_insert_with(|| reachable(vec![recreate], &dependents))
                        .contains(&main)
                {
                    steps.add_need(deletion.step, main);
                }
            }
        }
    }
}

/// Orders deletions after the deposed objects of their recorded dependents, unless those have to
/// wait for a re-creation.
fn delete_after_deposed(targets: &[OrderInput], steps: &mut StepGraph<'_>) {
    let late = reachable(steps.recreations(), &steps.dependents());
    let deposed = steps.steps.iter().enumerate().filter_map(|(step, draft)| {
        let target = targets.get(draft.task.as_ref()?.target)?;
        (target.deposed.is_some() && !late.contains(&step)).then_some((step, target))
    });
    for (step, target) in deposed.collect::<Vec<_>>() {
        steps.delete_after(&target.stored, step, true);
    }
}

/// Orders the deletion of an object before the updates of what its record depends on, as Terraform
/// does. After such an update, the record may no longer lead to the object. Every other constraint
/// takes precedence.
fn delete_before_updating(
    targets: &[OrderInput],
    outliving: &[OutlivingBlock],
    steps: &mut StepGraph<'_>,
) {
    let outliving: HashSet<_> = outliving.iter().flat_map(|block| &block.removed).collect();
    let updated: HashSet<_> = without_deposed(targets)
        .filter(|target| target.action == Action::Update)
        .map(|target| &target.address)
        .collect();
    if updated.is_empty() {
        return;
    }

    // Deletions with the same shared set of dependencies get one precedence together.
    let mut precedences = Vec::<DeletionPrecedence>::new();
    let mut shared = HashMap::new();
    for target in without_deposed(targets)
        .filter(|target| matches!(target.action, Action::Delete | Action::DeleteThenCreate))
        .filter(|target| !outliving.contains(&target.address))
    {
        let position = match target.stored.parts() {
            Parts::Junction(junction) => *shared.entry(junction.id()).or_insert(precedences.len()),
            Parts::Addresses(_) => precedences.len(),
        };
        match precedences.get_mut(position) {
            Some(known) => known.deletions.push(target.address.clone()),
            None => precedences.push(DeletionPrecedence {
                deletions: vec![target.address.clone()],
                creations: target
                    .stored
                    .iter()
                    .filter(|address| updated.contains(address))
                    .cloned()
                    .collect(),
            }),
        }
    }

    precedences.retain(|precedence| !precedence.creations.is_empty());
    delete_before_creating(&precedences, steps);
}

/// Orders deletions before the creations that could be the same object. A deletion that already
/// waits for one of these creations is left as it is.
fn delete_before_creating(precedences: &[DeletionPrecedence], steps: &mut StepGraph<'_>) {
    let creations = |precedence: &DeletionPrecedence, steps: &StepGraph<'_>| {
        precedence
            .creations
            .iter()
            .filter_map(|new| steps.main.get(new).copied())
            .collect::<Vec<_>>()
    };
    let late = reachable(
        precedences
            .iter()
            .flat_map(|precedence| creations(precedence, steps))
            .collect(),
        &steps.dependents(),
    );

    for precedence in precedences {
        let early: Vec<usize> = precedence
            .deletions
            .iter()
            .filter_map(|old| steps.delete.get(old).copied())
            .filter(|step| !late.contains(step))
            .collect();
        let deleted = match early.as_slice() {
            [] => continue,
            [only] => *only,
            _ => steps.add(None, early),
        };
        for creation in creations(precedence, steps) {
            steps.add_need(creation, deleted);
        }
    }
}

/// The `start` steps, and all steps that wait for them, directly or not.
fn reachable(start: Vec<usize>, dependents: &[Vec<usize>]) -> HashSet<usize> {
    let mut found: HashSet<usize> = start.iter().copied().collect();
    let mut open = start;
    while let Some(next) = open.pop() {
        for other in dependents.get(next).into_iter().flatten() {
            if found.insert(*other) {
                open.push(*other);
            }
        }
    }
    found
}

#[cfg(test)]
mod tests;
