//! The logins that `google-cloud-auth` handles: users, workforce pools, and external accounts that
//! are backed by AWS or a program.

use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use google_cloud_auth::credentials::{
    AccessTokenCredentials, external_account, external_account_authorized_user, user_account,
};
use google_cloud_auth::errors::CredentialsError;
use http::HeaderMap;
use object_store::gcp::GcpCredential;
use pravo_files::Environment;
use serde_json::Value;

use super::federation::CHECK_POOL;
use super::{LOG_IN, bearer, text};
use crate::lock;
use crate::login::variables::check_credential;
use crate::login::{
    Issued, Login, LoginError, LoginFailure, Refusal, TIME_LIMIT, causes, process, root_cause,
    without_quotes,
};

/// After this marker, the library's messages contain response bodies and the contents of token
/// files.
const BODY: &str = ", body=<";

/// What the library reads from the process to log in with an AWS identity.
const AWS_VARIABLES: [&str; 5] = [
    "AWS_ACCESS_KEY_ID",
    "AWS_SECRET_ACCESS_KEY",
    "AWS_SESSION_TOKEN",
    "AWS_REGION",
    "AWS_DEFAULT_REGION",
];

pub(super) struct LibraryLogin {
    origin: String,
    kind: String,
    json: Value,
    /// Cleared after a failure, because the library would cache the failure.
    loaded: Mutex<Option<AccessTokenCredentials>>,
}

impl LibraryLogin {
    pub(super) fn new(
        origin: &str,
        json: &Value,
        environment: &Environment,
    ) -> Result<Self, String> {
        // For these two sources, the library uses the environment of the process.
        if json
            .pointer("/credential_source/executable")
            .is_some_and(|program| !program.is_null())
        {
            process::check_inherited(environment)?;
        }
        if json
            .pointer("/credential_source/environment_id")
            .is_some_and(|id| !id.is_null())
        {
            process::check_variables(environment, &AWS_VARIABLES)?;
        }

        // The library would resolve a relative path against the directory of the process.
        let mut json = json.clone();
        if let Some(Value::String(path)) = json.pointer_mut("/credential_source/file") {
            *path = environment
                .working_directory()
                .join(&*path)
                .to_string_lossy()
                .into_owned();
        }

        // The caller handles impersonation. The library cannot parse the timeout while serde_json
        // has `arbitrary_precision` enabled, so `TIME_LIMIT` applies instead.
        for (parent, field) in [
            ("", "service_account_impersonation_url"),
            ("/credential_source/executable", "timeout_millis"),
        ] {
            if let Some(fields) = json.pointer_mut(parent).and_then(Value::as_object_mut) {
                fields.remove(field);
            }
        }

        Ok(Self {
            origin: origin.to_owned(),
            kind: text(&json, "type").unwrap_or_default(),
            json,
            loaded: Mutex::default(),
        })
    }

    fn load(&self) -> Result<AccessTokenCredentials, LoginError> {
        let json = self.json.clone();
        let built = match self.kind.as_str() {
            "authorized_user" => user_account::Builder::new(json).build_access_token_credentials(),
            "external_account" => {
                external_account::Builder::new(json).build_access_token_credentials()
            }
            "external_account_authorized_user" => {
                external_account_authorized_user::Builder::new(json)
                    .build_access_token_credentials()
            }
            other => return Err(format!("their type {other:?} is not supported").into()),
        };
        built.map_err(LoginError::of)
    }

    async fn token(&self) -> Result<String, LoginError> {
        let known = lock(&self.loaded).take();
        let credentials = known.map_or_else(|| self.load(), Ok)?;
        let silent = |_| LoginError::Unreachable("the login service did not respond".to_owned());
        let token = tokio::time::timeout(TIME_LIMIT, credentials.access_token())
            .await
            .map_err(silent)?
            .map_err(|error| failure(&error))?
            .token;
        check_credential("the access token", &token)?;
        *lock(&self.loaded) = Some(credentials);
        Ok(token)
    }
}

#[async_trait]
impl Login for LibraryLogin {
    type Credential = GcpCredential;

    async fn fetch(&self) -> Result<Issued<GcpCredential>, LoginFailure> {
        let help = if self.kind == "external_account" {
            CHECK_POOL
        } else {
            LOG_IN
        };
        let token = self.token().await.map_err(|failure| {
            failure.explain(format!("cannot log in with {}", self.origin), help)
        })?;
        Ok(Issued::once(Arc::new(bearer(token))))
    }
}

/// Converts the library's error, leaving out any tokens that it quotes.
fn failure(error: &CredentialsError) -> LoginError {
    let innermost = causes(error)
        .filter_map(|cause| cause.downcast_ref::<CredentialsError>())
        .last()
        .unwrap_or(error)
        .to_string();
    let request = causes(error).find_map(|cause| cause.downcast_ref::<reqwest::Error>());
    if let Some(status) = request.and_then(reqwest::Error::status) {
        let body = innermost
            .split_once(BODY)
            .and_then(|(_, rest)| rest.rsplit_once('>'))
            .map_or("", |(body, _)| body);
        return Refusal::new(status, &HeaderMap::new(), body.as_bytes()).into();
    }
    let cause = root_cause(error);
    let cause = without_quotes(cause.split(BODY).next().unwrap_or_default());
    match request {
        Some(request) if error.is_transient() => {
            let server = request.url().map_or_else(
                || "the login service".to_owned(),
                |url| url.origin().ascii_serialization(),
            );
            LoginError::Unreachable(format!("{server}: {cause}"))
        }
        _ if causes(error).any(|cause| cause.is::<std::io::Error>()) => {
            LoginError::Refused(format!("their credential_source cannot be read: {cause}"))
        }
        _ => LoginError::Refused(cause),
    }
}
