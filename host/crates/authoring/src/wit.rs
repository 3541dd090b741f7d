//! The WIT files of the provider worlds, for toolchains that pravo does not run itself.

use std::collections::BTreeSet;
use std::path::Path;

use pravo_diag::Diagnostic;

use crate::embedded::{self, ProjectFile};
use crate::project::create_directory;

const WORLDS: &str = "wit/provider";

/// Writes a world with its dependencies to a new directory, and returns the version that a manifest
/// has to name for it. The default is the newest world.
///
/// # Errors
/// If there is no such world, or the directory exists or cannot be written.
pub fn write_wit(directory: &Path, world: Option<&str>) -> Result<String, Diagnostic> {
    let releases = releases();
    let Some(release) = releases
        .iter()
        .rfind(|release| world.is_none_or(|world| world == version(release)))
    else {
        let known: BTreeSet<String> = releases.iter().map(|release| version(release)).collect();
        return Err(Diagnostic::error(
            "provider.world",
            format!("there is no world {}", world.unwrap_or_default()),
        )
        .with_help(format!(
            "this pravo has the worlds {}",
            known.into_iter().collect::<Vec<_>>().join(", ")
        )));
    };
    create_directory(directory, &with_dependencies(release))?;
    Ok(version(release))
}

/// The files of the newest world and its dependencies.
pub(crate) fn newest() -> Option<Vec<ProjectFile>> {
    Some(with_dependencies(releases().last()?))
}

fn with_dependencies(release: &str) -> Vec<ProjectFile> {
    let earlier = releases()
        .into_iter()
        .take_while(|other| other != release)
        .flat_map(|other| dependency(&other));
    package(release).into_iter().chain(earlier).collect()
}

/// The files of one release of the package `pravo:provider`, such as `v0_2`, as a dependency of
/// another WIT package.
pub(crate) fn dependency(release: &str) -> Vec<ProjectFile> {
    package(release)
        .into_iter()
        .map(|file| file.moved_into(&format!("deps/{release}")))
        .collect()
}

pub(crate) fn package(release: &str) -> Vec<ProjectFile> {
    embedded::below(&format!("{WORLDS}/{release}"))
        .filter(|file| !file.path.contains('/'))
        .collect()
}

/// The directories of the releases, oldest first.
fn releases() -> BTreeSet<String> {
    embedded::below(WORLDS)
        .filter_map(|file| Some(file.path.split_once('/')?.0.to_owned()))
        .collect()
}

/// `0.2` for `v0_2_1`.
fn version(release: &str) -> String {
    release
        .trim_start_matches('v')
        .split('_')
        .take(2)
        .collect::<Vec<_>>()
        .join(".")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_world_that_pravo_runs_can_be_written_and_parsed() {
        let directory = tempfile::tempdir().unwrap();
        for world in pravo_registry::manifest::WORLDS {
            let path = directory.path().join(world);
            assert_eq!(write_wit(&path, Some(world)).unwrap(), world);
            let mut resolve = wit_parser::Resolve::default();
            let (package, _) = resolve.push_path(&path).unwrap();
            assert!(
                resolve.packages[package]
                    .name
                    .to_string()
                    .starts_with(&format!("pravo:provider@{world}."))
            );
            assert!(
                resolve.packages[package]
                    .worlds
                    .contains_key("provider-world")
            );
        }
        assert_eq!(
            write_wit(&directory.path().join("other"), Some("0"))
                .unwrap_err()
                .summary,
            "there is no world 0"
        );
    }
}
