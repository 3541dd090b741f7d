//! Explains a failed login to the user.

use super::transport::{UNKNOWN_AUTHORITY, is_certificate_error};
use super::{LoginError, causes};

/// Why a login failed, and what to do about it.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{reason}")]
pub struct LoginFailure {
    pub reason: String,
    pub help: String,
    /// Whether trying again may succeed.
    pub is_transient: bool,
}

impl LoginFailure {
    /// A failure that trying again would not fix.
    pub fn permanent(reason: impl Into<String>, help: impl Into<String>) -> Self {
        Self {
            reason: reason.into(),
            help: help.into(),
            is_transient: false,
        }
    }

    /// Finds a failure that has passed through `object_store`.
    pub fn within(error: &object_store::Error) -> Option<Self> {
        causes(error)
            .find_map(|cause| cause.downcast_ref())
            .cloned()
    }
}

impl LoginError {
    /// Describes what failed. `help` is used if the login was rejected.
    pub fn explain(self, what: impl AsRef<str>, help: impl Into<String>) -> LoginFailure {
        let reason = format!("{}: {self}", what.as_ref());
        match self {
            Self::Refused(_) => LoginFailure::permanent(reason, help),
            _ if is_certificate_error(&reason) => LoginFailure {
                reason,
                help: UNKNOWN_AUTHORITY.to_owned(),
                is_transient: true,
            },
            _ => LoginFailure {
                reason,
                help: "Check the address of that service, the network, and any proxy in HTTPS_PROXY or NO_PROXY.".to_owned(),
                is_transient: true,
            },
        }
    }

    /// Describes a failure of the metadata service, which is tried if no login is configured.
    /// Usually the user has simply not logged in.
    pub fn no_credentials(self, help: &str) -> LoginFailure {
        let reason =
            format!("no credentials were found, and no metadata service provided any ({self})");
        LoginFailure {
            reason,
            help: help.to_owned(),
            is_transient: matches!(self, Self::Busy(_)),
        }
    }
}
