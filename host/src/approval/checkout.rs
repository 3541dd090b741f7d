//! The files that a pull request can change.

use std::io;
use std::path::{Component, Path, PathBuf};

/// The Git working tree around a root; without one its CUE module, or else the root itself.
pub(super) struct Checkout {
    top: PathBuf,
    root: PathBuf,
}

impl Checkout {
    pub(super) fn around(root: &Path) -> Self {
        let root = root.canonicalize().unwrap_or_else(|_| root.to_owned());
        let marked = |mark| root.ancestors().find(|directory| directory.join(mark).exists());
        Self { top: marked(".git").or_else(|| marked("cue.mod")).unwrap_or(&root).to_owned(), root }
    }

    /// Whether an absolute path ends inside, after links. Its last steps need not exist.
    pub(super) fn contains(&self, path: &Path) -> bool {
        let resolved = path.ancestors().find_map(|above| Some(above.canonicalize().ok()?.join(path.strip_prefix(above).ok()?)));
        let inside = resolved.as_deref().and_then(|resolved| resolved.strip_prefix(&self.top).ok());
        inside.is_some_and(|inside| !inside.starts_with(".git") && inside.components().all(|step| step != Component::ParentDir))
    }

    /// The way from the root to a file, if that exists inside.
    pub(super) fn relative_to_root(&self, file: &Path) -> Option<PathBuf> {
        // A link within the checkout is compared under its own name, since the change can redirect it.
        let file = if file.starts_with(&self.top) { file.to_owned() } else { file.canonicalize().ok()? };
        let (up, rest) = self.root.ancestors().enumerate().find_map(|(up, above)| Some((up, file.strip_prefix(above).ok()?)))?;
        (file.exists() && self.contains(&file)).then(|| std::iter::repeat_n(Component::ParentDir, up).chain(rest.components()).collect())
    }

    /// A link that leads out or nowhere, or that stands where pravo writes. Through one, an approved path could reach any file of the machine.
    pub(super) fn stray_link(&self) -> io::Result<Option<PathBuf>> {
        let mut directories = vec![PathBuf::new()];
        while let Some(directory) = directories.pop() {
            for entry in self.top.join(&directory).read_dir()? {
                let entry = entry?;
                let (kind, relative) = (entry.file_type()?, directory.join(entry.file_name()));
                if kind.is_symlink() && (is_written_by_pravo(&relative) || !entry.path().exists() || !self.contains(&entry.path())) {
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

fn is_written_by_pravo(path: &Path) -> bool {
    path.iter().any(|name| [pravo_registry::cache::DIRECTORY, pravo_registry::lock::FILE].iter().any(|own| name.eq_ignore_ascii_case(own)))
}
