//! Terraform's `s3` backend. It chooses its login like Terraform's AWS provider, and not like the
//! AWS CLI.

mod services;
mod state;
mod update;

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use futures::TryStreamExt as _;
use http::{HeaderMap, HeaderValue};
use object_store::aws::{AmazonS3, AmazonS3Builder};
use object_store::list::{PaginatedListOptions, PaginatedListStore as _};
use object_store::path::Path;
use object_store::{ObjectStore as _, PutOptions, TagSet};
use pravo_files::Environment;

use pravo_net::aws::dot_segments::{DotSegments, with_placeholders};
use pravo_net::aws::{
    AwsLogin, AwsSource, CONFIG_FILE, CREDENTIALS_FILE, Config, Files, Keys, Role, Selection,
    WebToken,
};
use pravo_net::login::LoginClient;
use pravo_net::login::network::no_retries;

use url::{Host, Url};

use self::services::{Accounts, LockTable};
use self::state::SeenState;
use super::endpoint::s3_host;
use super::{credentials, network, uploads};
use crate::remote::backend::{
    BackendReader, BackendSettings, BackendUpdater, SharedClients, TerraformBackend, at_server,
    download, find, object_path, owner_path,
};
use crate::remote::bucket::{BucketPrefix, names_after};
use crate::remote::http::Connector;
use crate::remote::names::{endpoint, label, without_credentials};
use crate::remote::uploads::Uploads;
use crate::remote::variables::Variables as _;
use crate::remote::{RemoteStore, StoreFault, root_cause};

/// The settings that are only about checks and retries.
const WITHOUT_EFFECT: [&str; 6] = [
    "iam_endpoint",
    "max_retries",
    "retry_mode",
    "skip_credentials_validation",
    "skip_region_validation",
    "skip_requesting_account_id",
];

/// The folder of the workspaces, unless `workspace_key_prefix` names another.
const WORKSPACES: &str = "env:";

const VARIABLES: [(&str, &str); 9] = [
    ("custom_ca_bundle", "AWS_CA_BUNDLE"),
    (
        "ec2_metadata_service_endpoint",
        "AWS_EC2_METADATA_SERVICE_ENDPOINT",
    ),
    (
        "ec2_metadata_service_endpoint_mode",
        "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE",
    ),
    ("http_proxy", "HTTP_PROXY"),
    ("https_proxy", "HTTPS_PROXY"),
    ("no_proxy", "NO_PROXY"),
    ("skip_metadata_api_check", "AWS_EC2_METADATA_DISABLED"),
    ("use_dualstack_endpoint", "AWS_USE_DUALSTACK_ENDPOINT"),
    ("use_fips_endpoint", "AWS_USE_FIPS_ENDPOINT"),
];

pub(in crate::remote) struct S3 {
    place: String,
    /// The objects at the key without its `.` segments.
    objects: StateObjects,
    /// If the key has `.` segments: the key as it is written, and the objects that may be there.
    literal: Option<(String, StateObjects)>,
    uses_lock_file: bool,
    lock_table: Option<LockTable>,
    accounts: Option<Accounts>,
    layout: Layout,
    server: Option<String>,
    state_tags: TagSet,
    lock_tags: TagSet,
    /// Whether the store is known to check the conditions of a write. Some ignore them.
    checks_conditions: AtomicBool,
    /// Whether this run has taken the lock, and not released it.
    has_lock: AtomicBool,
    last_seen: Mutex<Option<SeenState>>,
}

/// A state and the objects next to it.
struct StateObjects {
    bucket: AmazonS3,
    uploads: Uploads,
    state: Path,
    owner: Path,
    lock: Path,
}

/// What the backend's settings say about uploads.
struct UploadSettings {
    headers: HeaderMap,
    accepts_checksums: bool,
}

impl UploadSettings {
    fn new(settings: &mut BackendSettings, is_aws: bool) -> Result<Self, String> {
        let mut headers = HeaderMap::new();
        if let Some(acl) = settings.text("acl")? {
            let acl = HeaderValue::try_from(acl).map_err(|_| "acl is not valid")?;
            headers.insert("x-amz-acl", acl);
        }
        Ok(Self {
            headers,
            accepts_checksums: !settings.flag("skip_s3_checksum")? && is_aws,
        })
    }
}

impl StateObjects {
    fn new(
        builder: AmazonS3Builder,
        connector: Connector,
        upload: &UploadSettings,
        key: &str,
    ) -> Result<Self, String> {
        let builder = builder
            .with_disable_bulk_delete(true)
            .with_retry(no_retries())
            .with_http_connector(connector);
        Ok(Self {
            uploads: uploads(&builder, upload.headers.clone(), upload.accepts_checksums)?,
            bucket: builder.build().map_err(|error| root_cause(&error))?,
            state: object_path(key)?,
            owner: owner_path(key)?,
            lock: object_path(&format!("{key}.tflock"))?,
        })
    }
}

pub(in crate::remote) fn open(
    settings: &mut BackendSettings,
    workspace: &str,
    shared: &SharedClients<'_>,
    environment: &Environment,
) -> Result<S3, String> {
    settings.ignore(&WITHOUT_EFFECT);
    if settings.flag("insecure")? {
        return Err("pravo does not support insecure".to_owned());
    }
    let name = settings.required("bucket")?;
    let layout = Layout::new(settings)?;
    let key = layout.key(workspace);
    let environment = &settings.override_variables(&with_metadata_url(environment), &VARIABLES)?;

    // Logging in consumes settings, so a later login needs a copy from before.
    let unread = settings.clone();
    let variables = environment.clone();
    let reload = Box::new(move || {
        login(&mut unread.clone(), &variables).map(|(config, source)| AwsLogin { config, source })
    });
    let (config, source) = login(settings, environment)?;
    let network = network(&config)?;
    let own_endpoint = config.endpoint("s3")?;
    let client = LoginClient::new(&network);
    let lock_table = settings
        .text("dynamodb_table")?
        .map(|table| LockTable::new(&config, &table, &format!("{name}/{key}"), &client))
        .transpose()?;
    let accounts = Accounts::new(settings, &config, &client)?;

    // Both settings must be consumed, so `|` does not skip the second.
    let has_path_style = settings.flag("use_path_style")? | settings.flag("force_path_style")?;
    let url = own_endpoint
        .clone()
        .unwrap_or_else(|| format!("https://{}", s3_host(&config)));
    let bucket_label = label("bucket", &name)?;
    let in_host = if has_path_style {
        None
    } else {
        with_bucket_in_host(&url, bucket_label)
    };
    let mut builder = AmazonS3Builder::new()
        .with_bucket_name(&name)
        .with_region(&config.region);
    builder = builder
        .with_virtual_hosted_style_request(in_host.is_some())
        .with_endpoint(endpoint(&in_host.unwrap_or(url))?);

    let is_encrypted = settings.flag("encrypt")?;
    let kms_key = settings.text("kms_key_id")?;
    let customer_key =
        settings.text_or("sse_customer_key", environment, &["AWS_SSE_CUSTOMER_KEY"])?;
    if is_encrypted && let Some(customer_key) = customer_key {
        builder = builder.with_ssec_encryption(customer_key);
    } else if is_encrypted {
        // The bucket's policy may require this of every upload.
        builder = match kms_key {
            Some(kms_key) => builder.with_sse_kms_encryption(kms_key),
            None => builder.with_config(
                "server_side_encryption"
                    .parse()
                    .map_err(|error| root_cause(&error))?,
                "AES256",
            ),
        };
    }

    let region = config.region.clone();
    let credentials = credentials(AwsLogin { config, source }, reload, client, shared.logins)?;
    let builder = builder.with_credentials(credentials.clone());
    let connector = credentials.watching(shared.client(|| Ok(Connector::new(&network)))?);
    let upload = UploadSettings::new(settings, own_endpoint.is_none())?;

    let clean_key = without_dots(&key);
    let objects = StateObjects::new(builder.clone(), connector.clone(), &upload, &clean_key)?;
    let literal = if key == clean_key {
        None
    } else {
        let connector = connector.behind(|client| DotSegments {
            client,
            credentials,
            region,
        });
        let objects = StateObjects::new(builder, connector, &upload, &with_placeholders(&key))?;
        Some((key, objects))
    };

    let server = own_endpoint.as_deref().map(without_credentials);
    let uses_lock_file = settings.flag("use_lockfile")?;
    Ok(S3 {
        place: at_server(format!("s3://{name}/{clean_key}"), server.as_deref()),
        layout,
        server,
        state_tags: tags(settings, "state_tags")?,
        lock_tags: tags(settings, "lock_tags")?,
        objects,
        literal,
        accounts,
        uses_lock_file,
        checks_conditions: AtomicBool::new(own_endpoint.is_none() || uses_lock_file),
        has_lock: AtomicBool::default(),
        last_seen: Mutex::default(),
        lock_table,
    })
}

/// Translates `AWS_METADATA_URL`, an older variable for the metadata service that the backend still
/// reads. Its value often has a path.
fn with_metadata_url(environment: &Environment) -> Environment {
    let current = "AWS_EC2_METADATA_SERVICE_ENDPOINT";
    match environment.value(&["AWS_METADATA_URL"]) {
        Some(url) if environment.value(&[current]).is_none() => {
            let server = url.trim_end_matches('/').trim_end_matches("/latest");
            environment.clone().with_variable(current, server)
        }
        _ => environment.clone(),
    }
}

fn tags(settings: &mut BackendSettings, name: &str) -> Result<TagSet, String> {
    let mut tags = TagSet::default();
    for (key, value) in settings.map(name)? {
        tags.push(&key, &value);
    }
    Ok(tags)
}

/// Where the states of the workspaces are.
struct Layout {
    key: String,
    /// The folder that has one folder for each workspace, with its slash.
    workspaces: String,
}

impl Layout {
    fn new(settings: &mut BackendSettings) -> Result<Self, String> {
        Ok(Self {
            key: settings.required("key")?,
            workspaces: match settings
                .text_or_empty("workspace_key_prefix")?
                .as_deref()
                .unwrap_or(WORKSPACES)
            {
                "" => String::new(),
                prefix => without_dots(&format!("{prefix}/")),
            },
        })
    }

    fn key(&self, workspace: &str) -> String {
        match workspace {
            TerraformBackend::DEFAULT_WORKSPACE => self.key.clone(),
            _ => without_dots(&format!("{}{workspace}/{}", self.workspaces, self.key)),
        }
    }
}

fn without_dots(key: &str) -> String {
    let segments: Vec<_> = key.split('/').filter(|segment| *segment != ".").collect();
    segments.join("/")
}

/// Puts the bucket's name in front of the host name in `url`. Returns `None` if the host is an IP
/// address, or if a certificate would not cover the bucket's name.
fn with_bucket_in_host(url: &str, bucket: &str) -> Option<String> {
    let mut url = Url::parse(url).ok()?;
    let Some(Host::Domain(domain)) = url.host() else {
        return None;
    };
    let host = format!("{bucket}.{domain}");
    let is_label = bucket
        .chars()
        .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-');
    (is_label && url.set_host(Some(&host)).is_ok()).then(|| url.into())
}

/// Reads AWS's configuration, and chooses the source of the credentials.
fn login(
    settings: &mut BackendSettings,
    environment: &Environment,
) -> Result<(Config, AwsSource), String> {
    let mut credentials = settings.list("shared_credentials_files")?;
    credentials.extend(settings.text("shared_credentials_file")?);
    let mut configs = settings.list("shared_config_files")?;
    if configs.is_empty() {
        configs.extend(environment.value(&["AWS_SHARED_CONFIG_FILE"]));
    }
    let configs = paths(configs, CONFIG_FILE, environment);
    let files =
        Files::read_for_provider(&configs, &paths(credentials, CREDENTIALS_FILE, environment))?;
    let profile = settings.text("profile")?.map(|name| ("the backend", name));
    let has_profile = profile.is_some();
    let mut config = Config::new(
        files,
        Selection {
            profile,
            region: settings.text("region")?,
        },
        environment,
    )?;
    config.overrides = endpoints(settings, environment)?
        .into_iter()
        .map(|(service, url)| (format!("{service}.endpoint_url"), url))
        .collect();

    if let Some(region) = settings.text("sts_region")? {
        let region = label("sts_region", &region)?.to_owned();
        config.overrides.insert("sts.region".to_owned(), region);
    }

    let keys = match (
        settings.text("access_key")?,
        settings.text("secret_key")?,
        settings.text("token")?,
    ) {
        (None, None, None) => None,
        (id, secret, token) => Some(Keys::new(
            id.unwrap_or_default(),
            secret.unwrap_or_default(),
            token,
        )),
    };

    let source = match (
        settings.nested("assume_role_with_web_identity", |nested| {
            web_identity(nested, environment)
        })?,
        keys,
    ) {
        (Some(identity), _) => identity,
        (None, Some(keys)) => {
            AwsSource::Keys(keys.validated(["access_key", "secret_key", "token"])?)
        }
        (None, None) => AwsSource::choose_for_provider(&config, has_profile)?,
    };

    let role = match (
        settings.nested("assume_role", role)?,
        settings.text("role_arn")?,
    ) {
        (Some(_), Some(_)) => return Err("both assume_role and role_arn are set".to_owned()),
        (None, Some(arn)) => Some(Role {
            external_id: settings.text("external_id")?,
            ..Role::named(arn, settings.text("session_name")?)
        }),
        (role, None) => role,
    };
    let source = match role {
        Some(role) => AwsSource::Role {
            role,
            source: Box::new(source),
        },
        None => source,
    };
    Ok((config, source))
}

/// Resolves the `named` paths. If there are none, uses the path in `variable`, or else `default`.
fn paths(
    named: Vec<String>,
    (variable, default): (&str, &str),
    environment: &Environment,
) -> Vec<PathBuf> {
    let named = if named.is_empty() {
        vec![
            environment
                .value(&[variable])
                .unwrap_or_else(|| default.to_owned()),
        ]
    } else {
        named
    };
    named.iter().map(|path| environment.resolve(path)).collect()
}

/// The endpoints that the settings or the backend's own variables name, by service. Older versions
/// allowed them without a scheme.
fn endpoints(
    settings: &mut BackendSettings,
    environment: &Environment,
) -> Result<Vec<(&'static str, String)>, String> {
    let mut named = settings.map("endpoints")?;
    let mut found = Vec::new();
    found.extend(named.remove("sso").map(|url| ("sso", url)));
    for (service, setting) in [
        ("s3", "endpoint"),
        ("sts", "sts_endpoint"),
        ("dynamodb", "dynamodb_endpoint"),
    ] {
        let upper = service.to_uppercase();
        let older = settings.text_or(
            setting,
            environment,
            &[
                &format!("AWS_ENDPOINT_URL_{upper}"),
                &format!("AWS_{upper}_ENDPOINT"),
            ],
        )?;
        found.extend(named.remove(service).or(older).map(|url| (service, url)));
    }

    if let Some(other) = named.keys().find(|service| *service != "iam") {
        return Err(format!(
            "pravo does not support endpoints.{}",
            other.escape_debug()
        ));
    }

    for (_, url) in &mut found {
        if !url.contains("://") {
            *url = format!("https://{url}");
        }
    }
    Ok(found)
}

fn role(settings: &mut BackendSettings) -> Result<Role, String> {
    let arn = settings.required("role_arn")?;
    let named = Role::named(arn, settings.text("session_name")?);
    Ok(Role {
        external_id: settings.text("external_id")?,
        source_identity: settings.text("source_identity")?,
        tags: settings.map("tags")?,
        transitive_tag_keys: settings.list("transitive_tag_keys")?,
        ..with_role_limits(named, settings)?
    })
}

/// Adds the settings that both kinds of role have.
fn with_role_limits(role: Role, settings: &mut BackendSettings) -> Result<Role, String> {
    let seconds = |text: String| {
        humantime::parse_duration(&text)
            .ok()
            .and_then(|duration| duration.as_secs().try_into().ok())
    };
    let seconds = settings
        .text("duration")?
        .map(|text| seconds(text).ok_or("the duration of the role is not of the form 1h30m"))
        .transpose()?;
    Ok(Role {
        seconds,
        policy: settings.text("policy")?,
        policy_arns: settings.list("policy_arns")?,
        ..role
    })
}

fn web_identity(
    settings: &mut BackendSettings,
    environment: &Environment,
) -> Result<AwsSource, String> {
    let arn = settings
        .text_or("role_arn", environment, &["AWS_ROLE_ARN"])?
        .ok_or("assume_role_with_web_identity.role_arn is not set")?;
    let named = Role::named(
        arn,
        settings.text_or("session_name", environment, &["AWS_ROLE_SESSION_NAME"])?,
    );
    let file = settings.text_or(
        "web_identity_token_file",
        environment,
        &["AWS_WEB_IDENTITY_TOKEN_FILE"],
    )?;
    let token = settings
        .text("web_identity_token")?
        .map(WebToken::Given)
        .or(file.map(|path| WebToken::File("web_identity_token_file", path)));
    Ok(AwsSource::WebIdentity {
        role: with_role_limits(named, settings)?,
        token: token.ok_or("assume_role_with_web_identity has no token")?,
    })
}

impl S3 {
    /// Finds out under which spelling of the key the state is stored. Some stores and older
    /// versions of Terraform drop `.` segments from a key. If the segments were kept, the shorter
    /// key names another object.
    async fn stored(&self) -> Result<&StateObjects, StoreFault> {
        let Some((key, literal)) = &self.literal else {
            return Ok(&self.objects);
        };
        match self
            .objects
            .bucket
            .list_paginated(Some(key), PaginatedListOptions::default())
            .await
        {
            // This is how `object_store` reports that it has found such a key.
            Err(object_store::Error::InvalidPath { .. }) => Ok(literal),
            listed => Ok(listed.map(|_| &self.objects)?),
        }
    }
}

impl S3 {
    /// The workspaces whose state is in a listing of their folder, which other projects use too. As
    /// with Terraform, this needs no right to read a state.
    async fn listed_workspaces(&self) -> object_store::Result<Vec<String>> {
        let folder = Path::parse(&self.layout.workspaces)?;
        let mut objects = self.objects.bucket.list(Some(&folder));
        let mut found = Vec::new();
        while let Some(object) = objects.try_next().await? {
            let key = object.location;
            let name = key.prefix_match(&folder).and_then(|mut steps| steps.next());
            let is_state =
                |name: &String| object_path(&self.layout.key(name)).is_ok_and(|own| own == key);
            found.extend(name.map(|name| name.as_ref().to_owned()).filter(is_state));
        }
        Ok(found)
    }

    /// Like [`Self::listed_workspaces`], but with a request for each workspace. This is needed if
    /// the folder has a key such as `a//b`, which fails a listing.
    async fn probed_workspaces(&self) -> Result<Vec<String>, StoreFault> {
        let bucket = &self.objects.bucket;
        let mut found = Vec::new();
        for name in names_after(bucket, &self.layout.workspaces).await? {
            let key = object_path(&self.layout.key(&name)).map_err(StoreFault::Refused)?;
            if find(bucket, &key).await?.is_some() {
                found.push(name);
            }
        }
        Ok(found)
    }
}

#[async_trait]
impl BackendReader for S3 {
    fn place(&self) -> String {
        self.place.clone()
    }

    async fn workspaces(&self) -> Result<Vec<String>, StoreFault> {
        let is_default = self.layout.workspaces.strip_suffix('/') == Some(WORKSPACES);
        let names = match self.listed_workspaces().await {
            Err(object_store::Error::InvalidPath { .. }) => self.probed_workspaces().await,
            listed => listed.map_err(StoreFault::from),
        };
        match names {
            // As in Terraform: a role that is limited to one folder has only the default workspace.
            Err(StoreFault::Forbidden { .. }) if is_default => Ok(Vec::new()),
            names => names,
        }
    }

    async fn workspaces_with_own_state(&self) -> Result<Vec<String>, StoreFault> {
        let folders = names_after(&self.objects.bucket, &self.layout.workspaces).await?;

        // Other projects may have folders there too, and a role need not have access to those.
        let mut found = Vec::new();
        for name in folders {
            let start = self.layout.key(&name) + TerraformBackend::WORKSPACE_STATE_SUFFIX;
            match names_after(&self.objects.bucket, &start).await {
                Ok(states) if !states.is_empty() => found.push(name),
                Ok(_) | Err(StoreFault::Forbidden { .. }) => {}
                Err(fault) => return Err(fault),
            }
        }
        Ok(found)
    }

    fn store(&self, name: &str) -> RemoteStore {
        let StateObjects {
            bucket, uploads, ..
        } = &self.objects;
        let objects = BucketPrefix::at(name, Ok(bucket.clone()));
        RemoteStore {
            server: self.server.clone(),
            objects: objects.map(|objects| Arc::new(objects.with_uploads(uploads.clone())) as _),
        }
    }

    fn updater(&self) -> &dyn BackendUpdater {
        self
    }

    async fn state(&self) -> Result<Option<Vec<u8>>, StoreFault> {
        if let Some(accounts) = &self.accounts {
            accounts.check(&self.objects.bucket).await?;
        }
        self.read_state().await
    }

    fn owner_name(&self) -> String {
        self.objects.owner.to_string()
    }

    async fn owner(&self) -> Result<Option<Vec<u8>>, StoreFault> {
        let stored = self.stored().await?;
        download(&stored.bucket, &stored.owner).await
    }

    async fn set_owner(&self, text: &str) -> Result<(), StoreFault> {
        let stored = self.stored().await?;
        let uploads = &stored.uploads;
        let options = PutOptions::default();
        uploads
            .put(&stored.owner, text.as_bytes(), options)
            .await
            .map(drop)
    }

    async fn lock(&self) -> Result<Option<Vec<u8>>, StoreFault> {
        let stored = self.stored().await?;
        if self.uses_lock_file
            && let Some(lock) = download(&stored.bucket, &stored.lock).await?
        {
            return Ok(Some(lock));
        }
        let Some(table) = &self.lock_table else {
            return Ok(None);
        };
        table.read(&self.objects.bucket).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_older_variable_for_the_metadata_service_comes_last() {
        let (older, current) = (
            ("AWS_METADATA_URL", "http://old/latest"),
            "AWS_EC2_METADATA_SERVICE_ENDPOINT",
        );
        for (value, expected) in [("", "http://old"), ("http://new", "http://new")] {
            let environment = Environment::from_iter([older, (current, value)]);
            assert_eq!(
                with_metadata_url(&environment).text(current),
                Some(expected)
            );
        }
    }
}
