//! Logs in to Azure Storage. The `AZURE_*` variables of Azure's libraries take precedence over the
//! `ARM_*` variables of Terraform's backend.

mod config;
mod entra;

use std::sync::OnceLock;
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use object_store::azure::{
    AzureConfigKey, AzureCredential, AzureCredentialProvider, MicrosoftAzureBuilder,
};
use pravo_files::Environment;
use serde::Deserialize;

pub use self::config::Config;
use self::entra::Federated;
use crate::command::SecretCommand;
use crate::login::names::{endpoint, label};
use crate::login::network::Network;
use crate::login::variables::{Variables as _, check_credential};
use crate::login::{self, Issued, Login, LoginClient, LoginError, LoginFailure};

const LOG_IN: &str =
    "Log in with az login, or set the variables of a service principal or of an access key.";
const SCOPE: &str = "https://storage.azure.com/.default";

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
    pub storage: &'static str,
}

pub const PUBLIC: Cloud = Cloud {
    login: "login.microsoftonline.com",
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

    async fn fetch(&self) -> Result<Issued<AzureCredential>, LoginFailure> {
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
