//! Objects that need another one to be applied first, such as their namespace, or to be deleted
//! first, such as one that has their port.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::plan::Action;
use pravo_model::{Address, Path};

use crate::diagnostics::some_of;
use crate::objects::{ObjectIndex, ObjectSide};
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{NodeId, VisitedNode};
use crate::providers::consent;
use crate::run::failure::Failure;

/// A planned object with a prerequisite.
struct ObjectWithPrerequisite<'g> {
    id: NodeId,
    visited: &'g VisitedNode,
    prerequisite: &'g str,
    /// The resource that creates or changes the prerequisite in this plan.
    provider: Option<Address>,
    /// The resource that deletes the prerequisite, and so makes way for the object.
    predecessor: Option<Address>,
}

/// Orders objects after their prerequisites, and reports those that the plan does not provide.
/// Returns the nodes that lack theirs.
///
/// A prerequisite is an object that a planned object names in an attribute, such as its namespace.
/// The plan resolves it by creating or changing it, which adds an edge here, or by deleting it if
/// it is in the way, which [`successors`] reports.
pub(crate) fn order(draft: &mut DraftPlan<'_>) -> Result<HashSet<NodeId>, Failure> {
    let DraftPlan {
        graph,
        objects,
        report,
        ..
    } = draft;
    let waiting = waiting(graph, objects);

    // A provider's warning about a prerequisite is dropped if the plan resolves it, and becomes an
    // error otherwise. Its path may lead to a part of the attribute.
    for warning in std::mem::take(&mut report.warnings) {
        let ends = warning
            .path
            .match_indices('.')
            .map(|(at, _)| at)
            .chain([warning.path.len()]);
        let found = ends
            .filter_map(|end| warning.path.split_at_checked(end))
            .find_map(|(start, rest)| Some((waiting.get(start)?, rest.to_owned())));
        match found {
            None => report.warnings.push(warning),
            Some((object, _)) if object.provider.is_some() || object.predecessor.is_some() => {}
            Some((ObjectWithPrerequisite { visited, .. }, rest)) => {
                report.errors.push(
                    consent::refusal(&visited.subject, warning)
                        .with_path(format!("{}{rest}", visited.subject.address())),
                );
            }
        }
    }
    report.check()?;

    let mut missing = BTreeMap::<_, Vec<Address>>::new();
    let mut lacking = HashSet::new();
    let mut edges = Vec::new();
    for ObjectWithPrerequisite {
        id,
        visited,
        prerequisite,
        provider,
        predecessor,
    } in waiting.into_values()
    {
        if let Some(first) = provider {
            edges.push((id, first));
        } else if predecessor.is_none() {
            missing
                .entry(prerequisite)
                .or_default()
                .push(visited.subject.address().clone());
            lacking.insert(id);
        }
    }

    report.warnings.extend(
        missing
            .into_iter()
            .map(|(prerequisite, addresses)| missing_warning(prerequisite, addresses)),
    );
    for (id, first) in edges {
        let node = graph.node_mut(id);
        node.edges = node.edges.union(&[first].into_iter().collect());
    }
    Ok(lacking)
}

/// Pairs of addresses in which the first deletes an object that is in the way of the second.
pub(crate) fn successors(draft: &DraftPlan<'_>) -> BTreeSet<(Address, Address)> {
    waiting(&draft.graph, &draft.objects)
        .into_values()
        .filter_map(|new| Some((new.predecessor?, new.visited.subject.address().clone())))
        .collect()
}

/// The objects that name a prerequisite, by the path of the attribute in which they do so.
fn waiting<'g>(
    graph: &'g PlanGraph,
    objects: &'g ObjectIndex,
) -> HashMap<String, ObjectWithPrerequisite<'g>> {
    let is_changing = |(_, visited): &(_, &VisitedNode)| visited.action != Action::NoOp;
    let changing = graph
        .changes(objects.all(ObjectSide::Planned))
        .filter(is_changing);
    let entries = changing.filter_map(|(object, visited)| {
        let attribute = visited.subject.schema().prerequisite.as_ref()?;
        let prerequisite = visited.after.attribute(attribute).as_str()?;
        let provider = graph
            .changes(objects.referenced_as(&object.family, prerequisite, ObjectSide::Planned))
            .find(is_changing)
            .map(|(provider, _)| provider.address.clone());
        // Deleting a container never helps its contents.
        let predecessor = graph
            .changes(objects.referenced_as(&object.family, prerequisite, ObjectSide::Prior))
            .find(|(old, change)| provider.is_none() && old.contents.is_none() && change.deletes())
            .map(|(old, _)| old.address.clone());
        let path = visited
            .subject
            .reporter
            .path(&Path::attribute(attribute.clone()));
        Some((
            path,
            ObjectWithPrerequisite {
                id: graph.find(&object.address)?,
                visited,
                prerequisite,
                provider,
                predecessor,
            },
        ))
    });
    entries.collect()
}

/// The warning that the resources at `addresses` need a `prerequisite` which does not exist. It has
/// no path, since it is about several resources.
fn missing_warning(prerequisite: &str, mut addresses: Vec<Address>) -> Diagnostic {
    addresses.sort();
    let name = prerequisite.strip_suffix("/*").map_or_else(
        || prerequisite.to_owned(),
        |kind| format!("the kind {kind}"),
    );
    Diagnostic::warning(
        "plan.prerequisite",
        format!("{name} does not exist, and this plan does not create it"),
    )
    .with_detail(format!(
        "It is needed by {}. The apply fails unless something else creates it in time.",
        some_of(&addresses)
    ))
    .with_help("check the spelling, add it to the specification, or create it first")
}
