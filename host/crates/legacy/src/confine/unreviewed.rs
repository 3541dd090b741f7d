//! The files that a process may read in the plan of a pull request, outside the scratch copy.

use std::path::{Path, PathBuf};

use pravo_files::Scope;
use pravo_model::capability::Access;

use super::path_resolver::resolve_links;
use crate::error::{Error, Result};

/// The limits on the directories that are searched for Git's files, and on how deeply they are
/// nested.
const MAX_DIRECTORIES: usize = 200_000;
const MAX_DEPTH: usize = 256;

/// Makes grants read-only, and takes Git's files out of them. Landlock has no exceptions, so a
/// directory that contains such a file is replaced by its other entries.
pub(super) fn read_only_without_git(
    grants: &[(PathBuf, Access)],
    scope: Scope,
) -> Result<Vec<(PathBuf, Access)>> {
    let mut search = GitFreeSearch {
        scope: scope.with_all_but_git(),
        directories: 0,
        readable: Vec::new(),
    };
    for granted in grants.iter().map(|(path, _)| resolve_links(path)) {
        let too_large = || {
            Error::unavailable(format!(
                "cannot be allowed {}: it is too large to be searched for .git",
                granted.display()
            ))
        };
        search.add(&granted, 0).ok_or_else(too_large)?;
    }
    Ok(search
        .readable
        .into_iter()
        .map(|path| (path, Access::Read))
        .collect())
}

/// A search for the largest subtrees that contain none of Git's files.
struct GitFreeSearch {
    scope: Scope,
    directories: usize,
    readable: Vec<PathBuf>,
}

impl GitFreeSearch {
    /// Adds the readable parts of a real path, and returns whether the whole path is readable.
    /// Returns `None` if the search has reached a limit.
    fn add(&mut self, path: &Path, depth: usize) -> Option<bool> {
        if path
            .file_name()
            .is_some_and(|name| name.eq_ignore_ascii_case(".git"))
        {
            return Some(false);
        }
        let is_directory = path.is_dir();
        if (is_directory || depth == 0) && self.scope.check(path).is_err() {
            return Some(false);
        }

        // If everything below a directory is readable, one grant replaces those for its entries.
        let first = self.readable.len();
        if is_directory && !self.add_entries(path, depth)? {
            return Some(false);
        }
        self.readable.truncate(first);
        self.readable.push(path.to_owned());
        Some(true)
    }

    /// Calls [`Self::add`] for the entries of a directory, and returns whether all of them are
    /// wholly readable.
    fn add_entries(&mut self, directory: &Path, depth: usize) -> Option<bool> {
        self.directories += 1;
        if self.directories > MAX_DIRECTORIES || depth > MAX_DEPTH {
            return None;
        }
        let Ok(entries) =
            std::fs::read_dir(directory).and_then(Iterator::collect::<std::io::Result<Vec<_>>>)
        else {
            return Some(false);
        };
        // The kernel judges a link by its target, which a grant for the link would open.
        let mut entries = entries
            .iter()
            .filter(|entry| entry.file_type().is_ok_and(|kind| !kind.is_symlink()));
        entries.try_fold(true, |is_whole, entry| {
            Some(self.add(&entry.path(), depth + 1)? && is_whole)
        })
    }
}
