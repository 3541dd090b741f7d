//! The files that a pull request can change.

use std::io;
use std::path::{Component, Path, PathBuf};

use pravo_files::Scope;

/// A `.git` file contains a single line with a path.
const MAX_GIT_FILE: u64 = 64 << 10;

/// The Git working tree that contains a root, including its submodules. Without Git, it is the
/// outermost CUE module, or else the root.
pub(super) struct Checkout {
    pub(super) top: PathBuf,
    root: PathBuf,
    pub(super) is_git: bool,
    pub(super) scope: Scope,
}

impl Checkout {
    /// Finds the checkout that contains `root`.
    pub(super) fn around(root: &Path) -> Self {
        let root = root.canonicalize().unwrap_or_else(|_| root.to_owned());
        let marked = |mark| {
            root.ancestors()
                .filter(move |directory| directory.join(mark).exists())
        };
        // A pull request can add a submodule or a CUE module, and that must not shrink the area
        // that is treated as the checkout.
        let tree = marked(".git")
            .find(|tree| !is_submodule(tree))
            .or_else(|| marked(".git").last());
        let top = tree
            .or_else(|| marked("cue.mod").last())
            .unwrap_or(&root)
            .to_owned();
        let scope = git_directory(&top)
            .iter()
            .fold(Scope::checkout(&top), |scope, directory| {
                scope.without_git_directory(&top.join(directory))
            });
        Self {
            is_git: tree.is_some(),
            top,
            scope,
            root,
        }
    }

    /// Whether an absolute path is inside the checkout once links are resolved. Its last components
    /// need not exist.
    pub(super) fn contains(&self, path: &Path) -> bool {
        self.scope.check(path).is_ok()
    }

    /// The path of the root relative to the top of the checkout.
    pub(super) fn path_to_root(&self) -> &Path {
        self.root.strip_prefix(&self.top).unwrap_or(Path::new(""))
    }

    /// The path of a file relative to the root, if the file exists in the checkout.
    pub(super) fn relative_to_root(&self, file: &Path) -> Option<PathBuf> {
        // A link inside the checkout is not resolved before the comparison, because the pull
        // request can change its target.
        let file = if file.starts_with(&self.top) {
            file.to_owned()
        } else {
            file.canonicalize().ok()?
        };
        let (up, rest) = self
            .root
            .ancestors()
            .enumerate()
            .find_map(|(up, above)| Some((up, file.strip_prefix(above).ok()?)))?;
        (file.exists() && self.contains(&file)).then(|| {
            std::iter::repeat_n(Component::ParentDir, up)
                .chain(rest.components())
                .collect()
        })
    }

    /// Finds a link that points out of the checkout, is dangling, or takes the place of a file that
    /// pravo writes. Such a link could redirect an approved path to any file on the machine.
    ///
    /// This includes links that also exist on the target branch. The pull request controls the
    /// paths that go through them, and other checks assume that any path outside the checkout comes
    /// from the operator.
    pub(super) fn stray_link(&self) -> io::Result<Option<PathBuf>> {
        let mut directories = vec![PathBuf::new()];
        while let Some(directory) = directories.pop() {
            let named = |error: io::Error| {
                io::Error::other(format!(
                    "{}: {}",
                    directory.display(),
                    pravo_diag::reason(&error)
                ))
            };
            for entry in self.top.join(&directory).read_dir().map_err(named)? {
                let entry = entry?;
                let kind = entry.file_type()?;
                let relative = directory.join(entry.file_name());
                if kind.is_symlink()
                    && (is_written_by_pravo(&relative)
                        || !entry.path().exists()
                        || !self.contains(&entry.path()))
                {
                    return Ok(Some(relative));
                }
                if kind.is_dir() && relative != Path::new(".git") {
                    directories.push(relative);
                }
            }
        }
        Ok(None)
    }
}

/// The directory that the `.git` file of a worktree or a submodule points to.
fn git_directory(tree: &Path) -> Option<PathBuf> {
    let text = pravo_files::read_text(&tree.join(".git"), MAX_GIT_FILE).ok()?;
    Some(text.strip_prefix("gitdir:")?.trim().into())
}

/// Whether a working tree is a submodule. Git stores a submodule's repository under `modules` in
/// the superproject's repository. A worktree's Git directory can have such a path too, but unlike a
/// submodule's, it contains a `commondir` file.
fn is_submodule(tree: &Path) -> bool {
    git_directory(tree).is_some_and(|directory| {
        directory.iter().any(|name| name == "modules")
            && !tree.join(directory).join("commondir").is_file()
    })
}

/// Whether a path is, or is inside, pravo's cache or lock file.
fn is_written_by_pravo(path: &Path) -> bool {
    path.iter().any(|name| {
        [pravo_registry::cache::DIRECTORY, pravo_registry::lock::FILE]
            .iter()
            .any(|own| name.eq_ignore_ascii_case(own))
    })
}
