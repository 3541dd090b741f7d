//! The protected files that only a run knows, because its code, settings or options name them.
//! `pravo_protected` recognises all others.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use pravo_diag::SourceMap;
use pravo_model::settings::{KeySource, Location, RootSettings, StateSettings};
use pravo_protected::{Kind, contents, names};
use pravo_specification::Root;
use pravo_specification::load::Encoding;
use pravo_wasm::Protected;

use crate::Loader;

/// The packages that the CUE sources were read from, and Terraform's files. The sources' paths are
/// relative to `directory`.
pub(crate) fn sources(directory: &Path, sources: &SourceMap) -> BTreeSet<Protected> {
    let files = sources
        .iter()
        .map(|(_, source)| directory.join(source.path()));
    let protect = |path: PathBuf| match Encoding::of(&path) {
        Some(Encoding::Cue) => {
            let package = path.parent()?;
            path.is_file()
                .then(|| Protected::Package(package.to_owned()))
        }
        _ => is_terraform(&path).then_some(Protected::Path(path)),
    };
    files.filter_map(protect).collect()
}

fn is_terraform(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default();
    names::is_module_file(name) || names::kind(name) == Some(Kind::Variables)
}

/// Keeps Terraform's functions from reading the states and their keys.
pub(crate) fn hide_from_modules(loader: &Loader, root: &mut Root, settings: &RootSettings) {
    if root.has_terraform() {
        let paths =
            states(loader, settings).map(|(Protected::Path(path) | Protected::Package(path))| path);
        root.set_paths(loader.environment().home(), paths.collect());
    }
}

/// The states, keys and files of variables and tags, whose names need not give them away.
pub(crate) fn private_files(loader: &Loader, settings: &RootSettings) -> Vec<(PathBuf, Kind)> {
    let with_stage_file = loader.with_stage_file();
    let named = with_stage_file.parameters.named_files();
    let given = named.map(|path| (loader.resolve(path), Kind::Variables));
    states(loader, settings)
        .map(|(Protected::Path(path) | Protected::Package(path))| (path, Kind::State))
        .chain(given)
        .collect()
}

/// Returns the entry that protects a policy, which is either a file or the package in a directory.
pub(crate) fn policy(path: PathBuf) -> Protected {
    if path.is_dir() {
        Protected::Package(path)
    } else {
        Protected::Path(path)
    }
}

/// The states of this root and of the roots that it reads, with their keys. In a test, also its own
/// state.
pub(crate) fn states(loader: &Loader, settings: &RootSettings) -> impl Iterator<Item = Protected> {
    let of_test = loader
        .purpose
        .scratch()
        .and_then(|scratch| scratch.directory())
        .map(|directory| Protected::Path(directory.to_owned()));
    settings
        .roots
        .values()
        .chain([&settings.state])
        .flat_map(|state| of_settings(loader.source(), state))
        .chain(of_test)
}

/// A state file, and the files that the store keeps next to it.
fn state(path: &Path) -> Vec<Protected> {
    let target = pravo_files::follow_links(path).unwrap_or_else(|_| path.to_owned());
    let beside = contents::BESIDE_STATE.map(|extension| target.with_added_extension(extension));
    beside
        .into_iter()
        .chain([path.to_owned()])
        .map(Protected::Path)
        .collect()
}

/// The files that a state's settings name: the state, its keys, and any scripts that print a key,
/// because those run outside the sandbox.
fn of_settings(directory: &Path, settings: &StateSettings) -> Vec<Protected> {
    let named = settings.keys.iter().flat_map(|key| match key {
        KeySource::Passphrase(_) => &[],
        KeySource::File(path) => std::slice::from_ref(path),
        KeySource::Command(words) => words,
    });
    let keys = named
        .map(|path| directory.join(path))
        .filter(|path| path.is_file())
        .map(Protected::Path);
    let state_files = if let Location::File(path) = &settings.location {
        state(&directory.join(path))
    } else {
        Vec::new()
    };
    keys.chain(state_files).collect()
}
