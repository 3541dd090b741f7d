//! Shrinks a failing history until every step and every detail of it is needed for the failure.

use crate::history::{Conditions, History, Options, Step};
use crate::invariants::Invariant;
use crate::log::Detail;
use crate::project::edits::Edit;
use crate::project::{Instance, Login, Note, Resource};
use crate::replay::replay;
use crate::store::Storage;

pub fn shrink(mut history: History, storage: Storage, invariant: Invariant) -> History {
    let still_fails = |candidate: &History| {
        replay(candidate, storage, Detail::None)
            .violation
            .is_some_and(|violation| violation.invariant == invariant)
    };
    // Going on from the last success saves trying the same hopeless candidates after each one.
    let mut start = 0;
    loop {
        let mut candidates = candidates(&history);
        let mut order = (0..candidates.len()).map(|offset| (start + offset) % candidates.len());
        let Some(index) = order.find(|index| still_fails(&candidates[*index])) else {
            break;
        };
        (history, start) = (candidates.swap_remove(index), index);
    }
    history
}

/// Histories with one step fewer, then those with one simpler step.
fn candidates(history: &History) -> Vec<History> {
    let with = |index: usize, replacement: Option<Step>| {
        let mut candidate = history.clone();
        candidate.steps.splice(index..=index, replacement);
        candidate
    };
    let shorter = (0..history.steps.len())
        .rev()
        .map(|index| with(index, None));
    let steps = history.steps.iter().enumerate();
    let simpler = steps.flat_map(|(index, step)| {
        simplifications(step)
            .into_iter()
            .map(move |simpler| with(index, Some(simpler)))
    });
    shorter
        .chain(simpler)
        .filter(|candidate| candidate != history)
        .collect()
}

fn simplifications(step: &Step) -> Vec<Step> {
    match step {
        Step::Apply(options, conditions) => {
            let calmer =
                calmer(conditions).map(|conditions| Step::Apply(options.clone(), conditions));
            calmer
                .chain([Step::Apply(Options::default(), conditions.clone())])
                .collect()
        }
        Step::SavePlan(person, branch, options) => vec![
            Step::SavePlan(*person, branch.clone(), Options::default()),
            Step::SavePlan(*person, None, options.clone()),
        ],
        Step::ApplySavedPlan(person, conditions) => calmer(conditions)
            .map(|conditions| Step::ApplySavedPlan(*person, conditions))
            .collect(),
        Step::Undo(count, conditions) => calmer(conditions)
            .map(|conditions| Step::Undo(*count, conditions))
            .collect(),
        Step::Edit(Edit::Add(id, resource)) => plainer(resource)
            .map(|plainer| Step::Edit(Edit::Add(*id, Box::new(plainer))))
            .into(),
        Step::Edit(Edit::AddInstance(id, instance)) => vec![Step::Edit(Edit::AddInstance(
            *id,
            Instance {
                login: Login::Profile,
                ..*instance
            },
        ))],
        _ => Vec::new(),
    }
}

fn calmer(conditions: &Conditions) -> impl Iterator<Item = Conditions> {
    (0..conditions.troubles.len()).map(|index| {
        let mut calmer = conditions.clone();
        calmer.troubles.remove(index);
        calmer
    })
}

fn plainer(resource: &Resource) -> [Resource; 4] {
    [
        Resource {
            parent: None,
            ..resource.clone()
        },
        Resource {
            note: Note::Text(0),
            ..resource.clone()
        },
        Resource {
            create_before_destroy: false,
            ..resource.clone()
        },
        Resource {
            replace_triggered_by: None,
            ..resource.clone()
        },
    ]
}
