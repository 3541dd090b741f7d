//! Adds and removes the tasks of a node. A struct can have thousands of waiting conditionals, so
//! many tasks are indexed by the fields that they may declare.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::ids::MAP_ENTRY;
use super::store::Graph;
use super::tasks::{Task, TaskCode, Tasks};
use crate::intern::Label;
use crate::program::Code;
use crate::{Map, Node};

/// The number of tasks from which a node indexes them.
const MANY: usize = 32;

/// Tasks by a label that they declare, or by [`Label::NONE`] if they may declare any, and then by
/// their code.
pub(super) type TaskIndex = Map<Label, BTreeMap<TaskCode, Tasks>>;

impl Graph {
    /// Adds a task behind the others.
    pub(crate) fn push_task(&mut self, node: Node, task: Task) {
        let tasks = &mut self.state_mut(node).tasks;
        tasks.push(task);
        if tasks.is_indexed {
            self.index_task(node, task);
        } else if tasks.len() >= MANY {
            tasks.is_indexed = true;
            let all = tasks.to_vec();
            self.task_indexes.remove(&node);
            all.into_iter().for_each(|task| self.index_task(node, task));
        }
    }

    fn index_task(&mut self, node: Node, task: Task) {
        let labels = keys(&self.program.code, &self.exempt_fields, task.code());
        let index = self.task_indexes.entry(node).or_default();
        for label in labels {
            let by_code = index.entry(*label).or_default();
            by_code.entry(task.code()).or_default().push(task);
        }
        self.count_heap(labels.len() * (MAP_ENTRY + size_of::<Task>()));
    }

    /// Removes a task. It is found at once if `position` is its own.
    pub(crate) fn remove_task(&mut self, node: Node, task: Task, position: usize) {
        let tasks = &mut self.state_mut(node).tasks;
        if tasks.get(position) == Some(&task) {
            tasks.remove_at(position)
        } else {
            tasks.remove(task)
        }
        if !tasks.is_indexed {
            return;
        }
        if tasks.is_empty() {
            tasks.is_indexed = false;
            self.task_indexes.remove(&node);
        } else if let Some(index) = self.task_indexes.get_mut(&node) {
            for label in keys(&self.program.code, &self.exempt_fields, task.code()) {
                let by_code = index.entry(*label).or_default();
                let alike = by_code.entry(task.code()).or_default();
                alike.remove(task);
                if alike.is_empty() {
                    by_code.remove(&task.code());
                }
            }
        }
    }

    /// The tasks of a node, without most of those that cannot reach a path below it or that run the
    /// same code as another. Each that is looked at counts as a visit.
    pub(crate) fn tasks_near(&self, node: Node, path: &[Label]) -> impl Iterator<Item = &Task> {
        let (all, indexed) = match (self.state(node).map(|state| &state.tasks), path.first()) {
            (Some(tasks), Some(first)) if tasks.is_indexed => {
                let index = self.task_indexes.get(&node);
                (None, [first, &Label::NONE].map(|label| index?.get(label)))
            }
            (all, _) => (all, [None, None]),
        };
        let alike = indexed.into_iter().flatten().flat_map(BTreeMap::values);
        all.into_iter()
            .flatten()
            .chain(alike.filter_map(|tasks| tasks.first()))
            .inspect(|_| self.count_visits(1))
    }

    /// Whether [`Self::tasks_near`] leaves out others that run the code of this task.
    pub(crate) fn stands_for_others(&self, node: Node, task: Task) -> bool {
        self.state(node).is_some_and(|state| state.tasks.is_indexed)
            && self.tasks_running(node, task.code()).len() > 1
    }

    /// The tasks of a node that run some code.
    pub(crate) fn tasks_running(&self, node: Node, code: TaskCode) -> Cow<'_, [Task]> {
        let Some(all) = self.state(node).map(|state| &state.tasks) else {
            return Cow::default();
        };
        let key = keys(&self.program.code, &self.exempt_fields, code)
            .first()
            .filter(|_| all.is_indexed);
        match key.and_then(|key| self.task_indexes.get(&node)?.get(key)?.get(&code)) {
            Some(alike) => Cow::Borrowed(alike),
            None => all
                .iter()
                .copied()
                .filter(|task| task.code() == code)
                .collect(),
        }
    }
}

/// The labels under which a task is indexed. An `exempt` field concerns all others.
fn keys<'c>(code: &'c Code, exempt: &[Label], task: TaskCode) -> &'c [Label] {
    let named = if let TaskCode::Comprehension(id) = task {
        code.comprehension(id)
            .and_then(|lowered| lowered.labels.as_deref())
    } else {
        None
    };
    named
        .filter(|labels| !labels.iter().any(|label| exempt.contains(label)))
        .unwrap_or(&[Label::NONE])
}
