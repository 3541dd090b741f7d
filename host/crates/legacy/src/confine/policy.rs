//! Decides which variables and files one process may use.

use std::collections::{BTreeSet, HashMap};
use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_files::{Environment, Scope};
use pravo_model::Value;
use pravo_model::capability::{Access, Allow};
use pravo_model::front_end::provisioner::LOCAL_EXEC;
use pravo_model::schema::Block;
use tokio::process::{Child, Command};

use super::denied_reads::DeniedReads;
use super::files::{FileGrants, names_a_file, refused};
use super::helpers::is_manager_variable;
use super::isolation::{self, FileOpener, GatewayLink, Isolation};
use super::narrowed::NarrowedGrant;
use super::path_resolver::{PathResolver, resolve_links};
use super::protection::{FileProtection, KernelGrants};
use super::replaceable::ReplaceableFiles;
use super::secrets::CredentialSources;
use super::variables::{Variables, granted, matching, read_settings, select};
use super::watch::{DirectorySnapshot, FileWatch};
use super::{
    LandlockSupport, defaults, gateway, identities, is_revoked, machine, restrict_thread, support,
};
use crate::error::{Error, Result};
use crate::gateway::{GatewayOptions, GatewaySetup};
use crate::plugin::is_reattached;
use crate::program::ProviderProgram;

/// The variables and files of one process, and the means to start the process with them.
pub(crate) struct ProcessPolicy {
    pub(crate) variables: Variables,
    /// The operator's variables that the process does not get.
    pub(crate) withheld: BTreeSet<String>,
    /// The files that the process's variables name, each with its variable.
    pub(crate) named_by_variables: Vec<(String, PathBuf)>,
    pub(crate) resolver: PathResolver,
    /// Says where the process finds the files of a checkout.
    scope: Scope,
    /// The granted files and directories, by real path. They may still contain protected files.
    pub(super) files: HashMap<PathBuf, Access>,
    /// The part of the grants that the user has chosen. See [`FileGrants::declared`].
    declared: Vec<(PathBuf, Access)>,
    /// The directory in which the process may write the outputs that the code names.
    output_directory: Option<PathBuf>,
    /// Set by [`Self::prepared`], unless the process is exempt or is a provisioner's command.
    pub(crate) protection: Option<FileProtection>,
    /// What remains of `files` without the protected files. Set by [`Self::prepared`].
    pub(super) enforced: KernelGrants,
    /// The directories in which the process may list the names, at any depth.
    pub(super) listable: Vec<PathBuf>,
    /// Paths that may be created or replaced later. [`Self::prepared`] moves them into `watch`.
    watched: Vec<PathBuf>,
    listings: Vec<DirectorySnapshot>,
    watch: FileWatch,
    replaceable: ReplaceableFiles,
    /// Whether the process runs the user's scripts. Set by [`Self::prepared`].
    runs_scripts: bool,
    /// Default directories to create before the process starts.
    caches: Vec<PathBuf>,
    /// Whether `PRAVO_UNCONFINED` names the package, so that it is granted everything.
    is_exempt: bool,
    /// Whether `PRAVO_UNCONFINED` keeps the kernel from enforcing the grants.
    is_unconfined: bool,
    /// Set if the process runs behind the gateway.
    pub(crate) gateway: Option<GatewaySetup>,
    /// Set together with `gateway`.
    pub(crate) isolation: Option<Isolation>,
    secrets: CredentialSources,
    narrowed: Vec<NarrowedGrant>,
}

impl ProcessPolicy {
    /// The policy of a process that is about to start. This creates the directories that it may
    /// write to, because the kernel attaches a rule to a directory, not to a name.
    pub(crate) fn new(
        program: &ProviderProgram,
        allow: &Allow,
        schema: &Block,
        config: &Value,
    ) -> Result<Self> {
        let policy = match program.gateway_for(config) {
            Some(options) => {
                let setup = GatewaySetup::new(program, options, allow, schema, config)?;
                Self::behind_gateway(program, options, allow, setup)?
            }
            None => {
                check_direct_start(program)?;
                Self::on_this_machine(program, allow, config)?
            }
        };
        policy.prepared(program, allow)
    }

    /// Computes the policy of a process behind the gateway, without creating its directories.
    fn behind_gateway(
        program: &ProviderProgram,
        options: &GatewayOptions,
        allow: &Allow,
        setup: GatewaySetup,
    ) -> Result<Self> {
        let isolation =
            machine::required_isolation(&program.environment, &program.name, setup.is_reviewed)
                .map_err(confinement_error)?;
        let secrets = CredentialSources::of(program, options, &setup);
        let files = gateway::files(program, options, allow, &setup, &secrets)?;
        let variables = gateway::variables(program, &setup, &secrets, &files);
        let named_by_variables = named_files(&variables, &files);
        tracing::debug!(provider = program.name, variables = ?variables.keys(), ?isolation, files = ?files.grants, "confining a provider");
        Ok(Self {
            named_by_variables,
            gateway: Some(setup),
            isolation: Some(isolation),
            scope: program.scope(),
            secrets,
            ..Self::from_grants(&program.environment, variables, files)
        })
    }

    /// Like [`Self::unprepared`], but with the exemptions of `PRAVO_UNCONFINED`.
    pub(crate) fn on_this_machine(
        program: &ProviderProgram,
        allow: &Allow,
        config: &Value,
    ) -> Result<Self> {
        let environment = &program.environment;
        let mut policy = if machine::is_exempt(environment, &program.name) {
            let variables = select(environment, |_| true);
            Self {
                is_exempt: true,
                ..Self::from_grants(environment, variables, FileGrants::new(program))
            }
        } else {
            Self::unprepared(program, allow, config)?
        };
        policy.is_unconfined = machine::runs_unconfined(environment, &program.name);
        Ok(policy)
    }

    /// Computes the policy of a process that does not run behind the gateway, without changing
    /// anything on disk. Such a process may connect to any host and port.
    ///
    /// A missing list in `$allow` keeps the package's defaults, and an empty list removes them.
    pub(crate) fn unprepared(
        program: &ProviderProgram,
        allow: &Allow,
        config: &Value,
    ) -> Result<Self> {
        let environment = &program.environment;
        let mut files = FileGrants::new(program);
        let mut variables = granted(environment, &program.name, allow);

        let settings = settings_file_contents(&program.name, &variables, &files);
        if !is_revoked(allow.fs.as_ref()) {
            files.add_credentials(&settings);
            files.add_named_by(&variables);
            files.add_inputs();
            files.add_sockets(allow, config);
        }
        for grant in allow.fs.iter().flatten() {
            files.add_allowed(grant)?;
        }
        let named_by_variables = named_files(&variables, &files);

        variables.extend(
            [
                placeholder_variables(environment, allow),
                matching(environment, defaults::PROXY_VARIABLES),
                matching(environment, defaults::SYSTEM_VARIABLES),
                matching(environment, defaults::CERTIFICATE_VARIABLES),
            ]
            .into_iter()
            .flatten(),
        );
        if files.has_shims {
            variables.extend(select(environment, is_manager_variable));
        }

        tracing::debug!(provider = program.name, variables = ?variables.keys(), files = ?files.grants, "confining a provider");
        let mut policy = Self {
            named_by_variables,
            ..Self::from_grants(environment, variables, files)
        };
        policy
            .variables
            .extend(identities::identity_guards(environment, &policy.withheld));
        Ok(policy)
    }

    /// A policy with these variables and files, and without a gateway.
    fn from_grants(environment: &Environment, variables: Variables, files: FileGrants<'_>) -> Self {
        let FileGrants {
            resolver,
            mut grants,
            declared,
            output_directory,
            listable,
            watched,
            caches,
            narrowed,
            listings,
            ..
        } = files;
        // If a path is granted twice, the wider grant comes last and wins.
        grants.sort_by_key(|(_, access)| *access);
        Self {
            withheld: select(environment, |name| !variables.contains_key(name))
                .into_keys()
                .collect(),
            variables,
            named_by_variables: Vec::new(),
            resolver,
            scope: Scope::default(),
            files: grants
                .into_iter()
                .map(|(path, access)| (resolve_links(&path), access))
                .collect(),
            declared,
            output_directory,
            protection: None,
            enforced: KernelGrants::default(),
            listable,
            watched,
            listings,
            watch: FileWatch::default(),
            replaceable: ReplaceableFiles::default(),
            runs_scripts: false,
            caches,
            is_exempt: false,
            is_unconfined: false,
            gateway: None,
            isolation: None,
            secrets: CredentialSources::default(),
            narrowed,
        }
    }

    /// Creates the directories that the process may write to, and notes which files the granted
    /// paths lead to now, so that later replacements are noticed.
    ///
    /// A path inside a granted directory is not watched, because the directory's rule also covers a
    /// file that replaces it. A grant is skipped without an error if the process could not write
    /// there anyway, as outside the checkout of a pull request.
    pub(super) fn prepared(mut self, program: &ProviderProgram, allow: &Allow) -> Result<Self> {
        if !self.confines_files() {
            self.watched.clear();
            self.caches.clear();
        }

        for grant in allow.fs.iter().flatten() {
            if grant.access != Access::Write || self.is_exempt {
                continue;
            }
            let Some(path) = self.resolver.resolve(grant.path.as_str()) else {
                continue;
            };
            if !self.may_write(&resolve_links(&path)) {
                continue;
            }
            let path = self.path_seen_by_process(path);
            if !path.exists() {
                std::fs::create_dir_all(path)
                    .map_err(|error| refused(grant, &pravo_diag::reason(&error)))?;
            }
        }

        for cache in &self.caches {
            // If pravo cannot create it, an unconfined provider could not either.
            if let Err(error) = DirBuilder::new().recursive(true).mode(0o700).create(cache) {
                tracing::debug!(cache = %cache.display(), %error, "cannot create a provider's cache");
            }
        }

        self.take_out_protected_files(program);

        let mut listings = std::mem::take(&mut self.listings);
        if self.confines_files() {
            listings.extend_from_slice(&self.enforced.divided);
        }
        let mut watched: Vec<_> = std::mem::take(&mut self.watched)
            .into_iter()
            .map(|path| self.path_seen_by_process(path))
            .filter(|path| !self.is_within_granted_directory(&resolve_links(path)))
            .collect();

        // A script may leave a daemon behind, which must not depend on pravo to open files.
        self.runs_scripts = crate::profile::runs_scripts(&program.name);
        if self.gateway.is_none() && !self.runs_scripts {
            self.replaceable =
                ReplaceableFiles::new(&watched, |real| self.enforced.paths.contains_key(real));
        }
        let named_files = self.enforced.named_files.iter();
        watched.extend(named_files.map(|(path, _)| path.clone()));
        self.watch = FileWatch::new(watched.into_iter(), listings);
        Ok(self)
    }

    /// Computes the kernel's rules: the grants without the protected files, and the single files
    /// that the calls at hand name.
    fn take_out_protected_files(&mut self, program: &ProviderProgram) {
        // A provisioner's command is approved by its text, and has to create files in the root.
        if self.is_exempt || program.name == LOCAL_EXEC {
            self.enforced.paths.clone_from(&self.files);
            return;
        }

        // The root may lie in a directory that every provider can read, such as `/usr/share`.
        let root = resolve_links(&program.root);
        if self.permits_in_place(&root, Access::Read) {
            self.declared.push((root, Access::Read));
        }

        let protection = FileProtection::new(program, &self.declared, &self.scope);
        let executable = resolve_links(&program.executable);
        for (path, access) in &self.files {
            // The provider's own package may be installed in `.pravo`.
            let is_own_package = *path == executable || Some(path.as_path()) == executable.parent();
            let is_within_protected = protection.unreadable.containing(path).is_some();
            if is_own_package && is_within_protected {
                self.enforced.add(path, Access::Read);
            } else {
                protection.divide(path, *access, &mut self.enforced);
            }
        }
        self.protection = Some(protection);

        for (real, access) in &program.named_files {
            if self.granting_directory(real, real, *access).is_none() {
                continue;
            }
            // A pull request may read the checkout too, but writes only to the scratch copy.
            let files = &mut self.enforced.named_files;
            files.push((self.scope.current(real), *access));
            if self.scope.scratch_copy().is_some() {
                files.push((real.clone(), Access::Read));
            }
        }
    }

    /// The granted directory through which a process may use a file once the code names it as
    /// `written`. Returns `None` if there is no such directory, or if the file stays protected.
    pub(crate) fn granting_directory(
        &self,
        written: &Path,
        real: &Path,
        access: Access,
    ) -> Option<&Path> {
        let declared = self.declared.iter();
        let directory = declared
            .filter(|(_, granted)| *granted >= access)
            .map(|(path, _)| path)
            .chain(&self.output_directory)
            .filter(|above| real != *above && real.starts_with(above) && above.is_dir())
            .max_by_key(|above| above.as_os_str().len())?;

        let project = &self.protection.as_ref()?.project;
        let is_allowed = self.confines_files()
            && project.check_named(written, real, access).is_ok()
            && self.secrets.exposed_by(real, access).is_none()
            && (access == Access::Read || self.may_write(real));
        is_allowed.then_some(directory)
    }

    /// Whether the process can create or remove a real path without pravo's help.
    pub(crate) fn can_create(&self, real: &Path) -> bool {
        let current = self.scope.current(real);
        let directory = current.parent().unwrap_or(&current);
        self.enforced.cover(directory, Access::Write)
    }

    /// Whether a real path has been taken out of a directory that the process may read.
    pub(crate) fn withholds_contents(&self, real: &Path) -> bool {
        self.protection
            .as_ref()
            .is_some_and(|protection| protection.unreadable.containing(real).is_some())
    }

    /// The counterpart of an absolute path in the scratch copy, or the path itself if it has none.
    fn path_seen_by_process(&self, path: PathBuf) -> PathBuf {
        match self.scope.scratch_copy() {
            Some(_) => self.scope.current(&resolve_links(&path)),
            None => path,
        }
    }

    /// Whether a grant can let the process write to a real path.
    fn may_write(&self, real: &Path) -> bool {
        self.is_reviewed() || self.scope.is_in_checkout(real)
    }

    /// Whether an existing directory above a path already grants everything that the path's own
    /// grant would.
    fn is_within_granted_directory(&self, real: &Path) -> bool {
        let access = self.files.get(real).copied().unwrap_or(Access::Read);
        real.ancestors().skip(1).any(|above| {
            self.files
                .get(above)
                .is_some_and(|granted| *granted >= access)
                && above.is_dir()
        })
    }

    /// The file that a bare name stands for on the process's `PATH`.
    pub(crate) fn find_program(&self, name: &str) -> Option<PathBuf> {
        if name.contains('/') {
            return None;
        }
        let directories = self.variables.get("PATH")?;
        std::env::split_paths(directories)
            .map(|directory| directory.join(name))
            .find(|file| file.is_file())
    }

    /// Whether the grants cover a real path, which need not exist yet. That does not say whether
    /// the path is protected.
    pub(crate) fn permits(&self, real: &Path, access: Access) -> bool {
        let may_be_output = access == Access::Write
            && self
                .output_directory
                .iter()
                .any(|top| real.starts_with(top))
            && self.secrets.exposed_by(real, access).is_none();
        may_be_output || self.permits_in_place(&self.scope.current(real), access)
    }

    /// Like [`ProcessPolicy::permits`], for the path itself and not its counterpart in a scratch
    /// copy.
    pub(crate) fn permits_in_place(&self, real: &Path, access: Access) -> bool {
        self.is_exempt
            || real.ancestors().any(|above| {
                self.files
                    .get(above)
                    .is_some_and(|granted| *granted >= access)
            })
    }

    /// Whether the process may list a real path, because a directory at or above it was granted
    /// without its private files.
    pub(crate) fn lists(&self, real: &Path) -> bool {
        let current = self.scope.current(real);
        self.listable.iter().any(|above| current.starts_with(above))
    }

    /// If the gateway's rules withhold this access to a real path, explains why and what to do.
    ///
    /// Returns `None` if the gateway is not the cause, and callers then advise a grant in `$allow`.
    /// The reasons are tried in order: the path is itself protected, it is outside a pull request's
    /// checkout, or a protected file has cost the directory its grant.
    pub(crate) fn why_withheld(&self, real: &Path, access: Access) -> Option<String> {
        let protected = self.secrets.exposed_by(real, access);
        if let Some(protected) = protected
            .as_ref()
            .filter(|protected| real.starts_with(&protected.path))
        {
            return Some(format!(
                "Behind the gateway it {}.",
                protected.rule(&self.resolver)
            ));
        }
        if access == Access::Write && !self.may_write(real) {
            return Some(
                "In the plan of a pull request, a provider cannot write outside the checkout."
                    .to_owned(),
            );
        }
        let cause = protected.map(|protected| NarrowedGrant::new(real, access, protected));
        let narrowed = cause.as_ref().or_else(|| {
            self.narrowed
                .iter()
                .find(|narrowed| narrowed.would_permit(real, access))
        });
        narrowed.map(|narrowed| narrowed.explain(&self.resolver))
    }

    /// A summary and an explanation for each directory that the process gets only in part.
    pub(crate) fn narrowed_grants(&self) -> impl Iterator<Item = (String, String)> {
        self.narrowed.iter().map(|narrowed| {
            (
                narrowed.summary(&self.resolver),
                narrowed.explain(&self.resolver),
            )
        })
    }

    pub(super) fn is_reviewed(&self) -> bool {
        self.gateway.as_ref().is_none_or(|setup| setup.is_reviewed)
    }

    /// Whether the system blocks the process's access to files that it was not granted.
    pub(crate) fn confines_files(&self) -> bool {
        !self.is_unconfined && support() != LandlockSupport::None
    }

    /// Whether a granted file has been created or replaced since the process started, so that only
    /// a new process could use the file.
    pub(crate) fn is_outdated(&self) -> bool {
        self.watch.has_changed()
    }

    /// What to report of the files that a process behind the gateway opens. Only scripts are
    /// watched: the configuration of any other provider names its files, and is checked beforehand.
    pub(super) fn denied_reads(&self, setup: &GatewaySetup) -> Option<DeniedReads> {
        let protection = self.protection.as_ref().filter(|_| self.runs_scripts)?;

        // The kernel's rules include the files that the code names, and the provider's own package
        // if that is installed in `.pravo`.
        let named_files = self.enforced.named_files.iter().map(|(real, _)| real);
        let exceptions = (self.enforced.paths.keys())
            .chain(named_files)
            .filter(|real| protection.unreadable.containing(real).is_some())
            .cloned()
            .collect();
        Some(DeniedReads {
            unreadable: protection.unreadable.clone(),
            exceptions,
            resolver: self.resolver.clone(),
            gateway: Arc::clone(&setup.gateway),
        })
    }

    /// Starts a confined process that may write to the directory `private`. The outer error says
    /// that the confinement has failed, and the inner error that the program could not be run.
    pub(crate) fn spawn(
        &self,
        mut command: Command,
        private: &Path,
    ) -> Result<io::Result<(Child, Option<GatewayLink>)>, String> {
        if let Some((setup, isolation)) = self.gateway.as_ref().zip(self.isolation.as_ref()) {
            let cannot_write = |error| {
                format!(
                    "cannot write to {}: {}",
                    private.display(),
                    pravo_diag::reason(&error)
                )
            };
            command
                .envs(gateway::install_gateway_certificate(setup, private).map_err(cannot_write)?)
                .envs(gateway::private_directories(setup, private));
            return Ok(
                isolation::spawn(self, setup, isolation.mode, private, command)?
                    .map(|(child, link)| (child, Some(link))),
            );
        }

        let runtime = tokio::runtime::Handle::current();
        let opener =
            (!self.replaceable.is_empty()).then(|| FileOpener::start(self.replaceable.clone()));
        self.confined(private, || {
            // A container's runtime may already hold the only listener that a process can have.
            if let Some(Err(error)) = opener.map(|opener| opener?.attach()) {
                tracing::debug!(%error, "a provider gets replaced files only with its next call");
            }
            let _context = runtime.enter();
            Ok((command.spawn()?, None))
        })
    }

    /// Runs `spawn` on a separate, confined thread that may write to `private`. A child process
    /// inherits the confinement, and the rest of pravo is unaffected.
    pub(super) fn confined<T: Send>(
        &self,
        private: &Path,
        spawn: impl FnOnce() -> T + Send,
    ) -> Result<T, String> {
        if self.is_unconfined {
            return Ok(spawn());
        }
        let restricted = || {
            restrict_thread(self, private)
                .map(|()| spawn())
                .map_err(|error| format!("it cannot be confined: {error}"))
        };
        std::thread::scope(|scope| {
            let thread = std::thread::Builder::new()
                .spawn_scoped(scope, restricted)
                .map_err(|error| pravo_diag::reason(&error))?;
            thread
                .join()
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    }
}

/// The contents of the package's settings files, both in their default locations and where its
/// variables point.
pub(super) fn settings_file_contents(
    package: &str,
    variables: &Variables,
    files: &FileGrants<'_>,
) -> String {
    let moved = [
        "AWS_CONFIG_FILE",
        "AWS_SHARED_CREDENTIALS_FILE",
        "KUBECONFIG",
        "KUBE_CONFIG_PATH",
        "KUBE_CONFIG_PATHS",
    ];
    let mut lists: Vec<&str> =
        defaults::default_grant_words(package, |grants| grants.settings).collect();
    lists.extend(
        moved
            .into_iter()
            .filter_map(|name| variables.get(name)?.to_str()),
    );
    lists
        .into_iter()
        .flat_map(|list| files.paths_in(list))
        .map(|path| read_settings(&path) + "\n")
        .chain(federation_source(variables, files))
        .collect()
}

/// Where a credential file for Google's workload identity federation gets its token, as a setting.
fn federation_source(variables: &Variables, files: &FileGrants<'_>) -> Option<String> {
    let path = variables.get("GOOGLE_APPLICATION_CREDENTIALS")?.to_str()?;
    let file: serde_json::Value = read_settings(&files.resolver.resolve(path)?).parse().ok()?;
    let token = file.pointer("/credential_source/file")?.as_str()?;
    Some(format!("tokenFile: {token}\n"))
}

/// The existing files that variables such as `AWS_CONFIG_FILE` name, each with its variable.
fn named_files(variables: &Variables, files: &FileGrants<'_>) -> Vec<(String, PathBuf)> {
    let named = variables.iter().filter(|(name, _)| names_a_file(name));
    let paths = named.flat_map(|(name, value)| {
        files
            .paths_in(&value.to_string_lossy())
            .into_iter()
            .map(|path| (name.clone(), path))
    });
    paths.filter(|(_, path)| path.is_file()).collect()
}

/// The variables for which `$allow` asks for placeholders. They are the provider's login, so it gets
/// their real values if this machine runs it without the gateway.
fn placeholder_variables(environment: &Environment, allow: &Allow) -> Variables {
    if !allow.gateway {
        return Variables::new();
    }
    let hosts = allow.net.iter().flatten();
    let names: BTreeSet<&str> = hosts
        .filter_map(|host| host.terms().secret_places())
        .flat_map(|places| places.0.keys())
        .filter_map(|input| input.as_variable())
        .collect();
    select(environment, |name| names.contains(name))
}

/// Checks that this machine may start a provider without the gateway. A provisioner's command is
/// approved by its text, and pravo does not start a reattached provider.
fn check_direct_start(program: &ProviderProgram) -> Result<()> {
    if program.name == LOCAL_EXEC || is_reattached(&program.name, &program.environment) {
        return Ok(());
    }
    machine::check_machine(&program.environment, &program.name, true).map_err(confinement_error)
}

fn confinement_error(reason: String) -> Error {
    Error::unavailable(format!("cannot be confined: {reason}"))
}
