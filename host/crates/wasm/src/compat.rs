//! Released API that pravo itself no longer uses.
//!
//! The functions here read the environment of the process. The types wrap their successors in
//! `pravo_net`, which take an [`Environment`] instead.

use std::io;
use std::path::{Path, PathBuf};

use pravo_files::Environment;
use pravo_model::capability::{Cluster, ClusterSelector, Grants, Host};
use pravo_net::{credential, egress, kubeconfig};

use crate::{HostOptions, WasmHost, cache_directory_in};

/// pravo's cache directory: `PRAVO_CACHE_DIR`, or else `pravo` in `XDG_CACHE_HOME`, or else
/// `.cache/pravo` in `HOME`. Returns `None` if none of them is set.
pub fn default_cache_directory() -> Option<PathBuf> {
    cache_directory_in(&Environment::of_process())
}

impl WasmHost {
    /// Creates a host whose providers get their variables, credentials and proxies from the
    /// environment of this process.
    pub fn new(options: HostOptions) -> Self {
        Self::new_in(options, &Environment::of_process())
    }

    /// Records or plays back all requests. Only the first call has an effect.
    pub fn set_cassette(&self, cassette: Cassette) {
        self.network().set_cassette(cassette.0);
    }
}

/// Records requests and responses, plays them back without a network, or both. Grants are enforced
/// either way.
#[derive(Debug)]
pub struct Cassette(egress::Cassette);

impl Cassette {
    /// Starts a recording in a file that only its owner can read.
    ///
    /// # Errors
    /// If the file cannot be created.
    pub fn record(path: &Path) -> io::Result<Self> {
        egress::Cassette::record(path).map(Self)
    }

    /// Opens a recording. Identical requests get their responses in the recorded order, and after
    /// that the last one is repeated.
    ///
    /// # Errors
    /// If the file cannot be read, or is not a recording.
    pub fn play(path: &Path) -> io::Result<Self> {
        egress::Cassette::play(path).map(Self)
    }

    /// Also records what is played back.
    ///
    /// # Errors
    /// If the file cannot be created.
    pub fn recording_to(self, path: &Path) -> io::Result<Self> {
        self.0.recording_to(path).map(Self)
    }

    /// Lists the write requests that are in `recorded` but not in `played`.
    ///
    /// # Errors
    /// As for [`Cassette::play`].
    pub fn missing_writes(recorded: &Path, played: &Path) -> io::Result<Vec<String>> {
        egress::Cassette::missing_writes(recorded, played)
    }
}

/// The files that pravo reads or runs to obtain the credentials of some grants. Paths are absolute.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct CredentialFiles {
    /// Tokens, keys and kubeconfigs.
    pub secrets: Vec<PathBuf>,
    /// Certificate authorities, except those of clusters, which are pinned.
    pub authorities: Vec<PathBuf>,
    /// The files that commands name. Anyone who can write to one can run code outside the sandbox.
    pub scripts: Vec<PathBuf>,
    /// Where commands may find more code: the directories that they name, and those in `PATH`.
    pub directories: Vec<PathBuf>,
}

impl CredentialFiles {
    /// Finds the files of the granted hosts and clusters. No command is run.
    pub fn of(grants: &Grants, root: &Path) -> Self {
        let files = credential::CredentialFiles::of(grants, root, &Environment::of_process());
        Self {
            secrets: files.secrets,
            authorities: files.authorities,
            scripts: files.scripts,
            directories: files.directories,
        }
    }
}

/// Which proxy is used for which host.
#[derive(Debug)]
pub struct Proxies(egress::Proxies);

impl Proxies {
    /// Reads `HTTPS_PROXY`, `HTTP_PROXY`, `ALL_PROXY` and `NO_PROXY`. Lowercase names work too.
    pub fn from_environment() -> Self {
        Self(egress::Proxies::new(&Environment::of_process()))
    }

    /// The proxies that requests to a host would go through.
    pub fn before(&self, host: &Host) -> Vec<Host> {
        self.0.before(host)
    }
}

/// Why a cluster cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum KubeconfigError {
    /// There is no kubeconfig at these paths.
    #[error("{}", kubeconfig::KubeconfigError::Missing(.0.clone()))]
    Missing(String),
    /// The file is malformed, or does not contain what is selected.
    #[error("{}", kubeconfig::KubeconfigError::Invalid { path: path.clone(), reason: reason.clone() })]
    Invalid {
        /// The files that were read.
        path: String,
        /// What is wrong.
        reason: String,
    },
    /// The lock file pins nothing for this selector.
    #[error("{}", kubeconfig::KubeconfigError::NotApproved(.0.clone()))]
    NotApproved(Box<Cluster>),
    /// The lock file pins something else.
    #[error("{}", kubeconfig::KubeconfigError::Changed { part, found: found.clone() })]
    Changed {
        /// The first part that differs.
        part: &'static str,
        /// What is selected now.
        found: Box<Cluster>,
    },
}

impl KubeconfigError {
    fn of(error: kubeconfig::KubeconfigError) -> Self {
        match error {
            kubeconfig::KubeconfigError::Missing(paths) => Self::Missing(paths),
            kubeconfig::KubeconfigError::Invalid { path, reason } => Self::Invalid { path, reason },
            kubeconfig::KubeconfigError::NotApproved(found) => Self::NotApproved(found),
            kubeconfig::KubeconfigError::Changed { part, found } => Self::Changed { part, found },
            other => Self::Invalid {
                path: String::new(),
                reason: other.to_string(),
            },
        }
    }
}

/// A context of a kubeconfig, with its cluster and its user.
#[derive(Clone, PartialEq)]
pub struct KubeContext(kubeconfig::KubeContext);

impl KubeContext {
    /// Reads the context that a selector names. No command is run.
    ///
    /// # Errors
    /// If there is no kubeconfig, it is malformed, or it does not contain the context.
    pub fn load(selector: &ClusterSelector, root: &Path) -> Result<Self, KubeconfigError> {
        kubeconfig::KubeContext::load(selector, root, &Environment::of_process())
            .map(Self)
            .map_err(KubeconfigError::of)
    }

    /// The part of the context that is approved and pinned.
    pub fn cluster(&self) -> &Cluster {
        self.0.cluster()
    }

    /// The context's namespace.
    pub fn namespace(&self) -> Option<&str> {
        self.0.namespace()
    }

    /// The server, unless the kubeconfig sets a proxy for it.
    pub fn direct_host(&self) -> Option<&Host> {
        self.0.direct_host()
    }

    /// The exec plugin's variables, command and arguments for display. Values whose names suggest a
    /// secret are hidden.
    pub fn command_line(&self) -> Option<Vec<String>> {
        self.0.command_line()
    }

    /// Checks that the context has not changed since it was approved.
    ///
    /// # Errors
    /// If it has changed, or was never approved.
    pub fn check(&self, approved: &Grants) -> Result<(), KubeconfigError> {
        self.0.check(approved).map_err(KubeconfigError::of)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Limits;

    const KUBECONFIG: &str = "current-context: c
contexts: [{name: c, context: {cluster: c, user: u, namespace: web}}]
clusters: [{name: c, cluster: {server: 'https://a.example'}}]
users: [{name: u, user: {exec: {apiVersion: v1, command: ./login}}}]";

    #[test]
    fn a_kubeconfig_is_loaded_and_checked() {
        let root = tempfile::tempdir().unwrap();
        let selector = ClusterSelector {
            kubeconfig: Some("config".to_owned()),
            context: None,
        };
        let load = |text: &str| {
            std::fs::write(root.path().join("config"), text).unwrap();
            KubeContext::load(&selector, root.path())
        };
        let missing = KubeContext::load(&selector, root.path()).err().unwrap();
        assert!(
            matches!(missing, KubeconfigError::Missing(_))
                && missing
                    .to_string()
                    .starts_with("there is no kubeconfig at /")
        );
        assert!(matches!(load(""), Err(KubeconfigError::Invalid { .. })));

        let (context, mut grants) = (load(KUBECONFIG).unwrap(), Grants::default());
        assert_eq!(
            (context.namespace(), context.direct_host().map(Host::name)),
            (Some("web"), Some("a.example"))
        );
        assert_eq!(context.command_line().unwrap(), ["./login"]);
        assert!(matches!(
            context.check(&grants),
            Err(KubeconfigError::NotApproved(_))
        ));
        grants.clusters.insert(context.cluster().clone());
        context.check(&grants).unwrap();
        let files = CredentialFiles::of(&grants, root.path());
        assert_eq!(
            (files.secrets, files.scripts),
            (
                vec![root.path().join("config")],
                vec![root.path().join("login")]
            )
        );
        let moved = load(&KUBECONFIG.replace("a.example", "b.example")).unwrap();
        assert!(matches!(
            moved.check(&grants),
            Err(KubeconfigError::Changed { part: "server", .. })
        ));
    }

    #[test]
    fn a_cassette_reaches_the_network_of_its_host() {
        let root = tempfile::tempdir().unwrap();
        let [recorded, played] = ["recorded", "played"].map(|name| root.path().join(name));
        Cassette::record(&recorded).unwrap();
        std::fs::write(&recorded, r#"{"request": {"method": "PUT", "url": "https://a.example/", "body": ""}, "certificates": []}"#).unwrap();
        let host = WasmHost::new(HostOptions {
            cache_directory: None,
            limits: Limits::default(),
            root_directory: root.path().to_owned(),
        });
        host.set_cassette(
            Cassette::play(&recorded)
                .unwrap()
                .recording_to(&played)
                .unwrap(),
        );
        assert!(host.network().cassette().unwrap().is_playing());
        assert_eq!(
            Cassette::missing_writes(&recorded, &played).unwrap(),
            ["PUT https://a.example/"]
        );
    }

    #[test]
    fn proxies_and_the_cache_directory_come_from_the_process() {
        let (environment, host) = (Environment::of_process(), "a.example".parse().unwrap());
        assert_eq!(
            Proxies::from_environment().before(&host),
            egress::Proxies::new(&environment).before(&host)
        );
        assert_eq!(default_cache_directory(), cache_directory_in(&environment));
    }
}
