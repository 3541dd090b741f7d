//! A named pipe whose readers each get the output of a new run of a program.

use std::fs::File;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use rustix::fs::{Mode, OFlags};
use tokio::runtime::Handle;

use crate::lock;

pub(super) struct LoginPipe(Arc<PipeState>);

struct PipeState {
    path: PathBuf,
    is_closed: AtomicBool,
    failure: Mutex<Option<String>>,
}

impl LoginPipe {
    /// Creates the pipe, and starts a thread that calls `run` for each reader and writes the
    /// result. `what` names the program in messages.
    ///
    /// Must be called within a Tokio runtime.
    pub(super) fn serve<F>(
        path: &Path,
        what: String,
        run: impl Fn() -> F + Send + 'static,
    ) -> io::Result<Self>
    where
        F: Future<Output = Result<Vec<u8>, String>>,
    {
        create(path)?;
        let shared = Arc::new(PipeState {
            path: path.to_owned(),
            is_closed: AtomicBool::new(false),
            failure: Mutex::default(),
        });
        let thread_state = Arc::clone(&shared);
        let runtime = Handle::current();
        let serve = move || {
            while let Some(mut reader) = thread_state.next_reader() {
                let printed = runtime.block_on(run());
                *lock(&thread_state.failure) = printed
                    .as_ref()
                    .err()
                    .map(|reason| format!("{what} failed: {reason}"));
                // A reader that has given up will ask again.
                let _ = reader.write_all(&printed.unwrap_or_default());
            }
        };
        std::thread::Builder::new()
            .name("pravo-login".to_owned())
            .spawn(serve)?;
        Ok(Self(shared))
    }

    pub(super) fn failure(&self) -> Option<String> {
        lock(&self.0.failure).clone()
    }
}

impl PipeState {
    /// Waits for a reader, and returns the end to write to. Puts a new pipe in place for the next
    /// reader. Returns `None` once the pipe is closed.
    fn next_reader(&self) -> Option<File> {
        let reader = File::options().write(true).open(&self.path).ok()?;
        if self.is_closed.load(Ordering::Relaxed) {
            return None;
        }
        create(&self.path).ok()?;
        Some(reader)
    }
}

impl Drop for LoginPipe {
    /// Wakes the thread by opening the pipe, and removes that so that the thread cannot wait again.
    fn drop(&mut self) {
        self.0.is_closed.store(true, Ordering::Relaxed);
        let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let _reader = rustix::fs::open(&self.0.path, flags, Mode::empty());
        let _ = std::fs::remove_file(&self.0.path);
    }
}

/// Creates a named pipe at `path`, and atomically replaces any previous one.
fn create(path: &Path) -> io::Result<()> {
    let new = path.with_extension("new");
    make_fifo(&new)?;
    std::fs::rename(new, path)
}

#[cfg(target_os = "linux")]
fn make_fifo(path: &Path) -> io::Result<()> {
    Ok(rustix::fs::mkfifoat(
        rustix::fs::CWD,
        path,
        Mode::RUSR | Mode::WUSR,
    )?)
}

/// Other systems do not confine files, so they need no pipes.
#[cfg(not(target_os = "linux"))]
fn make_fifo(_: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
