//! The granted files that may be replaced while a process runs, such as `/etc/resolv.conf` or a
//! token.
//!
//! Landlock's rule stays with the old file, and a rule for the directory would open its other files
//! too. So pravo opens these files for the process. This module decides which ones.
//!
//! Starting a process with new rules would not help a call that is already running.

use std::collections::HashMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// Granted files by the last part of their paths.
#[derive(Clone, Default)]
pub(super) struct ReplaceableFiles(HashMap<OsString, Vec<GrantedFile>>);

/// A granted file as it was at the start of the process. Both paths are real.
#[derive(Clone)]
struct GrantedFile {
    directory: PathBuf,
    /// The file itself. It is outside `directory` if the granted path is a link.
    target: PathBuf,
}

impl ReplaceableFiles {
    /// Selects the absolute `paths` that lead to a regular file whose real path is granted.
    pub(super) fn new(paths: &[PathBuf], is_granted: impl Fn(&Path) -> bool) -> Self {
        let mut files = Self::default();
        for path in paths {
            if let Ok(target) = path.canonicalize()
                && target.is_file()
                && is_granted(&target)
            {
                files.add(path, &target);
            }
        }
        files
    }

    /// Registers a file under both its granted `path` and its real path `target`.
    fn add(&mut self, path: &Path, target: &Path) {
        for path in [path, target] {
            if let (Some(name), Some(directory)) = (path.file_name(), directory_of(path)) {
                let target = target.to_owned();
                self.0
                    .entry(name.to_owned())
                    .or_default()
                    .push(GrantedFile { directory, target });
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// If the process may open the absolute `path` as one of these files, returns the real path to
    /// open.
    ///
    /// A link must not lead to a file that nobody has granted. The link's target may only move from
    /// one subdirectory to another and keep its name, which is how Kubernetes renews a token.
    ///
    /// pravo opens the result outside the confinement, so each path that is accepted here is a
    /// grant. `None` leaves the call to the kernel, where Landlock decides.
    pub(super) fn resolve(&self, path: &Path) -> Option<PathBuf> {
        let name = path.file_name()?;
        let candidates = self.0.get(name)?;
        let directory = directory_of(path)?;
        let granted = candidates
            .iter()
            .find(|granted| granted.directory == directory)?;
        let own = directory.join(name);
        let target = own.canonicalize().ok()?;
        let is_version = |file: &Path| {
            file.file_name() == Some(name) && file.ancestors().nth(2) == Some(&*directory)
        };
        (target == own
            || target == granted.target
            || (is_version(&granted.target) && is_version(&target)))
        .then_some(target)
    }
}

fn directory_of(path: &Path) -> Option<PathBuf> {
    path.parent()?.canonicalize().ok()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn a_new_link_leads_only_to_a_new_version_of_the_same_file() {
        let temporary = tempfile::tempdir().unwrap();
        let path = |name: &str| temporary.path().canonicalize().unwrap().join(name);
        for name in ["a/1/token", "a/2/token", "a/2/key", "a/key", "b/1/token"] {
            fs::create_dir_all(path(name).parent().unwrap()).unwrap();
            fs::write(path(name), "").unwrap();
        }
        let link = |name, target| {
            symlink(path(target), path("next")).unwrap();
            fs::rename(path("next"), path(name)).unwrap();
        };
        link("a/token", "a/1/token");
        let files = ReplaceableFiles::new(&["a/token", "a/key"].map(path), |real| {
            real.ends_with("token")
        });
        for (target, is_granted) in [
            ("a/1/token", true),
            ("a/2/token", true),
            ("a/2/key", false),
            ("b/1/token", false),
        ] {
            link("a/token", target);
            assert_eq!(
                files.resolve(&path("a/token")),
                is_granted.then(|| path(target))
            );
        }
        assert_eq!(files.resolve(&path("a/key")), None);
        assert_eq!(files.resolve(&path("b/1/token")), None);

        let files = ReplaceableFiles::new(&[path("a/key")], |_| true);
        link("a/key", "a/2/key");
        assert_eq!(files.resolve(&path("a/key")), None);
    }
}
