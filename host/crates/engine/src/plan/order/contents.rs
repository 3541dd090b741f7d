//! Orders the new contents of a container after its successor, if the plan deletes the container
//! and creates it again.

use pravo_model::Address;

use crate::objects::{ObjectDescription, ObjectSide};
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
