//! Request errors and their messages.

use std::fmt;

use pravo_sdk::diagnostics::FAILED_LOGIN;
use pravo_sdk::{Diagnostic, DiagnosticExt, http};

use crate::fields::conflict::{self, FieldConflict};
use crate::id::ObjectId;
use crate::refusal::Status;

pub type Result<T> = std::result::Result<T, Error>;

#[derive(Clone, Debug)]
pub enum Error {
    /// An error returned by the API server.
    Status(Status),
    /// There was no response, or it did not come from the API server.
    Http(http::Error),
    /// The server does not serve this kind.
    NoKind(String),
    /// The object exists, and this project did not create it.
    Foreign(ObjectId),
    /// Other managers own fields that an update would change.
    Conflicts(Vec<FieldConflict>),
    Other(String),
}

impl Error {
    pub fn status(&self) -> Option<&Status> {
        if let Self::Status(status) = self {
            Some(status)
        } else {
            None
        }
    }

    /// The HTTP status, if the error came from the API server.
    pub fn code(&self) -> Option<u16> {
        self.status().map(|status| status.code)
    }

    pub fn is_too_large(&self) -> bool {
        matches!(self, Self::Http(error) if error.code == http::ErrorCode::TooLarge)
    }

    /// Whether this is a network or server error that may be temporary. A write may still have
    /// succeeded.
    pub fn is_transient(&self) -> bool {
        use http::ErrorCode::{Connect, Incomplete, Lost, Timeout};
        match self {
            Self::Http(error) => {
                matches!(error.code, Connect | Incomplete | Lost | Timeout)
                    || matches!(error.status(), Some(429 | 500..))
            }
            other => other.status().is_some_and(Status::is_transient),
        }
    }

    /// The missing prerequisite of an apply, which another object in the same run may provide.
    pub fn missing(&self) -> Option<String> {
        if let Self::NoKind(kind) = self {
            Some(format!("the kind {kind}"))
        } else {
            self.status()?.missing()
        }
    }

    /// The diagnostic "Cannot `verb` `object` on `server`", with advice if there is any.
    pub fn describe(&self, verb: &str, object: &str, server: &str) -> Diagnostic {
        let advice = self.status().map(Status::advice).unwrap_or_default();
        // The host shows one of the errors that start with this line.
        let login = self
            .is_about_login()
            .then(|| format!("{FAILED_LOGIN}{server}.\n"));
        Diagnostic::error(
            format!("Cannot {verb} {object} on {server}"),
            format!("{}{self}\n{advice}", login.unwrap_or_default()).trim_end(),
        )
    }

    fn is_about_login(&self) -> bool {
        self.code() == Some(401)
            || matches!(self, Self::Http(error) if error.code == http::ErrorCode::Credential)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Status(status) => write!(f, "The server answered {}: {status}", status.code),
            Self::Http(error) => f.write_str(&error.message),
            Self::NoKind(kind) => write!(
                f,
                "The server has no kind {kind}. Run kubectl api-resources to list the available \
                 kinds."
            ),
            Self::Foreign(id) => {
                write!(
                    f,
                    "It already exists, and this root did not create it. Adopt it with \
                     --adopt, or with $import: {:?}.",
                    id.to_string()
                )
            }
            Self::Conflicts(conflicts) => conflict::describe(conflicts, f),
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
