//! A run that writes to a log. It takes the lock, claims the log, and appends entries.

use std::sync::Arc;

use pravo_diag::{Subcommand, message};
use pravo_model::state::{
    Change, Intent, StateError, StateErrorKind, StateLock, StateView as _, StateWriter,
};
use redb::ReadableDatabase as _;

use super::cache::Cache;
use super::entry::{LogTip, entry_name};
use super::lease::{Lease, LeaseValidity};
use super::manifest::{MANIFEST, Manifest};
use super::replica::Replica;
use super::rewrite::TOMBSTONE;
use super::unrecorded::{self, UnrecordedFile};
use super::writing::LogSink;
use super::{Locking, Log, ReusedRead};
use crate::calls::{self, CallNotes, CallRecorder};
use crate::commit::Commit;
use crate::error::{state_error, system_error, went_back};
use crate::holder::Holder;
use crate::image::{ImageExtent, TableImage};
use crate::junctions::JunctionCache;
use crate::lock::FileLock;
use crate::operator::Notice;
use crate::remote::{PutOutcome, Version};
use crate::state::Arrival;
use crate::system::locked;
use crate::writer::{TransactionStart, Writer};

/// The lock that excludes other writers.
pub(crate) enum HeldLock {
    Lease(Lease),
    /// `None` for a new file that no other process knows about yet.
    File {
        _lock: Option<FileLock>,
    },
}

/// A run's exclusive access to a log, with its own copy of the tables.
pub(crate) struct LogSession {
    pub(super) log: Arc<Log>,
    pub(crate) holder: Holder,
    pub(super) replica: Replica,
    junctions: JunctionCache,
    lock: HeldLock,
    /// The plaintext and the sealed form of an entry whose write has failed but may have arrived. A
    /// retry must send the same bytes to recognise them in the store, and encrypting again would
    /// give other bytes.
    unconfirmed: Option<(Vec<u8>, Vec<u8>)>,
    /// The hash of the last entry that this session has written, as the store has it.
    written: Option<blake3::Hash>,
    /// Whether the store has turned out to have lost the entry in `written`.
    pub(super) has_lost_entries: bool,
    /// A log that does not exist yet cannot be claimed. Until this session creates it, the lock is
    /// what keeps the last read current.
    read_under_lock: Option<ReusedRead>,
}

impl LogSession {
    /// Takes the lock and, if the state exists, claims the log. From then on, an earlier writer
    /// cannot append to it.
    ///
    /// A claim is an entry of this run at the log's next number, which makes the earlier writer's
    /// next write conflict. The log is read again after the lock has been taken, and saved results
    /// are recorded only after the claim.
    pub(crate) fn lock(log: &Arc<Log>, command: &str) -> Result<Self, StateError> {
        // An unreadable state is rejected before anything is written, even a lease. Any earlier
        // read will do for that.
        let reused = log.reuse_last_read();
        log.current(&mut locked(&log.known))?;

        let (lock, holder, lapsed) = match &log.locking {
            Locking::Lease(leases) => {
                let holder = Holder::new(command, &log.context.environment)?;
                let (lease, lapsed) = leases.take(&holder, || log.read_again())?;
                (HeldLock::Lease(lease), holder, lapsed)
            }
            Locking::File(file) => {
                let lock = FileLock::take(&file.path, command, &log.context.environment)?;
                let holder = lock.holder.clone();
                (HeldLock::File { _lock: Some(lock) }, holder, None)
            }
        };

        let mut session = Self::new(log, holder, lock)?;
        if session.replica.is_empty() {
            session.read_under_lock = Some(reused);
        } else {
            session.claim()?;
            session.recover()?;
        }
        if let Some(from) = lapsed {
            log.context.operator.notice(Notice::TookOver {
                from,
                open: log.view()?.intents()?,
            });
        }
        Ok(session)
    }

    pub(crate) fn new(log: &Arc<Log>, holder: Holder, lock: HeldLock) -> Result<Self, StateError> {
        let replica = log.current(&mut locked(&log.known))?.clone();
        Ok(Self {
            log: log.clone(),
            holder,
            replica,
            junctions: JunctionCache::default(),
            lock,
            unconfirmed: None,
            written: None,
            has_lost_entries: false,
            read_under_lock: None,
        })
    }

    /// Claims the log by appending an entry. That entry also closes the intents for which a killed
    /// run on this machine never called a provider.
    ///
    /// An intent is the note that a provider is about to be called, and a run's call notes say for
    /// which intents that happened. The notes are removed only once the entry is stored, because
    /// without them every intent counts as called.
    fn claim(&mut self) -> Result<(), StateError> {
        let view = self
            .replica
            .view(&self.log, crate::view::ViewSource::Whole)?;
        let mut changes = Vec::new();
        let mut used_notes = Vec::new();
        let mut intents = view.intents()?;
        intents.sort_by_key(|intent| intent.transaction);
        for of_run in intents.chunk_by(|one, other| one.transaction == other.transaction) {
            let Some(origin) = of_run
                .first()
                .map_or(Ok(None), |intent| view.origin(intent.transaction))?
            else {
                continue;
            };
            let notes = self.log.notes(&origin.run);
            if let Some(call_notes) = CallNotes::of_ended_run(&notes) {
                changes.extend(uncalled(of_run, &call_notes));
                used_notes.push(notes);
            }
        }

        self.append(Commit {
            changes,
            ..Commit::default()
        })?;
        used_notes.iter().for_each(|notes| calls::remove(notes));
        Ok(())
    }

    /// Records the results that earlier runs have saved locally.
    fn recover(&mut self) -> Result<(), StateError> {
        let log = self.log.clone();
        let view = log.view()?;
        let files = UnrecordedFile::all(&log.context, log.id(), &view)?;
        unrecorded::recover(&files, &view, |commit, record| {
            self.append(Commit {
                record: Some((record, self.holder.origin.clone())),
                ..commit
            })
        })
    }

    /// Marks a log without transactions as the destination of a move or restore.
    pub(crate) fn reserve(&mut self, arrival: Arrival) -> Result<(), StateError> {
        self.replica.manifest.awaited = Some(arrival);
        if self.replica.manifest.version.is_none() {
            self.create_manifest()
        } else {
            self.update_manifest(|_| {})
        }
    }

    fn create_manifest(&mut self) -> Result<(), StateError> {
        let keyring = self.log.context.keys.keyring(&self.replica.seals)?;
        self.update_manifest(|manifest| manifest.keyring = keyring)
    }

    /// Replaces the state with an image.
    pub(crate) fn replace(&mut self, image: TableImage) -> Result<(), StateError> {
        self.append(Commit {
            image: Some(image),
            ..Commit::default()
        })?;
        self.checkpoint(true)?.wait()
    }

    /// Appends a commit. It is applied locally first, so the log never gets an entry that readers
    /// would fail on.
    ///
    /// The local transaction is committed only after the store has accepted the entry, so a failure
    /// leaves the tables and the tip as they were. The same commit can then be appended again, and
    /// is sent with the same bytes.
    pub(super) fn append(&mut self, commit: Commit) -> Result<(), StateError> {
        if self.replica.manifest.version.is_none() {
            self.create_manifest()?;
        }

        let log = self.log.clone();
        let entry = self.replica.tip.entry(&self.holder.origin.run, &commit);
        let transaction = log.catch_panics(|| {
            let transaction = self.replica.database.begin_write()?;
            commit
                .apply(&transaction, &mut self.junctions)
                .map(|()| transaction)
        })?;
        let name = entry_name(self.replica.tip.after(&entry).number);
        let sealed = match self.unconfirmed.take() {
            Some((earlier, sealed)) if earlier == entry => sealed,
            _ => self.replica.seal(&name, entry.clone())?,
        };

        if let Err(error) = self.store_entry(&entry, &sealed) {
            self.has_lost_entries =
                error.kind == StateErrorKind::Locked && !self.has_last_entry().unwrap_or(false);
            // The cache has junctions whose rows are now rolled back.
            self.junctions = JunctionCache::default();
            self.unconfirmed = Some((entry, sealed));
            return Err(error);
        }

        let mut known = locked(&log.known);
        log.catch_panics(|| Ok(transaction.commit()?))?;
        self.replica.advance(&entry);
        self.written = Some(blake3::hash(&sealed));
        known.replica = Some(self.replica.clone());
        known.claimed_by = Some(self.holder.origin.run.clone());
        Ok(())
    }

    /// Seals an object, and writes it to the store and the cache.
    pub(super) fn store(
        &self,
        name: &str,
        plain: Vec<u8>,
        expected: Option<Version>,
    ) -> Result<(), StateError> {
        let sealed = self.replica.seal(name, plain)?;
        self.put(name, sealed.clone(), expected)?;
        self.replica.cache.put(name, &sealed);
        Ok(())
    }

    /// Writes the next entry, and verifies that readers will find it. Its number may be free only
    /// because objects were deleted, and the state may have been restored or recreated since then.
    ///
    /// While the lease holds, it is enough that what this session last saw is still there, and that
    /// is read during the write. Unlike the manifest, the previous entry also reveals a store that
    /// has lost only the latest writes.
    ///
    /// Otherwise the manifest decides, as it is after the write. An entry that another run has
    /// already continued from is accepted, because it has become part of the log. A log in a file
    /// has no lease, and needs none of these checks.
    fn store_entry(&self, entry: &[u8], sealed: &[u8]) -> Result<(), StateError> {
        let log = &self.log;
        let tip = self.replica.tip.after(entry);
        let name = entry_name(tip.number);
        let Some(lease) = self.validity() else {
            return self.put(&name, sealed.to_vec(), None).map(drop);
        };

        let last_seen = match self.written {
            Some(_) => entry_name(self.replica.tip.number),
            None => MANIFEST.to_owned(),
        };
        let (outcome, found) = log.client.put_and_get(&name, sealed.to_vec(), last_seen)?;
        let version = self.require_written(&name, outcome)?;
        let is_unchanged = found.is_some_and(|found| match self.written {
            Some(written) => blake3::hash(&found.bytes) == written,
            None => Some(found.version) == self.replica.manifest.version,
        });

        if !(is_unchanged && lease.is_current())
            && let is_continued = self.has_last_entry()?
            && !(is_continued && self.written.is_some() && lease.is_current())
        {
            let now = Manifest::read(log)?;
            if now.id != self.replica.manifest.id {
                // The other log would treat this entry as corruption.
                log.client.delete(name)?;
                return Err(self.replaced());
            } else if now.first != self.replica.manifest.first {
                // The log was pruned. Numbers before its first entry must have a tombstone.
                if tip.number < now.first {
                    log.client.put(&name, TOMBSTONE.to_vec(), Some(version))?;
                }
                return Err(self.replaced());
            } else if now.entries >= tip.number && !self.is_followed(tip) {
                return Err(self.taken_over(&name));
            } else if !is_continued && !self.is_followed(tip) {
                // Readers would stop at the gap before this entry.
                log.client.delete(name)?;
                return Err(went_back(log.name()));
            }
        }

        self.replica.cache.put(&name, sealed);
        Ok(())
    }

    /// Whether the store has an entry that continues the log from `tip`. A failed read counts as
    /// no.
    fn is_followed(&self, tip: LogTip) -> bool {
        let name = entry_name(tip.number + 1);
        let Ok(mut fetched) = self.replica.fetch(&self.log, &[name], |_| false) else {
            return false;
        };
        fetched
            .pop()
            .flatten()
            .is_some_and(|next| tip.is_followed_by(&next))
    }

    /// Whether the last entry that this session has written, if any, is still in the store.
    fn has_last_entry(&self) -> Result<bool, StateError> {
        let Some(written) = self.written else {
            return Ok(true);
        };
        let found = self.log.client.get(&entry_name(self.replica.tip.number))?;
        Ok(found.is_some_and(|found| blake3::hash(&found.bytes) == written))
    }

    fn put(
        &self,
        name: &str,
        bytes: Vec<u8>,
        expected: Option<Version>,
    ) -> Result<Version, StateError> {
        self.require_written(name, self.log.client.put(name, bytes, expected)?)
    }

    fn require_written(&self, name: &str, outcome: PutOutcome) -> Result<Version, StateError> {
        match outcome {
            PutOutcome::Written(version) => Ok(version),
            PutOutcome::Conflict(_) => Err(self.taken_over(name)),
        }
    }

    pub(super) fn taken_over(&self, name: &str) -> StateError {
        let message = format!(
            "another run has taken over the state {}: it wrote {name} first, so this run stops",
            self.log.client.state
        );
        state_error(
            StateErrorKind::Locked,
            message,
            message!(
                "Use {} and {} to see who it is. Then run this command again.",
                Subcommand::StateLock,
                Subcommand::StateLog
            ),
        )
    }

    fn replaced(&self) -> StateError {
        let message = format!(
            "the state {} was pruned, restored or deleted while this run held it, so this run \
             stops",
            self.log.client.state
        );
        state_error(
            StateErrorKind::Locked,
            message,
            message!(
                "Use {} to see what it contains now. Then run this command again.",
                Subcommand::StateLog
            ),
        )
    }

    /// Stores the manifest with the current length of the log and with `change` applied. Fails if
    /// another run has written the manifest since it was read.
    pub(super) fn update_manifest(
        &mut self,
        change: impl FnOnce(&mut Manifest),
    ) -> Result<(), StateError> {
        self.read_under_lock = None;
        let mut manifest = self.replica.manifest.clone();
        manifest.entries = self.replica.tip.number;
        change(&mut manifest);
        manifest.version = Some(self.put(MANIFEST, manifest.bytes(), manifest.version.clone())?);
        self.replica.cache = Cache::open(&self.log, &manifest);
        self.log.note_length(&manifest);
        self.replica.manifest = manifest;
        Ok(())
    }

    pub(super) fn image(&self) -> Result<TableImage, StateError> {
        self.log.catch_panics(|| {
            TableImage::of(&self.replica.database.begin_read()?, ImageExtent::Current)
        })
    }

    fn next_transaction(&self) -> Result<u64, StateError> {
        Ok(self
            .log
            .view()?
            .last_transaction()?
            .map_or(1, |last| last.id.saturating_add(1)))
    }

    pub(super) fn validity(&self) -> Option<LeaseValidity> {
        if let HeldLock::Lease(lease) = &self.lock {
            Some(lease.validity.clone())
        } else {
            None
        }
    }
}

/// The changes that close those `intents` for which no provider was called.
pub(super) fn uncalled(intents: &[Intent], call_notes: &CallNotes) -> impl Iterator<Item = Change> {
    intents
        .iter()
        .filter(|intent| !call_notes.may_be_called(intent))
        .map(|intent| Change::Close(intent.address.clone(), intent.deposed.clone()))
}

impl Drop for LogSession {
    fn drop(&mut self) {
        let mut known = locked(&self.log.known);
        if known.claimed_by.take().is_some() {
            known.replica = Some(self.replica.clone());
        }
        if let Locking::File(file) = &self.log.locking {
            file.close();
        }
    }
}

impl StateLock for LogSession {
    fn rename(&mut self, command: &str) {
        command.clone_into(&mut self.holder.command);
    }

    fn write(mut self: Box<Self>) -> Result<Box<dyn StateWriter>, StateError> {
        if self.replica.is_empty() {
            // The first entry holds the fingerprint key.
            self.append(Commit {
                image: Some(self.image()?),
                ..Commit::default()
            })?;
        }

        let transaction = self.next_transaction()?;
        let notes = self.log.notes(&self.holder.origin.run);
        let calls = std::fs::create_dir_all(self.log.local_directory())
            .and_then(|()| CallRecorder::begin(&notes, transaction));
        let calls =
            calls.map_err(|error| system_error("keep notes for", self.log.name(), &error))?;

        let start = TransactionStart {
            transaction,
            holder: self.holder.clone(),
            calls,
            lease: self.validity(),
            name: self.log.name().to_owned(),
        };
        Ok(Box::new(Writer::start(
            Box::new(LogSink::new(*self)?),
            start,
        )?))
    }
}
