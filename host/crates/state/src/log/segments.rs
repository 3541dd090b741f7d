//! Segments: copies of consecutive entries in one object, so that a long history takes few requests
//! to read.
//!
//! A new segment absorbs the preceding ones unless they are several times as long, so the number of
//! segments is logarithmic in the length of the log. Segments are optional. They are named like
//! snapshots, so that a release that does not know about them deletes them, in particular when it
//! changes keys.

use pravo_model::state::StateError;
use serde::{Deserialize, Serialize};

use super::entry::{LogTip, snapshot_name};
use super::replica::Replica;
use super::walk::EntryWalk;
use super::{Locking, Log, LogSession};
use crate::codec::{Decoder, Encoder};
use crate::crypto::random_id;

/// A segment is written once this many entries are not part of any segment.
const MIN_ENTRIES: u64 = 5;
/// A segment is not absorbed if it is this many times as long as the next one.
const GROWTH: u64 = 4;
/// A segment is closed at this size.
const FULL_BYTES: usize = 64 << 20;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Segment {
    pub(super) name: String,
    pub(super) first: u64,
    pub(super) last: u64,
    /// The size before compression.
    bytes: usize,
}

impl Segment {
    /// Returns its entries with their numbers, or nothing if the segment is missing or unusable.
    pub(super) fn read(
        &self,
        log: &Log,
        replica: &Replica,
    ) -> Result<Vec<(u64, Vec<u8>)>, StateError> {
        let Some(bytes) = replica.fetch_one(log, &self.name)? else {
            return Ok(Vec::new());
        };
        let entries =
            Decoder::new(&bytes).list(|decoder| Ok((decoder.number()?, decoder.bytes()?.to_vec())));
        entries.map_err(|broken| log.damaged(format!("{}: {broken}", self.name)))
    }
}

impl LogSession {
    /// Writes any new segments that are needed, and returns all segments that the manifest should
    /// list.
    ///
    /// A segment is a copy of consecutive entries in one object. The name of each one that is
    /// stored is added to `written`, even if a later step fails, so that the caller can delete it.
    /// A log in a local file gets no new segments.
    pub(super) fn write_segments(
        &self,
        written: &mut Vec<String>,
    ) -> Result<Vec<Segment>, StateError> {
        let mut segments = self.replica.manifest.segments.clone();
        let tip = self.replica.tip.number;

        // An unusable segment is written again, together with all later ones.
        let unusable = segments
            .iter()
            .position(|segment| self.log.is_unusable(&segment.name));
        segments.truncate(unusable.unwrap_or(usize::MAX));
        let mut first = segments
            .last()
            .map_or(self.replica.manifest.first, |segment| segment.last + 1);
        if matches!(self.log.locking, Locking::File(_))
            || (unusable.is_none() && first + MIN_ENTRIES > tip + 1)
        {
            return Ok(segments);
        }

        // Absorb the preceding segments, unless they are full or much longer than the new one.
        while let Some(absorbed) = segments.pop_if(|older| {
            older.last + 1 == first
                && older.bytes < FULL_BYTES
                && first - older.first < GROWTH * (tip + 1 - first)
        }) {
            first = absorbed.first;
        }

        let mut entries = Vec::new();
        let mut bytes = 0;
        let mut previous_tip: Option<LogTip> = None;
        for entry in EntryWalk::new(&self.log, &self.replica, first..=tip).with_known_end() {
            let (number, entry) = entry?;

            // Entries may come from the cache, so check that their hashes form a chain up to the
            // tip.
            let before = previous_tip.filter(|previous| previous.number + 1 == number);
            let after = LogTip::before(number, &entry).after(&entry);
            if before.is_some_and(|before| !before.is_followed_by(&entry))
                || (number == tip && after != self.replica.tip)
            {
                self.replica.cache.clear();
                return Err(self.log.damaged(format!(
                    "entry {number} does not match the adjacent entries"
                )));
            }

            // A segment ends at a gap in the log, or when it is full.
            if before.is_none() || bytes >= FULL_BYTES {
                segments.extend(self.write_segment(
                    &std::mem::take(&mut entries),
                    std::mem::take(&mut bytes),
                    written,
                )?);
            }
            previous_tip = Some(after);
            bytes += entry.len();
            entries.push((number, entry));
        }
        segments.extend(self.write_segment(&entries, bytes, written)?);
        self.check_replaced(&segments).map(|()| segments)
    }

    /// Fails if the new `segments` lack an entry of an unusable segment. An archived segment can be
    /// restored, so it must stay if it has the only copy of an entry.
    ///
    /// The new segments do not overlap each other, so their overlaps with an old one add up to the
    /// number of its entries that they have. It has `last - first + 1` entries.
    fn check_replaced(&self, segments: &[Segment]) -> Result<(), StateError> {
        for old in &self.replica.manifest.segments {
            let overlap = |new: &Segment| {
                (new.last.min(old.last) + 1).saturating_sub(new.first.max(old.first))
            };
            if self.log.is_unusable(&old.name)
                && segments.iter().map(overlap).sum::<u64>() <= old.last - old.first
            {
                return Err(self
                    .log
                    .damaged(format!("only {} has some of its entries", old.name)));
            }
        }
        Ok(())
    }

    /// Stores consecutive entries as one segment, unless there are none.
    fn write_segment(
        &self,
        entries: &[(u64, Vec<u8>)],
        bytes: usize,
        written: &mut Vec<String>,
    ) -> Result<Option<Segment>, StateError> {
        let Some((&(first, _), &(last, _))) = entries.first().zip(entries.last()) else {
            return Ok(None);
        };
        let mut encoder = Encoder::default();
        encoder.list(entries, |encoder, (number, entry)| {
            encoder.number(*number);
            encoder.bytes(entry);
        });
        let name = snapshot_name(last, &random_id()?);
        self.store(&name, encoder.finish(), None)?;
        written.push(name.clone());
        Ok(Some(Segment {
            name,
            first,
            last,
            bytes,
        }))
    }
}
