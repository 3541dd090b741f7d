//! One configuration of a provider, and the process that is configured with it.

use std::collections::{BTreeSet, HashMap};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use pravo_model::capability::{Access, Allow, Needs};
use pravo_model::opaque_arc::OpaqueArc;
use pravo_model::provider::{FailureKind, ProviderDiagnostic, Reply};
use pravo_model::schema::ProviderSchema;
use pravo_model::setting_origins::SettingOrigins;
use pravo_model::{Path, Type, Value};
use pravo_net::activity::{Recorder, Source};
use pravo_net::gateway::Gateway;
use tokio::sync::{OnceCell, watch};

use crate::confine::path_resolver::resolve_links;
use crate::confine::{ProcessPolicy, is_revoked, login_advice};
use crate::error::{Error, Result};
use crate::gateway::type_needs::TypeUse;
use crate::gateway::{self, DisclosureTracker, placeholder};
use crate::inputs::{self, ConfigOwner, Inputs, NamedFiles, NamedOutputs, ReservedOutputs};
use crate::plugin::{Plugin, start_in_background, while_starting};
use crate::program::ProviderProgram;
use crate::schema::{PROVIDER_META, has_attributes};
use crate::shared_reads::SharedReads;
use crate::{lock, profile, proto, reply, rpc, wire};

/// A process is stopped after a whole period of this length without a call.
const IDLE: Duration = Duration::from_secs(30);

/// How often a process that was replaced is checked for calls that still run.
const RETIREMENT: Duration = Duration::from_millis(100);

/// The release of Terraform whose protocol pravo speaks. Providers refuse versions that are too
/// old.
const TERRAFORM_VERSION: &str = "1.14.0";

/// The sessions of one executable.
pub(crate) struct Sessions {
    pub(crate) program: OpaqueArc<ProviderProgram>,
    pub(crate) activity: OnceLock<Source>,
    /// The sessions by grants and configuration. The configuration of the unconfigured session is
    /// null.
    open: Mutex<HashMap<(Allow, Value), Arc<Session>>>,
}

impl Sessions {
    pub(crate) fn new(program: ProviderProgram) -> Self {
        Self {
            program: OpaqueArc::new(program),
            activity: OnceLock::new(),
            open: Mutex::default(),
        }
    }

    /// Returns the session for these grants and this configuration, and creates it if there is
    /// none. No process is started.
    pub(crate) fn get(
        &self,
        schema: &Arc<ProviderSchema>,
        allow: &Allow,
        config: &Value,
    ) -> Arc<Session> {
        let new = || {
            Arc::new(Session::new(
                self.program.clone(),
                Arc::clone(schema),
                allow.clone(),
                config.clone(),
                self.activity.get().map(|source| source.recorder(allow)),
            ))
        };
        Arc::clone(
            lock(&self.open)
                .entry((allow.clone(), config.clone()))
                .or_insert_with(new),
        )
    }
}

/// One configuration of a provider. The session starts its process when a call needs it, and
/// replaces or stops the process later.
pub(crate) struct Session {
    program: OpaqueArc<ProviderProgram>,
    pub(crate) schema: Arc<ProviderSchema>,
    pub(crate) inputs: Inputs,
    allow: Allow,
    /// Null if the process stays unconfigured.
    pub(crate) config: Value,
    pub(crate) sensitive_settings: OnceLock<Vec<Path>>,
    pub(crate) setting_origins: OnceLock<SettingOrigins>,
    slot: tokio::sync::Mutex<ProcessSlot>,
    /// The gateway of the latest process, for callers that cannot wait for `slot`.
    pub(crate) gateway: Mutex<Weak<Gateway>>,
    /// The files in the approved directory that its calls have named so far.
    named_inputs: Mutex<BTreeSet<PathBuf>>,
    /// What `init` would propose for its calls so far, and the lock file does not approve.
    unapproved: Mutex<Needs>,
    /// The outputs and variable files that its calls need single grants for.
    named_files: NamedFiles,
    /// The open ephemerals by type and private bytes, each with the process that opened it.
    pub(crate) ephemerals: Mutex<Vec<(proto::EphemeralRequest, ProcessHandle)>>,
    /// The resource types whose answers come from the old SDK.
    pub(crate) legacy_types: Mutex<Arc<BTreeSet<String>>>,
    /// The object types of resources, derived once.
    pub(crate) types: Mutex<HashMap<String, Arc<Type>>>,
    /// Receives what its processes send through the gateway.
    pub(crate) recorder: Option<Arc<Recorder>>,
    disclosure: DisclosureTracker,
    /// Never sends anything. Its receivers wake up when the session is dropped.
    alive: watch::Sender<()>,
}

/// The current process of a session.
#[derive(Default)]
struct ProcessSlot {
    running: Option<ProcessHandle>,
    /// Processes that were replaced while calls may still have been running in them.
    retired: Vec<Weak<RunningProcess>>,
    /// Whether the process has been used since the last check for idleness.
    was_used: bool,
}

/// Keeps a process from being stopped as idle.
pub(crate) type ProcessHandle = Arc<RunningProcess>;

/// A provider's process, with everything that lasts only as long as the process does.
pub(crate) struct RunningProcess {
    pub(crate) plugin: OpaqueArc<Plugin>,
    /// The results of shared reads. The next process may log in as somebody else, so it starts
    /// without them.
    pub(crate) reads: SharedReads,
    pub(crate) policy: ProcessPolicy,
    /// The inputs that had been named when it started.
    named_inputs: BTreeSet<PathBuf>,
    named_files: BTreeSet<(PathBuf, Access)>,
    /// How many of the announced texts its gateway knows.
    announced: Mutex<usize>,
    configured: OnceCell<Result<Vec<proto::Diagnostic>>>,
    validated: OnceCell<Vec<proto::Diagnostic>>,
}

impl RunningProcess {
    /// Whether a new process would get one of these inputs, which this one cannot read.
    fn lacks_any(&self, named: &BTreeSet<PathBuf>) -> bool {
        named.len() > self.named_inputs.len()
            && named
                .difference(&self.named_inputs)
                .any(|path| !self.policy.permits(path, Access::Read))
    }

    /// Adds the hosts that the gateway could not resolve to the first error of a reply. On its
    /// first attempt, a provider behind the gateway only sees a connection that breaks.
    fn name_unknown_hosts<T>(&self, reply: &mut Reply<T>) {
        let error = reply
            .diagnostics
            .iter_mut()
            .find(|diagnostic| diagnostic.error);
        let (Some(setup), Some(error)) = (&self.policy.gateway, error) else {
            return;
        };
        for host in setup.gateway.unknown_hosts() {
            if !error.summary.contains(&host) && !error.detail.contains(&host) {
                let detail = format!(
                    "{}\nThe provider tried to reach {host}, but there is no such host.",
                    error.detail
                );
                error.detail = detail.trim_start().to_owned();
            }
        }
    }

    /// Adds what pravo knows about their causes to the errors of a reply: unknown hosts, protected
    /// files, or a login that the confinement may have broken.
    fn explain_errors<T>(&self, reply: &mut Reply<T>) {
        for error in reply.diagnostics.iter_mut().filter(|found| found.error) {
            inputs::explain_denial(error, &self.policy);
            if let Some(setup) = &self.policy.gateway {
                setup.explain_withheld_login(error);
            }
        }
        self.name_unknown_hosts(reply);

        let gateway = self.policy.gateway.as_ref();
        let logs_in_by_itself = gateway.is_none_or(|setup| setup.keeps_credentials);
        if reply.has_errors() && logs_in_by_itself && !self.plugin.is_reattached() {
            login_advice::explain(reply, &self.policy, &self.plugin.denials());
        }
    }
}

impl Session {
    pub(crate) fn new(
        program: OpaqueArc<ProviderProgram>,
        schema: Arc<ProviderSchema>,
        allow: Allow,
        config: Value,
        recorder: Option<Arc<Recorder>>,
    ) -> Self {
        let slot = tokio::sync::Mutex::default();
        let alive = watch::Sender::new(());
        let inputs = Inputs::new(
            &program.name,
            &program.root,
            Arc::clone(&schema),
            &program.environment,
        )
        .within(program.scope());
        Self {
            program,
            schema,
            inputs,
            allow,
            config,
            sensitive_settings: OnceLock::new(),
            setting_origins: OnceLock::new(),
            slot,
            gateway: Mutex::default(),
            named_inputs: Mutex::default(),
            unapproved: Mutex::default(),
            named_files: NamedFiles::default(),
            ephemerals: Mutex::default(),
            legacy_types: Mutex::default(),
            types: Mutex::default(),
            recorder,
            disclosure: DisclosureTracker::default(),
            alive,
        }
    }

    /// Starts the process in the background. If that fails, the first call tries again.
    pub(crate) fn warm_up(self: Arc<Self>) {
        start_in_background(async move { drop(self.ensure_started().await) });
    }

    /// Checks the files that the provider's configuration names, and then lets the provider
    /// validate it.
    pub(crate) async fn validate_config(self: &Arc<Self>) -> Result<Reply<()>> {
        let running = self.ensure_started().await?;
        let validate = async { Ok(reply::done(self.validate_once(&running).await?.clone())) };
        reply::unless_refused(
            self.check(&running, ConfigOwner::Provider, &self.config),
            validate,
        )
        .await
    }

    /// Configures the process, unless it cannot use the files that the configuration names. Errors
    /// get advice on the confinement.
    pub(crate) async fn configure(self: &Arc<Self>) -> Result<Reply<()>> {
        let running = self.ensure_started().await?;
        let mut refusals = self.check(&running, ConfigOwner::Provider, &self.config);
        // Validation has already reported the warnings.
        refusals.retain(|diagnostic| diagnostic.error);
        reply::unless_refused(refusals, async {
            let mut reply = reply::done(self.configure_once(&running).await?);
            running.explain_errors(&mut reply);
            if !running.plugin.is_reattached() {
                login_advice::suggest_variables(&mut reply, &running.policy, &self.program.name);
            }
            self.note_revocations(&mut reply.diagnostics);
            Ok(reply)
        })
        .await
    }

    /// Diagnostics for the files and variables that a configuration needs and the confinement would
    /// withhold.
    ///
    /// For the provider's own settings, `config` is ignored in favour of the configuration that the
    /// process gets, which is redacted behind the gateway. Nothing is checked for a process that
    /// pravo has not started, or that is only used for validation.
    pub(crate) fn check(
        &self,
        running: &RunningProcess,
        owner: ConfigOwner<'_>,
        config: &Value,
    ) -> Vec<ProviderDiagnostic> {
        if running.plugin.is_reattached() || self.program.validates_only {
            return Vec::new();
        }
        let config = if matches!(owner, ConfigOwner::Provider) {
            self.config_of(running)
        } else {
            config
        };
        let mut diagnostics = inputs::check(&self.inputs, owner, config, &running.policy);
        if matches!(owner, ConfigOwner::Provider) {
            diagnostics.extend(inputs::check_variables(&running.policy));
        }
        self.note_revocations(&mut diagnostics);
        diagnostics
    }

    /// Adds a caution to any advice that would fill a list which `$allow` has left empty.
    fn note_revocations(&self, diagnostics: &mut [ProviderDiagnostic]) {
        for diagnostic in diagnostics {
            crate::confine::note_revocations(&mut diagnostic.detail, &self.allow);
        }
    }

    /// Creates the approved outputs that a call is about to write. This comes before its lease,
    /// because only a process that starts afterwards can use them.
    pub(crate) fn reserve_outputs(
        &self,
        owner: ConfigOwner<'_>,
        config: &Value,
    ) -> Result<ReservedOutputs> {
        if self.program.outputs.is_empty() || is_revoked(self.allow.fs.as_ref()) {
            return Ok(ReservedOutputs::default());
        }
        ReservedOutputs::new(&self.inputs, owner, config, &self.program)
    }

    /// Lets the next process write the outputs that these configurations or records name, for as
    /// long as the result is kept. This comes before the lease of the call that writes them.
    pub(crate) async fn open_outputs(
        self: &Arc<Self>,
        owner: ConfigOwner<'_>,
        values: &[&Value],
    ) -> Result<NamedOutputs> {
        let mut outputs = NamedOutputs::new(&self.named_files);
        for value in values {
            if !self.inputs.names_output(owner, value) {
                continue;
            }
            // Only the policy is needed, so a process that lacks earlier outputs will do.
            let running = self.latest_process().await?;
            if !running.plugin.is_reattached() {
                outputs.add(&self.inputs, owner, value, &running.policy, &self.program)?;
            }
        }
        Ok(outputs)
    }

    /// Removes the outputs of a resource that `local` is about to delete.
    pub(crate) fn remove_outputs(
        &self,
        running: &RunningProcess,
        owner: ConfigOwner<'_>,
        record: &Value,
    ) -> Result<()> {
        if !profile::writes_named_outputs(&self.program.name) || running.plugin.is_reattached() {
            return Ok(());
        }
        inputs::remove_outputs(&self.inputs, owner, record, &running.policy)
    }

    /// The current process, even if it is outdated, or else a new one.
    async fn latest_process(self: &Arc<Self>) -> Result<ProcessHandle> {
        let running = self.slot.lock().await.running.clone();
        match running {
            Some(running) => Ok(running),
            None => self.lease().await,
        }
    }

    /// Notes the configuration or the record that a call is about to give to a process behind the
    /// gateway.
    pub(crate) fn note_sent(&self, running: &RunningProcess, value: &Value) {
        if let Some(setup) = &running.policy.gateway {
            self.disclosure
                .catch_up(&mut lock(&running.announced), setup.gateway.gate());
            self.disclosure.note_sent(value, setup.gateway.gate());
        }
    }

    /// Notes a configuration that a later call will give to one of its processes.
    pub(crate) fn announce(&self, config: &Value) {
        if self.is_behind_gateway() {
            self.disclosure.announce(config);
        }
    }

    /// Notes a value that a provider behind the gateway has returned.
    pub(crate) fn note_received(&self, value: &Value) {
        if self.is_behind_gateway() {
            self.disclosure.note_received(value);
        }
    }

    /// Adds advice to the errors of a reply. The first reply after a process has turned out to know
    /// its credential also gets a warning.
    pub(crate) fn with_advice<T>(&self, running: &RunningProcess, mut reply: Reply<T>) -> Reply<T> {
        running.explain_errors(&mut reply);
        self.note_revocations(&mut reply.diagnostics);
        if let Some(setup) = &running.policy.gateway {
            let warning = self
                .disclosure
                .warning(&self.program.name, setup.gateway.gate());
            reply.diagnostics.extend(warning);
        }
        reply
    }

    /// Fails if the result of a provider behind the gateway contains a placeholder or a masked
    /// credential.
    pub(crate) fn check_result(&self, result: &Value) -> Result<()> {
        if self.is_behind_gateway()
            && let Some(error) = placeholder::error_in(result)
        {
            return Err(error);
        }
        Ok(())
    }

    /// Notes and checks the result of a data source or an ephemeral resource. If its type needs the
    /// real key, which a process behind the gateway does not have, pravo completes the result.
    pub(crate) async fn accept_result(
        &self,
        running: &RunningProcess,
        body: TypeUse<'_>,
        result: &mut Value,
    ) -> Result<()> {
        self.note_received(result);
        if let Some(setup) = &running.policy.gateway {
            setup
                .complete_result(&self.program, &self.allow, body, result)
                .await?;
        }
        self.check_result(result)
    }

    /// If the gateway has refused a call for which `init` has a proposal, says so in the error.
    pub(crate) fn explain_refusal(&self, error: Error) -> Error {
        if error.kind == FailureKind::Denied {
            gateway::suggest_init(&self.program, &lock(&self.unapproved), error)
        } else {
            error
        }
    }

    pub(crate) fn is_behind_gateway(&self) -> bool {
        self.program.gateway_for(&self.config).is_some()
    }

    pub(crate) fn provider_name(&self) -> &str {
        &self.program.name
    }

    /// Returns a configured process. A new one is started if the last one has crashed, was stopped,
    /// was refused by the gateway, or is older than one of its granted files.
    ///
    /// The returned handle is the lease: while it is held, the process is not stopped as idle, and
    /// is not shut down if a newer process replaces it. The session without a configuration returns
    /// an unconfigured process.
    pub(crate) async fn lease(self: &Arc<Self>) -> Result<ProcessHandle> {
        let prepare = async {
            let running = self.ensure_started().await?;
            if !self.config.is_null() {
                reply::require_success(
                    &self.configure_once(&running).await?,
                    "refused its configuration after a restart",
                )?;
            }
            Ok(running)
        };
        // However this fails, the caller's request has not been sent.
        prepare.await.map_err(|error| Error {
            kind: FailureKind::Unavailable,
            ..error
        })
    }

    /// Like [`Self::lease`], for a process that has the approved files, hosts and reads that these
    /// values need.
    pub(crate) async fn lease_for(
        self: &Arc<Self>,
        owner: ConfigOwner<'_>,
        values: &[&Value],
    ) -> Result<ProcessHandle> {
        let running = self.lease_with_inputs(owner, values).await?;
        if let (ConfigOwner::Body(kind, type_name), Some(setup)) = (owner, &running.policy.gateway)
        {
            for config in values {
                let body = TypeUse {
                    kind,
                    type_name,
                    config,
                };
                let missing = setup.grant_for_body(&self.program, &self.allow, body);
                let mut unapproved = lock(&self.unapproved);
                *unapproved = unapproved.union(&missing);
            }
        }
        Ok(running)
    }

    /// Like [`Self::lease`], for a process that can read the inputs which these values name in the
    /// approved directory, and the variable files which they name in a granted directory.
    ///
    /// A running process cannot gain access to files. So missing inputs are added to
    /// `named_inputs`, and the second lease replaces the process with one that has them. Inputs
    /// that the approved directory does not cover are left for `check` to report.
    async fn lease_with_inputs(
        self: &Arc<Self>,
        owner: ConfigOwner<'_>,
        values: &[&Value],
    ) -> Result<ProcessHandle> {
        let running = self.lease().await?;
        if !running.policy.confines_files() || running.plugin.is_reattached() {
            return Ok(running);
        }

        let mut lacks_files = false;
        for value in values {
            lacks_files |= self
                .named_files
                .add_inputs(&self.inputs, owner, value, &running.policy);
            if let Some(directory) = &self.program.input_directory
                && !is_revoked(self.allow.fs.as_ref())
            {
                let wanted =
                    inputs::unopened_inputs(&self.inputs, owner, value, &running.policy, directory);
                lacks_files |= !wanted.is_empty();
                lock(&self.named_inputs).extend(wanted);
            }
        }
        if !lacks_files {
            return Ok(running);
        }
        drop(running);
        self.lease().await
    }

    /// Asks the current process, and the replaced ones that still have calls, to cancel their
    /// calls.
    pub(crate) async fn stop(&self) {
        // Only a starting process holds the slot for long, and in that case no call is running.
        let Ok(slot) = tokio::time::timeout(Duration::from_secs(1), self.slot.lock()).await else {
            return;
        };
        let all: Vec<ProcessHandle> = slot
            .retired
            .iter()
            .filter_map(Weak::upgrade)
            .chain(slot.running.clone())
            .collect();
        drop(slot);
        futures::future::join_all(all.iter().map(|running| running.plugin.stop())).await;
    }

    /// Forgets the open ephemeral resources, and ends the current process.
    pub(crate) async fn shutdown(&self) {
        lock(&self.ephemerals).clear();
        let running = self.slot.lock().await.running.take();
        if let Some(running) = running {
            running.plugin.shutdown().await;
        }
    }

    /// The `provider_meta` of a request, which is required if the provider has a schema for it.
    pub(crate) fn meta(&self) -> Result<Option<proto::DynamicValue>> {
        self.meta_type().map_or(Ok(None), |kind| {
            wire::encode(self.config.attribute(PROVIDER_META), kind)
        })
    }

    fn meta_type(&self) -> Option<&Type> {
        self.schema.terraform.as_ref()?.provider_meta.as_ref()
    }

    /// The configuration as a process gets it.
    fn config_of<'a>(&'a self, running: &'a RunningProcess) -> &'a Value {
        running
            .policy
            .gateway
            .as_ref()
            .map_or(&self.config, |setup| &setup.redacted.config)
    }

    /// Encodes the provider's configuration as this process gets it, with its placeholders, and
    /// without the block `provider_meta`.
    fn encoded_config(&self, running: &RunningProcess) -> Result<Option<proto::DynamicValue>> {
        let mut block = self.schema.provider.clone();
        let mut config = self.config_of(running).clone();
        if let Value::Map(entries) = &mut config
            && self.meta_type().is_some_and(has_attributes)
        {
            block.blocks.remove(PROVIDER_META);
            entries.remove(PROVIDER_META);
        }
        wire::encode_body(&config, &block)
    }

    /// Has a process validate the provider's configuration, unless it has already, and returns the
    /// diagnostics.
    async fn validate_once<'a>(
        &self,
        running: &'a RunningProcess,
    ) -> Result<&'a Vec<proto::Diagnostic>> {
        let validate = || async {
            let request = proto::ValidateProviderRequest {
                config: self.encoded_config(running)?,
            };
            Ok(running
                .plugin
                .call(rpc::VALIDATE_PROVIDER, request)
                .await?
                .diagnostics)
        };
        running.validated.get_or_try_init(validate).await
    }

    /// Configures a process, unless that has been tried already, and returns the result of the one
    /// attempt.
    async fn configure_once(&self, running: &RunningProcess) -> Result<Vec<proto::Diagnostic>> {
        let configure = || async {
            if let Some(setup) = &running.policy.gateway {
                setup.check_configurable()?;
            }
            // Providers may rely on this order, also after a restart.
            self.validate_once(running).await?;
            self.note_sent(running, self.config_of(running));
            let config = self.encoded_config(running)?;
            let request = proto::ConfigureRequest {
                terraform_version: TERRAFORM_VERSION.to_owned(),
                config,
                client_capabilities: rpc::CAPABILITIES,
            };
            Ok(running
                .plugin
                .call(rpc::CONFIGURE, request)
                .await?
                .diagnostics)
        };
        running.configured.get_or_init(configure).await.clone()
    }

    /// Returns the current process, which may not be configured yet. A new process is started if
    /// there is none, or if the current one has ended, was refused by the gateway, or lacks a
    /// granted file.
    ///
    /// The slot stays locked during the start, so that concurrent calls share one new process. A
    /// reattached process is never replaced, since pravo has not started it.
    async fn ensure_started(self: &Arc<Self>) -> Result<ProcessHandle> {
        let mut slot = self.slot.lock().await;
        slot.was_used = true;

        if let Some(running) = slot
            .running
            .as_ref()
            .filter(|running| !running.plugin.has_ended())
        {
            let was_refused = running.plugin.is_refused();
            let is_outdated = running.policy.is_outdated()
                || running.lacks_any(&lock(&self.named_inputs))
                || !self.named_files.current().is_subset(&running.named_files);
            if running.plugin.is_reattached() || !(was_refused || is_outdated) {
                return Ok(Arc::clone(running));
            }
            tracing::debug!(
                provider = self.program.name,
                was_refused,
                "replacing a provider's process"
            );

            // Calls may still be running in the old process, so it is stopped only after them.
            let outdated = Arc::downgrade(running);
            tokio::spawn(stop_when_released(outdated.clone(), running.plugin.clone()));
            slot.retired.push(outdated);
            slot.running = None;
        }

        let named_inputs = lock(&self.named_inputs).clone();
        let mut program = self
            .program
            .with_sensitive(self.sensitive_settings.get().map_or(&[], Vec::as_slice));
        program.setting_origins = self.setting_origins.get().cloned();
        if let Some(directory) = &mut program.input_directory {
            directory.named.clone_from(&named_inputs);
        }
        program.named_files = self.named_files.current();
        // The provider's own settings may name a variable file too.
        for path in self.inputs.named_paths(ConfigOwner::Provider, &self.config) {
            if resolve_links(&path).file_name() == path.file_name() && path.is_file() {
                program
                    .named_files
                    .insert((resolve_links(&path), Access::Read));
            }
        }
        let policy =
            ProcessPolicy::new(&program, &self.allow, &self.schema.provider, &self.config)?;
        if let (Some(setup), Some(recorder)) = (&policy.gateway, &self.recorder) {
            setup.gateway.record_to(Arc::clone(recorder));
        }

        if let Some(setup) = &policy.gateway {
            *lock(&self.gateway) = Arc::downgrade(&setup.gateway);
        }

        let plugin = Plugin::start(&self.program, &policy).await?;

        // Unless a provider says otherwise, it expects to be asked for its schema first.
        if !self
            .schema
            .terraform
            .as_ref()
            .is_some_and(|features| features.schema_optional)
        {
            while_starting(&self.program, plugin.call(rpc::SCHEMA_UNREAD, ()))
                .await
                .map_err(|reason| self.program.cannot_start(&reason))??;
        }

        let running = slot.running.insert(Arc::new(RunningProcess {
            plugin: plugin.into(),
            policy,
            named_inputs,
            named_files: program.named_files,
            announced: Mutex::default(),
            configured: OnceCell::new(),
            validated: OnceCell::new(),
            reads: SharedReads::default(),
        }));
        tokio::spawn(stop_when_idle(
            Arc::downgrade(self),
            self.alive.subscribe(),
            Arc::downgrade(running),
            running.plugin.clone(),
        ));
        Ok(Arc::clone(running))
    }
}

/// Shuts a plugin down once nothing holds a handle to its process any more.
async fn stop_when_released(watched: Weak<RunningProcess>, plugin: OpaqueArc<Plugin>) {
    while watched.strong_count() > 0 {
        tokio::time::sleep(RETIREMENT).await;
    }
    plugin.shutdown().await;
}

/// Stops a process once it is idle or its session is dropped. This task holds the plugin, so that
/// it ends gracefully in either case.
///
/// `alive` only fires when the session is dropped, so each timeout marks the end of one `IDLE`
/// period. A process is stopped after a whole period without use. One that is leased at a check
/// counts as used for the next period too.
async fn stop_when_idle(
    session: Weak<Session>,
    mut alive: watch::Receiver<()>,
    watched: Weak<RunningProcess>,
    plugin: OpaqueArc<Plugin>,
) {
    loop {
        if tokio::time::timeout(IDLE, alive.changed()).await.is_ok() {
            return stop_when_released(watched, plugin).await;
        }
        let Some(session) = session.upgrade() else {
            break;
        };
        let mut slot = session.slot.lock().await;

        // Another process has taken this one's place, or the session has been shut down.
        if slot.running.as_ref().map(Arc::as_ptr) != Some(watched.as_ptr()) {
            return;
        }

        // The slot itself holds one handle, so any further handle is a lease.
        let is_leased = watched.strong_count() > 1;
        let was_used = std::mem::replace(&mut slot.was_used, is_leased);
        if !is_leased && !was_used {
            tracing::debug!(provider = session.program.name, "stopping an idle provider");
            slot.running = None;
            break;
        }
    }
    plugin.shutdown().await;
}
