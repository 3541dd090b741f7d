//! Tracks the steps of an apply: which may start, and which are skipped after a failure.

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::sync::Arc;

use pravo_model::Address;

use crate::Observer;
use crate::plan::{Step, StepTarget, Work};

/// The index of a step in its plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct StepId(usize);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StepState {
    Blocked { by: usize },
    Queued,
    Running,
    Done,
    Failed,
    Skipped,
}

impl StepState {
    /// Whether the step may still start.
    pub(super) fn is_pending(self) -> bool {
        matches!(self, Self::Blocked { .. } | Self::Queued)
    }
}

/// The numbers of steps that are still to come, are running, or have failed and may yet take
/// effect.
#[derive(Clone, Copy, Default)]
pub(super) struct OpenSteps {
    pub(super) deletions: usize,
    pub(super) updates: usize,
}

/// The state of each step of a plan, and the queue of the steps that may start.
pub(super) struct Schedule<'a> {
    steps: &'a [Step],
    targets: &'a [Arc<StepTarget>],
    states: Vec<StepState>,
    dependents: Vec<Vec<StepId>>,
    /// The queued steps, by their positions in `places`.
    queue: BTreeMap<usize, StepId>,
    /// The order in which steps were first queued. A step that was parked returns to its place.
    places: HashMap<StepId, usize>,
    postponed: VecDeque<StepId>,
    /// Queued steps that cannot start, by the address whose body, provider instance or running step
    /// they wait for.
    parked: HashMap<Address, Vec<StepId>>,
    /// The parked steps that come before the postponed ones.
    overdue: HashSet<StepId>,
    producers: HashMap<&'a Address, StepId>,
    open: OpenSteps,
    /// The number of steps that have a task, and how many of those are done.
    tasks: usize,
    tasks_done: usize,
}

/// Calls `next` until it returns a step that is still queued. A step may have been skipped while it
/// was in a queue.
fn next_queued(next: impl FnMut() -> Option<StepId>, states: &[StepState]) -> Option<StepId> {
    std::iter::from_fn(next).find(|id| states.get(id.0) == Some(&StepState::Queued))
}

impl<'a> Schedule<'a> {
    /// Builds the schedule of a plan, with the steps that need nothing already queued.
    pub(super) fn new(steps: &'a [Step], targets: &'a [Arc<StepTarget>]) -> Self {
        let states = steps
            .iter()
            .map(|step| StepState::Blocked {
                by: step.needs.len(),
            })
            .collect();
        let mut schedule = Self {
            steps,
            targets,
            states,
            dependents: vec![Vec::new(); steps.len()],
            queue: BTreeMap::new(),
            places: HashMap::new(),
            postponed: VecDeque::new(),
            parked: HashMap::new(),
            overdue: HashSet::new(),
            producers: HashMap::new(),
            open: OpenSteps::default(),
            tasks: steps.iter().filter(|step| step.task.is_some()).count(),
            tasks_done: 0,
        };

        for (id, step) in (0..).map(StepId).zip(steps) {
            for need in &step.needs {
                if let Some(dependents) = schedule.dependents.get_mut(*need) {
                    dependents.push(id);
                }
            }
            let own = schedule.open_steps_of(id);
            schedule.open.deletions += own.deletions;
            schedule.open.updates += own.updates;
            if let Some((Work::Create | Work::Update | Work::Read, target)) = schedule.task(id) {
                schedule.producers.insert(&target.address, id);
            }
        }

        // A barrier cannot be queued, and is done as soon as nothing blocks it.
        for id in schedule.find(|state| state == StepState::Blocked { by: 0 }) {
            if !schedule.enqueue(id) {
                schedule.finish(id);
            }
        }
        schedule
    }

    /// What a step does. `None` for a barrier, which only orders other steps.
    pub(super) fn task(&self, id: StepId) -> Option<(&'a Work, &'a Arc<StepTarget>)> {
        let task = self.steps.get(id.0)?.task.as_ref()?;
        Some((&task.work, self.targets.get(task.target)?))
    }

    /// What one step contributes to the numbers of open deletions and updates.
    fn open_steps_of(&self, id: StepId) -> OpenSteps {
        let work = self.task(id).map(|(work, _)| work);
        OpenSteps {
            deletions: usize::from(matches!(work, Some(Work::Delete | Work::DeleteDeposed(_)))),
            updates: usize::from(work == Some(&Work::Update)),
        }
    }

    /// The numbers of open deletions and updates, not counting the step `id`.
    pub(super) fn open_besides(&self, id: StepId) -> OpenSteps {
        let own = self.open_steps_of(id);
        OpenSteps {
            deletions: self.open.deletions.saturating_sub(own.deletions),
            updates: self.open.updates.saturating_sub(own.updates),
        }
    }

    pub(super) fn is_deletion(&self, id: StepId) -> bool {
        self.open_steps_of(id).deletions > 0
    }

    /// The steps that a step directly waits for.
    pub(super) fn needs(&self, id: StepId) -> impl Iterator<Item = StepId> + use<'a> {
        let needs = self
            .steps
            .get(id.0)
            .into_iter()
            .flat_map(|step| &step.needs);
        needs.copied().map(StepId)
    }

    /// Whether a step creates an object after the former object has been destroyed.
    pub(super) fn is_recreation(&self, id: StepId) -> bool {
        matches!(self.task(id), Some((Work::Create, _)))
            && self.needs(id).any(|need| self.is_deletion(need))
    }

    pub(super) fn has_dependents(&self, id: StepId) -> bool {
        self.dependents
            .get(id.0)
            .is_some_and(|dependents| !dependents.is_empty())
    }

    pub(super) fn address(&self, id: StepId) -> Option<&'a Address> {
        self.task(id).map(|(_, target)| &target.address)
    }

    /// The step that creates, updates or reads the object of an address.
    pub(super) fn producer(&self, address: &Address) -> Option<StepId> {
        self.producers.get(address).copied()
    }

    pub(super) fn state(&self, id: StepId) -> StepState {
        self.states.get(id.0).copied().unwrap_or(StepState::Done)
    }

    pub(super) fn set(&mut self, id: StepId, new: StepState) {
        if let Some(state) = self.states.get_mut(id.0) {
            *state = new;
        }
        self.overdue.remove(&id);
    }

    /// The steps whose state matches.
    pub(super) fn find(&self, wanted: impl Fn(StepState) -> bool) -> Vec<StepId> {
        (0..self.states.len())
            .map(StepId)
            .filter(|id| wanted(self.state(*id)))
            .collect()
    }

    /// Takes the next step off the queue. The caller runs it, parks it, or postpones it.
    pub(super) fn pop(&mut self) -> Option<StepId> {
        next_queued(|| self.queue.pop_first().map(|(_, id)| id), &self.states)
    }

    pub(super) fn postpone(&mut self, id: StepId) {
        self.postponed.push_back(id);
    }

    pub(super) fn pop_postponed(&mut self) -> Option<StepId> {
        next_queued(|| self.postponed.pop_front(), &self.states)
    }

    /// Sets a step aside until [`Self::wake`] is called for an address.
    pub(super) fn park(&mut self, id: StepId, awaited: Address, was_postponed: bool) {
        self.parked.entry(awaited).or_default().push(id);
        if !was_postponed {
            self.overdue.insert(id);
        }
    }

    /// Returns the steps that wait for an address to the queue.
    pub(super) fn wake(&mut self, address: &Address) {
        for id in self.parked.remove(address).unwrap_or_default() {
            self.overdue.remove(&id);
            self.queue
                .extend(self.places.get(&id).map(|place| (*place, id)));
        }
    }

    /// Whether no step that should come before the postponed ones is parked.
    pub(super) fn is_caught_up(&self) -> bool {
        self.overdue.is_empty()
    }

    /// Marks a step as done, and queues the steps that only it blocked.
    ///
    /// A barrier is a step without a task, which only orders other steps. It is done as soon as
    /// nothing blocks it, so finishing one step may finish a chain of barriers.
    pub(super) fn finish(&mut self, id: StepId) {
        self.open = self.open_besides(id);
        if self.task(id).is_some() {
            self.tasks_done += 1;
        }

        let mut done = vec![id];
        while let Some(id) = done.pop() {
            self.set(id, StepState::Done);
            for dependent in self.take_dependents(id) {
                match self.state(dependent) {
                    StepState::Blocked { by: by @ 2.. } => {
                        self.set(dependent, StepState::Blocked { by: by - 1 })
                    }
                    StepState::Blocked { .. } => {
                        // A barrier is done as soon as nothing blocks it.
                        let is_barrier = !self.enqueue(dependent);
                        if is_barrier {
                            done.push(dependent);
                        }
                    }
                    _ => {}
                }
            }
        }
    }

    pub(super) fn report_progress(&self, observer: &dyn Observer) {
        observer.steps(self.tasks_done, self.tasks);
    }

    /// Ends a step as failed or skipped. Returns the steps that are skipped because of it.
    ///
    /// All pending steps that wait for it are skipped, directly or not. The numbers of open
    /// deletions and updates stay as they are, because a failed step may yet take effect.
    pub(super) fn abort(&mut self, id: StepId, state: StepState) -> Vec<StepId> {
        self.set(id, state);
        let mut skipped = Vec::new();
        let mut open = self.take_dependents(id);
        while let Some(id) = open.pop() {
            if self.state(id).is_pending() {
                self.set(id, StepState::Skipped);
                skipped.push(id);
                open.extend(self.take_dependents(id));
            }
        }
        skipped
    }

    /// Queues a step and returns `true`, unless the step is a barrier.
    fn enqueue(&mut self, id: StepId) -> bool {
        let has_task = self.task(id).is_some();
        if has_task {
            self.set(id, StepState::Queued);
            let place = self.places.len();
            self.places.insert(id, place);
            self.queue.insert(place, id);
        }
        has_task
    }

    fn take_dependents(&mut self, id: StepId) -> Vec<StepId> {
        self.dependents
            .get_mut(id.0)
            .map(std::mem::take)
            .unwrap_or_default()
    }
}
