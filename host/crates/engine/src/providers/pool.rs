//! Starts providers on first use, once for each combination of package, grants and configuration.

use std::collections::{BTreeMap, HashMap};
use std::ops::Deref;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use pravo_diag::{Diagnostic, Message};
use pravo_model::key_template::KeyTemplate;
use pravo_model::provider::{
    CallKind, FailureKind, InstanceAddresses, Provider, ProviderBinding, ProviderFailure,
    Providers, Storage, Subject,
};
use pravo_model::schema::{Block, ProviderSchema};
use pravo_model::setting_origins::{SettingDependencies, SettingOrigins};
use pravo_model::specification::Kind;
use pravo_model::state::{InstanceRecord, StateError, StateView};
use pravo_model::{Address, Dependencies, Location, LocationOverride, Path, Type, Value};
use pravo_secrets::schema_paths::{holds_secrets, sensitive_paths};
use tokio::sync::{OnceCell, Semaphore};

use super::calls::ProviderCalls;
use super::repeats::ReplyCache;
use crate::behaviour::Behaviour;
use crate::bodies::deprecations::deprecates;
use crate::bodies::schema_check::check_config;
use crate::diagnostics::{CallPhase, DiagnosticReporter, Failed};
use crate::hints::renewal::Renewal;
use crate::providers::batching::BatchingProvider;
use crate::providers::instances::stored::{self, recognisable_secrets};
use crate::records::addresses::{ConfirmedAddresses, Server};
use crate::records::attributes::KnownAttributes;
use crate::records::location::{self, ProviderSite};
use crate::records::{CurrentObject, DecodedRecord as _, Record};
use crate::run::interrupt::Interrupt;
use crate::shape::Shape;

/// Identifies a provider: its package and grants, and its complete configuration. An instance with
/// confirmed addresses is named too, because those addresses hold for no other instance.
type SlotKey = (ProviderBinding, Option<Value>, Option<Address>);
type LocationCheck = fn(&ProviderSite, &Location) -> Result<(), location::LocationMismatch>;
type StartResult = Result<Arc<RunningProvider>, Vec<Diagnostic>>;

/// A provider that has started, and the location that it points to.
pub(crate) struct RunningProvider {
    provider: Arc<dyn Provider>,
    pub(crate) site: ProviderSite,
    /// Has one permit if the provider applies only one change at a time.
    pub(crate) serial: Option<Arc<Semaphore>>,
    pub(super) repeats: ReplyCache,
}

impl RunningProvider {
    /// The provider for a call about one address.
    pub(crate) fn at(&self, address: &Address) -> Arc<dyn Provider> {
        self.provider
            .for_address(address)
            .unwrap_or_else(|| Arc::clone(&self.provider))
    }
}

impl Deref for RunningProvider {
    type Target = dyn Provider;

    fn deref(&self) -> &Self::Target {
        &*self.provider
    }
}

/// A provider with one configuration, started or not.
pub(crate) struct ProviderSlot {
    pub(crate) reporter: DiagnosticReporter,
    pub(crate) binding: ProviderBinding,
    /// The instances that have this configuration.
    instances: InstanceAddresses,
    /// The configured attributes. `None` for an unconfigured provider, as used for functions.
    pub(crate) config: Option<Value>,
    /// The sensitive and ephemeral parts of the configuration.
    pub(crate) hidden: Vec<Path>,
    /// Where the configuration comes from. It is only set if that reads any resource.
    origins: OnceLock<SettingOrigins>,
    server: Option<Server>,
    site: OnceLock<ProviderSite>,
    started: OnceCell<StartResult>,
    /// Whether the provider was needed for more than its account.
    is_used: AtomicBool,
}

impl ProviderSlot {
    pub(crate) fn package(&self) -> &str {
        &self.binding.package
    }

    /// The instances that are known to have this configuration.
    fn addresses(&self) -> Vec<Address> {
        let instances = self
            .instances
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        instances.iter().cloned().collect()
    }

    /// Tells a provider which parts of the complete `config` are secret, and where they come from.
    fn describe_config(&self, provider: &dyn Provider, config: &Value) {
        provider.mark_sensitive(config, &self.hidden);
        if let Some(origins) = self.origins.get() {
            provider.set_origins(config, origins);
        }
    }

    /// The provider, if it has started and was needed for more than its account.
    pub(crate) fn in_use(&self) -> Option<Arc<RunningProvider>> {
        let running = self.running()?;
        self.is_used.load(Ordering::Relaxed).then_some(running)
    }

    /// How many reads and plans may be in progress when one for this provider starts.
    pub(crate) fn read_parallelism(&self, usual: usize) -> usize {
        self.parallelism(CallKind::Read, usual)
    }

    /// How many calls of a kind may be in progress when one for this provider starts.
    pub(crate) fn parallelism(&self, kind: CallKind, usual: usize) -> usize {
        let adapted = self.running().and_then(|one| one.concurrency(kind));
        adapted.map_or(usual, |adapted| adapted.max(usual))
    }

    /// The provider, if it has started.
    pub(crate) fn running(&self) -> Option<Arc<RunningProvider>> {
        self.started.get()?.as_ref().ok().cloned()
    }
}

/// All providers of a run.
pub(crate) struct ProviderPool {
    providers: Arc<dyn Providers>,
    slots: Mutex<BTreeMap<SlotKey, Arc<ProviderSlot>>>,
    types: Mutex<BodyTypes>,
    known_attributes: OnceLock<Arc<KnownAttributes>>,
    addresses: OnceLock<ConfirmedAddresses>,
    recorded_instances: OnceLock<HashMap<Address, InstanceRecord>>,
    interrupt: OnceLock<Interrupt>,
}

/// The types of bodies, each derived from its schema once.
type BodyTypes = HashMap<(SchemaId, Kind, Arc<str>), Arc<BodyType>>;

/// Facts derived from the schema of a type.
pub(crate) struct BodyType {
    /// The type of its objects.
    pub(crate) value: Type,
    /// Whether the type, or something in it, is deprecated.
    pub(crate) deprecates: bool,
    /// Whether something in it is sensitive or write-only.
    pub(crate) has_secrets: bool,
    pub(crate) renewal: Renewal,
    pub(crate) behaviour: Behaviour,
    pub(crate) storage: Storage,
    /// The relations of a resource type whose objects exist outside of their records.
    pub(crate) relations: Vec<KeyTemplate>,
    /// The parts of the provider's location that do not bind its objects.
    pub(crate) overrides: Vec<LocationOverride>,
    /// The names of read-only attributes whose changes are not drift, at any depth.
    pub(crate) bookkeeping: &'static [&'static str],
    /// Whether its creates and updates may exceed the usual parallelism.
    pub(crate) has_independent_writes: bool,
}

impl BodyType {
    pub(crate) fn new(block: &Block, behaviour: Behaviour, storage: Storage) -> Self {
        Self {
            value: block.value_type(),
            deprecates: deprecates(block),
            has_secrets: holds_secrets(block.into(), true),
            renewal: Renewal::of(block),
            behaviour,
            storage,
            relations: Vec::new(),
            overrides: Vec::new(),
            bookkeeping: &[],
            has_independent_writes: false,
        }
    }
}

/// Identifies a schema by its address in memory. Each is loaded once and lives as long as the pool.
#[derive(Clone)]
struct SchemaId(Arc<ProviderSchema>);

impl PartialEq for SchemaId {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for SchemaId {}

impl std::hash::Hash for SchemaId {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        Arc::as_ptr(&self.0).hash(state);
    }
}

impl ProviderPool {
    pub(crate) fn new(providers: Arc<dyn Providers>) -> Arc<Self> {
        Arc::new(Self {
            providers,
            slots: Mutex::default(),
            types: Mutex::default(),
            known_attributes: OnceLock::new(),
            addresses: OnceLock::new(),
            recorded_instances: OnceLock::new(),
            interrupt: OnceLock::new(),
        })
    }

    /// Lets an interrupt end the slow start of a provider, which may be waiting for its login.
    pub(crate) fn set_interrupt(&self, interrupt: &Interrupt) {
        self.interrupt.get_or_init(|| interrupt.clone());
    }

    /// Waits until a provider's start has to be given up, which is a short while after an
    /// interrupt.
    async fn start_cancelled(&self) {
        /// Leaves a login the time to fail with its service's reason.
        const GRACE: Duration = Duration::from_secs(5);
        match self.interrupt.get() {
            Some(interrupt) => interrupt.reached(1).await,
            None => std::future::pending().await,
        }
        tokio::time::sleep(GRACE).await;
    }

    /// Loads the attributes that the types had at the last apply. A run that compares objects with
    /// their records does this first.
    pub(crate) fn load_known_attributes(&self, state: &dyn StateView) -> Result<(), StateError> {
        let known = KnownAttributes::read(state)?;
        self.known_attributes.get_or_init(|| Arc::new(known));
        self.load_recorded_instances(state);
        Ok(())
    }

    /// Loads the configurations that the instances had at the last apply, once. If they cannot be
    /// read, unreviewed code cannot use a server that a resource computes.
    pub(crate) fn load_recorded_instances(&self, state: &dyn StateView) {
        self.recorded_instances
            .get_or_init(|| state.instances().into_iter().flatten().collect());
    }

    /// Notes where the configuration of a slot comes from. `instance` is the address of an instance
    /// that has this configuration.
    pub(crate) fn note_origins(
        &self,
        slot: &ProviderSlot,
        instance: &Address,
        dependencies: &Dependencies,
        by_setting: &SettingDependencies,
    ) {
        if dependencies.is_empty() {
            return;
        }
        slot.origins.get_or_init(|| {
            let records = self.recorded_instances.get();
            let record = records
                .and_then(|all| all.get(instance))
                .filter(|record| record.binding.package == slot.binding.package);
            SettingOrigins {
                by_setting: by_setting.clone(),
                dependencies: dependencies.clone(),
                recorded: record.and_then(|record| stored::decode(&*self.providers, record)),
            }
        });
    }

    /// Sets the addresses that the user has confirmed. A run that checks locations or computes
    /// fingerprints must do this before it asks for a slot.
    pub(crate) fn set_addresses(&self, addresses: ConfirmedAddresses) {
        self.addresses.get_or_init(|| addresses);
    }

    /// The server of an instance, if it has several addresses.
    pub(crate) fn server(&self, instance: &Address) -> Option<&Server> {
        self.addresses.get()?.by_instance.get(instance)
    }

    pub(super) fn known_attributes(&self) -> Arc<KnownAttributes> {
        Arc::clone(self.known_attributes.get_or_init(Arc::default))
    }

    /// The source of providers, their schemas and their hashes.
    pub(crate) fn providers(&self) -> &dyn Providers {
        &*self.providers
    }

    /// The facts about a type, computed once. `None` if the schema does not have the type.
    pub(crate) fn body_type(
        &self,
        package: &str,
        schema: &Arc<ProviderSchema>,
        kind: Kind,
        type_name: &Arc<str>,
    ) -> Option<Arc<BodyType>> {
        let key = (SchemaId(Arc::clone(schema)), kind, Arc::clone(type_name));
        let mut types = self.types.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(found) = types.get(&key) {
            return Some(Arc::clone(found));
        }

        let block = &schema.get(kind, type_name)?.block;
        let behaviour = Behaviour::of(schema, kind, type_name)?;
        let facts = self.providers.type_facts(package, type_name);
        let mut made = BodyType::new(block, behaviour, facts.storage);
        made.bookkeeping = facts.bookkeeping;
        made.has_independent_writes = facts.has_independent_writes;
        if kind == Kind::Resource && facts.storage != Storage::State {
            // A component's templates are checked when it is loaded, and a profile's by a test.
            made.relations = KeyTemplate::parse_all(&facts.relations).unwrap_or_default();
            made.overrides = self.providers.location_overrides(package, type_name);
        }
        let made = Arc::new(made);
        types.insert(key, Arc::clone(&made));
        Some(made)
    }

    /// Returns the slot for a provider configuration, and adds it if there is none yet. This does
    /// not start anything. `address` is that of the instance, and `sensitive` are the secret parts
    /// of `config`.
    ///
    /// A `config` of `None` gives an unconfigured provider. Instances with equal configurations
    /// share a slot, and so a running provider, unless they have confirmed addresses, which hold
    /// for one instance only. The first caller's `address` and `sensitive` are used for the slot's
    /// messages.
    pub(crate) fn slot(
        &self,
        binding: &ProviderBinding,
        config: Option<Value>,
        address: &Address,
        sensitive: &[Path],
    ) -> Arc<ProviderSlot> {
        // An attribute that is null and one that is left out are the same.
        let complete = |config: &Value| match self.providers.schema(&binding.package) {
            Ok(schema) => Shape::from(&schema.provider).complete(config),
            Err(_) => config.clone(),
        };
        let server = self.server(address);
        let owner = server.map(|_| address.clone());
        let key = (binding.clone(), config.as_ref().map(complete), owner);

        let mut slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
        let slot = slots.entry(key).or_insert_with(|| {
            let mut reporter = DiagnosticReporter::new(address);
            if let (Some(config), Ok(schema)) = (&config, self.providers.schema(&binding.package)) {
                reporter.hide(
                    config,
                    &[
                        recognisable_secrets(&*self.providers, &binding.package, config, sensitive),
                        sensitive_paths((&schema.provider).into(), config),
                    ]
                    .concat(),
                    &[&schema.provider],
                );
            }
            Arc::new(ProviderSlot {
                reporter,
                binding: binding.clone(),
                instances: Arc::default(),
                config,
                hidden: sensitive.to_vec(),
                origins: OnceLock::new(),
                server: server.cloned(),
                site: OnceLock::new(),
                started: OnceCell::new(),
                is_used: AtomicBool::new(false),
            })
        });

        slot.instances
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(address.clone());
        Arc::clone(slot)
    }

    /// Where the provider of a slot points, as far as that is known without starting it.
    pub(crate) fn site<'s>(&self, slot: &'s ProviderSlot) -> &'s ProviderSite {
        slot.site.get_or_init(|| {
            slot.config
                .as_ref()
                .map(|config| {
                    ProviderSite::new(&*self.providers, &slot.binding, config, &slot.hidden)
                })
                .unwrap_or_default()
                .reaching(slot.server.as_ref())
        })
    }

    /// Checks that the objects of a record live where a provider points. The provider is started
    /// only if its account has to be compared.
    ///
    /// The current object may have another login, which a read can confirm. Deposed objects are
    /// never read, so they need the recorded login.
    pub(crate) async fn check_location(
        &self,
        slot: &ProviderSlot,
        record: &Record,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<(), Failed> {
        let mut checks: Vec<(&Location, LocationCheck)> = Vec::new();
        if let Some(recorded) = record.current_location() {
            checks.push((
                recorded,
                ProviderSite::check_with_any_login as LocationCheck,
            ));
        }
        for old in &record.deposed {
            if let Some(recorded) = old.object.handle.location() {
                checks.push((recorded, ProviderSite::check as LocationCheck));
            }
        }

        for (recorded, check) in checks {
            if let Some(mismatch) = self.mismatch_by(check, slot, recorded, diagnostics).await? {
                diagnostics.push(mismatch.about(&record.address));
                return Err(Failed);
            }
        }
        Ok(())
    }

    /// How the provider's login differs from that of a record's current object, unless the accounts
    /// settle where the object is. The provider is started only if the logins differ.
    pub(crate) async fn login_change(
        &self,
        slot: &ProviderSlot,
        record: &Record,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<Option<String>, Failed> {
        let Some(recorded) = record.current_location() else {
            return Ok(None);
        };
        if self.site(slot).login_change(recorded).is_none() {
            return Ok(None);
        }
        self.check_location(slot, record, diagnostics).await?;
        let provider = self.get(slot, diagnostics).await?;
        if let Err(mismatch) = provider.site.check_with_any_login(recorded) {
            diagnostics.push(mismatch.about(&record.address));
            return Err(Failed);
        }
        Ok(provider.site.login_change(recorded))
    }

    /// After [`ProviderPool::check_location`], checks that the objects of a record may be deleted
    /// there.
    pub(crate) fn check_deletion(
        &self,
        slot: &ProviderSlot,
        record: &Record,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<(), Failed> {
        record
            .objects()
            .try_for_each(|object| self.site(slot).check_deletion(&object.handle))
            .map_err(|mismatch| {
                diagnostics.push(mismatch.about(&record.address));
                Failed
            })
    }

    /// Returns how the provider's location differs from `location`, if it does. The provider is
    /// started only if its account decides that.
    ///
    /// `Ok(None)` means that the location matches. The addresses are compared first, without a
    /// provider. It is started to confirm a recorded account, or because the same account would
    /// excuse another address.
    pub(crate) async fn mismatch(
        &self,
        slot: &ProviderSlot,
        location: &Location,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<Option<location::LocationMismatch>, Failed> {
        self.mismatch_by(ProviderSite::check, slot, location, diagnostics)
            .await
    }

    async fn mismatch_by(
        &self,
        check: LocationCheck,
        slot: &ProviderSlot,
        location: &Location,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<Option<location::LocationMismatch>, Failed> {
        let mut checked = check(self.site(slot), location);
        if checked.is_ok() && location.account.is_some() {
            checked = check(&self.get(slot, diagnostics).await?.site, location);
        } else if self.site(slot).depends_on_account(location) {
            // If the provider cannot start, the new address is the more useful thing to report.
            let mut reported = Vec::new();
            if let Ok(provider) = self.get(slot, &mut reported).await {
                diagnostics.append(&mut reported);
                checked = check(&provider.site, location);
            }
        }
        Ok(checked.err())
    }

    /// The provider of a slot, started and configured.
    pub(crate) async fn get(
        &self,
        slot: &ProviderSlot,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<Arc<RunningProvider>, Failed> {
        slot.is_used.store(true, Ordering::Relaxed);
        self.get_for_account(slot, diagnostics).await
    }

    /// Like [`ProviderPool::get`], for a caller that only wants to know the account.
    pub(crate) async fn get_for_account(
        &self,
        slot: &ProviderSlot,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<Arc<RunningProvider>, Failed> {
        let started = slot
            .started
            // Boxed, or the future of every call would have room for a provider's start.
            .get_or_init(|| Box::pin(self.start(slot, diagnostics)))
            .await;
        started.as_ref().map(Arc::clone).map_err(|errors| {
            diagnostics.extend(errors.iter().cloned());
            Failed
        })
    }

    /// Reads the object of a record. Returns its recorded value in the current schema, and the
    /// current object.
    pub(crate) async fn refresh(
        &self,
        slot: &ProviderSlot,
        subject: &super::subject::Subject,
        record: &Record,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<(Value, CurrentObject), Failed> {
        self.check_location(slot, record, diagnostics).await?;
        let provider = self.get(slot, diagnostics).await?;
        let mut calls = ProviderCalls {
            provider: &provider,
            subject,
            diagnostics,
        };
        calls.refresh(record.object.as_ref().ok_or(Failed)?).await
    }

    /// Returns a provider for function calls, which need no configuration: any running provider of
    /// this binding, or else a new unconfigured provider.
    pub(crate) async fn for_functions(
        &self,
        binding: &ProviderBinding,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<Arc<RunningProvider>, Failed> {
        let started = {
            let slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
            slots
                .values()
                .filter(|slot| slot.binding == *binding)
                .find_map(|slot| slot.running())
        };
        if let Some(provider) = started {
            return Ok(provider);
        }
        let Ok(address) = "$functions".parse::<Address>() else {
            return Err(Failed);
        };
        let slot = self.slot(binding, None, &address, &[]);
        self.get(&slot, diagnostics).await
    }

    /// Starts the provider of a slot, unless an interrupt comes first. The errors are returned, so
    /// that every user of the slot gets them. The warnings go only to this caller.
    async fn start(&self, slot: &ProviderSlot, warnings: &mut Vec<Diagnostic>) -> StartResult {
        let mut diagnostics = Vec::new();
        let started = tokio::select! {
            biased;
            started = self.start_configured(slot, &mut diagnostics) => started,
            () = self.start_cancelled() => return Err(vec![slot.reporter.failed(&cancelled())]),
        };
        match started {
            Ok(provider) => {
                warnings.extend(diagnostics);
                Ok(provider)
            }
            Err(Failed) => Err(diagnostics),
        }
    }

    /// Starts the provider of a slot. If the slot has a configuration, this also validates it,
    /// configures the provider, and asks which account it has logged in to.
    async fn start_configured(
        &self,
        slot: &ProviderSlot,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<Arc<RunningProvider>, Failed> {
        let reporter = &slot.reporter;
        let failed = |failure, diagnostics: &mut Vec<Diagnostic>| {
            diagnostics.push(reporter.failed(&failure));
            Failed
        };
        tracing::debug!(package = %slot.binding.package, configured = slot.config.is_some(), "starting a provider");
        let schema = self
            .providers
            .schema(&slot.binding.package)
            .map_err(|failure| failed(failure, diagnostics))?;
        let provider = self
            .new_provider(slot, &schema)
            .await
            .map_err(|failure| failed(failure, diagnostics))?;

        let serial = || {
            provider
                .call_facts()
                .applies_serially
                .then(|| Arc::new(Semaphore::new(1)))
        };
        let running = |site| {
            Arc::new(RunningProvider {
                provider: BatchingProvider::wrap(Arc::clone(&provider), &schema),
                site,
                serial: serial(),
                repeats: ReplyCache::default(),
            })
        };
        let Some(config) = &slot.config else {
            return Ok(running(ProviderSite::default()));
        };

        provider.set_instances(Arc::clone(&slot.instances));
        let shape = Shape::from(&schema.provider);
        let problems = check_config(shape, config);
        if !problems.is_empty() {
            diagnostics.extend(
                problems
                    .iter()
                    .map(|problem| reporter.misconfigured(problem)),
            );
            return Err(Failed);
        }

        let config = shape.complete(config);
        slot.describe_config(&*provider, &config);
        reporter.optional(
            CallPhase::Configure,
            provider.validate(Subject::Provider, &config).await,
            diagnostics,
        )?;
        reporter.optional(
            CallPhase::Configure,
            provider.configure(&config).await,
            diagnostics,
        )?;

        let site = self.site(slot);
        if site.location().is_none() {
            return Ok(running(ProviderSite::default()));
        }
        // Failing to determine the account matters only for records that have one.
        let mut errors = Vec::new();
        let account = reporter
            .optional(CallPhase::Configure, provider.account().await, &mut errors)
            .map(Option::flatten);
        let reason = || {
            errors
                .iter()
                .find(|error| error.is_error())
                .map(|error| {
                    format!("{}\n{}", error.summary.as_str(), error.detail.as_str())
                        .trim_end()
                        .to_owned()
                })
                .unwrap_or_default()
        };
        Ok(running(
            site.with_account(account.map_err(|Failed| reason())),
        ))
    }

    /// An unconfigured provider with the approvals of the slot's instances.
    async fn new_provider(
        &self,
        slot: &ProviderSlot,
        schema: &ProviderSchema,
    ) -> Result<Arc<dyn Provider>, ProviderFailure> {
        let addresses = slot.addresses();
        let config = slot.config.as_ref();
        let config = config.map(|config| Shape::from(&schema.provider).complete(config));
        let instance = pravo_model::provider::InstanceSettings {
            addresses: &addresses,
            config: config.as_ref(),
            hidden: &slot.hidden,
        };
        self.providers.start_instance(&slot.binding, instance).await
    }

    /// Has the provider of a slot start its process in the background, without configuring it.
    /// Whatever goes wrong is reported when the provider is really needed.
    pub(crate) async fn warm_up(&self, slot: &ProviderSlot) {
        let (Some(config), Ok(schema)) = (&slot.config, self.providers.schema(slot.package()))
        else {
            return;
        };
        let shape = Shape::from(&schema.provider);
        if check_config(shape, config).is_empty()
            && let Ok(provider) = self.new_provider(slot, &schema).await
        {
            let config = shape.complete(config);
            slot.describe_config(&*provider, &config);
            provider.warm_up(&config);
        }
    }

    /// Whether any provider has started.
    pub(crate) fn has_started(&self) -> bool {
        self.slots
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .values()
            .any(|slot| slot.running().is_some())
    }

    /// Asks every running provider to finish its current work soon.
    pub(crate) async fn stop(&self) {
        let started: Vec<Arc<RunningProvider>> = {
            let slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
            slots.values().filter_map(|slot| slot.running()).collect()
        };
        futures::future::join_all(started.iter().map(|provider| provider.stop())).await;
    }
}

fn cancelled() -> ProviderFailure {
    ProviderFailure {
        kind: FailureKind::Cancelled,
        message: "interrupted while the provider was starting or logging in".into(),
        detail: Message::default(),
    }
}
