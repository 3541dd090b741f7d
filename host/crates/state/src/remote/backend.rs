//! A Terraform state in one of Terraform's remote backends. The owner file and pravo's own state
//! lie next to it. It is written only through a [`TerraformLock`].

mod lock;
mod settings;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use object_store::list::PaginatedListStore;
use object_store::path::Path;
use object_store::{GetResult, ObjectStore, ObjectStoreExt as _};
use pravo_files::Environment;
use pravo_model::state::StateError;
use serde_json::{Map, Value as Json};

pub(super) use self::lock::{BackendUpdater, LockClaim, lock_id, with_lock_id};
pub use self::lock::{LockHolder, TerraformLock};
pub(super) use self::settings::BackendSettings;
use super::bucket::names_after;
use super::{
    Logins, MAX_OBJECT, RemoteStore, StoreClient, StoreFault, aws, azure, google, http_backend,
    postgres, too_large,
};
use crate::error::printable;

const TIMEOUT: Duration = Duration::from_secs(90);
const CHECK_SETTINGS: &str = "Check the settings of the backend, any proxy in HTTPS_PROXY or ALL_PROXY, and that the credentials may read the state.";

/// A backend that is set up for one workspace. No request has been sent to it yet.
pub struct TerraformBackend(StoreClient<dyn BackendReader>);

/// Read access to a state in one kind of backend.
#[async_trait]
pub(crate) trait BackendReader: Send + Sync {
    /// Where the state is, without credentials.
    fn place(&self) -> String;
    async fn state(&self) -> Result<Option<Vec<u8>>, StoreFault>;
    /// The description that Terraform stores with its lock, if the state is locked. It is empty if
    /// the backend has none.
    async fn lock(&self) -> Result<Option<Vec<u8>>, StoreFault>;
    /// The name of the owner file. Terraform must not take it for a workspace.
    fn owner_name(&self) -> String;
    async fn owner(&self) -> Result<Option<Vec<u8>>, StoreFault>;
    async fn set_owner(&self, text: &str) -> Result<(), StoreFault>;
    /// The workspaces that have a state. The default one may be left out.
    async fn workspaces(&self) -> Result<Vec<String>, StoreFault>;
    /// The workspaces in whose folders pravo has a state.
    async fn workspaces_with_own_state(&self) -> Result<Vec<String>, StoreFault> {
        Ok(Vec::new())
    }
    /// The store for the state `name` of pravo, with the same server and login.
    fn store(&self, name: &str) -> RemoteStore;
    /// What to check after a failure that has no advice of its own.
    fn advice(&self) -> &'static str {
        CHECK_SETTINGS
    }
    fn updater(&self) -> &dyn BackendUpdater;
}

/// Lets backends share their clients if they differ only in which state they select.
pub(super) struct SharedClients<'a> {
    pub(super) logins: &'a Logins,
    /// The kind of the backend, and its other settings.
    key: (String, Map<String, Json>),
}

impl SharedClients<'_> {
    pub(super) fn client<T: Clone + Send + 'static>(
        &self,
        make: impl FnOnce() -> Result<T, String>,
    ) -> Result<T, String> {
        self.logins.shared(self.key.clone(), make)
    }
}

impl TerraformBackend {
    /// The workspace that every backend has.
    pub const DEFAULT_WORKSPACE: &str = "default";

    /// What is added to the name of a state to get that of its owner file.
    pub const OWNER_SUFFIX: &str = ".pravo-owner";

    /// What is added to the key of a workspace's state if pravo keeps its own in the same folder.
    /// A role that may write the owner file through `KEY.pravo-*` may write this state too.
    pub const WORKSPACE_STATE_SUFFIX: &str = ".pravo-state";

    /// Sets up the backend `kind`. Relative paths start at the working directory of `environment`.
    ///
    /// # Errors
    /// If pravo does not support the backend or one of the settings. The message names it.
    pub fn new(
        kind: &str,
        settings: &Map<String, Json>,
        workspace: &str,
        logins: &Logins,
        environment: &Environment,
    ) -> Result<Self, String> {
        let mut others = settings.clone();
        others.retain(|name, value| !value.is_null() && name != "key" && name != "prefix");
        let shared = &SharedClients {
            logins,
            key: (kind.to_owned(), others),
        };

        let mut settings = BackendSettings::new(settings.clone());
        let reader: Arc<dyn BackendReader> = match kind {
            "s3" => Arc::new(aws::backend::open(
                &mut settings,
                workspace,
                shared,
                environment,
            )?),
            "gcs" => Arc::new(google::backend::open(
                &mut settings,
                workspace,
                shared,
                environment,
            )?),
            "azurerm" => Arc::new(azure::backend::open(
                &mut settings,
                workspace,
                shared,
                environment,
            )?),
            "pg" => Arc::new(postgres::backend::open(
                &mut settings,
                workspace,
                environment,
            )?),
            "http" => Arc::new(http_backend::open(&mut settings, workspace, environment)?),
            _ => {
                return Err(
                    "pravo reads only the backends local, s3, gcs, azurerm, http and pg".to_owned(),
                );
            }
        };

        settings.finish()?;
        let place = printable(&reader.place());
        let advice = reader.advice();
        Ok(Self(
            StoreClient::of(reader, &place, TIMEOUT).with_backend_advice(advice),
        ))
    }

    /// The server and the database that a `conn_str` of the backend `pg` names, as
    /// `HOST:PORT/DATABASE`. A URL and a list of parameters give the same text. No file is read, so
    /// a service appears only by its name.
    pub fn postgres_database(connection: &str, environment: &Environment) -> String {
        postgres::backend::database_name(connection, environment)
    }

    /// Where the state is, without credentials.
    pub fn place(&self) -> &str {
        &self.0.state
    }

    /// The state file, if there is one.
    ///
    /// # Errors
    /// If the backend cannot be reached, or refuses.
    pub fn state(&self) -> Result<Option<Vec<u8>>, StateError> {
        self.0.run_blocking("read", |client| async move {
            client
                .retry("get", "state", || client.objects.state())
                .await
        })
    }

    /// The workspaces that have a state. The default one may be left out.
    ///
    /// # Errors
    /// If the backend cannot be reached, or refuses.
    pub fn workspaces(&self) -> Result<Vec<String>, StateError> {
        self.0
            .run_blocking("list the workspaces of", |client| async move {
                client
                    .retry("list", "workspaces", || client.objects.workspaces())
                    .await
            })
    }

    /// The workspaces in whose folders pravo has a state, whether or not Terraform has one.
    ///
    /// # Errors
    /// If the backend cannot be reached, or refuses.
    pub fn workspaces_with_own_state(&self) -> Result<Vec<String>, StateError> {
        self.0
            .run_blocking("list the workspaces of", |client| async move {
                let list = || client.objects.workspaces_with_own_state();
                client.retry("list", "workspaces", list).await
            })
    }

    pub(crate) fn store(&self, name: &str) -> RemoteStore {
        self.0.objects.store(name)
    }

    /// The name of the owner file, which says which of pravo's states has taken this one over.
    pub fn owner_name(&self) -> String {
        printable(&self.0.objects.owner_name())
    }

    /// The owner file, if there is one.
    ///
    /// # Errors
    /// If the backend cannot be reached, or refuses.
    pub fn owner(&self) -> Result<Option<Vec<u8>>, StateError> {
        self.0
            .run_blocking("read the owner file of", |client| async move {
                client
                    .retry("get", "owner", || client.objects.owner())
                    .await
            })
    }

    /// Writes the owner file.
    ///
    /// # Errors
    /// If the backend cannot be reached, or refuses.
    pub fn set_owner(&self, text: String) -> Result<(), StateError> {
        self.0
            .run_blocking("write the owner file of", |client| async move {
                client
                    .retry("put", "owner", || client.objects.set_owner(&text))
                    .await
            })
    }

    /// Describes who holds Terraform's lock, if anybody does.
    ///
    /// # Errors
    /// If the backend cannot be reached, or refuses.
    pub fn lock_holder(&self) -> Result<Option<String>, StateError> {
        let lock = self
            .0
            .run_blocking("check the lock of", |client| async move {
                client.retry("get", "lock", || client.objects.lock()).await
            });
        Ok(lock?.map(|description| Self::describe_lock(&description)))
    }

    /// Summarises the description that Terraform stores with a lock.
    pub fn describe_lock(description: &[u8]) -> String {
        lock::describe(description)
    }
}

pub(super) fn at_server(place: String, server: Option<&str>) -> String {
    match server {
        Some(server) => format!("{place} at {server}"),
        None => place,
    }
}

/// Checks that a key is sent exactly as it is written.
pub(super) fn object_path(key: &str) -> Result<Path, String> {
    Path::parse(key)
        .ok()
        .filter(|path| path.as_ref() == key)
        .ok_or_else(|| format!("pravo cannot use the key {key:?}"))
}

pub(super) fn owner_path(key: &str) -> Result<Path, String> {
    object_path(&format!("{key}{}", TerraformBackend::OWNER_SUFFIX))
}

/// The key of a copy, which is that of `base` with a suffix.
pub(super) fn copy_path(base: &str, suffix: &str) -> Result<Path, StoreFault> {
    object_path(&format!("{base}{suffix}")).map_err(StoreFault::Refused)
}

/// The copies of `base` whose suffixes begin with `start`, each as its suffix and its text.
pub(super) async fn copies(
    bucket: &(impl ObjectStore + PaginatedListStore),
    base: &str,
    start: &str,
) -> Result<Vec<(String, String)>, StoreFault> {
    let mut copies = Vec::new();
    for rest in names_after(bucket, copy_path(base, start)?.as_ref()).await? {
        let suffix = format!("{start}{rest}");
        if let Some(bytes) = download(bucket, &copy_path(base, &suffix)?).await? {
            copies.push((suffix, String::from_utf8_lossy(&bytes).into_owned()));
        }
    }
    Ok(copies)
}

/// Deletes an object if it exists.
pub(super) async fn delete(bucket: &dyn ObjectStore, key: &Path) -> Result<(), StoreFault> {
    match bucket.delete(key).await {
        Err(object_store::Error::NotFound { .. }) => Ok(()),
        deleted => Ok(deleted?),
    }
}

pub(super) async fn upload(
    bucket: &dyn ObjectStore,
    key: &Path,
    text: &str,
) -> Result<(), StoreFault> {
    bucket.put(key, text.to_owned().into()).await?;
    Ok(())
}

pub(super) async fn find(
    bucket: &dyn ObjectStore,
    key: &Path,
) -> Result<Option<GetResult>, StoreFault> {
    match bucket.get(key).await {
        Err(object_store::Error::NotFound { .. }) => Ok(None),
        Ok(found) if found.meta.size > MAX_OBJECT as u64 => Err(too_large(key.as_ref())),
        found => Ok(Some(found?)),
    }
}

pub(super) async fn download(
    bucket: &dyn ObjectStore,
    key: &Path,
) -> Result<Option<Vec<u8>>, StoreFault> {
    let Some(found) = find(bucket, key).await? else {
        return Ok(None);
    };
    Ok(Some(found.bytes().await?.into()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn place(kind: &str, settings: &Json, workspace: &str, variables: &[(&str, &str)]) -> String {
        let logins = [
            ("AWS_EC2_METADATA_DISABLED", "true"),
            ("GOOGLE_OAUTH_ACCESS_TOKEN", "t"),
            ("ARM_ACCESS_KEY", "a2V5"),
            ("HOME", "/nowhere"),
        ];
        let environment = Environment::from_iter(logins.iter().chain(variables).copied());
        TerraformBackend::new(
            kind,
            settings.as_object().unwrap(),
            workspace,
            &Logins::default(),
            &environment,
        )
        .map_or_else(|why| why, |backend| backend.place().into())
    }

    #[test]
    fn each_backend_has_its_own_layout_for_workspaces() {
        let s3 = json!({"bucket": "b", "key": "p/k", "region": "r", "encrypt": true, "acl": null, "profile": ""});
        let prefixed = json!({"bucket": "b", "key": "k", "workspace_key_prefix": "w/x", "endpoints": {"s3": "http://u:secret@127.0.0.1:1"}});
        let gcs = json!({"bucket": "b", "prefix": "/p/"});
        let azure = json!({"storage_account_name": "a", "container_name": "c", "key": "k", "environment": "china"});
        let pg = json!({"conn_str": "postgres://u:secret@h/d"});
        for (kind, settings, workspace, expected) in [
            ("s3", &s3, "default", "s3://b/p/k"),
            ("s3", &s3, "dev", "s3://b/env:/dev/p/k"),
            (
                "s3",
                &prefixed,
                "dev",
                "s3://b/w/x/dev/k at http://127.0.0.1:1",
            ),
            (
                "s3",
                &json!({"bucket": "b", "key": "k", "workspace_key_prefix": "", "session_name": ""}),
                "dev",
                "s3://b/dev/k",
            ),
            ("gcs", &gcs, "default", "gs://b/p/default.tfstate"),
            ("gcs", &json!({"bucket": "b"}), "dev", "gs://b/dev.tfstate"),
            (
                "azurerm",
                &azure,
                "default",
                "https://a.blob.core.chinacloudapi.cn/c/k",
            ),
            (
                "azurerm",
                &azure,
                "dev",
                "https://a.blob.core.chinacloudapi.cn/c/kenv:dev",
            ),
            (
                "pg",
                &pg,
                "dev",
                "dev in h:5432/d, schema terraform_remote_state",
            ),
        ] {
            assert_eq!(place(kind, settings, workspace, &[]), expected);
        }
    }

    #[test]
    fn only_the_variables_that_terraform_reads_choose_the_place() {
        let (s3, gcs) = (json!({"bucket": "b", "key": "k"}), json!({"bucket": "b"}));
        let azure = json!({"storage_account_name": "a", "container_name": "c", "key": "k"});
        for (kind, settings, variable, expected) in [
            (
                "s3",
                &s3,
                ("AWS_S3_ENDPOINT", "http://h"),
                "s3://b/k at http://h",
            ),
            (
                "s3",
                &s3,
                ("AWS_ENDPOINT_URL_S3", "http://h"),
                "s3://b/k at http://h",
            ),
            ("s3", &s3, ("AWS_ENDPOINT", "http://h"), "s3://b/k"),
            (
                "gcs",
                &gcs,
                ("GOOGLE_STORAGE_CUSTOM_ENDPOINT", "https://h/storage/v1/"),
                "gs://b/default.tfstate at https://h",
            ),
            (
                "gcs",
                &gcs,
                ("GOOGLE_BASE_URL", "http://h"),
                "gs://b/default.tfstate",
            ),
            (
                "azurerm",
                &azure,
                ("AZURE_STORAGE_ENDPOINT", "http://h/other"),
                "https://a.blob.core.windows.net/c/k",
            ),
            (
                "azurerm",
                &azure,
                ("AZURE_STORAGE_ENDPOINT", "http://h/a"),
                "http://h/a/c/k",
            ),
            (
                "pg",
                &json!({}),
                ("PG_CONN_STR", "postgres://u@h/d"),
                "default in h:5432/d, schema terraform_remote_state",
            ),
        ] {
            assert_eq!(place(kind, settings, "default", &[variable]), expected);
        }
    }

    #[test]
    fn opentofus_settings_are_accepted_unless_they_would_be_lost() {
        let azure = json!({"storage_account_name": "a", "container_name": "c", "key": "k", "timeout_seconds": 60, "ado_service_connection_id": "i"});
        assert_eq!(
            place("azurerm", &azure, "default", &[]),
            "https://a.blob.core.windows.net/c/k"
        );
        let usual = json!({"bucket": "b", "universe_domain": "googleapis.com"});
        assert_eq!(place("gcs", &usual, "dev", &[]), "gs://b/dev.tfstate");
        let gcs = json!({"bucket": "b"});
        for (kind, settings, name, variable) in [
            (
                "azurerm",
                &azure,
                "customer_provided_key",
                "ARM_CUSTOMER_PROVIDED_KEY",
            ),
            (
                "azurerm",
                &azure,
                "encryption_scope",
                "ARM_ENCYRPTION_SCOPE",
            ),
            (
                "gcs",
                &gcs,
                "universe_domain",
                "GOOGLE_BACKEND_UNIVERSE_DOMAIN",
            ),
        ] {
            let mut extended = settings.as_object().unwrap().clone();
            extended.insert(name.to_owned(), json!("secret"));
            for (refusal, cause) in [
                (place(kind, &extended.into(), "default", &[]), name),
                (
                    place(kind, settings, "default", &[(variable, "secret")]),
                    variable,
                ),
            ] {
                assert!(refusal.starts_with(&format!("pravo does not support {cause}: ")));
                assert!(!refusal.contains("secret"), "{refusal}");
            }
        }
    }

    #[test]
    fn what_cannot_be_honoured_is_refused_by_name() {
        for (kind, settings, expected) in [
            ("s3", json!({"bucket": "b"}), "key is not set"),
            (
                "s3",
                json!({"bucket": "b", "key": "a//b"}),
                "pravo cannot use the key \"a//b\"",
            ),
            (
                "s3",
                json!({"bucket": "b", "key": "k", "insecure": true}),
                "pravo does not support insecure",
            ),
            (
                "s3",
                json!({"bucket": "b", "key": "k", "assume_role": {"role_arn": "r", "new": 1}}),
                "pravo does not support assume_role.new",
            ),
            (
                "s3",
                json!({"bucket": "b", "key": "k", "use_lockfile": "maybe"}),
                "use_lockfile must be true or false",
            ),
            (
                "gcs",
                json!({"bucket": "b", "encryption_key": "secret"}),
                "pravo does not support encryption_key",
            ),
            (
                "azurerm",
                json!({"storage_account_name": "a", "container_name": "c", "key": "k", "metadata_host": "h"}),
                "pravo does not support metadata_host",
            ),
            (
                "consul",
                json!({}),
                "pravo reads only the backends local, s3, gcs, azurerm, http and pg",
            ),
        ] {
            assert_eq!(place(kind, &settings, "default", &[]), expected);
        }
    }
}
