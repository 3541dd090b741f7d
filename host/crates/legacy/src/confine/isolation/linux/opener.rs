//! Opens the [`ReplaceableFiles`] files for a process that does not run behind the gateway.
//!
//! A seccomp filter shows pravo each call that opens a file for reading. pravo answers those for a
//! replaceable file with a descriptor, and leaves all others to the kernel, where Landlock checks
//! them as usual. So a process gains nothing by changing a path after pravo has read it.

use std::ffi::{CStr, OsStr};
use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{SyncSender, sync_channel};

use libc::{c_int, c_long, seccomp_notif};
use rustix::event::{PollFd, PollFlags, poll};
use rustix::fs::{CWD, Mode, OFlags, ResolveFlags, openat2};

use super::child::install_with_listener;
use super::filter;
use super::notify::open_memory;
use super::sys::{Notifications, SyscallAnswer};
use crate::confine::replaceable::ReplaceableFiles;

/// A thread that is not confined, and serves one process and its children until all have exited.
pub(in crate::confine) struct FileOpener(SyncSender<OwnedFd>);

impl FileOpener {
    /// Starts the thread, which waits until [`Self::attach`] gives it calls to serve.
    pub(in crate::confine) fn start(files: ReplaceableFiles) -> io::Result<Self> {
        let (sender, listener) = sync_channel(1);
        std::thread::Builder::new()
            .name("opener".to_owned())
            .spawn(move || {
                if let Ok(listener) = listener.recv() {
                    serve(&Notifications(listener), &files);
                }
            })?;
        Ok(Self(sender))
    }

    /// Installs the filter on the calling thread, which must already be confined. The processes
    /// that the thread starts inherit the filter.
    pub(in crate::confine) fn attach(self) -> io::Result<()> {
        let filter = filter::read_notification_filter().map_err(io::Error::other)?;
        self.0
            .send(install_with_listener(&filter)?)
            .map_err(io::Error::other)
    }
}

/// Answers each call that opens one of `files` with a descriptor, and lets the kernel execute all
/// other calls.
fn serve(calls: &Notifications, files: &ReplaceableFiles) {
    while has_callers(calls) {
        let call = match calls.receive() {
            Ok(call) => call,
            // The caller has been killed or interrupted.
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            Err(_) => return,
        };
        let is_answered = open_arguments(&call).is_some_and(|(path, flags)| {
            files
                .resolve(&path)
                .and_then(|real| open_regular_file(&real))
                .is_some_and(|file| {
                    calls
                        .answer_with(call.id, file, flags & libc::O_CLOEXEC != 0)
                        .is_ok()
                })
        });
        if !is_answered {
            let _ = calls.answer(call.id, &SyscallAnswer::Execute);
        }
    }
}

/// Waits for the next call. Returns `false` if no process is left.
fn has_callers(calls: &Notifications) -> bool {
    let mut watched = [PollFd::new(&calls.0, PollFlags::IN)];
    rustix::io::retry_on_intr(|| poll(&mut watched, None)).is_ok()
        && watched
            .iter()
            .all(|watched| !watched.revents().contains(PollFlags::HUP))
}

/// The absolute path and the flags of an `open` or `openat`.
fn open_arguments(call: &seccomp_notif) -> Option<(PathBuf, c_int)> {
    let (directory, pointer, flags) = match (c_long::from(call.data.nr), call.data.args) {
        (libc::SYS_openat, [directory, pointer, flags, ..]) => (directory as c_int, pointer, flags),
        (_, [pointer, flags, ..]) => (libc::AT_FDCWD, pointer, flags),
    };
    let mut bytes = [0; libc::PATH_MAX as usize];
    let length = open_memory(call.pid)
        .ok()?
        .read_at(&mut bytes, pointer)
        .ok()?;
    let path = CStr::from_bytes_until_nul(bytes.get(..length)?).ok()?;
    let base = match directory {
        libc::AT_FDCWD => format!("/proc/{}/cwd", call.pid),
        _ => format!("/proc/{}/fd/{directory}", call.pid),
    };
    Some((
        Path::new(&base).join(OsStr::from_bytes(path.to_bytes())),
        flags as c_int,
    ))
}

/// Opens a regular file. Its path may have become a link or a pipe since it was checked.
fn open_regular_file(real: &Path) -> Option<File> {
    let flags = OFlags::RDONLY | OFlags::CLOEXEC | OFlags::NONBLOCK | OFlags::NOCTTY;
    let file =
        File::from(openat2(CWD, real, flags, Mode::empty(), ResolveFlags::NO_SYMLINKS).ok()?);
    rustix::io::ioctl_fionbio(&file, false).ok()?;
    file.metadata().ok()?.is_file().then_some(file)
}
