//! Rules based on the identities of planned objects: no two resources may share one, and prerequisites change first.

use std::collections::HashMap;

use pravo_diag::Diagnostic;
use pravo_model::plan::Action;
use pravo_model::state::StateView;
use pravo_model::{Address, Value};

use crate::plan::graph::Graph;
use crate::plan::node::{NodeOutcome, ObjectKey, Visited};
use crate::plan::report::Report;
use crate::records::record;
use crate::run::failure::Failure;

/// Applies `exclusive` and `prerequisite` of the schemas, once all nodes are decided.
pub(super) fn check(graph: &mut Graph, state: &dyn StateView, report: &mut Report) -> Result<(), Failure> {
    report.errors.extend(duplicates(graph, state)?);
    report.errors.extend(deleted_imports(graph));
    order_prerequisites(graph, report);
    report.check()
}

fn duplicates(graph: &Graph, state: &dyn StateView) -> Result<Vec<Diagnostic>, Failure> {
    let exclusive = graph.iter().filter_map(|(_, node)| node.visited()).filter(|visited| visited.subject.schema().exclusive);
    let (arriving, staying): (Vec<_>, Vec<_>) =
        exclusive.partition(|visited| visited.import.is_some() || !visited.subject.is_same_object(&visited.before, &visited.after));
    let arriving: Vec<_> = arriving.into_iter().filter_map(|visited| Some((visited.planned_key()?, visited))).collect();
    let mut owners: HashMap<_, _> = staying.into_iter().filter_map(|visited| Some((visited.planned_key()?, visited.subject.address()))).collect();

    // Unchanged records are only decoded if an arriving object may already exist. A forecast shows that it does not, since the provider's dry
    // run could create it.
    let may_exist = arriving.iter().filter(|(_, visited)| visited.import.is_some() || !has_forecast(visited));
    let types: HashMap<_, _> = may_exist.map(|((instance, name, _), visited)| ((instance.clone(), name.to_string()), &visited.subject)).collect();
    for (_, node) in graph.iter().filter(|(_, node)| !types.is_empty() && matches!(node.outcome, Some(NodeOutcome::Recorded))) {
        let Some(record) = state.record(node.stored_address())? else { continue };
        let instance = node.moved_instance.as_ref().unwrap_or(&record.instance);
        if let Some(subject) = types.get(&(instance.clone(), record.type_name.clone())).filter(|subject| subject.kind == node.kind)
            && let Some(identity) = subject.identity(&record::current(subject, Some(&record)))
        {
            owners.insert((instance.clone(), &subject.type_name, identity), &node.address);
        }
    }
    Ok(arriving.into_iter().filter_map(|(key, visited)| Some(duplicate(owners.insert(key, visited.subject.address())?, visited))).collect())
}

/// Objects that one resource imports while another deletes them.
fn deleted_imports(graph: &Graph) -> Vec<Diagnostic> {
    let exclusive = || graph.iter().filter_map(|(_, node)| node.visited()).filter(|visited| visited.subject.schema().exclusive);
    let imports = exclusive().filter(|visited| visited.import.is_some());
    let imported: HashMap<_, _> = imports.filter_map(|visited| Some((visited.prior_key()?, visited.subject.address()))).collect();
    let deletions = exclusive().filter(|visited| visited.import.is_none() && visited.deletes());
    let refusal = |visited: &Visited| {
        let (old, new) = (visited.subject.address(), imported.get(&visited.prior_key()?)?);
        let error = Diagnostic::error("plan.duplicate", format!("{new} imports the object that {old} would delete")).with_path(new.to_string());
        Some(error.with_help(format!("to keep it under the new address, write $from: {:?} in place of $import", old.to_string())))
    };
    deletions.filter_map(refusal).collect()
}

fn has_forecast(visited: &Visited) -> bool {
    let volatile = &visited.subject.schema().volatile;
    !volatile.is_empty() && volatile.iter().all(|name| !visited.after.attribute(name).is_unknown())
}

fn duplicate(owner: &Address, second: &Visited) -> Diagnostic {
    let address = second.subject.address();
    let id = second.subject.id(&second.after).map(|id| format!(", {id}")).unwrap_or_default();
    Diagnostic::error("plan.duplicate", format!("{owner} and {address} are the same object{id}"))
        .with_path(address.to_string())
        .with_help("each would undo the other's changes: merge them into one resource, or rename one of the objects")
}

/// Other objects refer to an object by its identity, or by the pattern of its contents.
fn prerequisite_keys(visited: &Visited) -> impl Iterator<Item = ObjectKey<'_>> {
    let pattern = super::containers::pattern(visited, &visited.after);
    visited.planned_key().into_iter().chain(pattern.map(|pattern| visited.key(vec![pattern.into()])))
}

fn order_prerequisites(graph: &mut Graph, report: &mut Report) {
    let concerned = || {
        let visited = graph.iter().filter_map(|(id, node)| Some((id, node.visited()?))).filter(|(_, visited)| visited.action != Action::NoOp);
        visited.filter_map(|(id, visited)| Some((id, visited, visited.subject.schema().prerequisite.as_ref()?)))
    };
    let changing: HashMap<_, _> =
        concerned().flat_map(|(_, visited, _)| prerequisite_keys(visited).map(|key| (key, visited.subject.address()))).collect();
    // Maps the path of the attribute to its node, and to the prerequisite if the plan changes that.
    let mut waiting = HashMap::new();
    for (id, visited, attribute) in concerned() {
        if let identity @ Value::String(_) = visited.after.attribute(attribute) {
            let first = changing.get(&visited.key(vec![identity.clone()]));
            waiting.insert(format!("{}.{attribute}", visited.subject.address()), (id, first.copied().cloned()));
        }
    }
    for warning in std::mem::take(&mut report.warnings) {
        match waiting.get(&warning.path) {
            None => report.warnings.push(warning),
            Some((_, Some(_))) => {}
            Some((id, None)) => {
                let refusal = Diagnostic::error("plan.rejected", warning.summary.clone()).with_detail(warning.detail.clone());
                report.errors.push(refusal.with_path(graph.node(*id).address.to_string()));
            }
        }
    }
    for (id, first) in waiting.into_values() {
        let node = graph.node_mut(id);
        node.edges = node.edges.union(&first.into_iter().collect());
    }
}
