//! Logs in to Azure Storage. The `AZURE_*` variables of Azure's libraries take precedence over the
//! `ARM_*` variables of Terraform's backend.

mod account_key;
mod config;
mod entra;
mod principal;

use std::sync::OnceLock;
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use object_store::azure::{
    AzureConfigKey, AzureCredential, AzureCredentialProvider, MicrosoftAzureBuilder,
};
use pravo_files::Environment;
use serde::Deserialize;

pub use self::account_key::account_key;
pub use self::config::Config;
use self::entra::Application;
use self::principal::Principal;
use crate::command::SecretCommand;
use crate::login::network::Network;
use crate::login::variables::{Variables as _, check_credential};
use crate::login::{self, Issued, Login, LoginError, LoginFailure};

const LOG_IN: &str =
    "Log in with az login, or set the variables of a service principal or of an access key.";
const NO_OIDC_TOKEN: &str = "ARM_USE_OIDC is set, but there is no token: GitHub Actions needs the \
                             permission id-token: write, and Azure Pipelines needs \
                             SYSTEM_ACCESSTOKEN in the step's env";
const SCOPE: &str = "https://storage.azure.com/.default";

/// The variables that give access to an account without a principal.
const ACCOUNT_SECRETS: [(&str, AzureConfigKey); 2] = [
    ("ARM_ACCESS_KEY", AzureConfigKey::AccessKey),
    ("ARM_SAS_TOKEN", AzureConfigKey::SasKey),
];

/// Credentials that are fetched on first use and renewed.
pub fn credentials(
    config: Config,
    cloud: Cloud,
    network: &Network,
) -> Result<AzureCredentialProvider, String> {
    Ok(login::provider(AzureLogin {
        source: AzureSource::choose(config, cloud, network)?,
        environment: network.environment.clone(),
    }))
}

/// Like [`credentials`], with only the logins of Terraform's backend.
pub fn terraform_credentials(
    cloud: Cloud,
    network: &Network,
) -> Result<AzureCredentialProvider, String> {
    let environment = &network.environment;
    let source =
        match AzureSource::of_terraform(&Config(MicrosoftAzureBuilder::new()), cloud, network)? {
            Some(source) => source,
            None if asks_for_oidc(environment) => AzureSource::instead_of_oidc(environment)?,
            None if environment.flag("ARM_USE_CLI") == Some(false) => {
                return Err("use_cli is false, and no other login is configured".to_owned());
            }
            None => AzureSource::Cli(terraform_tenant(environment)),
        };
    Ok(login::provider(AzureLogin {
        source,
        environment: environment.clone(),
    }))
}

/// The domains of one of Azure's clouds.
#[derive(Clone, Copy, PartialEq)]
pub struct Cloud {
    login: &'static str,
    management: &'static str,
    pub storage: &'static str,
}

pub const PUBLIC: Cloud = Cloud {
    login: "login.microsoftonline.com",
    management: "management.azure.com",
    storage: "core.windows.net",
};

impl Cloud {
    pub fn from_variable(environment: &Environment) -> Result<Self, String> {
        match environment
            .value(&["ARM_ENVIRONMENT"])
            .map(|name| name.to_lowercase())
            .as_deref()
        {
            None | Some("public" | "global") => Ok(PUBLIC),
            Some("usgovernment" | "usgovernmentl4" | "usgovernmentl5" | "dod") => Ok(Self {
                login: "login.microsoftonline.us",
                management: "management.usgovcloudapi.net",
                storage: "core.usgovcloudapi.net",
            }),
            Some("china") => Ok(Self {
                login: "login.chinacloudapi.cn",
                management: "management.chinacloudapi.cn",
                storage: "core.chinacloudapi.cn",
            }),
            Some(other) => Err(format!(
                "ARM_ENVIRONMENT is {other:?}, not public, usgovernment or china"
            )),
        }
    }
}

struct AzureLogin {
    source: AzureSource,
    environment: Environment,
}

enum AzureSource {
    Library(AzureCredentialProvider),
    Application(Box<Application>),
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
    /// Chooses the login: from the `AZURE_*` variables, then from the `ARM_*` variables, and
    /// otherwise the machine's identity or the CLI.
    fn choose(config: Config, cloud: Cloud, network: &Network) -> Result<Self, String> {
        let environment = &network.environment;
        if config.names_login() {
            let uses_cli = match config.credential_type() {
                Some(kind) => kind == "azure_cli",
                None => config.is_on(AzureConfigKey::UseAzureCli) && !config.has_credentials(),
            };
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

        if asks_for_oidc(environment) {
            return Self::instead_of_oidc(environment);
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

    /// The login if OIDC is asked for, but there is no token. It is never the machine's identity,
    /// because a job that lacks its token must not go on as its runner.
    fn instead_of_oidc(environment: &Environment) -> Result<Self, String> {
        if environment.flag("ARM_USE_CLI") == Some(false) {
            return Err(NO_OIDC_TOKEN.to_owned());
        }
        Ok(Self::Cli(terraform_tenant(environment)))
    }

    /// Checks the `ARM_*` variables in the same order as Terraform's backend.
    fn of_terraform(
        config: &Config,
        cloud: Cloud,
        network: &Network,
    ) -> Result<Option<Self>, String> {
        let environment = &network.environment;
        for (name, key) in ACCOUNT_SECRETS {
            if let Some(secret) = environment.value(&[name]) {
                return Ok(Some(Self::Library(
                    Config(MicrosoftAzureBuilder::new())
                        .with(key, Some(secret))
                        .provider(network)?,
                )));
            }
        }
        Ok(match Principal::from_variables(config, cloud, network)? {
            Some(Principal::Application(application)) => Some(Self::Application(application)),
            Some(Principal::Managed { client_id }) => {
                let config = config
                    .clone()
                    .with(AzureConfigKey::ClientId, client_id)
                    .with(
                        AzureConfigKey::MsiEndpoint,
                        environment.value(&["ARM_MSI_ENDPOINT"]),
                    );
                Some(Self::Library(config.managed_identity(network)?))
            }
            None => None,
        })
    }
}

fn asks_for_oidc(environment: &Environment) -> bool {
    environment.flag("ARM_USE_OIDC") == Some(true)
}

/// The advice if `az` has no credentials. In a pipeline, the cause is rather a missing OIDC token.
fn help_for_cli(environment: &Environment) -> String {
    if asks_for_oidc(environment) {
        format!("{NO_OIDC_TOKEN}. Outside a pipeline, log in with az login.")
    } else {
        LOG_IN.to_owned()
    }
}

fn terraform_tenant(environment: &Environment) -> Option<String> {
    environment.value(&["ARM_TENANT_ID"])
}

#[async_trait]
impl Login for AzureLogin {
    type Credential = AzureCredential;

    async fn fetch(&self) -> Result<Issued<AzureCredential>, LoginFailure> {
        let of_cli = |failure: LoginError| {
            failure.explain(
                "az account get-access-token returned no credentials",
                help_for_cli(&self.environment),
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
            AzureSource::Application(application) => {
                application
                    .fetch(SCOPE, environment, AzureCredential::BearerToken)
                    .await
            }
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

                // The managed identity has worked before, so the CLI would log in as somebody else.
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

#[derive(Deserialize)]
struct CliToken {
    #[serde(rename = "accessToken")]
    access_token: String,
    /// Older versions print only a local time. Their tokens are valid for at least five minutes.
    expires_on: Option<u32>,
}

/// Gets a token from the Azure CLI. pravo runs `az` itself, because `object_store` would block the
/// thread that renews the lease while it waits for the program.
async fn cli_token(
    scope: &str,
    tenant: Option<String>,
    environment: &Environment,
) -> Result<CliToken, LoginError> {
    let mut command = SecretCommand::new("az", environment).args([
        "account",
        "get-access-token",
        "--output",
        "json",
        "--scope",
        scope,
    ]);
    if let Some(tenant) = tenant {
        command = command.args(["--tenant", &tenant]);
    }
    let printed: CliToken = login::run(command).await?;
    check_credential("the access token", &printed.access_token)?;
    Ok(printed)
}

async fn from_cli(
    tenant: Option<String>,
    environment: &Environment,
) -> Result<Issued<AzureCredential>, LoginError> {
    let printed = cli_token(SCOPE, tenant, environment).await?;
    let expiry = match printed.expires_on {
        Some(seconds) => SystemTime::UNIX_EPOCH + Duration::from_secs(seconds.into()),
        None => SystemTime::now() + Duration::from_secs(300),
    };
    Ok(Issued::until(
        AzureCredential::BearerToken(printed.access_token),
        Some(expiry),
    ))
}
