//! Writes Terraform's state from time to time while a command runs, as Terraform itself does.
//!
//! The lock of a file or a database ends with its holder. After a kill, nothing would keep a
//! colleague's Terraform from creating all of the run's objects a second time. These writes are not
//! recorded, so later ones recognise them by their `marker`.

use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use tokio::runtime::Handle;

use super::write;
use crate::Loader;
use crate::base::blocking::{STACK, blocking};
use crate::base::reporter::LogReporter;
use crate::tfstate::backend::BackendKind;
use crate::tfstate::backend::target::Target;

const LOCAL_INTERVAL: Duration = Duration::from_secs(2);
/// Terraform's default. A bucket may keep every version.
const REMOTE_INTERVAL: Duration = Duration::from_secs(20);
/// A pause is at least this many times as long as the write before it.
const PAUSE_FACTOR: u32 = 5;

pub(super) struct InterimWriter {
    stop: mpsc::Sender<()>,
    thread: JoinHandle<()>,
}

impl InterimWriter {
    /// `state` is the ID of pravo's state. Returns `None` if no thread can be started.
    pub(super) fn start(loader: &Loader, state: String, target: Arc<Target>) -> Option<Self> {
        let loader = loader.clone().with_reporter(Arc::new(LogReporter));
        let (runtime, (stop, stopped)) = (Handle::try_current().ok()?, mpsc::channel());
        let interval = match &target.backend.kind {
            BackendKind::Local => LOCAL_INTERVAL,
            _ => REMOTE_INTERVAL,
        };
        let work = move || {
            let mut pause = interval;
            while stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
                let begun = Instant::now();
                // If the cause lasts, the write at the end of the command reports it.
                if let Err(error) = runtime.block_on(write::interim(&loader, &state, &target)) {
                    tracing::debug!(%error, "Terraform's state was not written");
                }
                pause = interval.max(begun.elapsed() * PAUSE_FACTOR);
            }
        };
        let thread = thread::Builder::new().stack_size(STACK).spawn(work).ok()?;
        Some(Self { stop, thread })
    }

    /// Waits for a write that is in progress.
    pub(super) fn stop(self) {
        drop(self.stop);
        let _ = blocking(|| self.thread.join());
    }
}
