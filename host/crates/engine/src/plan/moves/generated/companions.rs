//! Pairs an object that has no identity with its record, through an identified object that it reads.
//!
//! The password of a tenant is often used only by something like the version of a secret, which has
//! no identity, whereas the secret has one. If `version[0]` reads `secret[0]`, and that secret used
//! to be `secret[1]`, then `version[0]` takes the place of `version[1]`. This only tells whose
//! generated values those are. The record of the version stays where it is.

use std::collections::{BTreeMap, HashSet};

use pravo_model::provider::Storage;
use pravo_model::specification::Kind;
use pravo_model::{Address, Segment};

use super::usage::MOST_USED;
use crate::objects::{ObjectDescription, ObjectSide};
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{Node, NodeId};
use crate::plan::moves::positions::{positions, without_positions};

/// Adds the objects that accompany a shifted element of a list to `pairs`, which lead from the node
/// with the body of an object to the node with its record.
pub(super) fn add(draft: &DraftPlan<'_>, pairs: &mut BTreeMap<NodeId, NodeId>) {
    if pairs.is_empty() && draft.prior.origins.is_empty() {
        return;
    }
    let graph = &draft.graph;
    let mut taken: HashSet<NodeId> = pairs.values().copied().collect();

    let mut companions = Vec::new();
    for (id, node) in graph.iter() {
        if !pairs.contains_key(&id)
            && is_unidentified_change(draft, node)
            && let Some(earlier) = earlier_address(draft, pairs, node)
            && let Some(old) = graph.find(&earlier)
            && graph.node(old).head.is_some()
            && graph.node(old).previous.is_none()
            && taken.insert(old)
        {
            companions.push((id, old));
        }
    }
    pairs.extend(companions);
}

/// Whether the plan creates or changes an object of which it knows no identity.
fn is_unidentified_change(draft: &DraftPlan<'_>, node: &Node) -> bool {
    let planned = || draft.objects.get(&node.address, ObjectSide::Planned);
    node.has_action()
        && node.is_declared
        && node.kind == Kind::Resource
        && node.storage != Storage::State
        && node.previous.is_none()
        && node.references.len() <= MOST_USED
        && !planned().is_some_and(ObjectDescription::is_identified)
}

/// The address of `node` at the former position of a shifted object that it reads, and that has its
/// own position.
fn earlier_address(
    draft: &DraftPlan<'_>,
    pairs: &BTreeMap<NodeId, NodeId>,
    node: &Node,
) -> Option<Address> {
    let graph = &draft.graph;
    let own_positions = positions(&node.address);
    let origin = node.references.iter().find_map(|read| {
        let id = graph.find(read)?;
        let origin = match pairs.get(&id) {
            Some(old) => graph.node(*old).stored_address(),
            None => draft.prior.origins.get(read)?,
        };
        let has_shifted = origin != read && without_positions(origin) == without_positions(read);
        let is_object = graph.node(id).storage != Storage::State;
        (has_shifted && is_object && positions(read) == own_positions).then_some(origin)
    })?;

    let mut former_positions = positions(origin).into_iter();
    let mut segments = node.address.segments();
    for segment in &mut segments {
        if matches!(segment, Segment::Index(_)) {
            *segment = former_positions.next()?;
        }
    }
    Address::from_segments(&segments).ok()
}
