//! The provider interface. One trait covers WebAssembly components, Terraform's binary providers
//! and in-memory fakes.
//!
//! The vocabulary is Terraform's: *prior* is the record, *config* is the body, *proposed* is the
//! two merged, *planned* is what the provider predicts, and *new* is the result. Objects are
//! complete: every attribute of the schema is present, and is null if it is not set. An absent
//! object is [`Value::Null`].

#[cfg(feature = "host")]
mod advice;
#[cfg(feature = "host")]
mod host;
#[cfg(feature = "host")]
mod input_files;
#[cfg(feature = "host")]
mod private;

use serde::{Deserialize, Serialize};

#[cfg(feature = "host")]
pub use self::advice::message_from_provider;
#[cfg(feature = "host")]
pub use self::host::{
    CallFacts, CallKind, Called, FailureKind, ListRequest, ListedObject, MoveRequest, Progress,
    Provider, ProviderBinding, ProviderFacts, ProviderFailure, Providers, Subject, TypeFacts,
};
#[cfg(feature = "host")]
pub use self::host::{InstanceAddresses, InstanceSettings, ObservedApply, ObservedPlan, Storage};
#[cfg(feature = "host")]
pub use self::input_files::{FileQuery, InputFiles};
#[cfg(feature = "host")]
pub use self::private::{Private, StoredIdentity};
use crate::{Path, Value};

/// How a bundled provider starts the detail of an error that every resource gets because the login
/// has failed. The rest of that line names the server. pravo shows such errors only once.
pub const FAILED_LOGIN: &str = "The login has failed for ";

/// A diagnostic from a provider.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProviderDiagnostic {
    /// Whether it is an error rather than a warning.
    pub error: bool,
    /// What happened, on one line.
    pub summary: String,
    /// Why and what to do; may be empty.
    pub detail: String,
    /// The attribute that it refers to. The root path means the whole object.
    pub path: Path,
}

/// A result with the provider's diagnostics. A value that comes with errors is a partial result.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Reply<T> {
    /// The result.
    pub value: Option<T>,
    /// Errors and warnings.
    pub diagnostics: Vec<ProviderDiagnostic>,
}

impl<T> Reply<T> {
    /// A result without diagnostics.
    pub fn of(value: T) -> Self {
        Self {
            value: Some(value),
            diagnostics: Vec::new(),
        }
    }

    /// An error about the whole object, without a result.
    pub fn error(summary: impl Into<String>) -> Self {
        let diagnostic = ProviderDiagnostic {
            error: true,
            summary: summary.into(),
            detail: String::new(),
            path: Path::root(),
        };
        Self {
            value: None,
            diagnostics: vec![diagnostic],
        }
    }

    /// A reply that asks for other changes to be applied first. It has no result and no error, and
    /// its last warning gives the reason.
    pub fn deferred(reason: impl Into<String>) -> Self {
        let diagnostic = ProviderDiagnostic {
            error: false,
            summary: reason.into(),
            detail: String::new(),
            path: Path::root(),
        };
        Self {
            value: None,
            diagnostics: vec![diagnostic],
        }
    }

    /// The reason, if the reply is deferred. This is meaningful only for a provider that may defer.
    pub fn deferral(&self) -> Option<&str> {
        if self.value.is_some() || self.has_errors() {
            return None;
        }
        self.diagnostics
            .last()
            .map(|warning| warning.summary.as_str())
    }

    /// Whether one of the diagnostics is an error.
    pub fn has_errors(&self) -> bool {
        self.diagnostics.iter().any(|diagnostic| diagnostic.error)
    }
}

/// A stored object in the form in which it was written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredObject {
    /// Resource type.
    pub type_name: String,
    /// The schema version that wrote it.
    pub version: u64,
    /// The attributes as JSON, verbatim.
    pub json: Vec<u8>,
}

/// An object, as passed to a read or returned by a provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CurrentObject {
    /// The attributes. In a reply, null means that the object is gone.
    pub value: Value,
    /// The provider's private bytes.
    pub private: Vec<u8>,
}

/// A request to plan one resource. `proposed` and `config` are null for a deletion, `prior` for a
/// creation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlanRequest {
    /// The record, as read.
    pub prior: Value,
    /// The configured body; may hold unknowns.
    pub config: Value,
    /// The two merged.
    pub proposed: Value,
    /// The record's private bytes.
    pub private: Vec<u8>,
}

/// A planned resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlannedObject {
    /// The planned object, which may contain unknowns.
    pub planned: Value,
    /// Attributes whose change needs a replacement.
    pub requires_replace: Vec<Path>,
    /// Private bytes for the apply.
    pub private: Vec<u8>,
}

/// A request to apply a plan of one resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApplyRequest {
    /// The record; null for a creation.
    pub prior: Value,
    /// The plan; null for a deletion.
    pub planned: Value,
    /// The configured body, wholly known; null for a deletion.
    pub config: Value,
    /// The plan's private bytes, or the record's for a deletion.
    pub private: Vec<u8>,
}

/// An opened ephemeral.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenedEphemeral {
    /// The attributes, wholly known.
    pub value: Value,
    /// Private bytes for renewing and closing.
    pub private: Vec<u8>,
    /// The number of milliseconds after which it should be renewed.
    pub renew_after: Option<u64>,
}
