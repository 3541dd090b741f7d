//! What a plan shows: changes, drift, counts.

use std::collections::BTreeMap;

use pravo_diag::Diagnostic;
use pravo_model::plan::{Action, PlanDocument, Reason, ResourceChange, Summary};
use pravo_model::specification::Kind;
use pravo_model::{Address, Value};

use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{Node, NodeId, NodeOutcome};
use crate::plan::order::actions::PlannedAction;
use crate::plan::resource::dispatch::Dispatcher;
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;
use crate::providers::unconfirmed::without_values;
use crate::records::LoadRecords;
use crate::records::location::DISPLACED;
use crate::run::failure::Failure;
use crate::run::options::Refresh;
use crate::secrets::marks;

/// Builds what the plan shows. This moves the values out of the visited nodes, and the drift and
/// the warnings out of the report.
pub(super) fn document(
    draft: &mut DraftPlan<'_>,
    dispatcher: &Dispatcher<'_>,
    actions: &[PlannedAction],
) -> Result<PlanDocument, Failure> {
    let pool = &*dispatcher.pool;
    let mut changes: BTreeMap<(Address, Option<String>), ResourceChange> = BTreeMap::new();
    for action in actions {
        let change = shown_change(draft, pool, action);
        changes.insert(
            (action.target.address.clone(), action.deposed.clone()),
            change,
        );
    }

    // Moves, imports and forgotten records are shown although they have no action.
    for id in draft.graph.ids() {
        let node = draft.graph.node(id);
        let is_shown = node
            .visited()
            .is_some_and(|visited| visited.import.is_some() || visited.keeps_object);
        let is_forgotten = matches!(node.outcome, Some(NodeOutcome::Released));
        if node.previous.is_none() && !is_shown && !is_forgotten {
            continue;
        }
        let key = (node.address.clone(), None);
        if changes.contains_key(&key) {
            continue;
        }
        if let Some(mut change) = change_without_action(draft, pool, id).map_err(Failure::of)? {
            if is_forgotten {
                change.action = Action::Forget;
                change.reason = Reason::LeftSpecification;
                change.after = Value::Null;
            }
            changes.insert(key, change);
        }
    }

    let held_back = held_back(draft, dispatcher);
    complete_counts(draft, dispatcher, &held_back);
    let changes: Vec<ResourceChange> = changes.into_values().collect();
    let mut drift = std::mem::take(&mut draft.report.drift);
    drift.sort_by(|one, other| one.address.cmp(&other.address));
    let warnings = std::mem::take(&mut draft.report.warnings);
    Ok(PlanDocument {
        summary: summary(&changes),
        changes,
        drift,
        graph: draft.report.counts,
        held_back,
        warnings,
        invocations: Vec::new(),
    })
}

/// Whether the plan warns that a provider points to another location than its records.
fn is_displaced(draft: &DraftPlan<'_>) -> bool {
    draft
        .report
        .warnings
        .iter()
        .any(|one| one.code == DISPLACED)
}

/// The sorted addresses that are held back. Another location holds back a whole instance, but a
/// partial plan lists only its own part, if it has one.
fn held_back(draft: &DraftPlan<'_>, dispatcher: &Dispatcher<'_>) -> Vec<Address> {
    let blocked = draft
        .graph
        .iter()
        .filter(|(_, node)| node.hold().is_some() && node.kind != Kind::Ephemeral);
    let mut held_back: Vec<_> = blocked.map(|(_, node)| node.address.clone()).collect();
    if dispatcher.rules.options.is_limited()
        && is_displaced(draft)
        && held_back.iter().any(|one| dispatcher.in_scope(one))
    {
        held_back.retain(|one| dispatcher.in_scope(one));
    }
    held_back.sort();
    held_back
}

/// Completes the counts in the report: how many addresses the plan covers, and how many of them it
/// has planned. `held_back` must be sorted.
fn complete_counts(draft: &mut DraftPlan<'_>, dispatcher: &Dispatcher<'_>, held_back: &[Address]) {
    let options = dispatcher.rules.options;
    let mut planned = 0;
    let mut total = 0;
    for (_, node) in draft.graph.iter() {
        if node.kind == Kind::Ephemeral || !(node.is_declared || node.head.is_some()) {
            continue;
        }
        let visited = node.visited();
        let only_deposed =
            !node.is_declared && visited.is_some_and(|visited| visited.reason.is_none());
        if only_deposed {
            continue;
        }
        let reached = match &node.outcome {
            Some(NodeOutcome::Visited(visited)) => visited.reason.is_some(),
            Some(NodeOutcome::Blocked(_)) => held_back.binary_search(&node.address).is_ok(),
            Some(NodeOutcome::Forgotten | NodeOutcome::Released) => true,
            _ => false,
        };
        // What a partial plan leaves out was not compared, so it must not count as unchanged.
        let is_left_out = options.is_limited() && !dispatcher.in_scope(&node.address);
        if reached {
            planned += 1;
        }
        if reached || !is_left_out {
            total += 1;
        }
    }

    draft.report.counts.planned = planned;
    draft.report.counts.total = total;
    if is_displaced(draft) {
        // Records are held back at several stages, and only some of them have been counted by then.
        let records = draft.graph.iter().filter(|(_, node)| node.head.is_some());
        let counts = &mut draft.report.counts;
        counts.not_read =
            (records.count() as u64).saturating_sub(counts.refreshed + counts.within_age);
    }
    if options.refresh == Refresh::Off {
        draft.report.counts.within_age = 0;
        draft.report.counts.not_read = 0;
    }
}

/// The change that is shown for `action`.
fn shown_change(
    draft: &mut DraftPlan<'_>,
    pool: &ProviderPool,
    action: &PlannedAction,
) -> ResourceChange {
    if action.deposed.is_none()
        && let Some(change) = change_of(draft.graph.node_mut(action.node))
    {
        return change;
    }
    let target = &action.target;
    let (before, sensitive) = deposed_value(draft, pool, action);
    ResourceChange {
        address: target.address.clone(),
        previous: None,
        kind: target.kind,
        type_name: target.type_name.clone(),
        provider: target.binding.package.clone(),
        action: Action::DeleteDeposed,
        reason: Reason::Deposed,
        import: None,
        deposed: action.deposed.clone(),
        before,
        after: Value::Null,
        replace_paths: Vec::new(),
        sensitive,
    }
}

/// The attributes and the sensitive paths of the deposed object that `action` deletes. The value is
/// null if the object cannot be loaded.
fn deposed_value(
    draft: &DraftPlan<'_>,
    pool: &ProviderPool,
    action: &PlannedAction,
) -> (Value, Vec<pravo_model::Path>) {
    let record = draft
        .prior
        .view
        .load(draft.graph.node(action.node).stored_address())
        .ok()
        .flatten();
    let deposed = record.as_ref().and_then(|record| {
        record
            .deposed
            .iter()
            .find(|deposed| Some(&deposed.key) == action.deposed.as_ref())
    });
    let subject = record
        .as_ref()
        .and_then(|record| Subject::of_record(pool, record).ok());
    match (deposed, subject) {
        (Some(deposed), Some(subject)) => {
            let value = subject.restore(&deposed.object);
            let mut sensitive = subject.sensitive(&value);
            sensitive.extend(deposed.object.sensitive.clone());
            (value, sensitive)
        }
        _ => (Value::Null, Vec::new()),
    }
}

/// The change for a move or an import of something that is otherwise unchanged.
fn change_without_action(
    draft: &mut DraftPlan<'_>,
    pool: &ProviderPool,
    id: NodeId,
) -> Result<Option<ResourceChange>, Diagnostic> {
    if let Some(change) = change_of(draft.graph.node_mut(id)) {
        return Ok(Some(change));
    }
    let Some(record) = draft.load(id)? else {
        return Ok(None);
    };
    let subject = Subject::of_record(pool, &record)?;
    let value = subject.restore_current(Some(&record));
    let mut sensitive = subject.sensitive(&value);
    sensitive.extend(
        record
            .object
            .into_iter()
            .flat_map(|object| object.sensitive),
    );
    Ok(Some(ResourceChange {
        address: record.address,
        previous: draft.graph.node(id).previous.clone(),
        kind: record.head.kind,
        type_name: record.type_name,
        provider: record.binding.package,
        action: Action::NoOp,
        reason: Reason::Configuration,
        import: None,
        deposed: None,
        before: value.clone(),
        after: value,
        replace_paths: Vec::new(),
        sensitive,
    }))
}

/// The change of a visited node, whose values are moved into it.
fn change_of(node: &mut Node) -> Option<ResourceChange> {
    let Some(NodeOutcome::Visited(visited)) = &mut node.outcome else {
        return None;
    };
    if matches!(visited.action, Action::Create | Action::Read) {
        // Neither an object that is kept nor the last result of a data source is part of the
        // change.
        visited.before = Value::Null;
    }
    // A path is hidden while either side is sensitive.
    let [before, after] =
        [&visited.before, &visited.after].map(|value| visited.subject.sensitive(value));
    let sensitive = marks::union([
        &before,
        &after,
        &visited.sensitive_before,
        &visited.sensitive_after,
        &visited.set_elsewhere,
    ]);
    // The records of earlier releases have no marks on the checksums of their secrets.
    let checksums = pravo_secrets::checksum_attributes(&visited.before, &sensitive);
    let sensitive = marks::union([&sensitive, &checksums]);
    if !visited.resends.is_empty() {
        visited.before = without_values(visited.subject.shape(), &visited.before, &visited.resends);
    }
    Some(ResourceChange {
        address: node.address.clone(),
        previous: node.previous.clone(),
        kind: node.kind,
        type_name: visited.subject.type_name.to_string(),
        provider: visited.subject.binding.package.clone(),
        action: visited.action,
        reason: visited.reason.unwrap_or(Reason::Configuration),
        import: visited.import.clone(),
        deposed: None,
        before: std::mem::take(&mut visited.before),
        after: std::mem::take(&mut visited.after),
        replace_paths: std::mem::take(&mut visited.replace_paths),
        sensitive,
    })
}

/// Counts the imports, additions, changes and deletions. A replacement counts as both an addition
/// and a deletion.
fn summary(changes: &[ResourceChange]) -> Summary {
    let mut summary = Summary::default();
    for change in changes {
        if change.import.is_some() {
            summary.import += 1;
        }
        match change.action {
            Action::Create => summary.add += 1,
            Action::Update => summary.change += 1,
            Action::DeleteThenCreate | Action::CreateThenDelete => {
                summary.add += 1;
                summary.destroy += 1;
            }
            Action::Delete | Action::DeleteDeposed => summary.destroy += 1,
            Action::NoOp | Action::Read | Action::Forget => {}
        }
    }
    summary
}
