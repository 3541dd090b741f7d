//! Uploads to a bucket, with a checksum if it needs one.
//!
//! With Object Lock, an upload needs a checksum. Some stores other than AWS reject those headers,
//! so they are sent only once the store asks for them.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use object_store::path::Path;
use object_store::{Error, ObjectStore, PutMode, PutOptions};

use super::{StoreFault, Version};

/// Clones share what has been learned about the bucket.
#[derive(Clone)]
pub(super) struct Uploads {
    plain: Arc<dyn ObjectStore>,
    checksummed: Option<Arc<dyn ObjectStore>>,
    needs_checksums: Arc<AtomicBool>,
}

impl Uploads {
    pub(super) fn new(bucket: Arc<dyn ObjectStore>) -> Self {
        Self {
            plain: bucket,
            checksummed: None,
            needs_checksums: Arc::default(),
        }
    }

    /// Adds `checksummed`, which is the same bucket through a client that sends checksums. Unless
    /// `is_from_start` is set, that client is used only once the store asks for checksums.
    pub(super) fn with_checksums(
        self,
        checksummed: Arc<dyn ObjectStore>,
        is_from_start: bool,
    ) -> Self {
        Self {
            checksummed: Some(checksummed),
            needs_checksums: Arc::new(AtomicBool::new(is_from_start)),
            ..self
        }
    }

    /// Returns `None` if the condition in `options` fails.
    pub(super) async fn put(
        &self,
        key: &Path,
        bytes: &[u8],
        options: PutOptions,
    ) -> Result<Option<Version>, StoreFault> {
        let Some(checksummed) = &self.checksummed else {
            return put(&*self.plain, key, bytes, options).await;
        };
        if !self.needs_checksums.load(Ordering::Relaxed) {
            match put(&*self.plain, key, bytes, options.clone()).await {
                Err(StoreFault::Checksum(_)) => self.needs_checksums.store(true, Ordering::Relaxed),
                outcome => return outcome,
            }
        }
        put(&**checksummed, key, bytes, options).await
    }
}

/// The condition that an object has this version, or does not exist.
pub(super) fn expecting(version: Option<&Version>) -> PutMode {
    version.cloned().map_or(PutMode::Create, PutMode::Update)
}

/// Returns `None` if the condition in `options` fails.
pub(super) async fn put(
    bucket: &dyn ObjectStore,
    key: &Path,
    bytes: &[u8],
    options: PutOptions,
) -> Result<Option<Version>, StoreFault> {
    let is_conditional = options.mode != PutMode::Overwrite;
    match bucket.put_opts(key, bytes.to_vec().into(), options).await {
        Err(Error::AlreadyExists { .. } | Error::Precondition { .. }) if is_conditional => Ok(None),
        written => Ok(Some(written?.into())),
    }
}
