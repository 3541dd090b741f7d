//! The objects under a key prefix in a bucket, for any store that `object_store` supports.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::TryStreamExt as _;
use object_store::client::HttpError;
use object_store::list::{PaginatedListOptions, PaginatedListStore};
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{Error, ObjectStore, ObjectStoreExt as _};
use pravo_model::settings::Bucket;
use pravo_net::login::LoginFailure;
use pravo_net::login::transport::{UNKNOWN_AUTHORITY, is_certificate_error};

use super::http::StoreTime;
use super::names::label;
use super::terraform::KeyInBucket;
use super::uploads::{Uploads, expecting};
use super::{
    MAX_OBJECT, ObjectStorage, StoreFault, StoredObject, Version, causes, root_cause, too_large,
};

pub(super) struct BucketPrefix {
    store: Box<dyn ObjectStore>,
    key: KeyInBucket,
    /// The whole bucket, for listings by a prefix that is not a folder.
    listing: Arc<dyn PaginatedListStore>,
    uploads: Uploads,
}

impl BucketPrefix {
    pub(super) fn new(
        bucket: &Bucket,
        store: object_store::Result<impl ObjectStore + PaginatedListStore>,
    ) -> Result<Self, String> {
        label("bucket", &bucket.name)?;
        Self::at(&bucket.key, store)
    }

    pub(super) fn at(
        key: &str,
        store: object_store::Result<impl ObjectStore + PaginatedListStore>,
    ) -> Result<Self, String> {
        let prefix =
            Path::parse(key).map_err(|error| format!("its key cannot be used: {error}"))?;
        let bucket = Arc::new(store.map_err(|error| root_cause(&error))?);
        let key = KeyInBucket {
            bucket: bucket.clone(),
            key: prefix.clone(),
        };
        Ok(Self {
            store: Box::new(PrefixStore::new(key.bucket.clone(), prefix)),
            uploads: Uploads::new(key.bucket.clone()),
            listing: bucket,
            key,
        })
    }

    /// Uses another client for uploads.
    pub(super) fn with_uploads(self, uploads: Uploads) -> Self {
        Self { uploads, ..self }
    }
}

/// What follows `start` in the names of objects and folders, up to the next slash.
///
/// The request names exactly that prefix, because a role may be limited to it, and because other
/// projects may have keys in the same folder that cannot be parsed.
pub(super) async fn names_after(
    bucket: &dyn PaginatedListStore,
    start: &str,
) -> Result<Vec<String>, StoreFault> {
    let prefix = if start.is_empty() { None } else { Some(start) };
    let mut names = Vec::new();
    let mut page_token = None;
    loop {
        let options = PaginatedListOptions {
            delimiter: Some("/".into()),
            page_token,
            ..PaginatedListOptions::default()
        };
        let page = bucket.list_paginated(prefix, options).await?;

        let objects = page.result.objects.into_iter().map(|one| one.location);
        for path in objects.chain(page.result.common_prefixes) {
            names.extend(path.as_ref().strip_prefix(start).map(str::to_owned));
        }

        // Azure ends a listing with an empty token.
        page_token = page.page_token.filter(|token| !token.is_empty());
        if page_token.is_none() {
            return Ok(names);
        }
    }
}

impl From<Error> for StoreFault {
    fn from(error: Error) -> Self {
        if let Some(failure) = LoginFailure::within(&error) {
            return failure.into();
        }
        match causes(&error).find_map(|cause| cause.downcast_ref::<StoreFault>()) {
            Some(fault) => fault.clone(),
            None if is_certificate_error(&root_cause(&error)) => StoreFault::Explained {
                reason: root_cause(&error),
                help: UNKNOWN_AUTHORITY.to_owned(),
                is_transient: true,
            },
            None if causes(&error).any(|cause| cause.is::<HttpError>()) => {
                StoreFault::Unavailable(root_cause(&error))
            }
            None => StoreFault::Refused(format!(
                "the server did not respond like an object store: {}",
                root_cause(&error)
            )),
        }
    }
}

impl From<HttpError> for StoreFault {
    fn from(error: HttpError) -> Self {
        Self::from(Error::Generic {
            store: "HTTP",
            source: error.into(),
        })
    }
}

#[async_trait]
impl ObjectStorage for BucketPrefix {
    async fn get(&self, name: &str) -> Result<Option<StoredObject>, StoreFault> {
        let found = match self.store.get(&name.into()).await {
            Err(Error::NotFound { .. }) => return Ok(None),
            found => found?,
        };
        if found.meta.size > MAX_OBJECT as u64 {
            return Err(too_large(name));
        }
        let version = Version {
            e_tag: found.meta.e_tag.clone(),
            version: found.meta.version.clone(),
        };
        // A missing Last-Modified is reported as 1970, and both times are truncated to seconds.
        let has_last_modified = found.meta.last_modified.timestamp() > 0;
        let age = match found.extensions.get::<StoreTime>() {
            Some(StoreTime(now)) if has_last_modified => now
                .duration_since(found.meta.last_modified.into())
                .unwrap_or_default(),
            _ => Duration::ZERO,
        };
        Ok(Some(StoredObject {
            bytes: found.bytes().await?.into(),
            version,
            age: age.saturating_sub(Duration::from_secs(1)),
        }))
    }

    async fn put(
        &self,
        name: &str,
        bytes: &[u8],
        expected: Option<&Version>,
    ) -> Result<Option<Version>, StoreFault> {
        let key = Path::from_iter(self.key.key.parts().chain(Path::from(name).parts()));
        let options = expecting(expected).into();
        self.uploads.put(&key, bytes, options).await
    }

    async fn list(&self, folder: &str, after: &str) -> Result<Vec<String>, StoreFault> {
        Ok(self
            .store
            .list_with_offset(Some(&folder.into()), &after.into())
            .map_ok(|object| object.location.into())
            .try_collect()
            .await?)
    }

    async fn delete(&self, name: &str) -> Result<(), StoreFault> {
        match self.store.delete(&name.into()).await {
            Err(Error::NotFound { .. }) => Ok(()),
            deleted => Ok(deleted?),
        }
    }

    async fn terraform_states(&self) -> Vec<crate::Trace> {
        self.key.search().await
    }

    async fn workspaces(&self) -> Result<Vec<String>, StoreFault> {
        names_after(&*self.listing, &format!("{}@", self.key.key)).await
    }
}
