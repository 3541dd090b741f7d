//! Rules based on the identities of planned objects: no two resources may share one, and none may
//! take one that is in use.

use std::collections::{HashMap, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::state::StateView;

use crate::plan::canonical::CanonicalInstances;
use crate::plan::dispatch::Dispatcher;
use crate::plan::draft::Draft;
use crate::plan::graph::Graph;
use crate::plan::node::{NodeOutcome, Visited};
use crate::plan::report::Report;
use crate::providers::consent;
use crate::providers::subject::Subject;
use crate::run::failure::Failure;

/// Runs once all nodes are decided.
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
    report
        .errors
        .extend(duplicates(graph, prior.view, |subject, instance| {
            canonical.of(dispatcher, subject, instance)
        })?);
    report.errors.extend(deleted_imports(graph));
    report.check()?;
    refuse_existing(graph, report);
    drop_repeated_warnings(graph, report);
    report.check()
}

fn duplicates(
    graph: &Graph,
    state: &dyn StateView,
    mut canonical: impl FnMut(&Subject, &Address) -> Address,
) -> Result<Vec<Diagnostic>, Failure> {
    let exclusive = graph
        .iter()
        .filter_map(|(_, node)| node.visited())
        .filter(|visited| visited.subject.schema().exclusive);
    let (arriving, staying): (Vec<_>, Vec<_>) = exclusive.partition(|visited| {
        visited.import.is_some()
            || !visited
                .subject
                .is_same_object(&visited.before, &visited.after)
    });
    let arriving: Vec<_> = arriving
        .into_iter()
        .filter_map(|visited| Some((visited.planned_key()?, visited)))
        .collect();
    let mut owners: HashMap<_, _> = staying
        .into_iter()
        .filter_map(|visited| Some((visited.planned_key()?, visited.subject.address())))
        .collect();

    // Unchanged records are only decoded if an arriving object may already exist. A forecast shows
    // that it does not, since the provider's dry run could create it.
    let may_exist = arriving.iter().filter(|(_, visited)| {
        visited.import.is_some() || !visited.subject.has_forecast(&visited.after)
    });
    let types: HashMap<_, _> = may_exist
        .map(|(_, visited)| {
            (
                (visited.subject.package(), &*visited.subject.type_name),
                &visited.subject,
            )
        })
        .collect();
    for (_, node) in graph.iter().filter(|(_, node)| {
        !types.is_empty() && matches!(node.outcome, Some(NodeOutcome::Recorded))
    }) {
        let Some(record) = state.record(node.stored_address())? else {
            continue;
        };
        let instance = node.moved_instance.as_ref().unwrap_or(&record.instance);
        if let Some(subject) = types
            .get(&(&*record.binding.package, &*record.type_name))
            .copied()
            .filter(|subject| subject.kind == node.kind)
            && let Some(identity) = subject.identity(&subject.restore_current(Some(&record)))
        {
            owners.insert(
                (canonical(subject, instance), &subject.type_name, identity),
                &node.address,
            );
        }
    }
    Ok(arriving
        .into_iter()
        .filter_map(|(key, visited)| {
            Some(duplicate(
                owners.insert(key, visited.subject.address())?,
                visited,
            ))
        })
        .collect())
}

/// Objects that one resource imports while another deletes them.
fn deleted_imports(graph: &Graph) -> Vec<Diagnostic> {
    let exclusive = || {
        graph
            .iter()
            .filter_map(|(_, node)| node.visited())
            .filter(|visited| visited.subject.schema().exclusive)
    };
    let imports = exclusive().filter(|visited| visited.import.is_some());
    let imported: HashMap<_, _> = imports
        .filter_map(|visited| Some((visited.prior_key()?, visited.subject.address())))
        .collect();
    let deletions = exclusive().filter(|visited| visited.import.is_none() && visited.deletes());
    let refusal = |visited: &Visited| {
        let (old, new) = (
            visited.subject.address(),
            imported.get(&visited.prior_key()?)?,
        );
        let error = Diagnostic::error(
            "plan.duplicate",
            format!("{new} imports the object that {old} would delete"),
        )
        .with_path(new.to_string());
        Some(error.with_help(format!(
            "to keep it under the new address, write $from: {:?} in place of $import",
            old.to_string()
        )))
    };
    deletions.filter_map(refusal).collect()
}

/// Turns the warnings that an object already exists into errors. Those that a move or `--adopt`
/// resolves are gone by now.
fn refuse_existing(graph: &Graph, report: &mut Report) {
    let created = graph
        .iter()
        .filter_map(|(_, node)| node.visited())
        .filter(|new| new.creates());
    let created: HashMap<String, &Visited> = created
        .filter_map(|new| Some((consent::existence_path(&new.subject)?, new)))
        .collect();
    for warning in std::mem::take(&mut report.warnings) {
        match created.get(&warning.path) {
            Some(new) if new.before.is_null() => {
                report.errors.push(consent::refusal(&new.subject, warning))
            }
            Some(new) => {
                let help = "this resource already has another object, so it cannot adopt one; use \
                            a new address for the existing object";
                report
                    .errors
                    .push(consent::refusal(&new.subject, warning).with_help(help));
            }
            None => report.warnings.push(warning),
        }
    }
}

/// A provider that identifies its objects names them in its warnings, so identical ones are about
/// something that many objects share.
fn drop_repeated_warnings(graph: &Graph, report: &mut Report) {
    let identified = graph
        .iter()
        .filter_map(|(_, node)| node.visited())
        .filter(|visited| visited.subject.features().identifies_objects);
    let addresses: HashSet<&str> = identified
        .filter(|_| !report.warnings.is_empty())
        .map(|visited| visited.subject.address().as_str())
        .collect();
    let mut seen = HashSet::new();
    report.warnings.retain(|warning| {
        let address = warning
            .path
            .strip_suffix(".$import")
            .unwrap_or(&warning.path);
        !addresses.contains(address)
            || warning.detail.is_empty()
            || seen.insert((warning.summary.clone(), warning.detail.clone()))
    });
}

fn duplicate(owner: &Address, second: &Visited) -> Diagnostic {
    let address = second.subject.address();
    let id = second
        .subject
        .id(&second.after)
        .map(|id| format!(", {id}"))
        .unwrap_or_default();
    Diagnostic::error(
        "plan.duplicate",
        format!("{owner} and {address} are the same object{id}"),
    )
    .with_path(address.to_string())
    .with_help(
        "each would undo the other's changes: merge them into one resource, or rename one of the \
         objects",
    )
}
