//! The project and the region that OpenStack's provider takes from its variables or `clouds.yaml`.
//!
//! One login names a project by its ID, another by its name, and an application credential not at
//! all. So these are details of the location, whose address comes from `generic`.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::settings::ProviderSettings;
use super::{location_from, server};

#[derive(Deserialize)]
struct Clouds {
    clouds: BTreeMap<String, Cloud>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Cloud {
    auth: Auth,
    region_name: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Auth {
    auth_url: Option<String>,
    project_id: Option<String>,
    project_name: Option<String>,
}

/// The project, the region and the identity service, from the selected cloud or else from the
/// settings.
pub(crate) fn details(settings: &ProviderSettings<'_>) -> BTreeMap<String, String> {
    let mut region = settings.get("region", &["OS_REGION_NAME"]);
    let auth = match settings.get("cloud", &["OS_CLOUD"]) {
        Some(name) => {
            // The provider itself reports a file that is invalid or lacks the cloud.
            let cloud = cloud(settings, &name).unwrap_or_default();
            region = region.or(cloud.region_name);
            cloud.auth
        }
        None => Auth {
            // The address has it.
            auth_url: None,
            project_id: settings.get("tenant_id", &["OS_TENANT_ID", "OS_PROJECT_ID"]),
            project_name: settings.get("tenant_name", &["OS_TENANT_NAME", "OS_PROJECT_NAME"]),
        },
    };
    let name = auth.project_name.map(|name| name.to_lowercase());
    location_from([
        ("identity service", Some(server::origins(auth.auth_url))),
        ("project", name),
        ("project ID", auth.project_id),
        ("region", region),
    ])
    .address
}

/// An entry of the first `clouds.yaml` that exists.
fn cloud(settings: &ProviderSettings<'_>, name: &str) -> Option<Cloud> {
    let files = [
        settings.variable(&["OS_CLIENT_CONFIG_FILE"]),
        Some("clouds.yaml".to_owned()),
        settings.usual("~/.config/openstack/clouds.yaml"),
        Some("/etc/openstack/clouds.yaml".to_owned()),
    ];
    let mut texts = files.iter().flatten().map(|path| settings.read(path));
    let mut all: Clouds = serde_saphyr::from_str(&texts.find(|text| !text.is_empty())?).ok()?;
    all.clouds.remove(name)
}
