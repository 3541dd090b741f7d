//! Tells whether the files that a branch has changed can affect the plan of a root.
//!
//! Nothing here opens a state or starts a provider. In doubt, the root counts as affected.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use pravo_diag::{SourceMap, codes};
use pravo_model::Value;
use pravo_model::capability::Allow;
use pravo_model::settings::RootSettings;
use pravo_protected::{Kind, names};
use pravo_registry::lock;
use pravo_specification::Root;
use pravo_specification::load::ReadPaths;

use crate::loader::git_changes::ChangedFiles;
use crate::loader::stage_file::directory_of_stages;
use crate::parameters::variables::is_automatic_file;
use crate::root::policies::Policies;
use crate::{Error, Loader};

/// The files in a root that choose its providers, and the version of Terraform that it follows.
const PINS: [&str; 5] = [
    lock::FILE,
    pravo_terraform::dialect::LOCK_FILE,
    ".terraform-version",
    ".opentofu-version",
    ".tool-versions",
];

/// A longer string is data, and not a path.
const LONGEST_PATH: usize = 4096;

/// Whether `changes` can affect a root that has been parsed. `settings` are `None` if they have errors.
pub(super) fn affects_root(
    changes: &ChangedFiles,
    loader: &Loader,
    root: &Root,
    settings: Option<&RootSettings>,
) -> bool {
    let mut read = root.read_paths();
    read.merge(inputs_of_command(loader));
    if touches(changes, loader, &read) {
        return true;
    }
    // The first file for another stage makes this stage need one too.
    if loader.require_stage_file().is_err() && affects_any_stage_file(changes, loader) {
        return true;
    }

    let Some(settings) = settings else {
        let mut sources = root.sources().iter();
        return sources.any(|(_, source)| source.text().contains("policies"));
    };
    let own = settings.policies.iter().map(PathBuf::from);
    let policies: Vec<PathBuf> = own.chain(loader.parameters.policies.clone()).collect();
    let are_policies_affected = match Policies::read_paths(loader, root, &policies) {
        Ok(read) => touches(changes, loader, &read),
        // The branch may be the cause.
        Err(_) => true,
    };
    let may_name_change = may_be_named(changes, root.sources());
    are_policies_affected
        || touches(
            changes,
            loader,
            &inputs_of_providers(loader, may_name_change),
        )
}

/// Whether `changes` can be the reason why a root cannot be parsed, or may matter once it can.
pub(super) fn affects_unreadable_root(
    changes: &ChangedFiles,
    loader: &Loader,
    error: &Error,
) -> bool {
    if needs_init(error) {
        return true;
    }

    let mut read = inputs_of_command(loader);
    read.code_directories.insert(loader.directory().to_owned());
    for (_, source) in error.sources.iter() {
        let file = loader.directory().join(source.path());
        read.code_directories
            .extend(file.parent().map(Path::to_owned));
        read.paths.insert(file);
    }
    touches(changes, loader, &read) || names_deleted_path(changes, &error.sources)
}

/// Whether an error goes away once the root's providers and modules are installed.
pub(super) fn needs_init(error: &Error) -> bool {
    let mut diagnostics = error.diagnostics.iter();
    diagnostics.any(|one| one.code == codes::INIT_NEEDED)
}

/// Whether code has the name of a deleted file or of its directory, as an import or a call would.
fn names_deleted_path(changes: &ChangedFiles, sources: &SourceMap) -> bool {
    let paths = changes.deleted().flat_map(|file| file.ancestors().take(2));
    let names: BTreeSet<&str> = paths
        .filter_map(|path| path.file_name()?.to_str())
        .collect();
    let mut texts = sources.iter().map(|(_, source)| source.text());
    texts.any(|text| names.iter().any(|name| text.contains(name)))
}

/// The lock files, and the files of variables that the command names.
fn inputs_of_command(loader: &Loader) -> ReadPaths {
    let directory = loader.directory();
    let mut read = ReadPaths::default();
    read.paths.extend(PINS.map(|name| directory.join(name)));
    let named = loader.parameters.named_files();
    read.paths.extend(named.map(|path| loader.resolve(path)));
    read.paths
        .extend(loader.stage_file().map(|file| directory.join(file)));
    read
}

/// The stage files of all stages, for a command that covers them all.
pub(super) fn affects_any_stage_file(changes: &ChangedFiles, loader: &Loader) -> bool {
    let template = loader.parameters.stage_file.as_deref();
    let directories = template.map(|path| loader.directory().join(directory_of_stages(path)));
    let read = ReadPaths {
        paths: directories.into_iter().collect(),
        ..ReadPaths::default()
    };
    touches(changes, loader, &read)
}

/// Whether a resource may name a changed file. Finding that out takes the providers' schemas and an
/// evaluation, which the usual branch does not need: no provider gets a lock file or variables, and
/// code is uploaded or packed only as a part of a directory that the root names.
fn may_be_named(changes: &ChangedFiles, sources: &SourceMap) -> bool {
    let is_mentioned = |name: &OsStr| {
        let name = name.to_string_lossy();
        sources
            .iter()
            .any(|(_, source)| source.text().contains(&*name))
    };
    changes.paths.iter().any(|path| {
        let name = path.file_name().unwrap_or_default();
        let directory = path
            .parent()
            .and_then(|parent| parent.strip_prefix(&changes.top).ok());
        if is_code(name) {
            directory.is_none_or(|directory| directory.iter().any(is_mentioned))
        } else {
            name != lock::FILE && names::kind(name) != Some(Kind::Variables)
        }
    })
}

/// Whether a file with this name is a part of a package or a module.
pub(super) fn is_code(name: &OsStr) -> bool {
    names::is_cue(name) || names::is_module_file(name)
}

/// What the lock file lets the providers read, and with `searches_resources`, the files that the
/// resources name.
fn inputs_of_providers(loader: &Loader, searches_resources: bool) -> ReadPaths {
    let directory = loader.directory();
    let mut read = ReadPaths::default();
    // The lock file is unchanged, so a root that cannot read it was just as broken before.
    let lock = loader.read_lock().ok().flatten().unwrap_or_default();

    for grants in lock.grants() {
        let paths = grants.fs.iter().map(|grant| grant.path.as_str());
        read.paths.extend(paths.map(|path| directory.join(path)));
    }
    let components = lock.components();
    read.paths
        .extend(components.filter_map(|one| one.source.file(directory)));
    for binary in lock.binaries() {
        let inputs = binary.inputs.iter().map(|path| path.as_str());
        let paths = inputs.map(|path| path.strip_suffix("/*").unwrap_or(path));
        read.paths.extend(paths.map(|path| directory.join(path)));

        let defaults =
            pravo_legacy::default_access(&binary.package.short(), &Allow::default(), true);
        if defaults.read.contains(&".") {
            read.paths.insert(directory.to_owned());
        }
    }

    // Such a provider may read any file of the repository that a resource names.
    let mut tops = lock
        .binaries()
        .filter_map(|one| one.input_directory.as_ref());
    if searches_resources && let Some(top) = tops.next() {
        read.merge(named_paths(loader, &directory.join(top.as_str())));
    }
    read
}

/// Each string in the root's resources and data sources that would be a path below `top`.
fn named_paths(loader: &Loader, top: &Path) -> ReadPaths {
    let top = pravo_files::clean_path(top);
    let mut read = ReadPaths::default();
    let evaluated = loader.load().and_then(|loaded| {
        Ok(pravo_engine::for_each_body(&loaded.front_end(), |body| {
            let mut values = vec![&body.config];
            while let Some(value) = values.pop() {
                match value {
                    Value::List(elements) => values.extend(elements),
                    Value::Map(entries) => values.extend(entries.values()),
                    Value::String(text) if (1..LONGEST_PATH).contains(&text.len()) => {
                        let path = pravo_files::clean_path(&loader.directory().join(text));
                        if path.starts_with(&top) {
                            read.paths.insert(path);
                        }
                    }
                    _ => {}
                }
            }
        })?)
    });
    read.is_incomplete = evaluated.is_err_and(|error| is_undecided(&error));
    read
}

/// Whether an evaluation without a state has failed although a plan may succeed.
pub(super) fn is_undecided(error: &Error) -> bool {
    let mut diagnostics = error.diagnostics.iter();
    needs_init(error) || diagnostics.any(|one| one.code == codes::SPECIFICATION_PRESENCE)
}

/// Whether one of the changed files is among those that `read` describes.
fn touches(changes: &ChangedFiles, loader: &Loader, read: &ReadPaths) -> bool {
    let paths = with_link_targets(&read.paths);
    let code_directories = with_link_targets(&read.code_directories);
    // Git knows nothing about the code outside its checkout.
    if read.is_incomplete
        || code_directories
            .iter()
            .any(|one| !one.starts_with(&changes.top))
    {
        return true;
    }

    changes.paths.iter().any(|changed| {
        let name = changed.file_name().unwrap_or_default();
        let parent = changed.parent().unwrap_or(changed);
        let is_code = is_code(name) && !name.to_string_lossy().ends_with("_test.cue");

        // A changed link or submodule stands for everything below it.
        let is_above = |set: &BTreeSet<PathBuf>| {
            let mut following = set.range::<PathBuf, _>(changed..);
            following
                .next()
                .is_some_and(|path| path.starts_with(changed))
        };
        changed.ancestors().any(|above| paths.contains(above))
            || (is_code && code_directories.contains(parent))
            || (is_automatic_file(name) && parent == loader.directory())
            || is_above(&paths)
            || is_above(&code_directories)
    })
}

/// Each path both as it is written and with its links resolved, because either may have changed.
fn with_link_targets(paths: &BTreeSet<PathBuf>) -> BTreeSet<PathBuf> {
    let mut all = BTreeSet::new();
    for path in paths {
        all.extend(pravo_files::real_path(path));
        all.insert(pravo_files::clean_path(path));
    }
    all
}
