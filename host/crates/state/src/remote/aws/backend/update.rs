//! Locks and writes the state of the `s3` backend, as Terraform does.

use std::sync::atomic::Ordering;

use async_trait::async_trait;
use object_store::path::Path;
use object_store::{Attribute, Attributes, PutMode, PutOptions, TagSet};

use super::{S3, StateObjects};
use crate::remote::backend::{
    BackendUpdater, LockClaim, copies, copy_path, delete, download, find,
};
use crate::remote::uploads::expecting;
use crate::remote::{StoreFault, Version};

pub(super) fn json_upload(mode: PutMode, tags: &TagSet) -> PutOptions {
    PutOptions {
        mode,
        tags: tags.clone(),
        attributes: Attributes::from_iter([(Attribute::ContentType, "application/json")]),
        ..PutOptions::default()
    }
}

impl StateObjects {
    async fn read(&self, key: &Path) -> Result<Option<(Vec<u8>, Version)>, StoreFault> {
        let Some(found) = find(&self.bucket, key).await? else {
            return Ok(None);
        };
        let version = Version {
            e_tag: found.meta.e_tag.clone(),
            version: found.meta.version.clone(),
        };
        Ok(Some((found.bytes().await?.into(), version)))
    }

    /// Uploads a JSON object, and returns whether the condition in `mode` held.
    async fn write_json(
        &self,
        key: &Path,
        bytes: &[u8],
        mode: PutMode,
        tags: &TagSet,
    ) -> Result<bool, StoreFault> {
        let options = json_upload(mode, tags);
        Ok(self.uploads.put(key, bytes, options).await?.is_some())
    }
}

impl S3 {
    /// Takes the lock file. If somebody else holds it, returns the description of their lock
    /// instead.
    ///
    /// `None` means that this run now holds the lock. A lock that was taken for the same state of
    /// pravo is replaced, on condition that it has not changed since it was read. Losing that race
    /// is a transient failure, so the caller tries again.
    async fn take_lock_file(&self, claim: &LockClaim) -> Result<Option<Vec<u8>>, StoreFault> {
        let stored = self.stored().await?;
        let own = claim.description.as_bytes();

        // A bucket that ignores conditions would let the write replace somebody else's lock.
        let may_overwrite = !self.checks_conditions.load(Ordering::Relaxed);
        if may_overwrite || self.has_lock.load(Ordering::Relaxed) {
            match download(&stored.bucket, &stored.lock).await? {
                Some(held) if held == own => return Ok(None),
                Some(held) if may_overwrite => return Ok(Some(held)),
                _ => {}
            }
        }

        let write = |mode| stored.write_json(&stored.lock, own, mode, &self.lock_tags);
        if write(PutMode::Create).await? {
            return Ok(None);
        }
        match stored.read(&stored.lock).await? {
            // Only the response was lost.
            Some((held, _)) if held == own => Ok(None),
            Some((held, _)) if !claim.may_replace(&held) => Ok(Some(held)),
            Some((_, version)) if write(expecting(Some(&version))).await? => Ok(None),
            _ => Err(StoreFault::Unavailable(
                "the lock keeps changing".to_owned(),
            )),
        }
    }

    /// Returns whether the lock file was still that of `claim`.
    async fn release_lock_file(&self, claim: &LockClaim) -> Result<bool, StoreFault> {
        let stored = self.stored().await?;
        let held = download(&stored.bucket, &stored.lock).await?;
        let is_own = held.is_some_and(|held| held == claim.description.as_bytes());
        if is_own {
            delete(&stored.bucket, &stored.lock).await?;
        }
        Ok(is_own)
    }

    /// Takes the lock file and the lock in DynamoDB, as far as they are configured. If the second
    /// cannot be taken, the first is released.
    async fn take_both_locks(&self, claim: &LockClaim) -> Result<Option<Vec<u8>>, StoreFault> {
        if self.uses_lock_file
            && let Some(held) = self.take_lock_file(claim).await?
        {
            return Ok(Some(held));
        }
        let Some(table) = &self.lock_table else {
            return Ok(None);
        };
        let taken = table.take(&self.objects.bucket, claim).await;
        if self.uses_lock_file && !matches!(taken, Ok(None)) {
            self.release_lock_file(claim).await?;
        }
        taken
    }
}

#[async_trait]
impl BackendUpdater for S3 {
    async fn take_lock(&self, claim: &LockClaim) -> Result<Option<Vec<u8>>, StoreFault> {
        if claim.is_for_checkout && self.server.is_some() {
            self.checks_conditions.store(false, Ordering::Relaxed);
        }
        let held = self.take_both_locks(claim).await;
        self.has_lock
            .store(matches!(held, Ok(None)), Ordering::Relaxed);
        held
    }

    async fn release_lock(&self, claim: &LockClaim) -> Result<(), StoreFault> {
        let had_lock = self.has_lock.swap(false, Ordering::Relaxed);
        if let Some(table) = &self.lock_table {
            table.release(&self.objects.bucket, claim).await?;
        }
        let was_lost = self.uses_lock_file && !self.release_lock_file(claim).await?;
        if was_lost && had_lock && !self.checks_conditions.load(Ordering::Relaxed) {
            return Err(StoreFault::explained(
                "another run has replaced this run's lock, which the bucket does not prevent",
                "Both runs may have created the same objects. When the other has ended, plan again, \
                 and look for duplicates.",
            ));
        }
        Ok(())
    }

    async fn replace_state(&self, previous: Option<&str>, text: &str) -> Result<bool, StoreFault> {
        self.write_state(previous.unwrap_or_default().as_bytes(), text.as_bytes())
            .await
    }

    /// The digest goes first: if it were left behind, the state would count as lost.
    async fn delete_state(&self) -> Result<(), StoreFault> {
        let stored = self.stored().await?;
        if let Some(table) = &self.lock_table {
            table.delete_digest(&self.objects.bucket).await?;
        }
        delete(&stored.bucket, &stored.state).await?;
        delete(&stored.bucket, &stored.owner).await
    }

    async fn keep_copy(&self, suffix: &str, text: &str) -> Result<String, StoreFault> {
        let stored = self.stored().await?;
        let key = copy_path(stored.state.as_ref(), suffix)?;
        let write = |mode| stored.write_json(&key, text.as_bytes(), mode, &self.state_tags);
        match write(PutMode::Create).await {
            Err(StoreFault::Unimplemented(_)) => write(PutMode::Overwrite).await?,
            written => written?,
        };
        Ok(format!("{}{suffix}", self.objects.state))
    }

    async fn copies(&self, start: &str) -> Result<Vec<(String, String)>, StoreFault> {
        let stored = self.stored().await?;
        copies(&stored.bucket, stored.state.as_ref(), start).await
    }

    async fn replace_copy(&self, suffix: &str, text: &str) -> Result<(), StoreFault> {
        let stored = self.stored().await?;
        let key = copy_path(stored.state.as_ref(), suffix)?;
        stored
            .write_json(&key, text.as_bytes(), PutMode::Overwrite, &self.state_tags)
            .await
            .map(drop)
    }
}
