//! Where the objects of a provider instance live.

use pravo_model::capability::{Allow, ClusterSelector};
use pravo_model::provider::{ProviderBinding, Providers};
use pravo_model::{Location, Value};

use super::LockedProviders;

/// The attributes that choose a kubeconfig's context and its default namespace. Only the server that they lead to counts.
const CLUSTER_SETTINGS: [&str; 3] = ["kubeconfig", "context", "namespace"];

/// `None` also if the provider cannot be had, which whoever starts it reports.
pub(super) fn of(providers: &LockedProviders, binding: &ProviderBinding, config: &Value) -> Option<Location> {
    let schema = providers.schema(&binding.package).ok()?;
    let environment = providers.loader.environment();
    let allow = Allow::parse(&binding.allow).ok()?;
    if let Some(binary) = providers.binaries.get(&binding.package).ok()? {
        return pravo_legacy::location(&binary.name, &allow, providers.loader.directory(), &schema.provider, config, environment);
    }
    let locked = &providers.package(&binding.package).ok()?.pinned.locked;
    let grants = allow.effective(&locked.needs, &locked.approved).unwrap_or_else(|_| locked.approved.clone());
    let name = locked.package.short();
    if !locked.needs.kubeconfig {
        return pravo_legacy::component_location(&name, &grants, &schema.provider, config, environment);
    }
    let mut others = schema.provider.clone();
    others.attributes.retain(|name, _| !CLUSTER_SETTINGS.contains(&name.as_str()));
    let mut location = pravo_legacy::component_location(&name, &grants, &others, config, environment).unwrap_or_default();
    let context = ClusterSelector::of(config).and_then(|selector| providers.loader.select_cluster(&selector, &locked.approved).ok());
    location.address.extend(context.map(|context| ("server".to_owned(), context.cluster().server.clone())));
    Some(location)
}
