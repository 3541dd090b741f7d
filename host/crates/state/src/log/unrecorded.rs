//! Provider results that could not be written to the log.
//!
//! They are saved to a file in the root directory, with the same encryption as the state. The next
//! run in that directory records the results that the state is still waiting for. The others were
//! superseded by another run, and stay in the file until the user discards them.
//!
//! The file is named after the ID of the log, so a state that has moved also looks for the files of
//! its earlier logs.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use pravo_model::Address;
use pravo_model::state::{
    AnnotationKey, Change, Intent, Record, StateCommand, StateError, StateErrorKind, StateView,
    Status, Timestamp, TransactionRecord,
};

use super::{Context, file_name};
use crate::codec::{Decoder, Encoder};
use crate::commit::Commit;
use crate::encode::{read_commit, write_commit};
use crate::error::{printable, state_error, system};
use crate::operator::Notice;
use crate::state::earlier_logs;
use crate::system::locked;
use crate::view::View;

const PREFIX: &str = "pravo.state.unrecorded-";
const MAGIC: &[u8] = b"pravo unrecorded 1\n";
const MAX_BYTES: u64 = 1 << 30;

/// A file of saved results, with one commit per result.
pub(crate) struct Unrecorded<'a> {
    context: &'a Context,
    path: PathBuf,
}

impl<'a> Unrecorded<'a> {
    /// The possible files of a state, which need not exist. `log` is the ID of its current log, if
    /// it has one.
    pub(crate) fn all(
        context: &'a Context,
        log: Option<String>,
        view: &View,
    ) -> Result<Vec<Self>, StateError> {
        let mut logs = earlier_logs(view)?;
        logs.extend(log);
        Ok(logs.iter().map(|log| Self::new(context, log)).collect())
    }

    fn new(context: &'a Context, log: &str) -> Self {
        Self {
            context,
            path: context
                .root
                .join(format!("{PREFIX}{}", file_name(log.as_bytes()))),
        }
    }

    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.path.ends_with(name)
    }

    pub(crate) fn records(&self) -> Result<Vec<Record>, StateError> {
        Ok(self.read()?.iter().filter_map(record).cloned().collect())
    }

    fn read(&self) -> Result<Vec<Commit>, StateError> {
        let bytes = match pravo_files::read_bytes(&self.path, MAX_BYTES) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            bytes => bytes.map_err(|error| system("read", &self.path, &error))?,
        };
        let shown = self.path.to_string_lossy();
        let bytes = self.context.keys.decrypt(bytes, &shown)?;
        let results = bytes
            .strip_prefix(MAGIC)
            .and_then(|bytes| Decoder::new(bytes).list(read_commit).ok());
        results.ok_or_else(|| {
            state_error(
                StateErrorKind::Damaged,
                format!("{shown} is damaged"),
                "Move it away. The state itself is intact.",
            )
        })
    }

    pub(crate) fn write(&self, results: &[Commit]) -> Result<(), StateError> {
        let mut encoder = Encoder::default();
        encoder.raw(MAGIC);
        encoder.list(results, write_commit);
        let written = match results {
            [] if !self.path.exists() => Ok(()),
            [] => std::fs::remove_file(&self.path),
            _ => {
                let bytes = self.context.keys.encrypt(encoder.finish())?;
                self.context.operator.before_writing(&self.path);
                pravo_files::replace_private(&self.path, &bytes)
            }
        };
        written.map_err(|error| system("write", &self.path, &error))
    }
}

/// The names of all such files in a root directory, in order.
pub(crate) fn names(root: &Path) -> Vec<String> {
    let all = std::fs::read_dir(root)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| printable(&entry.file_name().to_string_lossy()));
    let mut names: Vec<String> = all.filter(|name| name.starts_with(PREFIX)).collect();
    names.sort();
    names
}

fn address(change: &Change) -> Option<&Address> {
    match change {
        Change::Put(record) => Some(&record.address),
        Change::Remove(address) | Change::Close(address, _) => Some(address),
        _ => None,
    }
}

fn addresses(results: &[Commit]) -> Vec<Address> {
    results
        .iter()
        .filter_map(|result| address(result.changes.first()?).cloned())
        .collect()
}

fn record(result: &Commit) -> Option<&Record> {
    result.changes.iter().rev().find_map(|change| {
        if let Change::Put(record) = change {
            Some(&**record)
        } else {
            None
        }
    })
}

/// Splits a commit into its results, which are the changes to the addresses whose intents it closes.
fn results(commit: &Commit) -> Vec<Commit> {
    let mut by_address: BTreeMap<&Address, Vec<Change>> = BTreeMap::new();
    for change in &commit.changes {
        if let Some(address) = address(change) {
            by_address.entry(address).or_default().push(change.clone());
        }
    }
    let all = by_address.into_values().map(|changes| Commit {
        transaction: commit.transaction,
        changes,
        ..Commit::default()
    });
    all.filter(|result| closed(result).next().is_some())
        .collect()
}

/// The intents that a commit closes.
fn closed(commit: &Commit) -> impl Iterator<Item = (&Address, &Option<String>)> {
    commit.changes.iter().filter_map(|change| match change {
        Change::Close(address, deposed) => Some((address, deposed)),
        _ => None,
    })
}

/// The results that the running transaction has saved, and not yet recorded.
pub(crate) struct SavedResults {
    context: Context,
    log: String,
    own: Mutex<Vec<Commit>>,
}

impl SavedResults {
    pub(super) fn new(context: &Context, log: &str) -> Self {
        Self {
            context: context.clone(),
            log: log.to_owned(),
            own: Mutex::default(),
        }
    }

    /// Saves the results in a commit, if it has any. Returns their addresses and the file.
    pub(crate) fn add(
        &self,
        commit: &Commit,
    ) -> Option<(Vec<Address>, Result<PathBuf, StateError>)> {
        let new = Some(results(commit)).filter(|new| !new.is_empty())?;
        Some((addresses(&new), self.replace(commit, new)))
    }

    /// Forgets the results that a commit has recorded.
    pub(super) fn remove(&self, commit: &Commit) -> Result<(), StateError> {
        if locked(&self.own).is_empty() {
            return Ok(());
        }
        self.replace(commit, Vec::new()).map(drop)
    }

    /// Puts `new` in the place of the results that are part of `commit`.
    fn replace(&self, commit: &Commit, new: Vec<Commit>) -> Result<PathBuf, StateError> {
        let (mut own, file) = (locked(&self.own), Unrecorded::new(&self.context, &self.log));
        let intents: BTreeSet<_> = closed(commit).collect();
        own.retain(|result| closed(result).any(|intent| !intents.contains(&intent)));
        own.extend(new);
        let mut all = file.read()?;
        all.retain(|result| result.transaction != commit.transaction);
        all.extend(own.iter().cloned());
        file.write(&all).map(|()| file.path)
    }

    pub(super) fn addresses(&self) -> Vec<Address> {
        addresses(&locked(&self.own))
    }

    pub(super) fn as_commit(&self, transaction: u64) -> Commit {
        let own = locked(&self.own);
        Commit {
            transaction,
            changes: own
                .iter()
                .flat_map(|result| result.changes.clone())
                .collect(),
            ..Commit::default()
        }
    }
}

/// Records the saved results that the state is waiting for, in a separate transaction that `write`
/// makes durable.
pub(crate) fn recover(
    files: &[Unrecorded<'_>],
    view: &View,
    write: impl FnOnce(Commit, TransactionRecord) -> Result<(), StateError>,
) -> Result<(), StateError> {
    let Some(operator) = files.first().map(|file| &file.context.operator) else {
        return Ok(());
    };
    if view.annotation(&AnnotationKey::Frozen.name())?.is_some() {
        return Ok(());
    }
    let (intents, mut awaited, mut left) = (view.intents()?, Vec::new(), Vec::new());
    for file in files {
        let mut overtaken = Vec::new();
        for result in file.read()? {
            match fate(&result, view, &intents)? {
                Fate::Awaited => awaited.push(result),
                Fate::Overtaken => overtaken.push(result),
                Fate::Settled => {}
            }
        }
        left.push(overtaken);
    }
    if !awaited.is_empty() {
        let (transaction, now) = (
            view.last_transaction()?
                .map_or(1, |last| last.id.saturating_add(1)),
            Timestamp::now().0,
        );
        let record = TransactionRecord {
            command: StateCommand::Recover.name().to_owned(),
            begun: now,
            ended: Some(now),
            ..TransactionRecord::default()
        };
        let changes = awaited
            .iter()
            .flat_map(|result| result.changes.clone())
            .collect();
        write(
            Commit {
                transaction,
                changes,
                ..Commit::default()
            },
            record,
        )?;
        operator.notice(Notice::Recovered(addresses(&awaited)));
    }
    for (file, overtaken) in files.iter().zip(left) {
        if !overtaken.is_empty() {
            operator.notice(Notice::Overtaken(addresses(&overtaken)));
        }
        file.write(&overtaken)?;
    }
    Ok(())
}

enum Fate {
    Awaited,
    /// The state already has this result, or the result contains no object that could be lost.
    Settled,
    Overtaken,
}

fn fate(result: &Commit, view: &dyn StateView, intents: &[Intent]) -> Result<Fate, StateError> {
    let Some(address) = result.changes.first().and_then(address) else {
        return Ok(Fate::Settled);
    };
    let now = view.record(address)?;
    let is_awaited = match intents.iter().find(|intent| intent.address == *address) {
        Some(intent) => intent.transaction.0 == result.transaction,
        // The next run turned the intent into an uncertain record, and no run has retried it since.
        None => {
            record(result).is_some()
                && now.as_ref().is_some_and(|now| {
                    now.head.status == Status::Uncertain
                        && now.transaction.0 == result.transaction.saturating_add(1)
                })
        }
    };
    let attributes = |record: Option<&Record>| Some(record?.object.as_ref()?.attributes.clone());
    Ok(match attributes(record(result)) {
        _ if is_awaited => Fate::Awaited,
        kept if kept.is_none() || kept == attributes(now.as_ref()) => Fate::Settled,
        _ => Fate::Overtaken,
    })
}
