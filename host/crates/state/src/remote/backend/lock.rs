//! Terraform's own lock, under which pravo may replace the state in a backend.

use std::sync::Arc;
use std::time::SystemTime;

use async_trait::async_trait;
use pravo_diag::{Flag, Message, message};
use pravo_files::Environment;
use pravo_model::state::{StateError, StateErrorKind};
use serde::{Deserialize, Serialize};

use super::{BackendReader, TerraformBackend};
use crate::crypto::random;
use crate::error::{printable, state_error};
use crate::holder::Holder;
use crate::remote::{StoreClient, StoreFault};

/// What pravo writes into a lock's description in place of Terraform's version.
const PROGRAM: &str = "pravo";

/// How the `Info` of a lock starts that was taken for a [`LockHolder::SharedState`].
const SHARED_STATE_INFO: &str = "pravo is changing its state ";

/// Write access to a state in one kind of backend. Each method may be repeated after a lost
/// response.
#[async_trait]
pub(crate) trait BackendUpdater: Send + Sync {
    /// Takes the lock. If somebody else holds it, returns the description of their lock instead.
    async fn take_lock(&self, claim: &LockClaim) -> Result<Option<Vec<u8>>, StoreFault>;
    /// Releases the lock of `claim`, and leaves any other lock alone.
    async fn release_lock(&self, claim: &LockClaim) -> Result<(), StoreFault>;
    /// Releases the lock that has this ID, in a backend where a lock cannot be read without taking
    /// it. Returns whether there was such a lock, or `None` in the other backends.
    async fn release_unread_lock(&self, _id: &str) -> Result<Option<bool>, StoreFault> {
        Ok(None)
    }
    /// Returns `false`, and writes nothing, unless the state is still `previous`.
    async fn replace_state(&self, previous: Option<&str>, text: &str) -> Result<bool, StoreFault>;
    /// Deletes the state and its owner file, if they exist.
    async fn delete_state(&self) -> Result<(), StoreFault>;
    /// Stores a text next to the state, unless that name is taken. Returns the name.
    async fn keep_copy(&self, suffix: &str, text: &str) -> Result<String, StoreFault>;
    /// The copies whose suffixes begin with `start`, each as its suffix and its text.
    async fn copies(&self, start: &str) -> Result<Vec<(String, String)>, StoreFault>;
    /// Overwrites a copy.
    async fn replace_copy(&self, suffix: &str, text: &str) -> Result<(), StoreFault>;
}

/// What Terraform stores with a lock, and shows to whoever finds it taken.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Description {
    #[serde(rename = "ID")]
    id: String,
    operation: String,
    info: String,
    who: String,
    version: String,
    created: String,
    path: String,
}

pub(super) fn describe(description: &[u8]) -> String {
    match serde_json::from_slice(description) {
        Ok(Description {
            id, who, created, ..
        }) if !id.is_empty() => printable(&format!("{who} since {created} (lock {id})")),
        _ => "a run of Terraform".to_owned(),
    }
}

/// The ID in the description of a lock, which is empty if that cannot be read.
pub(crate) fn lock_id(description: &[u8]) -> String {
    let description: Description = serde_json::from_slice(description).unwrap_or_default();
    description.id
}

/// The description of a lock with another ID, for the backends that assign the ID themselves.
pub(crate) fn with_lock_id(description: &[u8], id: &str) -> String {
    let description = Description {
        id: id.to_owned(),
        ..serde_json::from_slice(description).unwrap_or_default()
    };
    serde_json::json!(description).to_string()
}

/// On whose behalf pravo takes Terraform's lock.
#[derive(Clone, Copy, Debug)]
pub enum LockHolder<'a> {
    /// The state of pravo that has this ID, and whose own lock keeps out every other run of pravo.
    SharedState(&'a str),
    /// A run whose history is only in its checkout. A copy of that checkout has the same state ID,
    /// so no run may conclude that such a lock is left over.
    Checkout,
}

/// A lock that this run wants or holds.
pub(crate) struct LockClaim {
    pub(crate) description: String,
    info: String,
    /// Whether the holder is a [`LockHolder::Checkout`], whose bucket may ignore conditions.
    pub(crate) is_for_checkout: bool,
}

impl LockClaim {
    /// Whether the lock `held` was taken for the same state of pravo. This run holds that state's
    /// own lock, so the other run has been killed, or is only waiting to write what this run will
    /// write too.
    pub(crate) fn may_replace(&self, held: &[u8]) -> bool {
        !self.is_for_checkout
            && serde_json::from_slice(held).is_ok_and(|held: Description| held.info == self.info)
    }

    /// Whether `held` is this very lock, perhaps with an ID that the backend has assigned.
    pub(crate) fn is(&self, held: &[u8]) -> bool {
        with_lock_id(held, "") == with_lock_id(self.description.as_bytes(), "")
    }
}

/// The lock of a Terraform state, which is held until it is released.
pub struct TerraformLock {
    client: StoreClient<dyn BackendReader>,
    claim: Arc<LockClaim>,
}

impl TerraformBackend {
    /// Prepares a lock, which is not taken yet.
    ///
    /// # Errors
    /// If the system has no source of randomness.
    pub fn lock_for(
        &self,
        holder: LockHolder<'_>,
        environment: &Environment,
    ) -> Result<TerraformLock, StateError> {
        let description = Description::new(holder, self.place(), environment)?;
        let claim = LockClaim {
            description: serde_json::json!(description).to_string(),
            info: description.info,
            is_for_checkout: matches!(holder, LockHolder::Checkout),
        };
        Ok(TerraformLock {
            client: self.0.clone(),
            claim: Arc::new(claim),
        })
    }
}

impl Description {
    fn new(
        holder: LockHolder<'_>,
        place: &str,
        environment: &Environment,
    ) -> Result<Self, StateError> {
        let origin = Holder::new("", environment)?.origin;
        let info = match holder {
            LockHolder::SharedState(state) => format!(
                "{SHARED_STATE_INFO}{state}. If it was killed, run pravo state sync-tfstate, \
                 because this state may be out of date."
            ),
            LockHolder::Checkout => "pravo is changing this state. If it was killed, its last \
                                     results may be only in its checkout, so release the lock there \
                                     with pravo."
                .to_owned(),
        };
        // Azure accepts only a UUID as the ID of a lease.
        let id = uuid::Builder::from_random_bytes(random()?).into_uuid();
        Ok(Self {
            id: id.to_string(),
            operation: "OperationTypeApply".to_owned(),
            info,
            who: format!("{}@{}", origin.user, origin.host),
            version: PROGRAM.to_owned(),
            created: humantime::format_rfc3339_nanos(SystemTime::now()).to_string(),
            path: place.to_owned(),
        })
    }
}

impl TerraformLock {
    /// The description of a new lock, in Terraform's format.
    ///
    /// # Errors
    /// If the system has no source of randomness.
    pub fn description(
        holder: LockHolder<'_>,
        place: &str,
        environment: &Environment,
    ) -> Result<String, StateError> {
        let description = Description::new(holder, place, environment)?;
        Ok(serde_json::json!(description).to_string())
    }

    /// The error for a lock that somebody else holds.
    pub fn refusal(place: &str, description: &[u8]) -> StateError {
        state_error(
            StateErrorKind::Locked,
            format!(
                "the Terraform state {place} is locked by {}",
                describe(description)
            ),
            message!(
                "Use {} 5m to wait for it. If that run is gone, release its lock with {}.",
                Flag::Wait,
                Message::verbatim("terraform force-unlock")
            ),
        )
    }

    /// Takes the lock, or confirms that it is still held. The caller must hold the lock of pravo's
    /// state.
    ///
    /// # Errors
    /// If somebody else holds it, or the backend fails.
    pub fn take(&self) -> Result<(), StateError> {
        let claim = self.claim.clone();
        let held = self.client.run_blocking("lock", |client| async move {
            let updater = client.objects.updater();
            client
                .retry("put", "lock", || updater.take_lock(&claim))
                .await
        });
        match held? {
            Some(description) => Err(Self::refusal(&self.client.state, &description)),
            None => Ok(()),
        }
    }

    /// # Errors
    /// If the backend fails.
    pub fn release(&self) -> Result<(), StateError> {
        let claim = self.claim.clone();
        self.client.run_blocking("unlock", |client| async move {
            let updater = client.objects.updater();
            client
                .retry("delete", "lock", || updater.release_lock(&claim))
                .await
        })
    }

    /// Releases the lock that has this ID, unless pravo holds it for a shared state, in which case
    /// Terraform's state may have to be written first. Returns whether that is so, or `None` if
    /// there is no such lock.
    ///
    /// # Errors
    /// If the backend fails.
    pub fn force_release(&self, id: String) -> Result<Option<bool>, StateError> {
        self.client.run_blocking("unlock", |client| async move {
            let updater = client.objects.updater();
            let release = || updater.release_unread_lock(&id);
            if let Some(is_released) = client.retry("delete", "lock", release).await? {
                return Ok(is_released.then_some(false));
            }

            let held = client
                .retry("get", "lock", || client.objects.lock())
                .await?;
            let held = held.unwrap_or_default();
            let description: Description = serde_json::from_slice(&held).unwrap_or_default();
            if id.is_empty() || description.id != id {
                return Ok(None);
            }
            let is_own = description.info.starts_with(SHARED_STATE_INFO);
            if !is_own {
                let claim = LockClaim {
                    description: String::from_utf8_lossy(&held).into_owned(),
                    info: description.info,
                    is_for_checkout: true,
                };
                client
                    .retry("delete", "lock", || updater.release_lock(&claim))
                    .await?;
            }
            Ok(Some(is_own))
        })
    }

    /// Returns `false`, and writes nothing, unless the state is still `previous`.
    ///
    /// # Errors
    /// If the backend fails.
    pub fn replace_state(
        &self,
        previous: Option<String>,
        text: String,
    ) -> Result<bool, StateError> {
        self.client.run_blocking("write", |client| async move {
            let updater = client.objects.updater();
            let replace = || updater.replace_state(previous.as_deref(), &text);
            client.retry("put", "state", replace).await
        })
    }

    /// Deletes the workspace's state and its owner file, but not the copies. The lock must be held,
    /// and still has to be released afterwards.
    ///
    /// # Errors
    /// If the backend fails.
    pub fn delete_state(&self) -> Result<(), StateError> {
        self.client.run_blocking("delete", |client| async move {
            let updater = client.objects.updater();
            client
                .retry("delete", "state", || updater.delete_state())
                .await
        })
    }

    /// Stores a text under the name of the state with a suffix, unless that is taken. Returns the
    /// name.
    ///
    /// # Errors
    /// If the backend fails.
    pub fn keep_copy(&self, suffix: String, text: String) -> Result<String, StateError> {
        let name = self
            .client
            .run_blocking("keep a copy of", |client| async move {
                let updater = client.objects.updater();
                client
                    .retry("put", "copy", || updater.keep_copy(&suffix, &text))
                    .await
            });
        name.map(|name| printable(&name))
    }

    /// The [copies](Self::keep_copy) whose suffixes begin with `start`, each as its suffix and its
    /// text.
    ///
    /// # Errors
    /// If the backend fails.
    pub fn copies(&self, start: &'static str) -> Result<Vec<(String, String)>, StateError> {
        self.client
            .run_blocking("read the copies of", move |client| async move {
                let updater = client.objects.updater();
                client.retry("get", "copy", || updater.copies(start)).await
            })
    }

    /// Overwrites the copy that has `suffix`.
    ///
    /// # Errors
    /// If the backend fails.
    pub fn replace_copy(&self, suffix: String, text: String) -> Result<(), StateError> {
        self.client
            .run_blocking("write a copy of", |client| async move {
                let updater = client.objects.updater();
                client
                    .retry("put", "copy", || updater.replace_copy(&suffix, &text))
                    .await
            })
    }
}
