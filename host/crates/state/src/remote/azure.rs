//! Azure Blob Storage.

pub(super) mod backend;

use std::sync::Arc;

use object_store::azure::AzureConfigKey;
use pravo_files::Environment;
use pravo_model::settings::Bucket;
use pravo_net::azure::{Cloud, Config, PUBLIC, credentials};
use pravo_net::login::network::{Network, no_retries};

use super::bucket::BucketPrefix;
use super::http::Connector;
use super::names::{endpoint, label, without_credentials};
use super::variables::{Variables as _, check_credential};
use super::{ObjectStorage, RemoteStore, process};

pub(crate) fn azure(bucket: &Bucket, environment: &Environment) -> RemoteStore {
    let config = Config::from_variables(environment);
    let target = Target::new(bucket, &config, environment);
    let server = target
        .endpoint
        .as_deref()
        .map(without_credentials)
        .or_else(|| target.account.clone());
    RemoteStore {
        server,
        objects: open(bucket, config, target, environment),
    }
}

fn open(
    bucket: &Bucket,
    config: Config,
    target: Target,
    environment: &Environment,
) -> Result<Arc<dyn ObjectStorage>, String> {
    if let Some(token) = config.get(AzureConfigKey::Token) {
        check_credential("AZURE_STORAGE_TOKEN", &token)?;
    }
    if config.is_on(AzureConfigKey::UseEmulator) {
        process::check_variables(environment, &["AZURITE_BLOB_STORAGE_URL"])?;
    } else if target.account.is_none() {
        return Err("it has no storage account: set account in $settings.state.azure".to_owned());
    }

    let cloud = target.cloud?;
    let mut builder = config.builder().with_container_name(&bucket.name);
    if let Some(account) = &target.account {
        builder = builder.with_account(label("account", account)?);
    }
    if let Some(url) = &target.endpoint {
        builder = builder.with_endpoint(endpoint(url)?.to_owned());
    }

    let network = Network::new("AZURE_", environment);
    let builder = builder.with_credentials(credentials(config, cloud, &network)?);
    Ok(Arc::new(BucketPrefix::new(
        bucket,
        builder
            .with_retry(no_retries())
            .with_http_connector(Connector::new(&network))
            .build(),
    )?))
}

/// Where the container is.
struct Target {
    account: Option<String>,
    cloud: Result<Cloud, String>,
    /// `None` for the account's default endpoint in the public cloud.
    endpoint: Option<String>,
}

impl Target {
    fn new(bucket: &Bucket, config: &Config, environment: &Environment) -> Self {
        let account_of_cli = || {
            if config.is_on(AzureConfigKey::UseEmulator) {
                return None;
            }
            environment.value(&["AZURE_STORAGE_ACCOUNT"])
        };
        let account = bucket
            .account
            .clone()
            .or_else(|| config.get(AzureConfigKey::AccountName))
            .or_else(account_of_cli);

        let cloud = if config.names_login() {
            Ok(PUBLIC)
        } else {
            Cloud::from_variable(environment)
        };
        let other_cloud = cloud.as_ref().ok().filter(|cloud| **cloud != PUBLIC);
        let in_cloud = account
            .as_ref()
            .zip(other_cloud)
            .map(|(account, cloud)| format!("https://{account}.blob.{}", cloud.storage));
        Self {
            endpoint: bucket
                .endpoint
                .clone()
                .or_else(|| config.get(AzureConfigKey::Endpoint))
                .or(in_cloud),
            account,
            cloud,
        }
    }
}
