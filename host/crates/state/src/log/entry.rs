//! Entries and snapshots as bytes, before they are packed and sealed.

use crate::codec::{DecodeError, Decoder, Encoder};
use crate::commit::Commit;
use crate::encode::{read_commit, write_commit};
use crate::image::TableImage;

pub(super) const ENTRIES: &str = "log";
pub(super) const SNAPSHOTS: &str = "snapshots";

/// The largest number whose name sorts after those of all smaller ones.
pub(super) const MAX_NUMBER: u64 = 999_999_999_999;

/// The name of an entry in the store. Names sort as their numbers do.
pub(super) fn entry_name(number: u64) -> String {
    format!("{ENTRIES}/{number:012}")
}

pub(super) fn entry_number(name: &str) -> Option<u64> {
    name.split_once('/')?
        .1
        .parse()
        .ok()
        .filter(|number| *number <= MAX_NUMBER && entry_name(*number) == name)
}

pub(super) fn snapshot_name(number: u64, id: &str) -> String {
    format!("{SNAPSHOTS}/{number:012}-{id}")
}

pub(super) fn is_snapshot_name(name: &str) -> bool {
    let parts = name
        .split_once('/')
        .and_then(|(_, file)| file.split_once('-'));
    parts.is_some_and(|(number, id)| {
        id.len() == 16
            && id.bytes().all(|byte| byte.is_ascii_hexdigit())
            && number
                .parse()
                .is_ok_and(|number| snapshot_name(number, id) == name)
    })
}

/// The last entry of a log. The hash covers the entry's plaintext, so it does not change when the
/// keys do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LogTip {
    pub(super) number: u64,
    hash: [u8; 32],
}

impl LogTip {
    /// The tip of an empty log whose first entry will have the number `number + 1`.
    pub(super) fn at(number: u64) -> Self {
        Self {
            number,
            hash: [0; 32],
        }
    }

    /// The tip that an entry claims to follow. This is needed if the earlier entries no longer
    /// exist.
    pub(super) fn before(number: u64, entry: &[u8]) -> Self {
        Self {
            number: number.saturating_sub(1),
            hash: entry.first_chunk().copied().unwrap_or_default(),
        }
    }

    pub(super) fn is_followed_by(self, entry: &[u8]) -> bool {
        entry.starts_with(&self.hash)
    }

    /// Encodes the next entry.
    pub(super) fn entry(self, run: &str, commit: &Commit) -> Vec<u8> {
        let mut encoder = Encoder::default();
        encoder.array(self.hash);
        encoder.text(run);
        write_commit(&mut encoder, commit);
        encoder.finish()
    }

    /// Decodes the next entry.
    pub(super) fn read_entry(self, entry: &[u8]) -> Result<Commit, DecodeError> {
        let mut decoder = Decoder::new(entry);
        if decoder.array()? != self.hash {
            return Err(DecodeError("it does not follow the entry before it"));
        }
        let _run = decoder.text()?;
        let commit = read_commit(&mut decoder)?;
        decoder.finish().map(|()| commit)
    }

    /// The tip once `entry` has been appended.
    pub(super) fn after(self, entry: &[u8]) -> Self {
        Self {
            number: self.number.saturating_add(1),
            hash: blake3::hash(entry).into(),
        }
    }

    /// Encodes a snapshot of the tables at this tip.
    pub(super) fn snapshot(self, image: &TableImage) -> Vec<u8> {
        let mut encoder = Encoder::default();
        encoder.number(self.number);
        encoder.array(self.hash);
        encoder.raw(&image.0);
        encoder.finish()
    }

    pub(super) fn read_snapshot(snapshot: &[u8]) -> Result<(Self, TableImage), DecodeError> {
        let mut decoder = Decoder::new(snapshot);
        Ok((
            Self {
                number: decoder.number()?,
                hash: decoder.array()?,
            },
            TableImage(decoder.rest().to_vec()),
        ))
    }
}
