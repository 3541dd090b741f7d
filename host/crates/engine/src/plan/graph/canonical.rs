//! Provider instances that reach the same objects, such as two for one cluster with different
//! default namespaces.

use std::collections::{BTreeMap, HashMap};

use pravo_model::Address;
use pravo_model::provider::ProviderBinding;

use crate::providers::instances::ProviderInstances;
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;
use crate::records::location::AUTHORITY;

/// What is needed to look up the type of a record, and where its instance points.
#[derive(Clone, Copy)]
pub(crate) struct KnownProviders<'a> {
    pub(crate) pool: &'a ProviderPool,
    pub(crate) instances: &'a ProviderInstances,
}

/// A provider package, and the address and the login of a location.
type LocationKey = (String, BTreeMap<String, String>, BTreeMap<String, String>);

/// Maps each instance to the first one that was seen with the same provider and location.
#[derive(Default)]
pub(crate) struct CanonicalInstances {
    by_instance: HashMap<Address, Address>,
    by_site: HashMap<LocationKey, Address>,
}

impl CanonicalInstances {
    /// The instance that stands for `instance` and all others with the same location. For a type
    /// that does not identify its objects, each instance stands for itself.
    pub(crate) fn of(
        &mut self,
        providers: KnownProviders<'_>,
        subject: &Subject,
        instance: &Address,
    ) -> Address {
        if !subject.features().identifies_objects {
            return instance.clone();
        }
        let canonical = self.by_instance.entry(instance.clone()).or_insert_with(|| {
            match site(providers, instance, &subject.binding) {
                Some(site) => self
                    .by_site
                    .entry(site)
                    .or_insert_with(|| instance.clone())
                    .clone(),
                None => instance.clone(),
            }
        });
        canonical.clone()
    }
}

/// Where a provider instance points. `None` if it cannot be configured or has no address.
fn site(
    providers: KnownProviders<'_>,
    instance: &Address,
    binding: &ProviderBinding,
) -> Option<LocationKey> {
    let slot = providers
        .instances
        .slot_for_record(providers.pool, instance, binding)?;
    let location = providers
        .pool
        .site(&slot)
        .location()
        .filter(|location| !location.address.is_empty())?;

    let mut address = location.address.clone();
    address.extend(
        location
            .servers
            .iter()
            .flat_map(|servers| servers.settings.clone()),
    );

    // Within one run, an address leads to one cluster, however its certificate is checked.
    let mut login = location.login.clone();
    login.remove(AUTHORITY);
    Some((binding.package.clone(), address, login))
}
