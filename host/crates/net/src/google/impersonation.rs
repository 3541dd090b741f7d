//! Impersonates a service account, on top of any other login.

use async_trait::async_trait;
use http::Request;
use object_store::gcp::{GcpCredential, GcpCredentialProvider};
use serde::Deserialize;
use serde_json::{Value, json};

use super::{LOG_IN, SCOPE, bearer};
use crate::login::variables::check_credential;
use crate::login::{Issued, Login, LoginClient, LoginError, LoginFailure, parse_time};

/// Returns `None` if `account` is not the email address of a service account.
pub(super) fn url_of(account: &str) -> Option<String> {
    let is_address = account
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || "@-._".contains(c));
    is_address.then(|| format!("https://iamcredentials.googleapis.com/v1/projects/-/serviceAccounts/{account}:generateAccessToken"))
}

pub(super) struct Impersonation {
    pub(super) url: String,
    pub(super) delegates: Vec<Value>,
    pub(super) source: GcpCredentialProvider,
    pub(super) client: LoginClient,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Answer {
    access_token: String,
    expire_time: String,
}

impl Impersonation {
    async fn token(&self, source: &str) -> Result<Issued<GcpCredential>, LoginError> {
        let request = Request::post(&self.url)
            .header("Authorization", format!("Bearer {source}"))
            .header("Content-Type", "application/json");
        let answer: Answer = self
            .client
            .json(
                request,
                json!({"scope": [SCOPE], "delegates": self.delegates}).to_string(),
            )
            .await?;
        check_credential("the access token", &answer.access_token)?;
        Ok(Issued::until(
            bearer(answer.access_token),
            Some(parse_time(&answer.expire_time)),
        ))
    }
}

#[async_trait]
impl Login for Impersonation {
    type Credential = GcpCredential;

    async fn fetch(&self) -> Result<Issued<GcpCredential>, LoginFailure> {
        let source = self.source.get_credential().await.map_err(|error| {
            LoginFailure::within(&error)
                .unwrap_or_else(|| LoginError::of(error).explain("cannot log in to Google", LOG_IN))
        })?;
        self.token(&source.bearer).await.map_err(|failure| {
            let account = self
                .url
                .rsplit('/')
                .next()
                .unwrap_or_default()
                .trim_end_matches(":generateAccessToken");
            let help = "The credentials need the role Service Account Token Creator or Workload \
                        Identity User on that account.";
            failure.explain(format!("cannot impersonate {account}"), help)
        })
    }
}
