//! Finds files that have a root's package clause, but are not read because of their name or place.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use pravo_cue::syntax::any_version;
use pravo_diag::SourceMap;

use super::tags::takes_part_without_tags;
use super::{Encoding, Reader};

/// The most files and directories that are examined.
const MOST: usize = 50;

impl Reader {
    /// Finds files with the clause of `package` that are not read. The candidates are the files
    /// whose names start with `_`, and the first file of each subdirectory that is not imported.
    /// The paths are relative to the root.
    pub(crate) fn files_left_out(&self, package: &str) -> Vec<PathBuf> {
        let read: BTreeSet<&Path> = self
            .sources
            .iter()
            .filter_map(|(_, source)| source.path().parent())
            .collect();
        let names = self.tree.names(&self.directory).unwrap_or_default();
        let is_suspect = |name: &&PathBuf| match name.to_string_lossy().chars().next() {
            Some('.') => false,
            Some('_') => Encoding::of(name) == Some(Encoding::Cue),
            _ => name.extension().is_none() && !read.contains(name.as_path()),
        };
        names
            .iter()
            .filter(is_suspect)
            .take(MOST)
            .map(|name| self.directory.join(name))
            .filter_map(|path| match path.extension() {
                Some(_) => Some(path),
                None => self.cue_files(&path).ok()?.into_iter().next(),
            })
            .filter(|path| self.claims_package(path, package))
            .map(|path| self.shown(&path))
            .collect()
    }

    /// Whether a file has the clause of `package`, and would be included if no tag were set.
    fn claims_package(&self, path: &Path, package: &str) -> bool {
        self.tree.is_file(path)
            && self.tree.text(path).is_ok_and(|text| {
                let mut sources = SourceMap::new();
                let id = sources.add(path, text);
                let file = any_version::parse_file(&sources, id).file;
                file.package().is_some_and(|clause| clause.name == package)
                    && takes_part_without_tags(&file)
            })
    }
}
