//! Adds and removes the tasks of a node. A struct can have thousands of waiting conditionals, so
//! many tasks are indexed by the fields that they may declare.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::ids::MAP_ENTRY;
use super::store::Graph;
use super::tasks::{Task, TaskCode, Tasks};
use super::timeline::TimelineSubject;
use crate::intern::{Label, Text};
use crate::program::{Code, Declared, Expr, ExprId, StructId};
use crate::{Map, Node};

/// The number of tasks from which a node indexes them.
const INDEXED_TASKS: usize = 32;

/// The labels that a task may declare.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum TaskKey {
    Label(Label),
    /// Those that start with a text, as for `"zone-\(name)"`.
    Prefix(Text),
    Any,
}

/// The tasks of one node, by the labels that they may declare and then by their code.
#[derive(Default)]
pub(super) struct TaskIndex {
    tasks: Map<TaskKey, BTreeMap<TaskCode, Tasks>>,
    /// The lengths of all prefixes that occur as keys.
    prefix_lengths: BTreeSet<usize>,
}

impl Graph {
    /// Adds a task behind the others.
    pub(crate) fn push_task(&mut self, node: Node, task: Task) {
        self.timeline.note(node, TimelineSubject::Task(task));
        let tasks = &mut self.state_mut(node).tasks;
        tasks.push(task);
        if tasks.is_indexed {
            self.index_task(node, task);
        } else if tasks.len() >= INDEXED_TASKS {
            tasks.is_indexed = true;
            let all = tasks.to_vec();
            self.task_indexes.remove(&node);
            all.into_iter().for_each(|task| self.index_task(node, task));
        }
    }

    /// Adds a task to the index of its node, under each label that it may declare.
    fn index_task(&mut self, node: Node, task: Task) {
        let keys = self.index_keys(task.code());
        self.count_heap(keys.len() * (MAP_ENTRY + size_of::<Task>()));
        let index = self.task_indexes.entry(node).or_default();
        for key in keys {
            if let TaskKey::Prefix(text) = key {
                index
                    .prefix_lengths
                    .insert(self.scalars.texts.get(text).len());
            }
            let by_code = index.tasks.entry(key).or_default();
            by_code.entry(task.code()).or_default().push(task);
        }
    }

    /// Removes a task from a node and from its index. `position` is a hint: if the task is not
    /// there, it is searched for.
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
            return;
        }

        let keys = self.index_keys(task.code());
        if let Some(index) = self.task_indexes.get_mut(&node) {
            for key in keys {
                let by_code = index.tasks.entry(key).or_default();
                let alike = by_code.entry(task.code()).or_default();
                alike.remove(task);
                if alike.is_empty() {
                    by_code.remove(&task.code());
                }
            }
        }
    }

    /// The tasks of a node that may declare something at `path` below it, and possibly others. If
    /// the tasks are indexed, only the first of those that run the same code is returned. Each
    /// returned task counts as a visit.
    ///
    /// An empty `path` gives every task in queue order, whether or not there is an index. Otherwise
    /// only the first label is used, so callers must check for themselves whether a task reaches
    /// the path.
    pub(crate) fn tasks_near(&self, node: Node, path: &[Label]) -> impl Iterator<Item = &Task> {
        let (all, indexed) = match (self.state(node).map(|state| &state.tasks), path.first()) {
            (Some(tasks), Some(first)) if tasks.is_indexed => {
                (None, self.task_indexes.get(&node).zip(Some(*first)))
            }
            (all, _) => (all, None),
        };

        let alike = indexed.into_iter().flat_map(move |(index, label)| {
            let texts = &self.scalars.texts;
            let lengths = index
                .prefix_lengths
                .iter()
                .filter(move |_| label.is_regular());
            let prefixes = lengths
                .filter_map(move |length| texts.find(texts.get(label.text()).get(..*length)?));
            let keys = [TaskKey::Label(label), TaskKey::Any]
                .into_iter()
                .chain(prefixes.map(TaskKey::Prefix));
            keys.filter_map(|key| index.tasks.get(&key))
                .flat_map(BTreeMap::values)
        });

        all.into_iter()
            .flatten()
            .chain(alike.filter_map(|tasks| tasks.first()))
            .inspect(|_| self.count_visits(1))
    }

    /// Whether [`Self::tasks_near`] leaves out other tasks that run the same code as `task`.
    pub(crate) fn stands_for_others(&self, node: Node, task: Task) -> bool {
        self.state(node).is_some_and(|state| state.tasks.is_indexed)
            && self.tasks_running(node, task.code()).len() > 1
    }

    /// The tasks of a node that run some code.
    pub(crate) fn tasks_running(&self, node: Node, code: TaskCode) -> Cow<'_, [Task]> {
        let Some(all) = self.state(node).map(|state| &state.tasks) else {
            return Cow::default();
        };
        let index = if all.is_indexed {
            self.task_indexes.get(&node)
        } else {
            None
        };
        match index.and_then(|index| index.tasks.get(self.index_keys(code).first()?)?.get(&code)) {
            Some(alike) => Cow::Borrowed(alike),
            None => all
                .iter()
                .copied()
                .filter(|task| task.code() == code)
                .collect(),
        }
    }

    /// The labels that a task may declare. `Label::NONE` stands for any.
    pub(crate) fn labels_of_task(&self, task: TaskCode) -> impl Iterator<Item = Label> {
        self.index_keys(task).into_iter().map(|key| match key {
            TaskKey::Label(label) => label,
            TaskKey::Prefix(_) | TaskKey::Any => Label::NONE,
        })
    }

    /// The keys under which a task is indexed.
    ///
    /// `TaskKey::Any` is the safe fallback when the labels cannot be listed. A missing key would
    /// hide the task from `tasks_near`, and a field could then settle before the task has added to
    /// it.
    fn index_keys(&self, task: TaskCode) -> Vec<TaskKey> {
        let code = self.code();
        // An exempt field concerns all others.
        let named =
            |label: Label| (!self.exempt_fields.contains(&label)).then_some(TaskKey::Label(label));
        let key = |declared: &Declared| match declared {
            Declared::Field(field) => named(field.label),
            Declared::Dynamic { label, .. } => label_prefix(code, *label).map(TaskKey::Prefix),
            _ => None,
        };

        let keys = match task {
            TaskCode::Expr(_) => None,
            TaskCode::Declaration(literal, at) => code
                .declaration(literal, at)
                .and_then(key)
                .map(|key| vec![key]),
            TaskCode::Comprehension(id) => code.comprehension(id).and_then(|found| {
                match (&found.labels, code.expr(found.value), found.fallback) {
                    (Some(labels), ..) => labels.iter().copied().map(named).collect(),
                    (None, Expr::Struct(body), None) => {
                        code.declarations(StructId(body)).iter().map(key).collect()
                    }
                    _ => None,
                }
            }),
        };
        keys.unwrap_or_else(|| vec![TaskKey::Any])
    }
}

/// The text that an interpolation starts with.
fn label_prefix(code: &Code, label: ExprId) -> Option<Text> {
    if let Expr::Interpolation { pieces, .. } = code.expr(label)
        && let Expr::Text(text) = code.expr(code.operand_ids(pieces).next()?)
    {
        return Some(text);
    }
    None
}
