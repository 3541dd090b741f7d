//! The object stores of AWS, Google and Azure, and those that speak like them.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::TryStreamExt as _;
use object_store::aws::AmazonS3ConfigKey;
use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};
use object_store::client::HttpError;
use object_store::gcp::{GoogleCloudStorageBuilder, GoogleConfigKey};
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{ClientConfigKey, Error, ObjectStore, ObjectStoreExt as _, PutMode, RetryConfig};
use pravo_model::settings::Bucket;

use super::http::{Connector, StoreTime};
use super::names::{endpoint, label};
use super::{Fault, MAX_OBJECT, Object, Objects, Version, aws, causes, root_cause, too_large};

/// Time limits and retries are the [`Client`](super::Client)'s. Plain HTTP is used only where an endpoint says so.
const CLIENT: [(ClientConfigKey, &str); 2] = [(ClientConfigKey::AllowHttp, "true"), (ClientConfigKey::Timeout, "24h")];

fn no_retries() -> RetryConfig {
    RetryConfig { max_retries: 0, ..RetryConfig::default() }
}

pub(crate) fn s3(bucket: &Bucket) -> Result<Arc<dyn Objects>, String> {
    let builder = aws::builder(bucket)?.with_bucket_name(&bucket.name).with_disable_bulk_delete(true);
    let builder = CLIENT.into_iter().fold(builder, |builder, (key, value)| builder.with_config(AmazonS3ConfigKey::Client(key), value));
    within(bucket, builder.with_retry(no_retries()).with_http_connector(Connector).build())
}

pub(crate) fn gcs(bucket: &Bucket) -> Result<Arc<dyn Objects>, String> {
    let mut builder = GoogleCloudStorageBuilder::from_env().with_bucket_name(&bucket.name);
    if let Some(url) = &bucket.endpoint {
        builder = builder.with_base_url(endpoint(url)?);
    }
    let builder = CLIENT.into_iter().fold(builder, |builder, (key, value)| builder.with_config(GoogleConfigKey::Client(key), value));
    within(bucket, builder.with_retry(no_retries()).with_http_connector(Connector).build())
}

pub(crate) fn azure(bucket: &Bucket) -> Result<Arc<dyn Objects>, String> {
    let mut builder = MicrosoftAzureBuilder::from_env().with_container_name(&bucket.name);
    if let Some(account) = &bucket.account {
        builder = builder.with_account(label("account", account)?);
    }
    if let Some(url) = &bucket.endpoint {
        builder = builder.with_endpoint(endpoint(url)?.to_owned());
    }
    let builder = CLIENT.into_iter().fold(builder, |builder, (key, value)| builder.with_config(AzureConfigKey::Client(key), value));
    within(bucket, builder.with_retry(no_retries()).with_http_connector(Connector).build())
}

fn within(bucket: &Bucket, store: object_store::Result<impl ObjectStore>) -> Result<Arc<dyn Objects>, String> {
    label("bucket", &bucket.name)?;
    let prefix = Path::parse(&bucket.key).map_err(|error| format!("its key cannot be used: {error}"))?;
    Ok(Arc::new(Prefix(Box::new(PrefixStore::new(store.map_err(|error| root_cause(&error))?, prefix)))))
}

struct Prefix(Box<dyn ObjectStore>);

impl From<Error> for Fault {
    fn from(error: Error) -> Self {
        match causes(&error).find_map(|cause| cause.downcast_ref::<Fault>()) {
            Some(fault) => fault.clone(),
            None if causes(&error).any(|cause| cause.is::<HttpError>()) => Fault::Unavailable(root_cause(&error)),
            None => Fault::Refused(format!("its answer is not that of an object store: {}", root_cause(&error))),
        }
    }
}

#[async_trait]
impl Objects for Prefix {
    async fn get(&self, name: &str) -> Result<Option<Object>, Fault> {
        let found = match self.0.get(&name.into()).await {
            Err(Error::NotFound { .. }) => return Ok(None),
            found => found?,
        };
        if found.meta.size > MAX_OBJECT as u64 {
            return Err(too_large(name));
        }
        let version = Version { e_tag: found.meta.e_tag.clone(), version: found.meta.version.clone() };
        // A missing Last-Modified reads as 1970, and both times are cut to seconds.
        let now = found.extensions.get::<StoreTime>().filter(|_| found.meta.last_modified.timestamp() > 0);
        let age = now.and_then(|now| now.0.duration_since(found.meta.last_modified.into()).ok()).unwrap_or_default();
        Ok(Some(Object { bytes: found.bytes().await?.into(), version, age: age.saturating_sub(Duration::from_secs(1)) }))
    }

    async fn put(&self, name: &str, bytes: &[u8], expected: Option<&Version>) -> Result<Option<Version>, Fault> {
        let mode = expected.cloned().map_or(PutMode::Create, PutMode::Update);
        match self.0.put_opts(&name.into(), bytes.to_vec().into(), mode.into()).await {
            Err(Error::AlreadyExists { .. } | Error::Precondition { .. }) => Ok(None),
            written => Ok(Some(written?.into())),
        }
    }

    async fn list(&self, folder: &str, after: &str) -> Result<Vec<String>, Fault> {
        Ok(self.0.list_with_offset(Some(&folder.into()), &after.into()).map_ok(|object| object.location.into()).try_collect().await?)
    }

    async fn delete(&self, name: &str) -> Result<(), Fault> {
        match self.0.delete(&name.into()).await {
            Err(Error::NotFound { .. }) => Ok(()),
            deleted => Ok(deleted?),
        }
    }
}
