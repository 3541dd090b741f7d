//! Runs the operator's login programs for a confined provider, outside of its confinement.
//!
//! Such a program needs its own keyring, plugins or terminal, which the provider must not get. So
//! the provider is given a copy of its settings file, in which the command only reads a named pipe.
//! Whenever it does, pravo runs the real program and writes the output there. The provider's SDK
//! does that again when the credentials expire.
//!
//! Only the command that the configuration selects is served, and only if the operator wrote it:
//! its file is a default one or named by a variable, lies outside the repository, and cannot be
//! written by the provider. A command in the project's code stays confined.

pub(crate) mod aws;
pub(crate) mod failures;
pub(crate) mod kubernetes;
mod pipe;
#[cfg(target_os = "linux")]
#[cfg(test)]
mod tests;

use std::io;
use std::path::{Path, PathBuf};
use std::process::Child;

use pravo_model::Value;
use pravo_model::capability::{Access, Allow};
use tempfile::TempDir;

use self::pipe::LoginPipe;
use crate::confine::ProcessPolicy;
use crate::confine::path_resolver::resolve_links;
use crate::confine::variables::find_programs;
use crate::location::ProviderSettings;
use crate::profile;
use crate::program::ProviderProgram;
use crate::supervisor::private_directory;

/// The login programs that pravo runs for one process.
pub(crate) struct Logins {
    /// The configuration, with the paths of the copies.
    pub(crate) config: Value,
    pipes: Vec<LoginPipe>,
    directory: LoginDirectory,
}

/// Holds the pipes and the copies. The process may only read it.
struct LoginDirectory {
    directory: TempDir,
    /// Removes it if pravo is killed.
    watchdog: Option<Child>,
}

impl Drop for LoginDirectory {
    fn drop(&mut self) {
        let _ = self.watchdog.as_mut().map(Child::wait);
    }
}

impl Logins {
    /// Sets up the login programs that pravo runs for a process, and adds the copied files and
    /// their variables to its `policy`. Returns `None` if there is no such program.
    pub(crate) fn delegate(
        program: &ProviderProgram,
        allow: &Allow,
        config: &Value,
        policy: &mut ProcessPolicy,
    ) -> Result<Option<Self>, String> {
        let ProviderProgram {
            environment,
            name,
            root,
            ..
        } = program;
        let mut delegation = LoginDelegation {
            program,
            settings: ProviderSettings::of_binary(environment, name, allow, root, config),
            policy,
            logins: None,
        };
        (profile::of(name).logins)(&mut delegation)?;
        Ok(delegation.logins)
    }

    /// Why the programs have failed at their last run.
    fn failures(&self) -> impl Iterator<Item = String> {
        self.pipes.iter().filter_map(LoginPipe::failure)
    }
}

/// [`Logins`] while they are being set up.
pub(crate) struct LoginDelegation<'a> {
    program: &'a ProviderProgram,
    settings: ProviderSettings<'a>,
    policy: &'a mut ProcessPolicy,
    logins: Option<Logins>,
}

impl LoginDelegation<'_> {
    /// Whether a settings file is the operator's own, so that its commands can be trusted. It must
    /// be at the default path `usual` or be named by one of `variables`, lie outside the
    /// repository, and be read-only for the provider.
    fn is_operators_file(&self, file: &Path, usual: &str, variables: &[&str]) -> bool {
        let environment = &self.program.environment;
        let named = variables.iter().filter_map(|name| environment.text(name));
        let mut paths = named.flat_map(|list| list.split(':')).chain([usual]);
        let file = resolve_links(file);
        paths.any(|path| self.is_same(path, &file))
            && !self.policy.resolver.is_in_repository(&file)
            && self.policy.permits(&file, Access::Read)
            && !self.policy.permits(&file, Access::Write)
    }

    /// Whether the path `written` in a setting or variable leads to `real_file`.
    fn is_same(&self, written: &str, real_file: &Path) -> bool {
        !written.is_empty()
            && self
                .settings
                .path(written)
                .is_some_and(|path| resolve_links(&path) == real_file)
    }

    /// Returns the [`Logins`]. The first call creates their directory and lets the process read it.
    fn logins(&mut self) -> Result<&mut Logins, String> {
        let logins = match self.logins.take() {
            Some(logins) => logins,
            None => {
                let directory = private_directory(&self.program.environment)?;
                self.policy.grant_read(directory.path());
                let mut watchdog = pravo_files::on_exit("pravo-watchdog", r#"rm -rf -- "$1""#);
                let watchdog = watchdog.arg(directory.path()).spawn().ok();
                Logins {
                    config: self.settings.config.clone(),
                    pipes: Vec::new(),
                    directory: LoginDirectory {
                        directory,
                        watchdog,
                    },
                }
            }
        };
        Ok(self.logins.insert(logins))
    }

    /// A path for a pipe or a copy.
    fn path(&mut self, name: &str) -> Result<PathBuf, String> {
        Ok(self.logins()?.directory.directory.path().join(name))
    }

    /// The program with which the process reads a pipe.
    fn reader(&self) -> String {
        let mut candidates = ["/bin/cat", "cat"].into_iter();
        let found = candidates.find_map(|name| {
            find_programs(&self.program.environment, name)
                .into_iter()
                .next()
        });
        found.unwrap_or_else(|| "cat".into()).display().to_string()
    }

    /// Creates a pipe at `path`, whose readers each get the result of a call to `run`. `what` names
    /// the program in messages.
    fn serve<F>(
        &mut self,
        path: &Path,
        what: String,
        run: impl Fn() -> F + Send + 'static,
    ) -> Result<(), String>
    where
        F: Future<Output = Result<Vec<u8>, String>>,
    {
        let pipe = LoginPipe::serve(path, what, run).map_err(cannot_write(path))?;
        self.logins()?.pipes.push(pipe);
        Ok(())
    }

    /// Writes `text` to a copy called `name`, and makes the configuration and the `variables` of
    /// the process refer to the copy wherever they name `file`. Returns the path of the copy.
    fn replace(
        &mut self,
        file: &Path,
        name: &str,
        text: &str,
        variables: &[&str],
    ) -> Result<PathBuf, String> {
        let file = resolve_links(file);
        let copy = self.path(name)?;
        pravo_files::create_new_private(&copy, text.as_bytes()).map_err(cannot_write(&copy))?;

        let shown = copy.display().to_string();
        for name in variables {
            let Some(list) = self
                .policy
                .variables
                .get(*name)
                .and_then(|list| list.to_str())
            else {
                continue;
            };
            let replaced = |path| {
                if self.is_same(path, &file) {
                    shown.as_str()
                } else {
                    path
                }
            };
            let list = list.split(':').map(replaced).collect::<Vec<_>>().join(":");
            self.policy
                .variables
                .insert((*name).to_owned(), list.into());
        }

        let mut config = std::mem::take(&mut self.logins()?.config);
        replace_paths(
            &mut config,
            false,
            &|path| self.is_same(path, &file),
            &shown,
        );
        self.logins()?.config = config;
        Ok(copy)
    }
}

/// The settings that name settings files.
const PATH_SETTINGS: [&str; 4] = [
    "config_path",
    "config_paths",
    "shared_config_files",
    "shared_credentials_files",
];

/// Sets the paths that pass `is_replaced` to `copy`, in all [`PATH_SETTINGS`] within `value`.
/// `is_path` says whether `value` itself belongs to such a setting.
fn replace_paths(value: &mut Value, is_path: bool, is_replaced: &dyn Fn(&str) -> bool, copy: &str) {
    match value {
        Value::String(path) if is_path && is_replaced(path) => copy.clone_into(path),
        Value::List(elements) => elements
            .iter_mut()
            .for_each(|element| replace_paths(element, is_path, is_replaced, copy)),
        Value::Map(entries) => entries.iter_mut().for_each(|(name, entry)| {
            replace_paths(
                entry,
                PATH_SETTINGS.contains(&name.as_str()),
                is_replaced,
                copy,
            );
        }),
        _ => {}
    }
}

fn cannot_write(path: &Path) -> impl Fn(io::Error) -> String {
    move |error| {
        format!(
            "cannot create {}: {}",
            path.display(),
            pravo_diag::reason(&error)
        )
    }
}
