//! Why a request failed.

use super::Response;
use crate::diagnostics::{Diagnostic, DiagnosticExt, Diagnostics};

/// The kind of an [`Error`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorCode {
    /// A grant or a rule forbids the request. Nothing was sent.
    Denied,
    /// The request is malformed. Nothing was sent.
    Invalid,
    /// The operator's credential could not be obtained. Nothing was sent.
    Credential,
    /// The host name could not be resolved, or the connection failed. Nothing was sent.
    Connect,
    /// The TLS handshake failed. Nothing was sent.
    Tls,
    /// The full response did not arrive in time. The server may have acted on the request.
    Timeout,
    /// The connection closed before a response arrived. The server may have acted on the request.
    Lost,
    /// The response's body was cut off.
    Incomplete,
    /// The request or the response exceeds a limit.
    TooLarge,
    /// The file for a request or response body could not be read or written.
    File,
    /// The operator interrupted the run. Nothing was sent.
    Cancelled,
    /// The status is not 2xx; from [`Response::error_for_status`].
    Status,
    /// The body is not the expected JSON; from [`Response::json`].
    Decode,
    /// Anything else.
    Other,
}

/// A failed request. `?` turns it into [`Diagnostics`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
#[non_exhaustive]
pub struct Error {
    /// The kind.
    pub code: ErrorCode,
    /// Includes the method and the URL, and quotes the start of the server's response.
    pub message: String,
    /// The whole response, if there was one.
    pub response: Option<Box<Response>>,
}

/// The result of a request.
pub type Result<T> = std::result::Result<T, Error>;

impl Error {
    /// An error without a response.
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self {
            code,
            message: message.into(),
            response: None,
        }
    }

    /// The status of the response, if there was one.
    pub fn status(&self) -> Option<u16> {
        self.response.as_ref().map(|response| response.status)
    }
}

impl From<Error> for Diagnostics {
    fn from(error: Error) -> Self {
        let summary = match error.code {
            ErrorCode::Denied => "The request is not allowed",
            ErrorCode::Status if error.status() >= Some(500) => "The server failed",
            ErrorCode::Status if error.status() == Some(408) => "The request timed out",
            ErrorCode::Status => "The server refused the request",
            ErrorCode::Decode => "The server's response cannot be decoded",
            _ => "The request failed",
        };
        Diagnostic::error(summary, error.message).into()
    }
}
