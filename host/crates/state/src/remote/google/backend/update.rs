//! Locks and writes the state of the `gcs` backend, as Terraform does.
//!
//! The lock is an object that is created on condition that it does not exist. Its ID is its
//! generation, whatever its description says.

use async_trait::async_trait;
use object_store::PutMode;
use object_store::path::Path;

use super::Gcs;
use crate::remote::backend::{
    BackendUpdater, LockClaim, copies, copy_path, delete, find, upload, with_lock_id,
};
use crate::remote::uploads::{expecting, put};
use crate::remote::{StoreFault, Version};

pub(super) struct HeldLock {
    /// With the generation as its ID.
    pub(super) description: Vec<u8>,
    version: Version,
}

impl Gcs {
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

    /// Uploads an object, and returns whether the condition in `mode` held.
    async fn write(&self, key: &Path, text: &str, mode: PutMode) -> Result<bool, StoreFault> {
        let written = put(&self.bucket, key, text.as_bytes(), mode.into()).await?;
        Ok(written.is_some())
    }

    pub(super) async fn read_lock(&self) -> Result<Option<HeldLock>, StoreFault> {
        let Some((mut description, version)) = self.read(&self.lock).await? else {
            return Ok(None);
        };
        if let Some(generation) = &version.version {
            description = with_lock_id(&description, generation).into_bytes();
        }
        Ok(Some(HeldLock {
            description,
            version,
        }))
    }
}

#[async_trait]
impl BackendUpdater for Gcs {
    /// Reads before it writes, because an object can be written only once a second, and a run
    /// confirms its lock several times.
    async fn take_lock(&self, claim: &LockClaim) -> Result<Option<Vec<u8>>, StoreFault> {
        let replaced = match self.read_lock().await? {
            None => None,
            Some(held) if claim.is(&held.description) => return Ok(None),
            Some(held) if claim.may_replace(&held.description) => Some(held.version),
            Some(held) => return Ok(Some(held.description)),
        };
        let condition = expecting(replaced.as_ref());
        if self
            .write(&self.lock, &claim.description, condition)
            .await?
        {
            return Ok(None);
        }
        Err(StoreFault::Unavailable(
            "the lock keeps changing".to_owned(),
        ))
    }

    async fn release_lock(&self, claim: &LockClaim) -> Result<(), StoreFault> {
        match self.read_lock().await? {
            Some(held) if claim.is(&held.description) => delete(&self.bucket, &self.lock).await,
            _ => Ok(()),
        }
    }

    async fn replace_state(&self, previous: Option<&str>, text: &str) -> Result<bool, StoreFault> {
        let (found, version) = self.read(&self.key).await?.unzip();
        let found = found.unwrap_or_default();
        // An earlier attempt has succeeded, and only its response was lost.
        if version.is_some() && found == text.as_bytes() {
            return Ok(true);
        }
        if found != previous.unwrap_or_default().as_bytes() {
            return Ok(false);
        }
        self.write(&self.key, text, expecting(version.as_ref()))
            .await
    }

    async fn delete_state(&self) -> Result<(), StoreFault> {
        delete(&self.bucket, &self.key).await?;
        delete(&self.bucket, &self.owner).await
    }

    async fn keep_copy(&self, suffix: &str, text: &str) -> Result<String, StoreFault> {
        let key = copy_path(self.key.as_ref(), suffix)?;
        self.write(&key, text, PutMode::Create).await?;
        Ok(key.into())
    }

    async fn copies(&self, start: &str) -> Result<Vec<(String, String)>, StoreFault> {
        copies(&self.bucket, self.key.as_ref(), start).await
    }

    async fn replace_copy(&self, suffix: &str, text: &str) -> Result<(), StoreFault> {
        upload(&self.bucket, &copy_path(self.key.as_ref(), suffix)?, text).await
    }
}
