//! A plugin's process, from startup to cleanup.

use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use pravo_files::Environment;
use rustix::process::{Pid, Signal, kill_process_group};
use tempfile::TempDir;
use tokio::io::BufReader;
use tokio::process::{Child, Command};
use tokio::sync::{Notify, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::handshake::Address;
use super::output::{Output, read_line, wanted_level};
use super::platform;
use crate::confine::places::real;
use crate::confine::{Link, Policy, variable_prefix};
use crate::program::Program;

const MAGIC_COOKIE: &str = "d602bf8f470bc67ca7faa0386276bbdd4330efaf76d1a219cb4d6991ca9872b2";

/// How long a process is given to exit on its own.
pub(super) const GRACE: Duration = Duration::from_secs(2);

/// The longest path of a temporary directory that still leaves room for a socket within the limit
/// of 104 bytes.
const MAX_TEMPORARY: usize = 60;

/// A running process. It is killed, along with its process group, when this is dropped.
pub(super) struct Process {
    pub(super) output: Arc<Output>,
    kill: Arc<Notify>,
    /// The exit status. It is set once the output has been read and the directory has been removed.
    status: watch::Receiver<Option<String>>,
    /// Set if the process runs behind the gateway.
    link: Option<Arc<Link>>,
    directory: PathBuf,
}

impl Process {
    /// Starts a process. The receiver gets the first line of its standard output.
    pub(super) fn spawn(
        program: &Program,
        policy: &Policy,
        certificate: Option<String>,
    ) -> Result<(Self, oneshot::Receiver<String>), String> {
        let directory = private_directory(&program.environment)?;
        let mut command = command(program, policy, directory.path());
        command.envs(certificate.map(|pem| ("PLUGIN_CLIENT_CERT", pem)));
        let (mut child, link) = policy
            .spawn(command, directory.path())?
            .map_err(|error| platform::explain(&program.executable, &error))?;
        let link = link.map(Arc::new);
        let group = child
            .id()
            .and_then(|id| Pid::from_raw(id.try_into().ok()?))
            .ok_or("it has no process id")?;
        tracing::debug!(
            provider = program.name,
            pid = child.id(),
            "started a provider's process"
        );

        let output = Arc::new(Output::new(&program.name));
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
        let supervisor = Supervisor {
            watchdog: watchdog(group, directory.path()),
            child,
            group,
            reading,
            directory,
            link,
        };
        let kill = Arc::clone(&process.kill);
        tokio::spawn(async move { ended.send_replace(Some(supervisor.run(&kill).await)) });
        Ok((process, handshake))
    }

    /// Checks the address from the handshake. A process behind the gateway must not make pravo
    /// connect to anything but itself.
    pub(super) fn check_address(&self, address: &Address) -> Result<(), String> {
        let is_own =
            matches!(address, Address::Unix(path) if real(path).starts_with(real(&self.directory)));
        if is_own || self.link.is_none() {
            Ok(())
        } else {
            Err("behind the gateway, it has to listen in PLUGIN_UNIX_SOCKET_DIR".to_owned())
        }
    }

    /// Makes sure that the gate knows of every refusal that the process can have noticed.
    pub(super) fn flush_refusals(&self) {
        self.link.iter().for_each(|link| link.flush());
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

impl Drop for Process {
    fn drop(&mut self) {
        self.kill.notify_one();
    }
}

fn private_directory(environment: &Environment) -> Result<TempDir, String> {
    let usual = environment
        .path("TMPDIR")
        .filter(|path| path.is_absolute() && path.as_os_str().len() <= MAX_TEMPORARY);
    let parent = usual.unwrap_or(Path::new("/tmp"));
    let created = tempfile::Builder::new()
        .prefix("pravo-plugin-")
        .permissions(std::fs::Permissions::from_mode(0o700))
        .tempdir_in(parent);
    created.map_err(|error| {
        format!(
            "cannot create a directory in {}: {}; set TMPDIR",
            parent.display(),
            error.kind()
        )
    })
}

fn command(program: &Program, policy: &Policy, directory: &Path) -> Command {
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
        .current_dir(&program.root)
        // Ctrl-C reaches pravo alone, which asks the plugin to stop.
        .process_group(0)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true);
    command
}

fn read_pipes(
    child: &mut Child,
    output: Arc<Output>,
    first_line: oneshot::Sender<String>,
) -> Option<JoinHandle<()>> {
    let (mut stdout, stderr) = (
        BufReader::new(child.stdout.take()?),
        BufReader::new(child.stderr.take()?),
    );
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

/// Starts a shell that cleans up if pravo is killed. It waits for the end of a pipe that only pravo
/// holds open. Plugins never exit on their own, and a parent-death signal would work only on Linux
/// and would miss their children. Returns `None` on a system without a shell.
fn watchdog(group: Pid, directory: &Path) -> Option<Child> {
    let mut shell = Command::new("/bin/sh");
    shell
        .args([
            "-c",
            r#"read -r _; kill -s KILL -- "-$1"; rm -rf -- "$2""#,
            "pravo-watchdog",
        ])
        .arg(group.as_raw_nonzero().to_string())
        .arg(directory);
    shell
        .env_clear()
        .process_group(0)
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .ok()
}

struct Supervisor {
    child: Child,
    group: Pid,
    watchdog: Option<Child>,
    reading: JoinHandle<()>,
    directory: TempDir,
    link: Option<Arc<Link>>,
}

impl Supervisor {
    async fn run(mut self, kill: &Notify) -> String {
        tokio::select! {
            _ = self.child.wait() => {}
            () = kill.notified() => {}
        }
        // Both fail if nothing is left to kill.
        let _ = kill_process_group(self.group, Signal::KILL);
        let _ = self.child.start_kill();
        let status = self.child.wait().await;
        self.link.iter().for_each(|link| link.close());
        drop(self.directory);
        if let Some(mut watchdog) = self.watchdog {
            let _ = watchdog.kill().await;
        }
        // A daemon that left the group may hold the pipes open.
        let _ = timeout(GRACE / 2, &mut self.reading).await;
        self.reading.abort();
        status.map_or_else(|error| error.to_string(), |status| status.to_string())
    }
}
