//! Sending a request to a registry: the scheme, and authentication.

use std::collections::{HashMap, HashSet};
use std::io::{self, Write};
use std::num::NonZeroU32;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use pravo_files::Environment;
use pravo_net::download::exchange::{Method, Reply, Request, StatusCode};
use pravo_net::download::{self, is_https, redacted};
use serde::Deserialize;
use url::{Url, form_urlencoded};

use super::challenge::Challenge;
use super::docker::{self, HelperLogins, Login};
use super::error::{explanation, successful};
use super::name::is_loopback;
use super::{Error, RepositoryName, Result};

/// The size limit of every answer except a blob. Registries accept manifests of up to this size.
pub(super) const MAX_DOCUMENT: u64 = 4 << 20;
const DEFAULT_TIMEOUT_SECONDS: &str = "30";
const RETRIES: u32 = 2;

/// How to connect to a registry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Scheme {
    /// HTTPS. As in Docker, a registry on this machine may answer in plain HTTP instead.
    #[default]
    Automatic,
    /// Only HTTPS.
    Https,
    /// Plain HTTP, also for logins.
    Http,
}

/// Connections, logins and tokens for any number of registries. It must not be used on a thread of
/// an async runtime.
pub struct Client {
    /// `None` if the timeout is invalid.
    http: Option<download::Client>,
    environment: Environment,
    helper_refusal: Option<String>,
    /// The hosts that [`Scheme::Automatic`] reaches over plain HTTP.
    plain_hosts: Mutex<HashSet<String>>,
    logins: Mutex<HashMap<RepositoryName, Option<Login>>>,
    helper_logins: Mutex<HelperLogins>,
    /// The last `Authorization` header of each repository.
    authorizations: Mutex<HashMap<RepositoryName, String>>,
}

/// Locks a mutex whose data stays consistent even if a holder panics.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Client {
    /// Creates a client. Docker's configuration is not read until a registry asks for a login.
    pub fn new(environment: &Environment) -> Self {
        let seconds = environment
            .text("PRAVO_REGISTRY_TIMEOUT")
            .unwrap_or(DEFAULT_TIMEOUT_SECONDS)
            .parse::<NonZeroU32>()
            .ok();
        let timeout = seconds.map(|seconds| Duration::from_secs(seconds.get().into()));
        Self {
            http: timeout.map(|timeout| {
                download::Client::new(timeout, RETRIES, &without_proxy_for_loopback(environment))
            }),
            environment: environment.clone(),
            helper_refusal: None,
            plain_hosts: Mutex::default(),
            logins: Mutex::default(),
            helper_logins: Mutex::default(),
            authorizations: Mutex::default(),
        }
    }

    /// Makes [`Scheme::Automatic`] use plain HTTP for these hosts.
    #[must_use]
    pub(crate) fn with_plain_http(self, hosts: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        lock(&self.plain_hosts).extend(
            hosts
                .into_iter()
                .map(|host| host.as_ref().to_ascii_lowercase()),
        );
        self
    }

    /// If `reason` is set, the client fails with it instead of running a credential helper.
    #[must_use]
    pub fn refusing_helpers(self, reason: Option<String>) -> Self {
        Self {
            helper_refusal: reason,
            ..self
        }
    }

    /// Opens a repository. Nothing is sent yet.
    pub fn repository(&self, name: &RepositoryName) -> Repository<'_> {
        Repository {
            client: self,
            name: name.clone(),
            scheme: Scheme::default(),
            token: None,
            will_push: false,
        }
    }

    /// The user's login for a repository, which is looked up only once.
    fn login(&self, name: &RepositoryName) -> Result<Option<Login>> {
        if let Some(login) = lock(&self.logins).get(name) {
            return Ok(login.clone());
        }
        let login = docker::find(
            name,
            &self.environment,
            self.helper_refusal.as_deref(),
            &mut lock(&self.helper_logins),
        );
        let login = login.map_err(|reason| Error::Login {
            host: name.host().to_owned(),
            reason,
        })?;
        lock(&self.logins).insert(name.clone(), login.clone());
        Ok(login)
    }

    /// Sends a request as it is, without adding a login, and writes the response to a writer from
    /// `new_body`.
    fn exchange<Body: Write>(
        &self,
        request: &Request,
        new_body: &impl Fn() -> io::Result<Body>,
    ) -> Result<Reply<Body>> {
        self.http
            .as_ref()
            .ok_or(Error::InvalidTimeout)?
            .exchange(request, new_body)
            .map_err(|error| Error::of_transfer(&request.url, error))
    }
}

/// One repository of a registry.
pub struct Repository<'c> {
    client: &'c Client,
    pub(super) name: RepositoryName,
    scheme: Scheme,
    token: Option<String>,
    will_push: bool,
}

#[derive(Deserialize)]
struct Token {
    token: Option<String>,
    access_token: Option<String>,
}

impl Repository<'_> {
    /// Chooses between HTTPS and plain HTTP.
    #[must_use]
    pub fn with_scheme(self, scheme: Scheme) -> Self {
        Self { scheme, ..self }
    }

    /// Sends this bearer token with every request to the registry, instead of using Docker's
    /// logins.
    #[must_use]
    pub fn with_token(self, token: String) -> Self {
        Self {
            token: Some(token),
            ..self
        }
    }

    /// Asks for permission to push from the first request on. Without it, some registries refuse to
    /// say that a repository does not exist yet.
    #[must_use]
    pub fn for_push(self) -> Self {
        Self {
            will_push: true,
            ..self
        }
    }

    /// The repository's name.
    pub fn name(&self) -> &RepositoryName {
        &self.name
    }

    /// A request for a path below `/v2/NAME/`.
    pub(super) fn request(&self, method: Method, path: &str) -> Result<Request> {
        let host = self.name.host();
        let is_plain = self.scheme == Scheme::Http
            || (self.scheme == Scheme::Automatic && lock(&self.client.plain_hosts).contains(host));
        let server = if docker::is_docker_hub(host) {
            "registry-1.docker.io"
        } else {
            host
        };
        let text = format!(
            "{}://{server}/v2/{}/{path}",
            if is_plain { "http" } else { "https" },
            self.name.path()
        );
        let url = Url::parse(&text).map_err(|error| Error::Network {
            url: text,
            reason: error.to_string(),
        })?;
        Ok(Request::new(method, url, MAX_DOCUMENT))
    }

    /// Sends a request whose answer is kept in memory.
    pub(super) fn send(&self, request: Request) -> Result<Reply<Vec<u8>>> {
        self.send_into(request, &in_memory)
    }

    /// Sends a request, and writes the response to a writer from `new_body`. A request to the
    /// registry itself is authenticated, and repeated once if the registry challenges it. A refusal
    /// is then an error.
    ///
    /// A request to any other origin, such as an upload location, must never get the login. Only a
    /// registry on this machine may fall back to plain HTTP, which is then remembered for its host.
    /// `new_body` may be called for each attempt, so it has to return an empty writer every time.
    pub(super) fn send_into<Body: Write>(
        &self,
        mut request: Request,
        new_body: &impl Fn() -> io::Result<Body>,
    ) -> Result<Reply<Body>> {
        let client = self.client;
        if request.url.origin() != self.request(Method::GET, "")?.url.origin() {
            return client.exchange(&request, new_body);
        }

        request.authorization = self
            .token
            .as_deref()
            .map(bearer)
            .or_else(|| lock(&client.authorizations).get(&self.name).cloned());
        let mut reply = match client.exchange(&request, new_body) {
            Err(Error::NotTls { .. })
                if self.scheme == Scheme::Automatic && self.name.is_loopback() =>
            {
                lock(&client.plain_hosts).insert(self.name.host().to_owned());
                // Changing between these two schemes cannot fail.
                let _ = request.url.set_scheme("http");
                client.exchange(&request, new_body)?
            }
            reply => reply?,
        };

        // A host that the registry redirected to must not choose where the login goes.
        if reply.status == StatusCode::UNAUTHORIZED
            && reply.is_from_origin
            && self.token.is_none()
            && let Some(challenge) = Challenge::find(reply.header("www-authenticate"))
            && let Some(authorization) = self.answer_challenge(challenge, &request)?
        {
            lock(&client.authorizations).insert(self.name.clone(), authorization.clone());
            request.authorization = Some(authorization);
            reply = client.exchange(&request, new_body)?;
        }

        self.unless_refused(reply)
    }

    /// The `Authorization` header with which to repeat the `refused` request, which may take a
    /// request to the token service. `None` if the challenge needs a password that the user does
    /// not have.
    fn answer_challenge(&self, challenge: Challenge, refused: &Request) -> Result<Option<String>> {
        Ok(match (challenge, self.client.login(&self.name)?) {
            (_, Some(Login::AccessToken(token))) => Some(bearer(&token)),
            (Challenge::Basic, Some(Login::Password { user, password })) => {
                Some(basic(&user, &password))
            }
            (Challenge::Basic, _) => None,
            (
                Challenge::Bearer {
                    realm,
                    service,
                    scopes,
                },
                login,
            ) => {
                let request = token_request(
                    token_service(&refused.url, &realm)?,
                    service,
                    self.scopes(scopes, refused),
                    login,
                );
                Some(bearer(&self.fetch_token(&request)?))
            }
        })
    }

    /// What this client needs of the repository, and whatever the registry asks for. A registry may
    /// have actions of its own, such as Azure's `metadata_read` for listing tags.
    fn scopes(&self, mut asked: Vec<String>, refused: &Request) -> Vec<String> {
        let actions = if self.will_push || !refused.is_read() {
            "pull,push"
        } else {
            "pull"
        };
        let own = format!("repository:{}:{actions}", self.name.path());
        asked.retain(|scope| *scope != own);
        asked.insert(0, own);
        asked
    }

    /// Sends a request to a token service, and returns the token in its response.
    fn fetch_token(&self, request: &Request) -> Result<String> {
        let body = successful(self.unless_refused(self.client.exchange(request, &in_memory)?)?)?;
        let response: Option<Token> = serde_json::from_slice(&body).ok();
        let token = response.and_then(|response| {
            response
                .token
                .filter(|token| !token.is_empty())
                .or(response.access_token)
        });
        token.ok_or_else(|| Error::protocol(&request.url, "its answer has no token"))
    }

    /// Turns status 401 or 403 into an error, unless it comes from a host that the request was
    /// redirected to.
    fn unless_refused<Body>(&self, reply: Reply<Body>) -> Result<Reply<Body>> {
        let host = self.name.host();
        match &reply.body {
            Err(body)
                if reply.is_from_origin
                    && matches!(
                        reply.status,
                        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN
                    ) =>
            {
                let has_login = self.token.is_some()
                    || matches!(lock(&self.client.logins).get(&self.name), Some(Some(_)));
                let url = redacted(&reply.url);
                let detail = explanation(reply.status, body);
                Err(Error::Unauthorized {
                    url,
                    host: host.to_owned(),
                    status: reply.status,
                    has_login,
                    detail,
                })
            }
            _ => Ok(reply),
        }
    }
}

/// The environment with the loopback addresses added to `NO_PROXY`. A registry on this machine may
/// use plain HTTP, so a proxy would see its logins.
fn without_proxy_for_loopback(environment: &Environment) -> Environment {
    let own = environment
        .text("NO_PROXY")
        .or_else(|| environment.text("no_proxy"));
    environment.clone().with_variable(
        "NO_PROXY",
        own.into_iter()
            .chain(["localhost,127.0.0.0/8,::1"])
            .collect::<Vec<_>>()
            .join(","),
    )
}

/// The URL of a token service. Plain HTTP is accepted only within this machine, or on the host of a
/// registry that uses it too.
fn token_service(registry: &Url, realm: &str) -> Result<Url> {
    let url = Url::parse(realm).map_err(|error| {
        Error::protocol(
            registry,
            format!("the URL of its token service is invalid: {error}"),
        )
    })?;
    if is_https(&url)
        || (is_loopback(&url) && is_loopback(registry))
        || (url.scheme(), url.host()) == (registry.scheme(), registry.host())
    {
        return Ok(url);
    }
    Err(Error::protocol(
        registry,
        format!("its token service {} does not use HTTPS", redacted(&url)),
    ))
}

/// The request to a token service. A refresh token is posted as an OAuth 2 form. Otherwise the
/// request is a `GET`, with the password if there is one.
fn token_request(
    mut url: Url,
    service: Option<String>,
    scopes: Vec<String>,
    login: Option<Login>,
) -> Request {
    let service = service.map(|service| ("service", service));
    if let Some(Login::RefreshToken(token)) = &login {
        let fields = [
            ("grant_type", "refresh_token"),
            ("refresh_token", token),
            ("client_id", "pravo"),
            ("scope", &scopes.join(" ")),
        ];
        let form = form_urlencoded::Serializer::new(String::new())
            .extend_pairs(fields)
            .extend_pairs(service)
            .finish();
        return Request::new(Method::POST, url, MAX_DOCUMENT)
            .with_body("application/x-www-form-urlencoded", form.into_bytes());
    }
    url.query_pairs_mut()
        .extend_pairs(service)
        .extend_pairs(scopes.iter().map(|scope| ("scope", scope)));
    let mut request = Request::new(Method::GET, url, MAX_DOCUMENT);
    if let Some(Login::Password { user, password }) = &login {
        request.authorization = Some(basic(user, password));
    }
    request
}

/// Resolves a `Location` or `Link` header, which must not lead from HTTPS to plain HTTP.
pub(super) fn resolve(base: &Url, reference: &str) -> Result<Url> {
    match base.join(reference) {
        Ok(url) if is_https(&url) || url.scheme() == base.scheme() => Ok(url),
        Ok(url) => Err(Error::protocol(
            base,
            format!("it refers to {}, which is not an https URL", redacted(&url)),
        )),
        Err(error) => Err(Error::protocol(
            base,
            format!("it refers to an invalid URL: {error}"),
        )),
    }
}

pub(super) fn in_memory() -> io::Result<Vec<u8>> {
    Ok(Vec::new())
}

fn bearer(token: &str) -> String {
    format!("Bearer {token}")
}

fn basic(user: &str, password: &str) -> String {
    format!("Basic {}", STANDARD.encode(format!("{user}:{password}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_does_not_cross_a_network_unencrypted() {
        for (registry, realm, is_accepted) in [
            ("https://a.example", "https://b.example", true),
            ("https://a.example", "http://a.example", false),
            ("https://a.example", "http://localhost", false),
            ("http://a.example", "http://a.example:81", true),
            ("http://a.example", "http://b.example", false),
            ("https://127.0.0.1", "http://localhost", true),
            ("http://localhost", "http://a.example", false),
        ] {
            assert_eq!(
                token_service(&registry.parse().unwrap(), realm).is_ok(),
                is_accepted,
                "{registry} {realm}"
            );
        }
    }
}
