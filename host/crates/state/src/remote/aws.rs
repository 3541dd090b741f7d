//! Amazon S3 and compatible stores, configured in the same way as the AWS CLI.

pub(super) mod backend;
mod endpoint;
mod login;
mod renewal;

use std::sync::Arc;

use http::{HeaderMap, HeaderValue};
use object_store::ClientOptions;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey};
use pravo_files::Environment;
use pravo_model::settings::Bucket;
use pravo_net::aws::{AwsLogin, AwsSource, Config, Files, Selection};
use pravo_net::login::LoginClient;
use pravo_net::login::network::{Network, no_retries};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

use self::endpoint::{s3_endpoint, s3_host};
use self::renewal::{Credentials, Reload};
use super::bucket::BucketPrefix;
use super::http::Connector;
use super::names::{endpoint, label, without_credentials};
use super::uploads::Uploads;
use super::variables::{Variables as _, is_true};
use super::{Logins, ObjectStorage, RemoteStore, root_cause};

pub(crate) fn s3(bucket: &Bucket, logins: &Logins, environment: &Environment) -> RemoteStore {
    let config = read_config(bucket, environment);
    let endpoint = bucket
        .endpoint
        .clone()
        .or_else(|| s3_endpoint(config.as_ref().ok()?, bucket).ok()?);
    RemoteStore {
        server: endpoint.as_deref().map(without_credentials),
        objects: config.and_then(|config| open(bucket, config, logins)),
    }
}

fn read_config(bucket: &Bucket, environment: &Environment) -> Result<Config, String> {
    let selection = Selection {
        profile: bucket.profile.clone().map(|name| ("$settings.state", name)),
        region: bucket.region.clone(),
    };
    Config::new(Files::read(environment)?, selection, environment)
}

fn choose_login(bucket: &Bucket, config: Config) -> Result<AwsLogin, String> {
    let source = AwsSource::choose(&config, bucket.profile.is_some())?;
    Ok(AwsLogin { config, source })
}

fn open(
    bucket: &Bucket,
    config: Config,
    logins: &Logins,
) -> Result<Arc<dyn ObjectStorage>, String> {
    let network = network(&config)?;
    let mut builder = builder_with_encryption(bucket, &config.environment)?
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

    let settings = bucket.clone();
    let environment = config.environment.clone();
    let reload = Box::new(move || choose_login(&settings, read_config(&settings, &environment)?));
    let credentials = credentials(
        choose_login(bucket, config)?,
        reload,
        LoginClient::new(&network),
        logins,
    )?;

    let builder = builder
        .with_http_connector(credentials.watching(Connector::new(&network)))
        .with_credentials(credentials)
        .with_disable_bulk_delete(true)
        .with_retry(no_retries());
    let uploads = uploads(&builder, HeaderMap::new(), own_endpoint.is_none())?;
    Ok(Arc::new(
        BucketPrefix::at(&bucket.key, builder.build())?.with_uploads(uploads),
    ))
}

/// Returns the credentials for a login. Keys from the same source are fetched only once in a run.
fn credentials(
    login: AwsLogin,
    reload: Reload,
    client: LoginClient,
    logins: &Logins,
) -> Result<Arc<Credentials>, String> {
    let key = (login.source.clone(), login.config.endpoint("sts")?);
    logins.shared(key, || {
        Ok(Arc::new(Credentials::new(login, reload, client)))
    })
}

/// Builds the clients for uploads, which also send `headers`. Object Lock requires the name of the
/// checksum's algorithm, which `object_store` omits. All these are sent as default headers, because
/// default headers are signed.
fn uploads(
    builder: &AmazonS3Builder,
    mut headers: HeaderMap,
    accepts_checksums: bool,
) -> Result<Uploads, String> {
    let build = |builder: AmazonS3Builder, headers| {
        let options = ClientOptions::new().with_default_headers(headers);
        let built = builder.with_client_options(options).build();
        built.map(Arc::new).map_err(|error| root_cause(&error))
    };

    let chosen = builder.get_config_value(&AmazonS3ConfigKey::Checksum);
    let algorithm = chosen.as_deref().unwrap_or("sha256");
    let plain = build(builder.clone(), headers.clone())?;
    let name = HeaderValue::try_from(algorithm.to_uppercase())
        .map_err(|_| "AWS_CHECKSUM_ALGORITHM is not valid".to_owned())?;
    headers.insert("x-amz-sdk-checksum-algorithm", name);
    let checksummed = builder
        .clone()
        .with_config(AmazonS3ConfigKey::Checksum, algorithm);
    Ok(Uploads::new(plain).with_checksums(
        build(checksummed, headers)?,
        accepts_checksums || chosen.is_some(),
    ))
}

/// Returns a builder with the variables that `object_store` recognises and the server-side
/// encryption for uploads.
fn builder_with_encryption(
    bucket: &Bucket,
    environment: &Environment,
) -> Result<AmazonS3Builder, String> {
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

/// The network settings, with the certificate authorities from `AWS_CA_BUNDLE` or the profile.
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
