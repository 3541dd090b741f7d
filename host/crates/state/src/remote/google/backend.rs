//! Terraform's `gcs` backend.

mod update;

use std::sync::Arc;

use async_trait::async_trait;
use object_store::gcp::GoogleCloudStorage;
use object_store::path::Path;
use pravo_files::Environment;

use super::json_api::JsonApi;
use super::{GoogleSource, store};
use crate::remote::backend::{
    BackendReader, BackendSettings, BackendUpdater, SharedClients, at_server, download,
    object_path, owner_path, upload,
};
use crate::remote::bucket::{BucketPrefix, names_after};
use crate::remote::http::Connector;
use crate::remote::names::{label, without_credentials};
use crate::remote::variables::Variables as _;
use crate::remote::{RemoteStore, StoreFault, root_cause};

const VARIABLES: [(&str, &str); 3] = [
    ("access_token", "GOOGLE_OAUTH_ACCESS_TOKEN"),
    ("credentials", "GOOGLE_BACKEND_CREDENTIALS"),
    (
        "impersonate_service_account",
        "GOOGLE_BACKEND_IMPERSONATE_SERVICE_ACCOUNT",
    ),
];

const UNIVERSE_VARIABLES: [&str; 1] = ["GOOGLE_BACKEND_UNIVERSE_DOMAIN"];

pub(in crate::remote) struct Gcs {
    place: String,
    bucket: GoogleCloudStorage,
    key: Path,
    owner: Path,
    lock: Path,
    /// The folder of the states, with its slash.
    folder: String,
    server: Option<String>,
}

pub(in crate::remote) fn open(
    settings: &mut BackendSettings,
    workspace: &str,
    shared: &SharedClients<'_>,
    environment: &Environment,
) -> Result<Gcs, String> {
    if environment.value(&["GOOGLE_ENCRYPTION_KEY"]).is_some() {
        return Err("pravo does not support GOOGLE_ENCRYPTION_KEY".to_owned());
    }
    if let Some((name, domain)) =
        settings.first("universe_domain", environment, &UNIVERSE_VARIABLES)?
        && domain != "googleapis.com"
    {
        return Err(format!(
            "pravo does not support {name}: it can log in only at googleapis.com; unset it if the \
             bucket is there"
        ));
    }

    let name = settings.required("bucket")?;
    let prefix = settings.text("prefix")?.unwrap_or_default();
    let folder = format!("{}/", prefix.trim_matches('/'))
        .trim_start_matches('/')
        .to_owned();
    let object = |extension: &str| object_path(&format!("{folder}{workspace}.{extension}"));
    let key = object("tfstate")?;
    let lock = object("tflock")?;

    let environment = settings.override_variables(environment, &VARIABLES)?;
    let custom = settings.text_or(
        "storage_custom_endpoint",
        &environment,
        &[
            "GOOGLE_BACKEND_STORAGE_CUSTOM_ENDPOINT",
            "GOOGLE_STORAGE_CUSTOM_ENDPOINT",
        ],
    )?;
    // Terraform names the JSON API, and the XML API is at the top of the same server.
    let custom = custom.and_then(|url| url.split("/storage/v1").next().map(str::to_owned));
    let emulator = environment.value(&["STORAGE_EMULATOR_HOST"]).map(|host| {
        if host.contains("://") {
            host
        } else {
            format!("http://{host}")
        }
    });
    let source = match &emulator {
        Some(_) => GoogleSource::Token("emulator".to_owned()),
        None => GoogleSource::of_terraform(&environment)?.unwrap_or(GoogleSource::Metadata),
    };
    let url = custom.or(emulator);
    let server = url.as_deref().map(without_credentials);

    let delegates = settings.list("impersonate_service_account_delegates")?;
    let kms_key = settings.text_or(
        "kms_encryption_key",
        &environment,
        &["GOOGLE_KMS_ENCRYPTION_KEY"],
    )?;
    let through_json_api =
        |connector: Connector| connector.behind(|client| JsonApi { client, kms_key });
    let bucket = shared.client(|| {
        store(
            label("bucket", &name)?,
            url,
            source,
            &delegates,
            through_json_api,
            &environment,
        )?
        .map_err(|error| root_cause(&error))
    })?;
    Ok(Gcs {
        place: at_server(format!("gs://{name}/{key}"), server.as_deref()),
        folder,
        server,
        bucket,
        owner: owner_path(key.as_ref())?,
        key,
        lock,
    })
}

#[async_trait]
impl BackendReader for Gcs {
    fn place(&self) -> String {
        self.place.clone()
    }

    async fn workspaces(&self) -> Result<Vec<String>, StoreFault> {
        let names = names_after(&self.bucket, &self.folder).await?;
        Ok(names
            .iter()
            .filter_map(|name| Some(name.strip_suffix(".tfstate")?.to_owned()))
            .collect())
    }

    fn store(&self, name: &str) -> RemoteStore {
        RemoteStore {
            server: self.server.clone(),
            objects: BucketPrefix::at(name, Ok(self.bucket.clone()))
                .map(|objects| Arc::new(objects) as _),
        }
    }

    async fn state(&self) -> Result<Option<Vec<u8>>, StoreFault> {
        download(&self.bucket, &self.key).await
    }

    fn owner_name(&self) -> String {
        self.owner.to_string()
    }

    async fn owner(&self) -> Result<Option<Vec<u8>>, StoreFault> {
        download(&self.bucket, &self.owner).await
    }

    async fn set_owner(&self, text: &str) -> Result<(), StoreFault> {
        upload(&self.bucket, &self.owner, text).await
    }

    async fn lock(&self) -> Result<Option<Vec<u8>>, StoreFault> {
        Ok(self.read_lock().await?.map(|lock| lock.description))
    }

    fn updater(&self) -> &dyn BackendUpdater {
        self
    }
}
