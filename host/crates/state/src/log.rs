//! A state as a log of commits in a store of objects (log format 1).
//!
//! | object | |
//! |---|---|
//! | `manifest` | JSON: the format, the keyring, the newest snapshot |
//! | `log/N` | one commit, with its run and the hash of the entry before it; written if N is free, and never deleted |
//! | `snapshots/N-ID` | the tables after entry N, without history |
//! | `lease` | JSON: who holds the lock |
//!
//! Safety rests on the numbers alone: a run claims the log with an entry, and stops for good when it finds another run's entry at its
//! next number. The lease only keeps runs from getting in each other's way. Tables are built in memory; the local cache holds objects
//! as the store has them, so it is as encrypted as they are and needs no lock.

mod cache;
mod entry;
pub(crate) mod lease;
mod manifest;
mod rekey;
mod replica;
mod session;
#[cfg(test)]
mod tests;
pub(crate) mod unrecorded;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use pravo_model::state::{Intent, StateError, StateErrorKind, StateView as _};

use self::lease::Leases;
use self::replica::Replica;
pub(crate) use self::session::{Guard, Session};
use crate::calls::Noted;
use crate::crypto::{Keys, random};
use crate::error::Failure;
use crate::image::Extent;
use crate::operator::Operator;
use crate::remote::{Client, FileObjects};
use crate::system::locked;
use crate::view::{Source, View};

/// How writers exclude each other.
#[derive(Clone)]
pub(crate) enum Locking {
    Lease(Arc<Leases>),
    File(Arc<FileObjects>),
}

/// What all stores of a command share.
#[derive(Clone)]
pub(crate) struct Surroundings {
    /// The root directory.
    pub(crate) root: PathBuf,
    pub(crate) keys: Arc<Keys>,
    pub(crate) operator: Arc<dyn Operator>,
}

pub(crate) struct Log {
    client: Client,
    pub(crate) locking: Locking,
    around: Surroundings,
    /// Whether a log without encryption is opened although there are keys: only to encrypt it.
    accepts_plain: bool,
    /// The fingerprint key that the state gets if this process makes it.
    new_key: [u8; 32],
    known: Mutex<Cached>,
}

#[derive(Default)]
struct Cached {
    /// The log as far as it was read or written.
    replica: Option<Replica>,
    /// The run of this process that has claimed the log. While there is one, the replica is up to date.
    claimed_by: Option<String>,
}

impl Log {
    pub(crate) fn remote(client: Client, term: Duration, around: Surroundings) -> Result<Arc<Self>, StateError> {
        let locking = Locking::Lease(Arc::new(Leases::new(client.clone(), term)));
        Self::new(client, locking, around, false)
    }

    pub(crate) fn in_file(path: &Path, around: Surroundings) -> Result<Arc<Self>, StateError> {
        let file = Arc::new(FileObjects::new(path));
        Self::new(Client::new(file.clone(), &path.to_string_lossy(), Duration::MAX), Locking::File(file), around, false)
    }

    fn new(client: Client, locking: Locking, around: Surroundings, accepts_plain: bool) -> Result<Arc<Self>, StateError> {
        Ok(Arc::new(Self { client, locking, around, accepts_plain, new_key: random()?, known: Mutex::default() }))
    }

    /// Whether what is written from now on is encrypted.
    pub(crate) fn is_encrypted(&self) -> bool {
        !self.around.keys.is_empty() && !self.accepts_plain
    }

    /// The state as it is now.
    pub(crate) fn view(self: &Arc<Self>) -> Result<View, StateError> {
        let mut known = locked(&self.known);
        let replica = self.current(&mut known)?;
        replica.view(self, Source::Log { log: self.clone(), number: replica.tip.number, past: Default::default() })
    }

    /// The state after an entry, with its history.
    pub(crate) fn past(&self, number: u64) -> Result<View, StateError> {
        self.load(None, Extent::WithHistory, number)?.view(self, Source::Whole)
    }

    fn current<'k>(&self, known: &'k mut Cached) -> Result<&'k mut Replica, StateError> {
        let replica = match known.replica.take() {
            Some(replica) if known.claimed_by.is_some() => replica,
            earlier => self.load(earlier, Extent::Current, u64::MAX)?,
        };
        Ok(known.replica.insert(replica))
    }

    fn load(&self, earlier: Option<Replica>, extent: Extent, until: u64) -> Result<Replica, StateError> {
        if let Locking::File(file) = &self.locking {
            file.reopen();
        }
        match Replica::load(self, earlier, extent, until) {
            // The cache may be that of a store that was restored since, or a writer changed the keys meanwhile.
            Err(error) if error.kind == StateErrorKind::Damaged => Replica::load(self, None, extent, until),
            loaded => loaded,
        }
    }

    /// The open intents of a view whose runs are gone, and which may have led to a call.
    pub(crate) fn abandoned(self: &Arc<Self>, view: &View, mut intents: Vec<Intent>) -> Result<Vec<Intent>, StateError> {
        let claimed_by = locked(&self.known).claimed_by.clone();
        let alive = match (claimed_by, &self.locking) {
            (Some(run), _) => Some(run),
            (None, Locking::Lease(leases)) => leases.status()?.filter(|status| !status.lapsed).map(|status| status.holder.origin.run),
            (None, Locking::File(file)) => crate::lock::holder(&file.path).map(|holder| holder.origin.run),
        };
        for transaction in intents.iter().map(|intent| intent.transaction).collect::<BTreeSet<_>>() {
            let Some(origin) = view.origin(transaction)? else { continue };
            if alive.as_ref() == Some(&origin.run) {
                intents.retain(|intent| intent.transaction != transaction);
            } else if let Some(noted) = Noted::of_ended_run(&self.notes(&origin.run)) {
                intents.retain(|intent| noted.may_be_called(intent));
            }
        }
        if !intents.is_empty() {
            // A run that ended after the view was taken has closed its own.
            let open = self.view()?.intents()?;
            intents.retain(|intent| open.contains(intent));
        }
        Ok(intents)
    }

    fn local_directory(&self) -> PathBuf {
        self.around.root.join(".pravo/state")
    }

    /// What the notes of a run's calls are named after.
    fn notes(&self, run: &str) -> PathBuf {
        self.local_directory().join(file_name(run.as_bytes()))
    }

    fn name(&self) -> &Path {
        Path::new(&*self.client.state)
    }

    fn guarded<T>(&self, run: impl FnOnce() -> Result<T, Failure>) -> Result<T, StateError> {
        crate::guard::guarded(run).map_err(|failure| failure.about(self.name()))
    }

    fn damaged(&self, reason: impl std::fmt::Display) -> StateError {
        let help = "Nothing was changed. Restore that object from an earlier version of it, or the whole state from a backup.";
        crate::error::state_error(StateErrorKind::Damaged, format!("the state {} is damaged: {reason}", self.client.state), help)
    }
}

/// A safe name for a file, made from an id that the store gave.
fn file_name(id: &[u8]) -> String {
    blake3::hash(id).to_hex().chars().take(16).collect()
}
