//! Implements the `Provider` trait for a component.
//!
//! Each method encodes its request, makes one call, and checks that the response has the right
//! number of results and that every value has its type from the schema. Whether a plan matches its
//! configuration, or a result its plan, is checked by the engine for all kinds of provider.
//!
//! New defaults, former names and doubtful identities are handled here, so they are the same for
//! every SDK, and when the component is served to Terraform.

mod apply;
mod checkpoint;
mod encoding;
mod identity;
mod list;
mod plan;
mod read;

use std::sync::Arc;

use async_trait::async_trait;
use pravo_model::capability::{ClusterSelector, Phase};
use pravo_model::json;
use pravo_model::provider::{
    ApplyRequest, CallFacts, Called, CurrentObject, FailureKind, FileQuery, InputFiles,
    InstanceAddresses, ListRequest, ListedObject, MoveRequest, ObservedApply, ObservedPlan,
    OpenedEphemeral, PlanRequest, PlannedObject, Progress, Provider, ProviderFailure, Reply,
    StoredObject, Subject,
};
use pravo_model::schema::ProviderSchema;
use pravo_model::specification::Kind;
use pravo_model::{Address, Path, PathStep, Value};
use pravo_net::activity::Caller;

pub(crate) use self::checkpoint::CheckpointType;
use self::encoding::{configuration_type, reply_without_value, wire_kind};
use crate::bindings::types;
use crate::convert::outcome;
use crate::failure;
use crate::files::{CallFiles, InputRecorder};
use crate::pool::{CallOptions, GuestCall, InstancePool};
use crate::schema::TypedSchema;
use crate::terraform::Terraform;

/// The data source whose `id` identifies the cluster of a component that uses a kubeconfig.
const CLUSTER_DATA_SOURCE: &str = "kubernetes_cluster";
const MAX_CLUSTER_ID: usize = 128;

/// A component with grants and, once it is configured, a configuration.
pub(crate) struct WasmProvider {
    pool: Arc<InstancePool>,
    /// The resource that the calls are made for, if that is known.
    resource: Option<Address>,
}

impl WasmProvider {
    pub(crate) fn new(pool: InstancePool) -> Self {
        Self {
            pool: Arc::new(pool),
            resource: None,
        }
    }

    fn call_options(&self, phase: Phase) -> CallOptions {
        CallOptions {
            caller: Caller {
                phase,
                resource: self.resource.clone(),
            },
            ..CallOptions::default()
        }
    }

    /// Makes a call on the configured provider, in which it can change nothing.
    async fn call_configured<T: Send>(
        &self,
        operation: &str,
        run: GuestCall<T>,
    ) -> Result<T, ProviderFailure> {
        self.pool
            .call_observed(operation, self.call_options(Phase::Plan), run)
            .await
            .0
    }

    /// The component's schema. Only the first successful call asks the component.
    async fn typed_schema(&self) -> Result<Arc<TypedSchema>, ProviderFailure> {
        let operation = "return its schema";
        let ask = async {
            let run: GuestCall<Vec<u8>> = Box::new(|ready| {
                Box::pin(async move {
                    ready
                        .world
                        .pravo_provider0_1_0_provider()
                        .call_schema(ready.store)
                        .await
                })
            });
            let bytes = self.pool.call(operation, run).await?;
            TypedSchema::decode(&bytes)
                .map(Arc::new)
                .map_err(|what| self.invalid(operation, &what))
        };
        self.pool.loaded.schema.get(ask).await
    }

    fn invalid(&self, operation: &str, what: &str) -> ProviderFailure {
        failure::invalid(&self.pool.shared, operation, what)
    }

    /// A failure for a request that does not match the schema. This is not the provider's fault.
    fn bad_request(&self, operation: &str, what: &str) -> ProviderFailure {
        failure::plain(&self.pool.shared, operation, FailureKind::Invalid, what)
    }

    /// What the component declares about itself as a Terraform provider. `None` if it is not one,
    /// or if its schema has not been requested yet.
    fn terraform(&self) -> Option<&Terraform> {
        self.pool.loaded.schema.known()?.terraform.as_ref()
    }
}

/// The top-level attribute that a path leads into.
fn top_level_attribute(path: &Path) -> Option<&str> {
    match path.steps().first()? {
        PathStep::Attribute(name) | PathStep::Key(name) => Some(name),
        _ => None,
    }
}

/// A call of the `provider` interface, with the store as its first argument.
macro_rules! call {
    ($method:ident $(, $argument:expr)*) => {
        Box::new(move |ready| Box::pin(async move {
            let provider = ready.world.pravo_provider0_1_0_provider();
            let answer = provider.$method(&mut *ready.store $(, $argument)*).await?;
            Ok(crate::sockets::explained(answer, ready.store.data()))
        }))
    };
}

/// A call of the `configured` resource.
macro_rules! call_configured {
    ($method:ident $(, $argument:expr)*) => {
        Box::new(move |ready| Box::pin(async move {
            let configured = ready.configured()?;
            let provider = ready.world.pravo_provider0_1_0_provider().configured();
            let answer = provider.$method(&mut *ready.store, configured $(, $argument)*).await?;
            Ok(crate::sockets::explained(answer, ready.store.data()))
        }))
    };
}
use call_configured;

impl WasmProvider {
    /// A call of `read-data`, whose result has a limit of its own.
    fn data_call(&self, name: String, config: Vec<u8>) -> GuestCall<types::Outcome> {
        let read: GuestCall<_> = call_configured!(call_read_data, &name, &config);
        let max_bytes = self.pool.shared.limits.data_result();
        Box::new(move |ready| {
            ready.store.set_hostcall_fuel(max_bytes);
            read(ready)
        })
    }
}

#[async_trait]
impl Provider for WasmProvider {
    async fn schema(&self) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        Ok(self.typed_schema().await?.schema.clone())
    }

    async fn validate(&self, subject: Subject<'_>, config: &Value) -> Called<()> {
        let typed = self.typed_schema().await?;
        let (operation, run): (_, GuestCall<Vec<types::Diagnostic>>) = match subject {
            Subject::Provider => {
                let operation = "check its configuration".to_owned();
                let config = &self.pool.shared.egress.concealed(config);
                let config = self.encode_config(&operation, config, configuration_type(&typed))?;
                (operation, call!(call_validate_provider, &config))
            }
            Subject::Body(kind, type_name) => {
                let operation = format!("check {type_name}");
                let config = self.encode_config(
                    &operation,
                    config,
                    self.object_type(&operation, &typed, kind, type_name)?,
                )?;
                let type_name = type_name.to_owned();
                (
                    operation,
                    call!(call_validate, wire_kind(kind), &type_name, &config),
                )
            }
        };
        Ok(reply_without_value(self.pool.call(&operation, run).await?))
    }

    async fn configure(&self, config: &Value) -> Called<()> {
        let typed = self.typed_schema().await?;
        let shared = &self.pool.shared;
        let operation = "configure itself";
        let denied =
            |reason: String| failure::plain(shared, operation, FailureKind::Denied, &reason);

        if shared.grants.kubeconfig {
            shared
                .egress
                .select_cluster(ClusterSelector::of(config))
                .map_err(|error| denied(error.to_string()))?;
        }
        shared
            .egress
            .select_hosts(config)
            .map_err(|error| denied(error.to_string()))?;

        let config = &shared.egress.concealed(config);
        let config = self.encode_config(operation, config, configuration_type(&typed))?;
        let answer = self.pool.configure(config).await?;
        Ok(reply_without_value(answer.diagnostics))
    }

    async fn upgrade(&self, stored: &StoredObject) -> Called<Value> {
        let operation = format!("upgrade {}", stored.type_name);
        let typed = self.typed_schema().await?;
        let object_type =
            self.object_type(&operation, &typed, Kind::Resource, &stored.type_name)?;

        // Some components normalize strings. The stored object has the spelling to restore.
        let may_be_respelled = typed.terraform.is_some()
            || (self.pool.loaded.is_first_world() && !stored.json.is_ascii());
        let sent = if may_be_respelled {
            json::decode_bytes(stored.json.as_ref(), object_type.kind).unwrap_or_default()
        } else {
            Value::default()
        };

        let stored = types::StoredObject {
            type_name: stored.type_name.clone(),
            schema_version: stored.version,
            json: stored.json.clone(),
        };
        let run: GuestCall<_> = call!(call_upgrade, &stored);
        // The old SDK passes its API client to the functions that upgrade an object.
        let answer = if typed.terraform.is_some() && self.pool.is_configured() {
            self.call_configured(&operation, run).await?
        } else {
            self.pool.call(&operation, run).await?
        };
        outcome(answer, |bytes| {
            self.decode_object(bytes, object_type, &[&sent])
        })
        .map_err(|what| self.invalid(&operation, &what))
    }

    async fn read(
        &self,
        type_name: &str,
        objects: &[CurrentObject],
    ) -> Result<Vec<Reply<CurrentObject>>, ProviderFailure> {
        self.read_objects(type_name, objects).await
    }

    async fn plan(
        &self,
        type_name: &str,
        requests: &[PlanRequest],
    ) -> Result<Vec<Reply<PlannedObject>>, ProviderFailure> {
        self.plan_objects(type_name, requests, None).await
    }

    async fn plan_observed(
        &self,
        type_name: &str,
        requests: &[PlanRequest],
    ) -> Result<Vec<Reply<ObservedPlan>>, ProviderFailure> {
        let inputs = InputRecorder::default();
        let replies = self
            .plan_objects(type_name, requests, Some(&inputs))
            .await?;
        Ok(ObservedPlan::all(replies, inputs.finish().as_ref()))
    }

    fn query_files(&self, queries: &[FileQuery]) -> Option<InputFiles> {
        let files = CallFiles {
            files: Arc::clone(&self.pool.shared.files),
            caller: self.call_options(Phase::Plan).caller,
            recorder: None,
            inputs: None,
        };
        let answers = queries
            .iter()
            .map(|query| (query.clone(), files.hash(query)));
        InputFiles::new(answers.collect())
    }

    async fn move_state(&self, type_name: &str, source: &MoveRequest) -> Called<CurrentObject> {
        let schema = self.schema().await?;
        let stored = &source.stored;
        let former = &stored.type_name;
        let features = schema.features(type_name);
        if !features.is_some_and(|features| features.former_names.contains(former)) {
            return Ok(Reply::error(format!(
                "the provider does not declare {former} as a former name of {type_name}"
            )));
        }

        let version = schema
            .get(Kind::Resource, type_name)
            .map_or(0, |resource| resource.version);
        if stored.version > version {
            return Ok(Reply::error(format!(
                "this {former} has schema version {}, but {type_name} supports only up to \
                 {version}; a renamed type has to keep or raise its version",
                stored.version
            )));
        }

        let renamed = StoredObject {
            type_name: type_name.to_owned(),
            ..stored.clone()
        };
        let Reply { value, diagnostics } = self.upgrade(&renamed).await?;
        let private = source.private.clone();
        Ok(Reply {
            value: value.map(|value| CurrentObject { value, private }),
            diagnostics,
        })
    }

    async fn apply(
        &self,
        type_name: &str,
        request: &ApplyRequest,
        progress: Progress,
    ) -> Called<CurrentObject> {
        match self.apply_observed(type_name, request, progress).await? {
            ObservedApply {
                crash: Some(failure),
                reply,
                ..
            } if reply.value.is_none() => Err(failure),
            observed => Ok(observed.into_reply()),
        }
    }

    async fn apply_observed(
        &self,
        type_name: &str,
        request: &ApplyRequest,
        progress: Progress,
    ) -> Result<ObservedApply, ProviderFailure> {
        let recorder = self.pool.shared.egress.recorder();
        let change = recorder.and_then(|recorder| recorder.begin_change(type_name, request));
        let observed = self.apply_change(type_name, request, progress).await?;
        if let Some(change) = change {
            change.finish(&observed);
        }
        Ok(observed)
    }

    async fn import(&self, type_name: &str, id: &str) -> Called<CurrentObject> {
        let operation = format!("import {type_name}");
        let typed = self.typed_schema().await?;
        let object_type = self.object_type(&operation, &typed, Kind::Resource, type_name)?;
        let name = type_name.to_owned();
        let id = id.to_owned();
        let answer = self
            .call_configured(&operation, call_configured!(call_import, &name, &id))
            .await?;
        self.decode_current(&operation, object_type, &[], answer)
    }

    async fn list(&self, type_name: &str, request: &ListRequest) -> Called<Vec<ListedObject>> {
        self.list_objects(type_name, request).await
    }

    async fn read_data(&self, type_name: &str, config: &Value) -> Called<Value> {
        let operation = format!("read data {type_name}");
        let typed = self.typed_schema().await?;
        let object_type = self.object_type(&operation, &typed, Kind::Data, type_name)?;
        let encoded = self.encode_config(&operation, config, object_type)?;
        if let Some(recorder) = self.pool.shared.egress.recorder() {
            recorder.note_names(config);
        }
        let run = self.data_call(type_name.to_owned(), encoded);
        let call_options = self.call_options(Phase::DataSource);
        let answer = self
            .pool
            .call_observed(&operation, call_options, run)
            .await
            .0?;
        outcome(answer, |bytes| {
            self.decode_result(bytes, object_type.kind, Some(object_type.block), &[config])
                .inspect(|data| object_type.publish_secrets(data))
        })
        .map_err(|what| self.invalid(&operation, &what))
    }

    async fn open(&self, type_name: &str, config: &Value) -> Called<OpenedEphemeral> {
        let operation = format!("open {type_name}");
        let typed = self.typed_schema().await?;
        let object_type = self.object_type(&operation, &typed, Kind::Ephemeral, type_name)?;
        let encoded = self.encode_config(&operation, config, object_type)?;
        let name = type_name.to_owned();
        let answer = self
            .call_configured(&operation, call_configured!(call_open, &name, &encoded))
            .await?;
        self.decode_opened(&operation, object_type, &[config], answer)
    }

    async fn renew(&self, type_name: &str, private: &[u8]) -> Called<OpenedEphemeral> {
        let operation = format!("renew {type_name}");
        let typed = self.typed_schema().await?;
        let object_type = self.object_type(&operation, &typed, Kind::Ephemeral, type_name)?;
        let name = type_name.to_owned();
        let private = private.to_vec();
        let answer = self
            .call_configured(&operation, call_configured!(call_renew, &name, &private))
            .await?;
        self.decode_opened(&operation, object_type, &[], answer)
    }

    async fn close(&self, type_name: &str, private: &[u8]) -> Called<()> {
        let operation = format!("close {type_name}");
        let typed = self.typed_schema().await?;
        self.object_type(&operation, &typed, Kind::Ephemeral, type_name)?;
        let name = type_name.to_owned();
        let private = private.to_vec();
        let answer = self
            .call_configured(&operation, call_configured!(call_close, &name, &private))
            .await?;
        Ok(reply_without_value(answer))
    }

    async fn call_function(&self, name: &str, arguments: &[Value]) -> Called<Value> {
        let operation = format!("call {name}");
        let typed = self.typed_schema().await?;
        let Some(function) = typed.schema.functions.get(name) else {
            return Err(self.bad_request(&operation, "it has no such function"));
        };
        if arguments.len() != function.parameters.len() {
            return Err(self.bad_request(
                &operation,
                &format!(
                    "{} arguments for {} parameters",
                    arguments.len(),
                    function.parameters.len()
                ),
            ));
        }

        let encoded = arguments
            .iter()
            .zip(&function.parameters)
            .map(|(argument, parameter)| self.encode(&operation, argument, &parameter.kind));
        let encoded: Vec<_> = encoded.collect::<Result<_, _>>()?;
        let name = name.to_owned();
        let answer = self
            .pool
            .call(&operation, call!(call_call_function, &name, &encoded))
            .await?;
        outcome(answer, |bytes| {
            self.decode_result(bytes, &function.result, None, &[])
        })
        .map_err(|what| self.invalid(&operation, &what))
    }

    async fn account(&self) -> Called<Option<String>> {
        let shared = &self.pool.shared;
        let typed = self.typed_schema().await?;
        // A recording is not tied to a cluster, and older ones lack the request.
        let is_live = shared.grants.kubeconfig && shared.run.network.cassette().is_none();
        if !is_live || typed.schema.get(Kind::Data, CLUSTER_DATA_SOURCE).is_none() {
            return Ok(Reply::of(None));
        }
        let config = Value::object([("id", Value::Null)]);
        let Reply { value, diagnostics } = self.read_data(CLUSTER_DATA_SOURCE, &config).await?;
        let id = |cluster: Value| {
            let id = cluster.attribute("id").as_str()?;
            (id.len() <= MAX_CLUSTER_ID).then(|| id.to_owned())
        };
        Ok(Reply {
            value: value.map(id),
            diagnostics,
        })
    }

    async fn stop(&self) {
        self.pool.shared.stop();
    }

    fn for_address(&self, address: &Address) -> Option<Arc<dyn Provider>> {
        Some(Arc::new(Self {
            pool: Arc::clone(&self.pool),
            resource: Some(address.clone()),
        }))
    }

    fn set_instances(&self, instances: InstanceAddresses) {
        if let Some(recorder) = self.pool.shared.egress.recorder() {
            recorder.add_instances(instances);
        }
    }

    fn call_facts(&self) -> CallFacts {
        let Some(terraform) = self.terraform() else {
            let schema = self.pool.loaded.schema.known();
            return CallFacts {
                applies_serially: schema.is_some_and(|schema| schema.single_instance),
                ..CallFacts::default()
            };
        };
        CallFacts {
            applies_serially: !terraform.concurrent,
            may_defer: false,
            old_sdk_types: Arc::clone(&terraform.legacy_types),
        }
    }
}
