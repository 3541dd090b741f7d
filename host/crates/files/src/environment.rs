//! The operator's environment as a value.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

/// The environment variables, home directory and working directory that a run uses.
///
/// The CLI takes a snapshot with [`Environment::of_process`] and passes it down. The libraries read
/// no variables themselves, so one process can open several roots, each with its own credentials.
/// The default is empty. Clones are cheap.
#[derive(Clone, Default)]
pub struct Environment {
    variables: Arc<BTreeMap<OsString, OsString>>,
    /// The user's home directory according to the system, which is used if `HOME` is not set.
    account_home: Option<PathBuf>,
    working_directory: PathBuf,
}

impl Environment {
    /// A snapshot of this process's environment.
    pub fn of_process() -> Self {
        Self {
            variables: Arc::new(std::env::vars_os().collect()),
            account_home: std::env::home_dir(),
            working_directory: std::env::current_dir().unwrap_or_default(),
        }
    }

    /// Sets a variable.
    #[must_use]
    pub fn with_variable(mut self, name: impl Into<OsString>, value: impl Into<OsString>) -> Self {
        Arc::make_mut(&mut self.variables).insert(name.into(), value.into());
        self
    }

    /// Sets the directory that relative paths in variables are resolved against.
    #[must_use]
    pub fn with_working_directory(mut self, directory: impl Into<PathBuf>) -> Self {
        self.working_directory = directory.into();
        self
    }

    /// The value of a variable, even if it is empty or not Unicode.
    pub fn get(&self, name: impl AsRef<OsStr>) -> Option<&OsStr> {
        self.variables.get(name.as_ref()).map(OsString::as_os_str)
    }

    /// The value of a variable, unless it is empty or not Unicode.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.get(name)?.to_str().filter(|text| !text.is_empty())
    }

    /// The value of a variable as a path, unless it is empty. A relative path stays relative.
    pub fn path(&self, name: &str) -> Option<&Path> {
        self.get(name)
            .filter(|value| !value.is_empty())
            .map(Path::new)
    }

    /// All variables, sorted by name.
    pub fn variables(&self) -> impl Iterator<Item = (&OsStr, &OsStr)> {
        self.variables
            .iter()
            .map(|(name, value)| (name.as_os_str(), value.as_os_str()))
    }

    /// The user's home directory.
    pub fn home(&self) -> Option<&Path> {
        self.path("HOME").or(self.account_home.as_deref())
    }

    /// The directory that relative paths in variables are resolved against.
    pub fn working_directory(&self) -> &Path {
        &self.working_directory
    }

    /// Expands a leading `~/`, `$HOME/` or `${HOME}/` in a path that no shell has expanded.
    pub fn expand_home(&self, path: &str) -> PathBuf {
        let below_home = ["~/", "$HOME/", "${HOME}/"]
            .iter()
            .find_map(|prefix| path.strip_prefix(prefix));
        below_home
            .and_then(|rest| Some(self.home()?.join(rest)))
            .unwrap_or_else(|| path.into())
    }

    /// A command that runs with exactly these variables.
    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new(program);
        command.env_clear().envs(self.variables());
        command
    }
}

impl<Name: Into<OsString>, Value: Into<OsString>> FromIterator<(Name, Value)> for Environment {
    fn from_iter<I: IntoIterator<Item = (Name, Value)>>(variables: I) -> Self {
        let variables = variables
            .into_iter()
            .map(|(name, value)| (name.into(), value.into()))
            .collect();
        Self {
            variables: Arc::new(variables),
            ..Self::default()
        }
    }
}

/// Shows only the names of the variables, because their values may be secrets.
impl fmt::Debug for Environment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Environment")
            .field("variables", &self.variables.keys())
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_variable_is_set_but_has_no_text() {
        let environment = Environment::from_iter([("EMPTY", "")]);
        assert_eq!(environment.get("EMPTY"), Some(OsStr::new("")));
        assert_eq!(
            (environment.text("EMPTY"), environment.path("EMPTY")),
            (None, None)
        );
    }

    #[test]
    fn the_home_directory_is_expanded_only_if_there_is_one() {
        let environment = Environment::from_iter([("HOME", "/home/operator")]);
        for path in ["~/key", "$HOME/key", "${HOME}/key"] {
            assert_eq!(
                environment.expand_home(path),
                Path::new("/home/operator/key")
            );
            assert_eq!(Environment::default().expand_home(path), Path::new(path));
        }
        assert_eq!(
            environment.expand_home("~other/key"),
            Path::new("~other/key")
        );
    }

    #[test]
    fn a_command_inherits_nothing_from_the_process() {
        let output = Environment::from_iter([("ONLY", "this")])
            .command("/usr/bin/env")
            .output()
            .unwrap();
        assert_eq!(output.stdout, b"ONLY=this\n");
    }

    #[test]
    fn debug_output_has_no_values() {
        let shown = format!("{:?}", Environment::from_iter([("TOKEN", "hunter2")]));
        assert!(
            shown.contains("TOKEN") && !shown.contains("hunter2"),
            "{shown}"
        );
    }
}
