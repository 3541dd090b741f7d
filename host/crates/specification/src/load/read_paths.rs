//! The paths on disk that some code depends on, to tell whether an edit can affect that code.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::Reader;

/// Absolute paths, which may contain `..` and links, and need not exist.
#[derive(Clone, Debug, Default)]
pub struct ReadPaths {
    /// Files, and directories of which any file at any depth may be read.
    pub paths: BTreeSet<PathBuf>,
    /// The directories in which a new or deleted file of code counts.
    pub code_directories: BTreeSet<PathBuf>,
    /// Whether the code also reads files whose paths it computes.
    pub is_incomplete: bool,
}

impl ReadPaths {
    /// Adds what other code depends on.
    pub fn merge(&mut self, other: Self) {
        self.paths.extend(other.paths);
        self.code_directories.extend(other.code_directories);
        self.is_incomplete |= other.is_incomplete;
    }
}

impl Reader {
    /// The paths that the packages which have been read so far depend on.
    pub fn read_paths(&self) -> ReadPaths {
        let mut read = ReadPaths::default();
        read.code_directories.insert(self.directory.clone());
        read.paths.extend(self.searched_directories.iter().cloned());
        for module in self.module_directories() {
            read.paths.insert(module.join("cue.mod"));
        }

        // The inputs also have the tags, and the files in archives, whose names match no file.
        for input in &self.inputs {
            let file = pravo_files::clean_path(&self.directory.join(&input.name));
            if file.extension().is_some_and(|extension| extension == "cue") {
                read.code_directories
                    .extend(self.package_directories(&file));
            }
            read.paths.insert(file);
        }
        read
    }

    /// The directories that can add files to the package of `file`: its own, and those above it in
    /// the same module.
    fn package_directories(&self, file: &Path) -> Vec<PathBuf> {
        let mut modules = self.module_directories();
        let top = modules.find(|top| file.starts_with(top)).or(file.parent());
        file.ancestors()
            .skip(1)
            .take_while(|directory| top.is_some_and(|top| directory.starts_with(top)))
            .map(Path::to_owned)
            .collect()
    }
}
