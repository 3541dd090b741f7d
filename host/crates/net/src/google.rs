//! Logs in to Google Cloud as Terraform's backend and Google's own libraries do.

mod federation;
mod impersonation;
mod library;

use std::sync::Arc;

use async_trait::async_trait;
use http::Request;
use object_store::StaticCredentialProvider;
use object_store::gcp::{GcpCredential, GcpCredentialProvider, GoogleCloudStorageBuilder};
use pravo_files::Environment;
use serde_json::Value;

use self::federation::Federation;
use self::impersonation::Impersonation;
use self::library::LibraryLogin;
use crate::login::network::Network;
use crate::login::variables::Variables as _;
use crate::login::{
    self, Issued, Login, LoginClient, LoginConnector, LoginFailure, OAuthToken, root_cause,
    without_quotes,
};

const LOG_IN: &str =
    "Log in with gcloud auth application-default login, or set GOOGLE_APPLICATION_CREDENTIALS.";
const SCOPE: &str = "https://www.googleapis.com/auth/cloud-platform";

/// Access tokens that are fetched on first use and renewed. `delegates` are the service accounts
/// through which another one is impersonated.
pub fn credentials(
    source: GoogleSource,
    delegates: &[String],
    network: &Network,
) -> Result<GcpCredentialProvider, String> {
    let environment = &network.environment;
    let client = LoginClient::new(network);
    let mut credentials: GcpCredentialProvider = match source {
        GoogleSource::Token(token) => Arc::new(StaticCredentialProvider::new(bearer(token))),
        GoogleSource::File(CredentialsFile { origin, json }) => {
            provider(&origin, &json, &client, environment)?
        }
        GoogleSource::Metadata => login::provider(MetadataLogin::new(environment)),
    };
    if let Some((name, account)) = environment.first(&[
        "GOOGLE_BACKEND_IMPERSONATE_SERVICE_ACCOUNT",
        "GOOGLE_IMPERSONATE_SERVICE_ACCOUNT",
    ]) {
        let url = impersonation::url_of(&account)
            .ok_or_else(|| format!("{name} is not the email address of a service account"))?;
        let delegates = delegates
            .iter()
            .map(|name| {
                format!(
                    "projects/-/serviceAccounts/{}",
                    name.rsplit('/').next().unwrap_or(name)
                )
                .into()
            })
            .collect();
        credentials = login::provider(Impersonation {
            url,
            delegates,
            source: credentials,
            client,
        });
    }
    Ok(credentials)
}

/// Where a login comes from.
pub enum GoogleSource {
    Token(String),
    File(CredentialsFile),
    Metadata,
}

impl GoogleSource {
    /// The endpoint of an emulator, which a credentials file can name.
    pub fn base_url(&self) -> Option<String> {
        if let Self::File(file) = self {
            text(&file.json, "gcs_base_url")
        } else {
            None
        }
    }

    /// Checks the variables of `object_store`, and then those of Terraform.
    pub fn choose(environment: &Environment) -> Result<Self, String> {
        if let Some(token) = environment.credential(&["GOOGLE_BEARER_TOKEN"])? {
            return Ok(Self::Token(token));
        }

        let in_working_directory = |path: &str| environment.working_directory().join(path);
        // Some pipelines use this variable for the email address of a service account.
        let is_address = |value: &str| {
            value.contains('@') && !value.starts_with('{') && !in_working_directory(value).exists()
        };
        let account = environment
            .first(&["GOOGLE_SERVICE_ACCOUNT"])
            .filter(|(_, value)| !is_address(value));
        if let Some((name, value)) = environment
            .first(&["GOOGLE_SERVICE_ACCOUNT_KEY", "GOOGLE_SERVICE_ACCOUNT_PATH"])
            .or(account)
        {
            return CredentialsFile::read(name, &value, environment).map(Self::File);
        }
        if let Some(source) = Self::of_terraform(environment)? {
            return Ok(source);
        }
        // Google's tools do not read this variable, but `object_store` does.
        let key = environment
            .value(&["SERVICE_ACCOUNT"])
            .filter(|path| in_working_directory(path).is_file())
            .and_then(|path| CredentialsFile::read("SERVICE_ACCOUNT", &path, environment).ok());
        Ok(key
            .filter(|key| key.json.get("private_key").is_some())
            .map_or(Self::Metadata, Self::File))
    }

    /// Checks the same places as Terraform's backend, in the same order.
    pub fn of_terraform(environment: &Environment) -> Result<Option<Self>, String> {
        if let Some(token) = environment.credential(&["GOOGLE_OAUTH_ACCESS_TOKEN"])? {
            return Ok(Some(Self::Token(token)));
        }
        let directories = environment
            .value(&["CLOUDSDK_CONFIG"])
            .into_iter()
            .chain(["~/.config/gcloud".to_owned()]);
        let mut defaults = directories.map(|directory| {
            environment
                .expand_home(&directory)
                .join("application_default_credentials.json")
        });
        let default = || {
            defaults
                .find(|path| environment.working_directory().join(path).exists())
                .map(|path| ("gcloud", path.to_string_lossy().into_owned()))
        };
        let named = environment
            .first(&[
                "GOOGLE_BACKEND_CREDENTIALS",
                "GOOGLE_CREDENTIALS",
                "GOOGLE_APPLICATION_CREDENTIALS",
            ])
            .or_else(default);
        named
            .map(|(name, value)| CredentialsFile::read(name, &value, environment).map(Self::File))
            .transpose()
    }
}

/// A credentials file.
pub struct CredentialsFile {
    /// How error messages refer to it.
    origin: String,
    json: Value,
}

impl CredentialsFile {
    /// `value` is either the file's path or its contents.
    fn read(setting: &str, value: &str, environment: &Environment) -> Result<Self, String> {
        let contents = value.trim_start_matches('\u{feff}');
        let (origin, text) = if contents.starts_with('{') {
            (format!("the credentials in {setting}"), contents.to_owned())
        } else {
            (
                format!("the credentials in {value} (from {setting})"),
                environment.read_named(setting, value)?,
            )
        };
        let json = serde_json::from_str(&text).map_err(|error| {
            format!(
                "{origin} are not JSON: {}",
                without_quotes(&error.to_string())
            )
        })?;
        Ok(Self { origin, json })
    }
}

/// The login that a credentials file describes.
fn provider(
    origin: &str,
    json: &Value,
    client: &LoginClient,
    environment: &Environment,
) -> Result<GcpCredentialProvider, String> {
    let impersonated = text(json, "service_account_impersonation_url");
    let source = match text(json, "type").as_deref() {
        None | Some("service_account") => return service_account(origin, json, environment),
        Some("impersonated_service_account") => match json.get("source_credentials") {
            Some(source) if impersonated.is_some() => {
                provider(origin, source, client, environment)?
            }
            _ => {
                return Err(format!(
                    "{origin} are missing source_credentials or service_account_impersonation_url"
                ));
            }
        },
        Some(_) => match Federation::new(origin, json, client, environment) {
            Some(federation) => login::provider(federation),
            None => login::provider(LibraryLogin::new(origin, json, environment)?),
        },
    };

    let Some(url) = impersonated else {
        return Ok(source);
    };
    let delegates = json
        .get("delegates")
        .and_then(Value::as_array)
        .cloned()
        .unwrap_or_default();
    Ok(login::provider(Impersonation {
        url,
        delegates,
        source,
        client: client.clone(),
    }))
}

/// The login with a service account's key. `object_store` signs its tokens locally, without sending
/// a request.
fn service_account(
    origin: &str,
    json: &Value,
    environment: &Environment,
) -> Result<GcpCredentialProvider, String> {
    let builder = GoogleCloudStorageBuilder::new()
        .with_bucket_name("unused")
        .with_service_account_key(json.to_string());
    let store = builder
        .with_http_connector(LoginConnector(environment.clone()))
        .build();
    let store = store.map_err(|error| {
        format!(
            "{origin} contain no valid service account key: {}",
            without_quotes(&root_cause(&error))
        )
    })?;
    Ok(store.credentials().clone())
}

fn text(json: &Value, field: &str) -> Option<String> {
    json.get(field)?
        .as_str()
        .filter(|text| !text.is_empty())
        .map(str::to_owned)
}

fn bearer(bearer: String) -> GcpCredential {
    GcpCredential { bearer }
}

/// The machine's service account. The library's client is not used because it has no timeout, and
/// most machines have no metadata service.
struct MetadataLogin {
    host: String,
}

impl MetadataLogin {
    fn new(environment: &Environment) -> Self {
        let host =
            environment.value(&["GCE_METADATA_HOST", "GCE_METADATA_ROOT", "GCE_METADATA_IP"]);
        Self {
            host: host.unwrap_or_else(|| "169.254.169.254".to_owned()),
        }
    }
}

#[async_trait]
impl Login for MetadataLogin {
    type Credential = GcpCredential;

    async fn fetch(&self) -> Result<Issued<GcpCredential>, LoginFailure> {
        let request = Request::get(format!(
            "http://{}/computeMetadata/v1/instance/service-accounts/default/token",
            self.host
        ));
        let request = request.header("Metadata-Flavor", "Google");
        let issued = async {
            LoginClient::for_metadata()?
                .json::<OAuthToken>(request, String::new())
                .await?
                .issue(bearer)
        };
        issued
            .await
            .map_err(|failure| failure.no_credentials(LOG_IN))
    }
}
