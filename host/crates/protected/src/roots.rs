//! Finds roots, and the directories that they load code from.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use pravo_model::reserved::{self, fold};
use walkdir::{DirEntry, WalkDir};

use crate::{Kind, names, references, terraform, terragrunt};

/// The most entries of a directory tree that are searched.
const MAX_ENTRIES: usize = 1_000_000;
const TESTS: &str = "tests";

/// Whether a directory has a lock file or a state.
pub fn is_root(directory: &Path) -> bool {
    let is_marker = |path: PathBuf| {
        let kind = path.file_name().and_then(names::kind);
        matches!(kind, Some(Kind::Lock | Kind::State))
    };
    entries(directory).any(is_marker) || directory.join(".terraform/terraform.tfstate").is_file()
}

/// A directory and those below it, without the hidden ones, where the tools keep their caches.
pub fn directories(top: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let is_searched = |entry: &DirEntry| {
        let name = entry.file_name().to_string_lossy();
        entry.depth() == 0 || !(name.starts_with('.') || name == "node_modules")
    };
    WalkDir::new(top)
        .into_iter()
        .filter_entry(is_searched)
        .take(MAX_ENTRIES)
        .flatten()
        .filter(|entry| entry.file_type().is_dir())
        .map(DirEntry::into_path)
}

pub(crate) fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = directory.read_dir().into_iter().flatten().flatten();
    entries.map(|entry| entry.path())
}

/// The code and tests of one root. All paths are real.
#[derive(Debug)]
pub struct Code {
    pub root: PathBuf,
    /// The root, its tests, and the modules and packages that those use.
    pub directories: BTreeSet<PathBuf>,
    /// The source files in those directories, and the ones that Terragrunt includes.
    pub files: BTreeSet<PathBuf>,
    /// The directories above a CUE package, whose files are part of it.
    enclosing: BTreeSet<PathBuf>,
    /// The folded names of the files that Terragrunt looks for.
    included_names: BTreeSet<String>,
}

impl Code {
    /// Finds the code of a root, by following its local modules, imports and includes.
    pub fn of(root: &Path) -> Self {
        let included = terragrunt::IncludedFiles::by(root);
        let mut pending = vec![root.to_owned()];
        pending.extend(directories(&root.join(TESTS)));
        pending.extend(terraform::installed_modules(root, &root.join(".terraform")));
        for file in &included.files {
            pending.extend(references::of_file(file, root));
        }
        let mut code = Self {
            root: root.to_owned(),
            directories: BTreeSet::new(),
            files: included.files,
            enclosing: BTreeSet::new(),
            included_names: included.names,
        };
        while let Some(directory) = pending.pop() {
            if let Ok(directory) = directory.canonicalize()
                && code.directories.insert(directory.clone())
            {
                pending.extend(code.add_files(&directory));
            }
        }
        code
    }

    /// Adds the source files of a directory, and returns the directories that they refer to.
    fn add_files(&mut self, directory: &Path) -> Vec<PathBuf> {
        let mut referenced = Vec::new();
        for file in entries(directory) {
            let name = file.file_name().unwrap_or_default();
            if names::kind(name) != Some(Kind::Code) {
                continue;
            }
            if names::is_cue(name)
                && let Some(module) = references::cue_module(directory)
            {
                let above = directory
                    .ancestors()
                    .filter(|ancestor| ancestor.starts_with(module));
                self.enclosing.extend(above.map(Path::to_owned));
            }
            // A test names its modules relative to the root.
            let base = if names::is_test(name) {
                &self.root
            } else {
                directory
            };
            referenced.extend(references::of_file(&file, base));
            self.files.extend(file.canonicalize());
        }
        referenced
    }

    /// Whether the root loads the file at a real path, or would if it existed.
    pub(crate) fn includes(&self, path: &Path) -> bool {
        let Some((directory, name)) = path.parent().zip(path.file_name()) else {
            return false;
        };
        let is_below = |top: &Path, entry: &str| {
            let first = path
                .strip_prefix(top)
                .ok()
                .and_then(|rest| rest.iter().next());
            first.is_some_and(|first| fold(first) == entry)
        };
        let is_source = names::kind(name) == Some(Kind::Code);
        self.files.contains(path)
            || (is_source && (self.directories.contains(directory) || is_below(&self.root, TESTS)))
            || (names::is_cue(name) && self.enclosing.contains(directory))
            || (self.root.ancestors()).any(|above| is_below(above, reserved::MODULE))
            || (self.root.starts_with(directory) && self.included_names.contains(&fold(name)))
    }
}

/// Whether some root could load a path, judging by its text alone.
pub(crate) fn may_be_code(path: &Path) -> bool {
    let is_source =
        |name: &OsStr| names::kind(name) == Some(Kind::Code) || fold(name).ends_with(".hcl");
    path.file_name().is_some_and(is_source)
        || path.iter().any(|name| fold(name) == reserved::MODULE)
}
