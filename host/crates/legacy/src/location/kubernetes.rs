//! The API server of the providers that are built on Kubernetes' Go client. They differ in how they
//! choose their kubeconfigs.

use pravo_model::{Location, Value};
use pravo_net::kubeconfig::lenient::{self, Outline};

use super::settings::ProviderSettings;
use super::{digest, server};

/// What the kubectl providers read if nothing names a kubeconfig.
pub(crate) const DEFAULT_KUBECONFIG: &str = "~/.kube/config";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum KubernetesClient {
    Kubernetes,
    Helm,
    Kubectl,
}

impl KubernetesClient {
    /// The settings that select the cluster, within the provider's whole configuration `outer`.
    pub(crate) fn settings<'a>(self, outer: &ProviderSettings<'a>) -> ProviderSettings<'a> {
        if self == Self::Helm {
            outer.within("kubernetes")
        } else {
            outer.clone()
        }
    }

    /// The paths of the kubeconfigs, as they are written.
    pub(crate) fn kubeconfigs(self, outer: &ProviderSettings<'_>) -> Vec<String> {
        let settings = self.settings(outer);
        let first_of = |variables: &[&str]| {
            let single = settings
                .get("config_path", variables)
                .map(|path| vec![path]);
            single
                .or_else(|| settings.list("config_paths"))
                .or_else(|| paths_variable(&settings))
        };
        match self {
            // Before version 3 this is a list of blocks. Since then, the variable overrides the
            // configuration and both attributes add up.
            Self::Helm if !matches!(outer.config.attribute("kubernetes"), Value::List(_)) => {
                paths_variable(&settings).unwrap_or_else(|| {
                    settings
                        .get("config_path", &["KUBE_CONFIG_PATH"])
                        .into_iter()
                        .chain(settings.list("config_paths").unwrap_or_default())
                        .collect()
                })
            }
            Self::Kubernetes | Self::Helm => first_of(&["KUBE_CONFIG_PATH"]).unwrap_or_default(),
            Self::Kubectl
                if settings.flag("load_config_file", &["KUBE_LOAD_CONFIG_FILE"]) == Some(false) =>
            {
                Vec::new()
            }
            Self::Kubectl => first_of(&["KUBE_CONFIG", "KUBECONFIG", "KUBE_CONFIG_PATH"])
                .unwrap_or_else(|| settings.usual(DEFAULT_KUBECONFIG).into_iter().collect()),
        }
    }

    /// The provider's API server and, for Helm, its storage driver unless that is the default.
    pub(crate) fn location(self, outer: &ProviderSettings<'_>) -> Location {
        let mut location = cluster(&self.settings(outer), &self.kubeconfigs(outer));
        if self == Self::Helm {
            // Helm finds only the releases that were stored with the same driver.
            let driver = outer
                .get("helm_driver", &["HELM_DRIVER"])
                .map(|driver| driver.to_lowercase().trim_end_matches('s').to_owned());
            location.address.extend(
                driver
                    .filter(|driver| driver != "secret")
                    .map(|driver| ("driver".to_owned(), driver)),
            );
        }
        location
    }
}

fn paths_variable(settings: &ProviderSettings<'_>) -> Option<Vec<String>> {
    settings
        .variable(&["KUBE_CONFIG_PATHS"])
        .map(|list| list.split(':').map(str::to_owned).collect())
}

/// A location with the API server: the configured host, or else the server in the kubeconfigs, or
/// else the cluster that pravo itself runs in.
fn cluster(settings: &ProviderSettings<'_>, kubeconfigs: &[String]) -> Location {
    let mut location = Location::default();
    let server = settings.get("host", &["KUBE_HOST"]).or_else(|| {
        let mut files = Vec::new();
        for text in kubeconfigs.iter().map(|path| settings.read(path)) {
            let Some(file) = Outline::parse(&text) else {
                // The provider may understand a file that pravo cannot parse. In that case, any
                // change to the file may mean a different cluster.
                location
                    .login
                    .insert("unreadable kubeconfig".to_owned(), digest(&text));
                return None;
            };
            files.push(file);
        }
        let context = settings.get("config_context", &["KUBE_CTX"]);
        let cluster = settings.get("config_context_cluster", &["KUBE_CTX_CLUSTER"]);
        lenient::server(&files, context.as_deref(), cluster.as_deref())
            .map(str::to_owned)
            .or_else(|| in_cluster_server(settings))
    });
    if let Some(server) = server {
        server::add(&mut location, "server", &server, "https");
    }
    location
}

fn in_cluster_server(settings: &ProviderSettings<'_>) -> Option<String> {
    let host = settings.variable(&["KUBERNETES_SERVICE_HOST"])?;
    let port = settings.variable(&["KUBERNETES_SERVICE_PORT"])?;
    Some(if host.contains(':') {
        format!("[{host}]:{port}")
    } else {
        format!("{host}:{port}")
    })
}
