//! Locks and writes the state of the `azurerm` backend, as Terraform does.
//!
//! The lock is a lease without an end on the state's own blob. Its description is in the blob's
//! metadata, and has the ID of the lease.

use async_trait::async_trait;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::{Method, StatusCode};
use object_store::PutMode;

use super::Azure;
use super::blob::{BlobRequest, BlobResponse};
use crate::remote::StoreFault;
use crate::remote::backend::{
    BackendReader as _, BackendUpdater, LockClaim, copies, copy_path, delete, lock_id, upload,
    with_lock_id,
};
use crate::remote::uploads::put;
use crate::system::locked;

/// The header of the metadata [`LOCK`](super::LOCK).
const LOCK_HEADER: &str = "x-ms-meta-terraformlockid";

impl Azure {
    async fn request(&self, request: BlobRequest<'_>) -> Result<BlobResponse, StoreFault> {
        self.send(|container| self.blob.send(container, &request))
            .await
    }

    /// The blob's metadata and the status of its lease. `None` if there is no blob.
    async fn properties(&self) -> Result<Option<BlobResponse>, StoreFault> {
        let response = self.request(BlobRequest::new(Method::HEAD, None)).await?;
        if response.status == StatusCode::NOT_FOUND {
            return Ok(None);
        }
        response.require_success("reading the blob").map(Some)
    }

    /// Like [`Self::properties`], but creates an empty blob if there is none to lease.
    async fn properties_to_lock(&self) -> Result<BlobResponse, StoreFault> {
        if let Some(properties) = self.properties().await? {
            return Ok(properties);
        }
        // The condition fails if another run has been quicker, which is just as good.
        self.request(BlobRequest::upload(&[]).with("if-none-match", "*"))
            .await?;
        let vanished = || StoreFault::Refused("the blob cannot be created".to_owned());
        self.properties().await?.ok_or_else(vanished)
    }

    /// Stores the description of the lock that has the lease `id`, or removes it.
    async fn describe_lease(&self, id: &str, description: Option<&str>) -> Result<(), StoreFault> {
        let Some(properties) = self.properties().await? else {
            return Ok(());
        };
        let request = BlobRequest::new(Method::PUT, Some("metadata"))
            .under_lease(Some(id))
            .keeping_metadata(&properties);
        let request = match description {
            Some(description) => request.with(LOCK_HEADER, &STANDARD.encode(description)),
            None => request.without(LOCK_HEADER),
        };
        let response = self.request(request).await?;
        response.require_success("describing the lock").map(drop)
    }

    /// Acquires the lease under `id`, and returns whether that has worked. Repeating this with the
    /// ID of the active lease succeeds too.
    async fn acquire(&self, id: &str) -> Result<bool, StoreFault> {
        let request = BlobRequest::lease("acquire")
            .with("x-ms-lease-duration", "-1")
            .with("x-ms-proposed-lease-id", id);
        let response = self.request(request).await?;
        if response.status == StatusCode::CONFLICT {
            return Ok(false);
        }
        response.require_success("leasing the blob").map(|_| true)
    }

    fn lease_id(&self) -> Option<String> {
        locked(&self.lease).clone()
    }
}

/// The description of the blob's lock. It is empty for a moment after a lease has begun.
fn description_in(properties: &BlobResponse) -> Vec<u8> {
    let encoded = properties.header(LOCK_HEADER).unwrap_or_default();
    STANDARD.decode(encoded).unwrap_or_default()
}

#[async_trait]
impl BackendUpdater for Azure {
    async fn take_lock(&self, claim: &LockClaim) -> Result<Option<Vec<u8>>, StoreFault> {
        let properties = self.properties_to_lock().await?;
        let held = description_in(&properties);
        if properties.is_leased() && claim.is(&held) {
            *locked(&self.lease) = Some(lock_id(&held));
            return Ok(None);
        }

        // The lease of a killed run is continued, so that Terraform cannot get in between.
        let id = if properties.is_leased() && claim.may_replace(&held) {
            lock_id(&held)
        } else {
            lock_id(claim.description.as_bytes())
        };
        if !self.acquire(&id).await? {
            return Ok(Some(held));
        }
        *locked(&self.lease) = Some(id.clone());
        let description = with_lock_id(claim.description.as_bytes(), &id);
        self.describe_lease(&id, Some(&description)).await?;
        Ok(None)
    }

    async fn release_lock(&self, claim: &LockClaim) -> Result<(), StoreFault> {
        let Some(properties) = self.properties().await?.filter(BlobResponse::is_leased) else {
            return Ok(());
        };
        let held = description_in(&properties);
        let id = match self.lease_id() {
            _ if claim.is(&held) => {
                let id = lock_id(&held);
                self.describe_lease(&id, None).await?;
                id
            }
            // An earlier attempt has removed the description, or it was never stored.
            Some(id) if held.is_empty() => id,
            _ => return Ok(()),
        };

        let request = BlobRequest::lease("release").under_lease(Some(&id));
        let response = self.request(request).await?;
        if response.status != StatusCode::CONFLICT {
            response.require_success("releasing the lease")?;
        }
        *locked(&self.lease) = None;
        Ok(())
    }

    async fn replace_state(&self, previous: Option<&str>, text: &str) -> Result<bool, StoreFault> {
        // If the blob changes after its properties were read, the condition below fails.
        let properties = self.properties_to_lock().await?;
        let found = self.state().await?.unwrap_or_default();
        if found == text.as_bytes() {
            return Ok(true);
        }
        if found != previous.unwrap_or_default().as_bytes() {
            return Ok(false);
        }

        let lease = self.lease_id();
        if self.takes_snapshots {
            let snapshot = BlobRequest::new(Method::PUT, Some("snapshot"));
            let response = self.request(snapshot.under_lease(lease.as_deref())).await?;
            response.require_success("taking a snapshot")?;
        }
        let request = BlobRequest::upload(text.as_bytes())
            .under_lease(lease.as_deref())
            .keeping_metadata(&properties)
            .with("if-match", properties.e_tag().unwrap_or("*"));
        let response = self.request(request).await?;
        if response.status == StatusCode::PRECONDITION_FAILED {
            return Ok(false);
        }
        response.require_success("writing the blob").map(|_| true)
    }

    async fn delete_state(&self) -> Result<(), StoreFault> {
        let request =
            BlobRequest::new(Method::DELETE, None).under_lease(self.lease_id().as_deref());
        let response = self.request(request).await?;
        if response.status != StatusCode::NOT_FOUND {
            response.require_success("deleting the blob")?;
        }
        self.send(|container| delete(container, &self.owner)).await
    }

    async fn keep_copy(&self, suffix: &str, text: &str) -> Result<String, StoreFault> {
        let key = copy_path(&self.copies, suffix)?;
        self.send(|container| put(container, &key, text.as_bytes(), PutMode::Create.into()))
            .await?;
        Ok(key.into())
    }

    async fn copies(&self, start: &str) -> Result<Vec<(String, String)>, StoreFault> {
        self.send(|container| copies(container, &self.copies, start))
            .await
    }

    async fn replace_copy(&self, suffix: &str, text: &str) -> Result<(), StoreFault> {
        let key = copy_path(&self.copies, suffix)?;
        self.send(|container| upload(container, &key, text)).await
    }
}
