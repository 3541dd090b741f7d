//! Restarts a log (log format 2) with an entry that contains all tables. Nothing before that entry
//! is read.
//!
//! Earlier entries are overwritten with a tombstone instead of being deleted. Their numbers stay
//! taken, so a writer that wakes up late is rejected.

use std::ops::Range;

use pravo_model::state::{StateError, Timestamp};

use super::entry::entry_name;
use super::replica::WINDOW;
use super::rescue::none_if_damaged;
use super::{LogSession, LogTip};
use crate::commit::Commit;
use crate::image::TableImage;
use crate::remote::PutOutcome;

pub(super) const TOMBSTONE: &[u8] = b"pravo pruned\n";

/// Leaves room for entries below the largest number that a name can hold.
const MAX_FIRST: u64 = 900_000_000_000;

impl LogSession {
    /// Replaces the state and all history in the log. Returns the entries that were left untouched
    /// because they do not have this log's seal.
    ///
    /// `is_pruning` is set first and cleared last, so that an interrupted run is noticed and can be
    /// repeated. The manifest must name the new first entry before any earlier entry is erased.
    pub(crate) fn rewrite(&mut self, image: TableImage) -> Result<Vec<String>, StateError> {
        self.update_manifest(|manifest| manifest.is_pruning = true)?;
        self.append(Commit {
            image: Some(image),
            ..Commit::default()
        })?;

        // Make the new entry the first one, and drop the earlier snapshots and segments.
        let first = self.replica.tip.number;
        let mut written = Vec::new();
        let earlier = self
            .orphans()?
            .into_iter()
            .chain(self.replica.manifest.objects().cloned())
            .collect();
        let snapshot = self.write_snapshot(&mut written)?;
        self.publish(written, earlier, |manifest| {
            manifest.first = first;
            manifest.snapshot = Some(snapshot);
            manifest.segments = Vec::new();
        })?
        .wait()?;

        // Readers no longer need the earlier entries, so they can be erased.
        let unknown = in_parallel(self.replica.manifest.erased + 1..first, |name| {
            self.erase(name)
        })?;
        self.update_manifest(|manifest| {
            manifest.erased = first - 1;
            manifest.is_pruning = false;
        })?;
        Ok(unknown)
    }

    /// Overwrites an entry of this log with a tombstone. Returns the name if the object was left
    /// untouched, because it is archived or does not have this log's seal.
    fn erase(&self, name: String) -> Result<Option<String>, StateError> {
        let Some(found) = none_if_damaged(self.log.client.get(&name))? else {
            return Ok(Some(name));
        };
        let Some(object) = found.filter(|object| object.bytes != TOMBSTONE) else {
            return Ok(None);
        };
        if self.replica.open(&self.log, &name, &object.bytes).is_err() {
            return Ok(Some(name));
        }
        match self
            .log
            .client
            .put(&name, TOMBSTONE.to_vec(), Some(object.version))?
        {
            PutOutcome::Written(_) | PutOutcome::Conflict(None) => Ok(None),
            PutOutcome::Conflict(Some(_)) => Err(self.taken_over(&name)),
        }
    }

    /// Gives a new log the ID of one that was lost or replaced, so that the saved results and
    /// caches of that log are found.
    pub(crate) fn adopt(&mut self, id: Option<String>) {
        if let Some(id) = id
            && self.replica.manifest.version.is_none()
        {
            self.replica.manifest.id = id;
        }
    }

    /// Starts a new log above every number that a lost log in the same place can have used, namely
    /// at the current time in hundredths of a second. This keeps late writers out of its way. They
    /// are rejected anyway when they read the manifest.
    pub(crate) fn skip_used_numbers(&mut self) {
        if self.replica.manifest.version.is_none() {
            let skipped = (Timestamp::now().0 / 10).clamp(1, MAX_FIRST);
            self.replica.manifest.first = skipped + 1;
            self.replica.manifest.erased = skipped;
            self.replica.tip = LogTip::at(skipped);
        }
    }
}

/// Processes several entries concurrently, and collects the results.
///
/// `work` gets the name of an entry, and results of `None` are left out. The entries are processed
/// in windows, and an error ends the work after its window.
pub(super) fn in_parallel<T: Send>(
    numbers: Range<u64>,
    work: impl Fn(String) -> Result<Option<T>, StateError> + Sync,
) -> Result<Vec<T>, StateError> {
    let work = &work;
    let mut results = Vec::new();
    for first in numbers.clone().step_by(WINDOW) {
        let window: Result<Vec<_>, _> = std::thread::scope(|scope| {
            let threads: Vec<_> = (first..numbers.end)
                .take(WINDOW)
                .map(|number| scope.spawn(move || work(entry_name(number))))
                .collect();
            threads
                .into_iter()
                .map(|thread| {
                    thread
                        .join()
                        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
                })
                .collect()
        });
        results.extend(window?.into_iter().flatten());
    }
    Ok(results)
}
