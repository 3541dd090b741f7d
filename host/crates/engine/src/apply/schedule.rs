//! Tracks the steps of an apply: which may start, and which are skipped after a failure.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use pravo_model::Address;

use crate::plan::{Step, StepTarget, Work};

/// The index of a step in its plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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

pub(super) struct Schedule<'a> {
    steps: &'a [Step],
    targets: &'a [Arc<StepTarget>],
    states: Vec<StepState>,
    dependents: Vec<Vec<StepId>>,
    queue: VecDeque<StepId>,
    postponed: VecDeque<StepId>,
    producers: HashMap<&'a Address, StepId>,
    /// How many deletions are not done.
    deletions: usize,
}

fn next_queued(queue: &mut VecDeque<StepId>, states: &[StepState]) -> Option<StepId> {
    std::iter::from_fn(|| queue.pop_front()).find(|id| states.get(id.0) == Some(&StepState::Queued))
}

impl<'a> Schedule<'a> {
    pub(super) fn new(steps: &'a [Step], targets: &'a [Arc<StepTarget>]) -> Self {
        let states = steps.iter().map(|step| StepState::Blocked { by: step.needs.len() }).collect();
        let mut schedule = Self {
            steps,
            targets,
            states,
            dependents: vec![Vec::new(); steps.len()],
            queue: VecDeque::new(),
            postponed: VecDeque::new(),
            producers: HashMap::new(),
            deletions: 0,
        };
        for (id, step) in (0..).map(StepId).zip(steps) {
            for need in &step.needs {
                if let Some(dependents) = schedule.dependents.get_mut(*need) {
                    dependents.push(id);
                }
            }
            schedule.deletions += usize::from(schedule.is_deletion(id));
            if let Some((Work::Create | Work::Update | Work::Read, target)) = schedule.task(id) {
                schedule.producers.insert(&target.address, id);
            }
        }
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

    fn is_deletion(&self, id: StepId) -> bool {
        matches!(self.task(id), Some((Work::Delete | Work::DeleteDeposed(_), _)))
    }

    /// Whether a deletion is still to come, is running, or has failed and may yet take effect.
    pub(super) fn has_open_deletions(&self) -> bool {
        self.deletions > 0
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
    }

    /// The steps whose state matches.
    pub(super) fn find(&self, wanted: impl Fn(StepState) -> bool) -> Vec<StepId> {
        (0..self.states.len()).map(StepId).filter(|id| wanted(self.state(*id))).collect()
    }

    /// Takes the next step off the queue. The caller runs it, puts it back, or postpones it.
    pub(super) fn pop(&mut self) -> Option<StepId> {
        next_queued(&mut self.queue, &self.states)
    }

    pub(super) fn postpone(&mut self, id: StepId) {
        self.postponed.push_back(id);
    }

    pub(super) fn pop_postponed(&mut self) -> Option<StepId> {
        next_queued(&mut self.postponed, &self.states)
    }

    /// Returns steps to the front of the queue.
    pub(super) fn put_back(&mut self, steps: Vec<StepId>) {
        steps.into_iter().rev().for_each(|id| self.queue.push_front(id));
    }

    /// Marks a step as done, and queues the steps that only it blocked.
    pub(super) fn finish(&mut self, id: StepId) {
        self.deletions = self.deletions.saturating_sub(usize::from(self.is_deletion(id)));
        let mut done = vec![id];
        while let Some(id) = done.pop() {
            self.set(id, StepState::Done);
            for dependent in self.take_dependents(id) {
                match self.state(dependent) {
                    StepState::Blocked { by: by @ 2.. } => self.set(dependent, StepState::Blocked { by: by - 1 }),
                    StepState::Blocked { .. } => done.extend((!self.enqueue(dependent)).then_some(dependent)),
                    _ => {}
                }
            }
        }
    }

    /// Ends a step as failed or skipped. Returns the steps that are skipped because of it.
    pub(super) fn abort(&mut self, id: StepId, state: StepState) -> Vec<StepId> {
        self.set(id, state);
        let (mut skipped, mut open) = (Vec::new(), self.take_dependents(id));
        while let Some(id) = open.pop() {
            if self.state(id).is_pending() {
                self.set(id, StepState::Skipped);
                skipped.push(id);
                open.extend(self.take_dependents(id));
            }
        }
        skipped
    }

    /// Queues a step if it has a task.
    fn enqueue(&mut self, id: StepId) -> bool {
        let has_task = self.task(id).is_some();
        if has_task {
            self.set(id, StepState::Queued);
            self.queue.push_back(id);
        }
        has_task
    }

    fn take_dependents(&mut self, id: StepId) -> Vec<StepId> {
        self.dependents.get_mut(id.0).map(std::mem::take).unwrap_or_default()
    }
}
