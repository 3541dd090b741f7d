//! Obtains a token for the installation of a GitHub App.

use std::time::{Duration, SystemTime};

use pravo_model::capability::Host;
use pravo_model::text::one_line;
use pravo_secrets::masker::without_login;
use serde_json::{Map, Value};

use super::granted::CredentialContext;
use super::jwt::SigningKey;
use super::resolved::ResolvedCredential;
use crate::egress::Request;
use crate::error::{Error, ErrorCode, Outage};

/// GitHub rejects a JWT from the future, and recommends allowing this much for clock drift.
const DRIFT: Duration = Duration::from_secs(60);

/// One installation of a GitHub App.
#[derive(Clone)]
pub struct GithubApp {
    /// The ID of the app.
    pub id: String,
    /// Its private key in PEM.
    pub key: String,
    /// The host of the API.
    pub server: Host,
    /// The URL that issues the installation's tokens.
    pub token_url: String,
}

impl GithubApp {
    /// Exchanges a JWT of the app for a token, and adds that token to `resolved`.
    pub(super) async fn add_to(
        &self,
        resolved: &mut ResolvedCredential,
        grant: &Host,
        context: CredentialContext<'_>,
    ) -> Result<(), Error> {
        let failed = |reason: &str| {
            ErrorCode::Credential.because(format!(
                "cannot get a token for the GitHub App from {}: {reason}",
                self.token_url
            ))
        };

        let claims = Map::from_iter([("iss".to_owned(), self.id.as_str().into())]);
        let jwt = SigningKey::parse(&self.key)
            .and_then(|key| key.sign(claims, SystemTime::now() - DRIFT));
        let jwt = jwt.map_err(|reason| failed(&format!("pem_file: {reason}")))?;

        let mut request = Request::new("POST", &self.token_url);
        let headers = [
            ("authorization", format!("Bearer {jwt}")),
            ("accept", "application/vnd.github+json".to_owned()),
        ];
        request.headers = headers
            .map(|(name, value)| (name.to_owned(), value.into()))
            .into();
        request.retry = true;
        // The grant may be that of the host for uploads.
        let server = self.server.with_terms(grant.terms().clone());
        let response = context
            .tokens
            .post(&server, request)
            .await
            .map_err(|error| failed(&error.message).with_outage(Outage::of_error(&error)))?;

        let answer: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        let text = |name| answer.get(name).and_then(Value::as_str);
        let token = if response.is_success() {
            text("token")
        } else {
            None
        };
        let Some(token) = token else {
            let reason = without_login(text("message").unwrap_or("it gave no reason"), [&jwt]);
            return Err(failed(&format!(
                "it answered {} without a token: {}",
                response.status,
                one_line(&reason, 500)
            ))
            .with_outage(Outage::of_status(response.status)));
        };
        resolved.expire_at(text("expires_at"));
        resolved.bearer(token)
    }
}
