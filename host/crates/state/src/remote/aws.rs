//! Amazon S3 and compatible stores, configured in the same way as the AWS CLI.

pub(super) mod backend;
mod endpoint;
mod login;

use std::sync::Arc;

use http::{HeaderMap, HeaderName, HeaderValue};
use object_store::ClientOptions;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey};
use pravo_files::Environment;
use pravo_model::settings::Bucket;
use pravo_net::aws::{AwsLogin, AwsSource, Config, Files, Selection};
use pravo_net::login::network::{Network, no_retries};
use pravo_net::login::{LoginClient, provider};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

use self::endpoint::{s3_endpoint, s3_host};
use self::login::BucketLogin;
use super::bucket::Prefix;
use super::http::Connector;
use super::names::{endpoint, label, without_credentials};
use super::variables::{Variables as _, is_true};
use super::{Objects, Store};

pub(crate) fn s3(bucket: &Bucket, environment: &Environment) -> Store {
    let selection = Selection {
        profile: bucket.profile.clone().map(|name| ("$settings.state", name)),
        region: bucket.region.clone(),
    };
    let config =
        Files::read(environment).and_then(|files| Config::new(files, selection, environment));
    let endpoint = bucket
        .endpoint
        .clone()
        .or_else(|| s3_endpoint(config.as_ref().ok()?, bucket).ok()?);
    Store {
        server: endpoint.as_deref().map(without_credentials),
        objects: config.and_then(|config| open(bucket, config)),
    }
}

fn open(bucket: &Bucket, config: Config) -> Result<Arc<dyn Objects>, String> {
    let network = network(&config)?;
    let mut builder = encrypting(bucket, &config.environment)?
        .with_bucket_name(label("bucket", &bucket.name)?)
        .with_region(&config.region);
    let is_set = |builder: &AmazonS3Builder, key| {
        builder
            .get_config_value(&key)
            .is_some_and(|value| is_true(&value))
    };
    let own_endpoint = s3_endpoint(&config, bucket)?;
    if let Some(url) = &own_endpoint {
        builder = builder.with_endpoint(url);
    } else if !is_set(&builder, AmazonS3ConfigKey::S3Express) {
        // The FIPS endpoints accept the bucket name only as part of the host name.
        let is_in_host = config.flag("use_fips_endpoint")
            || is_set(&builder, AmazonS3ConfigKey::VirtualHostedStyleRequest);
        let url = if is_in_host {
            format!("https://{}.{}", bucket.name, s3_host(&config))
        } else {
            format!("https://{}", s3_host(&config))
        };
        builder = builder
            .with_endpoint(endpoint(&url)?)
            .with_virtual_hosted_style_request(is_in_host);
    }
    let source = AwsSource::choose(&config, bucket.profile.is_some())?;
    let builder = builder.with_credentials(provider(BucketLogin {
        login: AwsLogin { config, source },
        client: LoginClient::new(&network),
    }));
    objects(
        &bucket.key,
        builder.with_http_connector(Connector::new(&network)),
        own_endpoint.as_deref(),
    )
}

fn objects(
    key: &str,
    builder: AmazonS3Builder,
    own_endpoint: Option<&str>,
) -> Result<Arc<dyn Objects>, String> {
    let builder = builder
        .with_disable_bulk_delete(true)
        .with_retry(no_retries());
    // With Object Lock, an upload needs a checksum. Some stores other than AWS reject those
    // headers, so they are sent only once the store asks for them.
    let algorithm = builder.get_config_value(&AmazonS3ConfigKey::Checksum);
    let is_from_start = own_endpoint.is_none() || algorithm.is_some();
    let checksummed = with_checksums(builder.clone(), algorithm.as_deref().unwrap_or("sha256"))?;
    Ok(Arc::new(Prefix::at(key, builder.build())?.with_checksums(
        Prefix::at(key, checksummed.build())?,
        is_from_start,
    )))
}

/// Adds checksums, for uploads only. Object Lock also requires the algorithm's name, which
/// `object_store` omits. It is sent as a default header, because those are signed.
fn with_checksums(builder: AmazonS3Builder, algorithm: &str) -> Result<AmazonS3Builder, String> {
    let name = HeaderValue::try_from(algorithm.to_uppercase())
        .map_err(|_| "AWS_CHECKSUM_ALGORITHM is not valid".to_owned())?;
    let headers = HeaderMap::from_iter([(
        HeaderName::from_static("x-amz-sdk-checksum-algorithm"),
        name,
    )]);
    Ok(builder
        .with_config(AmazonS3ConfigKey::Checksum, algorithm)
        .with_client_options(ClientOptions::new().with_default_headers(headers)))
}

/// Returns a builder with the variables that `object_store` recognises and the server-side
/// encryption for uploads.
fn encrypting(bucket: &Bucket, environment: &Environment) -> Result<AmazonS3Builder, String> {
    let encryption = bucket
        .server_side_encryption
        .as_deref()
        .or(bucket.kms_key_id.as_ref().map(|_| "aws:kms"));
    let mut config = environment.config("AWS_");
    config.retain(|(key, _)| {
        !matches!(
            key,
            AmazonS3ConfigKey::Endpoint | AmazonS3ConfigKey::S3Endpoint
        )
    });
    if encryption.is_some() {
        config.retain(|(key, _)| !matches!(key, AmazonS3ConfigKey::Encryption(_)));
    }
    for (key, value) in [
        ("server_side_encryption", encryption),
        ("sse_kms_key_id", bucket.kms_key_id.as_deref()),
    ] {
        if let Some(value) = value {
            config.push((
                key.parse()
                    .map_err(|error: object_store::Error| error.to_string())?,
                value.to_owned(),
            ));
        }
    }
    Ok(config
        .into_iter()
        .fold(AmazonS3Builder::new(), |builder, (key, value)| {
            builder.with_config(key, value)
        }))
}

fn network(config: &Config) -> Result<Network, String> {
    let environment = &config.environment;
    let network = Network::new("AWS_", environment);
    let in_profile = || Some(("ca_bundle", config.profile.all.get("ca_bundle")?));
    let Some((setting, path)) = environment.first(&["AWS_CA_BUNDLE"]).or_else(in_profile) else {
        return Ok(network);
    };
    let authorities: Vec<_> =
        CertificateDer::pem_slice_iter(environment.read_named(setting, &path)?.as_bytes())
            .flatten()
            .collect();
    if authorities.is_empty() {
        return Err(format!(
            "{path}, which {setting} names, contains no PEM certificate"
        ));
    }
    Ok(Network {
        authorities,
        ..network
    })
}
