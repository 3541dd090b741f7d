//! A plugin's process, from startup to cleanup.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;

use tokio::io::BufReader;
use tokio::process::{Child, Command};
use tokio::sync::{Notify, oneshot, watch};
use tokio::task::JoinHandle;

use super::handshake::PluginAddress;
use super::output::{PluginOutput, read_line, wanted_level};
use super::platform;
use crate::confine::path_resolver::resolve_links;
use crate::confine::{GatewayLink, ProcessPolicy, variable_prefix};
use crate::program::ProviderProgram;
use crate::supervisor::{ProcessSupervisor, private_directory};

pub(crate) const MAGIC_COOKIE: &str =
    "d602bf8f470bc67ca7faa0386276bbdd4330efaf76d1a219cb4d6991ca9872b2";

/// A running process. It is killed, along with its process group, when this is dropped.
pub(super) struct PluginProcess {
    pub(super) output: Arc<PluginOutput>,
    kill: Arc<Notify>,
    /// The exit status. It is set once the output has been read and the directory has been removed.
    status: watch::Receiver<Option<String>>,
    /// Set if the process runs behind the gateway.
    link: Option<Arc<GatewayLink>>,
    directory: PathBuf,
}

impl PluginProcess {
    /// Starts a process. The receiver gets the first line of its standard output.
    pub(super) fn spawn(
        program: &ProviderProgram,
        policy: &ProcessPolicy,
        certificate: Option<String>,
    ) -> Result<(Self, oneshot::Receiver<String>), String> {
        let directory = private_directory(&program.environment)?;
        let mut command = command(program, policy, directory.path());
        command.envs(certificate.map(|pem| ("PLUGIN_CLIENT_CERT", pem)));
        let (mut child, link) = policy
            .spawn(command, directory.path())?
            .map_err(|error| platform::explain(&program.executable, &error))?;
        let link = link.map(Arc::new);
        tracing::debug!(
            provider = program.name,
            pid = child.id(),
            "started a provider's process"
        );

        let output = Arc::new(PluginOutput::new(&program.name));
        let (first_line, handshake) = oneshot::channel();
        let reading =
            read_pipes(&mut child, Arc::clone(&output), first_line).ok_or("it has no pipes")?;
        let (ended, status) = watch::channel(None);
        let process = Self {
            output,
            kill: Arc::default(),
            status,
            link: link.clone(),
            directory: directory.path().to_owned(),
        };
        let supervisor = ProcessSupervisor::new(child, reading, directory, link)?;
        let kill = Arc::clone(&process.kill);
        tokio::spawn(async move {
            let status = supervisor.run(kill.notified()).await;
            ended.send_replace(Some(
                status.map_or_else(|error| error.to_string(), |status| status.to_string()),
            ))
        });
        Ok((process, handshake))
    }

    /// Checks the address from the handshake. A process behind the gateway must not make pravo
    /// connect to anything but itself.
    pub(super) fn check_address(&self, address: &PluginAddress) -> Result<(), String> {
        let is_own = matches!(address, PluginAddress::Unix(path) if resolve_links(path).starts_with(resolve_links(&self.directory)));
        if is_own || self.link.is_none() {
            Ok(())
        } else {
            Err("behind the gateway, it has to listen in PLUGIN_UNIX_SOCKET_DIR".to_owned())
        }
    }

    /// Makes sure that the gate knows of every refusal that the process can have noticed.
    pub(super) fn flush_refusals(&self) {
        if let Some(link) = &self.link {
            link.flush();
        }
    }

    pub(super) fn has_ended(&self) -> bool {
        self.status.borrow().is_some()
    }

    /// Waits for the process to exit, and returns its status.
    pub(super) async fn ended(&self) -> String {
        self.status
            .clone()
            .wait_for(Option::is_some)
            .await
            .ok()
            .and_then(|status| status.clone())
            .unwrap_or_default()
    }

    pub(super) async fn kill(&self) {
        self.kill.notify_one();
        self.ended().await;
    }
}

impl Drop for PluginProcess {
    fn drop(&mut self) {
        self.kill.notify_one();
    }
}

/// The command that starts a plugin, with the variables of its `policy` and those of the plugin
/// protocol. `directory` is for its socket and its temporary files.
fn command(program: &ProviderProgram, policy: &ProcessPolicy, directory: &Path) -> Command {
    let own_log = format!("TF_LOG_PROVIDER_{}", variable_prefix(&program.name));
    let mut command = Command::new(&program.executable);
    command
        .env_clear()
        .envs(["TF_LOG_SDK", "TF_LOG_PROVIDER", &own_log].map(|name| (name, wanted_level())))
        .envs(&policy.variables)
        .envs([
            ("TF_PLUGIN_MAGIC_COOKIE", MAGIC_COOKIE),
            ("PLUGIN_PROTOCOL_VERSIONS", "5,6"),
        ])
        .envs([("PLUGIN_UNIX_SOCKET_DIR", directory), ("TMPDIR", directory)])
        .current_dir(program.scope().current(&program.root))
        // Ctrl-C reaches pravo alone, which asks the plugin to stop.
        .process_group(0)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true);
    command
}

/// Starts a task that sends the first line of the child's standard output to `first_line`, and
/// everything else to `output`.
fn read_pipes(
    child: &mut Child,
    output: Arc<PluginOutput>,
    first_line: oneshot::Sender<String>,
) -> Option<JoinHandle<()>> {
    let mut stdout = BufReader::new(child.stdout.take()?);
    let stderr = BufReader::new(child.stderr.take()?);
    Some(tokio::spawn(async move {
        let read_stdout = async {
            if let Some(line) = read_line(&mut stdout).await {
                let _ = first_line.send(line);
                output.drain(stdout).await;
            }
        };
        tokio::join!(read_stdout, output.drain(stderr));
    }))
}
