//! What a provider does: one trait for WebAssembly components, Terraform's binary providers and in-memory fakes.
//!
//! The vocabulary is Terraform's: *prior* is the record, *config* the configured body, *proposed* the merge of both,
//! *planned* what the provider says will be, *new* what became of it. Objects are complete: every attribute of the schema is
//! present, null where it is not set; an absent object is [`Value::Null`].

use std::sync::Arc;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use crate::schema::{Kind, ProviderSchema};
use crate::{Location, Path, Value};

mod private;

pub use private::{Private, StoredIdentity};

/// A diagnostic of a provider.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProviderDiagnostic {
    /// Whether the operation failed; else it is a warning.
    pub error: bool,
    /// What happened, on one line.
    pub summary: String,
    /// Why and what to do; may be empty.
    pub detail: String,
    /// The attribute that it is about; the root for the whole object.
    pub path: Path,
}

/// How a call failed other than by diagnostics of the provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FailureKind {
    /// The provider could not be loaded or started.
    Unavailable,
    /// It crashed: a trap or a dead process.
    Crashed,
    /// It took longer than the wall-clock limit.
    TimedOut,
    /// It used more than a limit allows.
    Limit,
    /// It asked for what it was not granted, and could not go on.
    Denied,
    /// It answered nonsense: undecodable bytes, a wrong type, a wrong number of results.
    Invalid,
    /// It was cancelled by the operator.
    Cancelled,
}

/// A failed call. After it the provider's instance is gone; the next call gets a fresh one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[error("{message}")]
pub struct ProviderFailure {
    /// How it failed.
    pub kind: FailureKind,
    /// Names the provider, and the limit with its value and how to raise it where it is one.
    pub message: String,
    /// The tail of what it printed, a backtrace and the like; may be empty.
    pub detail: String,
}

/// A value with the provider's diagnostics; there may be a value beside errors (a partial result).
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
        Self { value: Some(value), diagnostics: Vec::new() }
    }

    /// An error about the whole object, without a result.
    pub fn error(summary: impl Into<String>) -> Self {
        let diagnostic = ProviderDiagnostic { error: true, summary: summary.into(), detail: String::new(), path: Path::root() };
        Self { value: None, diagnostics: vec![diagnostic] }
    }

    /// The answer "not before other changes are applied": no result, no error, and the reason as the last warning.
    pub fn deferred(reason: impl Into<String>) -> Self {
        let diagnostic = ProviderDiagnostic { error: false, summary: reason.into(), detail: String::new(), path: Path::root() };
        Self { value: None, diagnostics: vec![diagnostic] }
    }

    /// The reason, if the answer is deferred. Only meaningful for a provider that [may defer](Provider::may_defer).
    pub fn deferral(&self) -> Option<&str> {
        self.diagnostics.last().filter(|_| self.value.is_none() && !self.has_errors()).map(|warning| warning.summary.as_str())
    }

    /// Whether one of the diagnostics is an error.
    pub fn has_errors(&self) -> bool {
        self.diagnostics.iter().any(|diagnostic| diagnostic.error)
    }
}

/// What a call of a provider gives.
pub type Called<T> = Result<Reply<T>, ProviderFailure>;

/// What is validated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject<'a> {
    /// The provider's own configuration.
    Provider,
    /// The body of a resource, a data source or an ephemeral.
    Body(Kind, &'a str),
}

/// A stored object in the form in which it was written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredObject {
    /// Resource type.
    pub type_name: String,
    /// Schema version that wrote it.
    pub version: u64,
    /// The attributes as JSON, verbatim.
    pub json: Vec<u8>,
}

/// An object as it is now: the request to read it, and the answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CurrentObject {
    /// The attributes; null in an answer where the object is gone.
    pub value: Value,
    /// The provider's private bytes.
    pub private: Vec<u8>,
}

/// A request to plan one resource. `proposed` and `config` are null for a deletion, `prior` for a creation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlanRequest {
    /// The record, as read.
    pub prior: Value,
    /// The configured body; may hold unknowns.
    pub config: Value,
    /// The merge of both.
    pub proposed: Value,
    /// The record's private bytes.
    pub private: Vec<u8>,
}

/// A planned resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlannedObject {
    /// What it will be; may hold unknowns.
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
    /// The plan's private bytes; for a deletion the record's.
    pub private: Vec<u8>,
}

/// An opened ephemeral.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenedEphemeral {
    /// The attributes, wholly known.
    pub value: Value,
    /// Private bytes for renewing and closing.
    pub private: Vec<u8>,
    /// After how many milliseconds it wants to be renewed.
    pub renew_after: Option<u64>,
}

/// A stored object that is to become one of another type, possibly of another provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MoveRequest {
    /// The provider package that wrote it, as in [`ProviderBinding::package`].
    pub package: String,
    /// The object.
    pub stored: StoredObject,
    /// Its private bytes.
    pub private: Vec<u8>,
}

/// A request to list the existing objects of a resource type.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListRequest {
    /// The filter, by [`ProviderSchema::lists`]; what is not set may be left out.
    pub config: Value,
    /// Whether the objects' attributes are wanted beside their identities.
    pub include_objects: bool,
    /// The largest number of results.
    pub limit: usize,
}

/// One result of a list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListedObject {
    /// A name for people.
    pub name: String,
    /// What [`Provider::import_identity`] takes.
    pub identity: Value,
    /// The attributes; null unless they were asked for.
    pub value: Value,
}

/// Where progress of a call goes: a text for people.
pub type Progress = Arc<dyn Fn(&str) + Send + Sync>;

/// A provider: a component, a process or a fake. All methods may be called at the same time; an implementation holds as many
/// single-threaded instances as it needs. Methods other than `schema`, `validate`, `upgrade`, `call_function` and `configure`
/// need a `configure` that succeeded before.
#[async_trait]
pub trait Provider: Send + Sync {
    /// What it offers.
    async fn schema(&self) -> Result<Arc<ProviderSchema>, ProviderFailure>;

    /// Checks a configured object (may hold unknowns).
    async fn validate(&self, subject: Subject<'_>, config: &Value) -> Called<()>;

    /// Configures it; all its instances, present and future, get this configuration.
    async fn configure(&self, config: &Value) -> Called<()>;

    /// Brings a stored object to the current schema version; also asked where the versions are equal.
    async fn upgrade(&self, stored: &StoredObject) -> Called<Value>;

    /// Reads objects of one type; as many answers as requests, in the same order. More than one only for a `bulk` type.
    async fn read(&self, type_name: &str, objects: &[CurrentObject]) -> Result<Vec<Reply<CurrentObject>>, ProviderFailure>;

    /// Plans resources of one type; as many answers as requests, in the same order. More than one only for a `bulk` type.
    async fn plan(&self, type_name: &str, requests: &[PlanRequest]) -> Result<Vec<Reply<PlannedObject>>, ProviderFailure>;

    /// Applies a plan: creates, updates or deletes. A value beside errors is a partial result, and is recorded.
    async fn apply(&self, type_name: &str, request: &ApplyRequest, progress: Progress) -> Called<CurrentObject>;

    /// Finds an existing object by its id.
    async fn import(&self, type_name: &str, id: &str) -> Called<CurrentObject>;

    /// Reads a data source.
    async fn read_data(&self, type_name: &str, config: &Value) -> Called<Value>;

    /// Opens an ephemeral.
    async fn open(&self, type_name: &str, config: &Value) -> Called<OpenedEphemeral>;

    /// Renews an ephemeral; the answer's value is unchanged and ignored.
    async fn renew(&self, type_name: &str, private: &[u8]) -> Called<OpenedEphemeral>;

    /// Closes an ephemeral.
    async fn close(&self, type_name: &str, private: &[u8]) -> Called<()>;

    /// Calls a function with arguments in the order of its parameters.
    async fn call_function(&self, name: &str, arguments: &[Value]) -> Called<Value>;

    /// Asks it to end what it does soon; advisory.
    async fn stop(&self);

    /// Ends its process, if it has one. A later call starts another.
    async fn shutdown(&self) {}

    /// The account or cluster that the configured provider works in, as the service names it. `None` if the provider has no way to ask.
    async fn account(&self) -> Called<Option<String>> {
        Ok(Reply::of(None))
    }

    /// Whether a plan or an apply of a type has come from Terraform's old SDK. Its plans may contradict the configuration and its
    /// results the plan; both have to be tolerated.
    fn has_legacy_types(&self, _type_name: &str) -> bool {
        false
    }

    /// Whether `read`, `plan`, the imports, `read_data`, `open` and `plan_action` may answer [`Reply::deferred`].
    fn may_defer(&self) -> bool {
        false
    }

    /// Finds an existing object by its identity; what is optional in it may be left out.
    async fn import_identity(&self, type_name: &str, _identity: &Value) -> Called<CurrentObject> {
        Ok(Reply::error(format!("{type_name} is imported by id, not by identity")))
    }

    /// Converts a stored object of another type to the current schema version of this one.
    async fn move_state(&self, type_name: &str, source: &MoveRequest) -> Called<CurrentObject> {
        Ok(Reply::error(format!("the provider cannot convert {} to {type_name}", source.stored.type_name)))
    }

    /// Validates a filter and lists the objects that match it.
    async fn list(&self, type_name: &str, _request: &ListRequest) -> Called<Vec<ListedObject>> {
        Ok(Reply::error(format!("the provider cannot list {type_name}")))
    }

    /// The configuration that describes an object; `None` if the provider leaves that to the caller.
    async fn generate_config(&self, _type_name: &str, _object: &Value) -> Called<Option<Value>> {
        Ok(Reply::of(None))
    }

    /// Checks the configuration of an action. The provider need not be configured.
    async fn validate_action(&self, _type_name: &str, _config: &Value) -> Called<()> {
        Ok(Reply::of(()))
    }

    /// Validates and plans an action. The configuration may hold unknowns; what is not set may be left out.
    async fn plan_action(&self, type_name: &str, _config: &Value) -> Called<()> {
        Ok(Reply::error(format!("the provider has no action {type_name}")))
    }

    /// Runs an action.
    async fn invoke_action(&self, type_name: &str, _config: &Value, _progress: Progress) -> Called<()> {
        Ok(Reply::error(format!("the provider has no action {type_name}")))
    }
}

/// Which provider an instance needs: enough to find the code and to run it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ProviderBinding {
    /// The provider package, `pravo.dev/providers/<namespace>/<name>`.
    pub package: String,
    /// What the instance's `$allow` says, canonical JSON; empty for the grants of the lock file as they are.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub allow: String,
}

/// Gives providers. A provider that is never started costs nothing.
#[async_trait]
pub trait Providers: Send + Sync {
    /// The schema of a package, from the cache.
    ///
    /// # Errors
    /// Where the package is not locked or cached.
    fn schema(&self, package: &str) -> Result<Arc<ProviderSchema>, ProviderFailure>;

    /// What selects an account or a region outside the configuration, as sorted names and values, for fingerprints. Never a credential.
    fn selectors(&self, _binding: &ProviderBinding) -> Vec<(String, String)> {
        Vec::new()
    }

    /// Where an instance with this configuration works, found without starting it. Attributes that are not set may be left out of `config`.
    /// `None` if the provider's objects do not live in any service.
    fn location(&self, _binding: &ProviderBinding, _config: &Value) -> Option<Location> {
        None
    }

    /// A hash of the local files that the provider would read as the input of a resource, such as a chart or an archive. `None` if the
    /// configuration names none. It is called for every resource in every plan, so that answer has to be cheap.
    fn input_digest(&self, _binding: &ProviderBinding, _type_name: &str, _config: &Value) -> Option<[u8; 32]> {
        None
    }

    /// Paths in a package's configuration that hold credentials. They rotate, so fingerprints leave them out.
    fn credentials(&self, _package: &str) -> Vec<Path> {
        Vec::new()
    }

    /// The same for one configuration, whose values may show more: a URL with a password, say. These are kept out of the state.
    fn credentials_in(&self, package: &str, _config: &Value) -> Vec<Path> {
        self.credentials(package)
    }

    /// The content hash of a package from the lock file, for fingerprints.
    fn hash(&self, package: &str) -> Result<String, ProviderFailure>;

    /// Names the project for the providers that are started from now on.
    fn set_project(&self, _id: String) {}

    /// A new, unconfigured provider.
    async fn start(&self, binding: &ProviderBinding) -> Result<Arc<dyn Provider>, ProviderFailure>;
}
