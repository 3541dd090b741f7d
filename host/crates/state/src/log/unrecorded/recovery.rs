//! Records saved results. If no other run has written since, the commits are replayed whole.
//! Otherwise each address is judged on its own, and nothing newer is overwritten.

use std::collections::{BTreeSet, HashMap, HashSet};

use pravo_model::Address;
use pravo_model::state::{
    AnnotationKey, Change, Head, Record, StateCommand, StateError, StateView as _, Status,
    Timestamp, TransactionRecord,
};

use super::{SavedRun, UnrecordedFile, final_record, written_address};
use crate::commit::Commit;
use crate::operator::Notice;
use crate::view::View;

/// Records the saved results that the state is waiting for, in a separate transaction that `write`
/// makes durable.
///
/// Nothing happens for a state that is frozen or has no transaction. `write` is not called if there
/// is nothing to record. The files are rewritten only after it has succeeded, so a failure loses no
/// result.
pub(crate) fn recover(
    files: &[UnrecordedFile<'_>],
    view: &View,
    write: impl FnOnce(Commit, TransactionRecord) -> Result<(), StateError>,
) -> Result<(), StateError> {
    let Some((first, last)) = files.first().zip(view.last_transaction()?) else {
        return Ok(());
    };
    if view.annotation(&AnnotationKey::Frozen.name())?.is_some() {
        return Ok(());
    }

    let operator = &first.context.operator;
    let mut overtaken_by_file = Vec::new();
    let mut commit = Commit {
        transaction: last.id.saturating_add(1),
        ..Commit::default()
    };
    for file in files {
        let mut overtaken = Vec::new();
        for run in file.read()? {
            let is_seen = run.seen.contains(&(last.id, last.begun));
            if is_seen && last.id < run.transaction {
                // The state has gone back to before this run.
                commit.changes.extend(for_earlier_state(&run, view)?);
            } else if is_seen && last.ended.is_none() {
                // This run is the last one, and has not ended.
                let whole = run.merged();
                commit.changes.extend(whole.changes);
                commit.annotations.extend(whole.annotations);
            } else {
                overtaken.extend(after_other_runs(&run, view, &mut commit.changes)?);
            }
        }
        overtaken_by_file.push(overtaken);
    }

    if !commit.changes.is_empty() {
        let recovered = addresses(commit.changes.iter());
        let now = Timestamp::now().0;
        let record = TransactionRecord {
            command: StateCommand::Recover.name().to_owned(),
            begun: now,
            ended: Some(now),
            ..TransactionRecord::default()
        };
        write(commit, record)?;
        if !recovered.is_empty() {
            operator.notice(Notice::Recovered(recovered));
        }
    }

    // Only the results that could not be recorded stay in the files.
    for (file, overtaken) in files.iter().zip(overtaken_by_file) {
        if !overtaken.is_empty() {
            operator.notice(Notice::Overtaken(addresses(
                overtaken.iter().flat_map(SavedRun::changes),
            )));
        }
        file.write(&overtaken)?;
    }
    Ok(())
}

fn addresses<'c>(changes: impl Iterator<Item = &'c Change>) -> Vec<Address> {
    let all: BTreeSet<_> = changes.filter_map(written_address).collect();
    all.into_iter().cloned().collect()
}

/// The changes of a run, adapted to a state that has gone back to before that run. The records may
/// be older than those that the run has seen, so they get none of its fingerprints, and no move
/// overwrites a record.
fn for_earlier_state(run: &SavedRun, view: &View) -> Result<Vec<Change>, StateError> {
    let mut taken: HashSet<_> = view
        .heads()?
        .into_iter()
        .map(|(address, _)| address)
        .collect();
    let mut changes = Vec::new();
    for mut change in run.changes().cloned() {
        match &mut change {
            Change::Put(record) => _ = taken.insert(record.address.clone()),
            Change::Remove(address) => _ = taken.remove(address),
            Change::Move { from, to } => {
                if taken.contains(to) || !taken.remove(from) {
                    continue;
                }
                taken.insert(to.clone());
            }
            Change::Head(_, head) => head.fingerprint = None,
            _ => {}
        }
        changes.push(change);
    }
    Ok(changes)
}

/// Handles a run after which other runs have written the state. Adds to `changes` the results that
/// the state is still waiting for. Returns the results that the state can no longer take, and whose
/// objects could be lost.
///
/// The state waits for a result if the run's own intent is still open, or if the record still shows
/// the interruption and nothing newer. Any other result is overtaken. It is returned only if it has
/// an object whose attributes differ from the current record's, and `None` means that there is no
/// such result.
fn after_other_runs(
    run: &SavedRun,
    view: &View,
    changes: &mut Vec<Change>,
) -> Result<Option<SavedRun>, StateError> {
    // After a restore, the run's transaction number may belong to another transaction.
    let is_superseded = match run.seen.last() {
        Some(&(id, begun)) => view
            .transactions()?
            .iter()
            .any(|now| now.id == id && now.begun != begun),
        None => false,
    };
    let intents = view.intents()?.into_iter();
    let intents: HashMap<_, _> = intents
        .map(|intent| (intent.address, intent.transaction.0))
        .collect();

    let results = run.results();
    let mut overtaken = Vec::new();
    let length_before = changes.len();
    for (&address, result) in &results {
        let saved = final_record(result);
        let now = view.record(address)?;
        let is_same = attributes(saved) == attributes(now.as_ref());
        let is_awaited = match (intents.get(address), saved.and(now.as_ref())) {
            (Some(transaction), _) => *transaction == run.transaction,
            (None, Some(now)) => match now.head.status {
                // The next run turned the intent into this record, and no run has retried it since.
                Status::Uncertain => now.transaction.0 == run.transaction.saturating_add(1),
                // Its provisioners were still running.
                Status::Tainted => now.transaction.0 == run.transaction && is_same,
                Status::Ready => false,
            },
            (None, None) => false,
        };
        if is_awaited && !is_superseded {
            changes.extend_from_slice(result);
        } else if attributes(saved).is_some() && !is_same {
            overtaken.extend_from_slice(result);
        }
    }

    // A result taints the resources whose replacement it triggers.
    let has_results = changes.len() > length_before;
    if has_results {
        for change in run.changes() {
            if let Change::Head(address, head) = change
                && head.status == Status::Tainted
                && !intents.contains_key(address)
                && !results.contains_key(address)
                && let Some(now) = view.record(address)?
                && now.transaction.0 <= run.transaction
            {
                let head = Head {
                    status: Status::Tainted,
                    ..now.head
                };
                changes.push(Change::Head(address.clone(), Box::new(head)));
            }
        }
    }

    Ok((!overtaken.is_empty()).then(|| SavedRun {
        transaction: run.transaction,
        seen: run.seen.last().copied().into_iter().collect(),
        commits: vec![Commit {
            transaction: run.transaction,
            changes: overtaken,
            ..Commit::default()
        }],
    }))
}

fn attributes(record: Option<&Record>) -> Option<&[u8]> {
    Some(&record?.object.as_ref()?.attributes)
}
