//! The environment variables that say where a user keeps configuration, mirrors and caches.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;

/// A snapshot of the environment. An empty variable counts as unset.
#[derive(Clone, Default)]
pub struct Machine {
    variables: BTreeMap<String, OsString>,
}

impl Machine {
    /// The environment of this process.
    pub fn current() -> Self {
        std::env::vars_os()
            .filter_map(|(name, value)| Some((name.into_string().ok()?, value)))
            .fold(Self::default(), |machine, (name, value)| machine.with(&name, value))
    }

    /// The same with one variable set.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl Into<OsString>) -> Self {
        match value.into() {
            value if value.is_empty() => self.variables.remove(name),
            value => self.variables.insert(name.to_owned(), value),
        };
        self
    }

    pub(super) fn environment(&self) -> pravo_files::Environment {
        self.variables.iter().collect()
    }

    pub(super) fn text(&self, name: &str) -> Option<&str> {
        self.variables.get(name)?.to_str()
    }

    pub(super) fn path(&self, name: &str) -> Option<PathBuf> {
        self.variables.get(name).map(PathBuf::from)
    }

    /// The variables whose names have a prefix, without it.
    pub(super) fn prefixed(&self, prefix: &'static str) -> impl Iterator<Item = (&str, &str)> {
        self.variables.iter().filter_map(move |(name, value)| Some((name.strip_prefix(prefix)?, value.to_str()?)))
    }

    pub(super) fn in_home(&self, path: &str) -> Option<PathBuf> {
        self.path("HOME").filter(|home| home.is_absolute()).map(|home| home.join(path))
    }

    /// An XDG base directory. By its specification a relative value is ignored.
    pub(super) fn base_directory(&self, variable: &str, default: &str) -> Option<PathBuf> {
        self.path(variable).filter(|path| path.is_absolute()).or_else(|| self.in_home(default))
    }

    pub(super) fn cache_directory(&self) -> Option<PathBuf> {
        self.path("PRAVO_CACHE_DIR").or_else(|| Some(self.base_directory("XDG_CACHE_HOME", ".cache")?.join("pravo")))
    }
}
