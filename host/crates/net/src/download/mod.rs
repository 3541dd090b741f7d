//! A blocking client for downloads from registries and mirrors, with limits on size and time, and
//! retries.
//!
//! Credentials are sent only to the origin that they were given for, and a redirect never leads
//! from HTTPS to plain HTTP.

mod complaint;
pub mod exchange;
mod netrc;

use std::error::Error as StdError;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;

use http::StatusCode;
use http::header::{HeaderMap, LINK, LOCATION, RETRY_AFTER};
use pravo_files::Environment;
use pravo_model::text::one_line;
use reqwest::blocking::{self, ClientBuilder, RequestBuilder, Response};
use reqwest::redirect;
use url::Url;

pub use self::complaint::{Complaint, advice_for_busy_server};
use crate::connection::tls::{CRYPTO, verified_by};
use crate::verifier::{Check, Verifier};
use crate::{DEFAULT_USER_AGENT, system};

const MAX_REDIRECTS: usize = 5;
/// The pause before the first retry, as in Terraform. Each later one is twice as long.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
/// The longest pause before a retry.
const MAX_PAUSE: Duration = Duration::from_secs(30);

/// How a request authenticates. A user name and password in the URL are always sent.
#[derive(Clone, Copy)]
pub enum Login<'t> {
    /// Nothing else is sent.
    Anonymous,
    /// A bearer token. The URL must be HTTPS.
    Token(&'t str),
    /// The host's entry in `.netrc`, if the URL is HTTPS and has no login of its own.
    Netrc,
}

/// Why a download failed. No message contains the URL, which may have secrets in it. Messages may
/// quote the server.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The server answered 401 or 403.
    #[error("the server answered {status}{complaint}")]
    Refused {
        /// The status of the response.
        status: StatusCode,
        /// Whether the request had credentials of any kind.
        had_login: bool,
        /// The server's own words.
        complaint: Complaint,
    },
    /// The server answered with any other status except 200.
    #[error("the server answered {0}{1}")]
    Status(StatusCode, Complaint),
    /// The last attempt exceeded the timeout.
    #[error("timed out after {} s", .0.as_secs())]
    TimedOut(Duration),
    /// The last attempt could not connect, or its connection broke.
    #[error("{0}")]
    Connection(String),
    /// The server answered a TLS handshake in another protocol. Only [`Client::exchange`] reports
    /// this.
    #[error("the server does not use TLS")]
    NotTls,
    /// The answer has more than this many bytes. Only [`Client::exchange`] reports this.
    #[error("the answer is larger than {0} bytes")]
    TooLarge(u64),
    /// A local file could not be used.
    #[error("cannot {doing} {}: {}", path.display(), pravo_diag::reason(error))]
    File {
        /// A verb such as "read".
        doing: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// What the operating system reported.
        error: io::Error,
    },
    /// The failure is that of another origin than the one that was asked.
    #[error("it redirects to {origin}: {cause}")]
    Redirected {
        /// The scheme, host and port. The rest of the URL may be secret.
        origin: String,
        /// What went wrong there.
        cause: Box<Error>,
    },
    /// Any other failure.
    #[error("{0}")]
    Other(String),
}

impl Error {
    /// The failure itself, at whichever origin it happened.
    pub fn underlying(&self) -> &Self {
        match self {
            Self::Redirected { cause, .. } => cause,
            other => other,
        }
    }

    /// The status, if the server kept answering with status 429 or a server error.
    pub fn busy_status(&self) -> Option<StatusCode> {
        match self.underlying() {
            Self::Status(status, _) if is_transient(*status) => Some(*status),
            _ => None,
        }
    }
}

/// A successful response.
pub struct Document {
    /// The URL after redirects.
    pub url: Url,
    /// The response headers.
    pub headers: HeaderMap,
    /// The decoded body.
    pub body: Vec<u8>,
}

impl Document {
    /// The target of `Link: <…>; rel="next"`.
    pub fn next_link(&self) -> Option<String> {
        next_link(&self.headers)
    }
}

/// Why one attempt failed.
enum FailedAttempt {
    /// Another attempt may succeed. The server may have asked for a pause.
    Transient {
        error: Error,
        pause: Option<Duration>,
    },
    Final(Error),
}

impl FailedAttempt {
    /// Adds the origin that was `reached` to the error, if redirects have led away from the origin
    /// that was `asked`.
    fn at(self, reached: &Url, asked: &Url) -> Self {
        let redirected = |error| Error::Redirected {
            origin: one_line(&reached.origin().ascii_serialization(), 500),
            cause: Box::new(error),
        };
        match self {
            _ if reached.origin() == asked.origin() => self,
            Self::Transient { error, pause } => Self::Transient {
                error: redirected(error),
                pause,
            },
            Self::Final(error) => Self::Final(redirected(error)),
        }
    }
}

/// The credentials that a [`Login`] resolves to.
enum Authorization<'t> {
    None,
    Bearer(&'t str),
    Basic(netrc::NetrcEntry),
}

impl Authorization<'_> {
    fn add_to(&self, request: RequestBuilder) -> RequestBuilder {
        match self {
            Self::None => request,
            Self::Bearer(token) => request.bearer_auth(token),
            Self::Basic(entry) => request.basic_auth(&entry.login, Some(&entry.password)),
        }
    }
}

/// Downloads documents and files. It must not be used on a thread of an async runtime.
pub struct Client {
    environment: Environment,
    timeout: Duration,
    retries: u32,
    /// Built for the first request, because loading the system's certificates takes time.
    inner: OnceLock<Result<blocking::Client, String>>,
}

impl Client {
    /// `timeout` limits how long a document may take, and how long a download may stall. After a
    /// network error, a server error or status 429, a request is repeated up to `retries` times.
    pub fn new(timeout: Duration, retries: u32, environment: &Environment) -> Self {
        Self {
            environment: environment.clone(),
            timeout,
            retries,
            inner: OnceLock::new(),
        }
    }

    /// Reads a document into memory.
    ///
    /// # Errors
    /// If the response does not have status 200, or is larger than `max_bytes`.
    pub fn get(&self, url: &Url, login: Login<'_>, max_bytes: u64) -> Result<Document, Error> {
        let authorization = self.authorization(url, login)?;
        self.retrying(url, |client| {
            let response = self.send(url, &authorization, |url| {
                client.get(url).timeout(self.timeout)
            })?;
            let mut document = Document {
                url: response.url().clone(),
                headers: response.headers().clone(),
                body: Vec::new(),
            };
            self.receive(response, max_bytes, &mut document.body)
                .map_err(|failed| failed.at(&document.url, url))
                .map(|()| document)
        })
    }

    /// Downloads into an unnamed temporary file in a directory.
    ///
    /// # Errors
    /// As for [`Client::get`], and if the file cannot be created.
    pub fn download(
        &self,
        url: &Url,
        login: Login<'_>,
        max_bytes: u64,
        directory: &Path,
    ) -> Result<File, Error> {
        let authorization = self.authorization(url, login)?;
        self.retrying(url, |client| {
            let unwritable = |error| {
                FailedAttempt::Final(Error::File {
                    doing: "write to",
                    path: directory.to_owned(),
                    error,
                })
            };
            let mut file = tempfile::tempfile_in(directory).map_err(unwritable)?;
            let response = self.send(url, &authorization, |url| client.get(url))?;
            let reached = response.url().clone();
            self.receive(response, max_bytes, &mut file)
                .map_err(|failed| failed.at(&reached, url))
                .map(|()| file)
        })
    }

    fn authorization<'t>(&self, url: &Url, login: Login<'t>) -> Result<Authorization<'t>, Error> {
        match login {
            Login::Token(token) if is_https(url) => Ok(Authorization::Bearer(token)),
            Login::Token(_) => Err(Error::Other("a token is sent only over HTTPS".to_owned())),
            Login::Netrc if is_https(url) && !has_login(url) => {
                Ok(netrc::find(url, &self.environment)?
                    .map_or(Authorization::None, Authorization::Basic))
            }
            Login::Netrc | Login::Anonymous => Ok(Authorization::None),
        }
    }

    /// Runs `attempt`, and repeats it with growing pauses after transient failures.
    fn retrying<T>(
        &self,
        url: &Url,
        attempt: impl Fn(&blocking::Client) -> Result<T, FailedAttempt>,
    ) -> Result<T, Error> {
        let client = self
            .inner
            .get_or_init(|| self.build())
            .as_ref()
            .map_err(|reason| Error::Other(reason.clone()))?;
        let mut backoffs = (0..self.retries).map(|retry| FIRST_PAUSE * (1 << retry.min(8)));
        loop {
            tracing::debug!(url = redacted(url), "request");
            match attempt(client) {
                Ok(value) => return Ok(value),
                Err(FailedAttempt::Final(error)) => return Err(error),
                Err(FailedAttempt::Transient { error, pause }) => {
                    let backoff = backoffs.next().ok_or(error)?;
                    std::thread::sleep(pause.unwrap_or(backoff).min(MAX_PAUSE));
                }
            }
        }
    }

    fn build(&self) -> Result<blocking::Client, String> {
        let mut builder = ClientBuilder::new()
            .user_agent(DEFAULT_USER_AGENT)
            .redirect(redirect::Policy::none())
            .timeout(self.timeout)
            .no_proxy()
            .proxy(system::proxy(&self.environment));
        system::check_bundle(&self.environment)?;
        if system::names_authorities(&self.environment) {
            let authorities = system::authorities(&self.environment);
            let verifier = Verifier::new(Check::Full, Vec::new(), authorities, &CRYPTO);
            let tls = verified_by(verifier).map_err(|error| root_cause(&error))?;
            builder = builder.tls_backend_preconfigured(tls.with_no_client_auth());
        }
        builder.build().map_err(|error| root_cause(&error))
    }

    /// Follows redirects, and drops the credentials for good once a redirect leaves the origin.
    /// reqwest would send them again if the other origin redirects to itself.
    fn send(
        &self,
        url: &Url,
        authorization: &Authorization<'_>,
        request: impl Fn(Url) -> RequestBuilder,
    ) -> Result<Response, FailedAttempt> {
        let failed = |reason: &str| FailedAttempt::Final(Error::Other(reason.to_owned()));
        let mut next = url.clone();
        let mut is_at_origin = true;
        for _ in 0..=MAX_REDIRECTS {
            is_at_origin &= next.origin() == url.origin();
            let request = if is_at_origin {
                authorization.add_to(request(with_login_of(url, next.clone())))
            } else {
                request(next.clone())
            };
            let response = request
                .send()
                .map_err(|error| self.interrupted(&error.without_url()).at(&next, url))?;
            let Some(target) = redirect_target(&response) else {
                let had_login = has_login(url) || !matches!(authorization, Authorization::None);
                return self
                    .successful(response, had_login)
                    .map_err(|failed| failed.at(&next, url));
            };
            if is_https(response.url()) && !is_https(&target) {
                return Err(failed("it redirects from https to another scheme"));
            }
            next = target;
        }
        Err(failed("too many redirects"))
    }

    fn successful(&self, response: Response, had_login: bool) -> Result<Response, FailedAttempt> {
        let status = response.status();
        if status == StatusCode::OK {
            return Ok(response);
        }
        if is_transient(status) {
            return Err(self.transient(response));
        }

        let complaint = Complaint::read(status, &self.start_of_body(response));
        Err(FailedAttempt::Final(match status {
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => Error::Refused {
                status,
                had_login,
                complaint,
            },
            _ => Error::Status(status, complaint),
        }))
    }

    /// Describes a response with status 429 or a server error.
    fn transient(&self, response: Response) -> FailedAttempt {
        let status = response.status();
        let pause = response
            .headers()
            .get(RETRY_AFTER)
            .and_then(|value| value.to_str().ok()?.parse().ok())
            .map(Duration::from_secs);
        let complaint = Complaint::read(status, &self.start_of_body(response));
        FailedAttempt::Transient {
            error: Error::Status(status, complaint),
            pause,
        }
    }

    fn receive(
        &self,
        response: Response,
        max_bytes: u64,
        into: &mut impl io::Write,
    ) -> Result<(), FailedAttempt> {
        let announced = response.content_length().unwrap_or(0);
        let mut body = response.take(max_bytes.saturating_add(1));
        if announced > max_bytes
            || io::copy(&mut body, into).map_err(|error| self.interrupted(&error))? > max_bytes
        {
            return Err(FailedAttempt::Final(Error::Other(format!(
                "the answer is larger than {} MiB",
                max_bytes >> 20
            ))));
        }
        Ok(())
    }

    /// Describes a timeout or a broken connection, after which another attempt may succeed.
    fn interrupted(&self, error: &(dyn StdError + 'static)) -> FailedAttempt {
        let wrapped = error
            .downcast_ref()
            .and_then(io::Error::get_ref)
            .and_then(|inner| inner.downcast_ref());
        let is_timeout = error
            .downcast_ref()
            .or(wrapped)
            .is_some_and(reqwest::Error::is_timeout);
        FailedAttempt::Transient {
            error: if is_timeout {
                Error::TimedOut(self.timeout)
            } else {
                Error::Connection(root_cause(error))
            },
            pause: None,
        }
    }
}

fn next_link(headers: &HeaderMap) -> Option<String> {
    let links = headers
        .get_all(LINK)
        .into_iter()
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split('<'));
    let is_next = |parameters: &str| {
        parameters
            .split([';', ','])
            .any(|parameter| matches!(parameter.trim(), "rel=next" | "rel=\"next\""))
    };
    links
        .filter_map(|link| link.split_once('>'))
        .find(|(_, parameters)| is_next(parameters))
        .map(|(target, _)| target.to_owned())
}

fn redirect_target(response: &Response) -> Option<Url> {
    if !matches!(response.status().as_u16(), 301..=303 | 307 | 308) {
        return None;
    }

    let location = response.headers().get(LOCATION)?;
    response
        .url()
        .join(str::from_utf8(location.as_bytes()).ok()?)
        .ok()
}

fn is_transient(status: StatusCode) -> bool {
    status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS
}

/// Whether the scheme of a URL is `https`.
pub fn is_https(url: &Url) -> bool {
    url.scheme() == "https"
}

/// Whether a URL contains a user name or a password.
pub fn has_login(url: &Url) -> bool {
    !url.username().is_empty() || url.password().is_some()
}

/// Copies the login of `other` into `url`, if both have the same origin and `url` has no login of
/// its own.
pub fn with_login_of(other: &Url, url: Url) -> Url {
    if url.origin() != other.origin() || has_login(&url) {
        return url;
    }
    let mut with_login = other.clone();
    with_login.set_path(url.path());
    with_login.set_query(url.query());
    with_login
}

/// A URL for messages: shortened, and without its user name, password and query, which may be
/// secret.
pub fn redacted(url: &Url) -> String {
    one_line(
        &format!("{}{}", url.origin().ascii_serialization(), url.path()),
        500,
    )
}

fn root_cause(error: &(dyn StdError + 'static)) -> String {
    error.source().map_or_else(|| error.to_string(), root_cause)
}
