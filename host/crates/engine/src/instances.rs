//! Provider instances of a conversation, and those that only the state knows.

use std::collections::HashMap;
use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_model::provider::{ProviderBinding, ProviderFailure, Providers};
use pravo_model::specification::{Body, Instance, InstanceId};
use pravo_model::state::InstanceRecord;
use pravo_model::{Address, Dependencies, Value, json};

use crate::fingerprint::{self, Fingerprints};
use crate::pool::{Pool, Slot};
use crate::shape::{Shape, clear};
use crate::subject::Subject;

/// One instance of the specification.
pub(crate) struct ProviderInstance {
    pub(crate) instance: Instance,
    pub(crate) binding: Arc<ProviderBinding>,
    /// What fingerprints hold of it; `None` where its configuration is not known.
    pub(crate) fingerprint: Option<Vec<u8>>,
}

impl ProviderInstance {
    /// The type of a body of this instance, with the secrets of both hidden.
    pub(crate) fn subject(&self, pool: &Pool, body: &Body) -> Result<Subject, Diagnostic> {
        let mut subject = Subject::new(pool, &self.binding, body.kind, &body.type_name, &body.address)?.hiding(body);
        subject.reporter.hide(&self.instance.config, &self.instance.sensitive);
        subject.reporter.hide(&self.instance.config, &self.instance.ephemeral);
        Ok(subject)
    }

    /// What a body of this instance depends on directly.
    pub(crate) fn dependencies(&self, body: &Body) -> Dependencies {
        body.references.union(&body.depends_on).union(&self.instance.dependencies).without(&body.address)
    }

    /// The fingerprints of a body of this instance; `None` while either holds unknowns.
    pub(crate) fn fingerprints(&self, key: &[u8; 32], shape: Shape<'_>, body: &Body) -> Option<Fingerprints> {
        self.fingerprints_at(&self.instance.address, key, shape, body)
    }

    /// The same as if the instance had another address.
    pub(crate) fn fingerprints_at(&self, instance: &Address, key: &[u8; 32], shape: Shape<'_>, body: &Body) -> Option<Fingerprints> {
        let Body { kind, type_name, config, ephemeral, sensitive, .. } = body;
        let input = fingerprint::Input {
            kind: *kind,
            type_name,
            provider: self.fingerprint.as_deref()?,
            instance: instance.as_str(),
            shape,
            config,
            ephemeral,
            sensitive,
        };
        let exact = fingerprint::fingerprint(key, &input)?;
        Some(Fingerprints::new(key, exact, &body.meta.ignore_changes))
    }
}

/// All instances.
#[derive(Default)]
pub(crate) struct Instances {
    by_id: HashMap<InstanceId, Arc<ProviderInstance>>,
    by_address: HashMap<Address, InstanceId>,
    stored: HashMap<Address, InstanceRecord>,
}

impl Instances {
    /// With what the state remembers.
    pub(crate) fn new(stored: Vec<(Address, InstanceRecord)>) -> Self {
        Self { stored: stored.into_iter().collect(), ..Self::default() }
    }

    /// An instance was found in the specification.
    pub(crate) fn add(&mut self, instance: Instance, fingerprint: Option<Vec<u8>>) {
        self.by_address.insert(instance.address.clone(), instance.id);
        let binding = Arc::new(instance.binding.clone());
        self.by_id.insert(instance.id, Arc::new(ProviderInstance { instance, binding, fingerprint }));
    }

    pub(crate) fn get(&self, id: InstanceId) -> Option<&Arc<ProviderInstance>> {
        self.by_id.get(&id)
    }

    /// Whether the specification or the state knows an instance at an address.
    pub(crate) fn has(&self, address: &Address) -> bool {
        self.by_address.contains_key(address) || self.stored.contains_key(address)
    }

    /// The instance at an address of the specification.
    pub(crate) fn at(&self, address: &Address) -> Option<&Arc<ProviderInstance>> {
        self.get(*self.by_address.get(address)?)
    }

    /// Whether the last configuration of an instance read one of these.
    pub(crate) fn reads(&self, instance: &Address, addresses: &[Address]) -> bool {
        self.stored.get(instance).is_some_and(|record| record.dependencies.iter().any(|address| addresses.contains(address)))
    }

    /// The slot that a record's object is reached through: the instance's of the specification where its configuration is
    /// known, else its last configuration, else any instance of the same provider package.
    pub(crate) fn slot_for_record(&self, pool: &Pool, address: &Address, binding: &ProviderBinding) -> Option<Arc<Slot>> {
        let fits = |provider: &&Arc<ProviderInstance>| provider.binding.package == binding.package && provider.instance.config.is_wholly_known();
        if let Some(provider) = self.at(address).filter(fits) {
            return Some(slot(pool, provider));
        }
        let stored = |address: &Address, record: &InstanceRecord| {
            let config = restore(pool.providers(), record)?;
            Some(pool.slot(&record.binding, Some(config), address, &record.sensitive))
        };
        if let Some(record) = self.stored.get(address).filter(|record| record.binding.package == binding.package) {
            return stored(address, record);
        }
        let mut fitting: Vec<&Arc<ProviderInstance>> = self.by_id.values().filter(fits).collect();
        fitting.sort_by_key(|provider| provider.instance.id);
        if let [only] = fitting.as_slice() {
            return Some(slot(pool, only));
        }
        None
    }

    /// Configurations that the state does not have as they are now; those that are not known yet are left out.
    pub(crate) fn changed(&self, pool: &Pool) -> Vec<(Address, InstanceRecord)> {
        let mut changed: Vec<(Address, InstanceRecord)> = self
            .by_id
            .values()
            .filter_map(|provider| Some((provider.instance.address.clone(), record(pool.providers(), &provider.instance)?)))
            .filter(|(address, record)| self.stored.get(address) != Some(record))
            .collect();
        changed.sort_by(|a, b| a.0.as_str().cmp(b.0.as_str()));
        changed
    }

    /// Addresses of instances that only the state knows.
    pub(crate) fn left(&self) -> Vec<Address> {
        let mut left: Vec<Address> = self.stored.keys().filter(|address| !self.by_address.contains_key(*address)).cloned().collect();
        left.sort_by(|a, b| a.as_str().cmp(b.as_str()));
        left
    }
}

/// The slot of an instance whose configuration is known.
pub(crate) fn slot(pool: &Pool, provider: &ProviderInstance) -> Arc<Slot> {
    slot_of(pool, &provider.instance)
}

/// The slot of an instance as the specification announced it.
pub(crate) fn slot_of(pool: &Pool, instance: &Instance) -> Arc<Slot> {
    let Instance { binding, config, address, sensitive, ephemeral, .. } = instance;
    pool.slot(binding, Some(config.clone()), address, &[sensitive.as_slice(), ephemeral].concat())
}

/// What fingerprints hold of the provider of an instance; `None` where its configuration is not known yet.
pub(crate) fn fingerprint(key: &[u8; 32], providers: &dyn Providers, instance: &Instance) -> Result<Option<Vec<u8>>, ProviderFailure> {
    let package = &instance.binding.package;
    let (code, schema) = (providers.hash(package)?, providers.schema(package)?);
    let shape = Shape::from(&schema.provider);
    // Credentials rotate while the objects stay the same. One that is unknown still makes the fingerprint unknown.
    let mut left_out = providers.credentials(package);
    left_out.retain(|path| instance.config.get(path).is_some_and(Value::is_wholly_known));
    left_out.extend_from_slice(&instance.ephemeral);
    let selectors = providers.selectors(&instance.binding);
    let selectors = selectors.iter().flat_map(|(name, value)| fingerprint::digest(key, &[name.as_bytes(), value.as_bytes()], []));
    Ok(fingerprint::provider(key, &code, shape, &instance.config, &left_out).map(|provider| provider.into_iter().chain(selectors).collect()))
}

/// The error for an instance whose provider is not there.
pub(crate) fn unavailable(failure: ProviderFailure) -> Diagnostic {
    Diagnostic::error("provider.unavailable", failure.message).with_detail(failure.detail)
}

/// The configuration as the state keeps it; `None` where it is not known yet.
fn record(providers: &dyn Providers, instance: &Instance) -> Option<InstanceRecord> {
    let mut config = instance.config.clone();
    instance.ephemeral.iter().for_each(|path| clear(&mut config, path.steps()));
    if !config.is_wholly_known() {
        return None;
    }
    let schema = providers.schema(&instance.binding.package).ok()?;
    let complete = Shape::from(&schema.provider).complete(&config);
    let bytes = json::encode_bytes(&complete, &schema.provider.value_type()).ok()?;
    Some(InstanceRecord {
        binding: instance.binding.clone(),
        config: String::from_utf8(bytes).ok()?,
        sensitive: instance.sensitive.clone(),
        dependencies: instance.dependencies.clone(),
    })
}

/// A stored configuration as a value in which what is not set is left out.
fn restore(providers: &dyn Providers, record: &InstanceRecord) -> Option<Value> {
    let schema = providers.schema(&record.binding.package).ok()?;
    let config = json::decode_bytes(record.config.as_bytes(), &schema.provider.value_type()).ok()?;
    match config {
        Value::Map(entries) => Some(Value::Map(entries.into_iter().filter(|(_, value)| !value.is_null()).collect())),
        _ => None,
    }
}
