//! Microsoft Entra ID exchanges an application's secret, or a pipeline's OIDC token, for an access
//! token.

use http::Request;
use pravo_files::Environment;
use serde::Deserialize;
use url::Url;

use crate::login::variables::Variables as _;
use crate::login::{Issued, LoginClient, LoginError, LoginFailure};

/// Where the OIDC token comes from. It is valid for only a few minutes, so each renewal fetches a
/// new one.
pub(super) enum Assertion {
    Given(String),
    File(&'static str, String),
    GitHub { url: Url, bearer: String },
    Pipelines { url: Url, bearer: String },
}

impl Assertion {
    pub(super) fn from_variables(environment: &Environment) -> Result<Option<Self>, String> {
        if let Some(token) = environment.value(&["ARM_OIDC_TOKEN"]) {
            return Ok(Some(Self::Given(token)));
        }
        if let Some((name, path)) =
            environment.first(&["ARM_OIDC_TOKEN_FILE_PATH", "AZURE_FEDERATED_TOKEN_FILE"])
        {
            return Ok(Some(Self::File(name, path)));
        }

        // Otherwise the token has to be requested from the pipeline's service.
        let url = environment.first(&[
            "ARM_OIDC_REQUEST_URL",
            "ACTIONS_ID_TOKEN_REQUEST_URL",
            "SYSTEM_OIDCREQUESTURI",
        ]);
        let bearer = environment.credential(&[
            "ARM_OIDC_REQUEST_TOKEN",
            "ACTIONS_ID_TOKEN_REQUEST_TOKEN",
            "SYSTEM_ACCESSTOKEN",
        ])?;
        let Some(((name, url), bearer)) = url.zip(bearer) else {
            return Ok(None);
        };
        let url = Url::parse(&url).map_err(|_| format!("{name} is not a URL"))?;

        // Only Azure Pipelines has service connections.
        let connection = [
            "ARM_ADO_PIPELINE_SERVICE_CONNECTION_ID",
            "ARM_OIDC_AZURE_SERVICE_CONNECTION_ID",
            "AZURESUBSCRIPTION_SERVICE_CONNECTION_ID",
        ];
        match environment.value(&connection) {
            Some(id) => Ok(Some(Self::Pipelines {
                url: with_defaults(url, &[("api-version", "7.1"), ("serviceConnectionId", &id)]),
                bearer,
            })),
            None if name == "SYSTEM_OIDCREQUESTURI" => Err("ARM_USE_OIDC is set, but \
                                                            ARM_ADO_PIPELINE_SERVICE_CONNECTION_ID \
                                                            is not"
                .to_owned()),
            None => Ok(Some(Self::GitHub {
                url: with_defaults(url, &[("audience", "api://AzureADTokenExchange")]),
                bearer,
            })),
        }
    }

    async fn token(
        &self,
        client: &LoginClient,
        environment: &Environment,
    ) -> Result<String, LoginError> {
        #[derive(Deserialize)]
        struct Answer {
            #[serde(alias = "oidcToken")]
            value: String,
        }

        let (request, bearer) = match self {
            Self::Given(token) => return Ok(token.clone()),
            Self::File(setting, path) => return Ok(environment.read_named(setting, path)?),
            Self::GitHub { url, bearer } => (Request::get(url.as_str()), bearer),
            Self::Pipelines { url, bearer } => {
                // Without this header, a rejected request is redirected to a sign-in page.
                let request = Request::post(url.as_str())
                    .header("Content-Type", "application/json")
                    .header("Content-Length", "0");
                (request.header("X-TFS-FedAuthRedirect", "Suppress"), bearer)
            }
        };
        let request = request
            .header("Authorization", format!("Bearer {bearer}"))
            .header("Accept", "application/json");
        Ok(client.json::<Answer>(request, String::new()).await?.value)
    }
}

/// Adds the query parameters that are missing from the URL.
fn with_defaults(mut url: Url, defaults: &[(&str, &str)]) -> Url {
    for (name, value) in defaults {
        if url.query_pairs().all(|(present, _)| present != *name) {
            url.query_pairs_mut().append_pair(name, value);
        }
    }
    url
}

/// How an application proves its identity.
pub(super) enum Proof {
    Secret(String),
    Assertion(Assertion),
}

/// A service principal, which logs in with the client credentials grant.
pub(super) struct Application {
    pub(super) token_url: String,
    pub(super) client_id: String,
    pub(super) proof: Proof,
    pub(super) client: LoginClient,
}

impl Application {
    /// Gets an access token for `scope`, and wraps it with `credential`.
    pub(super) async fn fetch<T>(
        &self,
        scope: &str,
        environment: &Environment,
        credential: fn(String) -> T,
    ) -> Result<Issued<T>, LoginFailure> {
        let mut form = vec![
            ("grant_type", "client_credentials"),
            ("scope", scope),
            ("client_id", &self.client_id),
        ];

        let token;
        let (what, help) = match &self.proof {
            Proof::Secret(secret) => {
                form.push(("client_secret", secret));
                (
                    "cannot log in to Azure",
                    "Check the credentials, or replace them.",
                )
            }
            Proof::Assertion(assertion) => {
                let help = "Check that the job may request credentials by OIDC.";
                token = assertion
                    .token(&self.client, environment)
                    .await
                    .map_err(|failure| failure.explain("cannot get the OIDC token", help))?;
                form.extend([
                    (
                        "client_assertion_type",
                        "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
                    ),
                    ("client_assertion", &token),
                ]);
                (
                    "cannot log in to Azure with the OIDC token",
                    "Check the application's federated credentials: their issuer, subject and \
                     audience must match the job.",
                )
            }
        };

        let answer = self.client.oauth(&self.token_url, &form).await;
        answer
            .and_then(|answer| answer.issue(credential))
            .map_err(|failure| failure.explain(what, help))
    }
}
