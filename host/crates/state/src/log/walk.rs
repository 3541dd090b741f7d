//! Reads a range of entries from the cheapest source that has them: the cache, a segment, or the
//! individual objects.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use pravo_model::state::StateError;

use super::Log;
use super::entry::{ENTRIES, entry_name, entry_number};
use super::replica::{Replica, WINDOW};
use super::segments::Segment;

/// The entries of a range with their numbers, in order. Missing ones are skipped.
pub(super) struct EntryWalk<'a> {
    log: &'a Log,
    replica: &'a Replica,
    next: u64,
    last: u64,
    /// The entry that must come from the store, or from a segment that the store lists. Its hash
    /// chain authenticates the cached entries.
    uncached: Option<u64>,
    /// The segments that have not been tried yet.
    segments: Vec<&'a Segment>,
    /// The entries that exist. They are listed only after a miss, in order to skip a long gap with
    /// few requests.
    listed: Option<BTreeSet<u64>>,
    ready: std::vec::IntoIter<(u64, Vec<u8>)>,
}

impl<'a> EntryWalk<'a> {
    pub(super) fn new(log: &'a Log, replica: &'a Replica, range: RangeInclusive<u64>) -> Self {
        let (next, last) = range.into_inner();
        let segments = replica.manifest.segments.iter().collect();
        Self {
            log,
            replica,
            next,
            last,
            uncached: Some(last),
            segments,
            listed: None,
            ready: Vec::new().into_iter(),
        }
    }

    /// Allows the last entry to come from the cache. The caller must know its hash and check it.
    pub(super) fn with_known_end(self) -> Self {
        Self {
            uncached: None,
            ..self
        }
    }

    /// Reads the next entries from one source, and advances `next`. The result may be empty.
    ///
    /// If a segment is unusable, `next` stays, but the segment is not tried again, so the following
    /// call fetches the entries one by one. A partial log asks the store before the cache.
    fn read_some(&mut self) -> Result<Vec<(u64, Vec<u8>)>, StateError> {
        let log = self.log;
        let replica = self.replica;
        let first = self.next;

        let may_use_cache = Some(first) != self.uncached && !log.is_partial;
        if may_use_cache && let Some(entry) = replica.cached(log, &entry_name(first)) {
            self.next += 1;
            return Ok(vec![(first, entry)]);
        }

        self.segments.retain(|segment| segment.last >= first);
        if let Some(index) = self
            .segments
            .iter()
            .position(|segment| segment.first <= first)
        {
            let entries = self.segments.remove(index).read(log, replica)?;
            let entries: Vec<_> = entries
                .into_iter()
                .filter(|(number, _)| (first..=self.last).contains(number))
                .collect();
            self.next = entries.last().map_or(first, |(number, _)| number + 1);
            return Ok(entries);
        }

        // Fetch individual entries, up to the start of the next segment.
        let end = self
            .segments
            .iter()
            .map(|segment| segment.first)
            .fold(self.last + 1, u64::min);
        let names: Vec<String> = (first..end).take(WINDOW).map(entry_name).collect();
        let uncached = self.uncached.map(entry_name);
        let fetched = if log.is_partial {
            replica.fetch_readable(log, &names)?
        } else {
            replica.fetch(log, &names, |name| Some(name) != uncached.as_deref())?
        };
        self.next += names.len() as u64;

        // A missing entry at the end of the window may start a long gap, so skip to its end.
        if self.next < end && fetched.last().is_some_and(Option::is_none) {
            self.next = self.next_existing()?.map_or(end, |number| number.min(end));
        }
        Ok((first..)
            .zip(fetched)
            .filter_map(|(number, entry)| Some((number, entry?)))
            .collect())
    }

    /// The number of the first entry in the store from `next` on.
    fn next_existing(&mut self) -> Result<Option<u64>, StateError> {
        if self.listed.is_none() {
            self.listed = Some(
                self.log
                    .client
                    .list(ENTRIES, entry_name(self.next - 1))?
                    .iter()
                    .filter_map(|name| entry_number(name))
                    .collect(),
            );
        }
        Ok(self
            .listed
            .as_ref()
            .and_then(|listed| listed.range(self.next..).next().copied()))
    }
}

impl Iterator for EntryWalk<'_> {
    type Item = Result<(u64, Vec<u8>), StateError>;

    fn next(&mut self) -> Option<Self::Item> {
        while self.ready.len() == 0 && self.next <= self.last {
            match self.read_some() {
                Ok(entries) => self.ready = entries.into_iter(),
                Err(error) => return Some(Err(error)),
            }
        }
        let (number, entry) = self.ready.next()?;
        Some(Ok((
            number,
            self.log.rescued_entry(number).unwrap_or(entry),
        )))
    }
}
