//! Google Cloud Storage.

pub(super) mod backend;
mod json_api;

use std::sync::Arc;

use object_store::gcp::{GoogleCloudStorage, GoogleCloudStorageBuilder, GoogleConfigKey};
use pravo_files::Environment;
use pravo_model::settings::Bucket;
use pravo_net::google::{GoogleSource, credentials};
use pravo_net::login::network::{Network, no_retries};

use super::bucket::BucketPrefix;
use super::http::Connector;
use super::names::{endpoint, without_credentials};
use super::variables::Variables as _;
use super::{ObjectStorage, RemoteStore};

pub(crate) fn gcs(bucket: &Bucket, environment: &Environment) -> RemoteStore {
    let source = GoogleSource::choose(environment);
    let url = bucket
        .endpoint
        .clone()
        .or_else(|| environment.value(&["GOOGLE_BASE_URL"]))
        .or_else(|| source.as_ref().ok()?.base_url());
    RemoteStore {
        server: url.as_deref().map(without_credentials),
        objects: source.and_then(|source| open(bucket, url, source, environment)),
    }
}

fn open(
    bucket: &Bucket,
    url: Option<String>,
    source: GoogleSource,
    environment: &Environment,
) -> Result<Arc<dyn ObjectStorage>, String> {
    Ok(Arc::new(BucketPrefix::new(
        bucket,
        store(
            &bucket.name,
            url,
            source,
            &[],
            |connector| connector,
            environment,
        )?,
    )?))
}

/// Builds the client for a bucket. `delegates` are the service accounts through which another
/// service account is impersonated. `adapt` can put another service in front of the connection.
fn store(
    bucket: &str,
    url: Option<String>,
    source: GoogleSource,
    delegates: &[String],
    adapt: impl FnOnce(Connector) -> Connector,
    environment: &Environment,
) -> Result<object_store::Result<GoogleCloudStorage>, String> {
    let network = Network::new("GOOGLE_", environment);
    let credentials = credentials(source, delegates, &network)?;
    let mut builder = GoogleCloudStorageBuilder::new()
        .with_bucket_name(bucket)
        .with_credentials(credentials);
    if let Some(url) = url {
        builder = builder.with_base_url(endpoint(&url)?);
    }
    if let Some(skip) = environment.value(&["GOOGLE_SKIP_SIGNATURE"]) {
        builder = builder.with_config(GoogleConfigKey::SkipSignature, skip);
    }
    Ok(builder
        .with_retry(no_retries())
        .with_http_connector(adapt(Connector::new(&network)))
        .build())
}
