//! Workload identity federation as pipelines use it: an OIDC token from a file or a URL is
//! exchanged for an access token (RFC 8693).
//!
//! `google-cloud-auth` can do this too, but it does not limit the size of what it reads, and it
//! rejects responses that Google's other libraries accept.

use std::collections::BTreeMap;

use async_trait::async_trait;
use http::Request;
use object_store::gcp::GcpCredential;
use pravo_files::Environment;
use serde::Deserialize;
use serde_json::Value;

use super::{SCOPE, bearer, text};
use crate::login::variables::Variables as _;
use crate::login::{Issued, Login, LoginClient, LoginError, LoginFailure};

pub(super) const CHECK_POOL: &str =
    "Check the credentials, and that the provider of their identity pool accepts this job.";

pub(super) struct Federation {
    origin: String,
    account: Account,
    client: LoginClient,
    environment: Environment,
}

#[derive(Deserialize)]
struct Account {
    audience: String,
    subject_token_type: String,
    token_url: String,
    credential_source: TokenSource,
}

#[derive(Deserialize)]
struct TokenSource {
    file: Option<String>,
    url: Option<String>,
    #[serde(default)]
    headers: BTreeMap<String, String>,
    #[serde(default)]
    format: Value,
}

impl Federation {
    /// Returns `None` for all other credentials, such as those from workforce pools, AWS or a
    /// program.
    pub(super) fn new(
        origin: &str,
        json: &Value,
        client: &LoginClient,
        environment: &Environment,
    ) -> Option<Self> {
        let others = [
            "/client_id",
            "/workforce_pool_user_project",
            "/credential_source/environment_id",
            "/credential_source/executable",
        ];
        if text(json, "type")? != "external_account"
            || others.iter().any(|pointer| json.pointer(pointer).is_some())
        {
            return None;
        }
        Some(Self {
            origin: origin.to_owned(),
            account: Account::deserialize(json).ok()?,
            client: client.clone(),
            environment: environment.clone(),
        })
    }

    async fn subject_token(&self) -> Result<String, LoginError> {
        let source = &self.account.credential_source;
        let contents = match (&source.file, &source.url) {
            (Some(path), _) => self.environment.read_named("credential_source", path)?,
            (None, Some(url)) => {
                let request = source
                    .headers
                    .iter()
                    .fold(Request::get(url), |request, (name, value)| {
                        request.header(name, value)
                    });
                self.client.text(request, String::new()).await?
            }
            (None, None) => {
                return Err("credential_source names neither a file nor a URL"
                    .to_owned()
                    .into());
            }
        };
        if text(&source.format, "type").is_none_or(|kind| kind != "json") {
            return Ok(contents);
        }
        let field = text(&source.format, "subject_token_field_name").unwrap_or_default();
        let token = serde_json::from_str(&contents)
            .ok()
            .and_then(|json| text(&json, &field));
        Ok(token.ok_or_else(|| {
            format!("credential_source did not return JSON with the field {field:?}")
        })?)
    }

    async fn exchange(&self, subject_token: &str) -> Result<Issued<GcpCredential>, LoginError> {
        let form = [
            (
                "grant_type",
                "urn:ietf:params:oauth:grant-type:token-exchange",
            ),
            (
                "requested_token_type",
                "urn:ietf:params:oauth:token-type:access_token",
            ),
            ("scope", SCOPE),
            ("audience", &self.account.audience),
            ("subject_token_type", &self.account.subject_token_type),
            ("subject_token", subject_token),
        ];
        self.client
            .oauth(&self.account.token_url, &form)
            .await?
            .issue(bearer)
    }
}

#[async_trait]
impl Login for Federation {
    type Credential = GcpCredential;

    async fn fetch(&self) -> Result<Issued<GcpCredential>, LoginFailure> {
        let help = "Check their credential_source, and that the job may request an OIDC token.";
        let token = self.subject_token().await.map_err(|failure| {
            failure.explain(
                format!("cannot get the OIDC token of {}", self.origin),
                help,
            )
        })?;
        self.exchange(&token).await.map_err(|failure| {
            failure.explain(format!("cannot log in with {}", self.origin), CHECK_POOL)
        })
    }
}
