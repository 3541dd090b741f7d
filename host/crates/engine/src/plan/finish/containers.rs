//! Objects whose deletion also deletes others, such as a namespace. A plan must show everything
//! that it deletes.

use std::collections::{HashMap, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::specification::Kind;
use pravo_model::state::StateView;
use pravo_model::{Address, Path, PathStep, Value};

use crate::diagnostics::some_of;
use crate::plan::canonical::CanonicalInstances;
use crate::plan::dispatch::Dispatcher;
use crate::plan::draft::Draft;
use crate::plan::graph::Graph;
use crate::plan::node::{Node, NodeOutcome, Visited};
use crate::providers::subject::Subject;
use crate::run::failure::Failure;

/// A canonical instance and a type.
type Family = (Address, String);

/// A container that the plan deletes.
struct Container<'g> {
    subject: &'g Subject,
    pattern: &'g str,
    /// The resource that creates it again.
    successor: Option<&'g Address>,
    /// The resources whose objects would be deleted with it, unplanned.
    lost: Vec<Address>,
}

/// Refuses to delete a container whose contents are to stay, and orders new contents after its
/// successor.
pub(super) fn check(
    draft: &mut Draft<'_>,
    canonical: &mut CanonicalInstances,
    dispatcher: &Dispatcher<'_>,
) -> Result<(), Failure> {
    let Draft {
        graph,
        prior,
        report,
        ..
    } = draft;
    let mut deleted = deleted_containers(graph);
    if deleted.is_empty() {
        return Ok(());
    }
    let announced = planned_contents(graph, &deleted);
    report
        .warnings
        .retain(|warning| !announced.contains(&warning.path));
    let mut edges = Vec::new();
    for (id, node) in graph.iter() {
        for Remaining {
            family,
            identity,
            is_new,
        } in remaining(node, prior.view, canonical, dispatcher)?
        {
            for container in deleted
                .get_mut(&family)
                .into_iter()
                .flatten()
                .filter(|container| matches(container.pattern, &identity))
            {
                match container.successor.filter(|_| is_new) {
                    Some(successor) => edges.push((id, successor.clone())),
                    None => container.lost.push(node.address.clone()),
                }
            }
        }
    }
    let mut refused: Vec<_> = deleted
        .into_values()
        .flatten()
        .filter(|container| !container.lost.is_empty())
        .collect();
    refused.sort_by_key(|container| container.subject.address());
    report.errors.extend(refused.iter().map(refusal));
    for (id, successor) in edges {
        let node = graph.node_mut(id);
        node.edges = node.edges.union(&[successor].into_iter().collect());
    }
    report.check()
}

fn family(visited: &Visited) -> Family {
    (
        visited.canonical_instance.clone(),
        visited.subject.type_name.to_string(),
    )
}

/// The pattern of an object's contents, if it is a container.
pub(super) fn pattern<'v>(visited: &Visited, object: &'v Value) -> Option<&'v str> {
    object
        .attribute(visited.subject.schema().contains.as_ref()?)
        .as_str()
}

pub(super) fn matches(pattern: &str, identity: &str) -> bool {
    let mut segments = identity.split('/');
    pattern.split('/').all(|wanted| {
        segments
            .next()
            .is_some_and(|segment| wanted == "*" || wanted == segment)
    })
}

fn deleted_containers(graph: &Graph) -> HashMap<Family, Vec<Container<'_>>> {
    let visited = || graph.iter().filter_map(|(_, node)| node.visited());
    let created = visited().filter(|new| new.creates());
    let created: HashMap<_, _> = created
        .filter_map(|new| {
            Some((
                (pattern(new, &new.after)?, family(new)),
                new.subject.address(),
            ))
        })
        .collect();
    let mut deleted = HashMap::<_, Vec<_>>::new();
    for old in visited().filter(|old| old.deletes()) {
        if let Some(pattern) = pattern(old, &old.before) {
            let successor = created.get(&(pattern, family(old))).copied();
            deleted.entry(family(old)).or_default().push(Container {
                subject: &old.subject,
                pattern,
                successor,
                lost: Vec::new(),
            });
        }
    }
    deleted
}

/// A provider cannot tell which of a container's contents are still managed, so it may warn about
/// each at `contains[identity]`. These are the paths of the warnings about objects that the plan
/// already accounts for.
fn planned_contents(
    graph: &Graph,
    deleted: &HashMap<Family, Vec<Container<'_>>>,
) -> HashSet<String> {
    let mut paths = HashSet::new();
    for old in graph
        .iter()
        .filter_map(|(_, node)| node.visited())
        .filter(|old| old.deletes())
    {
        let (Some(identity), Some(attribute)) = (
            old.subject.primary_identity(&old.before),
            &old.subject.schema().contains,
        ) else {
            continue;
        };
        let path = Path::attribute(attribute.clone()).then(PathStep::Key(identity.as_str().into()));
        let containers = deleted
            .get(&family(old))
            .into_iter()
            .flatten()
            .filter(|container| matches(container.pattern, &identity));
        paths.extend(containers.map(|container| container.subject.reporter.path(&path)));
    }
    paths
}

/// An object that is meant to exist after the apply.
struct Remaining {
    family: Family,
    identity: String,
    is_new: bool,
}

/// The object that a node is to have after the apply, and any that it leaves in place.
fn remaining(
    node: &Node,
    state: &dyn StateView,
    canonical: &mut CanonicalInstances,
    dispatcher: &Dispatcher<'_>,
) -> Result<Vec<Remaining>, Failure> {
    let remaining = |subject: &Subject, family: Family, object: &Value, is_new: bool| {
        Some(Remaining {
            family,
            identity: subject.primary_identity(object)?,
            is_new,
        })
    };
    let is_unplanned = match &node.outcome {
        Some(NodeOutcome::Visited(visited)) => {
            let kept = visited.keeps_object.then_some((&visited.before, false));
            let objects = kept
                .into_iter()
                .chain([(&visited.after, visited.creates())]);
            return Ok(objects
                .filter_map(|(object, is_new)| {
                    remaining(&visited.subject, family(visited), object, is_new)
                })
                .collect());
        }
        outcome => matches!(
            outcome,
            Some(NodeOutcome::Recorded | NodeOutcome::Released | NodeOutcome::Blocked(_))
        ),
    };
    if !is_unplanned || node.kind != Kind::Resource || node.head.is_none() {
        return Ok(Vec::new());
    }
    Ok(Vec::from_iter(
        state.record(node.stored_address())?.and_then(|record| {
            let subject = Subject::of_record(&dispatcher.pool, &record)
                .ok()
                .filter(|subject| subject.schema().contains.is_some())?;
            let instance = canonical.of(
                dispatcher,
                &subject,
                node.moved_instance.as_ref().unwrap_or(&record.instance),
            );
            remaining(
                &subject,
                (instance, record.type_name.clone()),
                &subject.restore_current(Some(&record)),
                false,
            )
        }),
    ))
}

fn refusal(
    Container {
        subject,
        successor,
        lost,
        ..
    }: &Container<'_>,
) -> Diagnostic {
    let address = subject.address();
    let help = match successor {
        Some(new) if *new != address => format!(
            "{new} is the same object: keep it with $from: {:?}",
            address.as_str()
        ),
        Some(_) => "pass them to --replace too, or destroy them first".to_owned(),
        None => format!(
            "delete them too, or leave {address} in place: list it in $forget, or mark it to be \
             kept"
        ),
    };
    Diagnostic::error(
        "plan.contained",
        format!("deleting {address} would also delete {}", some_of(lost)),
    )
    .with_path(address.to_string())
    .with_help(help)
}
