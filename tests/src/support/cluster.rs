//! A real Kubernetes API server, which `tests/cluster.sh` runs. It has no nodes, so no pod runs.

use std::process::Command;

use super::parts::{Script, free_port, program};
use super::sandbox::{Ran, Sandbox, repository};

/// An API server with its own etcd, stopped when this is dropped.
#[derive(Debug)]
pub struct ApiServer {
    // Declared first, so that the servers stop before their directory is removed.
    _script: Script,
    port: u16,
    /// Holds `kubeconfig`, the certificates and the logs.
    pub directory: Sandbox,
}

impl ApiServer {
    /// Starts one without controllers: nothing is garbage collected, and a deleted namespace stays.
    pub fn start() -> Option<Self> {
        Self::with_controllers("")
    }

    /// Starts one with these controllers, separated by commas.
    pub fn with_controllers(controllers: &str) -> Option<Self> {
        [
            "etcd",
            "kube-apiserver",
            "kube-controller-manager",
            "kubectl",
        ]
        .into_iter()
        .try_for_each(|name| program(name).map(drop))?;
        let directory = Sandbox::new();
        let ports @ [_, _, port] = [(); 3].map(|()| free_port());
        // The shell removes the directory, because nothing is dropped if the test process ends
        // while the cluster is running.
        let mut command = Command::new("sh");
        command
            .args(["-c", r#""$0" "$@"; rm -rf "$1""#])
            .arg(repository().join("tests/cluster.sh"));
        command
            .arg(directory.path())
            .args(ports.map(|port| port.to_string()))
            .arg(controllers);
        Some(Self {
            _script: Script::start(&mut command).0,
            port,
            directory,
        })
    }

    /// Its address.
    pub fn url(&self) -> String {
        format!("https://127.0.0.1:{}", self.port)
    }

    /// The text of a kubeconfig with the contexts `admin`, which is current, and `nobody`, which
    /// may do nothing.
    ///
    /// # Panics
    /// If it has been removed.
    pub fn kubeconfig(&self) -> String {
        self.directory
            .read("kubeconfig")
            .expect("the script wrote it")
    }

    /// The token of the user `admin` or `nobody`.
    ///
    /// # Panics
    /// If there is no such user.
    pub fn token(&self, user: &str) -> String {
        let tokens = self
            .directory
            .read("tokens.csv")
            .expect("the script wrote it");
        tokens
            .lines()
            .filter_map(|line| line.split(',').next())
            .find(|token| token.starts_with(user))
            .expect("the user exists")
            .to_owned()
    }

    /// The fields with which `hashicorp/kubernetes`, or the `kubernetes` of `hashicorp/helm`, logs
    /// in as the administrator.
    pub fn settings(&self) -> String {
        format!(
            "host: {:?}, token: {:?}, insecure: true",
            self.url(),
            self.token("admin")
        )
    }

    /// A `kubectl` command that runs as the administrator; arguments are separated by spaces.
    pub fn kubectl_command(&self, line: &str) -> Command {
        let mut command = Command::new("kubectl");
        command
            .args(["--kubeconfig=kubeconfig", "--cache-dir=cache"])
            .args(line.split_whitespace())
            .current_dir(self.directory.path());
        command
    }

    /// Runs `kubectl` and returns what it prints.
    ///
    /// # Panics
    /// If it fails.
    #[track_caller]
    pub fn kubectl(&self, line: &str) -> String {
        Ran::from(self.kubectl_command(line).output().expect("kubectl starts"))
            .exits(0)
            .stdout
    }
}
