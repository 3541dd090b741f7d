//! Fetches credentials from their source, using the clients of the AWS SDK.

use std::path::PathBuf;
use std::time::SystemTime;

use aws_config::ecs::EcsCredentialsProvider;
use aws_config::provider_config::ProviderConfig;
use aws_config::sso::SsoTokenProvider;
use aws_config::{BehaviorVersion, Region, SdkConfig};
use aws_credential_types::Credentials;
use aws_credential_types::provider::token::ProvideToken as _;
use aws_credential_types::provider::{ProvideCredentials as _, SharedCredentialsProvider};
use aws_sdk_sts::types::{PolicyDescriptorType, Tag};
use aws_smithy_async::rt::sleep::TokioSleep;
use aws_smithy_async::time::SystemTimeSource;
use aws_smithy_runtime_api::client::http::SharedHttpClient;
use aws_smithy_types::DateTime;
use aws_smithy_types::retry::RetryConfig;
use futures::future::BoxFuture;
use http::Request;

use super::Keys;
use super::access::{Access, with_sdk_client};
use super::config::Config;
use super::source::{AwsSource, Role, SingleSignOn, WebToken};
use crate::login::variables::{Variables as _, check_credential};
use crate::login::{LoginError, parse, parse_time};

/// With a hop limit of 1, a container can connect to the metadata service, but gets no session
/// token. This is longer than it takes to find that there is no such service.
const TOKEN_TIME_LIMIT: std::time::Duration = std::time::Duration::from_secs(2);

/// A way to get keys.
pub struct AwsLogin {
    /// Where the login services are.
    pub config: Config,
    /// Where the keys come from.
    pub source: AwsSource,
}

/// Keys, and when they expire.
pub struct Issued {
    /// The keys.
    pub keys: Keys,
    /// `None` if they do not expire.
    pub expiry: Option<SystemTime>,
}

/// Why a login has failed.
pub enum Failure {
    /// A service or a program gave no keys.
    Step {
        /// What was attempted.
        what: String,
        /// What it answered.
        cause: LoginError,
        /// What to do if it refused.
        help: String,
    },
    /// No login is configured, and the metadata service gave no keys.
    Instance(LoginError),
    /// There are no keys, or they are malformed.
    Unusable {
        /// What is wrong.
        reason: String,
        /// What to do.
        help: &'static str,
    },
}

impl Failure {
    /// The advice for a user who has no credentials.
    pub const LOG_IN: &str =
        "Log in to AWS: set AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.";
}

fn failed_step(
    what: impl Into<String>,
    help: impl Into<String>,
) -> impl FnOnce(LoginError) -> Failure {
    |cause| Failure::Step {
        what: what.into(),
        cause,
        help: help.into(),
    }
}

impl AwsLogin {
    /// The file of the web identity token, if it uses one.
    pub(crate) fn token_file(&self) -> Option<PathBuf> {
        let AwsSource::WebIdentity {
            token: WebToken::File(_, path),
            ..
        } = self.source.origin()
        else {
            return None;
        };
        Some(self.config.environment.resolve(path))
    }

    /// Gets new keys. Nothing is cached.
    pub fn fetch<'a>(&'a self, access: &'a dyn Access) -> BoxFuture<'a, Result<Issued, Failure>> {
        // The SDK's futures are nested too deeply to become a part of the caller's type.
        Box::pin(with_sdk_client(access, move |client| async move {
            let keys = KeyFetcher {
                config: &self.config,
                access,
                client,
            }
            .credentials(&self.source)
            .await?;
            let id = keys.access_key_id().to_owned();
            let secret = keys.secret_access_key().to_owned();
            Ok(Issued {
                keys: Keys::new(id, secret, keys.session_token().map(str::to_owned)),
                expiry: keys.expiry(),
            })
        }))
    }
}

struct KeyFetcher<'a> {
    config: &'a Config,
    access: &'a dyn Access,
    client: SharedHttpClient,
}

impl KeyFetcher<'_> {
    /// Gets the keys of a source, and checks that they can be sent in headers.
    async fn credentials(&self, source: &AwsSource) -> Result<Credentials, Failure> {
        let keys = match source {
            AwsSource::Keys(keys) => from_keys(keys.clone()),
            AwsSource::Role { role, source } => {
                let help = "Check the credentials that assume the role, and its trust policy.";
                let keys = Box::pin(self.credentials(source)).await?;
                self.assume(role, keys).await.map_err(failed_step(
                    format!("cannot assume the role {}", role.arn),
                    help,
                ))?
            }
            AwsSource::WebIdentity { role, token } => {
                let help =
                    "Check that the token is current, and that the role's trust policy accepts it.";
                let what = format!(
                    "cannot assume the role {} with a web identity token",
                    role.arn
                );
                self.assume_with_token(role, token)
                    .await
                    .map_err(failed_step(what, help))?
            }
            AwsSource::SingleSignOn(sso) => {
                let what = format!(
                    "the profile {:?} has no credentials from single sign-on",
                    sso.profile
                );
                self.single_sign_on(sso).await.map_err(failed_step(
                    what,
                    format!("Log in: aws sso login --profile {}", sso.profile),
                ))?
            }
            AwsSource::Process { profile, .. } => {
                let help = "Check that it prints credentials. You may have to log in.";
                let what = format!("the credential_process of the profile {profile:?} failed");
                self.run_program(source)
                    .await
                    .map_err(failed_step(what, help))?
            }
            AwsSource::Cli { profile } => {
                let help = "Profiles with login_session or mfa_serial get their credentials from \
                            version 2 of the AWS CLI. Install it, and log in.";
                let what =
                    format!("aws configure export-credentials failed for the profile {profile:?}");
                self.run_program(source)
                    .await
                    .map_err(failed_step(what, help))?
            }
            AwsSource::Container => {
                let help = "Check the variables AWS_CONTAINER_CREDENTIALS_* and \
                            AWS_CONTAINER_AUTHORIZATION_*.";
                self.container()
                    .await
                    .map_err(failed_step("cannot get the container's credentials", help))?
            }
            AwsSource::Instance(endpoint) => {
                self.instance(endpoint).await.map_err(Failure::Instance)?
            }
            AwsSource::Missing => {
                return Err(Failure::Unusable {
                    reason: "no credentials were found".to_owned(),
                    help: Failure::LOG_IN,
                });
            }
        };

        let unusable = |reason| Failure::Unusable {
            reason,
            help: "Check the program or service that issues the credentials.",
        };
        check_credential("the access key", keys.access_key_id()).map_err(unusable)?;
        check_credential(
            "the session token",
            keys.session_token().unwrap_or_default(),
        )
        .map_err(unusable)?;
        Ok(keys)
    }

    async fn run_program(&self, source: &AwsSource) -> Result<Credentials, LoginError> {
        let words = source.command().unwrap_or_default();
        let (program, arguments) = words.split_first().ok_or_else(no_keys)?;
        parse(&zeroize::Zeroizing::new(
            self.access.run(program, arguments).await?,
        ))
        .map(from_keys)
    }

    /// The SDK's configuration for one service. Retries are left to the caller.
    fn sdk_config(&self, service: &str, region: &str) -> Result<SdkConfig, LoginError> {
        let endpoint = self.config.endpoint(service)?;
        let mut builder = SdkConfig::builder()
            .behavior_version(BehaviorVersion::latest())
            .region(Region::new(region.to_owned()))
            .use_fips(endpoint.is_none() && self.config.flag("use_fips_endpoint"))
            .use_dual_stack(endpoint.is_none() && self.config.flag("use_dualstack_endpoint"))
            .http_client(self.client.clone())
            .retry_config(RetryConfig::disabled())
            .sleep_impl(TokioSleep::new())
            .time_source(SystemTimeSource::new());
        builder.set_endpoint_url(endpoint);
        Ok(builder.build())
    }

    /// Assumes a role with these keys.
    async fn assume(&self, role: &Role, keys: Credentials) -> Result<Credentials, LoginError> {
        let config = self
            .sdk_config("sts", self.config.region_of("sts"))?
            .into_builder()
            .credentials_provider(SharedCredentialsProvider::new(keys))
            .build();
        let tags: Result<Vec<_>, _> = role
            .tags
            .iter()
            .map(|(key, value)| Tag::builder().key(key).value(value).build())
            .collect();
        let request = aws_sdk_sts::Client::new(&config)
            .assume_role()
            .role_arn(&role.arn)
            .role_session_name(&role.session_name);
        let request = request
            .set_external_id(role.external_id.clone())
            .set_duration_seconds(role.seconds)
            .set_policy(role.policy.clone())
            .set_policy_arns(policies(role))
            .set_source_identity(role.source_identity.clone())
            .set_tags(unless_empty(tags.map_err(LoginError::of)?))
            .set_transitive_tag_keys(unless_empty(role.transitive_tag_keys.clone()));
        assumed(request.send().await.map_err(LoginError::of)?.credentials)
    }

    async fn assume_with_token(
        &self,
        role: &Role,
        token: &WebToken,
    ) -> Result<Credentials, LoginError> {
        let request =
            aws_sdk_sts::Client::new(&self.sdk_config("sts", self.config.region_of("sts"))?)
                .assume_role_with_web_identity();
        let request = request
            .role_arn(&role.arn)
            .role_session_name(&role.session_name)
            .set_duration_seconds(role.seconds);
        let request = request
            .set_policy(role.policy.clone())
            .set_policy_arns(policies(role));
        let token = match token {
            WebToken::File(setting, path) => self.config.environment.read_named(setting, path)?,
            WebToken::Given(token) => token.clone(),
        };
        let answer = request
            .web_identity_token(token)
            .send()
            .await
            .map_err(LoginError::of)?;
        assumed(answer.credentials)
    }

    async fn single_sign_on(&self, sso: &SingleSignOn) -> Result<Credentials, LoginError> {
        let tokens = SsoTokenProvider::builder()
            .configure(&self.sdk_config("sso_oidc", &sso.region)?)
            .region(Region::new(sso.region.clone()));
        let tokens = tokens
            .session_name(&sso.session)
            .start_url(&sso.start_url)
            .build()
            .await;
        let token = tokens.provide_token().await.map_err(LoginError::of)?;
        check_credential("the cached token", token.token())?;
        let request =
            aws_sdk_sso::Client::new(&self.sdk_config("sso", &sso.region)?).get_role_credentials();
        let answer = request
            .account_id(&sso.account)
            .role_name(&sso.role)
            .access_token(token.token())
            .send()
            .await
            .map_err(LoginError::of)?;
        let keys = answer.role_credentials.and_then(|keys| {
            let expiry = SystemTime::try_from(DateTime::from_millis(keys.expiration)).ok();
            Some(Credentials::new(
                keys.access_key_id?,
                keys.secret_access_key?,
                keys.session_token,
                expiry,
                "single sign-on",
            ))
        });
        keys.ok_or_else(no_keys)
    }

    async fn container(&self) -> Result<Credentials, LoginError> {
        let config = ProviderConfig::without_region()
            .with_http_client(self.client.clone())
            .with_behavior_version(Some(BehaviorVersion::latest()));
        EcsCredentialsProvider::builder()
            .configure(&config)
            .build()
            .provide_credentials()
            .await
            .map_err(LoginError::of)
    }

    /// Fetches the credentials of the instance's role. Like the CLI, and unlike the SDK for Rust,
    /// this falls back to IMDSv1 if the service issues no session token, or if that never arrives.
    async fn instance(&self, endpoint: &str) -> Result<Credentials, LoginError> {
        let request = Request::put(format!("{endpoint}/latest/api/token"))
            .header("x-aws-ec2-metadata-token-ttl-seconds", "600");
        let token = self.metadata(request.header("Content-Length", "0"));
        let session = if self.config.flag("ec2_metadata_v1_disabled") {
            Some(token.await?)
        } else {
            match tokio::time::timeout(TOKEN_TIME_LIMIT, token).await {
                Err(_) | Ok(Err(LoginError::Refused(_))) => None,
                Ok(token) => Some(token?),
            }
        };

        let get = |role: &str| {
            let mut request = Request::get(format!(
                "{endpoint}/latest/meta-data/iam/security-credentials/{role}"
            ));
            if let Some(token) = &session {
                request = request.header("x-aws-ec2-metadata-token", token);
            }
            self.metadata(request)
        };
        let role = get("").await?;
        parse(get(&role).await?.as_bytes()).map(from_keys)
    }

    async fn metadata(&self, request: http::request::Builder) -> Result<String, LoginError> {
        let request = request
            .body(Vec::new())
            .map_err(|error| format!("the request is not valid: {error}"))?;
        Ok(
            String::from_utf8_lossy(&self.access.send_to_metadata(request).await?)
                .trim()
                .to_owned(),
        )
    }
}

fn policies(role: &Role) -> Option<Vec<PolicyDescriptorType>> {
    unless_empty(
        role.policy_arns
            .iter()
            .map(|arn| PolicyDescriptorType::builder().arn(arn).build())
            .collect(),
    )
}

/// An empty list would be sent as a parameter without a value.
fn unless_empty<T>(list: Vec<T>) -> Option<Vec<T>> {
    Some(list).filter(|list| !list.is_empty())
}

fn no_keys() -> LoginError {
    LoginError::Refused("its response contains no credentials".to_owned())
}

fn assumed(keys: Option<aws_sdk_sts::types::Credentials>) -> Result<Credentials, LoginError> {
    let keys = keys.ok_or_else(no_keys)?;
    Ok(Credentials::new(
        keys.access_key_id,
        keys.secret_access_key,
        Some(keys.session_token),
        keys.expiration.try_into().ok(),
        "STS",
    ))
}

fn from_keys(keys: Keys) -> Credentials {
    Credentials::new(
        keys.access_key_id,
        keys.secret_access_key,
        keys.session_token,
        keys.expiration.as_deref().map(parse_time),
        "pravo",
    )
}
