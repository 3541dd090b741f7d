//! What a run writes in addition to its entries: the length of the log, a snapshot and segments.
//! The objects that these replace are deleted.

use pravo_model::state::{StateError, StateErrorKind};

use super::LogSession;
use super::entry::{SNAPSHOTS, is_snapshot_name, snapshot_name};
use super::manifest::Manifest;
use super::rescue::none_if_damaged;
use crate::crypto::random_id;
use crate::remote::{PendingRequest, StoredObject};

impl LogSession {
    /// Records the length of the log in the manifest, so that missing entries at the end are
    /// detected. Optionally writes a new snapshot.
    ///
    /// A snapshot holds the current tables, and a segment repeats a run of entries. Both are stored
    /// before the manifest names them, and the objects that they replace are deleted only after
    /// that, so a kill leaves at most unlisted objects. This also clears the mark of an unfinished
    /// move or restore. The result is the deletion, which does not need the lock.
    pub(super) fn checkpoint(
        &mut self,
        with_snapshot: bool,
    ) -> Result<PendingRequest<()>, StateError> {
        let mut written = Vec::new();
        let mut obsolete = if with_snapshot {
            self.orphans()?
        } else {
            Vec::new()
        };
        obsolete.extend(self.replica.manifest.objects().cloned());

        let segments = self.write_segments(&mut written).unwrap_or_else(|error| {
            // A damaged old entry must not keep snapshots from being written.
            tracing::warn!(%error, "no segment was written");
            self.replica.manifest.segments.clone()
        });
        let snapshot = if with_snapshot {
            Some(self.write_snapshot(&mut written)?)
        } else {
            self.replica.manifest.snapshot.clone()
        };

        self.publish(written, obsolete, |manifest| {
            manifest.snapshot = snapshot;
            manifest.segments = segments;
            manifest.awaited = None;
        })
    }

    /// Stores a snapshot of the current tables. Returns its name, which is also added to `written`.
    pub(super) fn write_snapshot(
        &mut self,
        written: &mut Vec<String>,
    ) -> Result<String, StateError> {
        let name = snapshot_name(self.replica.tip.number, &random_id()?);
        let snapshot = self.replica.tip.snapshot(&self.image()?);
        self.replica.snapshot_cost = snapshot.len();
        self.replica.entries_cost = 0;
        self.store(&name, snapshot, None)?;
        written.push(name.clone());
        Ok(name)
    }

    /// Updates the manifest, and then starts to delete the objects in `written` and `earlier` that
    /// it does not list.
    ///
    /// `written` are the objects that this run has just stored, and `earlier` those that they may
    /// replace. If another run has taken over, only the unlisted ones in `written` are deleted.
    /// After any other failure, nothing is.
    pub(super) fn publish(
        &mut self,
        written: Vec<String>,
        earlier: Vec<String>,
        change: impl FnOnce(&mut Manifest),
    ) -> Result<PendingRequest<()>, StateError> {
        if let Err(error) = self.update_manifest(change) {
            // Another run has taken over, and may have purged or encrypted the data in these
            // objects. After any other error, the manifest may list them.
            if error.kind == StateErrorKind::Locked {
                let current = Manifest::read(&self.log)?;
                self.delete_unlisted(written, &current).wait()?;
            }
            return Err(error);
        }
        self.replica.cache.trim(&self.replica.manifest);
        Ok(self.delete_unlisted([written, earlier].concat(), &self.replica.manifest))
    }

    fn delete_unlisted(&self, mut names: Vec<String>, manifest: &Manifest) -> PendingRequest<()> {
        names.retain(|name| !manifest.objects().any(|named| named == name));
        self.log.client.start_delete(names)
    }

    /// The snapshots and segments that interrupted runs left behind. Other programs may use the
    /// same folder, so an object counts only if it is named like a snapshot and has this log's
    /// seal.
    pub(super) fn orphans(&self) -> Result<Vec<String>, StateError> {
        let names = self.log.client.list(SNAPSHOTS, format!("{SNAPSHOTS}/0"))?;
        let mut own = Vec::new();
        for name in names.into_iter().filter(|name| is_snapshot_name(name)) {
            let is_sealed =
                |object: StoredObject| self.replica.open(&self.log, &name, &object.bytes).is_ok();
            if !self.replica.manifest.objects().any(|named| *named == name)
                && none_if_damaged(self.log.client.get(&name))?
                    .flatten()
                    .is_some_and(is_sealed)
            {
                own.push(name);
            }
        }
        Ok(own)
    }
}
