//! Topological sorting of the steps, and the error for a cycle among them.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use petgraph::graph::{DiGraph, NodeIndex};
use pravo_diag::Diagnostic;
use pravo_model::Address;

use super::StepGraph;
use crate::plan::data::plan::Step;
use crate::plan::graph::cycle;

/// Sorts the steps by their prerequisites, and otherwise by address. Returns `None` if there is a
/// cycle.
pub(super) fn topological(steps: &StepGraph<'_>) -> Option<Vec<usize>> {
    let dependents = steps.dependents();
    let mut waiting: Vec<usize> = steps.steps.iter().map(|draft| draft.needs.len()).collect();
    // Barriers are processed immediately, so that they do not affect the order of other steps.
    let mut ready = BinaryHeap::new();
    let mut joins = Vec::new();
    for (step, draft) in steps.steps.iter().enumerate() {
        match (draft.needs.len(), &draft.task) {
            (0, Some(_)) => ready.push(Reverse(step)),
            (0, None) => joins.push(step),
            _ => {}
        }
    }

    let mut order = Vec::with_capacity(steps.steps.len());
    while let Some(step) = joins
        .pop()
        .or_else(|| ready.pop().map(|Reverse(step)| step))
    {
        order.push(step);
        for dependent in dependents.get(step).into_iter().flatten() {
            if let (Some(needs), Some(draft)) =
                (waiting.get_mut(*dependent), steps.steps.get(*dependent))
            {
                *needs -= 1;
                match (*needs, &draft.task) {
                    (0, Some(_)) => ready.push(Reverse(*dependent)),
                    (0, None) => joins.push(*dependent),
                    _ => {}
                }
            }
        }
    }
    (order.len() == steps.steps.len()).then_some(order)
}

/// The steps in [`topological`] order, renumbered accordingly.
pub(super) fn sorted(steps: &StepGraph<'_>) -> Option<Vec<Step>> {
    let order = topological(steps)?;
    let mut position = vec![0; order.len()];
    for (at, step) in order.iter().enumerate() {
        if let Some(position) = position.get_mut(*step) {
            *position = at;
        }
    }

    let sorted = order.iter().filter_map(|step| {
        let draft = steps.steps.get(*step)?;
        let mut needs: Vec<usize> = draft
            .needs
            .iter()
            .filter_map(|need| position.get(*need).copied())
            .collect();
        needs.sort_unstable();
        Some(Step {
            task: draft.task.clone(),
            needs,
        })
    });
    Some(sorted.collect())
}

/// The error that lists the addresses on a cycle among the steps. `targets` has the address for
/// each index of a target.
pub(super) fn explain(targets: &[&Address], steps: &StepGraph<'_>) -> Diagnostic {
    let mut graph: DiGraph<usize, ()> = DiGraph::with_capacity(steps.steps.len(), 0);
    let nodes: Vec<NodeIndex> = (0..steps.steps.len())
        .map(|step| graph.add_node(step))
        .collect();
    for (step, draft) in steps.steps.iter().enumerate() {
        for need in &draft.needs {
            if let (Some(from), Some(to)) = (nodes.get(*need), nodes.get(step)) {
                graph.add_edge(*from, *to, ());
            }
        }
    }

    let component = petgraph::algo::tarjan_scc(&graph)
        .into_iter()
        .find(|component| component.len() > 1)
        .unwrap_or_default();
    let mut addresses: Vec<Address> = component
        .into_iter()
        .filter_map(|node| steps.steps.get(*graph.node_weight(node)?)?.task.as_ref())
        .filter_map(|task| targets.get(task.target))
        .map(|address| (*address).clone())
        .collect();
    addresses.sort();
    addresses.dedup();
    cycle::diagnostic(&addresses)
}
