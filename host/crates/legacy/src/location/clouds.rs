//! The project of Google's providers, and the subscription or tenant of Azure's.

use pravo_model::Location;
use serde_json::Value as Json;

use super::settings::ProviderSettings;
use super::{location_from, server};

/// The project, the region and the custom endpoints of Google's providers.
pub(crate) fn google(settings: &ProviderSettings<'_>) -> Location {
    let attributes = settings
        .config
        .as_map()
        .into_iter()
        .flat_map(|entries| entries.iter().map(|(name, _)| name.to_string()));
    let variables = settings
        .variable_names()
        .filter_map(|name| Some(name.strip_prefix("GOOGLE_")?.to_lowercase()));
    let overrides = attributes
        .chain(variables)
        .filter(|name| name.ends_with("_custom_endpoint"));
    let endpoints = overrides
        .filter_map(|name| settings.get(&name, &[&format!("GOOGLE_{}", name.to_uppercase())]));

    let project = settings.get(
        "project",
        &[
            "GOOGLE_PROJECT",
            "GOOGLE_CLOUD_PROJECT",
            "GCLOUD_PROJECT",
            "CLOUDSDK_CORE_PROJECT",
        ],
    );
    let region = settings.get(
        "region",
        &["GOOGLE_REGION", "GCLOUD_REGION", "CLOUDSDK_COMPUTE_REGION"],
    );
    let universe = settings
        .get("universe_domain", &[])
        .filter(|domain| domain != "googleapis.com");
    location_from([
        ("project", project),
        ("region", region),
        ("universe", universe),
        ("endpoints", Some(server::origins(endpoints))),
    ])
}

/// The subscription of Azure's providers. A subscription belongs to one tenant, so the tenant would
/// add nothing.
pub(crate) fn azure(settings: &ProviderSettings<'_>) -> Location {
    in_azure(settings, "subscription", azure_subscription(settings))
}

/// The configured subscription, or else the one that the Azure CLI has selected.
pub(crate) fn azure_subscription(settings: &ProviderSettings<'_>) -> Option<String> {
    settings
        .get("subscription_id", &["ARM_SUBSCRIPTION_ID"])
        .or_else(|| default_of_the_cli(settings, "id"))
}

/// The tenant of the provider for Entra ID.
pub(crate) fn entra(settings: &ProviderSettings<'_>) -> Location {
    let tenant = settings
        .get("tenant_id", &["ARM_TENANT_ID"])
        .or_else(|| default_of_the_cli(settings, "tenantId"));
    in_azure(settings, "tenant", tenant)
}

/// A location with `id` under the name `key`, and with the cloud if that is not the public one.
fn in_azure(settings: &ProviderSettings<'_>, key: &str, id: Option<String>) -> Location {
    let environment = settings
        .get("environment", &["ARM_ENVIRONMENT"])
        .map(|name| name.to_lowercase());
    let metadata_host = settings
        .get("metadata_host", &["ARM_METADATA_HOSTNAME"])
        .map(|host| server::url(&host, "https"));
    let manager = settings.within("endpoint").get(
        "resource_manager_endpoint",
        &["ARM_RESOURCE_MANAGER_ENDPOINT"],
    );
    location_from([
        (key, id.map(|id| id.to_lowercase())),
        (
            "environment",
            metadata_host
                .or(environment.filter(|name| !matches!(name.as_str(), "public" | "global"))),
        ),
        ("endpoints", Some(server::origins(manager))),
    ])
}

/// A field of the subscription that `az account set` chose.
fn default_of_the_cli(settings: &ProviderSettings<'_>, field: &str) -> Option<String> {
    if settings.flag("use_cli", &["ARM_USE_CLI"]) == Some(false) {
        return None;
    }
    let directory = settings
        .variable(&["AZURE_CONFIG_DIR"])
        .or_else(|| settings.usual("~/.azure"))?;
    let profile: Json =
        serde_json::from_str(&settings.read(&format!("{directory}/azureProfile.json"))).ok()?;
    let chosen = profile
        .get("subscriptions")?
        .as_array()?
        .iter()
        .find(|entry| entry.get("isDefault") == Some(&Json::Bool(true)))?;
    chosen.get(field)?.as_str().map(str::to_owned)
}
