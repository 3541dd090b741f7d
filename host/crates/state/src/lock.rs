//! The lock file beside the state: one writer, by name.
//!
//! Kept true here: the lock is the kernel's (`flock`), so it ends with its holder, however that ends; what stands in the file only names
//! the holder. Whoever found the file locked waits a moment, for a reader may hold it while it copies a state that was cut off.

use std::fs::{File, TryLockError};
use std::io::{Read as _, Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use pravo_files::Environment;
use pravo_model::state::{StateError, StateErrorKind};

use crate::error::{no_locks, system};
use crate::holder::Holder;
use crate::sidecar;

/// How long a writer waits for another one.
const WAIT_FOR_WRITER: Duration = Duration::from_millis(300);
/// How long it waits for readers that copy a state that was cut off.
const WAIT_FOR_READERS: Duration = Duration::from_secs(30);
/// The largest lock file that is read.
const MAX_BYTES: u64 = 4096;

/// The held lock.
#[derive(Debug)]
pub(crate) struct Lock {
    file: File,
    path: PathBuf,
    pub(crate) holder: Holder,
}

/// Where the lock file of a state is.
pub(crate) fn path(state: &Path) -> PathBuf {
    sidecar::path(state, ".lock")
}

impl Lock {
    /// Takes the lock of a state, and repairs the file if its last writer was killed.
    pub(crate) fn take(state: &Path, command: &str, environment: &Environment) -> Result<Self, StateError> {
        let path = path(state);
        let begun = Instant::now();
        loop {
            let mut file = sidecar::private().read(true).truncate(false).open(&path).map_err(|error| system("lock", state, &error))?;
            match file.try_lock() {
                // The holder before removed the file while this waited for it: take the new one.
                Ok(()) if !is_at(&file, &path) => {}
                Ok(()) => {
                    sidecar::check_own(&path, "{\"").map_err(|error| system("lock", state, &error))?;
                    // Held before its name is written: where that fails, the file goes as well.
                    let mut held = Self { file, path, holder: Holder::new(command, environment)? };
                    write_holder(&mut held.file, &held.holder).map_err(|error| system("lock", state, &error))?;
                    return crate::open::repair(state).map(|()| held);
                }
                Err(TryLockError::WouldBlock) if begun.elapsed() < WAIT_FOR_WRITER || begun.elapsed() < WAIT_FOR_READERS && is_read(&path) => {
                    std::thread::sleep(Duration::from_millis(20));
                }
                Err(TryLockError::WouldBlock) => return Err(refused(state, &mut file)),
                Err(TryLockError::Error(error)) if error.kind() == std::io::ErrorKind::Unsupported => return Err(no_locks(state)),
                Err(TryLockError::Error(error)) => return Err(system("lock", state, &error)),
            }
        }
    }

    /// Tells readers which transaction is written.
    pub(crate) fn begin(&mut self, transaction: u64) -> std::io::Result<()> {
        self.holder.transaction = transaction;
        write_holder(&mut self.file, &self.holder)
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        // While it is still locked, so that nobody removes a file that another one holds. What stays behind is only a name.
        let _ = std::fs::remove_file(&self.path);
        let _ = self.file.unlock();
    }
}

/// Whether those who hold the lock are readers.
fn is_read(path: &Path) -> bool {
    File::open(path).is_ok_and(|file| file.try_lock_shared().is_ok())
}

/// Keeps writers out for a moment, without a name. `None` where one is at work.
pub(crate) fn pause_writers(state: &Path) -> Option<Option<File>> {
    // Without a lock file, or without the right to open it, nobody is kept out, and the copy is verified anyway.
    let Ok(file) = File::open(path(state)) else { return Some(None) };
    match file.try_lock_shared() {
        Ok(()) => Some(Some(file)),
        Err(TryLockError::WouldBlock) => None,
        Err(TryLockError::Error(_)) => Some(None),
    }
}

#[cfg(unix)]
fn is_at(file: &File, path: &Path) -> bool {
    use std::os::unix::fs::MetadataExt as _;
    match (file.metadata(), std::fs::metadata(path)) {
        (Ok(one), Ok(other)) => one.dev() == other.dev() && one.ino() == other.ino(),
        _ => false,
    }
}

/// In one piece over what was there: whoever reads meanwhile finds a holder at the beginning.
fn write_holder(file: &mut File, holder: &Holder) -> std::io::Result<()> {
    let text = serde_json::to_string(holder).map_err(std::io::Error::other)?;
    file.seek(SeekFrom::Start(0))?;
    file.write_all(text.as_bytes())?;
    file.set_len(text.len() as u64)
}

fn read_holder(file: &mut File) -> Option<Holder> {
    let mut text = String::new();
    file.take(MAX_BYTES).read_to_string(&mut text).ok()?;
    serde_json::Deserializer::from_str(&text).into_iter().next()?.ok()
}

/// The transaction of the run that writes a state; 0 where it has not begun, `None` where nobody writes.
pub(crate) fn writing(state: &Path) -> Option<u64> {
    let mut file = File::open(path(state)).ok()?;
    match file.try_lock_shared() {
        Err(TryLockError::WouldBlock) => Some(read_holder(&mut file).map_or(0, |holder| holder.transaction)),
        _ => None,
    }
}

/// Who holds the lock.
pub(crate) fn holder(state: &Path) -> Option<Holder> {
    writing(state).and_then(|_| read_holder(&mut File::open(path(state)).ok()?))
}

fn refused(state: &Path, file: &mut File) -> StateError {
    let shown = state.display();
    let message = match read_holder(file) {
        Some(holder) => format!("the state {shown} is locked by {holder}"),
        // A holder that cannot be read is a holder all the same.
        None => format!("the state {shown} is locked by another run of pravo"),
    };
    let help =
        "Wait until it ends (--wait 5m), or stop it; the lock ends with its process. Reading the state (plan, show, state list) needs no lock.";
    StateError { kind: StateErrorKind::Locked, message, help: help.to_owned() }
}
