//! Which settings of a provider instance go into the fingerprints of its bodies.
//!
//! The location stands for the settings that spell it, and the login is kept apart. Credentials and
//! the settings of the transport are left out. Everything else counts as it is written.

use pravo_model::provider::ProviderFailure;
use pravo_model::settings::{Connection, SettingClasses};
use pravo_model::specification::Instance;
use pravo_model::{Location, Path, Value};

use super::routes::{self, ServerRoute};
use super::stored;
use crate::providers::pool::ProviderPool;
use crate::records::fingerprint::{LoginDigest, digest, provider};
use crate::records::settings::{Digests, VERSION};
use crate::shape::Shape;

/// What an instance adds to the fingerprints of its bodies.
pub(crate) struct FingerprintContribution {
    pub(super) settings: Vec<u8>,
    /// `None` if the provider's settings have no classes.
    pub(super) login: Option<LoginDigest>,
    /// What the instance would add if its settings had no classes, as in releases up to 0.5. `None`
    /// if they have none.
    pub(super) earlier: Option<Vec<u8>>,
}

/// The settings of an instance, wherever they come from.
struct InstanceSettings {
    config: Value,
    selectors: Vec<(String, String)>,
    location: Option<Location>,
    connection: Connection,
}

impl InstanceSettings {
    /// Gathers the settings of an instance. Nothing in the result depends on the `hidden` parts of
    /// its configuration.
    fn of(pool: &ProviderPool, instance: &Instance, hidden: &[Path]) -> Self {
        let providers = pool.providers();
        let binding = &instance.binding;
        let config = routes::without(instance.config.clone(), hidden);
        let mut connection = providers.connection(binding, &config);
        let Some(route) = ServerRoute::of(pool, instance) else {
            return Self {
                selectors: providers.selectors(binding),
                location: providers.location(binding, &config),
                config,
                connection,
            };
        };
        // Selectors and endpoints may hold the address, which a route leaves out.
        connection.endpoints.clear();
        Self {
            config: routes::without(config, &route.settings),
            selectors: Vec::new(),
            location: Some(route.location),
            connection,
        }
    }

    fn attributes(&self) -> impl Iterator<Item = (&str, &Value)> {
        let entries = self.config.as_map().into_iter().flatten();
        entries.map(|(name, value)| (name.as_str(), value))
    }
}

/// Computes what an instance adds to the fingerprints of its bodies. Returns `None` if its
/// configuration is still unknown.
///
/// `settings` decides whether a body counts as edited. If the provider's settings have classes,
/// those that only choose a login are hashed apart, so that a record shows whether only the login
/// has changed. Records store the result, so a change to what is hashed makes existing resources
/// look edited.
pub(crate) fn fingerprint(
    key: &[u8; 32],
    pool: &ProviderPool,
    instance: &Instance,
) -> Result<Option<FingerprintContribution>, ProviderFailure> {
    let providers = pool.providers();
    let package = &instance.binding.package;
    let code = providers.hash(package)?;
    let schema = providers.schema(package)?;
    // An unknown credential also makes the fingerprint unknown.
    if routes::lasting_config(instance).is_none() {
        return Ok(None);
    }

    let settings = InstanceSettings::of(pool, instance, &instance.ephemeral);
    // Credentials rotate while the objects stay the same.
    let credentials = providers.credentials(package);
    // Hashes the provider's code, and the settings whose names `counts` accepts.
    let hash = |counts: &dyn Fn(&str) -> bool| {
        let others = settings.attributes().filter(|(name, _)| !counts(name));
        let mut left_out = credentials.clone();
        left_out.extend(others.map(|(name, _)| Path::attribute(name)));
        let shape = Shape::from(&schema.provider);
        let mut bytes = provider(key, &code, shape, &settings.config, &left_out)?;
        let selectors = settings.selectors.iter().filter(|(name, _)| counts(name));
        bytes.extend(hash_pairs(
            key,
            selectors.map(|(name, value)| (name, value)),
        ));
        Some(bytes)
    };

    let location = settings.location.as_ref();
    let address: Vec<_> = location
        .into_iter()
        .flat_map(|one| hash_address(key, one))
        .collect();
    let login = hash_pairs(key, location.into_iter().flat_map(|one| &one.login));
    let classes = settings.connection.classes;

    // This is a closure so that `?` can give up on an unknown value.
    let contribution = || {
        let mut all = hash(&|_| true)?;
        if ServerRoute::of(pool, instance).is_some() {
            all.extend(&login);
        }
        all.extend(&address);
        if classes == SettingClasses::NONE {
            return Some(FingerprintContribution {
                settings: all,
                login: None,
                earlier: None,
            });
        }

        let mut unclassed = hash(&|name| !classes.contains(name))?;
        unclassed.extend(&address);
        unclassed.extend(hash_pairs(key, &settings.connection.endpoints));
        let login = digest(key, &[&hash(&|name| classes.is_login(name))?, &login], []);
        Some(FingerprintContribution {
            settings: unclassed,
            login: login.first_chunk().copied(),
            earlier: Some(all),
        })
    };
    Ok(contribution())
}

fn hash_pairs<'a>(
    key: &[u8; 32],
    pairs: impl IntoIterator<Item = (&'a String, &'a String)>,
) -> Vec<u8> {
    pairs
        .into_iter()
        .flat_map(|(name, value)| digest(key, &[name.as_bytes(), value.as_bytes()], []))
        .collect()
}

/// A digest of the address and the servers of a location, without its login.
fn hash_address(key: &[u8; 32], location: &Location) -> [u8; 16] {
    let servers = location.servers.clone().unwrap_or_default();
    let hosts: Vec<_> = servers.granted.iter().map(ToString::to_string).collect();
    let settings = location.address.iter().chain(&servers.settings);
    let parts = settings
        .flat_map(|(name, value)| [name, value])
        .chain(&hosts);
    let parts: Vec<&[u8]> = parts.map(String::as_bytes).collect();
    digest(key, &parts, [])
}

/// A digest of each setting that may change the objects, apart from secret ones. `None` if the
/// configuration is still unknown.
pub(crate) fn digests(pool: &ProviderPool, instance: &Instance) -> Option<Digests> {
    let providers = pool.providers();
    let package = &instance.binding.package;
    let config = routes::lasting_config(instance)?;
    let mut hidden = stored::secrets(providers, package, &config, &instance.sensitive);
    hidden.extend_from_slice(&instance.ephemeral);
    let settings = InstanceSettings::of(pool, instance, &hidden);
    let counts = |name: &str| !settings.connection.classes.contains(name);

    let mut digests = Digests::default();
    digests.add(VERSION, &providers.hash(package).ok()?.into());
    for (name, value) in settings.attributes() {
        if counts(name) && !value.is_null() && *value != Value::List(Vec::new()) {
            digests.add(name, value);
        }
    }
    for (name, value) in settings.selectors.iter().filter(|(name, _)| counts(name)) {
        digests.add(name, &value.as_str().into());
    }
    for (name, value) in settings.location.iter().flat_map(|one| &one.address) {
        digests.add(name, &value.as_str().into());
    }
    for (service, url) in &settings.connection.endpoints {
        digests.add("endpoints", &format!("{service} {url}").into());
    }
    Some(digests)
}
