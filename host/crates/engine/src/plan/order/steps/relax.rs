//! Breaks the cycles that come from waiting for an object's former users.
//!
//! A deletion waits until the object is no longer used. But the step that ends the use may itself
//! need something that can only be created after the deletion. In that case the object is deleted
//! first, as it is for a user that keeps referring to it.

use std::collections::{HashMap, HashSet};

use petgraph::algo::kosaraju_scc;
use pravo_model::plan::Action;

use super::{OrderInput, StepGraph};
use crate::plan::data::plan::{Task, Work};

/// Within each cycle, stops deletions from waiting for the steps that end a use of the object.
///
/// A deletion normally waits until the former users of its object are updated or replaced. If such
/// a step needs something that can only be created after the deletion, the object is deleted first.
/// Edges that are on no cycle stay.
pub(super) fn relax(targets: &[OrderInput], steps: &mut StepGraph<'_>) {
    let components = kosaraju_scc(&steps.graph());
    let component: HashMap<usize, usize> = components
        .iter()
        .enumerate()
        .flat_map(|(number, members)| members.iter().map(move |member| (member.index(), number)))
        .collect();

    // Each of these ends a use, and comes after something is created. The other tasks that a
    // deletion waits for are deletions that go first.
    let ends_use = |task: &Task| {
        task.work != Work::Delete
            || targets
                .get(task.target)
                .is_some_and(|target| target.action == Action::CreateThenDelete)
    };
    let tasks: Vec<Option<(usize, bool)>> = steps
        .steps
        .iter()
        .map(|draft| {
            draft
                .task
                .as_ref()
                .map(|task| (task.target, ends_use(task)))
        })
        .collect();

    let deletions = steps
        .deletions
        .values()
        .flatten()
        .map(|deletion| deletion.step);
    let waiting: HashSet<usize> = deletions
        .chain(steps.free.values().flatten().copied())
        .collect();
    for (step, draft) in steps
        .steps
        .iter_mut()
        .enumerate()
        .filter(|(step, _)| waiting.contains(step))
    {
        let own = draft.task.as_ref().map(|task| task.target);
        let is_user = |need: usize| {
            tasks
                .get(need)
                .copied()
                .flatten()
                .is_some_and(|(target, ends_use)| ends_use && Some(target) != own)
        };
        draft
            .needs
            .retain(|need| !is_user(*need) || component.get(need) != component.get(&step));
    }
}
