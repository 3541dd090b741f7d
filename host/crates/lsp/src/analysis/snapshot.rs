//! The files of a package, parsed on demand.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use super::lower::lower;
use super::tree::Tree;

/// The files of one package. A clone is cheap, and shares the parsed files.
#[derive(Clone, Default)]
pub(crate) struct Snapshot {
    files: BTreeMap<PathBuf, Arc<File>>,
}

struct File {
    text: Arc<str>,
    /// The offset of the word that is being completed.
    cursor: Option<usize>,
    tree: OnceLock<Tree>,
}

impl Snapshot {
    pub(crate) fn new(files: impl IntoIterator<Item = (PathBuf, Arc<str>)>) -> Self {
        let mut snapshot = Self::default();
        snapshot.update(files);
        snapshot
    }

    /// Replaces the set of files. A file is parsed when it is first needed, and again only if its
    /// text has changed.
    pub(crate) fn update(&mut self, files: impl IntoIterator<Item = (PathBuf, Arc<str>)>) {
        let mut old = std::mem::take(&mut self.files);
        for (path, text) in files {
            let unchanged = old.remove(&path).filter(|file| file.text == text);
            self.files.insert(
                path,
                unchanged.unwrap_or_else(|| {
                    Arc::new(File {
                        text,
                        cursor: None,
                        tree: OnceLock::new(),
                    })
                }),
            );
        }
    }

    /// A copy in which one file has another text, with a word at `cursor` that is being completed.
    pub(super) fn edited(&self, path: &Path, text: String, cursor: usize) -> Self {
        let mut edited = self.clone();
        edited.files.insert(
            path.to_owned(),
            Arc::new(File {
                text: text.into(),
                cursor: Some(cursor),
                tree: OnceLock::new(),
            }),
        );
        edited
    }

    pub(crate) fn files(&self) -> impl Iterator<Item = (&PathBuf, &Arc<str>)> {
        self.files.iter().map(|(path, file)| (path, &file.text))
    }

    pub(crate) fn text(&self, path: &Path) -> Option<&str> {
        Some(&self.files.get(path)?.text)
    }

    pub(super) fn tree(&self, path: &Path) -> Option<&Tree> {
        let file = self.files.get(path)?;
        Some(
            file.tree
                .get_or_init(|| lower(path.to_owned(), file.text.clone(), file.cursor)),
        )
    }

    pub(super) fn trees(&self) -> impl Iterator<Item = &Tree> {
        self.files.keys().filter_map(|path| self.tree(path))
    }
}
