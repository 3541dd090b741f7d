//! The files that no component may change, in addition to those that are protected in every root.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use pravo_diag::SourceMap;
use pravo_model::settings::{KeySource, Location, RootSettings, StateSettings};
use pravo_specification::load::Encoding;
use pravo_wasm::Protected;

/// The packages that the CUE sources were read from. The sources' paths are relative to `directory`.
pub(crate) fn sources(directory: &Path, sources: &SourceMap) -> BTreeSet<Protected> {
    let files = sources.iter().map(|(_, source)| directory.join(source.path()));
    let read = files.filter(|path| Encoding::of(path) == Some(Encoding::Cue) && path.is_file());
    read.filter_map(|path| Some(Protected::Package(path.parent()?.to_owned()))).collect()
}

/// Returns the entry that protects a policy, which is either a file or the package in a directory.
pub(crate) fn policy(path: PathBuf) -> Protected {
    if path.is_dir() { Protected::Package(path) } else { Protected::Path(path) }
}

/// The states of this root and of the roots that it reads, with their keys.
pub(crate) fn states(directory: &Path, settings: &RootSettings) -> impl Iterator<Item = Protected> {
    settings.roots.values().chain([&settings.state]).flat_map(|state| of_settings(directory, state))
}

/// A state file, and the files that the store keeps next to it.
fn state(path: &Path) -> Vec<Protected> {
    let target = pravo_files::follow_links(path).unwrap_or_else(|_| path.to_owned());
    let beside = ["lock", "calls", "new", "pravo-new"].map(|extension| target.with_added_extension(extension));
    beside.into_iter().chain([path.to_owned()]).map(Protected::Path).collect()
}

/// The files that a state's settings name: the state, its keys, and any scripts that print a key, because those run outside the sandbox.
fn of_settings(directory: &Path, settings: &StateSettings) -> Vec<Protected> {
    let named = settings.keys.iter().flat_map(|key| match key {
        KeySource::Passphrase(_) => &[],
        KeySource::File(path) => std::slice::from_ref(path),
        KeySource::Command(words) => words,
    });
    let keys = named.map(|path| directory.join(path)).filter(|path| path.is_file()).map(Protected::Path);
    keys.chain(if let Location::File(path) = &settings.location { state(&directory.join(path)) } else { Vec::new() }).collect()
}
