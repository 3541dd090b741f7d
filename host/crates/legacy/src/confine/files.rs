//! The files that a process may use.

use std::os::unix::fs::{FileTypeExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use pravo_model::capability::{Access, FileGrant};

use super::environment::{Environment, Variables, helper_words};
use super::profile::{self, SYSTEM_READ, SYSTEM_WRITE};
use crate::error::{Error, Result};
use crate::program::Program;

/// What a program in a `bin` directory needs of the installation around it.
const INSTALLATION: [&str; 5] = ["lib", "lib64", "libexec", "platform", "pyvenv.cfg"];

/// Collects grants. Reading includes running, and a path that does not exist grants nothing.
pub(super) struct Files<'a> {
    program: &'a Program,
    environment: &'a Environment,
    pub(super) grants: Vec<(PathBuf, Access)>,
}

impl<'a> Files<'a> {
    /// What every binary gets: the system and its own package.
    pub(super) fn new(program: &'a Program, environment: &'a Environment) -> Self {
        let mut files = Self { program, environment, grants: Vec::new() };
        files.add_listed(SYSTEM_READ.split_whitespace(), Access::Read);
        files.add_listed(SYSTEM_WRITE.split_whitespace(), Access::Write);
        files.add_named_by(&environment.matching(profile::CERTIFICATE_VARIABLES));
        files.grants.push((program.executable.clone(), Access::Read));
        if let Some(package) = program.executable.parent() {
            files.add_derived(package, Access::Read);
        }
        files
    }

    /// The usual places of the package's credentials, and the programs that fetch them.
    pub(super) fn add_credentials(&mut self, settings: &str) {
        let (name, environment) = (&self.program.name, self.environment);
        self.add_listed(profile::words(name, |profile| profile.read), Access::Read);
        // These are often links into a directory of dotfiles.
        self.add_listed(profile::words(name, |profile| profile.settings), Access::Read);
        self.add_listed(profile::words(name, |profile| profile.write), Access::Write);
        let mut commands: Vec<&str> = profile::words(name, |profile| profile.helpers).collect();
        commands.extend(helper_words(settings));
        commands.into_iter().filter_map(|command| environment.find_program(command)).for_each(|helper| self.add_helper(&helper));
    }

    /// The files, sockets and directories that variables name, such as `AWS_CONFIG_FILE`, `DOCKER_HOST` and `SSL_CERT_DIR`.
    pub(super) fn add_named_by(&mut self, variables: &Variables) {
        for (name, value) in variables {
            for path in self.paths_in(&value.to_string_lossy()) {
                match path.metadata().map(|metadata| metadata.file_type()) {
                    Ok(kind) if kind.is_socket() => self.grants.push((path, Access::Write)),
                    Ok(kind) if kind.is_file() => self.grants.push((path, Access::Read)),
                    // These stand in for directories that the profiles let their tools write.
                    Ok(_) if name == "AZURE_CONFIG_DIR" || name == "CLOUDSDK_CONFIG" => self.add_derived(&path, Access::Write),
                    Ok(_) if ["DIR", "PATH", "CONFIG"].iter().any(|end| name.ends_with(end)) => self.add_derived(&path, Access::Read),
                    _ => {}
                }
            }
        }
    }

    /// The paths in the value of a variable.
    pub(super) fn paths_in(&self, value: &str) -> Vec<PathBuf> {
        let list = Some(value.trim_start_matches("unix://")).filter(|list| !list.contains("://")).unwrap_or_default();
        list.split(':').filter(|path| !path.is_empty()).filter_map(|path| self.resolve(path)).collect()
    }

    pub(super) fn add_allowed(&mut self, grant: &FileGrant) -> Result<()> {
        let written = Path::new(grant.path.as_str());
        let path = self.program.root.join(written);
        let refused = |reason: &str| Error::unavailable(format!("cannot be granted {}: {reason}", grant.path));
        let real = path.ancestors().find_map(|above| above.canonicalize().ok()).unwrap_or_default();
        let is_within_root = self.program.root.canonicalize().is_ok_and(|root| real.starts_with(root));
        if written.is_relative() && !written.starts_with("..") && !is_within_root {
            return Err(refused(&format!("a link leads out of the root directory, to {}; name that path in $allow", real.display())));
        }
        // The kernel attaches a rule to a directory, not to a name.
        if grant.access == Access::Write && !path.exists() {
            std::fs::create_dir_all(&path).map_err(|error| refused(&pravo_diag::reason(&error)))?;
        }
        self.grants.push((path, grant.access));
        Ok(())
    }

    fn add_helper(&mut self, helper: &Path) {
        self.grants.push((helper.to_owned(), Access::Read));
        let is_program = helper.metadata().is_ok_and(|metadata| metadata.permissions().mode() & 0o111 != 0);
        let Some(directory) = helper.parent().filter(|_| is_program) else { return };
        self.add_derived(directory, Access::Read);
        if directory.ends_with("bin") {
            INSTALLATION.iter().for_each(|part| self.add_derived(&directory.with_file_name(part), Access::Read));
        }
    }

    fn add_listed(&mut self, paths: impl Iterator<Item = &'static str>, access: Access) {
        for path in paths {
            self.grants.extend(self.resolve(path).map(|path| (path, access)));
        }
    }

    /// A directory that nobody approved by name is left out if the home or the root directory lies within it.
    fn add_derived(&mut self, directory: &Path, access: Access) {
        let Ok(directory) = directory.canonicalize() else { return };
        let mut guarded = [".", "~/"].into_iter().filter_map(|path| self.resolve(path)?.canonicalize().ok());
        if !guarded.any(|guarded| guarded.starts_with(&directory)) {
            self.grants.push((directory, access));
        }
    }

    fn resolve(&self, path: &str) -> Option<PathBuf> {
        Some(self.program.root.join(self.environment.expand(path)?))
    }
}
