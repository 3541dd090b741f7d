//! What a server knows between calls, and its methods other than those for resources.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, SystemTime};

use pravo_model::contract::proposed::placeholder;
use pravo_model::contract::shape::write_only_set;
use pravo_model::provider::{Provider, ProviderDiagnostic, ProviderFailure, Subject};
use pravo_model::schema::{Kind, ProviderSchema, ResourceSchema, with_blocks};
use pravo_model::{Name, Path, Type, Value};
use pravo_secrets::schema_paths::sensitive_paths;
use pravo_secrets::{FRAGMENT, Secrets};
use tokio::sync::{Notify, OnceCell, RwLock};

use super::diagnostics::{CallReport, Failed, Outcome};
use super::values::ValueCodec;
use super::{Hosted, schema, support};
use crate::lock;
use crate::proto::deferred::Reason;
use crate::proto::*;

/// Answers the calls of Terraform's plugin protocol with a hosted provider.
pub(super) struct PluginService {
    hosted: Arc<dyn Hosted>,
    schema: OnceCell<Result<Arc<ProviderSchema>, ProviderFailure>>,
    provider: OnceCell<Result<Arc<dyn Provider>, ProviderFailure>>,
    types: Mutex<BTreeMap<(Kind, String), Arc<ServedType>>>,
    settings: OnceLock<SettingsState>,
    /// The sensitive values among the settings.
    secrets: OnceLock<Secrets>,
    calls: Mutex<RunningCalls>,
    /// Held by each change, and exclusively if the provider applies one at a time.
    pub(super) changes: RwLock<()>,
    pub(super) shutdown: Notify,
}

#[derive(PartialEq, Eq)]
enum SettingsState {
    Known,
    /// The provider is not configured, and the client has agreed to plan its objects later.
    Deferred,
    /// The provider is not configured because of this setting, and the client needs a plan now.
    Unknown(Option<Name>),
}

/// The number of running calls, and the diagnostics shown since the server was last idle. The
/// sandbox's refusals are reported only when no call is running, since the call that caused a
/// refusal may yet report it.
#[derive(Default)]
struct RunningCalls {
    running: usize,
    shown: Vec<ProviderDiagnostic>,
}

pub(super) struct ServedType {
    pub(super) schema: ResourceSchema,
    pub(super) kind: Type,
    pub(super) is_self_contained: bool,
}

pub(super) const DEFERRED: Option<Deferred> = Some(Deferred {
    reason: Reason::ProviderConfigUnknown as i32,
});

impl PluginService {
    pub(super) fn new(hosted: Arc<dyn Hosted>) -> Self {
        Self {
            hosted,
            schema: OnceCell::new(),
            provider: OnceCell::new(),
            types: Mutex::default(),
            settings: OnceLock::new(),
            secrets: OnceLock::new(),
            calls: Mutex::default(),
            changes: RwLock::new(()),
            shutdown: Notify::new(),
        }
    }

    /// Asks the provider to stop, and waits for the changes that are still being applied.
    pub(super) async fn finish(&self) {
        self.stop(()).await;
        drop(self.changes.write().await);
    }

    /// Begins a call. [`PluginService::conclude`] must follow.
    pub(super) fn begin(&self) -> CallReport {
        lock(&self.calls).running += 1;
        self.new_report()
    }

    fn new_report(&self) -> CallReport {
        CallReport {
            secrets: self.secrets.get().cloned().unwrap_or_default(),
            ..CallReport::default()
        }
    }

    /// Ends a call, and returns its diagnostics without secrets. The last running call also gets
    /// the sandbox's refusals that no call has reported.
    ///
    /// Call this exactly once after each `begin`, also if the call has failed. Otherwise the count
    /// of running calls never returns to zero, and refusals are no longer reported.
    pub(super) fn conclude(&self, mut report: CallReport) -> Vec<Diagnostic> {
        report.redact();
        let mut calls = lock(&self.calls);
        calls.running -= 1;
        calls.shown.extend_from_slice(&report.diagnostics);
        if calls.running == 0 {
            let shown = std::mem::take(&mut calls.shown);
            report.diagnostics.extend(self.hosted.refusals(&shown));
        }
        for diagnostic in &mut report.diagnostics {
            self.hosted.adapt_advice(diagnostic);
        }
        report.into_messages()
    }

    async fn schema(&self, report: &mut CallReport) -> Outcome<Arc<ProviderSchema>> {
        report.check(
            self.schema
                .get_or_init(|| self.hosted.schema())
                .await
                .clone(),
        )
    }

    /// Returns the provider, which the first call starts.
    pub(super) async fn provider(&self, report: &mut CallReport) -> Outcome<Arc<dyn Provider>> {
        report.check(
            self.provider
                .get_or_init(|| self.hosted.start())
                .await
                .clone(),
        )
    }

    pub(super) fn has_unknown_settings(&self) -> bool {
        matches!(self.settings.get(), Some(SettingsState::Unknown(_)))
    }

    /// The provider, or `None` if the client will ask again once its settings are known.
    pub(super) async fn configured(
        &self,
        report: &mut CallReport,
    ) -> Outcome<Option<Arc<dyn Provider>>> {
        match self.settings.get() {
            Some(SettingsState::Known) => self.provider(report).await.map(Some),
            Some(SettingsState::Deferred) => Ok(None),
            Some(SettingsState::Unknown(name)) => Err(unknown_setting(name.as_ref(), report)),
            None => Err(report.error("the provider is not configured", "")),
        }
    }

    /// Looks up the type that a call is about.
    pub(super) async fn served_type(
        &self,
        kind: Kind,
        name: &str,
        report: &mut CallReport,
    ) -> Outcome<Arc<ServedType>> {
        let schema = self.schema(report).await?;
        let key = (kind, name.to_owned());
        let mut types = lock(&self.types);
        let served = match types.get(&key) {
            Some(served) => Arc::clone(served),
            None => {
                let served = Arc::new(ServedType::new(&schema, kind, name, report)?);
                types.insert(key, Arc::clone(&served));
                served
            }
        };
        report.subject = Some(served.kind.clone());
        Ok(served)
    }

    pub(super) async fn describe(&self, (): ()) -> SchemaResponse {
        let mut report = self.begin();
        let schema = self.schema(&mut report).await;
        SchemaResponse {
            diagnostics: self.conclude(report),
            ..schema
                .map(|found| schema::convert(&found))
                .unwrap_or_default()
        }
    }

    pub(super) async fn functions(&self, (): ()) -> FunctionsResponse {
        let SchemaResponse {
            functions,
            diagnostics,
            ..
        } = self.describe(()).await;
        FunctionsResponse {
            functions,
            diagnostics,
        }
    }

    pub(super) async fn stop(&self, (): ()) -> StopResponse {
        if let Some(Ok(provider)) = self.provider.get() {
            provider.stop().await;
        }
        StopResponse::default()
    }

    /// Decodes the provider's configuration, and hides its secrets from the diagnostics.
    async fn settings(
        &self,
        config: Option<&DynamicValue>,
        report: &mut CallReport,
    ) -> Outcome<Value> {
        let block = &self.schema(report).await?.provider;
        let kind = block.value_type();
        let config = ValueCodec::new(&kind).decode(config, report)?;
        report.subject = Some(kind);
        let mut secrets = sensitive_paths(block.into(), &config);
        secrets.extend(crate::credentials_in(block, &config));
        // Masking a token such as `test` would garble every message.
        secrets.retain(|path| {
            config
                .get(path)
                .and_then(Value::as_str)
                .is_none_or(|text| text.len() >= FRAGMENT)
        });
        report.hide(&config, &secrets, block);
        Ok(with_blocks(&config, block))
    }

    pub(super) async fn validate_provider(
        &self,
        request: ValidateProviderRequest,
    ) -> ValidateProviderResponse {
        let mut report = self.begin();
        let _: Outcome<()> = async {
            let config = self.settings(request.config.as_ref(), &mut report).await?;
            let provider = self.provider(&mut report).await?;
            report.value(provider.validate(Subject::Provider, &config).await)
        }
        .await;
        ValidateProviderResponse {
            diagnostics: self.conclude(report),
        }
    }

    /// Configures the provider. If some settings are unknown, it stays unconfigured, and later
    /// calls are deferred or fail.
    pub(super) async fn configure(&self, request: ConfigureRequest) -> Diagnostics {
        let mut report = self.begin();
        let settings = async {
            let config = self.settings(request.config.as_ref(), &mut report).await?;
            self.secrets.get_or_init(|| report.secrets.clone());
            if !config.is_wholly_known() {
                if request
                    .client_capabilities
                    .unwrap_or_default()
                    .deferral_allowed
                {
                    return Outcome::Ok(SettingsState::Deferred);
                }
                let mut settings = config.as_map().into_iter().flatten();
                let unknown = settings.find(|(_, value)| !value.is_wholly_known());
                return Ok(SettingsState::Unknown(
                    unknown.map(|(name, _)| name.clone()),
                ));
            }
            report.check(self.hosted.check_settings(&config).await)?;
            let provider = self.provider(&mut report).await?;
            report.value(provider.configure(&config).await)?;
            Ok(SettingsState::Known)
        };
        if let Ok(settings) = settings.await {
            self.settings.get_or_init(|| settings);
        }
        Diagnostics {
            diagnostics: self.conclude(report),
        }
    }

    pub(super) async fn validate_resource(&self, request: BodyRequest) -> Diagnostics {
        self.validate(Kind::Resource, request).await
    }

    pub(super) async fn validate_data(&self, request: BodyRequest) -> Diagnostics {
        self.validate(Kind::Data, request).await
    }

    pub(super) async fn validate_ephemeral(&self, request: BodyRequest) -> Diagnostics {
        self.validate(Kind::Ephemeral, request).await
    }

    /// Validates the configuration of a resource, data source or ephemeral resource.
    async fn validate(&self, kind: Kind, request: BodyRequest) -> Diagnostics {
        let mut report = self.begin();
        let name = &request.type_name;
        let _: Outcome<()> = async {
            let served = self.served_type(kind, name, &mut report).await?;
            let config = served
                .values()
                .decode(request.config.as_ref(), &mut report)?;
            let capabilities = request.client_capabilities.unwrap_or_default();
            if kind == Kind::Resource
                && !capabilities.write_only_attributes_allowed
                && let Some(attribute) = write_only_set((&served.schema.block).into(), &config)
            {
                return Err(report.error(
                    format!("{attribute} is write-only, which this client does not support"),
                    "Upgrade to Terraform 1.11 or OpenTofu 1.11.",
                ));
            }
            let provider = self.provider(&mut report).await?;
            report.value(provider.validate(Subject::Body(kind, name), &config).await)
        }
        .await;
        Diagnostics {
            diagnostics: self.conclude(report),
        }
    }

    pub(super) async fn read_data(&self, request: ReadDataRequest) -> ValueResponse {
        let mut report = self.begin();
        let name = &request.type_name;
        let response: Outcome<_> = async {
            let served = self.served_type(Kind::Data, name, &mut report).await?;
            let mut values = served.values();
            let config = values.decode(request.config.as_ref(), &mut report)?;
            let (value, deferred) = match self.configured(&mut report).await? {
                Some(provider) => (report.value(provider.read_data(name, &config).await)?, None),
                None => (served.placeholder(&config), DEFERRED),
            };
            Ok(ValueResponse {
                value: Some(values.encode(&value, &mut report)?),
                deferred,
                diagnostics: Vec::new(),
            })
        }
        .await;
        ValueResponse {
            diagnostics: self.conclude(report),
            ..response.unwrap_or_default()
        }
    }

    pub(super) async fn open(&self, request: BodyRequest) -> OpenResponse {
        let mut report = self.begin();
        let name = &request.type_name;
        let response: Outcome<_> = async {
            let served = self.served_type(Kind::Ephemeral, name, &mut report).await?;
            let mut values = served.values();
            let config = values.decode(request.config.as_ref(), &mut report)?;
            let Some(provider) = self.configured(&mut report).await? else {
                return Ok(OpenResponse {
                    result: Some(values.encode(&served.placeholder(&config), &mut report)?),
                    deferred: DEFERRED,
                    ..Default::default()
                });
            };
            let opened = report.value(provider.open(name, &config).await)?;
            report
                .secrets
                .add_parts(&opened.value, &[Path::root()], &[&served.schema.block]);
            Ok(OpenResponse {
                result: Some(values.encode(&opened.value, &mut report)?),
                private: opened.private,
                renew_at: opened.renew_after.and_then(timestamp_after),
                ..Default::default()
            })
        }
        .await;
        OpenResponse {
            diagnostics: self.conclude(report),
            ..response.unwrap_or_default()
        }
    }

    pub(super) async fn renew(&self, request: EphemeralRequest) -> RenewResponse {
        let mut report = self.begin();
        let renewed = async {
            let provider = self.provider(&mut report).await?;
            report.value(provider.renew(&request.type_name, &request.private).await)
        };
        let renewed = renewed.await.ok();
        RenewResponse {
            diagnostics: self.conclude(report),
            renew_at: renewed
                .as_ref()
                .and_then(|ephemeral| timestamp_after(ephemeral.renew_after?)),
            private: renewed.map(|ephemeral| ephemeral.private),
        }
    }

    pub(super) async fn close(&self, request: EphemeralRequest) -> Diagnostics {
        let mut report = self.begin();
        if self.settings.get() == Some(&SettingsState::Known)
            && let Ok(provider) = self.provider(&mut report).await
        {
            let _ = report.value(provider.close(&request.type_name, &request.private).await);
        }
        Diagnostics {
            diagnostics: self.conclude(report),
        }
    }

    /// Calls a function of the provider. The response has room for one error and no warnings, so
    /// the sandbox's refusals are left to the next call.
    pub(super) async fn call_function(&self, request: FunctionRequest) -> FunctionResponse {
        let mut report = self.new_report();
        let result = self.function_result(&request, &mut report).await.ok();
        report.redact();
        let errors = report
            .diagnostics
            .iter()
            .filter(|diagnostic| diagnostic.error);
        let lines = errors.flat_map(|error| [error.summary.as_str(), &error.detail]);
        let text = lines
            .filter(|line| !line.is_empty())
            .collect::<Vec<_>>()
            .join("\n");
        FunctionResponse {
            error: result.is_none().then_some(FunctionError {
                text: pravo_model::text::escape_runner_commands(&text).into_owned(),
                function_argument: None,
            }),
            result,
        }
    }

    /// Decodes the arguments of a function, calls it, and encodes its result. Variadic arguments
    /// are collected into one list.
    async fn function_result(
        &self,
        FunctionRequest { name, arguments }: &FunctionRequest,
        report: &mut CallReport,
    ) -> Outcome<DynamicValue> {
        let schema = self.schema(report).await?;
        let Some(function) = schema.functions.get(name) else {
            return Err(report.error(format!("the provider has no function {name}"), ""));
        };
        let mut encoded = arguments.iter();
        let mut decoded = Vec::new();
        for (index, parameter) in function.parameters.iter().enumerate() {
            let is_last = index + 1 == function.parameters.len();
            decoded.push(match &parameter.kind {
                Type::List(element) if is_last && schema::is_variadic(&schema, name) => {
                    let decode = |argument| ValueCodec::new(element).decode(Some(argument), report);
                    Value::List(encoded.by_ref().map(decode).collect::<Outcome<_>>()?)
                }
                kind => ValueCodec::new(kind).decode(encoded.next(), report)?,
            });
        }
        let provider = self.provider(report).await?;
        let result = report.value(provider.call_function(name, &decoded).await)?;
        ValueCodec::new(&function.result).encode(&result, report)
    }
}

impl ServedType {
    fn new(
        schema: &ProviderSchema,
        kind: Kind,
        name: &str,
        report: &mut CallReport,
    ) -> Outcome<Self> {
        let Some(found) = schema.get(kind, name) else {
            return Err(report.error(format!("the provider has no type {name}"), ""));
        };
        if let Some(reason) = support::unsupported_reason(schema, kind, name) {
            return Err(report.error(
                format!("{name} can only be used with pravo itself"),
                format!("Terraform and OpenTofu cannot use it safely, because {reason}."),
            ));
        }
        Ok(Self {
            schema: found.clone(),
            kind: found.block.value_type(),
            is_self_contained: schema
                .features(name)
                .is_some_and(|features| features.self_contained),
        })
    }

    pub(super) fn values(&self) -> ValueCodec<'_> {
        ValueCodec::of_block(&self.kind, &self.schema.block)
    }

    /// What is known about an object without asking the provider.
    pub(super) fn placeholder(&self, config: &Value) -> Value {
        placeholder((&self.schema.block).into(), config)
    }
}

/// Adds the error for a call that needs the provider while its setting `name` is unknown. A
/// component is promised known settings, since they decide which hosts it may reach.
fn unknown_setting(name: Option<&Name>, report: &mut CallReport) -> Failed {
    report.error(
        match name {
            Some(name) => format!("the provider's setting {name} is not known before the apply"),
            None => "the provider's settings are not known before the apply".to_owned(),
        },
        "Without its settings, this provider can plan new objects, but cannot read anything. First \
         apply what they depend on with -target, and then apply everything. A data source can wait \
         for the apply with depends_on.",
    )
}

/// The time after this many milliseconds.
fn timestamp_after(milliseconds: u64) -> Option<Timestamp> {
    let time = SystemTime::UNIX_EPOCH
        .elapsed()
        .ok()?
        .checked_add(Duration::from_millis(milliseconds))?;
    Some(Timestamp {
        seconds: time.as_secs().try_into().ok()?,
        nanos: time.subsec_nanos().try_into().ok()?,
    })
}
