//! Which open intents a provider was called for.
//!
//! Intents are durable before their calls, many at once, so that after a power cut each of them may have been called. A run that was only
//! killed leaves more: what it noted in a file beside the state, without waiting for the disk, is there until the machine starts anew.
//!
//! Kept true here: in doubt an intent counts as called. The notes of a run count for its own transaction, and only until the next start.

use std::collections::HashSet;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use pravo_model::Address;
use pravo_model::state::Intent;
use serde::{Deserialize, Serialize};

use crate::sidecar;

/// What the file begins with.
const BEGINNING: &str = "{\"transaction\":";

/// The first line of the file.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Head {
    transaction: u64,
    /// Tells one start of a machine from all others.
    boot: String,
}

/// The notes of a running transaction.
#[derive(Debug)]
pub(crate) struct Calls {
    path: PathBuf,
    /// `None` where the next run could not rely on notes: then there are none.
    file: Mutex<Option<File>>,
}

impl Calls {
    /// Begins the notes of a transaction, under the lock, in place of those of the last run.
    pub(crate) fn begin(state: &Path, transaction: u64) -> io::Result<Self> {
        let path = path(state);
        sidecar::check_own(&path, BEGINNING)?;
        let file = match boot() {
            Some(boot) => Some(create(&path, &Head { transaction, boot })?),
            None => None,
        };
        Ok(Self { path, file: Mutex::new(file) })
    }

    /// Notes a call that is about to be made. Where that fails, all notes go.
    pub(crate) fn note(&self, address: &Address) -> io::Result<()> {
        let mut file = self.file.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(open) = &mut *file else { return Ok(()) };
        let noted = line(address).and_then(|line| open.write_all(&line));
        if noted.is_err() {
            *file = None;
            fs::remove_file(&self.path)?;
        }
        Ok(())
    }

    /// Removes the notes: what is open now was called.
    pub(crate) fn end(&self) {
        // A file that stays tells the same.
        let _ = fs::remove_file(&self.path);
    }
}

/// Removes notes that have been acted on.
pub(crate) fn remove(state: &Path) {
    let path = path(state);
    let _ = sidecar::check_own(&path, BEGINNING).and_then(|()| fs::remove_file(&path));
}

fn path(state: &Path) -> PathBuf {
    sidecar::path(state, ".calls")
}

fn create(path: &Path, head: &Head) -> io::Result<File> {
    let mut file = sidecar::private().truncate(true).open(path)?;
    // Says that the notes may still grow. Where there are no locks, `of_ended_run` gets none either.
    let _ = file.try_lock();
    file.write_all(&line(head)?)?;
    Ok(file)
}

/// One line of JSON, which holds no other end of a line.
fn line(value: &impl Serialize) -> io::Result<Vec<u8>> {
    let mut line = serde_json::to_vec(value)?;
    line.push(b'\n');
    Ok(line)
}

/// The id of this start of the machine, where the system has one.
fn boot() -> Option<String> {
    let id = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    Some(id.trim().to_owned()).filter(|id| !id.is_empty())
}

/// What the last run noted.
pub(crate) struct CallNotes {
    transaction: u64,
    called: HashSet<Address>,
}

impl CallNotes {
    /// The notes beside a state; `None` where there are none that can be relied on.
    pub(crate) fn read(state: &Path) -> Option<Self> {
        let text = fs::read_to_string(path(state)).ok()?;
        let (head, calls) = text.strip_suffix('\n')?.split_once('\n').unwrap_or((text.trim_end(), ""));
        let head: Head = serde_json::from_str(head).ok().filter(|head: &Head| Some(&head.boot) == boot().as_ref())?;
        let called = calls.lines().map(serde_json::from_str).collect::<Result<_, _>>().ok()?;
        Some(Self { transaction: head.transaction, called })
    }

    /// The same, unless their run is still alive: it may have lost its lease without knowing yet.
    pub(crate) fn of_ended_run(state: &Path) -> Option<Self> {
        File::open(path(state)).ok()?.try_lock_shared().ok()?;
        Self::read(state)
    }

    /// Whether a provider may have been called for an open intent.
    pub(crate) fn may_be_called(&self, intent: &Intent) -> bool {
        intent.transaction.0 != self.transaction || self.called.contains(&intent.address)
    }
}
