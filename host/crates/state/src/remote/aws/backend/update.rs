//! Locks and writes the state of the `s3` backend, as Terraform does.

use async_trait::async_trait;
use object_store::path::Path;
use object_store::{Attribute, Attributes, ObjectStoreExt as _, PutMode, PutOptions, TagSet};

use super::{Objects, S3};
use crate::remote::backend::{Claim, Updater, download, find, object_path};
use crate::remote::uploads::expecting;
use crate::remote::{Fault, Version};

impl Objects {
    async fn read(&self, key: &Path) -> Result<Option<(Vec<u8>, Version)>, Fault> {
        let Some(found) = find(&self.bucket, key).await? else {
            return Ok(None);
        };
        let version = Version {
            e_tag: found.meta.e_tag.clone(),
            version: found.meta.version.clone(),
        };
        Ok(Some((found.bytes().await?.into(), version)))
    }

    /// Returns whether the condition held.
    async fn write_json(
        &self,
        key: &Path,
        bytes: &[u8],
        mode: PutMode,
        tags: &TagSet,
    ) -> Result<bool, Fault> {
        let options = PutOptions {
            mode,
            tags: tags.clone(),
            attributes: Attributes::from_iter([(Attribute::ContentType, "application/json")]),
            ..PutOptions::default()
        };
        Ok(self.uploads.put(key, bytes, options).await?.is_some())
    }
}

impl S3 {
    async fn take_lock_file(&self, claim: &Claim) -> Result<Option<Vec<u8>>, Fault> {
        let (stored, own) = (self.stored().await?, claim.description.as_bytes());
        let write = |mode| stored.write_json(&stored.lock, own, mode, &self.lock_tags);
        if write(PutMode::Create).await? {
            return Ok(None);
        }
        match stored.read(&stored.lock).await? {
            Some((held, _)) if !claim.may_replace(&held) => Ok(Some(held)),
            Some((_, version)) if write(expecting(Some(&version))).await? => Ok(None),
            _ => Err(Fault::Unavailable("the lock keeps changing".to_owned())),
        }
    }

    async fn release_lock_file(&self, claim: &Claim) -> Result<(), Fault> {
        let stored = self.stored().await?;
        let held = download(&stored.bucket, &stored.lock).await?;
        if held.is_some_and(|held| held == claim.description.as_bytes()) {
            stored.bucket.delete(&stored.lock).await?;
        }
        Ok(())
    }
}

#[async_trait]
impl Updater for S3 {
    async fn take_lock(&self, claim: &Claim) -> Result<Option<Vec<u8>>, Fault> {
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

    async fn release_lock(&self, claim: &Claim) -> Result<(), Fault> {
        if let Some(table) = &self.lock_table {
            table.release(&self.objects.bucket, claim).await?;
        }
        if self.uses_lock_file {
            self.release_lock_file(claim).await?;
        }
        Ok(())
    }

    async fn replace_state(&self, previous: Option<&str>, text: &str) -> Result<bool, Fault> {
        let stored = self.stored().await?;
        let (found, version) = stored.read(&stored.state).await?.unzip();
        let found = found.unwrap_or_default();
        // Otherwise an earlier attempt has succeeded, and only its response was lost.
        if found != text.as_bytes() {
            let (mode, tags) = (expecting(version.as_ref()), &self.state_tags);
            if found != previous.unwrap_or_default().as_bytes()
                || !stored
                    .write_json(&stored.state, text.as_bytes(), mode, tags)
                    .await?
            {
                return Ok(false);
            }
        }
        if let Some(table) = &self.lock_table {
            table.set_digest(&self.objects.bucket, text).await?;
        }
        Ok(true)
    }

    async fn keep_copy(&self, suffix: &str, text: &str) -> Result<String, Fault> {
        let stored = self.stored().await?;
        let key = object_path(&format!("{}{suffix}", stored.state)).map_err(Fault::Refused)?;
        stored
            .write_json(&key, text.as_bytes(), PutMode::Create, &self.state_tags)
            .await?;
        Ok(format!("{}{suffix}", self.objects.state))
    }
}
