//! Turns a plan into entries, and folds what repeats: identical updates, identical drift, moves and
//! imports. Deletions and replacements always keep an entry of their own.

use std::collections::{BTreeMap, HashMap};

use pravo_model::Address;
use pravo_model::plan::{Action, Drift, PlanDocument, ResourceChange};

use super::deletions::{ExplanationExtent, ReasonIndex};
use super::entry::{DRIFT, PlanEntry, is_brief_import};
use super::line::Sign;
use super::parallel;
use super::plan::PlanFormat;
use super::published::ValueChanges;
use super::text::{counted, plain_line};

/// How many identical changes it takes to fold them.
const LEAST_FOLDED: usize = 5;
/// How many imports, or moves that follow no pattern, are listed.
const LISTED: usize = 20;
/// The length to which a very long body is folded, if it shows an object as a whole.
const OBJECT_LINES: usize = 100;
/// The same for an update or a replacement, in which every line is a change.
const CHANGE_LINES: usize = 200;

/// The entries of a plan: the drift, then the changes by address, the actions, the published values
/// and the outputs. What repeats is folded, unless the format is full.
pub(super) fn entries(
    plan: &PlanDocument,
    values: ValueChanges<'_>,
    format: PlanFormat,
) -> Vec<PlanEntry> {
    let is_move = |change: &ResourceChange| {
        change.action == Action::NoOp && change.import.is_none() && change.previous.is_some()
    };
    let folds_moves = !format.full
        && plan.changes.iter().filter(|change| is_move(change)).count() >= LEAST_FOLDED;
    let (moves, changes): (Vec<_>, Vec<_>) = plan
        .changes
        .iter()
        .partition(|change| folds_moves && is_move(change));
    let (imports, changes): (Vec<_>, Vec<_>) = changes
        .into_iter()
        .partition(|change| is_brief_import(change, format));
    let extent = if format.full {
        ExplanationExtent::Whole
    } else {
        ExplanationExtent::Brief
    };
    let reasons = values
        .deletion_reasons
        .map(|reasons| ReasonIndex::new(reasons, extent));
    let changes = parallel::map(&changes, |change| {
        explained_entry(change, reasons.as_ref(), format)
    });
    let others = changes.into_iter().chain(
        plan.invocations
            .iter()
            .map(|invocation| PlanEntry::of_invocation(invocation, format)),
    );

    // Terraform shows no drift in a plan without changes. Its states have much that its own applies
    // caused.
    let hides_drift = format.wording.addresses.is_some()
        && !format.full
        && !plan.has_changes()
        && values.is_empty();
    let mut entries = drift_entries(if hides_drift { &[] } else { &plan.drift }, format);
    entries.extend(move_entries(&moves, format));
    entries.extend(end_with_blank_line(listed(
        imports,
        "import",
        "will be imported",
        format,
    )));
    entries.extend(folded(others.collect(), format));
    entries.extend(values.entries(format.view));
    entries
}

/// One complete entry for each object and value, for a reader who can fold and search them.
pub(super) fn unfolded(
    plan: &PlanDocument,
    values: ValueChanges<'_>,
    format: PlanFormat,
) -> Vec<PlanEntry> {
    let drift = plan
        .drift
        .iter()
        .map(|one| PlanEntry::of_drift(one, format));
    let reasons = values
        .deletion_reasons
        .map(|reasons| ReasonIndex::new(reasons, ExplanationExtent::Repeated));
    let changes = plan
        .changes
        .iter()
        .map(|one| explained_entry(one, reasons.as_ref(), format));
    let invocations = plan
        .invocations
        .iter()
        .map(|one| PlanEntry::of_invocation(one, format));
    drift
        .chain(changes)
        .chain(invocations)
        .chain(values.entries(format.view))
        .collect()
}

pub(super) fn explained_entry(
    change: &ResourceChange,
    reasons: Option<&ReasonIndex<'_>>,
    format: PlanFormat,
) -> PlanEntry {
    let reason = reasons.and_then(|reasons| reasons.of(change, format.wording));
    PlanEntry::with_reason(change, reason, format)
}

pub(super) fn drift_entries(drift: &[Drift], format: PlanFormat) -> Vec<PlanEntry> {
    folded(
        drift
            .iter()
            .map(|drift| PlanEntry::of_drift(drift, format))
            .collect(),
        format,
    )
}

/// Puts deletions and replacements first, and drift last.
pub(super) fn sort_by_importance(entries: &mut [PlanEntry]) {
    entries.sort_by_key(|entry| {
        (
            !entry.is_destructive(),
            entry.verb == DRIFT,
            entry.is_destructive() && entry.sign != Sign::Remove,
        )
    });
}

/// Merges identical updates and shortens very long bodies, unless the format is full.
pub(super) fn folded(entries: Vec<PlanEntry>, format: PlanFormat) -> Vec<PlanEntry> {
    if format.full {
        return entries;
    }
    let mut entries = merge_identical(entries, format);
    for entry in &mut entries {
        let is_change = matches!(
            entry.sign,
            Sign::Change | Sign::DeleteThenCreate | Sign::CreateThenDelete
        );
        entry.body.fold(if is_change {
            CHANGE_LINES
        } else {
            OBJECT_LINES
        });
    }
    entries
}

/// Replaces each set of identical updates with one entry, in the place of the first.
fn merge_identical(entries: Vec<PlanEntry>, format: PlanFormat) -> Vec<PlanEntry> {
    let mut sets: HashMap<(Vec<_>, bool), Vec<usize>> = HashMap::new();
    // Any further header reports a move, which the merged entry would lose.
    let can_merge = |entry: &PlanEntry| {
        let usual_headers = if entry.is_import { 2 } else { 1 };
        entry.sign == Sign::Change && entry.headers.len() == usual_headers
    };
    for (index, entry) in entries
        .iter()
        .enumerate()
        .filter(|(_, entry)| can_merge(entry))
    {
        sets.entry((entry.body.changes().collect(), entry.is_import))
            .or_default()
            .push(index);
    }

    // The first index of each set maps to the merged entry, and the others to `None`, which drops
    // them.
    let mut replacements: HashMap<usize, Option<PlanEntry>> = HashMap::new();
    for (_, set) in sets
        .into_iter()
        .filter(|((changes, _), set)| !changes.is_empty() && set.len() >= LEAST_FOLDED)
    {
        let mut merged = Some(merged(
            &entries[set[0]],
            set.iter()
                .map(|&index| entries[index].subject.clone())
                .collect(),
            format,
        ));
        replacements.extend(set.into_iter().map(|index| (index, merged.take())));
    }
    entries
        .into_iter()
        .enumerate()
        .filter_map(|(index, entry)| replacements.remove(&index).unwrap_or(Some(entry)))
        .collect()
}

/// One entry for the resources at `addresses`, which all change like `first`.
fn merged(first: &PlanEntry, addresses: Vec<String>, format: PlanFormat) -> PlanEntry {
    let subject = counted(addresses.len(), "resource");
    let what = match first.verb {
        DRIFT => &format!("have changed {}", format.cause_of_drift()),
        _ if first.is_import => "will be imported and updated in-place",
        _ => "will be updated in-place",
    };
    let about = first
        .is_import
        .then(|| "imported".to_owned())
        .into_iter()
        .collect();
    let headers = vec![format!("{subject} {what}: {}", first.details)];
    let details = first.details.clone();
    let PlanEntry {
        sign, verb, reason, ..
    } = *first;
    PlanEntry {
        sign,
        verb,
        subject,
        about,
        reason,
        details,
        headers,
        addresses,
        body: first.body.only_changes(),
        ..PlanEntry::default()
    }
}

/// One line for each group that moves as a whole, and one for each of the other moves.
fn move_entries(moves: &[&ResourceChange], format: PlanFormat) -> Vec<PlanEntry> {
    let mut groups: BTreeMap<Option<(Address, Address)>, Vec<&ResourceChange>> = BTreeMap::new();
    for change in moves {
        groups
            .entry(
                change
                    .previous
                    .as_ref()
                    .and_then(|previous| moved_group(previous, &change.address)),
            )
            .or_default()
            .push(change);
    }

    let mut entries = Vec::new();
    let mut single = Vec::new();
    for (group, changes) in groups {
        // A group has no address in Terraform.
        let can_fold = changes.len() >= LEAST_FOLDED && format.wording.addresses.is_none();
        match group {
            Some((from, to)) if can_fold => entries.push(many_moves(
                counted(changes.len(), "resource"),
                format!("{from}.* to {to}.*"),
            )),
            _ => single.extend(changes),
        }
    }
    single.sort_by_key(|change| &change.address);
    entries.extend(listed(single, "move", "have moved", format));
    end_with_blank_line(entries)
}

/// One line for each of the first changes, and a count of the others.
///
/// A summary lists all changes, and so does a list that is only one too long, because the count
/// would take that line anyway. `verb` and `what` describe the changes in the entry that counts the
/// others.
fn listed(
    mut changes: Vec<&ResourceChange>,
    verb: &'static str,
    what: &str,
    format: PlanFormat,
) -> Vec<PlanEntry> {
    let unlisted = if format.summary || changes.len() <= LISTED + 1 {
        0
    } else {
        changes.split_off(LISTED).len()
    };
    let mut entries: Vec<_> = changes
        .into_iter()
        .map(|change| PlanEntry {
            is_compact: true,
            ..PlanEntry::of_change(change, format)
        })
        .collect();
    if unlisted > 0 {
        let subject = counted(unlisted, "more resource");
        entries.push(PlanEntry {
            verb,
            headers: vec![format!("{subject} {what}; --full lists them")],
            subject,
            ..PlanEntry::default()
        });
    }
    entries
}

/// Ends compact entries with a blank line.
fn end_with_blank_line(mut entries: Vec<PlanEntry>) -> Vec<PlanEntry> {
    if let Some(last) = entries.last_mut() {
        last.is_compact = false;
    }
    entries
}

/// The one-line entry for a group that moves as a whole. `route` says from where to where.
fn many_moves(subject: String, route: String) -> PlanEntry {
    let details = plain_line(&route);
    let headers = vec![format!("{subject} have moved from {details}")];
    PlanEntry {
        verb: "move",
        subject,
        reason: "from",
        details,
        headers,
        is_compact: true,
        ..PlanEntry::default()
    }
}

/// The groups that a resource moves between: the two addresses without the segments that they both
/// end with. `None` if their last segments differ.
fn moved_group(from: &Address, to: &Address) -> Option<(Address, Address)> {
    let mut from = from.segments();
    let mut to = to.segments();
    let length = to.len();
    while from.len() > 1 && to.len() > 1 && from.last() == to.last() {
        from.pop();
        to.pop();
    }
    (to.len() < length).then_some((
        Address::from_segments(&from).ok()?,
        Address::from_segments(&to).ok()?,
    ))
}
