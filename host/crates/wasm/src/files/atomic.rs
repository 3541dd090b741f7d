//! Replaces a file atomically.
//!
//! If the system supports it, the new contents have no name until they are complete, so that a
//! killed process leaves nothing behind. No system call can link over an existing file, so in that
//! case the contents briefly get a fixed name, which the next write reuses. That name is in
//! `.pravo`, or next to the file if `.pravo` is on another file system.

use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::PoisonError;

use cap_std::ambient_authority;
use cap_std::fs::{Dir, File, MetadataExt, OpenOptions, OpenOptionsExt, Permissions};

use super::entry::{DirectoryEntry, PERMISSION_BITS, link_metadata};
use super::error::{During, FailedOperation, FileError};
use super::{CallFiles, FinalSymlink, RENAME_LOCK, hidden};
use crate::bindings::files::ErrorCode;

/// The new contents of a file, which are invisible until they are committed.
pub(crate) struct AtomicReplacement {
    /// The path as the guest wrote it.
    path: String,
    /// The directory that contains the file.
    parent: Dir,
    name: PathBuf,
    file: File,
    existed: bool,
    is_third_party: bool,
    /// The root's `.pravo` directory.
    cache: PathBuf,
    /// The temporary name of the contents, if they have one.
    temporary: Option<PathBuf>,
}

impl CallFiles {
    /// Starts to replace a file, which keeps its mode. If the path is a link, its target is
    /// replaced.
    pub(crate) fn begin_replacement(
        &self,
        path: &str,
        mode: u32,
    ) -> Result<AtomicReplacement, FileError> {
        let entry = self.writable_entry("open", path, FinalSymlink::Follow)?;
        let cache = Path::new(&self.root()).join(".pravo");
        AtomicReplacement::begin(path, entry, mode, cache).map_err(|failed| failed.for_path(path))
    }
}

impl AtomicReplacement {
    fn begin(
        path: &str,
        entry: DirectoryEntry,
        mode: u32,
        cache: PathBuf,
    ) -> Result<Self, FailedOperation> {
        let existing = existing_permissions(&entry)?;
        let DirectoryEntry {
            directory: parent,
            name,
            real,
        } = entry;

        let (file, temporary) = match unnamed::create(&parent, mode) {
            Some(file) => (file, None),
            None => {
                let temporary = temporary_name(&name, &format!("{:016x}", fastrand::u64(..)));
                let mut options = OpenOptions::new();
                options
                    .write(true)
                    .create_new(true)
                    .mode(mode & PERMISSION_BITS);
                let file = parent.open_with(&temporary, &options).during("open")?;
                (file, Some(temporary))
            }
        };

        // The value is built before the last step that can fail, because dropping it removes the
        // temporary file.
        let replacement = Self {
            path: path.to_owned(),
            parent,
            name,
            file,
            existed: existing.is_some(),
            is_third_party: real.is_some(),
            cache,
            temporary,
        };
        if let Some(permissions) = existing {
            replacement
                .file
                .set_permissions(permissions)
                .during("chmod")?;
        }
        Ok(replacement)
    }

    /// Returns a handle that appends to the contents.
    pub(crate) fn writer(&self) -> io::Result<std::fs::File> {
        self.file.try_clone().map(File::into_std)
    }

    /// Appends `rest` and puts the file in place. Returns the number of files created.
    pub(crate) fn commit(mut self, rest: &[u8]) -> Result<u64, FileError> {
        self.finish_writing(rest)
            .and_then(|()| self.put_in_place())
            .map_err(|failed| failed.for_path(&self.path))?;
        Ok(if self.existed { 0 } else { 1 })
    }

    fn finish_writing(&mut self, rest: &[u8]) -> Result<(), FailedOperation> {
        self.file.write_all(rest).during("write")?;
        self.file.sync_data().during("sync")
    }

    /// Gives the new contents the file's name, while no other call can check or open a path.
    fn put_in_place(&mut self) -> Result<(), FailedOperation> {
        let _rename_lock = RENAME_LOCK.write().unwrap_or_else(PoisonError::into_inner);
        if self.is_third_party {
            hidden::check_new_entry("rename", &self.parent, &self.name)?;
        }
        self.rename().during("rename")
    }

    fn rename(&mut self) -> io::Result<()> {
        if let Some(temporary) = &self.temporary {
            self.parent.rename(temporary, &self.parent, &self.name)?;
            self.temporary = None;
            return Ok(());
        }

        // A new file can get its name directly. An existing file can only be replaced by a rename.
        if !self.existed && unnamed::link(&self.file, &self.parent, &self.name).is_ok() {
            return Ok(());
        }
        let (directory, staged) = self.stage()?;
        directory
            .rename(&staged, &self.parent, &self.name)
            .inspect_err(|_| drop(directory.remove_file(&staged)))
    }

    /// Links the unnamed contents under a temporary name, from which they can be renamed. Returns
    /// that name and its directory.
    fn stage(&self) -> io::Result<(Dir, PathBuf)> {
        // The name depends only on the file, so the next write removes what a killed process left.
        let target = [
            &self.parent.dir_metadata()?.ino().to_le_bytes(),
            self.name.as_os_str().as_encoded_bytes(),
        ]
        .concat();
        let mark = format!("{:.16}", blake3::hash(&target).to_hex());

        let link = |directory: Dir, name: PathBuf| {
            // Usually there is nothing to remove. Any other failure will make the link fail too.
            drop(directory.remove_file(&name));
            unnamed::link(&self.file, &directory, &name).map(|()| (directory, name))
        };
        let in_cache = Dir::open_ambient_dir(&self.cache, ambient_authority())
            .and_then(|cache| link(cache, format!("staged-{mark}").into()));
        in_cache.or_else(|_| link(self.parent.try_clone()?, temporary_name(&self.name, &mark)))
    }
}

impl Drop for AtomicReplacement {
    fn drop(&mut self) {
        if let Some(temporary) = &self.temporary {
            // A failure here is ignored, because the error that ended the attempt matters more.
            drop(self.parent.remove_file(temporary));
        }
    }
}

/// The permissions of the file that is about to be replaced, or `None` if there is no such file.
fn existing_permissions(entry: &DirectoryEntry) -> Result<Option<Permissions>, FailedOperation> {
    match link_metadata(&entry.directory, &entry.name) {
        Ok(metadata) if metadata.is_dir() => Err(FailedOperation::host(
            "open",
            ErrorCode::IsADirectory,
            "is a directory",
        )),
        Ok(metadata) if !metadata.is_file() => Err(FailedOperation::host(
            "open",
            ErrorCode::Other,
            "it is not a regular file, and only regular files can be read and written",
        )),
        Ok(metadata) => Ok(Some(metadata.permissions())),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error).during("open"),
    }
}

fn temporary_name(name: &Path, mark: &str) -> PathBuf {
    PathBuf::from(format!(".{:.40}.{mark}.tmp", name.to_string_lossy()))
}

/// Files without a name (`O_TMPFILE`), which only Linux has.
#[cfg(target_os = "linux")]
mod unnamed {
    use std::os::fd::AsRawFd;

    use rustix::fs::{AtFlags, CWD, Mode, OFlags};

    use super::{Dir, File, Path, io};

    fn descriptor(file: &File) -> String {
        format!("/proc/self/fd/{}", file.as_raw_fd())
    }

    /// Returns `None` if the file system has no such files, or if `/proc` is missing, without which
    /// the file could never be given a name.
    pub(super) fn create(parent: &Dir, mode: u32) -> Option<File> {
        let file = rustix::fs::openat(
            parent,
            ".",
            OFlags::TMPFILE | OFlags::WRONLY | OFlags::CLOEXEC,
            Mode::from_raw_mode(mode & 0o777),
        );
        file.ok()
            .map(File::from)
            .filter(|file| Path::new(&descriptor(file)).exists())
    }

    pub(super) fn link(file: &File, parent: &Dir, name: &Path) -> io::Result<()> {
        Ok(rustix::fs::linkat(
            CWD,
            descriptor(file),
            parent,
            name,
            AtFlags::SYMLINK_FOLLOW,
        )?)
    }
}

#[cfg(not(target_os = "linux"))]
mod unnamed {
    use super::{Dir, ErrorKind, File, Path, io};

    pub(super) fn create(_: &Dir, _: u32) -> Option<File> {
        None
    }

    pub(super) fn link(_: &File, _: &Dir, _: &Path) -> io::Result<()> {
        Err(ErrorKind::Unsupported.into())
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn no_step_of_a_replacement_leaves_a_name_beside_the_file() {
        let root = tempfile::tempdir().unwrap();
        let (out, cache) = (root.path().join("out"), root.path().join(".pravo"));
        std::fs::create_dir(&cache).unwrap();
        let files = crate::files::FileSandbox::new(
            root.path(),
            &serde_json::from_str(r#"{"fs": [{"path": "out", "access": "write"}]}"#).unwrap(),
        );
        let files = crate::files::tests::applying(files);
        let begin = || files.begin_replacement("out/file", 0o644).unwrap();
        let entries = || [&out, &cache].map(|directory| directory.read_dir().unwrap().count());
        begin().commit(b"old").unwrap();
        let killed = begin();
        killed.writer().unwrap().write_all(b"half").unwrap();
        assert_eq!(entries(), [1, 0]);
        killed.stage().unwrap();
        assert_eq!(entries(), [1, 1]);
        begin().commit(b"new").unwrap();
        assert_eq!(
            (entries(), std::fs::read(out.join("file")).unwrap()),
            ([1, 0], b"new".to_vec())
        );
    }
}
