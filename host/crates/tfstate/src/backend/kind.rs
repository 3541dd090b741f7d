//! The kinds of backend, and their names in Terraform.

use serde::{Deserialize, Serialize};

/// A kind is stored as its name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum BackendKind {
    /// A file on this machine.
    Local,
    /// An object in Amazon S3.
    S3,
    /// An object in Google Cloud Storage.
    Gcs,
    /// A blob in Azure Storage.
    Azure,
    /// A row in PostgreSQL.
    Postgres,
    /// A document on a server, such as GitLab.
    Http,
    /// One that pravo cannot read.
    Other(String),
}

impl BackendKind {
    /// The kind that a `backend` block with this label has.
    pub fn named(name: &str) -> Self {
        [
            Self::Local,
            Self::S3,
            Self::Gcs,
            Self::Azure,
            Self::Postgres,
            Self::Http,
        ]
        .into_iter()
        .find(|kind| kind.name() == name)
        .unwrap_or_else(|| Self::Other(name.to_owned()))
    }

    /// The label of its `backend` block.
    pub fn name(&self) -> &str {
        match self {
            Self::Local => "local",
            Self::S3 => "s3",
            Self::Gcs => "gcs",
            Self::Azure => "azurerm",
            Self::Postgres => "pg",
            Self::Http => "http",
            Self::Other(name) => name,
        }
    }

    /// Whether pravo can store files of its own next to Terraform's state.
    pub fn stores_other_files(&self) -> bool {
        !matches!(self, Self::Http | Self::Other(_))
    }

    /// Whether pravo can read, lock and write a state in this kind of backend.
    pub fn is_supported(&self) -> bool {
        !matches!(self, Self::Other(_))
    }
}

impl From<String> for BackendKind {
    fn from(name: String) -> Self {
        Self::named(&name)
    }
}

impl From<BackendKind> for String {
    fn from(kind: BackendKind) -> Self {
        kind.name().to_owned()
    }
}
