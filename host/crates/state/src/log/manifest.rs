//! The manifest, which describes how to read all other objects of a log.

use pravo_model::state::StateError;
use serde::{Deserialize, Serialize};

use super::Log;
use super::entry::{MAX_NUMBER, is_snapshot_name};
use super::segments::Segment;
use crate::crypto::{Keyring, Seal, Seals, random_id};
use crate::encode::json_bytes;
use crate::error::{StorageFailure, not_encrypted, printable};
use crate::remote::Version;
use crate::state::Arrival;

pub(super) const MANIFEST: &str = "manifest";
const FORMAT: u32 = 1;
/// The format of a log that does not start at entry 1, or is waiting for a move or restore. Other
/// logs keep format 1, so older releases can still use them.
const PRUNED_FORMAT: u32 = 2;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Manifest {
    format: u32,
    written_by: String,
    /// A random ID. Every seal is bound to it.
    pub(super) id: String,
    /// The log has at least this many entries.
    pub(super) entries: u64,
    /// The name of the newest snapshot.
    pub(super) snapshot: Option<String>,
    pub(super) keyring: Option<Keyring>,
    /// The number of the log's first entry.
    #[serde(default = "one")]
    pub(super) first: u64,
    /// All entries up to this number have been erased.
    #[serde(default)]
    pub(super) erased: u64,
    /// Whether a prune has started and has not yet removed everything.
    #[serde(default)]
    pub(super) is_pruning: bool,
    /// Sorted by their entries. Older releases drop this list.
    #[serde(default)]
    pub(super) segments: Vec<Segment>,
    /// The move or restore that has started to fill this log. It is ignored once there is a
    /// transaction.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) awaited: Option<Arrival>,
    /// The version in the store, or `None` until the manifest is stored.
    #[serde(skip)]
    pub(super) version: Option<Version>,
}

fn one() -> u64 {
    1
}

/// The fields that are present in every format.
#[derive(Deserialize)]
struct FormatStamp {
    format: u32,
    #[serde(default)]
    written_by: String,
}

impl Manifest {
    /// Returns the stored manifest, or a new one if there is none.
    pub(super) fn read(log: &Log) -> Result<Self, StateError> {
        let written_by = pravo_model::release_version!().to_owned();
        let Some(object) = log.client.get(MANIFEST)? else {
            return Ok(Self {
                format: FORMAT,
                written_by,
                id: random_id()?,
                entries: 0,
                snapshot: None,
                keyring: None,
                first: 1,
                erased: 0,
                is_pruning: false,
                segments: Vec::new(),
                awaited: None,
                version: None,
            });
        };

        // Check the format first, because a newer manifest may have other fields.
        let unreadable = |_| log.damaged("its manifest was not written by pravo, or is truncated");
        let stamp: FormatStamp = serde_json::from_slice(&object.bytes).map_err(unreadable)?;
        if stamp.format > PRUNED_FORMAT {
            return Err(StorageFailure::Newer {
                format: stamp.format,
                known: PRUNED_FORMAT,
                by: printable(&stamp.written_by),
            }
            .about(log.name()));
        }

        let manifest = Self {
            written_by,
            version: Some(object.version),
            ..serde_json::from_slice(&object.bytes).map_err(unreadable)?
        };
        if manifest.is_consistent() {
            Ok(manifest)
        } else {
            Err(log.damaged("its manifest is inconsistent"))
        }
    }

    /// Whether the numbers are in order and the names are those of snapshots. This must be checked,
    /// because the numbers are used in arithmetic, and the listed objects are eventually deleted.
    fn is_consistent(&self) -> bool {
        let is_in_log =
            |segment: &Segment| [self.first, segment.first, segment.last, self.entries].is_sorted();
        self.entries <= MAX_NUMBER
            && self.erased < self.first
            && self.first <= self.entries + 1
            && self.segments.iter().all(is_in_log)
            && self.objects().all(|name| is_snapshot_name(name))
    }

    pub(super) fn bytes(&self) -> Vec<u8> {
        let format = if self.first > 1 || self.is_pruning || self.awaited.is_some() {
            PRUNED_FORMAT
        } else {
            FORMAT
        };
        json_bytes(&Self {
            format,
            ..self.clone()
        })
    }

    /// The names of the snapshot and the segments.
    pub(super) fn objects(&self) -> impl Iterator<Item = &String> {
        self.snapshot
            .iter()
            .chain(self.segments.iter().map(|segment| &segment.name))
    }

    /// Returns the seals for the log's objects. If keys are configured, an unencrypted log is
    /// rejected, because anyone with access to the store could have put it there. OpenTofu's
    /// passphrases are an exception, because that program can turn its encryption on without pravo.
    pub(super) fn seals(&self, log: &Log) -> Result<Seals, StateError> {
        let keys = &log.context.keys;
        match &self.keyring {
            Some(keyring) => keys.unlock(keyring, &format!("the state {}", log.client.state)),
            None if keys.is_empty() || log.accepts_plain => Ok(Seal::Checksum.into()),
            None if self.version.is_none() => Ok(Seal::new_key()?.into()),
            None if keys.follows_opentofu() => Ok(Seal::Checksum.into()),
            None => Err(not_encrypted(&log.client.state)),
        }
    }
}
