//! Building and sending a request.

use std::time::Duration;

use serde::Serialize;

use super::{Error, ErrorCode, Response, Result, backend, escape, find_header};

/// A client certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The certificate and its chain, in PEM.
    pub certificate: String,
    /// The private key, in PEM.
    pub key: String,
}

/// The provider's own TLS settings. They are rejected for a host for which the operator has
/// configured a credential.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tls {
    /// Certificate authorities to trust instead of the system's, in PEM.
    pub roots: Option<String>,
    /// Whether to skip verification of the server's certificate.
    pub insecure: bool,
    /// The client certificate.
    pub identity: Option<Identity>,
}

/// An HTTP request. The fields are public so that a test server can inspect them.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub struct Request {
    /// The method, in upper case.
    pub method: String,
    /// The URL with its query.
    pub url: String,
    /// The headers; names may repeat.
    pub headers: Vec<(String, String)>,
    /// The body, unless it comes from a file.
    pub body: Option<Vec<u8>>,
    /// The timeout of each attempt.
    pub timeout: Option<Duration>,
    /// Whether the host may retry the request if that is safe.
    pub retry: bool,
    /// The provider's own TLS settings.
    pub tls: Option<Tls>,
    pub(crate) body_file: Option<String>,
    pub(crate) save_to: Option<String>,
    /// Why the body could not be encoded; reported when the request is sent.
    problem: Option<String>,
}

impl Request {
    /// A request with any method.
    pub fn new(method: impl Into<String>, url: impl Into<String>) -> Self {
        Self {
            method: method.into(),
            url: url.into(),
            headers: Vec::new(),
            body: None,
            timeout: None,
            retry: true,
            tls: None,
            body_file: None,
            save_to: None,
            problem: None,
        }
    }

    /// A `GET` request.
    pub fn get(url: impl Into<String>) -> Self {
        Self::new("GET", url)
    }

    /// A `POST` request.
    pub fn post(url: impl Into<String>) -> Self {
        Self::new("POST", url)
    }

    /// A `PUT` request.
    pub fn put(url: impl Into<String>) -> Self {
        Self::new("PUT", url)
    }

    /// A `PATCH` request.
    pub fn patch(url: impl Into<String>) -> Self {
        Self::new("PATCH", url)
    }

    /// A `DELETE` request.
    pub fn delete(url: impl Into<String>) -> Self {
        Self::new("DELETE", url)
    }

    /// Adds a header. `Content-Type` replaces an earlier one.
    pub fn header(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        let name = name.into();
        if name.eq_ignore_ascii_case("content-type") {
            self.headers
                .retain(|(other, _)| !other.eq_ignore_ascii_case(&name));
        }
        self.headers.push((name, value.into()));
        self
    }

    /// Says which AWS service and region the host should sign the request for, if the grant lists
    /// several and the URL does not tell. `service` is the signing name.
    pub fn aws_scope(self, service: &str, region: &str) -> Self {
        self.header(
            "authorization",
            format!(
                "AWS4-HMAC-SHA256 Credential=placeholder/19700101/{region}/{service}/aws4_request"
            ),
        )
    }

    /// Adds a query parameter, percent-encoded.
    pub fn query(mut self, name: &str, value: impl AsRef<str>) -> Self {
        // A fragment is never sent, and would swallow the parameter.
        self.url
            .truncate(self.url.find('#').unwrap_or(self.url.len()));
        let separator = if self.url.contains('?') { '&' } else { '?' };
        self.url += &format!("{separator}{}={}", escape(name), escape(value.as_ref()));
        self
    }

    /// Sets the body.
    pub fn body(self, bytes: impl Into<Vec<u8>>) -> Self {
        Self {
            body: Some(bytes.into()),
            body_file: None,
            ..self
        }
    }

    /// Sets a JSON body, and `Content-Type: application/json` unless a type is set already.
    pub fn json(self, value: &(impl Serialize + ?Sized)) -> Self {
        match serde_json::to_vec(value) {
            Ok(bytes) if find_header(&self.headers, "content-type").is_some() => self.body(bytes),
            Ok(bytes) => self.header("content-type", "application/json").body(bytes),
            Err(error) => Self {
                problem: Some(format!("the body cannot be written as JSON: {error}")),
                ..self
            },
        }
    }

    /// Streams the body from a file in a granted directory, without passing it through the
    /// provider's memory.
    pub fn body_file(self, path: impl Into<String>) -> Self {
        Self {
            body: None,
            body_file: Some(path.into()),
            ..self
        }
    }

    /// Writes the body of a 2xx response to a file in a granted directory.
    pub fn save_to(self, path: impl Into<String>) -> Self {
        Self {
            save_to: Some(path.into()),
            ..self
        }
    }

    /// Sets the timeout of each attempt. The host's own limit still applies.
    pub fn timeout(self, timeout: Duration) -> Self {
        Self {
            timeout: Some(timeout),
            ..self
        }
    }

    /// If `retry` is `false`, the request is only retried after a 401, and only if the host has
    /// renewed its credential.
    pub fn retry(self, retry: bool) -> Self {
        Self { retry, ..self }
    }

    /// Uses TLS settings other than the host's.
    pub fn tls(self, tls: Tls) -> Self {
        Self {
            tls: Some(tls),
            ..self
        }
    }

    /// The path of the URL, with the query.
    pub fn path(&self) -> &str {
        let (.., rest) = self.split_url();
        if rest.is_empty() { "/" } else { rest }
    }

    /// The scheme with its `://`, the authority, and the path with the query.
    pub(super) fn split_url(&self) -> (&str, &str, &str) {
        let url = self.url.split('#').next().unwrap_or_default();
        let (scheme, rest) = url.split_at(url.find("://").map_or(0, |end| end + 3));
        let (authority, rest) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        (scheme, authority, rest)
    }

    /// Sends the request. Any status counts as a successful response; see
    /// [`Response::error_for_status`].
    ///
    /// # Errors
    /// Fails if the request is denied, or no complete response arrives.
    pub fn send(self) -> Result<Response> {
        let label = self.checked_label()?;
        backend::send(self).map(|response| response.with_request_label(label))
    }

    /// Sends the request with its own `Accept-Encoding` header, and leaves the response body
    /// encoded. Responses from a host with a credential are still decoded, so check the response's
    /// `Content-Encoding`.
    ///
    /// # Errors
    /// As [`Request::send`].
    pub fn send_encoded(self) -> Result<Response> {
        let label = self.checked_label()?;
        backend::send_encoded(self).map(|response| response.with_request_label(label))
    }

    /// The method and URL for messages, without the password and query, which may contain secrets.
    pub(crate) fn checked_label(&self) -> Result<String> {
        let (scheme, authority, rest) = self.split_url();
        let url = [
            scheme,
            authority.rsplit('@').next().unwrap_or_default(),
            rest,
        ]
        .concat();
        let label = format!(
            "{} {}",
            self.method,
            url.split('?').next().unwrap_or_default()
        );
        match &self.problem {
            Some(problem) => Err(Error::new(
                ErrorCode::Invalid,
                format!("{label}: {problem}"),
            )),
            None => Ok(label),
        }
    }
}
