//! Adds and removes the tasks of a node. A struct can have thousands of waiting conditionals, so
//! many tasks are indexed by the fields that they may declare.

use super::ids::MAP_ENTRY;
use super::store::Graph;
use super::tasks::{Task, Tasks};
use crate::intern::Label;
use crate::program::Code;
use crate::{Map, Node};

/// The number of tasks from which a node indexes them.
const MANY: usize = 32;

/// Tasks by a label that they declare, or by [`Label::NONE`] if they may declare any.
pub(super) type TaskIndex = Map<Label, Tasks>;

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
        let labels = keys(&self.program.code, task);
        let index = self.task_indexes.entry(node).or_default();
        labels
            .iter()
            .for_each(|label| index.entry(*label).or_default().push(task));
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
            for label in keys(&self.program.code, task) {
                index.entry(*label).or_default().remove(task);
            }
        }
    }

    /// The tasks of a node, without most of those that cannot reach a path below it. Each that is
    /// looked at counts as a visit.
    pub(crate) fn tasks_near(&self, node: Node, path: &[Label]) -> impl Iterator<Item = &Task> {
        let lists: [Option<&Tasks>; 2] =
            match (self.state(node).map(|state| &state.tasks), path.first()) {
                (Some(tasks), Some(first)) if tasks.is_indexed => {
                    let index = self.task_indexes.get(&node);
                    [first, &Label::NONE].map(|label| index?.get(label))
                }
                (all, _) => [all, None],
            };
        lists
            .into_iter()
            .flatten()
            .flatten()
            .inspect(|_| self.count_visits(1))
    }
}

/// The labels under which a task is indexed.
fn keys(code: &Code, task: Task) -> &[Label] {
    let named = if let Task::Comprehension { id, .. } = task {
        code.comprehension(id)
            .and_then(|lowered| lowered.labels.as_deref())
    } else {
        None
    };
    named.unwrap_or(&[Label::NONE])
}
