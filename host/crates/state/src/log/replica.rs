//! The in-memory tables of a log, built from the newest snapshot and the entries after it.

use std::sync::Arc;

use pravo_model::state::{StateError, StateErrorKind};
use redb::Database;

use super::Log;
use super::cache::Cache;
use super::entry::{LogTip, entry_name};
use super::listing::EntryListing;
use super::manifest::Manifest;
use super::rescue::offer_rescue;
use super::walk::EntryWalk;
use crate::commit::Commit;
use crate::crypto::Seals;
use crate::junctions::JunctionCache;
use crate::open::{self, ReadHandle};
use crate::pack::{packed, unpacked};
use crate::view::{View, ViewSource};

/// How many entries are fetched at once.
pub(super) const WINDOW: usize = 16;
/// The cost of a request, expressed as the number of bytes that could be read in the same time.
const REQUEST_COST: usize = 32 << 10;

#[derive(Clone)]
pub(super) struct Replica {
    pub(super) database: Arc<Database>,
    pub(super) tip: LogTip,
    /// The number of the last entry that the log should have had when it was read.
    pub(super) expected: u64,
    pub(super) manifest: Manifest,
    pub(super) seals: Seals,
    pub(super) cache: Cache,
    /// The cost of reading the snapshot, and of reading the entries after it.
    pub(super) snapshot_cost: usize,
    pub(super) entries_cost: usize,
}

impl Replica {
    /// Reads the log, continuing from an earlier replica if that is still valid.
    ///
    /// A replica holds the tables of a log in memory. The earlier one is valid unless the log was
    /// recreated, rekeyed or pruned, and then only the entries after its tip are read.
    pub(super) fn load(log: &Log, earlier: Option<Self>) -> Result<Self, StateError> {
        let expected_length = match &earlier {
            Some(earlier) => Some(earlier.tip.number),
            None => log.hinted_length(),
        };
        let early_listing = expected_length.map(|length| EntryListing::start(log, length));
        let manifest = Manifest::read(log)?;
        let is_same_log = |Self { manifest: old, .. }: &Self| {
            old.id == manifest.id && old.keyring == manifest.keyring && old.first == manifest.first
        };
        let mut replica = match earlier.filter(is_same_log) {
            Some(earlier) => Self {
                manifest,
                ..earlier
            },
            None => Self::of(log, manifest)?,
        };

        let known_length = replica.known_length();
        let listing = match early_listing {
            Some(listing) => listing.reaching_back_to(log, known_length),
            None => EntryListing::start(log, known_length),
        };
        if replica.is_empty() {
            replica.read_snapshot(log)?;
        }
        replica.read_entries(log, listing)?;
        log.note_length(&replica.manifest);
        Ok(replica)
    }

    /// The log before its first entry.
    pub(super) fn empty(log: &Log) -> Result<Self, StateError> {
        Self::of(log, Manifest::read(log)?)
    }

    fn of(log: &Log, manifest: Manifest) -> Result<Self, StateError> {
        // A cache from before the state was encrypted is removed even if no key is available.
        let cache = Cache::open(log, &manifest);
        let seals = manifest.seals(log)?;
        let database = Arc::new(log.catch_panics(|| open::in_memory(log.new_key.get()))?);
        Ok(Self {
            database,
            tip: LogTip::at(manifest.first - 1),
            expected: 0,
            manifest,
            seals,
            cache,
            snapshot_cost: 0,
            entries_cost: 0,
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.tip.number < self.manifest.first
    }

    /// Passes `read` on, and clears the cache if the log seems damaged, because the cache may be
    /// the cause.
    pub(super) fn or_clear_cache<T>(&self, read: Result<T, StateError>) -> Result<T, StateError> {
        if read
            .as_ref()
            .is_err_and(|error| error.kind == StateErrorKind::Damaged)
        {
            self.cache.clear();
        }
        read
    }

    /// Loads the newest snapshot. A missing or unusable snapshot is harmless, because the entries
    /// contain the same data.
    fn read_snapshot(&mut self, log: &Log) -> Result<(), StateError> {
        let Some(name) = self.manifest.snapshot.clone() else {
            return Ok(());
        };
        let Some(bytes) = self.fetch_one(log, &name)? else {
            return Ok(());
        };
        let (tip, image) = LogTip::read_snapshot(&bytes)
            .map_err(|broken| log.damaged(format!("{name:?}: {broken}")))?;
        log.catch_panics(|| {
            open::transact(&self.database, |transaction| image.restore(transaction))
        })?;
        self.tip = tip;
        self.snapshot_cost = bytes.len();
        Ok(())
    }

    /// The number of the last entry that the log should have.
    pub(super) fn last_number(&self, log: &Log) -> Result<u64, StateError> {
        EntryListing::start(log, self.known_length()).last_number(&self.manifest)
    }

    /// How many entries the log is known to have without a listing.
    fn known_length(&self) -> u64 {
        self.tip.number.max(self.manifest.entries)
    }

    /// Applies the entries after the tip. If the store has lost an entry, the cache is kept,
    /// because it may have the only copy.
    ///
    /// All entries are applied in one transaction, but the tip moves with each, so the replica must
    /// be dropped after an error. A missing entry is an error, except in a partial log, which ends
    /// there or continues from the cache.
    fn read_entries(&mut self, log: &Log, listing: EntryListing) -> Result<(), StateError> {
        // The end of a partial log may not be the store's, so it is read only once.
        if log.is_partial && self.expected > 0 {
            return Ok(());
        }
        let last = listing.last_number(&self.manifest)?;
        self.expected = last;
        if last > 0 && self.manifest.version.is_none() {
            return Err(log.damaged("it has entries, but its manifest is missing"));
        }

        let transaction = log.catch_panics(|| Ok(self.database.begin_write()?))?;
        let mut junctions = JunctionCache::default();
        let before = self.clone();
        for entry in EntryWalk::new(log, &before, self.tip.number + 1..=last) {
            let (number, entry) = entry.map_err(offer_rescue)?;
            if number != self.tip.number + 1 {
                break;
            }
            if self.is_empty() {
                self.tip = LogTip::before(number, &entry);
            }
            let commit = match self.commit_after(log, self.tip, &entry) {
                Err(_) if log.is_partial => break,
                commit => self.or_clear_cache(commit).map_err(offer_rescue)?,
            };
            log.catch_panics(|| commit.apply(&transaction, &mut junctions))?;
            self.advance(&entry);
        }

        if log.is_partial {
            for commit in self.continue_from_cache(log)? {
                log.catch_panics(|| commit.apply(&transaction, &mut junctions))?;
            }
        }

        if self.tip.number < last && !log.is_partial {
            let missing = entry_name(self.tip.number + 1);
            return Err(offer_rescue(log.damaged(format!("{missing} is missing"))));
        }
        log.catch_panics(|| Ok(transaction.commit()?))
    }

    /// Decodes the entry that follows `tip`.
    ///
    /// The first entry of a log must have an image of all tables, because there is nothing before
    /// it to apply changes to.
    pub(super) fn commit_after(
        &self,
        log: &Log,
        tip: LogTip,
        entry: &[u8],
    ) -> Result<Commit, StateError> {
        let damaged =
            |reason: &str| log.damaged(format!("{}: {reason}", entry_name(tip.number + 1)));
        let commit = tip.read_entry(entry).map_err(|broken| damaged(broken.0))?;
        if tip.number < self.manifest.first && commit.image.is_none() {
            Err(damaged("a log cannot begin with it"))
        } else {
            Ok(commit)
        }
    }

    /// The plaintext of an object, if the cache has an intact copy.
    pub(super) fn cached(&self, log: &Log, name: &str) -> Option<Vec<u8>> {
        self.open(log, name, &self.cache.get(name)?).ok()
    }

    /// Returns the plaintext of a snapshot or segment, unless it is missing or unusable.
    pub(super) fn fetch_one(&self, log: &Log, name: &str) -> Result<Option<Vec<u8>>, StateError> {
        if let Some(bytes) = self.cached(log, name) {
            return Ok(Some(bytes));
        }
        self.cache.trim(&self.manifest);
        let fetched = self.fetch(log, &[name.to_owned()], |_| false);
        log.none_if_unusable(name, fetched.map(|mut found| found.pop().flatten()))
    }

    /// Returns the plaintext of several objects, with `None` for those that are missing. An object
    /// comes from the cache only if `may_be_cached` allows that.
    pub(super) fn fetch(
        &self,
        log: &Log,
        names: &[String],
        may_be_cached: impl Fn(&str) -> bool,
    ) -> Result<Vec<Option<Vec<u8>>>, StateError> {
        let cached = |name: &String| {
            if may_be_cached(name) {
                self.cached(log, name)
            } else {
                None
            }
        };
        let mut found: Vec<_> = names.iter().map(cached).collect();

        let misses: Vec<_> = names
            .iter()
            .zip(&mut found)
            .filter(|(_, plain)| plain.is_none())
            .collect();
        let objects = log
            .client
            .get_all(misses.iter().map(|(name, _)| (*name).clone()).collect())?;
        for ((name, plain), object) in misses.into_iter().zip(objects) {
            let Some(object) = object else { continue };
            *plain = Some(self.open(log, name, &object.bytes)?);
            self.cache.put(name, &object.bytes);
        }
        Ok(found)
    }

    /// Moves the tip past an entry that has been applied.
    pub(super) fn advance(&mut self, entry: &[u8]) {
        self.tip = self.tip.after(entry);
        self.entries_cost += REQUEST_COST + entry.len();
    }

    /// Whether a new snapshot is cheaper to read than the entries since the last one, or the last
    /// one is unusable. By this rule, snapshots at most double the cost of changes.
    pub(super) fn needs_snapshot(&self, log: &Log) -> bool {
        self.entries_cost > self.snapshot_cost.max(WINDOW * REQUEST_COST)
            || self
                .manifest
                .snapshot
                .as_ref()
                .is_some_and(|name| log.is_unusable(name))
    }

    pub(super) fn seal(&self, name: &str, plain: Vec<u8>) -> Result<Vec<u8>, StateError> {
        self.seals.current.seal(&self.context(name), &packed(plain))
    }

    pub(super) fn open(&self, log: &Log, name: &str, sealed: &[u8]) -> Result<Vec<u8>, StateError> {
        let plain = self
            .seals
            .open(&self.context(name), sealed)
            .and_then(|bytes| Some(unpacked(&bytes).ok()?.into_owned()));
        plain.ok_or_else(|| {
            log.damaged(format!("{} was modified or truncated", name.escape_debug()))
        })
    }

    fn context(&self, name: &str) -> String {
        format!("{}/{name}", self.manifest.id)
    }

    pub(super) fn view(&self, log: &Log, source: ViewSource) -> Result<View, StateError> {
        View::new(
            ReadHandle::Memory(self.database.clone()),
            log.name(),
            source,
        )
    }
}
