//! Sends requests to login services, and runs login programs.

use std::error::Error;
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use http_body_util::{BodyExt as _, Limited};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpRequest, HttpResponse, HttpService,
};
use pravo_files::Environment;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::network::Network;
use super::transport::{Transport, failed};
use super::variables::check_credential;
use super::{Issued, LoginError, MAX_SECRET, Refusal, metadata_client, parse, root_cause};
use crate::command::SecretCommand;

/// The timeout for one request.
pub(crate) const TIME_LIMIT: Duration = Duration::from_secs(20);

/// An HTTP client for login services. It limits the size of responses, and turns every unsuccessful
/// one into a [`LoginError`].
#[derive(Clone, Debug)]
pub struct LoginClient(HttpClient);

impl LoginClient {
    pub fn new(network: &Network) -> Self {
        Self(HttpClient::new(Transport::new(network)))
    }

    /// A client for this machine's metadata service, which cannot be reached through a proxy.
    pub fn for_metadata() -> Result<Self, LoginError> {
        Ok(Self(HttpClient::new(metadata_client()?)))
    }

    pub async fn send(&self, request: http::Request<Vec<u8>>) -> Result<Vec<u8>, LoginError> {
        Ok(self.exchange(request.map(Into::into)).await?.into_body())
    }

    /// Returns the trimmed response body.
    pub(crate) async fn text(
        &self,
        request: http::request::Builder,
        body: String,
    ) -> Result<String, LoginError> {
        let request = request
            .body(body.into())
            .map_err(|error| format!("the request is not valid: {error}"))?;
        Ok(
            String::from_utf8_lossy(self.exchange(request).await?.body())
                .trim()
                .to_owned(),
        )
    }

    pub(crate) async fn json<T: DeserializeOwned>(
        &self,
        request: http::request::Builder,
        body: String,
    ) -> Result<T, LoginError> {
        parse(self.text(request, body).await?.as_bytes())
    }

    /// Posts a form to a token endpoint.
    pub(crate) async fn oauth(
        &self,
        url: &str,
        form: &[(&str, &str)],
    ) -> Result<OAuthToken, LoginError> {
        let body = url::form_urlencoded::Serializer::new(String::new())
            .extend_pairs(form)
            .finish();
        self.json(
            http::Request::post(url).header("Content-Type", "application/x-www-form-urlencoded"),
            body,
        )
        .await
    }

    async fn exchange(&self, request: HttpRequest) -> Result<http::Response<Vec<u8>>, LoginError> {
        let url = url::Url::parse(&request.uri().to_string())
            .map_err(|_| "the address of the login service is not a URL".to_owned())?;
        let server = url.origin().ascii_serialization();
        let unreachable = |error: &(dyn Error + 'static)| {
            LoginError::Unreachable(format!("{server}: {}", root_cause(error)))
        };
        let answer = async {
            let (parts, body) = self
                .0
                .execute(request)
                .await
                .map_err(|error| unreachable(&error))?
                .into_parts();
            Ok::<_, LoginError>((
                parts,
                Limited::new(body, MAX_SECRET as usize)
                    .collect()
                    .await
                    .map_err(|error| unreachable(&*error))?
                    .to_bytes(),
            ))
        };
        let (parts, body) = tokio::time::timeout(TIME_LIMIT, answer)
            .await
            .map_err(|_| LoginError::Unreachable(format!("{server} did not respond")))??;
        if !parts.status.is_success() {
            return Err(Refusal::new(parts.status, &parts.headers, &body).into());
        }
        Ok(http::Response::from_parts(parts, body.into()))
    }
}

#[async_trait]
impl HttpService for LoginClient {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        Ok(self
            .exchange(request)
            .await
            .map_err(failed)?
            .map(Into::into))
    }
}

/// Supplies a [`LoginClient`] to the logins that `object_store` implements.
#[derive(Debug)]
pub(crate) struct LoginConnector(pub(crate) Environment);

impl HttpConnector for LoginConnector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(LoginClient::new(&Network {
            options: options.clone(),
            authorities: Vec::new(),
            environment: self.0.clone(),
        })))
    }
}

/// Runs a program and parses the JSON that it prints.
pub(crate) async fn run<T: DeserializeOwned>(command: SecretCommand) -> Result<T, LoginError> {
    parse(
        &command
            .output(MAX_SECRET)
            .await
            .map_err(|error| LoginError::of_program(&error))?,
    )
}

/// The response of an OAuth token endpoint.
#[derive(Deserialize)]
pub(crate) struct OAuthToken {
    access_token: String,
    expires_in: u32,
}

impl OAuthToken {
    pub(crate) fn issue<T>(
        self,
        credential: impl FnOnce(String) -> T,
    ) -> Result<Issued<T>, LoginError> {
        check_credential("the access token", &self.access_token)?;
        Ok(Issued::until(
            credential(self.access_token),
            Some(SystemTime::now() + Duration::from_secs(self.expires_in.into())),
        ))
    }
}
