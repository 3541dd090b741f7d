//! Stores of named objects with conditional writes, which is all that a log needs.

mod aws;
mod azure;
mod backend;
mod bucket;
mod client;
mod file;
mod google;
mod http;
mod http_backend;
mod logins;
mod permissions;
mod postgres;
mod refusal;
mod terraform;
mod uploads;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
pub(crate) use object_store::UpdateVersion as Version;
use pravo_net::login::{LoginFailure, causes, names, process, root_cause, variables};

pub(crate) use aws::s3;
pub(crate) use azure::azure;
pub use backend::{LockHolder, TerraformBackend, TerraformLock};
pub(crate) use client::{Patience, PendingRequest, PutOutcome, StoreClient};
pub(crate) use file::FileObjects;
pub(crate) use google::gcs;
pub use logins::Logins;
pub(crate) use postgres::postgres;
pub use postgres::postgres_files;

/// The largest object that is read or written.
const MAX_OBJECT: usize = 512 << 20;

/// A remote store, set up from settings and an environment. No request has been sent to it yet.
pub(crate) struct RemoteStore {
    /// The server or account, without credentials, unless it is the default one. Plans store this
    /// string, so it must stay stable.
    pub(crate) server: Option<String>,
    /// The store, or why it cannot be used.
    pub(crate) objects: Result<Arc<dyn ObjectStorage>, String>,
}

impl RemoteStore {
    fn unusable(reason: String) -> Self {
        Self {
            server: None,
            objects: Err(reason),
        }
    }
}

/// An object store. Each call is a single attempt, which [`StoreClient`] retries. Once `put`
/// succeeds, the write is durable and visible to every later call.
#[async_trait]
pub(crate) trait ObjectStorage: Send + Sync {
    async fn get(&self, name: &str) -> Result<Option<StoredObject>, StoreFault>;
    /// Writes an object if its current version is `expected`, or if it does not exist and
    /// `expected` is `None`. Returns `None` if that condition fails.
    async fn put(
        &self,
        name: &str,
        bytes: &[u8],
        expected: Option<&Version>,
    ) -> Result<Option<Version>, StoreFault>;
    /// Lists the full names in a folder that sort after `after`, in any order.
    async fn list(&self, folder: &str, after: &str) -> Result<Vec<String>, StoreFault>;
    async fn delete(&self, name: &str) -> Result<(), StoreFault>;
    /// Finds the Terraform states that are stored at or near this state's location, as far as the
    /// credentials allow.
    async fn terraform_states(&self) -> Vec<crate::Trace> {
        Vec::new()
    }
    /// Lists each `NAME` for which there is a state with this state's name followed by `@NAME`.
    async fn workspaces(&self) -> Result<Vec<String>, StoreFault> {
        Ok(Vec::new())
    }
}

/// An object as it was read from a store.
#[derive(Clone, Debug)]
pub(crate) struct StoredObject {
    pub(crate) bytes: Vec<u8>,
    pub(crate) version: Version,
    /// A lower bound for the time since it was written, according to the store's clock.
    pub(crate) age: Duration,
}

/// A failed attempt.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum StoreFault {
    /// The request can be retried. A write may have succeeded.
    #[error("{0}")]
    Unavailable(String),
    #[error("access is denied: {0}")]
    Denied(String),
    /// A bucket has denied a request. The help names the permission that it needs.
    #[error("access is denied: {reason}")]
    Forbidden { reason: String, help: String },
    /// Azure knows the principal, but it has no role for the account's data.
    #[error("access is denied: {0}")]
    MissingRole(String),
    /// The keys have expired. If they come from a file, a new login can renew them during the run.
    #[error("access is denied: {reason}")]
    Expired { reason: String, is_renewable: bool },
    /// The object is in a storage class that cannot be read.
    #[error("{0} is archived")]
    Archived(String),
    #[error("the backend is full: {0}")]
    Full(String),
    #[error("{0}")]
    Refused(String),
    /// The store does not know a header of the request, which for a write is its condition.
    #[error("the backend lacks a feature that pravo needs, probably conditional writes ({0})")]
    Unimplemented(String),
    /// An upload has no checksum, or one that the store does not accept.
    #[error("{0}")]
    Checksum(String),
    /// A failure with its own help text. A transient one can be retried.
    #[error("{reason}")]
    Explained {
        reason: String,
        help: String,
        is_transient: bool,
    },
    /// A failure whose help names `$settings.state`, and so applies only to pravo's own state.
    #[error("{reason}")]
    Misconfigured { reason: String, help: String },
    /// A failure that already has its final message.
    #[error(transparent)]
    Described(#[from] pravo_model::state::StateError),
}

impl StoreFault {
    fn explained(reason: impl Into<String>, help: impl Into<String>) -> Self {
        Self::Explained {
            reason: reason.into(),
            help: help.into(),
            is_transient: false,
        }
    }

    fn misconfigured(reason: impl Into<String>, help: impl Into<String>) -> Self {
        Self::Misconfigured {
            reason: reason.into(),
            help: help.into(),
        }
    }

    fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Unavailable(_)
                | Self::Explained {
                    is_transient: true,
                    ..
                }
        )
    }
}

impl From<LoginFailure> for StoreFault {
    fn from(failure: LoginFailure) -> Self {
        Self::Explained {
            reason: failure.reason,
            help: failure.help,
            is_transient: failure.is_transient,
        }
    }
}

/// A store that could not be set up. Only commands that access it fail, so `validate` needs no
/// credentials.
pub(crate) struct UnusableStore(pub(crate) StoreFault);

#[async_trait]
impl ObjectStorage for UnusableStore {
    async fn get(&self, _: &str) -> Result<Option<StoredObject>, StoreFault> {
        Err(self.0.clone())
    }

    async fn put(
        &self,
        _: &str,
        _: &[u8],
        _: Option<&Version>,
    ) -> Result<Option<Version>, StoreFault> {
        Err(self.0.clone())
    }

    async fn list(&self, _: &str, _: &str) -> Result<Vec<String>, StoreFault> {
        Err(self.0.clone())
    }

    async fn delete(&self, _: &str) -> Result<(), StoreFault> {
        Err(self.0.clone())
    }
}

fn too_large(name: &str) -> StoreFault {
    StoreFault::Refused(format!("{name} is larger than {} MiB", MAX_OBJECT >> 20))
}

/// A version that consists only of an ETag.
pub(crate) fn tagged(tag: String) -> Version {
    Version {
        e_tag: Some(tag),
        version: None,
    }
}
