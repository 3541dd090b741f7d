//! Terraform's `azurerm` backend. Terraform looks up the account's access key unless
//! `use_azuread_auth` is set. pravo does so only if the principal's own roles are not enough.

mod blob;
mod update;

use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use object_store::Attribute;
use object_store::azure::{MicrosoftAzure, MicrosoftAzureBuilder};
use object_store::path::Path;
use pravo_files::Environment;
use pravo_net::azure::{Cloud, account_key, terraform_credentials};
use pravo_net::login::network::{Network, no_retries};

use self::blob::StateBlob;
use crate::remote::backend::{
    BackendReader, BackendSettings, BackendUpdater, SharedClients, TerraformBackend, download,
    find, object_path, owner_path, upload,
};
use crate::remote::bucket::{BucketPrefix, names_after};
use crate::remote::http::Connector;
use crate::remote::names::{endpoint, label, without_credentials};
use crate::remote::variables::Variables as _;
use crate::remote::{RemoteStore, StoreFault, root_cause};

/// The settings that are only about waiting, or are obsolete.
const WITHOUT_EFFECT: [&str; 2] = ["timeout_seconds", "use_microsoft_graph"];

/// OpenTofu's settings for encryption, with their variables. It misspells one of them.
const ENCRYPTION: [(&str, &str); 2] = [
    ("customer_provided_key", "ARM_CUSTOMER_PROVIDED_KEY"),
    ("encryption_scope", "ARM_ENCYRPTION_SCOPE"),
];

/// OpenTofu's name for one of the login settings, and its variable.
const SERVICE_CONNECTION: (&str, &str) = (
    "ado_service_connection_id",
    "ARM_ADO_PIPELINE_SERVICE_CONNECTION_ID",
);

/// Each of these settings has the variable `ARM_NAME`.
const LOGIN_SETTINGS: [&str; 19] = [
    "access_key",
    "ado_pipeline_service_connection_id",
    "client_id",
    "client_id_file_path",
    "client_secret",
    "client_secret_file_path",
    "environment",
    "msi_endpoint",
    "oidc_request_token",
    "oidc_request_url",
    "oidc_token",
    "oidc_token_file_path",
    "sas_token",
    "subscription_id",
    "tenant_id",
    "use_aks_workload_identity",
    "use_cli",
    "use_msi",
    "use_oidc",
];

/// The metadata of a locked blob that describes the lock, in base64.
const LOCK: &str = "terraformlockid";

pub(in crate::remote) struct Azure {
    place: String,
    container: MicrosoftAzure,
    /// The same container with the account's key, if the settings allow looking that up.
    with_account_key: Option<MicrosoftAzure>,
    key: Path,
    owner: Path,
    /// What comes before the name of a workspace.
    workspaces: String,
    server: String,
    blob: StateBlob,
    /// What comes before the suffix of a copy.
    copies: String,
    /// Whether the blob gets a snapshot before each write.
    takes_snapshots: bool,
    /// The ID of the lease, while this run holds it.
    lease: Mutex<Option<String>>,
}

pub(in crate::remote) fn open(
    settings: &mut BackendSettings,
    workspace: &str,
    shared: &SharedClients<'_>,
    environment: &Environment,
) -> Result<Azure, String> {
    settings.ignore(&WITHOUT_EFFECT);
    if let Some((name, _)) =
        environment.first(&["ARM_METADATA_HOSTNAME", "ARM_METADATA_HOST", "ARM_ENDPOINT"])
    {
        return Err(format!("pravo does not support {name}"));
    }
    if settings.flag("lookup_blob_endpoint")?
        || environment.flag("ARM_USE_DNS_ZONE_ENDPOINT") == Some(true)
    {
        return Err("pravo does not support lookup_blob_endpoint".to_owned());
    }
    for (setting, variable) in ENCRYPTION {
        if let Some((name, _)) = settings.first(setting, environment, &[variable])? {
            return Err(format!(
                "pravo does not support {name}: it would store the state without that encryption; \
                 use a container with a default encryption scope instead"
            ));
        }
    }

    let account = settings.required("storage_account_name")?;
    let name = settings.required("container_name")?;
    let key = settings.required("key")?;
    // Terraform lists every blob that starts with `KEYenv:` as a workspace.
    let copies = format!("{key}@{workspace}");
    let owner = owner_path(&copies)?;
    let workspaces = format!("{key}env:");
    let key = object_path(&if workspace == TerraformBackend::DEFAULT_WORKSPACE {
        key
    } else {
        format!("{workspaces}{workspace}")
    })?;

    let mut environment = settings.override_variables(environment, &[SERVICE_CONNECTION])?;
    for name in LOGIN_SETTINGS {
        let variable = format!("ARM_{}", name.to_uppercase());
        environment = settings.override_variables(&environment, &[(name, &variable)])?;
    }
    let cloud = Cloud::from_variable(&environment)?;
    let network = Network::new("AZURE_", &environment);
    let credentials = terraform_credentials(cloud, &network)?;

    // Terraform does not read this variable, so it counts only for the account that it names, as in
    // the address of an emulator.
    let url = environment
        .value(&["AZURE_STORAGE_ENDPOINT"])
        .filter(|url| url.trim_end_matches('/').ends_with(&format!("/{account}")));
    let server = url
        .as_deref()
        .map_or_else(|| account.clone(), without_credentials);
    let url = url.unwrap_or_else(|| format!("https://{account}.blob.{}", cloud.storage));
    let builder = MicrosoftAzureBuilder::new()
        .with_account(label("account", &account)?)
        .with_container_name(&name);
    let connector = Connector::new(&network);
    let blob = StateBlob::new(connector.client().clone(), &url, &account, &name, &key)?;
    let builder = builder
        .with_endpoint(endpoint(&url)?.to_owned())
        .with_retry(no_retries())
        .with_http_connector(connector);
    let container = |credentials| {
        builder
            .clone()
            .with_credentials(credentials)
            .build()
            .map_err(|error| root_cause(&error))
    };

    let forbids_key =
        settings.flag("use_azuread_auth")? || environment.flag("ARM_USE_AZUREAD") == Some(true);
    let account_key = match settings.text("resource_group_name")? {
        Some(group) if !forbids_key => account_key(group, account, cloud, &network)?,
        _ => None,
    };
    let (container, with_account_key) = shared.client(|| {
        Ok((
            container(credentials)?,
            account_key.map(container).transpose()?,
        ))
    })?;
    Ok(Azure {
        place: format!("{}/{name}/{key}", without_credentials(&url)),
        container,
        with_account_key,
        key,
        owner,
        workspaces,
        server,
        blob,
        copies,
        takes_snapshots: settings.flag("snapshot")?
            || environment.flag("ARM_SNAPSHOT") == Some(true),
        lease: Mutex::default(),
    })
}

impl Azure {
    /// Sends a request as the principal. If the principal lacks a role, sends it again with the
    /// account's key, where that is allowed.
    async fn send<'a, T, F: Future<Output = Result<T, StoreFault>>>(
        &'a self,
        request: impl Fn(&'a MicrosoftAzure) -> F,
    ) -> Result<T, StoreFault> {
        match (request(&self.container).await, &self.with_account_key) {
            (Err(StoreFault::MissingRole(_)), Some(container)) => request(container).await,
            (result, _) => result,
        }
    }
}

#[async_trait]
impl BackendReader for Azure {
    fn place(&self) -> String {
        self.place.clone()
    }

    async fn workspaces(&self) -> Result<Vec<String>, StoreFault> {
        self.send(|container| names_after(container, &self.workspaces))
            .await
    }

    /// Like Terraform, this writes with the account's key if the settings allow looking that up.
    fn store(&self, name: &str) -> RemoteStore {
        let container = self.with_account_key.as_ref().unwrap_or(&self.container);
        RemoteStore {
            server: Some(self.server.clone()),
            objects: BucketPrefix::at(name, Ok(container.clone()))
                .map(|objects| Arc::new(objects) as _),
        }
    }

    async fn state(&self) -> Result<Option<Vec<u8>>, StoreFault> {
        self.send(|container| download(container, &self.key)).await
    }

    fn owner_name(&self) -> String {
        self.owner.to_string()
    }

    async fn owner(&self) -> Result<Option<Vec<u8>>, StoreFault> {
        self.send(|container| download(container, &self.owner))
            .await
    }

    async fn set_owner(&self, text: &str) -> Result<(), StoreFault> {
        self.send(|container| upload(container, &self.owner, text))
            .await
    }

    async fn lock(&self) -> Result<Option<Vec<u8>>, StoreFault> {
        let Some(blob) = self.send(|container| find(container, &self.key)).await? else {
            return Ok(None);
        };
        let lock = blob
            .attributes
            .get(&Attribute::Metadata(LOCK.into()))
            .filter(|lock| !lock.is_empty());
        Ok(lock.map(|lock| STANDARD.decode(lock.as_bytes()).unwrap_or_default()))
    }

    fn updater(&self) -> &dyn BackendUpdater {
        self
    }
}
