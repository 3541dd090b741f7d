//! The third phase: collects what constrains the order of the actions, and computes their steps.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use pravo_model::front_end::Language;
use pravo_model::plan::Action;
use pravo_model::{Address, Dependencies, Segment};

use super::adjust::{AdjustedPlan, LeftOut};
use crate::plan::data::plan::{DeletionInstances, Step};
use crate::plan::data::scope::{EdgesByAddress, dependents};
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::node::NodeId;
use crate::plan::graph::stored_edges::StoredEdges;
use crate::plan::moves::declared::DeclaredMoves;
use crate::plan::order::actions::PlannedAction;
use crate::plan::order::contents::ContainerDependencies;
use crate::plan::order::renames::DeletionPrecedence;
use crate::plan::order::steps::{OrderConstraints, OrderInput, OutlivingBlock};
use crate::plan::order::{deleters, renames, replacements, stages, steps, untargeted};
use crate::plan::resource::dispatch::invocations::PlannedInvocation;
use crate::plan::resource::late_reads::parent;
use crate::plan::run::planner::Planner;
use crate::run::failure::Failure;

/// Actions with their steps, which refer to them and to the invocations by position.
pub(super) struct ScheduledPlan<'a> {
    pub(super) planner: Planner<'a>,
    pub(super) actions: Vec<PlannedAction>,
    pub(super) invocations: Vec<PlannedInvocation>,
    pub(super) left_out: LeftOut,
    pub(super) steps: Vec<Step>,
    pub(super) deleters: DeletionInstances,
    /// What the recorded objects of the changing nodes depend on.
    pub(super) stored: HashMap<NodeId, Dependencies>,
}

/// Turns the final actions into ordered steps. Fails if their dependencies form a cycle.
pub(super) fn schedule(adjusted: AdjustedPlan<'_>) -> Result<ScheduledPlan<'_>, Failure> {
    let AdjustedPlan {
        mut planner,
        actions,
        invocations,
        left_out,
        lacking,
        successors,
        renames,
        destroyed_first,
        ..
    } = adjusted;
    let deleters =
        deleters::deletion_instances(&mut planner.draft, &mut planner.dispatcher, &actions)?;

    let graph = &planner.draft.graph;
    let stored = stored_edges(graph, &planner.moves, &planner.corrected_edges, &actions);
    let mut precedences = renames::precedences(&planner.draft);
    let mut late_readers = HashSet::new();
    for block in planner.dispatcher.late_reads.shrinking(graph) {
        late_readers.extend(block.readers.iter().cloned());
        precedences.push(DeletionPrecedence {
            deletions: block.deletions,
            creations: block.readers,
        });
    }
    let stages = stages::of(&planner.draft, &actions, &lacking, &destroyed_first);
    let relays = relays(graph, &actions);
    let unchanged = unchanged_dependencies(graph, &planner.moves, &actions, &stored);
    let outliving = outliving_blocks(graph, &actions);
    let successors_of_deposed = replacements::successors_of_deposed(&planner.draft);

    let order = |renamed: &[(Address, Address)], containers: &ContainerDependencies| {
        let destroyed_first = destroyed_first
            .iter()
            .chain(renamed.iter().map(|(old, _)| old))
            .cloned()
            .collect();
        let constraints = OrderConstraints {
            invocations: &invocations,
            successors: &[&successors, renamed].concat(),
            successors_of_deposed: &successors_of_deposed,
            precedences: &precedences,
            relays: &relays,
            stages: &stages,
            unchanged: &unchanged,
            outliving: &outliving,
        };
        let mut inputs = order_inputs(&actions, &stored, &destroyed_first, &late_readers);
        add_container_dependencies(&mut inputs, containers);
        steps::steps(&inputs, constraints)
    };

    let mut renamed = renames::namesakes(&planner.draft);
    renamed.extend(
        renames
            .into_iter()
            .filter(|rename| rename.collides)
            .map(|rename| (rename.old, rename.new)),
    );
    // Renames are only guesses, so all are dropped if any forms a cycle with the dependencies.
    // If the code contradicts the order of a container and its contents, the code wins, and the
    // reads after the steps find what was lost.
    let containers = ContainerDependencies::of(&planner.draft);
    let no_containers = ContainerDependencies::default();
    let mut steps = order(&renamed, &containers)
        .or_else(|_| order(&[], &containers))
        .or_else(|_| order(&renamed, &no_containers))
        .or_else(|_| order(&[], &no_containers))
        .map_err(Failure::of)?;
    let kept = untargeted::leave_deposed(&planner.dispatcher, &actions, &mut steps);
    planner.draft.report.warnings.extend(kept);

    Ok(ScheduledPlan {
        planner,
        actions,
        invocations,
        left_out,
        steps,
        deleters,
        stored,
    })
}

/// The unchanged instances of Terraform's blocks that lie between two changes, with their edges. A
/// block is evaluated only after all that it depends on, so the later change has no body until the
/// earlier one is applied. Steps that were ordered without knowing that could wait for each other.
fn relays(graph: &PlanGraph, actions: &[PlannedAction]) -> Vec<(Address, Dependencies)> {
    let changed: HashSet<Address> = actions
        .iter()
        .filter(|action| action.deposed.is_none())
        .map(|action| action.target.address.clone())
        .collect();
    let mut unchanged: EdgesByAddress = graph
        .upstream(
            |node| changed.contains(&node.address),
            |node| Some(&node.edges),
        )
        .into_iter()
        .map(|id| graph.node(id))
        .filter(|node| node.language == Language::Terraform || node.passes_on_wait)
        .filter(|node| !changed.contains(&node.address))
        .map(|node| (node.address.clone(), node.edges.clone()))
        .collect();

    let changed: Vec<Address> = changed.into_iter().collect();
    let between: BTreeSet<Address> = dependents(&changed, &unchanged).into_iter().collect();
    between
        .iter()
        .filter_map(|address| unchanged.remove_entry(address))
        .collect()
}

/// The unchanged nodes that the `actions` depend on or used to depend on, directly or through each
/// other. Only deletions need them, so the list is empty if there are none.
fn unchanged_dependencies(
    graph: &PlanGraph,
    moves: &DeclaredMoves,
    actions: &[PlannedAction],
    stored: &HashMap<NodeId, Dependencies>,
) -> Vec<OrderInput> {
    let mut found = Vec::new();
    if !actions.iter().any(|action| action.target.deletes()) {
        return found;
    }

    let mut edges = StoredEdges::new(graph, &moves.records);
    let mut open = Vec::new();
    for action in actions {
        open.push(action.target.dependencies.clone());
        open.extend(stored.get(&action.node).cloned());
    }

    let mut seen = HashSet::new();
    let mut junctions = HashSet::new();
    while let Some(set) = open.pop() {
        for id in set
            .unseen(&mut junctions)
            .into_iter()
            .filter_map(|address| graph.find(address))
        {
            let node = graph.node(id);
            if matches!(node.action(), Action::NoOp | Action::Forget) && seen.insert(id) {
                let stored = node
                    .head
                    .as_ref()
                    .map(|head| edges.resolve(&head.dependencies))
                    .unwrap_or_default();
                open.extend([node.edges.clone(), stored.clone()]);
                found.push(OrderInput {
                    address: node.address.clone(),
                    action: Action::NoOp,
                    deposed: None,
                    dependencies: node.edges.clone(),
                    stored,
                });
            }
        }
    }
    found
}

/// The blocks that lose instances with `create_before_destroy`, each with the changes that depend
/// on it.
fn outliving_blocks(graph: &PlanGraph, actions: &[PlannedAction]) -> Vec<OutlivingBlock> {
    let mut blocks = BTreeMap::<Address, OutlivingBlock>::new();
    for PlannedAction { node, target, .. } in actions {
        let visited = graph.node(*node).visited();
        if target.action == Action::Delete && visited.is_some_and(|old| old.outlives_successor) {
            // In Terraform's code, a key follows the type and the name.
            let has_key = matches!(
            &target.address.segments()[..],
            [.., Segment::Field(kind), _, _] if *kind == target.type_name
            );
            let block = match parent(&target.address) {
                Some(block) if has_key => block,
                _ => target.address.clone(),
            };
            blocks
                .entry(block)
                .or_default()
                .removed
                .push(target.address.clone());
        }
    }

    for (address, block) in &mut blocks {
        let nodes = actions.iter().map(|action| graph.node(action.node));
        block.users.extend(
            nodes
                .filter(|node| node.blocks.contains(address))
                .map(|node| node.address.clone()),
        );
    }
    blocks.into_values().collect()
}

/// For each action that has a record, what the record depends on, by current addresses. The
/// `corrected` edges of a destroy take the place of the stored ones.
fn stored_edges(
    graph: &PlanGraph,
    moves: &DeclaredMoves,
    corrected: &EdgesByAddress,
    actions: &[PlannedAction],
) -> HashMap<NodeId, Dependencies> {
    let mut edges = StoredEdges::new(graph, &moves.records).with_corrections(corrected);
    let resolve = |action: &PlannedAction| {
        let address = &action.target.address;
        let recorded = &graph.node(action.node).head.as_ref()?.dependencies;
        let all = corrected.get(address).unwrap_or(recorded);
        Some((action.node, edges.resolve(all).without(address)))
    };
    actions.iter().filter_map(resolve).collect()
}

/// Describes each action for the ordering of steps, with its `stored` dependencies apart from those
/// that would contradict another constraint.
fn order_inputs(
    actions: &[PlannedAction],
    stored: &HashMap<NodeId, Dependencies>,
    destroyed_first: &HashSet<Address>,
    late_readers: &HashSet<Address>,
) -> Vec<OrderInput> {
    let input = |action: &PlannedAction| {
        let PlannedAction {
            node,
            target,
            deposed,
        } = action;
        // The stored edges of a late reader would make the deletions wait for it.
        let mut stored = if late_readers.contains(&target.address) {
            Dependencies::default()
        } else {
            stored.get(node).cloned().unwrap_or_default()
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
            dependencies: target.dependencies.clone(),
            stored,
        }
    };
    actions.iter().map(input).collect()
}

/// Orders the contents of deleted containers as if their code referred to the containers.
fn add_container_dependencies(inputs: &mut [OrderInput], containers: &ContainerDependencies) {
    for input in inputs.iter_mut().filter(|input| input.deposed.is_none()) {
        if let Some(former) = containers.former.get(&input.address) {
            input.stored = input.stored.union(&former.iter().cloned().collect());
        }
        if let Some(future) = containers.future.get(&input.address) {
            input.dependencies = input.dependencies.union(&future.iter().cloned().collect());
        }
    }
}
