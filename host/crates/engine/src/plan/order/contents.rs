//! Orders the new contents of a container after its successor, if the plan deletes the container
//! and creates it again.

use std::collections::HashMap;

use pravo_model::Address;
use pravo_model::plan::Action;

use super::replacements::recreators;
use crate::objects::{ObjectDescription, ObjectSide, losses};
use crate::plan::graph::draft::DraftPlan;

/// The resource that creates a deleted container again.
pub(crate) fn successor<'d>(
    draft: &'d DraftPlan<'_>,
    container: &ObjectDescription,
) -> Option<&'d Address> {
    let pattern = container.contents.as_ref()?;
    let same = draft
        .objects
        .referenced_as(&container.family, pattern, ObjectSide::Planned);
    draft
        .graph
        .changes(same)
        .find_map(|(new, change)| change.creates().then_some(&new.address))
}

/// Makes each new object in a deleted container depend on the resource that creates the container
/// again.
pub(crate) fn order(draft: &mut DraftPlan<'_>) {
    let mut edges = Vec::new();
    for (container, _) in draft.deleted() {
        let Some(successor) = successor(draft, container) else {
            continue;
        };
        let contents = draft
            .graph
            .changes(draft.objects.listed_in(container, ObjectSide::Planned));
        let created = contents.filter(|(_, change)| change.creates());
        edges.extend(
            created
                .filter_map(|(new, _)| Some((draft.graph.find(&new.address)?, successor.clone()))),
        );
    }
    for (id, successor) in edges {
        let node = draft.graph.node_mut(id);
        node.edges = node.edges.union(&[successor].into_iter().collect());
    }
}

/// The resources that create the deleted object `old` again. A replacement whose new identity is
/// not known yet counts too, if it destroys first.
pub(crate) fn possible_successors<'d>(
    draft: &'d DraftPlan<'_>,
    old: &'d ObjectDescription,
) -> Vec<&'d Address> {
    let mut successors: Vec<_> = recreators(draft, old).collect();
    let change = draft.graph.change(&old.address);
    let new = draft.objects.get(&old.address, ObjectSide::Planned);
    if successors.is_empty()
        && old.side == ObjectSide::Prior
        && change.is_some_and(|change| change.action == Action::DeleteThenCreate)
        && new.is_some_and(|new| !new.is_identified() || new.place.is_pending())
    {
        successors.push(&old.address);
    }
    successors
}

/// The dependencies that follow from the declared contents of deleted containers. The code lacks
/// them if it spells out the name of a container.
#[derive(Default)]
pub(crate) struct ContainerDependencies {
    /// For each resource that is replaced or updated, the containers that its object has to leave
    /// before they are deleted.
    pub(crate) former: HashMap<Address, Vec<Address>>,
    /// For each resource that creates an object, those that create its containers again.
    pub(crate) future: HashMap<Address, Vec<Address>>,
}

impl ContainerDependencies {
    pub(crate) fn of(draft: &DraftPlan<'_>) -> Self {
        let mut found = Self::default();
        // A container with a pattern of contents has been ordered by `order`.
        for (container, _) in draft.deleted().filter(|(old, _)| old.contents.is_none()) {
            let successors = possible_successors(draft, container);
            for (object, tie) in draft.objects.contents(container) {
                let Some(change) = draft.graph.change(&object.address) else {
                    continue;
                };
                if object.address == container.address
                    || !losses::is_certain(container, object, tie)
                {
                    continue;
                }

                let leaves = matches!(change.action, Action::DeleteThenCreate | Action::Update);
                if object.side == ObjectSide::Prior && leaves {
                    let former = found.former.entry(object.address.clone()).or_default();
                    former.push(container.address.clone());
                } else if object.side == ObjectSide::Planned && change.creates() {
                    let future = found.future.entry(object.address.clone()).or_default();
                    future.extend(successors.iter().copied().cloned());
                }
            }
        }
        found
    }
}
