//! The variables that a provider gets from the operator's environment, and the files and programs
//! that they refer to.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use pravo_files::Environment;
use pravo_model::capability::Allow;
use pravo_secrets::classifier::is_switch;

use super::defaults;

/// The size limit of a settings file, in bytes.
pub(crate) const MAX_SETTINGS: u64 = 8 << 20;

/// A selection of the operator's variables.
pub(crate) type Variables = BTreeMap<String, OsString>;

/// The variables whose names pass a test. Names that are not Unicode never do.
pub(crate) fn select(environment: &Environment, is_selected: impl Fn(&str) -> bool) -> Variables {
    let named = environment
        .variables()
        .filter_map(|(name, value)| Some((name.to_str()?, value)));
    named
        .filter(|(name, _)| is_selected(name))
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

/// The variables that match one of these patterns, which are separated by spaces.
pub(crate) fn matching(environment: &Environment, patterns: &str) -> Variables {
    select(environment, |name| {
        patterns
            .split_whitespace()
            .any(|pattern| defaults::matches(pattern, name))
    })
}

/// The variables that a provider instance gets in addition to those that every process needs.
pub(crate) fn granted(environment: &Environment, package: &str, allow: &Allow) -> Variables {
    let mut patterns = if super::is_revoked(allow.env.as_ref()) {
        Vec::new()
    } else {
        defaults::variables(package)
    };
    patterns.extend(
        allow
            .env
            .iter()
            .flatten()
            .map(|variable| variable.as_str().to_owned()),
    );
    matching(environment, &patterns.join(" "))
}

/// The granted variables that a provider's schema may depend on. The default variables of a
/// well-known provider choose its account, so they count only if their value is a switch, as for a
/// beta feature.
pub fn schema_variables(
    environment: &Environment,
    package: &str,
    allow: &Allow,
) -> BTreeMap<String, OsString> {
    let mut variables = granted(environment, package, allow);
    if !crate::profile::of(package).grants.is_empty() {
        let usual = defaults::variables(package);
        variables.retain(|name, value| {
            is_switch(&value.to_string_lossy())
                || !usual.iter().any(|pattern| defaults::matches(pattern, name))
        });
    }
    variables
}

/// Expands a leading `~/` as a provider would: only if `HOME` is set. Returns `None` if it is
/// needed and is not set.
pub(crate) fn expand_tilde(environment: &Environment, path: &str) -> Option<PathBuf> {
    if path.starts_with("~/") {
        environment
            .text("HOME")
            .map(|_| environment.expand_home(path))
    } else {
        Some(path.into())
    }
}

pub(super) fn search_path(environment: &Environment) -> impl Iterator<Item = PathBuf> {
    std::env::split_paths(environment.text("PATH").unwrap_or("/usr/bin"))
}

/// The files that a command name may refer to, in the order of `PATH`.
pub(crate) fn find_programs(environment: &Environment, command: &str) -> Vec<PathBuf> {
    let Some(command) = expand_tilde(environment, command) else {
        return Vec::new();
    };
    search_path(environment)
        .map(|directory| directory.join(&command))
        .filter(|file| file.is_absolute() && file.is_file())
        .collect()
}

/// The contents of a settings file, or an empty string if it cannot be read.
pub(crate) fn read_settings(path: &Path) -> String {
    // A pipe can be read only once, and the provider needs to read it.
    if path.is_file() {
        pravo_files::read_text(path, MAX_SETTINGS).unwrap_or_default()
    } else {
        String::new()
    }
}
