//! Makes sure that a process, its group and its temporary directory never outlive pravo.

use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::Duration;

use pravo_files::Environment;
use rustix::process::{Pid, Signal, kill_process_group};
use tempfile::TempDir;
use tokio::process::{Child, Command};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::confine::GatewayLink;

/// How long a process is given to exit on its own.
pub(crate) const GRACE: Duration = Duration::from_secs(2);

/// The longest path of a temporary directory that still leaves room for a socket within the limit
/// of 104 bytes.
const MAX_TEMPORARY: usize = 60;

/// Where temporary directories are created.
pub(crate) fn temporary_directory(environment: &Environment) -> &Path {
    environment
        .path("TMPDIR")
        .filter(|path| path.is_absolute() && path.as_os_str().len() <= MAX_TEMPORARY)
        .unwrap_or(Path::new("/tmp"))
}

/// Creates a temporary directory for one process, which other users cannot enter.
pub(crate) fn private_directory(environment: &Environment) -> Result<TempDir, String> {
    let parent = temporary_directory(environment);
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

/// Starts a shell that cleans up if pravo is killed. It waits for the end of a pipe that only pravo
/// holds open. Plugins never exit on their own, and a parent-death signal would work only on Linux
/// and would miss their children. Returns `None` on a system without a shell.
fn watchdog(group: Pid, directory: &Path) -> Option<Child> {
    let script = r#"kill -s KILL -- "-$1"; rm -rf -- "$2""#;
    Command::from(pravo_files::on_exit("pravo-watchdog", script))
        .arg(group.as_raw_nonzero().to_string())
        .arg(std::path::absolute(directory).ok()?)
        .spawn()
        .ok()
}

/// Owns a process, and cleans up its group and its directory after it. If this value is dropped
/// early, the watchdog does so.
pub(crate) struct ProcessSupervisor {
    child: Child,
    group: Pid,
    watchdog: Option<Child>,
    reading: JoinHandle<()>,
    directory: TempDir,
    link: Option<Arc<GatewayLink>>,
}

impl ProcessSupervisor {
    /// Takes over a `child`, which has to lead a process group. `reading` is the task that reads
    /// its output.
    pub(crate) fn new(
        child: Child,
        reading: JoinHandle<()>,
        directory: TempDir,
        link: Option<Arc<GatewayLink>>,
    ) -> Result<Self, String> {
        let group = child
            .id()
            .and_then(|id| Pid::from_raw(id.try_into().ok()?))
            .ok_or("it has no process id")?;
        Ok(Self {
            watchdog: watchdog(group, directory.path()),
            child,
            group,
            reading,
            directory,
            link,
        })
    }

    /// Waits for the child to exit, and leaves the rest of its group running.
    pub(crate) async fn exited(&mut self) -> io::Result<ExitStatus> {
        self.child.wait().await
    }

    /// Waits for the child to exit or for `kill`, and then cleans up.
    pub(crate) async fn run(mut self, kill: impl Future<Output = ()>) -> io::Result<ExitStatus> {
        tokio::select! {
            _ = self.child.wait() => {}
            () = kill => {}
        }
        // Both fail if nothing is left to kill.
        let _ = kill_process_group(self.group, Signal::KILL);
        let _ = self.child.start_kill();
        let status = self.child.wait().await;
        if let Some(link) = &self.link {
            link.close();
        }
        drop(self.directory);
        if let Some(mut watchdog) = self.watchdog {
            let _ = watchdog.kill().await;
        }
        // A daemon that left the group may hold the pipes open.
        let _ = timeout(GRACE / 2, &mut self.reading).await;
        self.reading.abort();
        status
    }
}
