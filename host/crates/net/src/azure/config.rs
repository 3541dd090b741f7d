//! The settings and logins that `object_store` implements.

use object_store::azure::{
    AzureAccessKey, AzureConfigKey, AzureCredentialProvider, MicrosoftAzureBuilder,
};
use pravo_files::Environment;

use crate::login::network::{Network, no_retries};
use crate::login::variables::{Variables as _, is_true};
use crate::login::{LoginConnector, process, root_cause};

/// A signature becomes part of each URL, and `object_store` panics if that exceeds 64 KiB.
const MAX_SIGNATURE: usize = 16 << 10;

/// The configuration that `object_store` understands.
#[derive(Clone)]
pub struct Config(pub(super) MicrosoftAzureBuilder);

impl Config {
    /// Reads the `AZURE_*` variables.
    pub fn from_variables(environment: &Environment) -> Self {
        Self(
            environment
                .config("AZURE_")
                .into_iter()
                .fold(MicrosoftAzureBuilder::new(), |all, (key, value)| {
                    all.with_config(key, value)
                }),
        )
    }

    /// A builder for a store with this configuration.
    pub fn builder(&self) -> MicrosoftAzureBuilder {
        self.0.clone()
    }

    pub fn get(&self, key: AzureConfigKey) -> Option<String> {
        self.0.get_config_value(&key)
    }

    pub fn is_on(&self, key: AzureConfigKey) -> bool {
        self.get(key).is_some_and(|value| is_true(&value))
    }

    pub(super) fn with(self, key: AzureConfigKey, value: Option<String>) -> Self {
        match value {
            Some(value) => Self(self.0.with_config(key, value)),
            None => self,
        }
    }

    /// Whether it contains credentials, rather than only selecting the CLI or a managed identity.
    pub(super) fn has_credentials(&self) -> bool {
        use AzureConfigKey::{
            AccessKey, AuthorityId, ClientId, ClientSecret, FabricSessionToken, FederatedTokenFile,
            SasKey, Token,
        };
        let has = |key| self.get(key).is_some();
        [Token, AccessKey, SasKey, FabricSessionToken]
            .into_iter()
            .any(has)
            || (has(ClientId) && has(AuthorityId) && (has(ClientSecret) || has(FederatedTokenFile)))
    }

    pub(super) fn credential_type(&self) -> Option<String> {
        self.get(AzureConfigKey::CredentialType)
            .filter(|kind| kind != "auto")
    }

    /// Whether the configuration selects a way to log in.
    pub fn names_login(&self) -> bool {
        self.has_credentials()
            || self.credential_type().is_some()
            || self.is_on(AzureConfigKey::UseAzureCli)
            || self.is_on(AzureConfigKey::UseEmulator)
    }

    /// The `object_store` credential provider that this configuration selects.
    pub(super) fn provider(self, network: &Network) -> Result<AzureCredentialProvider, String> {
        if self
            .get(AzureConfigKey::AccessKey)
            .is_some_and(|key| AzureAccessKey::try_new(&key).is_err())
        {
            return Err(
                "the storage account's access key is not valid base64, or contains a line break"
                    .to_owned(),
            );
        }
        if self
            .get(AzureConfigKey::SasKey)
            .is_some_and(|token| token.len() > MAX_SIGNATURE)
        {
            return Err(format!(
                "the SAS token is longer than {MAX_SIGNATURE} bytes; copy it again"
            ));
        }

        let environment = &network.environment;
        let uses_managed_identity = match self.credential_type() {
            Some(kind) => kind == "managed_identity",
            None => !self.has_credentials(),
        };
        if uses_managed_identity {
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

        // `object_store` exposes its credential provider only through a store, which is otherwise
        // unused.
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

    pub(super) fn managed_identity(
        self,
        network: &Network,
    ) -> Result<AzureCredentialProvider, String> {
        self.with(
            AzureConfigKey::CredentialType,
            Some("managed_identity".to_owned()),
        )
        .provider(network)
    }
}
