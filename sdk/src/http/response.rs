//! HTTP responses.

use std::borrow::Cow;

use serde::de::DeserializeOwned;

use super::{Error, ErrorCode, Result, find_header, json};

/// How many bytes of a body an error message quotes.
const MAX_QUOTED: usize = 1000;

/// An HTTP response, with any status.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    /// The status code.
    pub status: u16,
    /// The headers; names are in lower case and may repeat.
    pub headers: Vec<(String, String)>,
    /// The body. Empty if it was saved to a file.
    pub body: Vec<u8>,
    /// The request's method and address, for messages.
    request: String,
}

impl Response {
    /// Creates an empty response, for a test server.
    pub fn new(status: u16) -> Self {
        Self {
            status,
            headers: Vec::new(),
            body: Vec::new(),
            request: String::new(),
        }
    }

    /// Adds a header.
    #[must_use]
    pub fn with_header(mut self, name: &str, value: impl Into<String>) -> Self {
        self.headers.push((name.to_ascii_lowercase(), value.into()));
        self
    }

    /// Sets the body.
    #[must_use]
    pub fn with_body(self, body: impl Into<Vec<u8>>) -> Self {
        Self {
            body: body.into(),
            ..self
        }
    }

    /// Sets a JSON body.
    #[must_use]
    pub fn with_json(self, json: &serde_json::Value) -> Self {
        self.with_header("content-type", "application/json")
            .with_body(json.to_string())
    }

    pub(super) fn with_request_label(self, request: String) -> Self {
        Self { request, ..self }
    }

    /// Whether the status is 2xx.
    pub fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }

    /// The first header with this name, compared case-insensitively.
    pub fn header(&self, name: &str) -> Option<&str> {
        find_header(&self.headers, name)
    }

    /// The body as text; invalid UTF-8 is replaced.
    pub fn text(&self) -> Cow<'_, str> {
        String::from_utf8_lossy(&self.body)
    }

    /// Parses the body as JSON. If untrusted parties choose the document's keys, parse it as a
    /// single `serde_json::Value`: when nested in another type, a `Value` treats keys named
    /// `$serde_json::private::…` as internal markers.
    ///
    /// # Errors
    /// Fails if the body does not match `T`. If the body is not JSON at all, such as a proxy's HTML
    /// page, the message quotes it.
    pub fn json<T: DeserializeOwned>(&self) -> Result<T> {
        let body = self
            .body
            .strip_prefix("\u{feff}".as_bytes())
            .unwrap_or(&self.body);
        json::parse(body).map_err(|error| {
            // The JSON of a successful request may contain secrets.
            let is_json = matches!(body.trim_ascii_start().first(), Some(b'{' | b'[' | b'"'));
            let quote = if is_json { String::new() } else { self.quote() };
            self.clone().into_error(
                ErrorCode::Decode,
                &format!(
                    ", but not with the expected JSON ({}){quote}",
                    json::reason(&error)
                ),
            )
        })
    }

    /// Returns the response if its status is 2xx.
    ///
    /// # Errors
    /// Fails for any other status. The error contains the response and quotes its body.
    pub fn error_for_status(self) -> Result<Self> {
        if self.is_success() {
            return Ok(self);
        }
        let quote = self.quote();
        Err(self.into_error(ErrorCode::Status, &quote))
    }

    fn into_error(self, code: ErrorCode, rest: &str) -> Error {
        Error {
            code,
            message: format!(
                "{}: the server answered {}{rest}",
                self.request, self.status
            ),
            response: Some(Box::new(self)),
        }
    }

    /// The start of the body on one line and after a colon, for the end of an error message. Empty
    /// if the body is blank.
    fn quote(&self) -> String {
        let start = String::from_utf8_lossy(self.body.get(..MAX_QUOTED).unwrap_or(&self.body));
        let line = start.split_whitespace().collect::<Vec<_>>().join(" ");
        if line.is_empty() {
            line
        } else {
            format!(
                ": {line}{}",
                if self.body.len() > MAX_QUOTED {
                    "…"
                } else {
                    ""
                }
            )
        }
    }
}
