//! The HTTP client that `object_store` uses. It preserves what that crate would drop: the store's
//! clock, and the reason why a request was rejected.

use std::time::SystemTime;

use async_trait::async_trait;
use http_body_util::{BodyExt as _, Limited};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpRequest, HttpResponse, HttpService,
};
use pravo_net::login::Refusal;
use pravo_net::login::network::Network;
use pravo_net::login::transport::{Transport, failed};

use super::StoreFault;
use super::permissions::Request;
use super::refusal::fault;

const MAX_ERROR_BODY: usize = 64 << 10;

/// The `Date` of a response.
#[derive(Clone, Copy)]
pub(super) struct StoreTime(pub(super) SystemTime);

/// Clones share their connections.
#[derive(Clone, Debug)]
pub(super) struct Connector(HttpClient);

impl Connector {
    pub(super) fn new(network: &Network) -> Self {
        Self(HttpClient::new(Service(Transport::new(network))))
    }

    /// The client for the requests that `object_store` does not have.
    pub(super) fn client(&self) -> &HttpClient {
        &self.0
    }

    /// Passes every request through another service first.
    pub(super) fn behind<S: HttpService>(self, service: impl FnOnce(HttpClient) -> S) -> Self {
        Self(HttpClient::new(service(self.0)))
    }
}

impl HttpConnector for Connector {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(self.0.clone())
    }
}

#[derive(Debug)]
struct Service(Transport);

#[async_trait]
impl HttpService for Service {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let asked = Request::new(request.method(), request.uri(), request.headers());
        let (mut parts, body) = self.0.call(request).await?.into_parts();
        if let Some(time) = parts
            .headers
            .get("date")
            .and_then(|date| httpdate::parse_http_date(date.to_str().ok()?).ok())
        {
            parts.extensions.insert(StoreTime(time));
        }
        if parts.status.is_success() {
            return Ok(HttpResponse::from_parts(parts, body));
        }
        let body = Limited::new(body, MAX_ERROR_BODY)
            .collect()
            .await
            .map(|body| body.to_bytes())
            .unwrap_or_default();
        let refusal = Refusal::new(parts.status, &parts.headers, &body);
        match fault(&refusal) {
            Some(StoreFault::Denied(reason)) => Err(failed(StoreFault::Forbidden {
                reason,
                help: asked.advice_for(&refusal),
            })),
            Some(fault) => Err(failed(fault)),
            None => Ok(HttpResponse::from_parts(parts, body.into())),
        }
    }
}
