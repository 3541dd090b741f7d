//! Fetches credentials from their source, using the clients of the AWS SDK.

use std::time::SystemTime;

use async_trait::async_trait;
use aws_config::ecs::EcsCredentialsProvider;
use aws_config::provider_config::ProviderConfig;
use aws_config::sso::SsoTokenProvider;
use aws_config::{BehaviorVersion, Region, SdkConfig};
use aws_credential_types::Credentials;
use aws_credential_types::provider::token::ProvideToken as _;
use aws_credential_types::provider::{ProvideCredentials as _, SharedCredentialsProvider};
use aws_smithy_async::rt::sleep::TokioSleep;
use aws_smithy_async::time::SystemTimeSource;
use aws_smithy_runtime_api::client::http::{HttpConnector, HttpConnectorFuture, SharedHttpClient, SharedHttpConnector, http_client_fn};
use aws_smithy_runtime_api::client::orchestrator::HttpRequest;
use aws_smithy_runtime_api::client::result::ConnectorError;
use aws_smithy_types::DateTime;
use aws_smithy_types::body::SdkBody;
use aws_smithy_types::retry::RetryConfig;
use http::Request;
use object_store::aws::AwsCredential;
use pravo_net::aws::Keys;
use pravo_net::command::SecretCommand;

use super::config::Config;
use super::source::{AwsSource, Role, SingleSignOn};
use crate::remote::Fault;
use crate::remote::login::{Issued, Login, LoginClient, LoginError, parse_time, run};
use crate::remote::variables::{Variables as _, check_credential};

const LOG_IN: &str = "Log in to AWS: set AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.";

pub(super) struct AwsLogin {
    pub(super) config: Config,
    pub(super) source: AwsSource,
    pub(super) client: LoginClient,
}

#[async_trait]
impl Login for AwsLogin {
    type Credential = AwsCredential;

    async fn fetch(&self) -> Result<Issued<AwsCredential>, Fault> {
        let keys = self.credentials(&self.source).await?;
        let (key_id, secret_key) = (keys.access_key_id().to_owned(), keys.secret_access_key().to_owned());
        Ok(Issued::until(AwsCredential { key_id, secret_key, token: keys.session_token().map(str::to_owned) }, keys.expiry()))
    }
}

impl AwsLogin {
    async fn credentials(&self, source: &AwsSource) -> Result<Credentials, Fault> {
        let keys = match source {
            AwsSource::Keys(keys) => keys.clone(),
            AwsSource::Role { role, source } => {
                let help = "Check the credentials that assume the role, and its trust policy.";
                let keys = Box::pin(self.credentials(source)).await?;
                self.assume(role, keys).await.map_err(|failure| failure.explain(format!("cannot assume the role {}", role.arn), help))?
            }
            AwsSource::WebIdentity { role, token_file } => self.assume_with_token(role, token_file).await.map_err(|failure| {
                let help = "Check that the token is current, and that the role's trust policy accepts it.";
                failure.explain(format!("cannot assume the role {} with a web identity token", role.arn), help)
            })?,
            AwsSource::SingleSignOn(sso) => self.single_sign_on(sso).await.map_err(|failure| {
                let profile = &sso.profile;
                failure.explain(
                    format!("the profile {profile:?} has no credentials from single sign-on"),
                    format!("Log in: aws sso login --profile {profile}"),
                )
            })?,
            AwsSource::Process { profile, command } => self.run_program("sh", &["-c", command]).await.map_err(|failure| {
                failure.explain(
                    format!("the credential_process of the profile {profile:?} failed"),
                    "Check that it prints credentials. You may have to log in.",
                )
            })?,
            AwsSource::Cli { profile } => self
                .run_program("aws", &["configure", "export-credentials", "--format", "process", "--profile", profile])
                .await
                .map_err(|failure| {
                    let help =
                        "Profiles with login_session or mfa_serial get their credentials from version 2 of the AWS CLI. Install it, and log in.";
                    failure.explain(format!("aws configure export-credentials failed for the profile {profile:?}"), help)
                })?,
            AwsSource::Container => {
                let config = ProviderConfig::without_region().with_http_client(http_client(&self.client));
                let provider = EcsCredentialsProvider::builder().configure(&config.with_behavior_version(Some(BehaviorVersion::latest()))).build();
                let help = "Check the variables AWS_CONTAINER_CREDENTIALS_* and AWS_CONTAINER_AUTHORIZATION_*.";
                provider.provide_credentials().await.map_err(|error| LoginError::of(error).explain("cannot get the container's credentials", help))?
            }
            AwsSource::Instance(endpoint) => {
                instance(endpoint, !self.config.flag("ec2_metadata_v1_disabled")).await.map_err(|failure| failure.no_credentials(LOG_IN))?
            }
            AwsSource::Missing => return Err(Fault::explained("no credentials were found", LOG_IN)),
        };
        check_credential("the access key", keys.access_key_id())
            .and_then(|()| check_credential("the session token", keys.session_token().unwrap_or_default()))
            .map_err(|why| Fault::explained(why, "Check the program or service that issues the credentials."))?;
        Ok(keys)
    }

    async fn run_program(&self, program: &str, arguments: &[&str]) -> Result<Credentials, LoginError> {
        run(SecretCommand::new(program, &self.config.environment).args(arguments)).await.map(from_json)
    }

    /// Retries are left to the [`Client`](crate::remote::Client).
    fn sdk_config(&self, service: &str, region: &str) -> Result<SdkConfig, LoginError> {
        let endpoint = self.config.endpoint(service)?;
        let mut builder = SdkConfig::builder()
            .behavior_version(BehaviorVersion::latest())
            .region(Region::new(region.to_owned()))
            .use_fips(endpoint.is_none() && self.config.flag("use_fips_endpoint"))
            .use_dual_stack(endpoint.is_none() && self.config.flag("use_dualstack_endpoint"))
            .http_client(http_client(&self.client))
            .retry_config(RetryConfig::disabled())
            .sleep_impl(TokioSleep::new())
            .time_source(SystemTimeSource::new());
        builder.set_endpoint_url(endpoint);
        Ok(builder.build())
    }

    async fn assume(&self, role: &Role, keys: Credentials) -> Result<Credentials, LoginError> {
        let config = self.sdk_config("sts", &self.config.region)?.into_builder().credentials_provider(SharedCredentialsProvider::new(keys)).build();
        let request = aws_sdk_sts::Client::new(&config).assume_role().role_arn(&role.arn).role_session_name(&role.session_name);
        let request = request.set_external_id(role.external_id.clone()).set_duration_seconds(role.seconds);
        assumed(request.send().await.map_err(LoginError::of)?.credentials)
    }

    async fn assume_with_token(&self, role: &Role, (setting, path): &(&str, String)) -> Result<Credentials, LoginError> {
        let request = aws_sdk_sts::Client::new(&self.sdk_config("sts", &self.config.region)?).assume_role_with_web_identity();
        let request = request.role_arn(&role.arn).role_session_name(&role.session_name).set_duration_seconds(role.seconds);
        let token = self.config.environment.read_named(setting, path)?;
        assumed(request.web_identity_token(token).send().await.map_err(LoginError::of)?.credentials)
    }

    async fn single_sign_on(&self, sso: &SingleSignOn) -> Result<Credentials, LoginError> {
        let tokens = SsoTokenProvider::builder().configure(&self.sdk_config("sso_oidc", &sso.region)?).region(Region::new(sso.region.clone()));
        let tokens = tokens.session_name(&sso.session).start_url(&sso.start_url).build().await;
        let token = tokens.provide_token().await.map_err(LoginError::of)?;
        check_credential("the cached token", token.token())?;
        let request = aws_sdk_sso::Client::new(&self.sdk_config("sso", &sso.region)?).get_role_credentials();
        let answer = request.account_id(&sso.account).role_name(&sso.role).access_token(token.token()).send().await.map_err(LoginError::of)?;
        let keys = answer.role_credentials.and_then(|keys| {
            let expiry = SystemTime::try_from(DateTime::from_millis(keys.expiration)).ok();
            Some(Credentials::new(keys.access_key_id?, keys.secret_access_key?, keys.session_token, expiry, "single sign-on"))
        });
        keys.ok_or_else(no_keys)
    }
}

fn no_keys() -> LoginError {
    LoginError::Refused("its response contains no credentials".to_owned())
}

fn assumed(keys: Option<aws_sdk_sts::types::Credentials>) -> Result<Credentials, LoginError> {
    let keys = keys.ok_or_else(no_keys)?;
    Ok(Credentials::new(keys.access_key_id, keys.secret_access_key, Some(keys.session_token), keys.expiration.try_into().ok(), "STS"))
}

/// Fetches the credentials of the instance's role. Like the CLI, and unlike the SDK, this falls back to IMDSv1 if the service issues no
/// session token.
async fn instance(endpoint: &str, allows_version_1: bool) -> Result<Credentials, LoginError> {
    let client = LoginClient::for_metadata()?;
    let request = Request::put(format!("{endpoint}/latest/api/token")).header("x-aws-ec2-metadata-token-ttl-seconds", "600");
    let session = match client.text(request.header("Content-Length", "0"), String::new()).await {
        Err(LoginError::Refused(_)) if allows_version_1 => None,
        token => Some(token?),
    };
    let get = |role: &str| {
        let request = Request::get(format!("{endpoint}/latest/meta-data/iam/security-credentials/{role}"));
        session.iter().fold(request, |request, token| request.header("x-aws-ec2-metadata-token", token))
    };
    let role = client.text(get(""), String::new()).await?;
    client.json(get(&role), String::new()).await.map(from_json)
}

fn from_json(keys: Keys) -> Credentials {
    Credentials::new(keys.access_key_id, keys.secret_access_key, keys.session_token, keys.expiration.as_deref().map(parse_time), "JSON")
}

fn http_client(client: &LoginClient) -> SharedHttpClient {
    let connector = SharedHttpConnector::new(client.clone());
    http_client_fn(move |_, _| connector.clone())
}

/// An error response is passed to the SDK as a connection error, which preserves the service's reason.
impl HttpConnector for LoginClient {
    fn call(&self, request: HttpRequest) -> HttpConnectorFuture {
        let client = self.clone();
        HttpConnectorFuture::new(async move {
            let request = request.try_into_http1x().map_err(|error| ConnectorError::user(error.into()))?;
            let response = client.send(request.map(|body| body.bytes().unwrap_or_default().to_vec())).await;
            let response = response.map_err(|failure| ConnectorError::other(failure.into(), None))?;
            response.map(SdkBody::from).try_into().map_err(|error| ConnectorError::other(Box::new(error), None))
        })
    }
}
