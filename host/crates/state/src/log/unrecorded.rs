//! Provider results that could not be written to the state.
//!
//! They are saved to a file in the root directory, with the same encryption as the state
//! (`journal`). The next run in that directory records them (`recovery`). Those that another run
//! has superseded stay in the file until the user discards them.
//!
//! The file is named after the ID of the log, so a state that has moved also looks for the files of
//! its earlier logs. An unencrypted state file has no log, and uses the ID of the state.

mod journal;
mod recovery;

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use pravo_model::Address;
use pravo_model::state::{Change, Record, StateError, StateErrorKind, StateView as _};

pub(crate) use self::journal::Journal;
pub(crate) use self::recovery::recover;
use super::{StateContext, file_name};
use crate::codec::{DecodeError, Decoder, Encoder};
use crate::commit::Commit;
use crate::encode::{read_commit, write_commit};
use crate::error::{printable, state_error, system_error};
use crate::state::earlier_logs;
use crate::view::View;

const PREFIX: &str = "pravo.state.unrecorded-";
/// The first line of a file in format 1, which has one commit for each address.
const FORMAT_1_MAGIC: &[u8] = b"pravo unrecorded 1\n";
const MAGIC: &[u8] = b"pravo unrecorded 2\n";
const MAX_BYTES: u64 = 1 << 30;

/// What one run could not write.
#[derive(Clone)]
pub(crate) struct SavedRun {
    transaction: u64,
    /// The IDs of the latest transactions that the run has seen, with the times at which they
    /// began. The run's own transaction is the last. Empty in format 1.
    seen: Vec<(u64, u64)>,
    commits: Vec<Commit>,
}

/// A file of saved results.
pub(crate) struct UnrecordedFile<'a> {
    context: &'a StateContext,
    path: PathBuf,
}

impl<'a> UnrecordedFile<'a> {
    /// The possible files of a state, which need not exist. `log` is the ID of its current log, if
    /// it has one.
    pub(crate) fn all(
        context: &'a StateContext,
        log: Option<String>,
        view: &View,
    ) -> Result<Vec<Self>, StateError> {
        let mut logs = earlier_logs(view)?;
        logs.extend(log);
        logs.insert(view.project_id());
        Ok(logs.iter().map(|log| Self::new(context, log)).collect())
    }

    fn new(context: &'a StateContext, log: &str) -> Self {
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
        let runs = self.read()?;
        let results = runs.iter().flat_map(|run| run.results().into_values());
        Ok(results
            .filter_map(|changes| final_record(&changes).cloned())
            .collect())
    }

    fn read(&self) -> Result<Vec<SavedRun>, StateError> {
        let bytes = match pravo_files::read_bytes(&self.path, MAX_BYTES) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            bytes => bytes.map_err(|error| system_error("read", &self.path, &error))?,
        };
        let shown = self.path.to_string_lossy();
        let bytes = self.context.keys.decrypt(bytes, &shown)?;
        decode(&bytes).map_err(|_| {
            state_error(
                StateErrorKind::Damaged,
                format!("{shown} is damaged"),
                "Move it away. The state itself is intact.",
            )
        })
    }

    /// Replaces the contents of the file, or removes the file if `runs` is empty.
    pub(crate) fn write(&self, runs: &[SavedRun]) -> Result<(), StateError> {
        self.try_write(runs)
            .map_err(|error| self.not_written(&error))
    }

    fn try_write(&self, runs: &[SavedRun]) -> io::Result<()> {
        match runs {
            [] if !self.path.exists() => Ok(()),
            [] => std::fs::remove_file(&self.path),
            _ => {
                let bytes = self
                    .context
                    .keys
                    .encrypt(encode(runs))
                    .map_err(io::Error::other)?;
                pravo_files::replace_private(&self.path, &bytes)?;
                // This comes second, so that it is not repeated while the disk is full.
                self.context.operator.before_writing(&self.path);
                Ok(())
            }
        }
    }

    fn not_written(&self, error: &io::Error) -> StateError {
        system_error("write", &self.path, error)
    }
}

fn encode(runs: &[SavedRun]) -> Vec<u8> {
    let mut encoder = Encoder::default();
    encoder.raw(MAGIC);
    encoder.list(runs, |encoder, run| {
        encoder.number(run.transaction);
        encoder.list(&run.seen, |encoder, (id, begun)| {
            encoder.number(*id);
            encoder.number(*begun);
        });
        encoder.list(&run.commits, write_commit);
    });
    encoder.finish()
}

fn decode(bytes: &[u8]) -> Result<Vec<SavedRun>, DecodeError> {
    if let Some(bytes) = bytes.strip_prefix(FORMAT_1_MAGIC) {
        return Decoder::new(bytes).list(|decoder| {
            let commit = read_commit(decoder)?;
            Ok(SavedRun {
                transaction: commit.transaction,
                seen: Vec::new(),
                commits: vec![commit],
            })
        });
    }
    let bytes = bytes
        .strip_prefix(MAGIC)
        .ok_or(DecodeError("its format is unknown"))?;
    Decoder::new(bytes).list(|decoder| {
        Ok(SavedRun {
            transaction: decoder.number()?,
            seen: decoder.list(|decoder| Ok((decoder.number()?, decoder.number()?)))?,
            commits: decoder.list(read_commit)?,
        })
    })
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

impl SavedRun {
    fn changes(&self) -> impl Iterator<Item = &Change> {
        self.commits.iter().flat_map(|commit| &commit.changes)
    }

    /// The changes that write a record or close an intent, by address.
    fn results(&self) -> BTreeMap<&Address, Vec<Change>> {
        let mut results = BTreeMap::<_, Vec<_>>::new();
        for change in self.changes() {
            let address = match change {
                Change::Close(address, _) => Some(address),
                other => written_address(other),
            };
            if let Some(address) = address {
                results.entry(address).or_default().push(change.clone());
            }
        }
        results
    }

    /// The run's commits as one, for a state that may already have the first of them. A move is the
    /// only change that cannot be repeated, so commits with a move are left out. None of those has
    /// a result.
    fn merged(&self) -> Commit {
        let mut merged = Commit {
            transaction: self.transaction,
            ..Commit::default()
        };
        let is_move = |change: &Change| matches!(change, Change::Move { .. });
        for commit in self
            .commits
            .iter()
            .filter(|commit| !commit.changes.iter().any(is_move))
        {
            merged.changes.extend_from_slice(&commit.changes);
            merged.annotations.extend_from_slice(&commit.annotations);
        }
        merged
    }
}

/// The address whose record a change writes or removes.
fn written_address(change: &Change) -> Option<&Address> {
    match change {
        Change::Put(record) => Some(&record.address),
        Change::Remove(address) => Some(address),
        _ => None,
    }
}

/// The record that the changes to one address leave.
fn final_record(changes: &[Change]) -> Option<&Record> {
    match changes
        .iter()
        .rfind(|change| written_address(change).is_some())?
    {
        Change::Put(record) => Some(record),
        _ => None,
    }
}
