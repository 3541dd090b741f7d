//! The service account of the pod that pravo runs in. As with kubectl, it is used if there is no
//! kubeconfig.

use std::path::{Path, PathBuf};

use pravo_files::Environment;

use super::file::{Context, Entries, Kubeconfig, Located, Server, User};
use crate::credential::source::MAX_SECRET;

/// Where the kubelet mounts the token, the certificate authority and the namespace.
pub(super) const MOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

const NAME: &str = "in-cluster";

pub(crate) struct Pod {
    pub(super) mount: PathBuf,
    server: String,
    namespace: Option<String>,
}

impl Pod {
    /// Returns `None` outside a pod, or if the pod has no token.
    pub(crate) fn find(mount: &Path, environment: &Environment) -> Option<Self> {
        let non_empty = |text: String| Some(text.trim().to_owned()).filter(|text| !text.is_empty());
        let variable = |name| {
            environment
                .text(name)
                .map(str::to_owned)
                .and_then(non_empty)
        };
        let host = variable("KUBERNETES_SERVICE_HOST")?;
        let port = variable("KUBERNETES_SERVICE_PORT")?;
        let server = if host.contains(':') {
            format!("https://[{host}]:{port}")
        } else {
            format!("https://{host}:{port}")
        };
        let mounted_namespace = || {
            pravo_files::read_text(&mount.join("namespace"), MAX_SECRET)
                .ok()
                .and_then(non_empty)
        };
        mount.join("token").is_file().then(|| Self {
            mount: mount.to_owned(),
            server,
            namespace: variable("POD_NAMESPACE").or_else(mounted_namespace),
        })
    }

    pub(super) fn kubeconfig(&self) -> Kubeconfig {
        let text = |text: &str| Some(text.to_owned());
        Kubeconfig {
            current_context: text(NAME),
            clusters: self.only(Server {
                server: text(&self.server),
                certificate_authority: text("ca.crt"),
                ..Server::default()
            }),
            contexts: self.only(Context {
                cluster: text(NAME),
                user: text(NAME),
                namespace: self.namespace.clone(),
            }),
            users: self.only(User {
                token_file: text("token"),
                ..User::default()
            }),
        }
    }

    fn only<T>(&self, entry: T) -> Entries<T> {
        Entries::from([(
            NAME.to_owned(),
            Located {
                entry,
                directory: self.mount.clone(),
            },
        )])
    }
}
