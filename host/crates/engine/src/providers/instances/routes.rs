//! The part of a configuration that only chooses among the confirmed addresses of a server.
//!
//! Fingerprints and the last configuration leave it out, so that those who take turns at different
//! addresses do not rewrite each other's records.

use pravo_model::provider::{ProviderBinding, Providers};
use pravo_model::specification::Instance;
use pravo_model::{Location, Path, Value};

use crate::providers::pool::ProviderPool;
use crate::records::location::{addresses_of, is_reached_by};
use crate::shape::clear;

/// An instance that points to a server with several addresses.
pub(super) struct ServerRoute {
    /// Its location, with the server's first address in place of its own.
    pub(super) location: Location,
    /// The attributes that select its own address.
    pub(super) settings: Vec<Path>,
}

impl ServerRoute {
    /// Finds the route of an instance. Returns `None` unless the instance points to a server with
    /// several confirmed addresses.
    pub(super) fn of(pool: &ProviderPool, instance: &Instance) -> Option<Self> {
        let server = pool.server(&instance.address)?;
        let config = lasting_config(instance)?;
        let mut location = pool.providers().location(&instance.binding, &config)?;
        if !server.is_open && !is_reached_by(&server.addresses, &location) {
            return None;
        }
        location.address.clone_from(&server.addresses.address);
        location.servers.clone_from(&server.addresses.servers);
        Some(Self {
            location,
            settings: address_settings(pool.providers(), &instance.binding, &config),
        })
    }
}

/// The configuration without its ephemeral values, if the rest is known.
pub(crate) fn lasting_config(instance: &Instance) -> Option<Value> {
    let config = without(instance.config.clone(), &instance.ephemeral);
    config.is_wholly_known().then_some(config)
}

/// Returns the attributes of a provider's configuration that select its address: those without
/// which the address would differ, and those that spell out a default of it.
pub(super) fn address_settings(
    providers: &dyn Providers,
    binding: &ProviderBinding,
    config: &Value,
) -> Vec<Path> {
    let address_of = |config: &Value| Some(addresses_of(&providers.location(binding, config)?));
    let Some(own) = address_of(config) else {
        return Vec::new();
    };
    let attributes = config.as_map().into_iter().flatten();
    attributes
        .filter(|(_, value)| !value.is_null())
        .filter_map(|(name, _)| {
            let path = Path::attribute(name.clone());
            let rest = without(config.clone(), std::slice::from_ref(&path));
            let selects =
                own.address.contains_key(name.as_str()) || address_of(&rest).as_ref() != Some(&own);
            selects.then_some(path)
        })
        .collect()
}

/// Returns `config` with the values at `paths` cleared.
pub(super) fn without(mut config: Value, paths: &[Path]) -> Value {
    for path in paths {
        clear(&mut config, path.steps());
    }
    config
}
