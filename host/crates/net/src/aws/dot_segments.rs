//! Requests an object in S3 whose key has `.` as a segment.
//!
//! `object_store` refuses such a key, so it gets a placeholder. A URL would drop the segment, so
//! the slash after it is sent as `%2F`. S3 decodes that before it checks the signature.

use std::error::Error;
use std::time::SystemTime;

use async_trait::async_trait;
use object_store::aws::{AwsCredential, AwsCredentialProvider};
use object_store::client::{HttpClient, HttpError, HttpRequest, HttpResponse, HttpService};
use pravo_model::capability::AwsScope;

use super::Keys;
use crate::credential::sigv4::{CONTENT_HASH, Signer};
use crate::login::LoginFailure;
use crate::login::transport::failed;

const PLACEHOLDER: &str = "pravo-dot-segment/";

/// The key to pass to a store whose client is a [`DotSegments`].
pub fn with_placeholders(key: &str) -> String {
    key.split_inclusive('/')
        .map(|segment| {
            if segment == "./" {
                PLACEHOLDER
            } else {
                segment
            }
        })
        .collect()
}

/// A client that restores the segments, and signs the request again.
#[derive(Debug)]
pub struct DotSegments {
    pub client: HttpClient,
    pub credentials: AwsCredentialProvider,
    pub region: String,
}

impl DotSegments {
    fn restore(
        &self,
        request: &mut HttpRequest,
        credential: &AwsCredential,
    ) -> Result<(), Box<dyn Error>> {
        let url = request.uri().to_string();
        let method = request.method().clone();
        *request.uri_mut() = url.replace(PLACEHOLDER, ".%2F").parse()?;
        let digest = request
            .headers()
            .get(CONTENT_HASH)
            .ok_or("it has no hash")?;
        let digest = digest.to_str()?.to_owned();
        let keys = Keys::new(
            credential.key_id.clone(),
            credential.secret_key.clone(),
            credential.token.clone(),
        );
        Signer::new(keys).sign_verbatim(
            &AwsScope::new("s3", &self.region),
            &method,
            &url.replace(PLACEHOLDER, "./"),
            request.headers_mut(),
            digest,
            SystemTime::now(),
        )
    }
}

#[async_trait]
impl HttpService for DotSegments {
    async fn call(&self, mut request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let credential = self.credentials.get_credential().await.map_err(failed)?;
        self.restore(&mut request, &credential).map_err(|error| {
            failed(LoginFailure::permanent(
                format!("cannot sign the request: {error}"),
                "Check the key and the credentials.",
            ))
        })?;
        self.client.execute(request).await
    }
}
