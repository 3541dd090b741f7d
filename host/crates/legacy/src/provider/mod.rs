//! Implements the `Provider` trait for a binary.

mod actions;
mod adoption;
mod ephemerals;
mod listed;
mod private;
mod queries;
mod resource;

use std::sync::{Arc, Mutex, OnceLock};

use async_trait::async_trait;
use futures::future::try_join_all;
use pravo_model::capability::Allow;
use pravo_model::provider::ObservedApply;
use pravo_model::provider::*;
use pravo_model::schema::{Kind, ProviderSchema, ResourceSchema};
use pravo_model::setting_origins::SettingOrigins;
use pravo_model::{Address, Path, Value};

use self::resource::ResourceCalls;
use crate::error::{Error, Result};
use crate::inputs::ConfigOwner;
use crate::session::{Session, Sessions};
use crate::{lock, proto, rpc, wire};

pub(crate) struct BinaryProvider {
    sessions: Arc<Sessions>,
    schema: Arc<ProviderSchema>,
    allow: Allow,
    /// The unconfigured session, until `configure` succeeds.
    session: Mutex<Arc<Session>>,
    instances: OnceLock<InstanceAddresses>,
    /// What its calls are about, if that is known.
    address: Option<Address>,
}

impl BinaryProvider {
    pub(crate) fn new(sessions: Arc<Sessions>, schema: Arc<ProviderSchema>, allow: Allow) -> Self {
        let session = Mutex::new(sessions.get(&schema, &allow, &Value::Null));
        Self {
            sessions,
            schema,
            allow,
            session,
            instances: OnceLock::new(),
            address: None,
        }
    }

    fn session(&self) -> Arc<Session> {
        Arc::clone(&lock(&self.session))
    }

    /// Runs a call, attributes its requests to this provider's address, and adds the provider's
    /// name to a failure.
    async fn run_call<T>(
        &self,
        call: impl Future<Output = Result<T>>,
    ) -> Result<T, ProviderFailure> {
        let session = self.session();
        let _running = session
            .recorder
            .as_ref()
            .map(|recorder| recorder.enter(self.address.clone()));
        call.await.map_err(|error| {
            session
                .explain_refusal(error)
                .of(&self.sessions.program.name)
        })
    }

    async fn resource<'a>(
        &'a self,
        type_name: &'a str,
    ) -> Result<ResourceCalls<'a>, ProviderFailure> {
        self.resource_for(type_name, Vec::new()).await
    }

    /// A resource type whose process can read the inputs that these values name.
    async fn resource_for<'a>(
        &'a self,
        type_name: &'a str,
        values: Vec<&Value>,
    ) -> Result<ResourceCalls<'a>, ProviderFailure> {
        self.run_call(ResourceCalls::new(
            self.session(),
            &self.schema,
            type_name,
            values,
        ))
        .await
    }
}

/// Returns `schema`, or else an error that says that the provider has no such `what`.
fn require_schema<'a, T>(schema: Option<&'a T>, what: &str, name: &str) -> Result<&'a T> {
    schema.ok_or_else(|| Error::unavailable(format!("has no {what} {name}")))
}

fn body_request(
    type_name: &str,
    schema: &ResourceSchema,
    config: &Value,
) -> Result<proto::BodyRequest> {
    Ok(proto::BodyRequest {
        type_name: type_name.to_owned(),
        config: wire::encode_body(config, &schema.block)?,
        client_capabilities: rpc::CAPABILITIES,
    })
}

#[async_trait]
impl Provider for BinaryProvider {
    async fn schema(&self) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        Ok(Arc::clone(&self.schema))
    }

    async fn validate(&self, subject: Subject<'_>, config: &Value) -> Called<()> {
        match subject {
            Subject::Provider => {
                self.run_call(
                    self.sessions
                        .get(&self.schema, &self.allow, config)
                        .validate_config(),
                )
                .await
            }
            Subject::Body(kind, type_name) => {
                self.run_call(queries::validate(&self.session(), kind, type_name, config))
                    .await
            }
        }
    }

    /// Switches to the session for `config`, which all providers with the same grants and
    /// configuration share. If the provider reports errors, that session's process is stopped and
    /// this provider keeps its previous session.
    async fn configure(&self, config: &Value) -> Called<()> {
        listed::check_enforceable(&self.sessions.program, &self.allow, config)?;
        let session = self.sessions.get(&self.schema, &self.allow, config);
        if let (Some(recorder), Some(instances)) = (&session.recorder, self.instances.get()) {
            recorder.add_instances(Arc::clone(instances));
        }
        let reply = self.run_call(session.configure()).await?;
        if reply.has_errors() {
            session.shutdown().await;
        } else {
            *lock(&self.session) = session;
        }
        Ok(reply)
    }

    async fn upgrade(&self, stored: &StoredObject) -> Called<Value> {
        self.run_call(self.resource(&stored.type_name).await?.upgrade(stored))
            .await
    }

    async fn read(
        &self,
        type_name: &str,
        objects: &[CurrentObject],
    ) -> Result<Vec<Reply<CurrentObject>>, ProviderFailure> {
        let values: Vec<_> = objects.iter().map(|object| &object.value).collect();
        // `archive` refreshes a resource by writing its file again.
        let owner = ConfigOwner::Body(Kind::Resource, type_name);
        let rewritten = if owner.is_archive() { &values[..] } else { &[] };
        let _outputs = self
            .run_call(self.session().open_outputs(owner, rewritten))
            .await?;
        let resource = self.resource_for(type_name, values).await?;
        if let Some(recorder) = &self.session().recorder {
            recorder.note_read(type_name, objects);
        }
        self.run_call(try_join_all(
            objects.iter().map(|object| resource.read(object)),
        ))
        .await
    }

    async fn plan(
        &self,
        type_name: &str,
        requests: &[PlanRequest],
    ) -> Result<Vec<Reply<PlannedObject>>, ProviderFailure> {
        let values = requests.iter().map(|request| &request.config).collect();
        let resource = self.resource_for(type_name, values).await?;
        self.run_call(try_join_all(
            requests.iter().map(|request| resource.plan(request)),
        ))
        .await
    }

    async fn apply(
        &self,
        type_name: &str,
        request: &ApplyRequest,
        progress: Progress,
    ) -> Called<CurrentObject> {
        let observed = self.apply_observed(type_name, request, progress).await?;
        Ok(observed.into_reply())
    }

    /// Applies one change, and reports it to the recorder of the gateway's activity if there is
    /// one. The outputs must be created before the process is chosen, because only a process that
    /// starts afterwards can write them. `_outputs` and `_running` are guards that have to live
    /// until the call has ended.
    async fn apply_observed(
        &self,
        type_name: &str,
        request: &ApplyRequest,
        _: Progress,
    ) -> Result<ObservedApply, ProviderFailure> {
        let owner = ConfigOwner::Body(Kind::Resource, type_name);
        let reserve = async { self.session().reserve_outputs(owner, &request.config) };
        let _outputs = self.run_call(reserve).await?;
        let mut named_outputs = self
            .run_call(self.session().open_outputs(owner, &[&request.planned]))
            .await?;
        let values = vec![&request.config, &request.prior];
        let resource = self.resource_for(type_name, values).await?;
        let _running = resource.lease.plugin.begin_call();
        let recorder = self.session().recorder.clone();
        let change = recorder.and_then(|recorder| recorder.begin_change(type_name, request));
        let observed = self.run_call(resource.apply(request)).await?;
        if !observed.reply.has_errors() {
            named_outputs.keep_empty_files();
        }
        let Some(change) = change else {
            return Ok(observed);
        };
        change.finish(&observed);
        if request.prior.is_null() {
            listed::judge_create(observed, &change, resource.lease.plugin.senders())
        } else {
            Ok(observed)
        }
    }

    async fn import(&self, type_name: &str, id: &str) -> Called<CurrentObject> {
        self.run_call(self.resource(type_name).await?.import(id, None))
            .await
    }

    async fn import_identity(&self, type_name: &str, identity: &Value) -> Called<CurrentObject> {
        self.run_call(self.resource(type_name).await?.import_identity(identity))
            .await
    }

    async fn move_state(&self, type_name: &str, source: &MoveRequest) -> Called<CurrentObject> {
        self.run_call(self.resource(type_name).await?.move_state(source))
            .await
    }

    async fn list(&self, type_name: &str, request: &ListRequest) -> Called<Vec<ListedObject>> {
        self.run_call(self.resource(type_name).await?.list(request))
            .await
    }

    async fn generate_config(&self, type_name: &str, object: &Value) -> Called<Option<Value>> {
        self.run_call(self.resource(type_name).await?.generate_config(object))
            .await
    }

    async fn read_data(&self, type_name: &str, config: &Value) -> Called<Value> {
        // Without an address, this is pravo's own question, whose path must not become a wildcard.
        if let Some(recorder) = &self.session().recorder
            && self.address.is_some()
        {
            recorder.note_names(config);
        }
        self.run_call(queries::read_data(&self.session(), type_name, config))
            .await
    }

    async fn call_function(&self, name: &str, arguments: &[Value]) -> Called<Value> {
        self.run_call(queries::call_function(&self.session(), name, arguments))
            .await
    }

    async fn open(&self, type_name: &str, config: &Value) -> Called<OpenedEphemeral> {
        self.run_call(ephemerals::open(&self.session(), type_name, config))
            .await
    }

    async fn renew(&self, type_name: &str, private: &[u8]) -> Called<OpenedEphemeral> {
        self.run_call(ephemerals::renew(&self.session(), type_name, private))
            .await
    }

    async fn close(&self, type_name: &str, private: &[u8]) -> Called<()> {
        self.run_call(ephemerals::close(&self.session(), type_name, private))
            .await
    }

    async fn validate_action(&self, type_name: &str, config: &Value) -> Called<()> {
        self.run_call(actions::validate(&self.session(), type_name, config))
            .await
    }

    async fn plan_action(&self, type_name: &str, config: &Value) -> Called<()> {
        self.run_call(actions::plan(&self.session(), type_name, config))
            .await
    }

    async fn invoke_action(
        &self,
        type_name: &str,
        config: &Value,
        progress: Progress,
    ) -> Called<()> {
        self.run_call(actions::invoke(
            &self.session(),
            type_name,
            config,
            progress,
        ))
        .await
    }

    async fn stop(&self) {
        self.session().stop().await;
    }

    async fn shutdown(&self) {
        self.session().shutdown().await;
    }

    async fn account(&self) -> Called<Option<String>> {
        let recorder = self.session().recorder.clone();
        let _checking = recorder.as_ref().map(|recorder| recorder.check_account());
        crate::location::account(
            self,
            &self.sessions.program,
            &self.allow,
            &self.session().config,
        )
        .await
    }

    fn for_address(&self, address: &Address) -> Option<Arc<dyn Provider>> {
        self.sessions.program.gateway.as_ref()?;
        Some(Arc::new(Self {
            sessions: Arc::clone(&self.sessions),
            schema: Arc::clone(&self.schema),
            allow: self.allow.clone(),
            session: Mutex::new(self.session()),
            instances: self.instances.clone(),
            address: Some(address.clone()),
        }))
    }

    fn set_instances(&self, instances: InstanceAddresses) {
        self.instances.get_or_init(|| instances);
    }

    fn mark_sensitive(&self, config: &Value, paths: &[Path]) {
        let session = self.sessions.get(&self.schema, &self.allow, config);
        session.sensitive_settings.get_or_init(|| paths.to_vec());
    }

    fn set_origins(&self, config: &Value, origins: &SettingOrigins) {
        let session = self.sessions.get(&self.schema, &self.allow, config);
        session.setting_origins.get_or_init(|| origins.clone());
    }

    fn announce_config(&self, config: &Value) {
        self.session().announce(config);
    }

    fn concurrency(&self, kind: CallKind) -> Option<usize> {
        let gateway = lock(&self.session().gateway).upgrade()?;
        gateway.concurrency(kind)
    }

    fn warm_up(&self, config: &Value) {
        self.sessions
            .get(&self.schema, &self.allow, config)
            .warm_up();
    }

    fn call_facts(&self) -> CallFacts {
        CallFacts {
            applies_serially: false,
            may_defer: true,
            old_sdk_types: Arc::clone(&lock(&self.session().legacy_types)),
        }
    }
}
