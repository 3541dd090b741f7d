//! Assigns changes to the stages that their types declare. `order` turns the stages into steps.

use std::collections::{BTreeMap, HashSet};

use pravo_model::plan::Action;
use pravo_model::schema::ResourceFeatures;
use pravo_model::{Address, Value};

use super::actions::PlannedAction;
use crate::objects::ObjectSide;
use crate::objects::names::{matches, string_at};
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{NodeId, VisitedNode};

/// The stages of one change. Those for deletions are numbered after those for creates and updates.
pub(crate) struct StagedChange {
    pub(crate) address: Address,
    /// The stage of its create or update, and of a deletion that comes before the create.
    pub(crate) apply: Option<usize>,
    /// The stage of any other deletion.
    pub(crate) delete: Option<usize>,
    /// Whether its create or update may be waiting for something that a later stage provides.
    pub(crate) waits: bool,
}

/// Assigns each change to its stages, and groups the changes by canonical instance and type. Types
/// without stages are left out. `lacking` are the nodes whose prerequisite the plan does not
/// provide, and `destroyed_first` are the deletions that make way for a successor.
pub(crate) fn of(
    DraftPlan { graph, objects, .. }: &DraftPlan<'_>,
    actions: &[PlannedAction],
    lacking: &HashSet<NodeId>,
    destroyed_first: &HashSet<Address>,
) -> Vec<Vec<StagedChange>> {
    let mut groups = BTreeMap::<_, Vec<StagedChange>>::new();
    for action in actions.iter().filter(|action| action.deposed.is_none()) {
        let Some(visited) = graph
            .node(action.node)
            .visited()
            .filter(|visited| !visited.subject.features().order_by.is_empty())
        else {
            continue;
        };
        let object = [ObjectSide::Planned, ObjectSide::Prior]
            .into_iter()
            .find_map(|side| objects.get(&action.target.address, side));
        let change = if visited.action == Action::Delete
            && destroyed_first.contains(&action.target.address)
        {
            making_way(visited)
        } else {
            staged(visited, lacking.contains(&action.node))
        };
        groups
            .entry((
                object.map(|object| &object.family.instance),
                &visited.subject.type_name,
            ))
            .or_default()
            .push(change);
    }
    groups.into_values().collect()
}

/// A deletion that makes way for a successor is staged like the first half of a replacement.
fn making_way(old: &VisitedNode) -> StagedChange {
    let features = old.subject.features();
    StagedChange {
        address: old.subject.address().clone(),
        apply: stage(features, &features.apply_order, &old.before),
        delete: None,
        waits: false,
    }
}

/// The stages of a change, according to the orders that its type declares.
fn staged(visited: &VisitedNode, lacks_prerequisite: bool) -> StagedChange {
    let features = visited.subject.features();
    let deletes_last = matches!(visited.action, Action::Delete | Action::CreateThenDelete);
    StagedChange {
        address: visited.subject.address().clone(),
        apply: stage(features, &features.apply_order, &visited.after),
        delete: if deletes_last {
            stage(features, &features.delete_order, &visited.before)
                .map(|stage| features.apply_order.len() + stage)
        } else {
            None
        },
        waits: lacks_prerequisite
            || features
                .waits
                .as_ref()
                .is_some_and(|name| !visited.after.attribute(name).is_null()),
    }
}

/// The index of the first stage with a pattern that matches `object`, or else of the stage with the
/// pattern `*`. `None` if there is neither, or if the values that decide the stage are not known.
fn stage(features: &ResourceFeatures, stages: &[Vec<String>], object: &Value) -> Option<usize> {
    let parts = features.order_by.iter().map(|path| string_at(object, path));
    let key = parts.collect::<Option<Vec<_>>>()?.join("/");
    let find = |is_match: &dyn Fn(&str) -> bool| {
        stages
            .iter()
            .position(|patterns| patterns.iter().any(|pattern| is_match(pattern)))
    };
    find(&|pattern| pattern != "*" && matches(pattern, &key))
        .or_else(|| find(&|pattern| pattern == "*"))
}
