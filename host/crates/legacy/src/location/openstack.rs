//! The project and the region that OpenStack's provider takes from its variables or `clouds.yaml`.
//!
//! One login names a project by its ID, another by its name, and an application credential not at
//! all. So these are details of the location, whose address comes from `generic`.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::settings::ProviderSettings;
use super::{generic, location_from, server};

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
    project_domain_id: Option<String>,
    project_domain_name: Option<String>,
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
            with_project_from_variables(cloud.auth, settings)
        }
        None => Auth {
            project_id: settings.get("tenant_id", &["OS_TENANT_ID", "OS_PROJECT_ID"]),
            project_name: settings.get("tenant_name", &["OS_TENANT_NAME", "OS_PROJECT_NAME"]),
            // The address has the others.
            ..Auth::default()
        },
    };
    let name = auth.project_name.map(|name| name.to_lowercase());
    let endpoint = auth.auth_url.as_deref().map(generic::server_as_in_address);
    location_from([
        // A login without the file has these three in its address, under the same names.
        ("auth_url", endpoint),
        ("project_domain_id", auth.project_domain_id),
        ("project_domain_name", auth.project_domain_name),
        ("identity service", Some(server::origins(auth.auth_url))),
        ("project", name),
        ("project ID", auth.project_id),
        ("region", region),
    ])
    .address
}

/// Completes the login of a cloud, whose file may leave the project to the environment. A name in
/// the environment selects nothing if the project has an ID.
fn with_project_from_variables(mut auth: Auth, settings: &ProviderSettings<'_>) -> Auth {
    if auth.project_id.is_none() {
        auth.project_id = settings.variable(&["OS_PROJECT_ID", "OS_TENANT_ID"]);
    }
    if auth.project_id.is_none() && auth.project_name.is_none() {
        auth.project_name = settings.variable(&["OS_PROJECT_NAME", "OS_TENANT_NAME"]);
    }
    auth
}

/// An entry of the first `clouds.yaml` that exists, or else of the first `clouds.yml`.
fn cloud(settings: &ProviderSettings<'_>, name: &str) -> Option<Cloud> {
    let usual = ["clouds.yaml", "clouds.yml"].into_iter().flat_map(|file| {
        [
            Some(file.to_owned()),
            settings.usual(&format!("~/.config/openstack/{file}")),
            Some(format!("/etc/openstack/{file}")),
        ]
    });
    let named = settings.variable(&["OS_CLIENT_CONFIG_FILE"]);
    let files = named.into_iter().chain(usual.flatten());
    let mut texts = files.map(|path| settings.read(&path));
    let mut all: Clouds = serde_saphyr::from_str(&texts.find(|text| !text.is_empty())?).ok()?;
    all.clouds.remove(name)
}
