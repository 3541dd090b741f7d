//! Tracks which open intents have led to a provider call.
//!
//! Intents are made durable in batches before their calls, so after a power failure any of them may
//! have been called. If only the process was killed, more is known: each call is noted in a file
//! next to the state. That file is not synced to disk, so it can be trusted only until the machine
//! restarts.
//!
//! If in doubt, an intent counts as called. A run's notes apply only to its own transaction, and
//! only until the next reboot.

use std::collections::HashSet;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use pravo_model::Address;
use pravo_model::state::Intent;
use serde::{Deserialize, Serialize};

use crate::sidecar;

/// The first bytes of the file.
const BEGINNING: &str = "{\"transaction\":";

/// The first line of the file.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct NotesHeader {
    transaction: u64,
    /// Uniquely identifies one boot of a machine.
    boot: String,
}

/// Writes the notes of a running transaction.
#[derive(Debug)]
pub(crate) struct CallRecorder {
    path: PathBuf,
    /// `None` if the next run could not trust the notes, in which case none are written.
    file: Mutex<Option<File>>,
}

impl CallRecorder {
    /// Starts the notes of a transaction, replacing those of the previous run. The caller must hold
    /// the lock.
    pub(crate) fn begin(state: &Path, transaction: u64) -> io::Result<Self> {
        let path = path(state);
        sidecar::check_own(&path, BEGINNING)?;
        let file = match boot_id() {
            Some(boot) => Some(create(&path, &NotesHeader { transaction, boot })?),
            None => None,
        };
        Ok(Self {
            path,
            file: Mutex::new(file),
        })
    }

    /// Keeps no notes, for a state that does not outlive the process.
    pub(crate) fn none() -> Self {
        Self {
            path: PathBuf::new(),
            file: Mutex::new(None),
        }
    }

    /// Notes a call that is about to be made. If that fails, the file is removed.
    pub(crate) fn note(&self, address: &Address) -> io::Result<()> {
        let mut file = self.file.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(open) = &mut *file else {
            return Ok(());
        };
        let noted = json_line(address).and_then(|line| open.write_all(&line));
        if noted.is_err() {
            *file = None;
            fs::remove_file(&self.path)?;
        }
        Ok(())
    }

    /// Removes the notes. Any intent that is still open was called.
    pub(crate) fn end(&self) {
        // If the file cannot be removed, it leads to the same conclusion.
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

fn create(path: &Path, head: &NotesHeader) -> io::Result<File> {
    let mut file = sidecar::private().truncate(true).open(path)?;
    // The lock signals that the notes may still grow. On a file system without locks,
    // `of_ended_run` cannot get one either.
    let _ = file.try_lock();
    file.write_all(&json_line(head)?)?;
    Ok(file)
}

/// Encodes a value as a single line of JSON.
fn json_line(value: &impl Serialize) -> io::Result<Vec<u8>> {
    let mut line = serde_json::to_vec(value)?;
    line.push(b'\n');
    Ok(line)
}

/// The ID of the current boot, if the system provides one.
fn boot_id() -> Option<String> {
    let id = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    let id = id.trim();
    if id.is_empty() {
        None
    } else {
        Some(id.to_owned())
    }
}

/// The calls that the previous run noted.
pub(crate) struct CallNotes {
    transaction: u64,
    called: HashSet<Address>,
}

impl CallNotes {
    /// Reads the notes next to a state. Returns `None` if there are none that can be trusted.
    pub(crate) fn read(state: &Path) -> Option<Self> {
        let text = fs::read_to_string(path(state)).ok()?;
        let (header, calls) = text
            .strip_suffix('\n')?
            .split_once('\n')
            .unwrap_or((text.trim_end(), ""));

        // After a reboot, notes that had not reached the disk are missing.
        let header: NotesHeader = serde_json::from_str(header).ok()?;
        if Some(&header.boot) != boot_id().as_ref() {
            return None;
        }

        let called = calls
            .lines()
            .map(serde_json::from_str)
            .collect::<Result<_, _>>()
            .ok()?;
        Some(Self {
            transaction: header.transaction,
            called,
        })
    }

    /// Like [`CallNotes::read`], but returns `None` if their run is still alive, because it may not
    /// have noticed yet that it lost its lease.
    pub(crate) fn of_ended_run(state: &Path) -> Option<Self> {
        File::open(path(state)).ok()?.try_lock_shared().ok()?;
        Self::read(state)
    }

    /// Whether a provider may have been called for an open intent.
    pub(crate) fn may_be_called(&self, intent: &Intent) -> bool {
        intent.transaction.0 != self.transaction || self.called.contains(&intent.address)
    }
}
