//! Why a request failed, and how that is told.

use std::fmt;

use pravo_sdk::{Diagnostic, DiagnosticExt, http};

use crate::id::Id;
use crate::refusal::Status;

pub type Result<T> = std::result::Result<T, Error>;

#[derive(Clone, Debug)]
pub enum Error {
    /// The server's refusal.
    Status(Status),
    /// No response, or one that is not the API server's.
    Http(http::Error),
    /// The server does not serve this kind.
    NoKind(String),
    /// The object exists, and this project did not make it.
    Foreign(Id),
    Other(String),
}

impl Error {
    pub fn status(&self) -> Option<&Status> {
        if let Self::Status(status) = self { Some(status) } else { None }
    }

    pub fn code(&self) -> Option<u16> {
        self.status().map(|status| status.code)
    }

    pub fn is_too_large(&self) -> bool {
        matches!(self, Self::Http(error) if error.code == http::ErrorCode::TooLarge)
    }

    /// Whether the fault is on the way or in the server, and may pass. A write may have happened nevertheless.
    pub fn is_transient(&self) -> bool {
        use http::ErrorCode::{Connect, Incomplete, Lost, Timeout};
        match self {
            Self::Http(error) => matches!(error.code, Connect | Incomplete | Lost | Timeout) || matches!(error.status(), Some(429 | 500..)),
            other => other.status().is_some_and(Status::is_transient),
        }
    }

    /// What an apply lacks that another object of the same run may bring.
    pub fn missing(&self) -> Option<String> {
        if let Self::NoKind(kind) = self { Some(format!("the kind {kind}")) } else { self.status()?.missing() }
    }

    pub fn describe(&self, verb: &str, object: &str, server: &str) -> Diagnostic {
        let advice = self.status().map(Status::advice).unwrap_or_default();
        Diagnostic::error(format!("Cannot {verb} {object} on {server}"), format!("{self}\n{advice}").trim_end())
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Status(status) => write!(f, "The server answered {}: {status}", status.code),
            Self::Http(error) => f.write_str(&error.message),
            Self::NoKind(kind) => write!(f, "The server has no kind {kind}. kubectl api-resources lists the kinds that it has."),
            Self::Foreign(id) => write!(f, "It exists already, and this project did not make it. Adopt it with $import: {:?}.", id.to_string()),
            Self::Other(reason) => f.write_str(reason),
        }
    }
}

impl From<http::Error> for Error {
    fn from(error: http::Error) -> Self {
        Self::Http(error)
    }
}

impl From<pravo_sdk::Mismatch> for Error {
    fn from(mismatch: pravo_sdk::Mismatch) -> Self {
        Self::Other(format!("{}: {}.", mismatch.path, mismatch.problem))
    }
}
