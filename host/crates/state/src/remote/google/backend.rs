//! Terraform's `gcs` backend.

use async_trait::async_trait;
use object_store::gcp::GoogleCloudStorage;
use object_store::path::Path;
use pravo_files::Environment;

use super::{GoogleSource, store};
use crate::remote::backend::{Reader, Settings, download, object_path, owner_path, upload};
use crate::remote::names::{label, without_credentials};
use crate::remote::variables::Variables as _;
use crate::remote::{Fault, root_cause};

const VARIABLES: [(&str, &str); 3] = [
    ("access_token", "GOOGLE_OAUTH_ACCESS_TOKEN"),
    ("credentials", "GOOGLE_BACKEND_CREDENTIALS"),
    (
        "impersonate_service_account",
        "GOOGLE_BACKEND_IMPERSONATE_SERVICE_ACCOUNT",
    ),
];

pub(in crate::remote) struct Gcs {
    place: String,
    bucket: GoogleCloudStorage,
    key: Path,
    owner: Path,
    lock: Path,
}

pub(in crate::remote) fn open(
    settings: &mut Settings,
    workspace: &str,
    environment: &Environment,
) -> Result<Gcs, String> {
    settings.ignore(&["kms_encryption_key"]);
    if environment.value(&["GOOGLE_ENCRYPTION_KEY"]).is_some() {
        return Err("pravo does not support GOOGLE_ENCRYPTION_KEY".to_owned());
    }
    let (name, prefix) = (
        settings.required("bucket")?,
        settings.text("prefix")?.unwrap_or_default(),
    );
    let stem = format!("{}/{workspace}", prefix.trim_matches('/'));
    let object =
        |extension: &str| object_path(&format!("{}.{extension}", stem.trim_start_matches('/')));
    let (key, lock) = (object("tfstate")?, object("tflock")?);

    let environment = settings.over(environment, &VARIABLES)?;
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
    let server = url
        .as_deref()
        .map(|url| format!(" at {}", without_credentials(url)))
        .unwrap_or_default();
    let delegates = settings.list("impersonate_service_account_delegates")?;
    let bucket = store(
        label("bucket", &name)?,
        url,
        source,
        &delegates,
        &environment,
    )?
    .map_err(|error| root_cause(&error))?;
    Ok(Gcs {
        place: format!("gs://{name}/{key}{server}"),
        bucket,
        owner: owner_path(key.as_ref())?,
        key,
        lock,
    })
}

#[async_trait]
impl Reader for Gcs {
    fn place(&self) -> String {
        self.place.clone()
    }

    async fn state(&self) -> Result<Option<Vec<u8>>, Fault> {
        download(&self.bucket, &self.key).await
    }

    fn owner_name(&self) -> String {
        self.owner.to_string()
    }

    async fn owner(&self) -> Result<Option<Vec<u8>>, Fault> {
        download(&self.bucket, &self.owner).await
    }

    async fn set_owner(&self, text: &str) -> Result<(), Fault> {
        upload(&self.bucket, &self.owner, text).await
    }

    async fn lock(&self) -> Result<Option<Vec<u8>>, Fault> {
        download(&self.bucket, &self.lock).await
    }
}
