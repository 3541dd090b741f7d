//! The requests to a blob that `object_store` does not have: leases, metadata, snapshots, and
//! writes under a lease.

use http::header::{CONTENT_LENGTH, ETAG};
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode};
use object_store::azure::{AzureAuthorizer, MicrosoftAzure};
use object_store::client::{HttpClient, HttpRequestBody};
use object_store::path::Path;
use url::Url;

use crate::remote::StoreFault;

const METADATA_PREFIX: &str = "x-ms-meta-";

pub(super) struct StateBlob {
    client: HttpClient,
    account: String,
    url: Url,
}

/// A request to the blob, before it is signed.
pub(super) struct BlobRequest<'a> {
    method: Method,
    /// The value of the query parameter `comp`, which selects the operation.
    component: Option<&'static str>,
    headers: HeaderMap,
    body: &'a [u8],
}

pub(super) struct BlobResponse {
    pub(super) status: StatusCode,
    headers: HeaderMap,
}

impl StateBlob {
    pub(super) fn new(
        client: HttpClient,
        endpoint: &str,
        account: &str,
        container: &str,
        key: &Path,
    ) -> Result<Self, String> {
        let invalid = || "the address of the storage account is not valid".to_owned();
        let mut url = Url::parse(endpoint).map_err(|_| invalid())?;
        url.path_segments_mut()
            .map_err(|()| invalid())?
            .pop_if_empty()
            .push(container)
            .extend(key.as_ref().split('/'));
        Ok(Self {
            client,
            account: account.to_owned(),
            url,
        })
    }

    /// Sends a request with the login of `container`. A missing blob, a failed condition and a
    /// conflict about the lease are responses, and any other refusal is an error.
    pub(super) async fn send(
        &self,
        container: &MicrosoftAzure,
        request: &BlobRequest<'_>,
    ) -> Result<BlobResponse, StoreFault> {
        let mut url = self.url.clone();
        if let Some(component) = request.component {
            url.query_pairs_mut().append_pair("comp", component);
        }
        let mut signed = http::Request::builder()
            .method(&request.method)
            .uri(url.as_str())
            .header(CONTENT_LENGTH, request.body.len())
            .body(HttpRequestBody::from(request.body.to_vec()))
            .map_err(|error| StoreFault::Refused(error.to_string()))?;
        signed.headers_mut().extend(request.headers.clone());

        let credential = container.credentials().get_credential().await?;
        AzureAuthorizer::new(&credential, &self.account).try_authorize(&mut signed)?;
        let (response, _) = self.client.execute(signed).await?.into_parts();
        Ok(BlobResponse {
            status: response.status,
            headers: response.headers,
        })
    }
}

impl<'a> BlobRequest<'a> {
    pub(super) fn new(method: Method, component: Option<&'static str>) -> Self {
        Self {
            method,
            component,
            headers: HeaderMap::new(),
            body: &[],
        }
    }

    /// Replaces the blob's contents with JSON, and removes its metadata.
    pub(super) fn upload(body: &'a [u8]) -> Self {
        let request = Self {
            body,
            ..Self::new(Method::PUT, None)
        };
        request
            .with("x-ms-blob-type", "BlockBlob")
            .with("content-type", "application/json")
    }

    pub(super) fn lease(action: &str) -> Self {
        Self::new(Method::PUT, Some("lease")).with("x-ms-lease-action", action)
    }

    /// Adds a header. A value that no header can have is sent as an empty one, which the service
    /// refuses.
    pub(super) fn with(mut self, name: &'static str, value: &str) -> Self {
        let value = HeaderValue::try_from(value).unwrap_or(HeaderValue::from_static(""));
        self.headers.insert(HeaderName::from_static(name), value);
        self
    }

    pub(super) fn under_lease(self, lease: Option<&str>) -> Self {
        match lease {
            Some(id) => self.with("x-ms-lease-id", id),
            None => self,
        }
    }

    /// Repeats the metadata of `properties`, because a write replaces all of it.
    pub(super) fn keeping_metadata(mut self, properties: &BlobResponse) -> Self {
        for (name, value) in &properties.headers {
            if name.as_str().starts_with(METADATA_PREFIX) {
                self.headers.insert(name, value.clone());
            }
        }
        self
    }

    pub(super) fn without(mut self, name: &str) -> Self {
        self.headers.remove(name);
        self
    }
}

impl BlobResponse {
    pub(super) fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    pub(super) fn e_tag(&self) -> Option<&str> {
        self.header(ETAG.as_str())
    }

    pub(super) fn is_leased(&self) -> bool {
        self.header("x-ms-lease-status") == Some("locked")
    }

    /// Fails unless the request has succeeded. `operation` names it in the error.
    pub(super) fn require_success(self, operation: &str) -> Result<Self, StoreFault> {
        if self.status.is_success() {
            return Ok(self);
        }
        let code = self.header("x-ms-error-code").unwrap_or_default();
        let reason = format!("{operation} has failed: {} {code}", self.status);
        Err(StoreFault::Refused(reason))
    }
}
