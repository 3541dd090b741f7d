//! Asks Azure Resource Manager for a storage account's access key, as Terraform's backend does.

use async_trait::async_trait;
use http::Request;
use object_store::azure::{
    AzureAccessKey, AzureCredential, AzureCredentialProvider, MicrosoftAzureBuilder,
};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use pravo_files::Environment;
use serde::Deserialize;
use url::Url;

use super::principal::Principal;
use super::{ACCOUNT_SECRETS, Cloud, Config, LOG_IN, cli_token, help_for_cli, terraform_tenant};
use crate::command::SecretCommand;
use crate::login::names::label;
use crate::login::network::Network;
use crate::login::variables::Variables as _;
use crate::login::{self, Issued, Login, LoginClient, LoginError, LoginFailure};

const IDENTITY_SERVICE: &str = "http://169.254.169.254/metadata/identity/oauth2/token";
const SEGMENT: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// The key of an account in a resource group, which is looked up on first use. `None` if the login
/// is not that of a principal.
pub fn account_key(
    group: String,
    account: String,
    cloud: Cloud,
    network: &Network,
) -> Result<Option<AzureCredentialProvider>, String> {
    let environment = network.environment.clone();
    if environment
        .value(&ACCOUNT_SECRETS.map(|(name, _)| name))
        .is_some()
    {
        return Ok(None);
    }
    Ok(Some(login::provider(AccountKeyLookup {
        group,
        account,
        principal: Principal::from_variables(
            &Config(MicrosoftAzureBuilder::new()),
            cloud,
            network,
        )?,
        manager: format!("https://{}", cloud.management),
        client: LoginClient::new(network),
        environment,
    })))
}

struct AccountKeyLookup {
    group: String,
    account: String,
    /// `None` for the user of the Azure CLI.
    principal: Option<Principal>,
    /// The URL of the cloud's Resource Manager.
    manager: String,
    client: LoginClient,
    environment: Environment,
}

#[async_trait]
impl Login for AccountKeyLookup {
    type Credential = AzureCredential;

    async fn fetch(&self) -> Result<Issued<AzureCredential>, LoginFailure> {
        let key = self.key(&self.token().await?).await.map_err(|failure| {
            failure.explain(
                "the credentials have no role for the blob, and cannot look up the account's key",
                "Check resource_group_name and subscription_id. The credentials need the role \
                 Storage Blob Data Contributor, or one that may list the account's keys.",
            )
        })?;
        Ok(Issued::until(AzureCredential::AccessKey(key), None))
    }
}

impl AccountKeyLookup {
    async fn token(&self) -> Result<String, LoginFailure> {
        let scope = format!("{}/.default", self.manager);
        let environment = &self.environment;
        let token = match &self.principal {
            Some(Principal::Application(application)) => {
                let issued = application
                    .fetch(&scope, environment, |token| token)
                    .await?;
                Ok(issued.credential.to_string())
            }
            Some(Principal::Managed { client_id }) => {
                self.managed_token(client_id.as_deref()).await
            }
            None => cli_token(&scope, terraform_tenant(environment), environment)
                .await
                .map(|printed| printed.access_token),
        };
        let help = match self.principal {
            Some(_) => LOG_IN.to_owned(),
            None => help_for_cli(environment),
        };
        token.map_err(|failure| failure.explain("cannot log in to Azure Resource Manager", help))
    }

    /// Gets a token for Resource Manager from the managed identity. `object_store` can ask only for
    /// access to storage.
    async fn managed_token(&self, client_id: Option<&str>) -> Result<String, LoginError> {
        #[derive(Deserialize)]
        struct Answer {
            access_token: String,
        }

        let service = self.environment.value(&["ARM_MSI_ENDPOINT"]);
        let query = [("api-version", "2018-02-01"), ("resource", &self.manager)];
        let url = Url::parse_with_params(
            service.as_deref().unwrap_or(IDENTITY_SERVICE),
            query
                .into_iter()
                .chain(client_id.map(|id| ("client_id", id))),
        )
        .map_err(|_| "msi_endpoint is not a URL".to_owned())?;
        let request = Request::get(url.as_str()).header("Metadata", "true");
        let answer: Answer = LoginClient::for_metadata()?
            .json(request, String::new())
            .await?;
        Ok(answer.access_token)
    }

    async fn subscription(&self) -> Result<String, LoginError> {
        #[derive(Deserialize)]
        struct Selected {
            id: String,
        }

        match (
            self.environment.value(&["ARM_SUBSCRIPTION_ID"]),
            &self.principal,
        ) {
            (Some(id), _) => Ok(id),
            (None, Some(_)) => Err("subscription_id is not set".to_owned().into()),
            (None, None) => {
                let command = SecretCommand::new("az", &self.environment)
                    .args(["account", "show", "--output", "json"]);
                Ok(login::run::<Selected>(command).await?.id)
            }
        }
    }

    async fn key(&self, token: &str) -> Result<AzureAccessKey, LoginError> {
        #[derive(Deserialize)]
        struct Answer {
            keys: Vec<Key>,
        }

        #[derive(Deserialize)]
        struct Key {
            value: String,
        }

        let subscription = self.subscription().await?;
        let url = format!(
            "{}/subscriptions/{}/resourceGroups/{}/providers/Microsoft.Storage/storageAccounts/{}/\
             listKeys?api-version=2023-01-01",
            self.manager,
            label("subscription", &subscription)?,
            utf8_percent_encode(&self.group, SEGMENT),
            label("account", &self.account)?,
        );
        let request = Request::post(url)
            .header("Authorization", format!("Bearer {token}"))
            .header("Content-Length", "0");
        let answer: Answer = self.client.json(request, String::new()).await?;
        let key = answer
            .keys
            .first()
            .and_then(|key| AzureAccessKey::try_new(&key.value).ok());
        Ok(key.ok_or_else(|| "the response has no valid key".to_owned())?)
    }
}
