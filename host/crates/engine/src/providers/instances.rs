//! The provider instances of a specification, and those that exist only in the state.
//!
//! No resource is sent to a provider whose configuration is unknown or depends on changes that are
//! not applied yet.

pub(crate) mod logins;
mod passed;
pub(crate) mod routes;
pub(crate) mod settings;
pub(crate) mod stored;

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use pravo_diag::Diagnostic;
use pravo_model::provider::{ProviderBinding, ProviderFailure};
use pravo_model::settings::Connection;
use pravo_model::specification::{Instance, InstanceId, Kind};
use pravo_model::state::{InstanceRecord, StateError, StateView};
use pravo_model::{Address, Dependencies, Path, Value};

pub(crate) use self::passed::PassedInstances;
use self::routes::ServerRoute;
use self::settings::FingerprintContribution;
pub(crate) use self::settings::fingerprint;
use crate::bodies::Body;
use crate::providers::pool::{ProviderPool, ProviderSlot, RunningProvider};
use crate::providers::subject::Subject;
use crate::records::fingerprint::{self, Fingerprints, LoginDigest};
use crate::records::imported::is_synced;
use crate::shape::Shape;

/// One instance of the specification.
pub(crate) struct ProviderInstance {
    pub(crate) instance: Instance,
    pub(crate) binding: Arc<ProviderBinding>,
    /// Its contribution to the fingerprints of its bodies. `None` if its configuration is unknown.
    fingerprint: Option<FingerprintContribution>,
    connection: OnceLock<Connection>,
    secrets: OnceLock<Vec<Path>>,
    settings_digest: OnceLock<[u8; 16]>,
}

impl ProviderInstance {
    /// The subject for a body of this instance, with the secrets of both hidden.
    pub(crate) fn subject(&self, pool: &ProviderPool, body: &Body) -> Result<Subject, Diagnostic> {
        let mut subject = Subject::new(
            pool,
            &self.binding,
            body.kind,
            &body.type_name,
            &body.address,
        )?
        .hiding(body);
        self.hide_secrets(pool, &mut subject);
        Ok(subject)
    }

    /// Keeps the secrets of the configuration out of a subject's messages and shown attributes.
    pub(crate) fn hide_secrets(&self, pool: &ProviderPool, subject: &mut Subject) {
        let Instance {
            binding,
            config,
            sensitive,
            ..
        } = &self.instance;
        let secrets = self.secrets.get_or_init(|| {
            stored::recognisable_secrets(pool.providers(), &binding.package, config, sensitive)
        });
        subject.hide(config, secrets);
        subject.hide(config, &self.instance.ephemeral);
    }

    pub(crate) fn connection(&self, pool: &ProviderPool) -> &Connection {
        self.connection.get_or_init(|| {
            pool.providers()
                .connection(&self.binding, &self.instance.config)
        })
    }

    /// Whether this instance belongs to the package of `binding`, and its configuration is known.
    fn can_serve(&self, binding: &ProviderBinding) -> bool {
        self.binding.package == binding.package && self.instance.config.is_wholly_known()
    }

    /// What a body of this instance depends on directly.
    pub(crate) fn dependencies(&self, body: &Body) -> Dependencies {
        body.references
            .union(&body.depends_on)
            .union(&self.instance.dependencies)
            .without(&body.address)
    }

    /// Identifies the values of a body and of its provider's settings, apart from credentials and
    /// ephemeral ones. Unlike a fingerprint it allows unknowns, and does not depend on the
    /// environment. `key` is that of the state.
    pub(crate) fn body_digest(&self, pool: &ProviderPool, key: &[u8; 32], body: &Body) -> [u8; 16] {
        let lasting = |config: &Value, left_out: &[Path]| match left_out {
            [] => fingerprint::digest(key, &[], [config]),
            _ => fingerprint::digest(key, &[], [&routes::without(config.clone(), left_out)]),
        };
        let settings = self.settings_digest.get_or_init(|| {
            let mut left_out = pool.providers().credentials(&self.binding.package);
            left_out.extend_from_slice(&self.instance.ephemeral);
            lasting(&self.instance.config, &left_out)
        });
        fingerprint::digest(
            key,
            &[settings, &lasting(&body.config, &body.ephemeral)],
            [],
        )
    }

    /// The fingerprints of a body of this instance, or `None` while either contains unknowns.
    pub(crate) fn fingerprints(
        &self,
        pool: &ProviderPool,
        key: &[u8; 32],
        shape: Shape<'_>,
        body: &Body,
    ) -> Option<Fingerprints> {
        self.fingerprints_at(&self.instance.address, pool, key, shape, body)
    }

    /// Like [`ProviderInstance::fingerprints`], but as if the instance had a different address.
    pub(crate) fn fingerprints_at(
        &self,
        instance: &Address,
        pool: &ProviderPool,
        key: &[u8; 32],
        shape: Shape<'_>,
        body: &Body,
    ) -> Option<Fingerprints> {
        let own = self.fingerprint.as_ref()?;
        self.fingerprints_with((&own.settings, own.login), instance, pool, key, shape, body)
    }

    /// The fingerprints that releases up to 0.5 give a body with the instance at this address, if
    /// they are different ones.
    pub(crate) fn earlier_fingerprints(
        &self,
        instance: &Address,
        pool: &ProviderPool,
        key: &[u8; 32],
        shape: Shape<'_>,
        body: &Body,
    ) -> Option<Fingerprints> {
        let earlier = self.fingerprint.as_ref()?.earlier.as_ref()?;
        self.fingerprints_with((earlier, None), instance, pool, key, shape, body)
    }

    /// Computes the fingerprints of a body, given what its provider's settings and login
    /// contribute.
    ///
    /// Returns `None` if the body has unknown values. The all-zero digest of files is a
    /// placeholder, which only has to differ from having none.
    fn fingerprints_with(
        &self,
        (provider, login): (&[u8], Option<LoginDigest>),
        instance: &Address,
        pool: &ProviderPool,
        key: &[u8; 32],
        shape: Shape<'_>,
        body: &Body,
    ) -> Option<Fingerprints> {
        let Body {
            kind,
            type_name,
            config,
            ephemeral,
            sensitive,
            ..
        } = body;

        // A data source that reads files is not pure, so it is read again anyway.
        let mut files = None;
        if *kind == Kind::Resource {
            let providers = pool.providers();
            // A record from before pravo listed a component's files must not match, so that it is
            // planned once to find them.
            let observed = providers
                .facts(&self.binding.package)
                .has_input_directory
                .then_some([0; 32]);
            files = providers
                .input_digest(&self.binding, type_name, config)
                .or(observed);
        }

        let input = fingerprint::FingerprintInput {
            kind: *kind,
            type_name,
            provider,
            instance: instance.as_str(),
            shape,
            config,
            ephemeral,
            sensitive,
            files,
        };
        let exact = fingerprint::fingerprint(key, &input)?;
        Some(Fingerprints::new(
            key,
            exact,
            &body.meta.ignore_changes,
            login,
        ))
    }
}

/// The provider instances of the specification, and the last configurations that the state has.
#[derive(Default)]
pub(crate) struct ProviderInstances {
    by_id: HashMap<InstanceId, Arc<ProviderInstance>>,
    by_address: HashMap<Address, InstanceId>,
    passed: PassedInstances,
    stored: HashMap<Address, InstanceRecord>,
    is_encrypted: bool,
    /// Whether records come from Terraform's state, which has no configurations.
    pub(crate) is_synced: bool,
}

/// The configurations hold credentials, so only the addresses are shown.
impl std::fmt::Debug for ProviderInstances {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_set()
            .entries(self.by_address.keys())
            .finish()
    }
}

impl ProviderInstances {
    /// Starts with the instances that are stored in the state.
    pub(crate) fn new(state: &dyn StateView) -> Result<Self, StateError> {
        Ok(Self {
            stored: state.instances()?.into_iter().collect(),
            is_encrypted: state.is_encrypted(),
            is_synced: is_synced(state)?,
            ..Self::default()
        })
    }

    /// Adds an instance from the specification.
    pub(crate) fn add(&mut self, instance: Instance, fingerprint: Option<FingerprintContribution>) {
        self.by_address
            .insert(instance.address.clone(), instance.id);
        let binding = Arc::new(instance.binding.clone());
        self.by_id.insert(
            instance.id,
            Arc::new(ProviderInstance {
                instance,
                binding,
                fingerprint,
                connection: OnceLock::new(),
                secrets: OnceLock::new(),
                settings_digest: OnceLock::new(),
            }),
        );
    }

    /// Adds another name for an instance of the specification.
    pub(crate) fn add_passed(&mut self, copy: &Address, original: &Address) {
        self.passed.add(copy, original);
    }

    pub(crate) fn get(&self, id: InstanceId) -> Option<&Arc<ProviderInstance>> {
        self.by_id.get(&id)
    }

    /// The instances of the specification, in no order.
    pub(crate) fn specified(&self) -> impl Iterator<Item = &Instance> {
        self.by_id.values().map(|provider| &provider.instance)
    }

    /// Whether the specification or the state knows an instance at an address.
    pub(crate) fn has(&self, address: &Address) -> bool {
        self.at(address).is_some() || self.stored.contains_key(address)
    }

    /// The instance at an address of the specification.
    pub(crate) fn at(&self, address: &Address) -> Option<&Arc<ProviderInstance>> {
        self.get(*self.by_address.get(self.passed.resolve(address))?)
    }

    /// Whether the state has a configuration of an instance for this provider.
    pub(crate) fn has_stored(&self, address: &Address, binding: &ProviderBinding) -> bool {
        self.stored
            .get(address)
            .is_some_and(|record| record.binding.package == binding.package)
    }

    /// What the last configuration of an instance read.
    pub(crate) fn stored_dependencies(&self, address: &Address) -> impl Iterator<Item = &Address> {
        self.stored
            .get(address)
            .into_iter()
            .flat_map(|record| record.dependencies.iter())
    }

    /// What the last configurations of all instances read.
    pub(crate) fn all_stored_dependencies(&self) -> impl Iterator<Item = &Dependencies> {
        self.stored.values().map(|record| &record.dependencies)
    }

    /// The slot of an instance's last configuration, if the state has all of it.
    pub(crate) fn stored_slot(
        &self,
        pool: &ProviderPool,
        address: &Address,
        binding: &ProviderBinding,
    ) -> Option<Arc<ProviderSlot>> {
        let record = self
            .stored
            .get(address)
            .filter(|record| record.binding.package == binding.package)?;
        let slot = pool.slot(
            &record.binding,
            Some(stored::restore(pool.providers(), record)?),
            address,
            &record.sensitive,
        );
        pool.note_origins(&slot, address, &record.dependencies, &Default::default());
        Some(slot)
    }

    /// The slot of an instance of the specification, if it belongs to this provider and its
    /// configuration is known.
    pub(crate) fn current_slot(
        &self,
        pool: &ProviderPool,
        address: &Address,
        binding: &ProviderBinding,
    ) -> Option<Arc<ProviderSlot>> {
        self.at(address)
            .filter(|provider| provider.can_serve(binding))
            .map(|provider| slot(pool, provider))
    }

    /// The slot for accessing a record's object: that of its instance in the specification, or else
    /// that of the instance's last configuration. If neither exists, the specification's only
    /// instance of the provider is used.
    pub(crate) fn slot_for_record(
        &self,
        pool: &ProviderPool,
        address: &Address,
        binding: &ProviderBinding,
    ) -> Option<Arc<ProviderSlot>> {
        if self.has(address) {
            return self
                .current_slot(pool, address, binding)
                .or_else(|| self.stored_slot(pool, address, binding));
        }

        let mut candidates = self
            .by_id
            .values()
            .filter(|provider| provider.binding.package == binding.package);
        let only = candidates.next()?;
        if candidates.next().is_some() {
            return None;
        }
        // In Terraform, no configuration stands in for an alias, nor the other way round.
        let is_same =
            !self.is_synced || (is_default(address) && is_default(&only.instance.address));
        (is_same && only.can_serve(binding)).then(|| slot(pool, only))
    }

    /// Whether Terraform would give an instance an empty configuration: it is a default one, and
    /// nothing configures its provider any longer.
    pub(crate) fn is_implied(&self, address: &Address, package: &str) -> bool {
        self.is_synced
            && is_default(address)
            && !self.has(address)
            && self
                .specified()
                .all(|one| one.binding.package != package || !is_default(&one.address))
    }

    /// The slot with an empty configuration, if the instance [is implied](Self::is_implied).
    pub(crate) fn implied_slot(
        &self,
        pool: &ProviderPool,
        address: &Address,
        binding: &ProviderBinding,
    ) -> Option<Arc<ProviderSlot>> {
        self.is_implied(address, &binding.package)
            .then(|| pool.slot(binding, Some(Value::Map(Default::default())), address, &[]))
    }

    /// The instances of the specification whose providers are in use and have a location.
    pub(crate) fn started(&self, pool: &ProviderPool) -> HashMap<Address, Arc<RunningProvider>> {
        let has_started = pool.has_started();
        let known = self
            .by_id
            .values()
            .filter(|provider| has_started && provider.instance.config.is_wholly_known());
        let running = known.filter_map(|provider| {
            Some((
                provider.instance.address.clone(),
                slot(pool, provider).in_use()?,
            ))
        });
        running
            .filter(|(_, provider)| provider.site.location().is_some())
            .collect()
    }

    /// The configurations that differ from the stored ones. Those that are still unknown are left
    /// out.
    pub(crate) fn changed(&self, pool: &ProviderPool) -> Vec<(Address, InstanceRecord)> {
        let mut changed: Vec<(Address, InstanceRecord)> = self
            .by_id
            .values()
            .filter_map(|provider| {
                Some((
                    provider.instance.address.clone(),
                    stored::record(pool.providers(), &provider.instance, self.is_encrypted)?,
                ))
            })
            .filter(|(address, record)| !self.is_stored(pool, address, record))
            .collect();
        changed.sort_by(|a, b| a.0.as_str().cmp(b.0.as_str()));
        changed
    }

    /// Whether the state has this configuration, perhaps with another confirmed address.
    fn is_stored(&self, pool: &ProviderPool, address: &Address, record: &InstanceRecord) -> bool {
        let Some(stored) = self.stored.get(address) else {
            return false;
        };
        let route = || ServerRoute::of(pool, &self.at(address)?.instance);
        stored == record
            || route().is_some() && stored::differ_only_in_address(pool.providers(), stored, record)
    }

    /// Addresses of instances that only the state knows, or that are copies now.
    pub(crate) fn left(&self) -> Vec<Address> {
        let mut left: Vec<Address> = self
            .stored
            .keys()
            .filter(|address| !self.by_address.contains_key(*address))
            .cloned()
            .collect();
        left.sort_by(|a, b| a.as_str().cmp(b.as_str()));
        left
    }
}

/// Whether an instance of a Terraform project is in the root module and has no alias:
/// `$provider.aws`.
fn is_default(instance: &Address) -> bool {
    instance.segments().len() == 2
}

/// The slot of an instance whose configuration is known.
pub(crate) fn slot(pool: &ProviderPool, provider: &ProviderInstance) -> Arc<ProviderSlot> {
    slot_of(pool, &provider.instance)
}

/// The slot of an instance as the specification announced it.
pub(crate) fn slot_of(pool: &ProviderPool, instance: &Instance) -> Arc<ProviderSlot> {
    let Instance {
        binding,
        config,
        address,
        sensitive,
        ephemeral,
        dependencies,
        setting_dependencies,
        ..
    } = instance;
    let slot = pool.slot(
        binding,
        Some(config.clone()),
        address,
        &[sensitive.as_slice(), ephemeral].concat(),
    );
    pool.note_origins(&slot, address, dependencies, setting_dependencies);
    slot
}

/// The error for an instance whose provider is not available.
pub(crate) fn unavailable(failure: ProviderFailure) -> Diagnostic {
    Diagnostic::error("provider.unavailable", failure.message).with_detail(failure.detail)
}
