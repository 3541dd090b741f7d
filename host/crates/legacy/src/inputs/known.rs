//! Turns the local paths that profiles list into rules.

use super::named::PathRule;
use crate::profile::{self, PathAttributes, TypePaths};

/// The tables of paths of all profiles. A type is looked up by its own name, which stays the same
/// in a renamed fork of its provider.
fn all_types() -> impl Iterator<Item = TypePaths> {
    profile::ALL.iter().map(|profile| profile.types)
}

/// All rules of a resource, data source or ephemeral type; `None` if they have to be guessed.
pub(super) fn of_type(name: &str) -> Option<Vec<PathRule>> {
    if let Some(paths) = all_types().find_map(|types| profile::entry(types.paths, name)) {
        return Some(rules(paths));
    }
    all_types()
        .filter_map(|types| types.complete_for)
        .any(|prefix| name.starts_with(prefix))
        .then(Vec::new)
}

/// The rules of a data source that differs from the resource of the same name, because it reads
/// what the resource writes.
pub(super) fn of_data_source(name: &str) -> Option<Vec<PathRule>> {
    all_types()
        .find_map(|types| profile::entry(types.data_source_paths, name))
        .map(rules)
}

/// The rules of a package's own configuration that a guess would miss or underrate.
pub(super) fn of_provider(package: &str) -> Vec<PathRule> {
    rules(profile::of(package).setting_paths)
}

fn rules(paths: PathAttributes) -> Vec<PathRule> {
    paths
        .iter()
        .flat_map(|&(attributes, role, evidence)| {
            attributes
                .split_whitespace()
                .map(move |attribute| PathRule {
                    steps: attribute.split('.').map(Into::into).collect(),
                    role,
                    evidence,
                })
        })
        .collect()
}
