//! The state of the `s3` backend, which must match its digest in DynamoDB.
//!
//! The two cannot be written together, so pravo notes in a state's metadata which digest it
//! replaces. If the table still has that digest, the state is neither stale nor lost: its writer
//! has just not written the new digest yet.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use md5::{Digest as _, Md5};
use object_store::{Attribute, PutMode};

use super::services::LockTable;
use super::update::json_upload;
use super::{S3, StateObjects};
use crate::remote::backend::find;
use crate::remote::uploads::expecting;
use crate::remote::{StoreFault, Version};
use crate::system::locked;

/// The name of the metadata that has the replaced digest.
const REPLACES: &str = "pravo-replaces";
/// How long a reader waits for a run of Terraform to write the digest, and how often it looks.
const PATIENCE: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_secs(2);

/// The state as it was last read or written. A missing state is empty, and has no version.
pub(super) struct SeenState {
    hash: blake3::Hash,
    version: Option<Version>,
}

#[derive(Default)]
struct Download {
    bytes: Vec<u8>,
    /// `None` if there is no state.
    version: Option<Version>,
    replaces: Option<String>,
}

impl Download {
    async fn of(stored: &StateObjects) -> Result<Self, StoreFault> {
        let Some(found) = find(&stored.bucket, &stored.state).await? else {
            return Ok(Self::default());
        };
        let replaces = found.attributes.get(&Attribute::Metadata(REPLACES.into()));
        Ok(Self {
            replaces: replaces.map(|digest| digest.as_ref().to_owned()),
            version: Some(Version {
                e_tag: found.meta.e_tag.clone(),
                version: found.meta.version.clone(),
            }),
            bytes: found.bytes().await?.into(),
        })
    }
}

impl S3 {
    /// Downloads the state, or returns `None` if there is none. Terraform writes the digest in
    /// DynamoDB after the state, so a mismatch is retried for a while before it is an error. The
    /// version is remembered for the next write.
    pub(super) async fn read_state(&self) -> Result<Option<Vec<u8>>, StoreFault> {
        let stored = self.stored().await?;
        let begun = Instant::now();
        loop {
            let found = Download::of(stored).await?;
            if let Some(table) = &self.lock_table
                && !self.settle_digest(table, &found).await?
            {
                if begun.elapsed() >= PATIENCE {
                    return Err(mismatch(table, &found.bytes));
                }
                tokio::time::sleep(PAUSE).await;
                continue;
            }
            self.remember(&found.bytes, found.version.clone());
            return Ok(found.version.map(|_| found.bytes));
        }
    }

    /// Returns whether the state matches its digest, or replaces the state that does. Under the
    /// lock, this also completes an interrupted write.
    async fn settle_digest(&self, table: &LockTable, found: &Download) -> Result<bool, StoreFault> {
        let bucket = &self.objects.bucket;
        let has_lock = self.has_lock.load(Ordering::Relaxed);
        let expected = match table.digest(bucket).await {
            Ok(Some(expected)) => expected,
            Err(fault) if has_lock => return Err(fault),
            // As in Terraform, a reader needs no access to the table.
            Ok(None) | Err(_) => return Ok(true),
        };
        let actual = digest(&found.bytes);
        if actual == expected {
            return Ok(true);
        }
        let is_successor = found.replaces == Some(expected);
        if is_successor && has_lock {
            table.set_digest(bucket, &actual).await?;
        }
        Ok(is_successor)
    }

    /// Replaces the state and its digest. Returns `false`, and writes nothing, unless the state is
    /// still `previous`.
    ///
    /// An empty `previous` stands for a missing state too. The state is written before its digest,
    /// and names the digest that it replaces, so that readers accept it in between.
    pub(super) async fn write_state(
        &self,
        previous: &[u8],
        next: &[u8],
    ) -> Result<bool, StoreFault> {
        let stored = self.stored().await?;

        // If the store checks conditions, the version that was last seen saves a download.
        let seen = locked(&self.last_seen).take();
        let mut written = None;
        if self.checks_conditions.load(Ordering::Relaxed)
            && let Some(seen) = seen.filter(|seen| seen.hash == blake3::hash(previous))
        {
            written = self.upload(stored, seen.version, previous, next).await?;
        }

        if written.is_none() {
            let mut found = Download::of(stored).await?;
            if found.bytes != next && found.bytes == previous {
                written = self
                    .upload(stored, found.version.clone(), previous, next)
                    .await?;
                if written.is_none() {
                    // An upload that timed out may have arrived since the download.
                    let rejected = found.version.take();
                    found = Download::of(stored).await?;

                    // Some servers other than AWS reject even a condition that holds.
                    if self.server.is_some() && found.version == rejected {
                        let mode = PutMode::Overwrite;
                        written = self.upload_as(stored, mode, previous, next).await?;
                    }
                }
            }
            if found.bytes == next {
                // An earlier attempt has succeeded, and only its response was lost.
                written = found.version;
            }
        }
        if written.is_none() {
            return Ok(false);
        }

        self.remember(next, written);
        if let Some(table) = &self.lock_table {
            table
                .set_digest(&self.objects.bucket, &digest(next))
                .await?;
        }
        Ok(true)
    }

    /// Uploads `next`. Returns `None` unless the stored state has the expected version.
    ///
    /// Terraform sends no condition, so a server that has none gets the same plain upload.
    async fn upload(
        &self,
        stored: &StateObjects,
        expected: Option<Version>,
        previous: &[u8],
        next: &[u8],
    ) -> Result<Option<Version>, StoreFault> {
        let condition = expecting(expected.as_ref());
        match self.upload_as(stored, condition, previous, next).await {
            Err(StoreFault::Unimplemented(_)) => {
                self.upload_as(stored, PutMode::Overwrite, previous, next)
                    .await
            }
            written => written,
        }
    }

    async fn upload_as(
        &self,
        stored: &StateObjects,
        mode: PutMode,
        previous: &[u8],
        next: &[u8],
    ) -> Result<Option<Version>, StoreFault> {
        let mut options = json_upload(mode, &self.state_tags);
        if self.lock_table.is_some() {
            let name = Attribute::Metadata(REPLACES.into());
            options.attributes.insert(name, digest(previous).into());
        }
        stored.uploads.put(&stored.state, next, options).await
    }

    fn remember(&self, state: &[u8], version: Option<Version>) {
        let hash = blake3::hash(state);
        *locked(&self.last_seen) = Some(SeenState { hash, version });
    }
}

fn digest(state: &[u8]) -> String {
    hex::encode(Md5::digest(state))
}

fn mismatch(table: &LockTable, state: &[u8]) -> StoreFault {
    let item = table.digest_place();
    if state.is_empty() {
        return StoreFault::explained(
            "it is missing or empty, although DynamoDB has a digest of it",
            format!(
                "Without the state, everything would be created again. Restore it from the bucket's \
                 versions or a backup. If it was deleted on purpose, delete {item} too."
            ),
        );
    }
    StoreFault::explained(
        "it does not match its digest in DynamoDB",
        format!(
            "It may be out of date, or was replaced by hand. Try again in a minute. If you are sure \
             that it is the right state, set Digest to {} in {item}.",
            digest(state)
        ),
    )
}
