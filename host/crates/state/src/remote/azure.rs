//! Azure Blob Storage. The `AZURE_*` variables of Azure's libraries take precedence over the
//! `ARM_*` variables of Terraform's backend.

pub(super) mod backend;
mod entra;

use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use object_store::azure::{
    AzureAccessKey, AzureConfigKey, AzureCredential, AzureCredentialProvider, MicrosoftAzureBuilder,
};
use pravo_files::Environment;
use pravo_model::settings::Bucket;
use pravo_net::command::SecretCommand;
use serde::Deserialize;

use self::entra::Federated;
use super::bucket::{Prefix, no_retries};
use super::http::Connector;
use super::login::{self, Explain as _, Issued, Login, LoginClient, LoginConnector, LoginError};
use super::names::{endpoint, label, without_credentials};
use super::network::Network;
use super::variables::{Variables as _, check_credential, is_true};
use super::{Fault, Objects, Store, process, root_cause};

const LOG_IN: &str =
    "Log in with az login, or set the variables of a service principal or of an access key.";
const SCOPE: &str = "https://storage.azure.com/.default";

pub(crate) fn azure(bucket: &Bucket, environment: &Environment) -> Store {
    let config = Config(
        environment
            .config("AZURE_")
            .into_iter()
            .fold(MicrosoftAzureBuilder::new(), |all, (key, value)| {
                all.with_config(key, value)
            }),
    );
    let target = Target::new(bucket, &config, environment);
    let server = target
        .endpoint
        .as_deref()
        .map(without_credentials)
        .or_else(|| target.account.clone());
    Store {
        server,
        objects: open(bucket, config, target, environment),
    }
}

fn open(
    bucket: &Bucket,
    config: Config,
    target: Target,
    environment: &Environment,
) -> Result<Arc<dyn Objects>, String> {
    if let Some(token) = config.get(AzureConfigKey::Token) {
        check_credential("AZURE_STORAGE_TOKEN", &token)?;
    }
    if config.is_on(AzureConfigKey::UseEmulator) {
        process::check_variables(environment, &["AZURITE_BLOB_STORAGE_URL"])?;
    } else if target.account.is_none() {
        return Err("it has no storage account: set account in $settings.state.azure".to_owned());
    }
    let cloud = target.cloud?;
    let mut builder = config.0.clone().with_container_name(&bucket.name);
    if let Some(account) = &target.account {
        builder = builder.with_account(label("account", account)?);
    }
    if let Some(url) = &target.endpoint {
        builder = builder.with_endpoint(endpoint(url)?.to_owned());
    }
    let network = Network::new("AZURE_", environment);
    let login = AzureLogin {
        source: AzureSource::choose(config, cloud, &network)?,
        environment: environment.clone(),
    };
    let builder = builder.with_credentials(login::provider(login));
    Ok(Arc::new(Prefix::new(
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
        let of_cli = || {
            environment
                .value(&["AZURE_STORAGE_ACCOUNT"])
                .filter(|_| !config.is_on(AzureConfigKey::UseEmulator))
        };
        let account = bucket
            .account
            .clone()
            .or_else(|| config.get(AzureConfigKey::AccountName))
            .or_else(of_cli);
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

/// The domains of one of Azure's clouds.
#[derive(Clone, Copy, PartialEq)]
struct Cloud {
    login: &'static str,
    storage: &'static str,
}

const PUBLIC: Cloud = Cloud {
    login: "login.microsoftonline.com",
    storage: "core.windows.net",
};

impl Cloud {
    fn from_variable(environment: &Environment) -> Result<Self, String> {
        match environment
            .value(&["ARM_ENVIRONMENT"])
            .map(|name| name.to_lowercase())
            .as_deref()
        {
            None | Some("public" | "global") => Ok(PUBLIC),
            Some("usgovernment" | "usgovernmentl4" | "usgovernmentl5" | "dod") => Ok(Self {
                login: "login.microsoftonline.us",
                storage: "core.usgovcloudapi.net",
            }),
            Some("china") => Ok(Self {
                login: "login.chinacloudapi.cn",
                storage: "core.chinacloudapi.cn",
            }),
            Some(other) => Err(format!(
                "ARM_ENVIRONMENT is {other:?}, not public, usgovernment or china"
            )),
        }
    }
}

/// The configuration that `object_store` understands.
#[derive(Clone)]
struct Config(MicrosoftAzureBuilder);

impl Config {
    fn get(&self, key: AzureConfigKey) -> Option<String> {
        self.0.get_config_value(&key)
    }

    fn is_on(&self, key: AzureConfigKey) -> bool {
        self.get(key).is_some_and(|value| is_true(&value))
    }

    fn with(self, key: AzureConfigKey, value: Option<String>) -> Self {
        value
            .into_iter()
            .fold(self, |config, value| Self(config.0.with_config(key, value)))
    }

    /// Whether it contains credentials, rather than only selecting the CLI or a managed identity.
    fn has_credentials(&self) -> bool {
        use AzureConfigKey::{
            AccessKey, AuthorityId, ClientId, ClientSecret, FabricSessionToken, FederatedTokenFile,
            SasKey, Token,
        };
        let has = |key| self.get(key).is_some();
        [Token, AccessKey, SasKey, FabricSessionToken]
            .into_iter()
            .any(has)
            || has(ClientId) && has(AuthorityId) && (has(ClientSecret) || has(FederatedTokenFile))
    }

    fn credential_type(&self) -> Option<String> {
        self.get(AzureConfigKey::CredentialType)
            .filter(|kind| kind != "auto")
    }

    fn names_login(&self) -> bool {
        self.has_credentials()
            || self.credential_type().is_some()
            || self.is_on(AzureConfigKey::UseAzureCli)
            || self.is_on(AzureConfigKey::UseEmulator)
    }

    /// The `object_store` credential provider that this configuration selects.
    fn provider(self, network: &Network) -> Result<AzureCredentialProvider, String> {
        if self
            .get(AzureConfigKey::AccessKey)
            .is_some_and(|key| AzureAccessKey::try_new(&key).is_err())
        {
            return Err(
                "the storage account's access key is not valid base64, or contains a line break"
                    .to_owned(),
            );
        }
        let environment = &network.environment;
        if self
            .credential_type()
            .map_or(!self.has_credentials(), |kind| kind == "managed_identity")
        {
            // `object_store` takes the secret of a managed identity from the process.
            process::check_variables(environment, &["IDENTITY_HEADER"])?;
        }
        let token_file = self
            .get(AzureConfigKey::FederatedTokenFile)
            .map(|path| environment.working_directory().join(path));
        let config = self.with(
            AzureConfigKey::FederatedTokenFile,
            token_file.map(|path| path.to_string_lossy().into_owned()),
        );
        let builder = config
            .with(
                AzureConfigKey::MsiEndpoint,
                environment.value(&["IDENTITY_ENDPOINT"]),
            )
            .0
            .with_account("unused")
            .with_container_name("unused");
        let builder = builder
            .with_client_options(network.options.clone())
            .with_retry(no_retries());
        let store = builder
            .with_http_connector(LoginConnector(environment.clone()))
            .build();
        Ok(store
            .map_err(|error| root_cause(&error))?
            .credentials()
            .clone())
    }

    fn managed_identity(self, network: &Network) -> Result<AzureCredentialProvider, String> {
        self.with(
            AzureConfigKey::CredentialType,
            Some("managed_identity".to_owned()),
        )
        .provider(network)
    }
}

struct AzureLogin {
    source: AzureSource,
    environment: Environment,
}

enum AzureSource {
    Library(AzureCredentialProvider),
    Federated(Federated),
    /// The Azure CLI, with a tenant if it should not use its current one.
    Cli(Option<String>),
    /// No login is configured, so the machine's managed identity is tried, and then the CLI. The
    /// first one that works is used from then on.
    Default {
        identity: AzureCredentialProvider,
        may_use_cli: bool,
        uses_cli: OnceLock<bool>,
    },
}

impl AzureSource {
    fn choose(config: Config, cloud: Cloud, network: &Network) -> Result<Self, String> {
        let environment = &network.environment;
        if config.names_login() {
            let uses_cli = config.credential_type().map_or(
                config.is_on(AzureConfigKey::UseAzureCli) && !config.has_credentials(),
                |kind| kind == "azure_cli",
            );
            return if uses_cli {
                Ok(Self::Cli(None))
            } else {
                config.provider(network).map(Self::Library)
            };
        }
        if let Some(source) = Self::of_terraform(&config, cloud, network)? {
            return Ok(source);
        }
        if let Some(key) = environment.value(&["AZURE_STORAGE_KEY"]) {
            return config
                .with(AzureConfigKey::AccessKey, Some(key))
                .provider(network)
                .map(Self::Library);
        }
        if let Some((name, _)) =
            environment.first(&["AZURE_CLIENT_SECRET", "AZURE_FEDERATED_TOKEN_FILE"])
        {
            return Err(format!(
                "{name} is set, but AZURE_CLIENT_ID or AZURE_TENANT_ID is not"
            ));
        }
        Ok(match environment.flag("ARM_USE_CLI") {
            Some(true) => Self::Cli(terraform_tenant(environment)),
            choice => Self::Default {
                identity: config.managed_identity(network)?,
                may_use_cli: choice.is_none(),
                uses_cli: OnceLock::new(),
            },
        })
    }

    /// Checks the `ARM_*` variables in the same order as Terraform's backend.
    fn of_terraform(
        config: &Config,
        cloud: Cloud,
        network: &Network,
    ) -> Result<Option<Self>, String> {
        let environment = &network.environment;
        for (name, key) in [
            ("ARM_ACCESS_KEY", AzureConfigKey::AccessKey),
            ("ARM_SAS_TOKEN", AzureConfigKey::SasKey),
        ] {
            if let Some(secret) = environment.value(&[name]) {
                return Ok(Some(Self::Library(
                    Config(MicrosoftAzureBuilder::new())
                        .with(key, Some(secret))
                        .provider(network)?,
                )));
            }
        }
        if let Some((name, _)) =
            environment.first(&["ARM_CLIENT_CERTIFICATE", "ARM_CLIENT_CERTIFICATE_PATH"])
        {
            return Err(format!(
                "{name} is set, and pravo cannot log in with a certificate: run az login with it, \
                 and set AZURE_USE_AZURE_CLI=true"
            ));
        }
        let client_id = value_or_file("ARM_CLIENT_ID", environment)?
            .or_else(|| config.get(AzureConfigKey::ClientId));
        let authority = config
            .get(AzureConfigKey::AuthorityHost)
            .unwrap_or_else(|| format!("https://{}", cloud.login));
        let principal = |by: &str| {
            let found = client_id.clone().zip(
                terraform_tenant(environment).or_else(|| config.get(AzureConfigKey::AuthorityId)),
            );
            found.ok_or_else(|| format!("{by} is set, but ARM_CLIENT_ID or ARM_TENANT_ID is not"))
        };
        if let Some(secret) = value_or_file("ARM_CLIENT_SECRET", environment)? {
            let (client_id, tenant) = principal("ARM_CLIENT_SECRET")?;
            let builder = MicrosoftAzureBuilder::new()
                .with_client_secret_authorization(client_id, secret, tenant);
            return Ok(Some(Self::Library(
                Config(builder.with_authority_host(endpoint(&authority)?)).provider(network)?,
            )));
        }
        if let Some(by) = ["ARM_USE_OIDC", "ARM_USE_AKS_WORKLOAD_IDENTITY"]
            .into_iter()
            .find(|name| environment.flag(name) == Some(true))
            && let Some(assertion) = entra::Assertion::from_variables(environment)?
        {
            let (client_id, tenant) = principal(by)?;
            let token_url = format!(
                "{}/{}/oauth2/v2.0/token",
                endpoint(&authority)?,
                label("tenant", &tenant)?
            );
            return Ok(Some(Self::Federated(Federated {
                token_url,
                client_id,
                assertion,
                client: LoginClient::new(network),
            })));
        }
        if environment.flag("ARM_USE_MSI") == Some(true) {
            let config = config
                .clone()
                .with(AzureConfigKey::ClientId, client_id)
                .with(
                    AzureConfigKey::MsiEndpoint,
                    environment.value(&["ARM_MSI_ENDPOINT"]),
                );
            return Ok(Some(Self::Library(config.managed_identity(network)?)));
        }
        if environment.flag("ARM_USE_OIDC") == Some(true) {
            return Err(
                "ARM_USE_OIDC is set, but there is no token: GitHub Actions needs the permission \
                 id-token: write, and Azure Pipelines needs SYSTEM_ACCESSTOKEN in the step's env"
                    .to_owned(),
            );
        }
        Ok(None)
    }
}

fn terraform_tenant(environment: &Environment) -> Option<String> {
    environment.value(&["ARM_TENANT_ID"])
}

/// A variable such as `ARM_CLIENT_ID`, or the contents of the file in `ARM_CLIENT_ID_FILE_PATH`.
fn value_or_file(name: &str, environment: &Environment) -> Result<Option<String>, String> {
    let file = format!("{name}_FILE_PATH");
    match (
        environment.value(&[name]),
        environment
            .value(&[&file])
            .map(|path| environment.read_named(&file, &path))
            .transpose()?,
    ) {
        (Some(one), Some(other)) if one != other => {
            Err(format!("{name} differs from the file that {file} names"))
        }
        (one, other) => Ok(one.or(other)),
    }
}

#[async_trait]
impl Login for AzureLogin {
    type Credential = AzureCredential;

    async fn fetch(&self) -> Result<Issued<AzureCredential>, Fault> {
        let of_cli = |failure: LoginError| {
            failure.explain(
                "az account get-access-token returned no credentials",
                LOG_IN,
            )
        };
        let environment = &self.environment;
        match &self.source {
            AzureSource::Library(provider) => from_library(provider).await.map_err(|failure| {
                failure.explain(
                    "cannot log in to Azure",
                    "Check the credentials, or replace them.",
                )
            }),
            AzureSource::Federated(federated) => federated.fetch(environment).await,
            AzureSource::Cli(tenant) => from_cli(tenant.clone(), environment).await.map_err(of_cli),
            AzureSource::Default { uses_cli, .. } if uses_cli.get() == Some(&true) => {
                from_cli(terraform_tenant(environment), environment)
                    .await
                    .map_err(of_cli)
            }
            AzureSource::Default {
                identity,
                may_use_cli,
                uses_cli,
            } => match from_library(identity).await {
                Ok(issued) => {
                    uses_cli.get_or_init(|| false);
                    Ok(issued)
                }
                Err(failure) if uses_cli.get().is_some() => {
                    Err(failure.explain("cannot renew the managed identity's credentials", LOG_IN))
                }
                Err(failure) if !may_use_cli || matches!(failure, LoginError::Busy(_)) => {
                    Err(failure.no_credentials(LOG_IN))
                }
                Err(failure) => {
                    let issued = from_cli(terraform_tenant(environment), environment)
                        .await
                        .map_err(|of_cli| {
                            LoginError::Refused(format!("{failure}; az: {of_cli}"))
                                .no_credentials(LOG_IN)
                        })?;
                    uses_cli.get_or_init(|| true);
                    Ok(issued)
                }
            },
        }
    }
}

async fn from_library(
    provider: &AzureCredentialProvider,
) -> Result<Issued<AzureCredential>, LoginError> {
    let credential = provider.get_credential().await.map_err(LoginError::of)?;
    if let AzureCredential::BearerToken(token) = &*credential {
        check_credential("the access token", token)?;
    }
    Ok(Issued::once(credential))
}

/// Runs `az` here, because `object_store` would block the thread that renews the lease while it
/// waits for the program.
async fn from_cli(
    tenant: Option<String>,
    environment: &Environment,
) -> Result<Issued<AzureCredential>, LoginError> {
    #[derive(Deserialize)]
    struct Printed {
        #[serde(rename = "accessToken")]
        access_token: String,
        /// Older versions print only a local time. Their tokens are valid for at least five
        /// minutes.
        expires_on: Option<u32>,
    }

    let mut command = SecretCommand::new("az", environment).args([
        "account",
        "get-access-token",
        "--output",
        "json",
        "--scope",
        SCOPE,
    ]);
    if let Some(tenant) = tenant {
        command = command.args(["--tenant", &tenant]);
    }
    let printed: Printed = login::run(command).await?;
    check_credential("the access token", &printed.access_token)?;
    let expiry = match printed.expires_on {
        Some(seconds) => SystemTime::UNIX_EPOCH + Duration::from_secs(seconds.into()),
        None => SystemTime::now() + Duration::from_secs(300),
    };
    Ok(Issued::until(
        AzureCredential::BearerToken(printed.access_token),
        Some(expiry),
    ))
}
