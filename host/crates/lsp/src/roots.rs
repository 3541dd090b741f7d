//! Finds the root whose providers and modules a directory uses.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use pravo_specification::load::MODULE_FILE;
use pravo_workspace::Loader;
use pravo_workspace::preview::{Installation, is_initialised};

/// The most directories that a search of a module visits.
const MOST_DIRECTORIES: usize = 2_000;

/// What `pravo init` changes.
const INSTALLED: [&str; 2] = ["pravo.lock", ".pravo/schemas"];

type Stamp = [Option<SystemTime>; INSTALLED.len()];

/// The installations of the roots that open packages use.
#[derive(Default)]
pub(crate) struct Installations(BTreeMap<PathBuf, (Stamp, Arc<Installation>)>);

impl Installations {
    /// Loads an installation again if `pravo init` has run, which not every editor reports.
    pub(crate) fn get(&mut self, loader: Loader) -> Arc<Installation> {
        let directory = loader.directory().to_owned();
        let stamp = INSTALLED.map(|name| {
            directory
                .join(name)
                .metadata()
                .and_then(|metadata| metadata.modified())
                .ok()
        });
        if let Some((_, installation)) = self
            .0
            .get(&directory)
            .filter(|(loaded, _)| *loaded == stamp)
        {
            return installation.clone();
        }
        let installation = Arc::new(Installation::load(loader));
        self.0.insert(directory, (stamp, installation.clone()));
        installation
    }

    pub(crate) fn retain(&mut self, is_used: impl Fn(&Path) -> bool) {
        self.0.retain(|directory, _| is_used(directory));
    }
}

/// The directory of the CUE module that contains a directory.
pub(crate) fn module_of(directory: &Path) -> Option<&Path> {
    directory
        .ancestors()
        .find(|above| above.join(MODULE_FILE).is_file())
}

/// The directories of a module that may hold packages, nearest to its top first.
pub(crate) fn directories_of(module: &Path) -> Vec<PathBuf> {
    let mut found = vec![module.to_owned()];
    for index in 0..MOST_DIRECTORIES {
        let Some(directory) = found.get(index) else {
            break;
        };
        let entries = directory
            .read_dir()
            .into_iter()
            .flatten()
            .flatten()
            .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
        let is_skipped =
            |name: &str| name.starts_with(['.', '_']) || matches!(name, "cue.mod" | "node_modules");
        let below = entries
            .filter(|entry| !is_skipped(&entry.file_name().to_string_lossy()))
            .map(|entry| entry.path());
        let mut below: Vec<_> = below
            .filter(|path| !path.join("cue.mod").exists())
            .collect();
        below.sort();
        found.append(&mut below);
    }
    found.truncate(MOST_DIRECTORIES);
    found
}

/// A root in the module of a shared package: preferably one that is known to import it, then one
/// above it, then any.
pub(crate) fn root_for(
    directory: &Path,
    importers: impl IntoIterator<Item = PathBuf>,
) -> Option<PathBuf> {
    let module = module_of(directory);
    let above = directory
        .ancestors()
        .take_while(|above| module.is_some_and(|module| above.starts_with(module)))
        .map(Path::to_owned);
    importers
        .into_iter()
        .chain(above)
        .chain(module.into_iter().flat_map(directories_of))
        .find(|root| is_initialised(root))
}
