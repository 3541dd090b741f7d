//! Answers an editor's questions about one package from its syntax, without evaluating it.

mod context;
mod results;

use std::path::{Path, PathBuf};
use std::sync::Arc;

pub(crate) use context::{Context, EvaluatedField};
pub(crate) use results::*;

/// The files of one package. A clone is cheap, and shares the parsed files.
#[derive(Clone, Default)]
pub(crate) struct Snapshot {
    files: Vec<(PathBuf, Arc<str>)>,
}

impl Snapshot {
    pub(crate) fn new(files: impl IntoIterator<Item = (PathBuf, Arc<str>)>) -> Self {
        let mut snapshot = Self::default();
        snapshot.update(files);
        snapshot
    }

    /// Replaces the set of files. A file is parsed when it is first needed, and again only if its text has changed.
    pub(crate) fn update(&mut self, files: impl IntoIterator<Item = (PathBuf, Arc<str>)>) {
        self.files = files.into_iter().collect();
    }

    pub(crate) fn completions(&self, _context: &dyn Context, _file: &Path, offset: usize) -> Completions {
        Completions { range: offset..offset, items: Vec::new() }
    }

    pub(crate) fn hover(&self, _context: &dyn Context, _file: &Path, _offset: usize) -> Option<Hover> {
        None
    }

    /// The labels of all declarations of the name at a position. They may be in imported packages.
    pub(crate) fn definition(&self, _context: &dyn Context, _file: &Path, _offset: usize) -> Vec<Location> {
        Vec::new()
    }

    /// The declarations and uses, in this package, of the name at a position.
    pub(crate) fn references(&self, _context: &dyn Context, _file: &Path, _offset: usize) -> References {
        References::default()
    }

    pub(crate) fn document_symbols(&self, _context: &dyn Context, _file: &Path) -> Vec<Symbol> {
        Vec::new()
    }

    pub(crate) fn target_at(&self, _context: &dyn Context, _file: &Path, _offset: usize) -> Option<Target> {
        None
    }
}
