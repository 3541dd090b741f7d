//! Obtains access tokens with OAuth 2's client credentials grant and JWT bearer grant.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use futures::future::BoxFuture;
use pravo_model::capability::{
    ClientAuth, ClientCredentials, Host, JwtBearer, Parameter, SecretSource,
};
use pravo_model::limits::Limits;
use pravo_model::text::one_line;
use pravo_secrets::classifier::names_secret;
use pravo_secrets::masker::without_login;
use serde_json::{Map, Value};
use url::form_urlencoded;

use super::jwt::SigningKey;
use super::resolved::{ResolvedCredential, basic_token};
use super::source::SecretSources;
use crate::egress::{Body, Request, Response};
use crate::error::{Error, ErrorCode, Outage};

/// Far more than any header can carry.
const MAX_TOKEN: usize = 64 << 10;

/// Sends requests to the token endpoints of grants.
pub(crate) trait TokenClient: Sync {
    fn post<'a>(
        &'a self,
        grant: &'a Host,
        request: Request,
    ) -> BoxFuture<'a, Result<Response, Error>>;
}

/// A token request that is being put together.
pub(super) struct TokenRequest<'a> {
    sources: &'a SecretSources,
    limits: &'a Limits,
    form: Vec<(String, String)>,
    authorization: Option<String>,
    /// What must not appear in a message, or in a response that a component receives.
    secrets: Vec<String>,
}

impl<'a> TokenRequest<'a> {
    pub(super) fn new(sources: &'a SecretSources, limits: &'a Limits) -> Self {
        Self {
            sources,
            limits,
            form: Vec::new(),
            authorization: None,
            secrets: Vec::new(),
        }
    }

    /// Fills in the request for the client credentials grant.
    pub(super) async fn client_credentials(
        mut self,
        grant: &ClientCredentials,
    ) -> Result<Self, Error> {
        let id = self.value("client ID", &grant.client_id).await?;
        let secret = self.secret("client secret", &grant.client_secret).await?;
        self.field("grant_type", "client_credentials");
        if grant.client_auth == Some(ClientAuth::Post) {
            self.field("client_id", &id);
            self.field("client_secret", &secret);
        } else {
            // RFC 6749, section 2.3.1, has both encoded like the fields of a form first.
            let token = basic_token(&encoded(&id), &encoded(&secret));
            self.authorization = Some(format!("Basic {token}"));
            self.secrets.push(token);
        }
        self.field("scope", &grant.scopes.join(" "));
        self.parameters(&grant.parameters).await
    }

    /// Fills in the request for the JWT bearer grant. `url` is the token endpoint, which is the
    /// default audience.
    pub(super) async fn jwt_bearer(mut self, grant: &JwtBearer, url: &str) -> Result<Self, Error> {
        let unusable = |reason| {
            ErrorCode::Credential.because(format!(
                "cannot sign a JWT with the key from {}: {reason}",
                grant.key
            ))
        };
        let mut key = SigningKey::parse(&self.sources.read("key", &grant.key, self.limits).await?)
            .map_err(unusable)?;
        if let Some(id) = &grant.key_id {
            key.id = Some(self.value("key ID", id).await?);
        }

        let mut claims = Map::from_iter([("aud".to_owned(), url.into())]);
        let scope = grant.scopes.join(" ");
        for (name, value) in &grant.claims {
            claims.insert(name.clone(), self.value("claim", value).await?.into());
        }
        if !scope.is_empty() {
            claims.insert("scope".to_owned(), scope.as_str().into());
        }
        let assertion = key.sign(claims, SystemTime::now()).map_err(unusable)?;

        self.field("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer");
        self.field("assertion", &assertion);
        // Google reads the claim, and RFC 7521 specifies the field.
        if !key.is_service_account() {
            self.field("scope", &scope);
        }
        self.secrets.push(assertion);
        self.parameters(&grant.parameters).await
    }

    /// Asks for the token, and adds it to a credential.
    pub(super) async fn finish(
        self,
        url: String,
        grant: &Host,
        client: &dyn TokenClient,
        credential: &mut ResolvedCredential,
    ) -> Result<(), Error> {
        let failed = |reason: &str| {
            ErrorCode::Credential.because(format!(
                "cannot get a token from {url}: {}",
                without_login(reason, &self.secrets)
            ))
        };
        let asked_at = SystemTime::now();
        let response = client
            .post(grant, self.request(&url))
            .await
            .map_err(|error| failed(&error.message).with_outage(Outage::of_error(&error)))?;
        let (token, lifetime) = self
            .token(&response)
            .map_err(|reason| failed(&reason).with_outage(Outage::of_status(response.status)))?;
        for secret in &self.secrets {
            credential.hide(secret);
        }
        credential.expire(lifetime.and_then(|lifetime| asked_at.checked_add(lifetime)));
        credential.bearer(&token)
    }

    fn request(&self, url: &str) -> Request {
        let mut request = Request::new("POST", url);
        let headers = [
            ("content-type", "application/x-www-form-urlencoded"),
            ("accept", "application/json"),
        ];
        let headers = headers.into_iter().chain(
            self.authorization
                .as_deref()
                .map(|value| ("authorization", value)),
        );
        request.headers = headers
            .map(|(name, value)| (name.to_owned(), value.into()))
            .collect();
        request.body = Body::Bytes(
            form_urlencoded::Serializer::new(String::new())
                .extend_pairs(&self.form)
                .finish()
                .into(),
        );
        request.retry = true;
        request
    }

    /// The token and its lifetime. The body is never quoted as a whole, because it may contain a
    /// token.
    fn token(&self, response: &Response) -> Result<(String, Option<Duration>), String> {
        let answer: Map<String, Value> = serde_json::from_slice(&response.body).unwrap_or_default();
        let text = |name| answer.get(name).and_then(Value::as_str);
        let Some(token) = text("access_token")
            .filter(|token| response.is_success() && (1..=MAX_TOKEN).contains(&token.len()))
        else {
            let reasons: String = ["error", "error_description"]
                .into_iter()
                .filter_map(text)
                .flat_map(|reason| [": ", reason])
                .collect();
            let may_want_form =
                self.authorization.is_some() && text("error") == Some("invalid_client");
            let hint = if may_want_form {
                "; if the ID and the secret are right, try client_auth: \"post\""
            } else {
                ""
            };
            return Err(format!(
                "it answered {} without an access token{}{hint}",
                response.status,
                one_line(&without_login(&reasons, &self.secrets), 500)
            ));
        };

        if text("token_type").is_some_and(|kind| !kind.eq_ignore_ascii_case("bearer")) {
            return Err("it issued a token that is not a bearer token".to_owned());
        }
        // Some servers send the number as a string.
        let seconds = answer
            .get("expires_in")
            .and_then(|seconds| seconds.as_f64().or_else(|| seconds.as_str()?.parse().ok()));
        Ok((
            token.to_owned(),
            seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok()),
        ))
    }

    /// Adds a field to the form, unless its value is empty.
    fn field(&mut self, name: &str, value: &str) {
        if !value.is_empty() {
            self.form.push((name.to_owned(), value.to_owned()));
        }
    }

    async fn parameters(mut self, parameters: &BTreeMap<String, Parameter>) -> Result<Self, Error> {
        for (name, value) in parameters {
            let value = match value {
                Parameter::Source(source)
                    if name.split('_').chain([name.as_str()]).any(names_secret) =>
                {
                    self.secret("parameter", source).await?
                }
                other => self.value("parameter", other).await?,
            };
            self.form.push((name.clone(), value));
        }
        Ok(self)
    }

    /// Reads a value such as an ID. It is not masked, because responses may contain it as ordinary
    /// data.
    async fn value(&self, what: &str, parameter: &Parameter) -> Result<String, Error> {
        match parameter {
            Parameter::Literal(text) => Ok(text.clone()),
            Parameter::Source(source) => Ok(self
                .sources
                .read(what, source, self.limits)
                .await?
                .trim()
                .to_owned()),
        }
    }

    /// Reads a secret, and notes that it has to be masked.
    async fn secret(&mut self, what: &str, source: &SecretSource) -> Result<String, Error> {
        let secret = self.sources.read(what, source, self.limits).await?;
        self.secrets.push(secret.clone());
        Ok(secret)
    }
}

fn encoded(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}
