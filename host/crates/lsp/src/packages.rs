//! The packages that have open files.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_specification::Values;
use pravo_specification::load::has_package_file_name;
use pravo_workspace::preview::{Preview, is_initialised};
use pravo_workspace::{Error, Loader, Trust};

use crate::analysis::Snapshot;
use crate::diagnostics::Finding;
use crate::documents::Documents;
use crate::forms::ClientCapabilities;
use crate::roots::{self, Installations};
use crate::server::Options;
use crate::settings::Settings;

/// What is checked as a whole.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PackageId {
    /// The files of a directory that have this package clause, or none.
    Directory(PathBuf, String),
    /// A file that no root includes, such as a test or `cue.mod/module.cue`. Only its syntax is
    /// checked.
    File(PathBuf),
}

impl PackageId {
    pub(crate) fn of(path: &Path, text: &str) -> Self {
        let is_in_package = path.is_absolute()
            && has_package_file_name(path)
            && !path.iter().any(|part| part == "cue.mod");
        match path
            .parent()
            .filter(|directory| is_in_package && directory.is_dir())
        {
            Some(directory) => {
                Self::Directory(directory.to_owned(), package_clause(text).to_owned())
            }
            None => Self::File(path.to_owned()),
        }
    }
}

/// The name in a file's package clause. This runs after every keystroke, so it does not parse the
/// file.
fn package_clause(text: &str) -> &str {
    let first = text
        .lines()
        .map(str::trim)
        .find(|line| !line.is_empty() && !line.starts_with("//") && !line.starts_with('@'));
    let rest = first
        .and_then(|line| line.strip_prefix("package"))
        .filter(|rest| rest.starts_with([' ', '\t']));
    rest.and_then(|rest| {
        rest.trim_start()
            .split(|c: char| !c.is_alphanumeric() && c != '_')
            .next()
    })
    .unwrap_or_default()
}

#[derive(Default)]
pub(crate) struct Package {
    pub(crate) snapshot: Snapshot,
    /// Those of the last evaluation that succeeded.
    pub(crate) values: Values,
    /// Those of the last check that was not out of date.
    pub(crate) findings: Vec<Finding>,
    /// The sources of generated packages, by import path.
    pub(crate) generated: BTreeMap<String, Arc<str>>,
    /// The directories that its checks have read.
    pub(crate) directories: BTreeSet<PathBuf>,
    /// The imported packages that requests have needed since another directory last changed.
    pub(crate) imports: RefCell<BTreeMap<String, Option<Snapshot>>>,
    pub(crate) needs_check: bool,
    /// The other directories whose documents have changed since its last check began.
    pub(crate) edited_elsewhere: BTreeSet<PathBuf>,
    /// The root whose providers it uses.
    root: Option<PathBuf>,
}

/// Everything that the editor has told the server, and what the server has found out about it.
pub(crate) struct Workspace {
    pub(crate) documents: Documents,
    pub(crate) packages: BTreeMap<PackageId, Package>,
    pub(crate) settings: Settings,
    pub(crate) forms: ClientCapabilities,
    /// The folders that are open in the editor.
    pub(crate) folders: Vec<PathBuf>,
    options: Options,
    installations: Installations,
}

impl Workspace {
    pub(crate) fn new(options: Options) -> Self {
        Self {
            documents: Documents::default(),
            packages: BTreeMap::new(),
            settings: Settings::default(),
            forms: ClientCapabilities::default(),
            folders: Vec::new(),
            options,
            installations: Installations::default(),
        }
    }

    /// Notes that a document was opened, edited or closed.
    ///
    /// Packages without an open file are dropped. A package needs a check if the document is in its
    /// directory, above it, or in a directory that its checks have read. `edited_elsewhere` covers
    /// the directories that a running check is the first to read.
    pub(crate) fn document_changed(&mut self, path: &Path) {
        let open: BTreeSet<_> = self
            .documents
            .open
            .iter()
            .map(|(path, document)| PackageId::of(path, document.text.content()))
            .collect();
        self.packages.retain(|id, _| open.contains(id));
        for id in open {
            self.packages.entry(id).or_insert_with(|| Package {
                needs_check: true,
                ..Package::default()
            });
        }
        self.installations.retain(|root| {
            self.packages
                .values()
                .any(|package| package.root.as_deref() == Some(root))
        });

        let changed = path.parent().unwrap_or(path);
        for (id, package) in &mut self.packages {
            match id {
                PackageId::File(file) => package.needs_check |= file == path,
                PackageId::Directory(directory, _) if directory == changed => {
                    package.needs_check = true
                }
                PackageId::Directory(directory, _) => {
                    package.needs_check |=
                        directory.starts_with(changed) || package.directories.contains(changed);
                    package.edited_elsewhere.insert(changed.to_owned());
                    package.imports.get_mut().clear();
                }
            }
        }
    }

    /// Notes that the settings, or any files on disk, may have changed.
    pub(crate) fn surroundings_changed(&mut self) {
        for package in self.packages.values_mut() {
            package.needs_check = true;
            package.root = None;
            package.imports.get_mut().clear();
        }
    }

    /// Brings the snapshot of a package up to date.
    pub(crate) fn refresh(&mut self, id: &PackageId) {
        let files = self.files(id);
        if let Some(package) = self.packages.get_mut(id) {
            package.snapshot.update(files);
        }
    }

    /// The files of a package, including those in the directories above it.
    ///
    /// As in CUE, the directories above count only for a named package, and only up to the top of
    /// its module.
    fn files(&self, id: &PackageId) -> Vec<(PathBuf, Arc<str>)> {
        let (directory, name) = match id {
            PackageId::Directory(directory, name) => (directory, name),
            PackageId::File(path) => return self.with_content(path.clone()).into_iter().collect(),
        };
        let top = match roots::module_of(directory) {
            Some(module) if !name.is_empty() => module,
            _ => directory,
        };
        let directories: Vec<_> = directory
            .ancestors()
            .take_while(|above| above.starts_with(top))
            .collect();
        let mut files = self.files_in(&directories);
        files.retain(|(_, content)| package_clause(content) == name);
        files
    }

    /// The files of all packages in some directories.
    pub(crate) fn files_in(&self, directories: &[&Path]) -> Vec<(PathBuf, Arc<str>)> {
        let on_disk = directories
            .iter()
            .flat_map(|directory| directory.read_dir())
            .flatten()
            .flatten()
            .map(|entry| entry.path());
        let open = self
            .documents
            .open
            .keys()
            .filter(|path| {
                path.parent()
                    .is_some_and(|parent| directories.contains(&parent))
            })
            .cloned();
        let paths: BTreeSet<PathBuf> = on_disk
            .chain(open)
            .filter(|path| has_package_file_name(path))
            .collect();
        paths
            .into_iter()
            .filter_map(|path| self.with_content(path))
            .collect()
    }

    fn with_content(&self, path: PathBuf) -> Option<(PathBuf, Arc<str>)> {
        self.documents.content(&path).map(|content| (path, content))
    }

    /// Reads a package for one request. It need not have an open file.
    pub(crate) fn read(&self, id: &PackageId) -> Package {
        Package {
            snapshot: Snapshot::new(self.files(id)),
            ..Package::default()
        }
    }

    /// Prepares a check of a package in its present state. A single file has none.
    ///
    /// The root is the directory whose installed providers the package uses. A root in another
    /// directory is remembered, unless the package has become a root itself. Otherwise the search
    /// is repeated, since an initialised root may have appeared.
    pub(crate) fn preview(&mut self, id: &PackageId) -> Result<Option<Preview>, Error> {
        let PackageId::Directory(directory, name) = id else {
            return Ok(None);
        };
        let known = self
            .packages
            .get(id)
            .and_then(|package| package.root.clone())
            .filter(|root| root != directory);
        let root = match known {
            Some(root) if !self.is_root(id, directory) => root,
            _ => self.find_root(id, directory),
        };

        let mut parameters = self.options.parameters.clone();
        parameters.tags = self.settings.tags_over(&parameters.tags);
        let loader = Loader::new(directory, Trust::Reviewed, self.options.environment.clone())?
            .with_parameters(parameters);
        let installation = self.installations.get(loader.for_directory(&root));
        if let Some(package) = self.packages.get_mut(id) {
            package.root = Some(root);
        }

        let repository = directory
            .ancestors()
            .find(|above| above.join(".git").exists())
            .map(Path::to_owned);
        let readable = self.folders.iter().cloned().chain(repository).collect();
        Ok(Some(Preview {
            loader: loader.with_overlay(self.documents.overlay()),
            package: name.clone(),
            installation,
            readable,
        }))
    }

    /// Whether a package is a root. Before `pravo init` has run, a root is recognised by a
    /// top-level field such as `$aws` or `$settings`.
    fn is_root(&self, id: &PackageId, directory: &Path) -> bool {
        is_initialised(directory)
            || self
                .files(id)
                .iter()
                .any(|(_, content)| content.contains("\n$"))
    }

    /// The root whose providers a package uses: an initialised root that may share the package, or
    /// else the package's own directory.
    fn find_root(&self, id: &PackageId, directory: &Path) -> PathBuf {
        let importers = self
            .packages
            .values()
            .filter(|package| package.directories.contains(directory))
            .filter_map(|package| package.root.clone());
        let shared = if self.is_root(id, directory) {
            None
        } else {
            roots::root_for(directory, importers)
        };
        shared.unwrap_or_else(|| directory.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_package_clause_is_found_without_parsing() {
        assert_eq!(
            package_clause("// Docs.\r\n@if(prod)\r\n\r\npackage web_2 // note\r\na: {"),
            "web_2"
        );
        for text in ["", "package: 1", "packages x", "a: 1\npackage x"] {
            assert_eq!(package_clause(text), "", "{text}");
        }
    }
}
