//! Turns the decided nodes into a plan: the changes, what is recorded, and what the plan is based
//! on.

mod actions;
mod containers;
mod deleters;
mod document;
mod hold;
mod identities;
mod locations;
mod lookalikes;
mod order;
mod prerequisites;
mod propagate;
mod stages;
mod stored_edges;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use pravo_model::plan::{Action, PlanDocument};
use pravo_model::state::{Head, Intent, Record};
use pravo_model::{Address, Dependencies};

use self::actions::{PlannedAction, planned_actions};
pub(super) use self::hold::hold;
use self::order::{Constraints, OrderInput};
use self::stored_edges::StoredEdges;
use super::canonical::CanonicalInstances;
use super::data::{Basis, Content, Plan};
use super::dispatch::invocations::PlannedInvocation;
use super::draft::Draft;
use super::graph::Graph;
use super::imports::only_adopt;
use super::moves::Moves;
use super::node::{NodeId, RecordWrite, Visited};
use super::planner::Planner;
use super::round::Remaining;
use super::unplanned::check_left_out;
use crate::run::failure::Failure;

pub(super) fn finish(
    planner: Planner<'_>,
    mut invocations: Vec<PlannedInvocation>,
) -> Result<Plan, Failure> {
    let Planner {
        mut draft,
        mut dispatcher,
        answers,
        mut moves,
        key,
        ..
    } = planner;
    moves.records.extend(
        draft
            .prior
            .origins
            .iter()
            .map(|(new, old)| (old.clone(), new.clone())),
    );
    let options = dispatcher.rules.options;
    if options.import.is_some() {
        only_adopt(&mut draft.graph);
    }
    let displaced = locations::check(&mut draft, &dispatcher)?;
    let mut canonical = CanonicalInstances::assign(&mut draft.graph, &dispatcher);
    identities::check(&mut draft, &mut canonical, &dispatcher)?;
    let lacking = prerequisites::check(&mut draft.graph, &mut draft.report)?;
    if !options.destroy {
        draft.report.errors.extend(check_left_out(&draft));
        draft.report.check()?;
    }
    hold::hold_possible_moves(&mut draft, &lacking);
    let renames = lookalikes::renames(&draft.graph);
    draft
        .report
        .warnings
        .extend(lookalikes::warning(&draft.graph, &renames));

    // One node's change may affect those of others.
    hold::hold_back_deletions(&mut draft.graph, &dispatcher);
    let (waiting, held) = hold::settle(&mut draft);
    invocations.retain(|invocation| {
        invocation
            .shown
            .trigger
            .as_ref()
            .is_none_or(|(resource, _)| !waiting.contains(resource) && !held.contains(resource))
    });
    containers::check(&mut draft, &mut canonical, &dispatcher)?;
    let successors = propagate::successors(&draft.graph);
    propagate::make_way(&mut draft.graph, &successors);
    let mut destroyed_first = propagate::spread_create_before_destroy(&mut draft.graph);
    destroyed_first.extend(successors.iter().map(|(old, _)| old.clone()));

    let actions = planned_actions(&mut draft, &dispatcher)?;
    draft.report.errors.extend(
        dispatcher.block_rules.refusals(
            actions
                .iter()
                .filter_map(|action| action.touched(&draft.graph)),
        ),
    );
    draft.report.check()?;
    let deleters = deleters::deletion_instances(&mut draft, &mut dispatcher, &actions)?;
    let stored = stored_edges(&draft.graph, &moves, &actions);
    let precedences = lookalikes::precedences(&draft.graph);
    let stages = stages::of(&draft.graph, &actions, &lacking);
    let order = |renamed: &[(Address, Address)]| {
        let destroyed_first = destroyed_first
            .iter()
            .chain(renamed.iter().map(|(old, _)| old))
            .cloned()
            .collect();
        let constraints = Constraints {
            invocations: &invocations,
            successors: &[&successors, renamed].concat(),
            precedences: &precedences,
            stages: &stages,
        };
        order::steps(&ordered(&actions, &stored, &destroyed_first), constraints)
    };
    // A rename is only a guess, so it gives way to the dependencies.
    let mut renamed = lookalikes::namesakes(&draft.graph);
    renamed.extend(
        renames
            .into_iter()
            .filter(|rename| rename.is_certain)
            .map(|rename| (rename.old, rename.new)),
    );
    let steps = order(&renamed)
        .or_else(|_| order(&[]))
        .map_err(Failure::of)?;
    draft
        .report
        .warnings
        .extend(lookalikes::same_name_warnings(&draft.graph));
    draft.report.summarize();

    let (shown, invoked): (Vec<_>, Vec<_>) = invocations
        .into_iter()
        .map(|invocation| (invocation.shown, invocation.target))
        .unzip();
    let document = PlanDocument {
        invocations: shown,
        ..document::document(&mut draft, &dispatcher.pool, options, &actions)?
    };
    add_writes(&mut draft, &stored)?;
    let used: HashSet<&Address> = actions
        .iter()
        .map(|action| &action.target)
        .chain(&invoked)
        .map(|target| &target.instance)
        .collect();
    let started = dispatcher
        .instances
        .started(&dispatcher.pool)
        .into_iter()
        .filter(|(address, _)| used.contains(address));
    let locations = started
        .filter_map(|(address, provider)| Some((address, provider.site.location()?.clone())))
        .collect();
    let providers = dispatcher.pool.providers();
    let content = Content {
        destroy: options.destroy,
        partial: options.is_limited() && options.import.is_none(),
        adopts_only: options.import.is_some(),
        lock: options.lock.clone(),
        key: crate::records::fingerprint::plan_key(&key),
        moves: moves.in_sequence(&draft.prior),
        instances: dispatcher
            .instances
            .changed(&dispatcher.pool)
            .into_iter()
            .filter(|(address, _)| !displaced.contains(address))
            .collect(),
        input_files: actions
            .iter()
            .enumerate()
            .filter_map(|(index, action)| Some((index, action.target.input_files(providers)?)))
            .collect(),
        basis: basis(&mut draft, &moves, &actions)?,
        targets: actions
            .into_iter()
            .map(|action| action.target)
            .chain(invoked)
            .map(Arc::new)
            .collect(),
        steps,
        calls: answers.functions.digests(),
        ephemerals: dispatcher.ephemerals.addresses.iter().cloned().collect(),
        deleters: Some(deleters),
        remaining: Some(Remaining::new(
            waiting,
            held,
            dispatcher.scope,
            options,
            dispatcher.rules.round,
        )),
        follows: dispatcher.rules.round.remaining.is_some(),
        displaced,
        locations,
        renewing: draft.report.renewing,
        ..draft.content
    };
    Ok(Plan {
        document,
        blocked: draft.report.blocked,
        content,
        ..Plan::default()
    })
}

/// What the recorded objects of the changing nodes depend on.
fn stored_edges(
    graph: &Graph,
    moves: &Moves,
    actions: &[PlannedAction],
) -> HashMap<NodeId, Dependencies> {
    let mut edges = StoredEdges::new(graph, &moves.records);
    let resolve = |action: &PlannedAction| {
        Some((
            action.node,
            edges
                .resolve(&graph.node(action.node).head.as_ref()?.dependencies)
                .without(&action.target.address),
        ))
    };
    actions
        .iter()
        .filter(|action| action.deposed.is_none())
        .filter_map(resolve)
        .collect()
}

/// Adds what is written before the first step. A record that changes gets its resolved edges, so
/// that the order survives a failed apply that has already removed the data sources.
fn add_writes(
    draft: &mut Draft<'_>,
    stored: &HashMap<NodeId, Dependencies>,
) -> Result<(), Failure> {
    let content = &mut draft.content;
    for (id, node) in draft.graph.iter() {
        let is_current = node.walked && !node.has_action();
        let updated = |head: &Head| match is_current {
            true => Head {
                fingerprint: node.fingerprint,
                dependencies: node.edges.clone(),
                ..head.clone()
            },
            // If the body equals the recorded one, the fingerprint must be cleared, or the change
            // would look done before it is.
            false => Head {
                fingerprint: head
                    .fingerprint
                    .filter(|recorded| node.fingerprint != Some(*recorded)),
                dependencies: stored.get(&id).unwrap_or(&head.dependencies).clone(),
                ..head.clone()
            },
        };
        match (node.visited(), &node.head) {
            (
                Some(Visited {
                    write: RecordWrite::Put(record),
                    import,
                    ..
                }),
                _,
            ) => {
                content
                    .imports
                    .extend(import.clone().map(|import| (node.address.clone(), import)));
                content.puts.push(Record {
                    head: updated(&record.head),
                    ..(**record).clone()
                });
            }
            (
                Some(Visited {
                    write: RecordWrite::Remove,
                    ..
                }),
                _,
            ) => content.removes.push(node.address.clone()),
            (_, Some(head))
                if is_current && node.head_changed
                    || node.has_action() && updated(head) != *head =>
            {
                match draft.prior.load(node).map_err(Failure::of)? {
                    Some(record) if is_current && node.moved_instance.is_some() => {
                        content.puts.push(Record {
                            head: updated(head),
                            ..record
                        })
                    }
                    _ => content.heads.push((node.address.clone(), updated(head))),
                }
            }
            _ => {}
        }
    }
    Ok(())
}

fn basis(
    draft: &mut Draft<'_>,
    moves: &Moves,
    actions: &[PlannedAction],
) -> Result<Basis, Failure> {
    let mut basis = Basis {
        abandoned: abandoned(draft.prior.intents.values().flatten()),
        ..Basis::default()
    };
    for action in actions {
        let node = draft.graph.node(action.node);
        let stored = node.stored_address().clone();
        if node.head.is_none() {
            basis.absent.push(stored);
        } else if action.deposed.is_none() {
            if action.target.action == Action::Delete || action.target.action.is_replace() {
                basis.destroyed.push(stored);
            }
            draft.load(action.node).map_err(Failure::of)?;
        }
    }
    if !basis.destroyed.is_empty() {
        basis.dependents = draft.prior.view.dependents(&basis.destroyed)?;
    }
    let mut destinations = Vec::from_iter(moves.records.values().cloned());
    destinations.sort_by(|a, b| a.as_str().cmp(b.as_str()));
    basis.absent.extend(destinations);
    basis
        .absent
        .retain(|address| !moves.records.contains_key(address));
    let mut stamps: Vec<_> = std::mem::take(&mut draft.prior.stamps)
        .into_iter()
        .collect();
    stamps.sort_by(|a, b| a.0.as_str().cmp(b.0.as_str()));
    (basis.records, basis.written_in) = stamps
        .into_iter()
        .map(|(address, (stamp, transaction))| ((address, stamp), transaction))
        .unzip();
    Ok(basis)
}

/// The part of the open intents that an apply compares.
pub(crate) fn abandoned<'i>(intents: impl Iterator<Item = &'i Intent>) -> Vec<(Address, u64)> {
    let mut abandoned: Vec<(Address, u64)> = intents
        .map(|intent| (intent.address.clone(), intent.transaction.0))
        .collect();
    abandoned.sort();
    abandoned
}

fn ordered(
    actions: &[PlannedAction],
    stored: &HashMap<NodeId, Dependencies>,
    destroyed_first: &HashSet<Address>,
) -> Vec<OrderInput> {
    let ordered = |PlannedAction {
                       node,
                       target,
                       deposed,
                   }: &PlannedAction| {
        let (dependencies, mut stored) = match deposed {
            None => (
                target.dependencies.clone(),
                stored.get(node).cloned().unwrap_or_default(),
            ),
            Some(_) => Default::default(),
        };
        // Its old object is deleted last, so anything that has to be destroyed first cannot wait
        // for that.
        if target.action == Action::CreateThenDelete && !destroyed_first.is_empty() {
            stored = stored
                .iter()
                .filter(|address| !destroyed_first.contains(*address))
                .cloned()
                .collect();
        }
        OrderInput {
            address: target.address.clone(),
            action: target.action,
            deposed: deposed.clone(),
            dependencies,
            stored,
        }
    };
    actions.iter().map(ordered).collect()
}
