//! Credentials, region and endpoint as AWS's tools find them. `object_store` knows variables, web identity, containers and instance
//! roles; profiles are read here. For roles and single sign-on in a profile, the `aws` program is asked.

use std::collections::HashMap;
use std::io;
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use ini::{Ini, ParseOption};
use object_store::CredentialProvider;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, AwsCredential};
use pravo_model::settings::Bucket;
use serde::Deserialize;
use tokio::sync::Mutex;

use super::Fault;
use super::names::{endpoint, label};
use crate::system::{MAX_SECRET, output, user_file, variable};

/// How long before their end credentials are fetched anew.
const MARGIN: Duration = Duration::from_secs(120);

type Profile = HashMap<String, String>;

pub(super) fn builder(bucket: &Bucket) -> Result<AmazonS3Builder, String> {
    let chosen = bucket.profile.clone().or_else(|| variable("AWS_PROFILE"));
    let name = chosen.as_deref().unwrap_or("default");
    let profile = profile(name)?;
    if chosen.is_some() && profile.is_empty() {
        return Err(format!("AWS's configuration files have no profile {name:?}"));
    }
    let setting = |written: &Option<String>, variables: [&str; 2], key: &str| {
        written.clone().or_else(|| variables.into_iter().find_map(variable)).or_else(|| profile.get(key).cloned())
    };
    let mut builder = from_variables();
    if let Some(region) = setting(&bucket.region, ["AWS_REGION", "AWS_DEFAULT_REGION"], "region") {
        builder = builder.with_region(label("region", &region)?);
    }
    if let Some(url) = setting(&bucket.endpoint, ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"], "endpoint_url") {
        builder = builder.with_config(AmazonS3ConfigKey::S3Endpoint, endpoint(&url)?);
    }
    let any_set = |names: &[&str]| names.iter().any(|name| variable(name).is_some());
    if bucket.profile.is_none() && any_set(&["AWS_ACCESS_KEY_ID", "AWS_WEB_IDENTITY_TOKEN_FILE"]) {
        return Ok(builder);
    }
    if let Some(credentials) = Credentials::of(name, &profile) {
        return Ok(builder.with_credentials(Arc::new(credentials)));
    }
    let in_container = any_set(&["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"])
        || any_set(&["AWS_CONTAINER_CREDENTIALS_FULL_URI"]) && any_set(&["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"]);
    if !in_container && variable("AWS_EC2_METADATA_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        return Err("no credentials were found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE".to_owned());
    }
    Ok(builder)
}

/// As `from_env`, but without the empty variables and the stray line ends that CI systems produce.
fn from_variables() -> AmazonS3Builder {
    let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok()).filter(|name| name.starts_with("AWS_"));
    let known = names.filter_map(|name| Some((name.to_ascii_lowercase().parse().ok()?, variable(&name)?)));
    known.fold(AmazonS3Builder::new(), |builder, (key, value)| builder.with_config(key, value.trim()))
}

fn profile(name: &str) -> Result<Profile, String> {
    let mut profile = Profile::new();
    for path in [user_file("AWS_CONFIG_FILE", ".aws/config"), user_file("AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials")].into_iter().flatten() {
        let text = match pravo_files::read_text(&path, MAX_SECRET) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            text => text.map_err(|error| format!("{}: {error}", path.display()))?,
        };
        let options = ParseOption { enabled_quote: false, enabled_escape: false, ..ParseOption::default() };
        let file = Ini::load_from_str_opt(&text, options).map_err(|error| format!("{}:{error}", path.display()))?;
        for section in [name.to_owned(), format!("profile {name}")].into_iter().filter_map(|section| file.section(Some(section))) {
            profile.extend(section.iter().map(|(key, value)| (key.to_ascii_lowercase(), value.to_owned())));
        }
    }
    Ok(profile)
}

/// The credentials of a profile.
#[derive(Debug)]
enum Credentials {
    Fixed(Arc<AwsCredential>),
    Process { program: &'static str, arguments: Vec<String>, last: Mutex<Option<(Arc<AwsCredential>, Option<SystemTime>)>> },
}

/// What a credential process prints.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Printed {
    access_key_id: String,
    secret_access_key: String,
    session_token: Option<String>,
    expiration: Option<String>,
}

impl Credentials {
    fn of(name: &str, profile: &Profile) -> Option<Self> {
        let get = |key: &str| profile.get(key).cloned();
        let process =
            |program, words: &[&str]| Self::Process { program, arguments: words.iter().map(|&word| word.into()).collect(), last: Mutex::default() };
        if ["role_arn", "sso_session", "sso_start_url", "login_session"].into_iter().any(|key| profile.contains_key(key)) {
            return Some(process("aws", &["configure", "export-credentials", "--format", "process", "--profile", name]));
        }
        match get("aws_access_key_id").zip(get("aws_secret_access_key")) {
            Some((key_id, secret_key)) => Some(Self::Fixed(Arc::new(AwsCredential { key_id, secret_key, token: get("aws_session_token") }))),
            None => Some(process("sh", &["-c", &get("credential_process")?])),
        }
    }
}

async fn run(program: &'static str, arguments: Vec<String>) -> io::Result<(Arc<AwsCredential>, Option<SystemTime>)> {
    let printed = tokio::task::spawn_blocking(move || output(Command::new(program).args(arguments))).await??;
    let printed: Printed = serde_json::from_slice(&printed).map_err(|_| io::Error::other("it printed no credentials"))?;
    // An end in another time zone is not understood: those credentials are fetched anew after a while.
    let end = |text: String| humantime::parse_rfc3339(&text.replace("+00:00", "Z")).unwrap_or_else(|_| SystemTime::now() + 2 * MARGIN);
    let credential = AwsCredential { key_id: printed.access_key_id, secret_key: printed.secret_access_key, token: printed.session_token };
    Ok((Arc::new(credential), printed.expiration.map(end)))
}

#[async_trait]
impl CredentialProvider for Credentials {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        let (program, arguments, mut last) = match self {
            Self::Fixed(credential) => return Ok(credential.clone()),
            Self::Process { program, arguments, last } => (program, arguments, last.lock().await),
        };
        if let Some((credential, _)) = last.as_ref().filter(|(_, end)| end.is_none_or(|end| SystemTime::now() + MARGIN < end)) {
            return Ok(credential.clone());
        }
        let denied = |error| Fault::Denied(format!("the profile gets its credentials from a program ({program}), which failed: {error}"));
        let fetched =
            run(program, arguments.clone()).await.map_err(|error| object_store::Error::Generic { store: "S3", source: denied(error).into() })?;
        Ok(last.insert(fetched).0.clone())
    }
}
