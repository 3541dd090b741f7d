//! Locks and writes the state of the `local` backend, as Terraform does.
//!
//! Terraform locks the file itself, and keeps it open while it waits for that lock. So the file is
//! written in place: after a rename, a waiting run would use the old one. The new text is saved
//! next to it first, and completes a write that was cut short.

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{FileExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use pravo_engine::Failure;
use pravo_state::TerraformLock;
use serde::de::IgnoredAny;

use super::file_failure;
use super::{MAX_LOCK_BYTES, lock_info_path};
use crate::format::MAX_BYTES;

const NEXT: &str = ".pravo-next";
const BACKUP: &str = ".backup";
const PRIVATE: u32 = 0o600;
const GROUP_MAY_WRITE: u32 = 0o020;

pub(crate) struct LocalLock {
    path: PathBuf,
    /// The path in messages.
    shown: PathBuf,
    description: String,
    /// The state, for as long as it is locked.
    file: Mutex<Option<File>>,
    /// Whether the state from before this run has been saved.
    has_backup: AtomicBool,
}

impl LocalLock {
    pub(crate) fn new(path: &Path, shown: &Path, description: String) -> Self {
        Self {
            path: path.to_owned(),
            shown: shown.to_owned(),
            description,
            file: Mutex::default(),
            has_backup: AtomicBool::new(false),
        }
    }

    fn file(&self) -> MutexGuard<'_, Option<File>> {
        self.file.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A function that converts an I/O error to "cannot `doing` PATH".
    fn failed<'a>(&'a self, doing: &'a str) -> impl Fn(io::Error) -> Failure + 'a {
        move |error| file_failure(doing, &self.shown, &error)
    }

    /// Locks the state file, completes any interrupted write, and writes the lock's description.
    /// Does nothing if the lock is held already.
    pub(crate) fn take(&self) -> Result<(), Failure> {
        let mut held = self.file();
        if held.is_some() {
            return Ok(());
        }
        let info = lock_info_path(&self.path);
        let file = self.open().map_err(self.failed("open"))?;
        if !try_lock(&file).map_err(self.failed("lock"))? {
            let description = pravo_files::read_bytes(&info, MAX_LOCK_BYTES).unwrap_or_default();
            return Err(TerraformLock::refusal(&self.shown.to_string_lossy(), &description).into());
        }
        self.finish_interrupted_write(&file)
            .map_err(self.failed("repair"))?;
        pravo_files::replace_private(&info, self.description.as_bytes())
            .map_err(self.failed("lock"))?;
        *held = Some(file);
        Ok(())
    }

    /// Opens the state, and creates it if there is none.
    ///
    /// A new state is private, because it is going to hold secrets. But a umask that lets the group
    /// write is how a team shares a directory, and colleagues' Terraform then needs the file too.
    fn open(&self) -> io::Result<File> {
        self.path.parent().map_or(Ok(()), fs::create_dir_all)?;
        let is_new = !self.path.exists();
        let mut options = File::options();
        options.read(true).write(true).create(true).truncate(false);
        let file = options.open(&self.path)?;

        if is_new && file.metadata()?.permissions().mode() & GROUP_MAY_WRITE == 0 {
            // Some file systems have no modes, which must not keep the state from being written.
            if let Err(error) = file.set_permissions(Permissions::from_mode(PRIVATE)) {
                tracing::debug!(%error, "the new state was not made private");
            }
        }
        Ok(file)
    }

    /// Saves `text` as the state's backup. If the state is private, so is the backup.
    fn back_up(&self, text: &str) -> io::Result<()> {
        let backup = with_suffix(&self.path, BACKUP);
        if fs::metadata(&self.path)?.permissions().mode() & 0o777 == PRIVATE {
            pravo_files::replace_private(&backup, text.as_bytes())
        } else {
            pravo_files::replace(&backup, text.as_bytes())
        }
    }

    /// Completes a write that was cut short, from the text that was saved next to the state. A
    /// state that is valid JSON is left alone, because Terraform may have written it since.
    fn finish_interrupted_write(&self, file: &File) -> io::Result<()> {
        let next = with_suffix(&self.path, NEXT);
        let text = match pravo_files::read_bytes(&next, MAX_BYTES) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            text => text?,
        };
        let found = pravo_files::read_bytes(&self.path, MAX_BYTES)?;
        if serde_json::from_slice::<IgnoredAny>(&found).is_err() {
            overwrite(file, &text)?;
        }
        fs::remove_file(next)
    }

    pub(crate) fn release(&self) -> Result<(), Failure> {
        let Some(_file) = self.file().take() else {
            return Ok(());
        };
        match fs::remove_file(lock_info_path(&self.path)) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            removed => removed.map_err(self.failed("unlock")),
        }
    }

    /// Replaces the state with `text`, and makes a backup before the first write of this run.
    /// Returns `false`, and writes nothing, unless the lock is held and the state is still
    /// `previous`. The backup has the text `backup`, or else that of the state.
    pub(crate) fn replace(
        &self,
        previous: Option<&str>,
        text: &str,
        backup: Option<&str>,
    ) -> Result<bool, Failure> {
        let found = pravo_files::read_text(&self.path, MAX_BYTES).map_err(self.failed("read"))?;
        let held = self.file();
        if held.is_none() || found != previous.unwrap_or_default() {
            return Ok(false);
        }
        if !found.is_empty() && !self.has_backup.load(Ordering::Relaxed) {
            self.back_up(backup.unwrap_or(&found))
                .map_err(self.failed("back up"))?;
        }
        self.has_backup.store(true, Ordering::Relaxed);
        let next = with_suffix(&self.path, NEXT);
        // Another program may have put a new file in the place of the locked one.
        pravo_files::replace_private(&next, text.as_bytes())
            .and_then(|()| overwrite(&self.open()?, text.as_bytes()))
            .and_then(|()| fs::remove_file(next))
            .map_err(self.failed("write"))?;
        Ok(true)
    }

    /// Removes the workspace's own directory, as Terraform does.
    pub(super) fn delete_workspace(&self) -> Result<(), Failure> {
        self.path
            .parent()
            .map_or(Ok(()), fs::remove_dir_all)
            .map_err(self.failed("delete"))
    }

    /// Saves `text` under the state's name with `suffix`, unless that file exists. Returns the path
    /// of the copy, and its name in messages.
    pub(crate) fn keep_copy(&self, suffix: &str, text: &str) -> Result<(PathBuf, String), Failure> {
        let path = with_suffix(&self.path, suffix);
        let shown = with_suffix(&self.shown, suffix);
        match pravo_files::create_new_private(&path, text.as_bytes()) {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => {
                Err(file_failure("write", &shown, &error))
            }
            _ => Ok((path, shown.display().to_string())),
        }
    }

    /// The backup, and the copies whose suffixes begin with `start`, each as its suffix and its
    /// text.
    pub(crate) fn copies(&self, start: &str) -> Result<Vec<(String, String)>, Failure> {
        let failed = self.failed("read the copies of");
        let state_name = self.path.file_name().unwrap_or_default().to_string_lossy();
        let directory = self.path.parent().unwrap_or(&self.path);

        let mut copies = Vec::new();
        for entry in directory.read_dir().map_err(&failed)? {
            let entry = entry.map_err(&failed)?;
            let name = entry.file_name();
            if let Some(suffix) = name.to_string_lossy().strip_prefix(&*state_name)
                && (suffix == BACKUP || suffix.starts_with(start))
            {
                let text = pravo_files::read_text(&entry.path(), MAX_BYTES).map_err(&failed)?;
                copies.push((suffix.to_owned(), text));
            }
        }
        Ok(copies)
    }

    /// Overwrites the copy that has `suffix`.
    pub(crate) fn replace_copy(&self, suffix: &str, text: &str) -> Result<(), Failure> {
        pravo_files::replace_private(&with_suffix(&self.path, suffix), text.as_bytes())
            .map_err(|error| file_failure("write", &with_suffix(&self.shown, suffix), &error))
    }
}

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

fn overwrite(file: &File, bytes: &[u8]) -> io::Result<()> {
    file.write_all_at(bytes, 0)?;
    file.set_len(bytes.len() as u64)?;
    file.sync_all()
}

/// Takes a lock that conflicts with Terraform's POSIX record lock. It belongs to the open file and
/// not to the process, which would lose it whenever it has read the state through another
/// descriptor.
#[expect(
    unsafe_code,
    reason = "neither std nor rustix has open file description locks"
)]
fn try_lock(file: &File) -> io::Result<bool> {
    // SAFETY: all zeros are a valid `flock`, which covers the whole file. The descriptor is open,
    // and the call only reads the struct.
    let result = unsafe {
        let mut whole: libc::flock = std::mem::zeroed();
        whole.l_type = libc::F_WRLCK as _;
        libc::fcntl(file.as_raw_fd(), libc::F_OFD_SETLK, &raw const whole)
    };
    match (result, io::Error::last_os_error()) {
        (0, _) => Ok(true),
        (_, error) if matches!(error.raw_os_error(), Some(libc::EAGAIN | libc::EACCES)) => {
            Ok(false)
        }
        (_, error) => Err(error),
    }
}
