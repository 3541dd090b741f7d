//! Runs commands as an ordinary user, even if the tests run as root.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, lchown, symlink};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use super::run;
use super::sandbox::{Sandbox, binary};

const NOBODY: u32 = 65534;

/// Whether the tests run as root.
pub(crate) fn is_root() -> bool {
    Sandbox::new()
        .path()
        .metadata()
        .expect("a new directory exists")
        .uid()
        == 0
}

/// Makes a command run as `nobody` instead of root.
pub(super) fn drop_privileges(command: &mut Command) {
    if is_root() {
        command.uid(NOBODY).gid(NOBODY);
    }
}

/// The cache that all of `nobody`'s commands share, so that they unpack a provider and fetch its
/// schema only once. Like the cache of the other tests, it is kept for later runs.
pub(super) fn cache() -> PathBuf {
    let _turn = run::lock("cache-of-nobody");
    let link = binary().with_file_name("test-cache-of-nobody");
    link.canonicalize().unwrap_or_else(|_| {
        let directory = TempDir::with_prefix("pravo-test-cache-")
            .expect("a directory can be created")
            .keep();
        hand_over(&directory);
        let _ = fs::remove_file(&link);
        symlink(&directory, &link).expect("a link can be created");
        directory
    })
}

/// Gives `nobody` a directory and what is in it, except for files that are also linked elsewhere.
pub(super) fn hand_over(path: &Path) {
    // A command that is still running may remove its files.
    let Ok(metadata) = path.symlink_metadata() else {
        return;
    };
    if metadata.is_dir() {
        fs::read_dir(path)
            .into_iter()
            .flatten()
            .flatten()
            .for_each(|entry| hand_over(&entry.path()));
    }
    if metadata.uid() != NOBODY && (metadata.is_dir() || metadata.nlink() == 1) {
        lchown(path, Some(NOBODY), Some(NOBODY)).expect("root can give a file away");
    }
}

/// A path at which every user can read a file or directory. If it is below a private directory, a file
/// is linked into `public`, and a mirror of providers is copied to a place that all tests share. A
/// link would change a provider's status, which pravo refuses while it hashes that for another test.
pub(super) fn publish(path: &Path, public: &Sandbox, name: &str) -> PathBuf {
    let real = path.canonicalize().expect("the path exists");
    if real.ancestors().all(|above| {
        above
            .metadata()
            .is_ok_and(|metadata| metadata.mode() & 0o001 != 0)
    }) {
        return path.to_owned();
    }
    fs::set_permissions(public.path(), Permissions::from_mode(0o755))
        .expect("a directory can be opened to others");
    let identity = real
        .metadata()
        .map(|metadata| (metadata.dev(), metadata.ino(), metadata.ctime()))
        .expect("the path exists");
    let shared = std::env::temp_dir().join(format!(
        "pravo-test-mirror-{}-{}-{}",
        identity.0, identity.1, identity.2
    ));
    let published = if real.is_dir() {
        shared
    } else {
        public.path().join(name)
    };
    let _turn = run::lock("publish");
    duplicate(&real, &published, real.is_file());
    published
}

fn duplicate(from: &Path, to: &Path, may_link: bool) {
    let modified = |path: &Path| {
        path.metadata()
            .and_then(|metadata| metadata.modified())
            .ok()
    };
    if from.is_dir() {
        fs::create_dir_all(to).expect("a directory can be created");
        fs::read_dir(from)
            .expect("a directory can be read")
            .flatten()
            .for_each(|entry| duplicate(&entry.path(), &to.join(entry.file_name()), may_link));
    } else if modified(to) < modified(from) {
        // A fixture may have been rebuilt since an earlier run.
        let _ = fs::remove_file(to);
        let file = from.canonicalize().expect("the file exists");
        if !may_link || fs::hard_link(&file, to).is_err() {
            let partial = to.with_file_name(".partial");
            fs::copy(&file, &partial)
                .and_then(|_| fs::rename(&partial, to))
                .expect("a file can be copied");
        }
    }
}
