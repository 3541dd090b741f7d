//! A state that is stored as a log of commits in an object store (log format 1, or format 2 once it
//! has been pruned or restored).
//!
//! | object | |
//! |---|---|
//! | `manifest` | JSON: the format, the keyring, the first entry, the newest snapshot, the segments, an unfinished move or restore |
//! | `log/N` | one commit, with its run and the hash of the entry before it; written only if N is free. Pruning replaces it with a tombstone. |
//! | `snapshots/N-ID` | the tables after entry N, without history; or a segment, which repeats the entries up to N |
//! | `lease` | JSON: who holds the lock |
//!
//! Safety depends on the entry numbers. A run claims the log by writing an entry, and stops
//! permanently if it finds another run's entry at its next number. In case someone has deleted
//! objects or restored the store, it also reads its previous entry or the manifest while it writes
//! an entry, and checks that before it acknowledges the entry. The lease only keeps runs from
//! getting in each other's way.
//!
//! The tables are built in memory. The local cache holds objects exactly as the store does, so it
//! has the same encryption and needs no lock. Unlike a cached redb file, it also needs no second
//! sync for each commit, but every run takes time in proportion to the size of the state.
//!
//! An encrypted local state (file format 2) is the same log inside a redb file.

mod cache;
mod checkpoint;
mod entry;
pub(crate) mod lease;
mod listing;
mod manifest;
mod past;
mod rekey;
mod replica;
mod rescue;
mod reuse;
mod rewrite;
mod segments;
mod session;
#[cfg(test)]
mod tests;
mod traces;
pub(crate) mod unrecorded;
mod walk;
mod warnings;
mod writing;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use pravo_files::Environment;
use pravo_model::state::{Intent, StateError, StateErrorKind, StateView as _};

pub(crate) use self::cache::remove_cache;
pub(crate) use self::entry::LogTip;
use self::lease::LeaseStore;
use self::manifest::Manifest;
use self::replica::Replica;
pub use self::rescue::Gap;
pub use self::reuse::ReusedRead;
pub(crate) use self::session::{HeldLock, LogSession};
pub(crate) use self::traces::has_cache;
use crate::calls::CallNotes;
use crate::crypto::{Keys, NewKey, Seal};
use crate::error::StorageFailure;
use crate::operator::Operator;
use crate::remote::{FileObjects, StoreClient};
use crate::state::Arrival;
use crate::system::locked;
use crate::view::{View, ViewSource};

/// How writers exclude each other.
#[derive(Clone)]
pub(crate) enum Locking {
    Lease(Arc<LeaseStore>),
    File(Arc<FileObjects>),
}

/// What the parts of one state share.
#[derive(Clone)]
pub(crate) struct StateContext {
    /// The root directory.
    pub(crate) root: PathBuf,
    pub(crate) environment: Environment,
    pub(crate) keys: Arc<Keys>,
    pub(crate) operator: Arc<dyn Operator>,
}

/// Access to one log, which all of its views and sessions share.
pub(crate) struct Log {
    client: StoreClient,
    pub(crate) locking: Locking,
    context: StateContext,
    /// Whether an unencrypted log may be opened although keys are configured. This is allowed only
    /// in order to encrypt it.
    accepts_plain: bool,
    /// Whether the log ends at its first unreadable entry. Such a log is never written.
    is_partial: bool,
    /// The entries that a partial log has taken from the cache, in place of the store's.
    rescued: Mutex<BTreeMap<u64, Vec<u8>>>,
    /// The snapshots and segments that have turned out to be archived or damaged.
    unusable: Mutex<BTreeSet<String>>,
    /// The fingerprint key that the state gets if this process creates it.
    new_key: NewKey,
    known: Mutex<CachedLog>,
    /// The codes of the warnings that have been reported.
    warned: Mutex<BTreeSet<&'static str>>,
}

#[derive(Default)]
struct CachedLog {
    /// The log up to the last entry that was read or written.
    replica: Option<Replica>,
    /// The run of this process that has claimed the log. While there is one, the replica is up to
    /// date.
    claimed_by: Option<String>,
    /// The number of [`ReusedRead`]s that exist.
    reuses: usize,
}

impl Log {
    pub(crate) fn remote(
        client: StoreClient,
        term: Duration,
        context: StateContext,
    ) -> Result<Arc<Self>, StateError> {
        let locking = Locking::Lease(Arc::new(LeaseStore::new(client.impatient(), term)));
        Self::new(client, locking, context, false).map(Arc::new)
    }

    pub(crate) fn in_file(path: &Path, context: StateContext) -> Result<Arc<Self>, StateError> {
        let file = Arc::new(FileObjects::new(path));
        Self::new(
            StoreClient::new(file.clone(), &path.to_string_lossy(), Duration::MAX),
            Locking::File(file),
            context,
            false,
        )
        .map(Arc::new)
    }

    fn new(
        client: StoreClient,
        locking: Locking,
        context: StateContext,
        accepts_plain: bool,
    ) -> Result<Self, StateError> {
        Ok(Self {
            client,
            locking,
            context,
            accepts_plain,
            is_partial: false,
            rescued: Mutex::default(),
            unusable: Mutex::default(),
            new_key: NewKey::random()?,
            known: Mutex::default(),
            warned: Mutex::default(),
        })
    }

    /// Returns a view of the current state.
    pub(crate) fn view(self: &Arc<Self>) -> Result<View, StateError> {
        let mut known = locked(&self.known);
        let replica = self.current(&mut known)?;
        let is_encrypted = matches!(replica.seals.current, Seal::Encryption(_));
        replica.view(
            self,
            ViewSource::Log {
                log: self.clone(),
                tip: replica.tip,
                is_encrypted,
                past: Default::default(),
            },
        )
    }

    /// Chooses the fingerprint key of a log that does not exist yet.
    pub(crate) fn choose_key(&self, key: [u8; 32]) {
        self.new_key.choose(key);
        locked(&self.known)
            .replica
            .take_if(|replica| replica.is_empty());
    }

    /// The fingerprint key that the log gets if this process creates it.
    pub(crate) fn new_key(&self) -> [u8; 32] {
        self.new_key.get()
    }

    pub(crate) fn lacks_conditional_writes(&self) -> bool {
        self.client.lacks_conditions()
    }

    /// Whether the log, as it was last read, is encrypted with the keys for new data and no others,
    /// or is plain if there are none.
    pub(crate) fn has_current_keys(&self) -> Result<bool, StateError> {
        let known = locked(&self.known);
        let Some(replica) = &known.replica else {
            return Ok(true);
        };
        let keys = &self.context.keys;
        match &replica.manifest.keyring {
            None => Ok(keys.is_empty()),
            Some(keyring) => Ok(replica.seals.earlier.is_empty() && keys.is_current(keyring)?),
        }
    }

    /// The ID of the log when it was last read, if the log exists in the store.
    pub(crate) fn id(&self) -> Option<String> {
        locked(&self.known)
            .replica
            .as_ref()
            .filter(|replica| replica.manifest.version.is_some())
            .map(|replica| replica.manifest.id.clone())
    }

    /// Whether a prune was unfinished when the log was last read.
    pub(crate) fn is_pruning(&self) -> bool {
        locked(&self.known)
            .replica
            .as_ref()
            .is_some_and(|replica| replica.manifest.is_pruning)
    }

    /// The move or restore that the manifest was marked for when the log was last read.
    pub(crate) fn awaited(&self) -> Option<Arrival> {
        locked(&self.known)
            .replica
            .as_ref()?
            .manifest
            .awaited
            .clone()
    }

    /// Whether a manifest exists and the configured keys cannot open it.
    pub(crate) fn rejects_keys(&self) -> bool {
        Manifest::read(self).is_ok_and(|manifest| manifest.seals(self).is_err())
    }

    /// Returns the up-to-date replica. The store is asked unless this process has claimed the log,
    /// or has chosen to reuse its last read.
    fn current<'k>(&self, known: &'k mut CachedLog) -> Result<&'k mut Replica, StateError> {
        let replica = match known.replica.take() {
            Some(replica) if known.claimed_by.is_some() || known.reuses > 0 => replica,
            earlier => self.load(earlier)?,
        };
        Ok(known.replica.insert(replica))
    }

    /// Asks the store even if the last read is being reused.
    fn read_again(&self) -> Result<(), StateError> {
        let mut known = locked(&self.known);
        if known.claimed_by.is_none() {
            known.replica = Some(self.load(known.replica.take())?);
        }
        Ok(())
    }

    fn load(&self, mut earlier: Option<Replica>) -> Result<Replica, StateError> {
        self.with_retry(|| Replica::load(self, earlier.take()))
    }

    /// Calls `read`, and calls it once more if the log seems to be damaged.
    fn with_retry<T>(
        &self,
        mut read: impl FnMut() -> Result<T, StateError>,
    ) -> Result<T, StateError> {
        if let Locking::File(file) = &self.locking {
            file.reopen();
        }
        match read() {
            // The store may have been restored since the cache was filled, or a writer may have
            // changed the keys or pruned in the meantime.
            Err(error) if error.kind == StateErrorKind::Damaged => read(),
            read => read,
        }
    }

    /// Filters a view's open intents down to those whose run has ended and whose provider may have
    /// been called.
    ///
    /// An intent notes that a provider is about to be called. One without a known origin is kept,
    /// and so is one whose run has left no usable notes of its calls: in doubt, it counts as
    /// called.
    pub(crate) fn abandoned(
        self: &Arc<Self>,
        view: &View,
        mut intents: Vec<Intent>,
    ) -> Result<Vec<Intent>, StateError> {
        let claimed_by = locked(&self.known).claimed_by.clone();
        let running = match (claimed_by, &self.locking) {
            (Some(run), _) => Some(run),
            (None, Locking::Lease(leases)) => leases
                .status()?
                .filter(|status| !status.lapsed)
                .map(|status| status.holder.origin.run),
            (None, Locking::File(file)) => {
                crate::lock::holder(&file.path).map(|holder| holder.origin.run)
            }
        };

        // Leave out the intents of the running transaction, and those that an ended run never
        // called.
        for transaction in intents
            .iter()
            .map(|intent| intent.transaction)
            .collect::<BTreeSet<_>>()
        {
            let Some(origin) = view.origin(transaction)? else {
                continue;
            };
            if running.as_ref() == Some(&origin.run) {
                intents.retain(|intent| intent.transaction != transaction);
            } else if let Some(notes) = CallNotes::of_ended_run(&self.notes(&origin.run)) {
                intents.retain(|intent| notes.may_be_called(intent));
            }
        }

        if !intents.is_empty() {
            // A run that ended after the view was taken has closed its intents.
            let _reused = self.reuse_last_read();
            self.read_again()?;
            let open = self.view()?.intents()?;
            intents.retain(|intent| open.contains(intent));
        }
        Ok(intents)
    }

    fn is_unusable(&self, name: &str) -> bool {
        locked(&self.unusable).contains(name)
    }

    fn local_directory(&self) -> PathBuf {
        local_directory(&self.context.root)
    }

    /// The base path of the file that records a run's provider calls.
    fn notes(&self, run: &str) -> PathBuf {
        self.local_directory().join(file_name(run.as_bytes()))
    }

    fn name(&self) -> &Path {
        Path::new(&*self.client.state)
    }

    fn catch_panics<T>(
        &self,
        run: impl FnOnce() -> Result<T, StorageFailure>,
    ) -> Result<T, StateError> {
        crate::panics::catch_panics(run).map_err(|failure| failure.about(self.name()))
    }

    fn damaged(&self, reason: impl std::fmt::Display) -> StateError {
        let help =
            "Restore that object from an earlier version of it, or the whole state from a backup.";
        crate::error::state_error(
            StateErrorKind::Damaged,
            format!("the state {} is damaged: {reason}", self.client.state),
            help,
        )
    }
}

fn local_directory(root: &Path) -> PathBuf {
    root.join(".pravo/state")
}

/// Derives a safe file name from an ID that came from the store.
fn file_name(id: &[u8]) -> String {
    blake3::hash(id).to_hex().chars().take(16).collect()
}
