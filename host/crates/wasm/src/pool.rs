//! The pool of a provider's instances. A component is single-threaded, so concurrent calls need
//! several.
//!
//! An instance serves one call at a time. Each is configured once, and all have the same
//! configuration. An instance is reused only after a call that ended normally. After a trap, an
//! exceeded limit, a cancelled call or a new configuration, its store is dropped with everything
//! that the guest held. The guest's destructors do not run, because all they could do is keep the
//! host waiting.
//!
//! Configuring often means logging in, and services refuse logins that overlap, so instances are
//! configured one at a time.
//!
//! The WIT world is synchronous, and the host around it is asynchronous. Another instance costs
//! about 50 µs.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures::future::BoxFuture;
use pravo_model::provider::{FailureKind, Progress, ProviderFailure};
use pravo_net::activity::Caller;
use tokio::sync::{OwnedMutexGuard, Semaphore};
use wasmtime::component::ResourceAny;
use wasmtime::{Store, UpdateDeadline};

use crate::bindings::ProviderWorld;
use crate::bindings::provider::ConfigureOutcome;
use crate::failure::{self, Refused};
use crate::guest::{CallState, Guest, ProviderContext};
use crate::limits::{Limit, Limits};
use crate::machine::PreparedComponent;
use crate::meter::{CpuMeter, Metered};

/// One instance, which may not have been instantiated yet.
pub(crate) struct Instance {
    pub(crate) store: Store<Guest>,
    world: Option<ProviderWorld>,
    configured: Option<ConfiguredHandle>,
    /// The lock on [`InstancePool::configuring`], held until this instance is configured or
    /// dropped.
    configuration_turn: Option<OwnedMutexGuard<()>>,
}

/// The guest's handle for its configured provider.
#[derive(Clone, Copy)]
struct ConfiguredHandle {
    /// The [`Configuration::generation`] that the instance was configured with.
    generation: u64,
    handle: ResourceAny,
}

/// What a call needs from its instance.
pub(crate) struct ReadyInstance<'a> {
    pub(crate) store: &'a mut Store<Guest>,
    pub(crate) world: &'a ProviderWorld,
    /// The configured provider, if the call asked for it.
    pub(crate) configured: Option<ResourceAny>,
}

impl ReadyInstance<'_> {
    /// The configured provider.
    pub(crate) fn configured(&self) -> wasmtime::Result<ResourceAny> {
        self.configured
            .ok_or_else(|| wasmtime::Error::new(Refused("it was not configured".to_owned())))
    }
}

/// What a call does with an instance.
pub(crate) type GuestCall<T> =
    Box<dyn for<'a> FnOnce(ReadyInstance<'a>) -> BoxFuture<'a, wasmtime::Result<T>> + Send>;

/// The settings of one call. By default, the call may change nothing.
#[derive(Default)]
pub(crate) struct CallOptions {
    pub(crate) caller: Caller,
    pub(crate) progress: Option<Progress>,
    /// The time limit that the resource type asks for.
    pub(crate) seconds: Option<u64>,
    pub(crate) checkpoint_type: Option<crate::provider::CheckpointType>,
}

/// The provider's encoded configuration.
#[derive(Clone)]
struct Configuration {
    /// Increases with each new configuration, so that outdated instances can be recognised.
    generation: u64,
    config: Arc<Vec<u8>>,
}

/// The instances of one provider.
pub(crate) struct InstancePool {
    pub(crate) loaded: Arc<PreparedComponent>,
    pub(crate) shared: Arc<ProviderContext>,
    idle: Mutex<Vec<Instance>>,
    permits: Semaphore,
    /// The number of permits, which is the most instances that may run.
    size: u32,
    /// Lets only one instance be configured at a time.
    configuring: Arc<tokio::sync::Mutex<()>>,
    configuration: Mutex<Option<Configuration>>,
}

impl InstancePool {
    pub(crate) fn new(loaded: Arc<PreparedComponent>, shared: Arc<ProviderContext>) -> Self {
        let maximum = shared
            .limits
            .size(Limit::Instances)
            .min(Semaphore::MAX_PERMITS);
        let size = u32::try_from(maximum).unwrap_or(u32::MAX);
        Self {
            loaded,
            shared,
            idle: Mutex::default(),
            permits: Semaphore::new(size as usize),
            size,
            configuring: Arc::default(),
            configuration: Mutex::default(),
        }
    }

    /// Makes a call that needs no configuration.
    pub(crate) async fn call<T: Send>(
        &self,
        operation: &str,
        run: GuestCall<T>,
    ) -> Result<T, ProviderFailure> {
        self.run(operation, CallOptions::default(), None, run)
            .await
            .0
    }

    /// Makes a call on the configured provider. Also returns what the guest did, however the call
    /// ended.
    pub(crate) async fn call_observed<T: Send>(
        &self,
        operation: &str,
        call_options: CallOptions,
        run: GuestCall<T>,
    ) -> (Result<T, ProviderFailure>, CallState) {
        let configuration = self.configuration().clone();
        if configuration.is_none() {
            let failure = failure::plain(
                &self.shared,
                operation,
                FailureKind::Unavailable,
                "it was not configured",
            );
            return (Err(failure), CallState::default());
        }
        self.run(operation, call_options, configuration, run).await
    }

    pub(crate) fn is_configured(&self) -> bool {
        self.configuration().is_some()
    }

    /// Configures one instance now. The others are configured when they are needed.
    pub(crate) async fn configure(
        &self,
        config: Vec<u8>,
    ) -> Result<ConfigureOutcome, ProviderFailure> {
        let operation = "configure itself";
        let _permit = self.acquire_permit(operation).await?;
        let _configuration_turn = self.configuring.lock().await;

        let mut instance = self.new_instance();
        let bytes = config.clone();
        let run: GuestCall<ConfigureOutcome> = Box::new(move |ready| {
            Box::pin(async move {
                let provider = ready.world.pravo_provider0_1_0_provider();
                let answer = provider.call_configure(&mut *ready.store, &bytes).await?;
                Ok(crate::sockets::explained(answer, ready.store.data()))
            })
        });
        let outcome = self
            .run_within_limits(operation, CallOptions::default(), None, &mut instance, run)
            .await?;

        if outcome.diagnostics.iter().any(is_error) {
            return Ok(outcome);
        }
        let Some(handle) = outcome.configured else {
            return Err(failure::invalid(
                &self.shared,
                operation,
                "neither a configured provider nor an error",
            ));
        };

        // This instance replaces the idle ones, none of which has the new configuration.
        let generation = self.replace_configuration(config);
        instance.configured = Some(ConfiguredHandle { generation, handle });
        self.idle().clear();
        self.keep_if_reusable(instance);
        Ok(outcome)
    }

    /// Stores the configuration that instances get from now on, and returns its generation.
    fn replace_configuration(&self, config: Vec<u8>) -> u64 {
        let mut current = self.configuration();
        let generation = current
            .as_ref()
            .map_or(1, |configuration| configuration.generation + 1);
        *current = Some(Configuration {
            generation,
            config: Arc::new(config),
        });
        generation
    }

    /// Makes a call on an instance with this configuration, and keeps the instance if the call ends
    /// normally.
    async fn run<T: Send>(
        &self,
        operation: &str,
        call_options: CallOptions,
        configuration: Option<Configuration>,
        run: GuestCall<T>,
    ) -> (Result<T, ProviderFailure>, CallState) {
        let _permit = match self.acquire_permit(operation).await {
            Ok(permit) => permit,
            Err(failure) => return (Err(failure), CallState::default()),
        };
        let mut instance = self.instance_for(configuration.as_ref()).await;
        let outcome = self
            .run_within_limits(operation, call_options, configuration, &mut instance, run)
            .await;
        let call = std::mem::take(&mut instance.store.data_mut().call);
        if outcome.is_ok() {
            self.keep_if_reusable(instance);
        }
        (outcome, call)
    }

    /// Takes an idle instance or creates one. If the instance has yet to be configured, this waits
    /// until no other instance is being configured. The wait does not count against the call's
    /// time.
    async fn instance_for(&self, configuration: Option<&Configuration>) -> Instance {
        let is_ready = |instance: &Instance| {
            configuration.is_none_or(|wanted| {
                instance
                    .configured
                    .is_some_and(|configured| configured.generation == wanted.generation)
            })
        };
        let take_ready = || {
            let mut idle = self.idle();
            let index = idle.iter().rposition(is_ready)?;
            Some(idle.remove(index))
        };

        if let Some(instance) = take_ready() {
            return instance;
        }
        if configuration.is_none() {
            return self.new_instance();
        }

        let configuration_turn = Some(Arc::clone(&self.configuring).lock_owned().await);
        // Another call may have ended in the meantime.
        take_ready().unwrap_or_else(|| {
            let idle = self.idle().pop();
            Instance {
                configuration_turn,
                ..idle.unwrap_or_else(|| self.new_instance())
            }
        })
    }

    /// Runs a call within its limits.
    async fn run_within_limits<T: Send>(
        &self,
        operation: &str,
        call_options: CallOptions,
        configuration: Option<Configuration>,
        instance: &mut Instance,
        run: GuestCall<T>,
    ) -> Result<T, ProviderFailure> {
        let meter = Arc::new(CpuMeter::default());
        let CallOptions {
            caller,
            progress,
            seconds,
            checkpoint_type,
        } = call_options;
        let limits = self.shared.limits.clone().for_apply(seconds);
        instance.set_call_limits(&limits);
        let is_terraform = self
            .loaded
            .schema
            .known()
            .is_some_and(|schema| schema.terraform.is_some());
        instance.store.data_mut().call = CallState {
            is_terraform,
            meter: meter.clone(),
            progress,
            checkpoint_type,
            ..CallState::default()
        };

        // The deadline is the next tick. The callback then decides whether the time is up.
        instance.store.set_epoch_deadline(1);
        let ticking = self.loaded.machine.ticker.run();
        let call = Metered::new(meter, async {
            let ready = instance.ready(&self.loaded, configuration.as_ref()).await?;
            // The phase is set only now, because configuring another instance is not part of this
            // call.
            ready.store.data_mut().call.caller = caller;
            run(ready).await
        });
        let outcome = self
            .shared
            .run
            .network
            .timeout_excluding_logins(limits.time(Limit::WallClock), call)
            .await
            .ok_or_else(|| limits.exceeded(Limit::WallClock));
        drop(ticking);
        instance.store.data().log.finish_call();

        // From the outside in, the errors are the wall-clock limit, a panic in pravo, and the
        // failure of the guest's call.
        match outcome {
            Ok(Ok(Ok(value))) => Ok(value),
            Ok(Ok(Err(error))) => Err(failure::failure(operation, &error, instance.store.data())),
            Ok(Err(panic)) => Err(failure::plain(
                &self.shared,
                operation,
                FailureKind::Crashed,
                &format!("pravo itself panicked while it ran it: {panic}"),
            )),
            Err(exceeded) => Err(failure::timed_out(
                instance.store.data(),
                operation,
                exceeded,
            )),
        }
    }

    /// Creates a store with the limits of an instance. No guest code runs yet.
    fn new_instance(&self) -> Instance {
        let limits = &self.shared.limits;
        let mut store = Store::new(&self.loaded.machine.engine, Guest::new(self.shared.clone()));
        store.limiter(|guest| &mut guest.memory);
        store.set_max_component_handles(limits.size(Limit::Handles));
        Instance {
            store,
            world: None,
            configuration_turn: None,
            configured: None,
        }
    }

    /// Waits until the limit on concurrent instances allows another call.
    async fn acquire_permit(
        &self,
        operation: &str,
    ) -> Result<tokio::sync::SemaphorePermit<'_>, ProviderFailure> {
        let schema = self.loaded.schema.known();
        let is_single = schema.is_some_and(|schema| schema.single_instance);
        // A call that takes all permits runs alone, and so finds the previous call's instance idle.
        let count = if is_single { self.size } else { 1 };
        // The semaphore is never closed, so this error should not occur.
        self.permits.acquire_many(count).await.map_err(|_| {
            failure::plain(
                &self.shared,
                operation,
                FailureKind::Unavailable,
                "it was stopped",
            )
        })
    }

    /// Keeps an instance for the next call, unless it is low on memory or has an outdated
    /// configuration.
    fn keep_if_reusable(&self, mut instance: Instance) {
        let generation = self
            .configuration()
            .as_ref()
            .map(|configuration| configuration.generation);
        let is_current = instance
            .configured
            .is_none_or(|configured| Some(configured.generation) == generation);
        if is_current && !instance.store.data().memory.is_nearly_full() {
            instance.store.data_mut().call = CallState::default();
            self.idle().push(instance);
        }
    }

    fn idle(&self) -> MutexGuard<'_, Vec<Instance>> {
        // Instances are only moved in and out, so a panic cannot leave the list inconsistent.
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn configuration(&self) -> MutexGuard<'_, Option<Configuration>> {
        self.configuration
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

impl Instance {
    /// Sets the limits that differ between calls.
    fn set_call_limits(&mut self, limits: &Limits) {
        self.store.set_hostcall_fuel(limits.size(Limit::Transfer));
        let maximum = limits.time(Limit::CpuTime);
        let exceeded = limits.exceeded(Limit::CpuTime);
        self.store.epoch_deadline_callback(move |context| {
            if context.data().call.meter.used() > maximum {
                Err(wasmtime::Error::new(exceeded))
            } else {
                Ok(UpdateDeadline::Yield(1))
            }
        });
    }

    /// Instantiates and configures the instance, unless that has already been done.
    async fn ready(
        &mut self,
        loaded: &PreparedComponent,
        configuration: Option<&Configuration>,
    ) -> wasmtime::Result<ReadyInstance<'_>> {
        let _configuration_turn = self.configuration_turn.take();
        let world = match self.world.take() {
            Some(world) => world,
            None => loaded.world.instantiate_async(&mut self.store).await?,
        };
        let world = self.world.insert(world);

        let Some(configuration) = configuration else {
            return Ok(ReadyInstance {
                store: &mut self.store,
                world,
                configured: None,
            });
        };

        let handle = match self.configured {
            Some(configured) if configured.generation == configuration.generation => {
                configured.handle
            }
            _ => {
                let outcome = world
                    .pravo_provider0_1_0_provider()
                    .call_configure(&mut self.store, &configuration.config)
                    .await?;
                let handle = reconfigured_handle(&outcome)?;
                self.configured = Some(ConfiguredHandle {
                    generation: configuration.generation,
                    handle,
                });
                handle
            }
        };
        Ok(ReadyInstance {
            store: &mut self.store,
            world,
            configured: Some(handle),
        })
    }
}

/// Extracts the handle from the outcome of configuring a further instance. Another instance has
/// accepted the same configuration, so an error here ends the call.
fn reconfigured_handle(outcome: &ConfigureOutcome) -> wasmtime::Result<ResourceAny> {
    let error = outcome
        .diagnostics
        .iter()
        .find(|diagnostic| is_error(diagnostic));
    let reason = match (error, outcome.configured) {
        (None, Some(handle)) => return Ok(handle),
        (None, None) => "it returned no configured provider",
        (Some(error), _) => error.summary.as_str(),
    };
    Err(wasmtime::Error::new(Refused(format!(
        "it accepted its configuration once, but rejected it for another \
         instance: {reason}"
    ))))
}

fn is_error(diagnostic: &crate::bindings::types::Diagnostic) -> bool {
    diagnostic.severity == crate::bindings::types::Severity::Error
}
