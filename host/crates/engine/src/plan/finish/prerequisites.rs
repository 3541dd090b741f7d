//! Objects that need another one to be applied first, such as their namespace.

use std::collections::{BTreeMap, HashMap, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::plan::Action;
use pravo_model::{Address, Path, Value};

use super::containers;
use crate::diagnostics::some_of;
use crate::plan::graph::Graph;
use crate::plan::node::{NodeId, ObjectKey, Visited};
use crate::plan::report::Report;
use crate::providers::consent;
use crate::run::failure::Failure;

/// A planned object with a prerequisite.
struct Waiting<'g> {
    id: NodeId,
    visited: &'g Visited,
    prerequisite: &'g str,
    /// The resource that creates or changes the prerequisite in this plan.
    provider: Option<Address>,
}

/// Orders objects after their prerequisites, and reports those that the plan does not provide.
/// Returns the nodes that lack theirs.
pub(super) fn check(graph: &mut Graph, report: &mut Report) -> Result<HashSet<NodeId>, Failure> {
    let waiting = waiting(graph);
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
            Some((
                Waiting {
                    provider: Some(_), ..
                },
                _,
            )) => {}
            Some((Waiting { visited, .. }, rest)) => {
                report.errors.push(
                    consent::refusal(&visited.subject, warning)
                        .with_path(format!("{}{rest}", visited.subject.address())),
                );
            }
        }
    }
    report.check()?;

    let (mut missing, mut lacking, mut edges) = (
        BTreeMap::<_, Vec<Address>>::new(),
        HashSet::new(),
        Vec::new(),
    );
    for Waiting {
        id,
        visited,
        prerequisite,
        provider,
    } in waiting.into_values()
    {
        if let Some(first) = provider {
            edges.push((id, first));
        } else {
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

/// The objects that name a prerequisite, by the path of the attribute in which they do so.
fn waiting(graph: &Graph) -> HashMap<String, Waiting<'_>> {
    let concerned = || {
        let visited = graph
            .iter()
            .filter_map(|(id, node)| Some((id, node.visited()?)))
            .filter(|(_, visited)| visited.action != Action::NoOp);
        visited.filter_map(|(id, visited)| {
            Some((id, visited, visited.subject.schema().prerequisite.as_ref()?))
        })
    };
    let changing: HashMap<_, _> = concerned()
        .flat_map(|(_, visited, _)| keys(visited).map(|key| (key, visited.subject.address())))
        .collect();
    let entries = concerned().filter_map(|(id, visited, attribute)| {
        let prerequisite = visited.after.attribute(attribute).as_str()?;
        let provider = changing
            .get(&visited.key(vec![Value::from(prerequisite)]))
            .copied()
            .cloned();
        Some((
            visited
                .subject
                .reporter
                .path(&Path::attribute(attribute.clone())),
            Waiting {
                id,
                visited,
                prerequisite,
                provider,
            },
        ))
    });
    entries.collect()
}

/// Other objects refer to an object by its identity, or by the pattern of its contents.
fn keys(visited: &Visited) -> impl Iterator<Item = ObjectKey<'_>> {
    let pattern = containers::pattern(visited, &visited.after);
    visited
        .planned_key()
        .into_iter()
        .chain(pattern.map(|pattern| visited.key(vec![pattern.into()])))
}

/// The warning has no path, since it is about several resources.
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
