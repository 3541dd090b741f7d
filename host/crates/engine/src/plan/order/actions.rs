//! Collects what the apply has to do from the decided nodes.

use std::collections::HashSet;

use pravo_model::Value;
use pravo_model::plan::{Action, Reason};

use super::untargeted::is_only_needed;
use crate::objects::{ObjectDescription, ObjectSide};
use crate::plan::data::plan::StepTarget;
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{NodeId, RecordWrite};
use crate::plan::resource::block_rules::TouchedAddress;
use crate::plan::resource::dispatch::Dispatcher;
use crate::records::{Deposed, Record};
use crate::run::failure::Failure;

/// The change to a node, or the deletion of one of its deposed objects.
pub(crate) struct PlannedAction {
    pub(crate) node: NodeId,
    pub(crate) target: StepTarget,
    pub(crate) deposed: Option<String>,
}

impl PlannedAction {
    /// What this action does at its address, for the rules of blocks. `None` if it is neither a
    /// visited change nor the deletion of a deposed object.
    pub(crate) fn touched<'g>(&'g self, graph: &'g PlanGraph) -> Option<TouchedAddress<'g>> {
        let node = graph.node(self.node);
        let (creates, destroys) = if self.deposed.is_some() {
            (false, true)
        } else {
            node.visited().map(|one| (one.creates(), one.deletes()))?
        };
        Some(TouchedAddress {
            address: &node.address,
            stored_address: node.stored_address(),
            type_name: &self.target.type_name,
            creates,
            destroys,
        })
    }
}

/// Collects the changes of all decided nodes and the deletions of their deposed objects, sorted by
/// address.
pub(crate) fn planned_actions(
    draft: &mut DraftPlan<'_>,
    dispatcher: &Dispatcher<'_>,
) -> Result<Vec<PlannedAction>, Failure> {
    let mut actions = Vec::new();
    let mut replaced = dispatcher.triggers.fired(
        &draft.graph,
        |address| dispatcher.in_scope(address),
        &mut draft.report.warnings,
    );
    let destroys = draft.graph.ids().any(|id| {
        draft
            .graph
            .node(id)
            .visited()
            .is_some_and(|one| one.deletes())
    });

    for id in draft.graph.ids() {
        let node = draft.graph.node(id);
        if let Some(visited) = node
            .visited()
            .filter(|visited| !matches!(visited.action, Action::NoOp | Action::Forget))
        {
            let triggered = replaced.remove(&node.address).unwrap_or_default();
            let (replaces, postpones) = triggered
                .into_iter()
                .partition(|address| dispatcher.in_scope(address));
            let target = StepTarget {
                after: visited.after.clone(),
                dependencies: node.edges.clone(),
                handle: visited.handle.clone(),
                planned_from: visited.planned_from,
                body: node.body_digest,
                known_config: if destroys {
                    visited.known_config.clone()
                } else {
                    None
                },
                sensitive: visited.sensitive_after.clone(),
                is_provisional: visited.is_provisional,
                resends: visited.resends.clone(),
                replaces,
                postpones,
                ..StepTarget::new(
                    &visited.subject,
                    &visited.instance_address,
                    visited.action,
                    visited.reason.unwrap_or(Reason::Configuration),
                )
            };
            actions.push(PlannedAction {
                node: id,
                target,
                deposed: None,
            });
        }

        // The scope of an import includes what the resource reads, but it must delete nothing
        // there.
        let in_scope = dispatcher.may_delete(&node.address) && !dispatcher.rules.mode.is_import();
        let is_blocked = node.hold().is_some();
        if node.head.as_ref().is_some_and(|head| head.has_deposed)
            && in_scope
            && !is_blocked
            && !is_only_needed(dispatcher, &node.address)
        {
            let Some(mut record) = draft.load(id).map_err(Failure::of)? else {
                continue;
            };
            // An import may have taken a deposed object back.
            if let Some(visited) = draft.graph.node(id).visited()
                && let RecordWrite::Put(written) = &visited.write
            {
                record
                    .deposed
                    .retain(|old| written.deposed.iter().any(|kept| kept.key == old.key));
            }
            for deposed in &record.deposed {
                actions.push(deposed_deletion(id, &record, deposed));
            }
        }
    }

    actions.sort_by_cached_key(|action| (action.target.address.clone(), action.deposed.clone()));
    Ok(actions)
}

/// The objects in services that the actions delete, including deposed ones.
pub(crate) fn deleted_objects<'d>(
    draft: &'d DraftPlan<'_>,
    actions: &[PlannedAction],
) -> Vec<&'d ObjectDescription> {
    let mut deleted = deleted_objects_and_files(draft, actions);
    deleted.retain(|old| old.is_in_service);
    deleted
}

/// Like [`deleted_objects`], together with the local files.
pub(crate) fn deleted_objects_and_files<'d>(
    draft: &'d DraftPlan<'_>,
    actions: &[PlannedAction],
) -> Vec<&'d ObjectDescription> {
    let retiring = actions.iter().filter(|action| action.deposed.is_some());
    let retiring: HashSet<_> = retiring.map(|action| &action.target.address).collect();
    let deposed = draft
        .objects
        .all(ObjectSide::Deposed)
        .filter(|old| retiring.contains(&old.address));
    let deleted = draft.deleted().map(|(old, _)| old).chain(deposed);
    deleted
        .filter(|old| old.is_in_service || old.is_local_file)
        .collect()
}

/// The action that deletes one deposed object of `record`.
fn deposed_deletion(node: NodeId, record: &Record, deposed: &Deposed) -> PlannedAction {
    let target = StepTarget {
        address: record.address.clone(),
        kind: record.head.kind,
        type_name: record.type_name.clone(),
        binding: record.binding.clone(),
        instance: record.instance.clone(),
        action: Action::DeleteDeposed,
        reason: Reason::Deposed,
        after: Value::Null,
        dependencies: record.head.dependencies.clone(),
        handle: deposed.object.handle.clone(),
        planned_from: None,
        body: None,
        known_config: None,
        sensitive: Vec::new(),
        is_provisional: false,
        replaces: Vec::new(),
        postpones: Vec::new(),
        before_destroy: Vec::new(),
        former_dependencies: Vec::new(),
        resends: Vec::new(),
        completes: Vec::new(),
    };
    PlannedAction {
        node,
        target,
        deposed: Some(deposed.key.clone()),
    }
}
