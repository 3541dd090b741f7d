//! How the host calls providers. Providers themselves do not need any of this.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use pravo_diag::Message;
use serde::{Deserialize, Serialize};

use super::{
    ApplyRequest, CurrentObject, FileQuery, InputFiles, OpenedEphemeral, PlanRequest,
    PlannedObject, ProviderDiagnostic, Reply, StoredObject,
};

use crate::schema::{Kind, ProviderSchema, Relations};
use crate::setting_origins::SettingOrigins;
use crate::settings::Connection;
use crate::{Address, Location, LocationOverride, Path, Value};

/// How a call failed, if not through the provider's own diagnostics.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FailureKind {
    /// The provider could not be loaded or started.
    Unavailable,
    /// It crashed: a trap or a dead process.
    Crashed,
    /// It took longer than the wall-clock limit.
    TimedOut,
    /// It exceeded a limit.
    Limit,
    /// It tried something that it was not granted, and could not continue.
    Denied,
    /// Its response was invalid: undecodable bytes, a wrong type or a wrong number of results.
    Invalid,
    /// It was cancelled by the operator.
    Cancelled,
}

/// A failed call. The provider's instance is discarded, and the next call gets a new one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[error("{}", message.as_str())]
pub struct ProviderFailure {
    /// How it failed.
    pub kind: FailureKind,
    /// Names the provider. For an exceeded limit, it also gives the value and says how to raise it.
    pub message: Message,
    /// The end of the provider's output, a backtrace or similar. It may be empty.
    pub detail: Message,
}

/// The result of calling a provider.
pub type Called<T> = Result<Reply<T>, ProviderFailure>;

/// What is validated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject<'a> {
    /// The provider's own configuration.
    Provider,
    /// The body of a resource, a data source or an ephemeral.
    Body(Kind, &'a str),
}

/// A request to convert a stored object to another type, possibly from another provider.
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
    /// The filter, following [`ProviderSchema::lists`]. Unset attributes may be left out.
    pub config: Value,
    /// Whether to return the objects' attributes in addition to their identities.
    pub include_objects: bool,
    /// The maximum number of results.
    pub limit: usize,
}

/// One result of a list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListedObject {
    /// A display name.
    pub name: String,
    /// What [`Provider::import_identity`] takes, or [`Provider::import`] if it is a string.
    pub identity: Value,
    /// The attributes, or null if they were not requested.
    pub value: Value,
}

/// Receives the progress messages of a call.
pub type Progress = Arc<dyn Fn(&str) + Send + Sync>;

/// A provider: a component, a process or a fake. All methods may be called concurrently, so an
/// implementation keeps as many single-threaded instances as it needs. Methods other than `schema`,
/// `validate`, `upgrade`, `call_function` and `configure` require a successful `configure` first.
///
/// The defaults are for providers that lack a feature. A wrapper must not inherit them, because that
/// would hide the feature of the provider inside. So its `impl` block has
/// `#[deny(clippy::missing_trait_methods)]`.
#[async_trait]
pub trait Provider: Send + Sync {
    /// The provider's schema.
    async fn schema(&self) -> Result<Arc<ProviderSchema>, ProviderFailure>;

    /// Checks a configured object (may hold unknowns).
    async fn validate(&self, subject: Subject<'_>, config: &Value) -> Called<()>;

    /// Configures the provider. All its instances, present and future, get this configuration.
    async fn configure(&self, config: &Value) -> Called<()>;

    /// Upgrades a stored object to the current schema version. It is called even if the versions
    /// are equal.
    async fn upgrade(&self, stored: &StoredObject) -> Called<Value>;

    /// Reads objects of one type, and returns one reply for each, in order. Only a `bulk` type gets
    /// more than one.
    async fn read(
        &self,
        type_name: &str,
        objects: &[CurrentObject],
    ) -> Result<Vec<Reply<CurrentObject>>, ProviderFailure>;

    /// Plans resources of one type, and returns one reply for each, in order. Only a `bulk` type
    /// gets more than one.
    async fn plan(
        &self,
        type_name: &str,
        requests: &[PlanRequest],
    ) -> Result<Vec<Reply<PlannedObject>>, ProviderFailure>;

    /// Applies a plan: creates, updates or deletes. A value that comes with errors is a partial
    /// result, and is recorded.
    async fn apply(
        &self,
        type_name: &str,
        request: &ApplyRequest,
        progress: Progress,
    ) -> Called<CurrentObject>;

    /// Finds an existing object by its id.
    async fn import(&self, type_name: &str, id: &str) -> Called<CurrentObject>;

    /// Reads a data source.
    async fn read_data(&self, type_name: &str, config: &Value) -> Called<Value>;

    /// Opens an ephemeral.
    async fn open(&self, type_name: &str, config: &Value) -> Called<OpenedEphemeral>;

    /// Renews an ephemeral. The value in the reply is ignored.
    async fn renew(&self, type_name: &str, private: &[u8]) -> Called<OpenedEphemeral>;

    /// Closes an ephemeral.
    async fn close(&self, type_name: &str, private: &[u8]) -> Called<()>;

    /// Calls a function with arguments in the order of its parameters.
    async fn call_function(&self, name: &str, arguments: &[Value]) -> Called<Value>;

    /// Asks the provider to finish its current work soon. It may ignore the request.
    async fn stop(&self);

    /// Ends the provider's process, if it has one. A later call starts another.
    async fn shutdown(&self) {}

    /// Like [`Provider::apply`], with what the host has seen of the call. The engine calls this
    /// one.
    async fn apply_observed(
        &self,
        type_name: &str,
        request: &ApplyRequest,
        progress: Progress,
    ) -> Result<ObservedApply, ProviderFailure> {
        let reply = self.apply(type_name, request, progress).await?;
        Ok(ObservedApply::of(reply))
    }

    /// Like [`Provider::plan`], with what the host has seen of the call. The engine calls this one.
    async fn plan_observed(
        &self,
        type_name: &str,
        requests: &[PlanRequest],
    ) -> Result<Vec<Reply<ObservedPlan>>, ProviderFailure> {
        let replies = self.plan(type_name, requests).await?;
        Ok(ObservedPlan::all(replies, None))
    }

    /// Repeats the queries of an earlier plan within the provider's grants. This blocks, and runs
    /// none of the provider's code.
    fn query_files(&self, _queries: &[FileQuery]) -> Option<InputFiles> {
        None
    }

    /// The provider for calls about one address. A mock's answers depend on it. A real provider
    /// only names it in the record of its activity.
    fn for_address(&self, _address: &Address) -> Option<Arc<dyn Provider>> {
        None
    }

    /// The account or cluster that the configured provider works in, as the service names it.
    /// `None` if the provider has no way to find out.
    async fn account(&self) -> Called<Option<String>> {
        Ok(Reply::of(None))
    }

    /// How the provider has to be called, and how its replies have to be read. Any reply may add to
    /// these facts, so ask again after each call. That has to be cheap.
    fn call_facts(&self) -> CallFacts {
        CallFacts::default()
    }

    /// How many calls of this kind the provider's services can take at the moment, if the host can
    /// tell. That may raise the parallelism, but never lowers it.
    fn concurrency(&self, _kind: CallKind) -> Option<usize> {
        None
    }

    /// Starts the process for a configuration in the background, if the provider has processes.
    /// Nothing is sent to it, and a failure is left to the first call.
    fn warm_up(&self, _config: &Value) {}

    /// Says which instances the provider serves, for the record of its activity.
    fn set_instances(&self, _instances: InstanceAddresses) {}

    /// Says which values of a configuration the specification marks as sensitive or ephemeral. It
    /// is called before that configuration is validated.
    fn mark_sensitive(&self, _config: &Value, _paths: &[Path]) {}

    /// Says where the values of a configuration come from, if it reads any resource. It is called
    /// before that configuration is validated.
    fn set_origins(&self, _config: &Value, _origins: &SettingOrigins) {}

    /// Gives the host the configuration of a resource before its object is read or imported. A
    /// credential in it is going to reach the provider, so it must not be masked in that read.
    fn announce_config(&self, _config: &Value) {}

    /// Finds an existing object by its identity. Optional attributes may be left out.
    async fn import_identity(&self, type_name: &str, _identity: &Value) -> Called<CurrentObject> {
        Ok(Reply::error(format!(
            "{type_name} is imported by id, not by identity"
        )))
    }

    /// Converts a stored object of another type to the current schema version of this one.
    async fn move_state(&self, type_name: &str, source: &MoveRequest) -> Called<CurrentObject> {
        Ok(Reply::error(format!(
            "the provider cannot convert {} to {type_name}",
            source.stored.type_name
        )))
    }

    /// Validates a filter and lists the objects that match it.
    async fn list(&self, type_name: &str, _request: &ListRequest) -> Called<Vec<ListedObject>> {
        Ok(Reply::error(format!(
            "the provider cannot list {type_name}"
        )))
    }

    /// The configuration that describes an object; `None` if the provider leaves that to the
    /// caller.
    async fn generate_config(&self, _type_name: &str, _object: &Value) -> Called<Option<Value>> {
        Ok(Reply::of(None))
    }

    /// Checks the configuration of an action. The provider need not be configured.
    async fn validate_action(&self, _type_name: &str, _config: &Value) -> Called<()> {
        Ok(Reply::of(()))
    }

    /// Validates and plans an action. The configuration may hold unknowns, and unset attributes may
    /// be left out.
    async fn plan_action(&self, type_name: &str, _config: &Value) -> Called<()> {
        Ok(Reply::error(format!(
            "the provider has no action {type_name}"
        )))
    }

    /// Runs an action.
    async fn invoke_action(
        &self,
        type_name: &str,
        _config: &Value,
        _progress: Progress,
    ) -> Called<()> {
        Ok(Reply::error(format!(
            "the provider has no action {type_name}"
        )))
    }
}

/// Services have separate limits for these kinds of calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CallKind {
    /// A read or a plan.
    Read,
    /// An apply.
    Change,
}

/// What only a started provider knows about its own calls. [`ProviderFacts`] has what is known
/// without starting it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CallFacts {
    /// Whether the configured provider must not be given a change to apply while it is applying
    /// another.
    pub applies_serially: bool,
    /// Whether `read`, `plan`, the imports, `read_data`, `open` and `plan_action` may return
    /// [`Reply::deferred`].
    pub may_defer: bool,
    /// The types that have turned out to use Terraform's old SDK. Their plans may contradict the
    /// configuration and their results may contradict the plan, and both have to be tolerated.
    pub old_sdk_types: Arc<BTreeSet<String>>,
}

impl CallFacts {
    /// Whether a type is one of the [`old_sdk_types`](Self::old_sdk_types).
    pub fn uses_old_sdk(&self, type_name: &str) -> bool {
        self.old_sdk_types.contains(type_name)
    }
}

/// The instances that share a provider. More may be found after it has started.
pub type InstanceAddresses = Arc<Mutex<BTreeSet<Address>>>;

/// A provider's plan, with what the host has seen of the call.
#[derive(Clone, Debug)]
pub struct ObservedPlan {
    /// The plan.
    pub object: PlannedObject,
    /// The files that the call has read.
    pub files: Option<InputFiles>,
}

impl ObservedPlan {
    /// The replies of one call.
    pub fn all(replies: Vec<Reply<PlannedObject>>, files: Option<&InputFiles>) -> Vec<Reply<Self>> {
        let observed = |reply: Reply<PlannedObject>| Reply {
            value: reply.value.map(|object| Self {
                object,
                files: files.cloned(),
            }),
            diagnostics: reply.diagnostics,
        };
        replies.into_iter().map(observed).collect()
    }
}

/// A provider's reply to a change, with what the host has seen of the call.
#[derive(Clone, Debug)]
pub struct ObservedApply {
    /// The reply.
    pub reply: Reply<CurrentObject>,
    /// Why the host cannot believe the reply. The change then counts as failed. An object that the
    /// provider returns is recorded, but its claim that the object is gone is not.
    pub doubt: Option<ProviderFailure>,
    /// What has ended a change before the provider could reply. `reply` then has what the host
    /// knows: the object that the provider saved last, or none if it has written nothing.
    pub crash: Option<ProviderFailure>,
    /// Whether a new object is known only by a name from the configuration. If its create fails, it
    /// may be one that existed before.
    pub has_configured_identity: bool,
    /// Whether the call has read local files, and written none.
    pub has_input_files: bool,
}

impl ObservedApply {
    /// A reply to which the host has nothing to add.
    pub fn of(reply: Reply<CurrentObject>) -> Self {
        Self {
            reply,
            doubt: None,
            crash: None,
            has_configured_identity: false,
            has_input_files: false,
        }
    }

    /// The reply for [`Provider::apply`], in which a doubt or a crash is an ordinary error.
    pub fn into_reply(self) -> Reply<CurrentObject> {
        let Self {
            mut reply,
            doubt,
            crash,
            ..
        } = self;
        if let Some(doubt) = doubt.or(crash) {
            reply.value = reply.value.filter(|object| !object.value.is_null());
            let error = ProviderDiagnostic {
                error: true,
                summary: doubt.message.to_string(),
                detail: doubt.detail.to_string(),
                path: Path::root(),
            };
            reply.diagnostics.insert(0, error);
        }
        reply
    }
}

/// The provider that an instance uses: enough to find its code and run it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ProviderBinding {
    /// The provider package, `pravo.dev/providers/<namespace>/<name>`.
    pub package: String,
    /// The instance's `$allow` as canonical JSON. If it is empty, the grants in the lock file apply
    /// unchanged.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub allow: String,
}

/// The instances that a provider is started for. By default, there are none.
#[derive(Clone, Copy, Debug, Default)]
pub struct InstanceSettings<'a> {
    /// Their addresses. Instances with the same configuration share a provider.
    pub addresses: &'a [Address],
    /// The configuration that the provider is going to get, if any.
    pub config: Option<&'a Value>,
    /// The sensitive and ephemeral parts of the configuration.
    pub hidden: &'a [Path],
}

/// Where the objects of a resource type exist.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Storage {
    /// In a service, where anything may change them.
    #[default]
    Service,
    /// On the machine that runs pravo.
    LocalFile,
    /// Only in their records.
    State,
}

/// The facts about a provider that depend on no configuration. They are one value so that a wrapper
/// of [`Providers`] passes all of them on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ProviderFacts {
    /// Whether the package is a component with a directory that it may only read.
    pub has_input_directory: bool,
    /// Whether its data sources may describe the future. A plan then always reads them, does not
    /// report their changes as drift, and accepts unknown values from them. A plan that has used
    /// such an unknown value is only for showing, and must not be applied.
    pub gives_forecasts: bool,
    /// Whether even a pure data source may give another result than in earlier runs, as that of a
    /// mock does.
    pub varies_results: bool,
}

/// Like [`ProviderFacts`], for one type.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TypeFacts {
    /// Where its objects exist.
    pub storage: Storage,
    /// How its objects relate to others.
    pub relations: Relations,
    /// The names of read-only attributes, at any depth, that the service keeps changing by itself.
    /// This is for providers that cannot declare them volatile.
    pub bookkeeping: &'static [&'static str],
    /// Whether more creates and updates than usual may run at once, if the service can take them.
    pub has_independent_writes: bool,
}

impl TypeFacts {
    /// What a schema declares about a type.
    pub fn declared(schema: &ProviderSchema, type_name: &str) -> Self {
        let Some(features) = schema.features(type_name) else {
            return Self::default();
        };
        let storage = if features.self_contained {
            Storage::State
        } else if features.local_file {
            Storage::LocalFile
        } else {
            Storage::Service
        };
        Self {
            storage,
            relations: features.relations.clone(),
            ..Self::default()
        }
    }
}

/// A source of providers. A provider that is never started costs nothing.
///
/// As with [`Provider`], the `impl` block of a wrapper has `#[deny(clippy::missing_trait_methods)]`.
#[async_trait]
pub trait Providers: Send + Sync {
    /// The schema of a package, from the cache.
    ///
    /// # Errors
    /// If the package is not locked or cached.
    fn schema(&self, package: &str) -> Result<Arc<ProviderSchema>, ProviderFailure>;

    /// The settings outside the configuration that select an account or a region, as sorted names
    /// and values, for fingerprints. They never include a credential.
    fn selectors(&self, _binding: &ProviderBinding) -> Vec<(String, String)> {
        Vec::new()
    }

    /// The location that an instance with this configuration points to, determined without starting
    /// it. Unset attributes may be left out of `config`. `None` if the provider's objects do not
    /// live in any service.
    fn location(&self, _binding: &ProviderBinding, _config: &Value) -> Option<Location> {
        None
    }

    /// How an instance with this configuration reaches its service.
    fn connection(&self, _binding: &ProviderBinding, _config: &Value) -> Connection {
        Connection::default()
    }

    /// A hash of the local files that the provider would read as the input of a resource, such as a
    /// chart or an archive. `None` if the configuration names none. It is called for every resource
    /// in every plan, so it has to be cheap in that case.
    fn input_digest(
        &self,
        _binding: &ProviderBinding,
        _type_name: &str,
        _config: &Value,
    ) -> Option<[u8; 32]> {
        None
    }

    /// What holds for all instances and types of a package. It is called for every resource, so it
    /// has to be cheap.
    fn facts(&self, _package: &str) -> ProviderFacts {
        ProviderFacts::default()
    }

    /// Calls [`Provider::query_files`] without configuring the provider.
    fn query_files(
        &self,
        _binding: &ProviderBinding,
        _queries: &[FileQuery],
    ) -> Option<InputFiles> {
        None
    }

    /// Whether the result of a data source is determined by what its fingerprint covers: its
    /// arguments, and the provider's version, configuration and location.
    fn is_pure(&self, binding: &ProviderBinding, _config: &Value, data_source: &str) -> bool {
        self.schema(&binding.package)
            .is_ok_and(|schema| schema.is_pure(data_source))
    }

    /// What holds for all objects of a type. It must not decode the type's schema, because it may
    /// be called for every type of a package.
    fn type_facts(&self, package: &str, type_name: &str) -> TypeFacts {
        self.schema(package)
            .map(|schema| TypeFacts::declared(&schema, type_name))
            .unwrap_or_default()
    }

    /// The parts of a package's location that do not bind the objects of a resource type.
    fn location_overrides(&self, _package: &str, _type_name: &str) -> Vec<LocationOverride> {
        Vec::new()
    }

    /// Paths in a package's configuration that hold credentials. They rotate, so fingerprints leave
    /// them out.
    fn credentials(&self, _package: &str) -> Vec<Path> {
        Vec::new()
    }

    /// Like [`Providers::credentials`], but for one configuration, whose values may reveal more,
    /// such as a URL with a password. These are kept out of the state.
    fn credentials_in(&self, package: &str, _config: &Value) -> Vec<Path> {
        self.credentials(package)
    }

    /// The credentials that grants add to the requests of an instance, as an approval names them.
    fn granted_credentials(&self, _binding: &ProviderBinding) -> Vec<String> {
        Vec::new()
    }

    /// The content hash of a package from the lock file, for fingerprints.
    fn hash(&self, package: &str) -> Result<String, ProviderFailure>;

    /// Sets the project id for providers that are started from now on.
    fn set_project(&self, _id: String) {}

    /// A new, unconfigured provider.
    async fn start(&self, binding: &ProviderBinding) -> Result<Arc<dyn Provider>, ProviderFailure>;

    /// Like [`Providers::start`], with the approvals of particular instances.
    async fn start_instance(
        &self,
        binding: &ProviderBinding,
        _instance: InstanceSettings<'_>,
    ) -> Result<Arc<dyn Provider>, ProviderFailure> {
        self.start(binding).await
    }
}
