//! A real Kubernetes API server, which `tests/cluster.sh` runs. It has no nodes, so no pod runs.

use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use tempfile::TempDir;

use super::parts::{Script, program, reserve_port, wait_until_ready};
use super::run;
use super::sandbox::{Ran, Sandbox, repository};
use super::server_log::{ServerLog, show_if_failing};

const PROGRAMS: [&str; 4] = [
    "etcd",
    "kube-apiserver",
    "kube-controller-manager",
    "kubectl",
];

/// An API server with its own etcd.
#[derive(Debug)]
pub struct ApiServer {
    /// Stops the servers when it is dropped, unless they are shared. It is declared first, so that
    /// they stop before their directory is removed.
    _script: Option<Script>,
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
        require_programs()?;
        let directory = Sandbox::new();
        let (mut command, port) = script(directory.path(), controllers, "");
        Some(Self {
            _script: Some(Script::start(&mut command).0),
            port,
            directory,
        })
    }

    /// The one that all tests of this run share. The first test starts it with these controllers,
    /// and it stops when the run ends.
    ///
    /// # Panics
    /// If it does not start.
    pub fn shared(controllers: &str) -> Option<Self> {
        require_programs()?;
        let (port, directory) = run::once("cluster", || {
            let directory = TempDir::new().expect("a directory can be created").keep();
            let input = format!("< <(while kill -0 {}; do sleep 1; done)", run::process_id());
            let (mut command, port) = script(&directory, controllers, &input);
            let log = ServerLog::new("the cluster".to_owned());
            // nextest waits for a test's streams, and kills its process group at the deadline.
            command
                .stdin(Stdio::null())
                .stdout(Stdio::piped())
                .stderr(log.stream())
                .process_group(0);
            wait_until_ready(&mut command.spawn().expect("the script starts"), &command);
            (port, directory)
        });
        Some(Self {
            _script: None,
            port,
            directory: Sandbox::at(directory),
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

impl Drop for ApiServer {
    fn drop(&mut self) {
        for server in ["etcd", "server", "controllers"] {
            show_if_failing(server, &self.directory.path().join(format!("{server}.log")));
        }
    }
}

fn require_programs() -> Option<()> {
    PROGRAMS
        .into_iter()
        .try_for_each(|name| program(name).map(drop))
}

/// The command that runs a cluster until its input ends, and the port of the API server.
fn script(directory: &Path, controllers: &str, redirection: &str) -> (Command, u16) {
    let ports @ [_, _, port] = [(); 3].map(|()| reserve_port());
    // The shell removes the directory, because the test's process may have ended by then.
    let mut command = Command::new("bash");
    command
        .args(["-c", &format!(r#""$0" "$@" {redirection}; rm -rf "$1""#)])
        .arg(repository().join("tests/cluster.sh"))
        .arg(directory)
        .args(ports.map(|port| port.to_string()))
        .arg(controllers);
    (command, port)
}
