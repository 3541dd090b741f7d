//! Puts a barrier between each stage and the next, without contradicting the dependencies.
//!
//! Every step gets a rank that is at least that of its prerequisites, and barriers only separate
//! different ranks, so they cannot close a cycle. A create that depends on a later stage moves to
//! that stage. A deletion that an earlier stage has to wait for moves to that stage instead, so
//! that the objects of the earlier stage still go before everything that they rely on.

use std::collections::{BTreeMap, HashMap};

use super::StepGraph;
use super::sort::topological;
use crate::plan::order::stages::StagedChange;

/// The position of a step among the stages.
#[derive(Clone, Copy, Default)]
struct StagePosition {
    rank: usize,
    /// Whether it may be waiting for a later stage, directly or not.
    waits: bool,
}

/// Orders the steps of one group by their stages. It does nothing if the steps have a cycle.
///
/// A stage is a position in the order that a type declares for its objects, and a barrier is a step
/// that only waits for others. Each step gets a rank that is at least that of its prerequisites,
/// and barriers only separate different ranks. That is why they cannot close a cycle.
pub(super) fn add(group: &[StagedChange], steps: &mut StepGraph<'_>) {
    let Some(order) = topological(steps) else {
        return;
    };

    let mut staged = HashMap::new();
    for change in group {
        let Some(rank) = change.apply else { continue };
        if let Some(&step) = steps.delete.get(&change.address) {
            staged.insert(step, StagePosition { rank, waits: false });
        }
        if let Some(&step) = steps.main.get(&change.address) {
            staged.insert(
                step,
                StagePosition {
                    rank,
                    waits: change.waits,
                },
            );
        }
    }
    staged.extend(
        deletion_ranks(group, &order, steps)
            .into_iter()
            .map(|(step, rank)| (step, StagePosition { rank, waits: false })),
    );

    // Steps without a stage pass on the position of their prerequisites.
    let mut positions: HashMap<usize, StagePosition> = HashMap::new();
    let mut ranks = BTreeMap::<usize, Vec<(usize, bool)>>::new();
    for step in order {
        let own = staged.get(&step);
        let inherited = steps
            .needs(step)
            .filter_map(|need| positions.get(&need))
            .chain(own)
            .copied();
        let Some(position) = inherited.reduce(|a, b| StagePosition {
            rank: a.rank.max(b.rank),
            waits: a.waits || b.waits,
        }) else {
            continue;
        };
        positions.insert(step, position);
        if own.is_some() {
            ranks
                .entry(position.rank)
                .or_default()
                .push((step, position.waits));
        }
    }

    // Each rank waits for the barrier after the previous one. That barrier leaves out the steps
    // that may be waiting for a later stage.
    let mut barrier = None;
    while let Some((_, members)) = ranks.pop_first() {
        if let Some(barrier) = barrier {
            for &(step, _) in &members {
                steps.add_need(step, barrier);
            }
        }
        let awaited = members
            .into_iter()
            .filter(|(_, waits)| !waits)
            .map(|(step, _)| step)
            .chain(barrier);
        barrier = (!ranks.is_empty()).then(|| steps.add(None, awaited));
    }
}

/// The rank of each step that has a stage for deletions, lowered to at most the rank of the
/// deletions that wait for it. `order` is a topological order of all steps.
fn deletion_ranks(
    group: &[StagedChange],
    order: &[usize],
    steps: &StepGraph<'_>,
) -> HashMap<usize, usize> {
    let mut ranks: HashMap<usize, usize> = group
        .iter()
        .filter_map(|change| Some((*steps.delete.get(&change.address)?, change.delete?)))
        .collect();
    let mut limits: HashMap<usize, usize> = HashMap::new();
    for &step in order.iter().rev() {
        let Some(limit) = limits
            .get(&step)
            .into_iter()
            .chain(ranks.get(&step))
            .min()
            .copied()
        else {
            continue;
        };
        ranks.entry(step).and_modify(|rank| *rank = limit);
        for need in steps.needs(step) {
            limits
                .entry(need)
                .and_modify(|other| *other = limit.min(*other))
                .or_insert(limit);
        }
    }
    ranks
}
