//! Sends the uploads and deletions of `object_store`, which uses Cloud Storage's XML API, through
//! the JSON API.
//!
//! Terraform's `gcs` backend reads objects through the XML API and changes them through the JSON
//! API. A proxy or an emulator that serves Terraform therefore need not accept anything else.

use async_trait::async_trait;
use http::header::{AUTHORIZATION, CONTENT_TYPE, ETAG};
use http::{HeaderValue, Method};
use http_body_util::{BodyExt as _, Limited};
use object_store::client::{
    HttpClient, HttpError, HttpRequest, HttpRequestBody, HttpResponse, HttpService,
};
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use pravo_net::login::transport::failed;
use serde::Deserialize;

use crate::remote::StoreFault;

const CONDITION: &str = "x-goog-if-generation-match";
const GENERATION: &str = "x-goog-generation";
const MAX_METADATA_BYTES: usize = 1 << 20;

#[derive(Debug)]
pub(super) struct JsonApi {
    pub(super) client: HttpClient,
    /// The key in Cloud KMS with which each upload is encrypted.
    pub(super) kms_key: Option<String>,
}

/// The parts of an object's URL in the XML API. The names are percent-encoded, including slashes.
struct ObjectUrl<'a> {
    server: &'a str,
    bucket: &'a str,
    name: &'a str,
}

/// The part of the response to an upload that identifies the new version.
#[derive(Deserialize)]
struct Uploaded {
    generation: String,
}

#[async_trait]
impl HttpService for JsonApi {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let url = request.uri().to_string();
        match (request.method(), ObjectUrl::parse(&url)) {
            (&Method::PUT, Some(object)) => self.upload(&object, request).await,
            (
                &Method::DELETE,
                Some(ObjectUrl {
                    server,
                    bucket,
                    name,
                }),
            ) => {
                let (mut parts, body) = request.into_parts();
                let url = format!("{server}/storage/v1/b/{bucket}/o/{name}");
                parts.uri = url.parse().map_err(failed)?;
                self.client
                    .execute(HttpRequest::from_parts(parts, body))
                    .await
            }
            _ => self.client.execute(request).await,
        }
    }
}

impl JsonApi {
    async fn upload(
        &self,
        object: &ObjectUrl<'_>,
        request: HttpRequest,
    ) -> Result<HttpResponse, HttpError> {
        let (parts, body) = request.into_parts();
        let header = |name: &str| parts.headers.get(name)?.to_str().ok();
        let ObjectUrl {
            server,
            bucket,
            name,
        } = object;

        let mut url = format!("{server}/upload/storage/v1/b/{bucket}/o?uploadType=multipart");
        if let Some(generation) = header(CONDITION) {
            url = format!("{url}&ifGenerationMatch={generation}");
        }
        if let Some(key) = &self.kms_key {
            url = format!(
                "{url}&kmsKeyName={}",
                utf8_percent_encode(key, NON_ALPHANUMERIC)
            );
        }

        // No content can contain its own hash, so that is a safe boundary.
        let contents = body.collect().await?.to_bytes();
        let boundary = blake3::hash(&contents).to_hex();
        let content_type = header(CONTENT_TYPE.as_str()).unwrap_or("application/octet-stream");
        let metadata = serde_json::json!({"name": percent_decode_str(name).decode_utf8_lossy()});
        let head = format!(
            "--{boundary}\r\nContent-Type: application/json\r\n\r\n{metadata}\r\n\
             --{boundary}\r\nContent-Type: {content_type}\r\n\r\n"
        );
        let tail = format!("\r\n--{boundary}--\r\n");
        let body = [head.as_bytes(), &contents, tail.as_bytes()].concat();

        let mut upload = http::Request::post(url).header(
            CONTENT_TYPE,
            format!("multipart/related; boundary={boundary}"),
        );
        if let Some(login) = parts.headers.get(AUTHORIZATION) {
            upload = upload.header(AUTHORIZATION, login);
        }
        let upload = upload.body(HttpRequestBody::from(body)).map_err(failed)?;
        with_version_in_headers(self.client.execute(upload).await?).await
    }
}

/// Moves the generation of an uploaded object to where the XML API has it.
async fn with_version_in_headers(response: HttpResponse) -> Result<HttpResponse, HttpError> {
    if !response.status().is_success() {
        return Ok(response);
    }
    let malformed = || {
        let reason = "the response to an upload names no generation";
        failed(StoreFault::Unavailable(reason.to_owned()))
    };

    let (mut parts, body) = response.into_parts();
    let body = Limited::new(body, MAX_METADATA_BYTES).collect().await;
    let body = body.map_err(|_| malformed())?.to_bytes();
    let Uploaded { generation } = serde_json::from_slice(&body).map_err(|_| malformed())?;

    let generation = HeaderValue::try_from(generation).map_err(|_| malformed())?;
    parts.headers.entry(ETAG).or_insert(generation.clone());
    parts.headers.insert(GENERATION, generation);
    Ok(HttpResponse::from_parts(parts, body.into()))
}

impl<'a> ObjectUrl<'a> {
    fn parse(url: &'a str) -> Option<Self> {
        let (rest, name) = url.rsplit_once('/')?;
        let (server, bucket) = rest.rsplit_once('/')?;
        Some(Self {
            server,
            bucket,
            name,
        })
    }
}
