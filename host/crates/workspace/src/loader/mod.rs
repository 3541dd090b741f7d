//! Everything that is needed to open a root, and the steps that need no providers.
//!
//! A [`Loader`] is the public builder, and consists of parts with one job each. A function that
//! needs only one part takes that part.
//!
//! | Part | Question |
//! |---|---|
//! | `RootContext` | Where is the root, in which environment is it read, and how far is it trusted? |
//! | `Parameters` | Which tags, variables and stage is it evaluated with? |
//! | `RunPurpose` | Is the run a real one, a validation or a test? |
//! | The types in `options` | What replaces the usual code or providers? Does pravo stand in for Terraform, or run in several roots? |
//! | `RunServices` | Who hears of the run, what stops it, and how long does it wait for a lock? |
//!
//! The methods of `Loader` configure it, and parse, load or open a root or its state. Other work is
//! a function in the module that it belongs to.

pub(crate) mod backend;
pub(crate) mod context;
pub(crate) mod encryption;
pub(crate) mod git;
pub(crate) mod git_changes;
pub(crate) mod gitignore;
pub(crate) mod modules;
pub(crate) mod operator;
pub(crate) mod options;
mod parse;
pub(crate) mod peer;
pub(crate) mod project;
pub(crate) mod publishers;
pub(crate) mod purpose;
pub(crate) mod scratch;
pub(crate) mod services;
pub(crate) mod shared_tags;
pub(crate) mod stage_file;
pub(crate) mod stages;
pub(crate) mod unapproved;
mod variable_options;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use pravo_diag::Diagnostic;
use pravo_engine::{Interrupt, Observer};
use pravo_files::{Environment, Scope};
use pravo_model::provider::Providers;
use pravo_model::settings::StateSettings;
use pravo_registry::LockFile;
use pravo_specification::Root;
use pravo_specification::load::{Overlay, Reader};
use pravo_state::{Logins, State, TerraformAccess};
use pravo_tfstate::{Backend, TerraformAddresses, TfstateSource};

use self::backend::adjacent::AdjacentStore;
use self::context::RootContext;
use self::operator::StateOperator;
use self::options::{CodeSources, PatternMembership, ProviderOptions, TerraformInvocation};
use self::purpose::{RunPurpose, TestUse};
use self::services::RunServices;
use self::unapproved::unapproved_path;
use crate::base::refusals::Refusals;
use crate::parameters::variables::{self, ProjectVariables};
use crate::parameters::{tofu_files, workspaces};
use crate::trust::{Guard, OUTSIDE, StateAdmission};
use crate::{Error, Parameters, Reporter, Trust};

/// The state file that is used unless `$settings.state` names another.
pub const DEFAULT_STATE: &str = "pravo.state";

/// Describes how to open a root: its directory, trust level, environment, tags and providers.
/// Clones are cheap.
#[derive(Clone)]
pub struct Loader {
    pub(crate) context: RootContext,
    pub(crate) parameters: Parameters,
    pub(crate) purpose: RunPurpose,
    pub(crate) code: CodeSources,
    pub(crate) providers: ProviderOptions,
    pub(crate) terraform: TerraformInvocation,
    pub(crate) pattern: PatternMembership,
    pub(crate) services: RunServices,
    state_names: backend::workspace_states::ChosenStateNames,
    encryptions: encryption::KnownEncryptions,
}

impl Loader {
    /// Creates a loader for the root in `directory`.
    ///
    /// Relative paths start at the working directory of `environment`. If it has none, `directory`
    /// must be absolute and is used instead.
    ///
    /// # Errors
    /// If the directory does not exist, or if it is a pull request's checkout that is not safe to
    /// read. The checkout is inspected only here, so create a new loader after it has changed.
    pub fn new(
        directory: impl AsRef<Path>,
        trust: Trust,
        environment: Environment,
    ) -> Result<Self, Error> {
        Ok(Self {
            context: RootContext::new(directory.as_ref(), trust, environment)?,
            parameters: Parameters::default(),
            purpose: RunPurpose::default(),
            code: CodeSources::default(),
            providers: ProviderOptions::default(),
            terraform: TerraformInvocation::default(),
            pattern: PatternMembership::default(),
            services: RunServices::default(),
            state_names: Default::default(),
            encryptions: Default::default(),
        })
    }

    /// Sets Terraform's `path.cwd`, which is the root otherwise.
    #[must_use]
    pub fn with_starting_directory(mut self, started_in: Option<PathBuf>) -> Self {
        self.terraform.started_in = started_in;
        self
    }

    /// Says whether pravo runs under the name `tofu`, which makes `.tofu` files count.
    #[must_use]
    pub fn in_place_of_opentofu(mut self, is_opentofu: bool) -> Self {
        self.terraform.is_opentofu = is_opentofu;
        self
    }

    /// Takes the backend as the last `init` has saved it, even if its settings use variables that
    /// now have other values. That is for finding the state of a saved plan, whose variables are
    /// not known yet.
    #[must_use]
    pub fn ignoring_backend_variables(mut self) -> Self {
        self.terraform.ignores_backend_variables = true;
        self
    }

    /// Overrides `$settings.parallelism`.
    #[must_use]
    pub fn with_parallelism(mut self, parallelism: Option<usize>) -> Self {
        self.providers.parallelism = parallelism;
        self
    }

    /// Adds a tag, written as for `-t`: `NAME=VALUE`, or `NAME` to select files that are marked
    /// `@if(NAME)`.
    #[must_use]
    pub fn with_tag(mut self, tag: impl Into<String>) -> Self {
        self.parameters.tags.push(tag.into());
        self
    }

    /// Uses these providers instead of those in `pravo.lock`, which then need not exist.
    ///
    /// pravo does not sandbox them: grants and protected files apply only to the providers that it
    /// runs itself.
    #[must_use]
    pub fn with_providers(mut self, providers: Arc<dyn Providers>) -> Self {
        self.providers.custom = Some(providers);
        self
    }

    /// Sets the receiver of warnings and notes that are not part of a result. By default, they are
    /// logged with `tracing`.
    #[must_use]
    pub fn with_reporter(mut self, reporter: Arc<dyn Reporter>) -> Self {
        self.services.reporter = reporter;
        self
    }

    /// Sets the receiver of progress events from plans and applies. By default, they are discarded.
    #[must_use]
    pub fn with_observer(mut self, observer: Arc<dyn Observer>) -> Self {
        self.services.observer = observer;
        self
    }

    /// Shares loaded components with other loaders that have the same environment.
    #[must_use]
    pub fn with_components(mut self, components: pravo_wasm::SharedComponents) -> Self {
        self.providers.components = Some(components);
        self
    }

    /// Sets the handle that stops a plan or an apply gracefully when it is raised.
    #[must_use]
    pub fn with_interrupt(mut self, interrupt: Interrupt) -> Self {
        self.services.interrupt = interrupt;
        self
    }

    /// Waits this long for a locked state instead of failing immediately, like `--wait`.
    #[must_use]
    pub fn with_lock_timeout(mut self, timeout: Duration) -> Self {
        self.services.lock_timeout = Some(timeout);
        self
    }

    /// Allows a [pull request](Trust::PullRequest) to use a state in S3, Google Cloud Storage or
    /// Azure, which is otherwise refused.
    ///
    /// Cloud libraries can start login programs in the working directory of the process, where the
    /// pull request may have put code. So `chdir` is called before such a state is opened, and it
    /// must move the process to the given directory, as [`std::env::set_current_dir`] does. Those
    /// libraries also read the variables of the process, but only the loader's environment is
    /// checked, so that must be [`Environment::of_process`].
    #[must_use]
    pub fn with_chdir(
        mut self,
        chdir: impl Fn(&Path) -> io::Result<()> + Send + Sync + 'static,
    ) -> Self {
        self.services.chdir = Some(Arc::new(chdir));
        self
    }

    /// The absolute path of the root, with symbolic links resolved.
    pub fn directory(&self) -> &Path {
        self.context.directory()
    }
}

impl Loader {
    #[must_use]
    pub fn with_parameters(self, parameters: Parameters) -> Self {
        Self { parameters, ..self }
    }

    /// Sets the values of `-var` and `-var-file`.
    #[must_use]
    pub fn with_variables(mut self, variables: Vec<crate::VariableOption>) -> Self {
        self.parameters.variables = variables;
        self
    }

    /// Accepts the tags of these policies, besides those of the root and its own policies.
    #[must_use]
    pub fn with_policy_tags(mut self, policies: &[PathBuf]) -> Self {
        self.parameters.policies = policies.to_vec();
        self
    }

    /// Leaves it to the caller to show the refusals that no plan or apply has reported. Otherwise
    /// they go to the reporter when the providers are dropped.
    #[must_use]
    pub fn with_refusals(mut self, refusals: Arc<Refusals>) -> Self {
        self.services.missing_approvals = Some(Arc::clone(&refusals));
        self.services.refusals = Some(refusals);
        self
    }

    /// Shares logins among all stores and backends that are opened in one run.
    #[must_use]
    pub fn with_logins(mut self, logins: Logins) -> Self {
        self.services.logins = Some(logins);
        self
    }

    /// Reads these texts instead of, or in addition to, the CUE files on disk.
    #[must_use]
    pub fn with_overlay(mut self, overlay: Overlay) -> Self {
        self.code.overlay = overlay;
        self
    }

    /// Returns a copy of this loader for another root that the operator has specified. `directory`
    /// must be absolute.
    #[must_use]
    pub fn for_directory(&self, directory: &Path) -> Self {
        if directory == self.directory() {
            return self.clone();
        }
        Self {
            context: self.context.for_directory(directory),
            purpose: self.purpose.clone().for_other_root(),
            ..self.clone()
        }
    }

    pub fn environment(&self) -> &Environment {
        self.context.environment()
    }

    pub fn parameters(&self) -> &Parameters {
        &self.parameters
    }

    /// The files that the root may import and embed.
    pub fn scope(&self) -> Scope {
        self.context.scope()
    }

    /// Returns a reader of the root's directory, with the tags from all sources.
    pub fn reader(&self) -> Result<Reader, Error> {
        let reader = self
            .parameters
            .reader(self.source(), self.scope(), self.environment())?;
        let reads_tofu_files = self.reads_tofu_files()?;
        Ok(reader
            .with_tree_options(|options| {
                options.reads_tofu_files = reads_tofu_files;
                match &self.purpose.tests {
                    TestUse::Ignored => {}
                    TestUse::Helpers(directory) => options.test_directory = Some(directory.clone()),
                    TestUse::Run(run) => options.test_run = Some(run.clone()),
                }
            })
            .with_stage_request(self.stage_request())
            .with_store(self.modules())
            .with_downloads(self.downloads())
            .with_overlay(self.code.overlay.clone()))
    }

    /// Reads and parses the root's files.
    pub fn parse(&self) -> Result<Root, Error> {
        self.parse_with(|reader| reader)
    }
}

impl Loader {
    pub(crate) fn trust(&self) -> &Trust {
        self.context.trust()
    }

    /// Like [`Loader::for_directory`], for a directory that is given relative to this one. For a
    /// pull request, the approvals are then those at the same place on the target branch.
    pub(crate) fn for_root_at(&self, relative: &Path) -> Result<Self, Error> {
        let named = self.directory().join(relative);
        let directory = named
            .canonicalize()
            .map_err(|error| Error::file("find the root", relative, &error))?;
        let named: PathBuf = named.components().collect();
        self.trust().check_path_to_root(&named, &directory)?;

        let mut base = self.clone();
        base.context.descend_in_approvals(relative);
        Ok(base.for_directory(&directory))
    }

    pub(crate) fn reads_tofu_files(&self) -> Result<bool, Error> {
        Ok(tofu_files::chosen(self.environment())?.unwrap_or(self.terraform.is_opentofu))
    }

    /// The file that pins the providers and modules.
    pub(crate) fn lock_path(&self) -> PathBuf {
        if self.purpose.is_unapproved() {
            unapproved_path(&self.context)
        } else {
            self.directory().join(pravo_registry::lock::FILE)
        }
    }

    pub(crate) fn read_lock(&self) -> Result<Option<LockFile>, Error> {
        Ok(LockFile::read_file(&self.lock_path())?)
    }

    /// The directory that the specification is read from.
    pub(crate) fn source(&self) -> &Path {
        self.purpose
            .scratch()
            .map_or(self.directory(), |scratch| &scratch.source)
    }

    /// Fails for a pull request, unless the apply is only simulated.
    pub(crate) fn allow_apply(&self) -> Result<(), Error> {
        match self.purpose.scratch() {
            Some(scratch) if scratch.is_simulation() => Ok(()),
            _ => self.trust().allow_apply(),
        }
    }

    pub(crate) fn guard(&self) -> Option<&Guard> {
        self.context.guard()
    }

    /// Logins depend on the environment, so they are no longer shared.
    pub(crate) fn with_environment(mut self, environment: Environment) -> Self {
        self.context.set_environment(environment);
        self.services.logins = None;
        self
    }

    /// See [`variables::set`].
    pub(crate) fn set_variables(
        &self,
        root: &mut Root,
        ephemeral: &[String],
    ) -> Result<ProjectVariables, Error> {
        let loader = self.with_stage_file();
        let mut variables = variables::set(
            &loader.parameters,
            self.environment(),
            self.source(),
            || self.scope(),
            root,
            ephemeral,
        )?;

        // All roots share the files of `-var-file`, so the command checks their names only once.
        if self.pattern.selected_as.is_some() {
            let mut own_file = None;
            if loader.parameters.added_stage_file.is_some() {
                own_file = loader.parameters.named_files().next();
            }
            variables.drop_warnings_about_named_files(root, own_file);
        }
        Ok(variables)
    }

    /// Runs a check if the root is a pull request.
    pub(crate) fn guarded(
        &self,
        check: impl FnOnce(&Guard) -> Result<(), Error>,
    ) -> Result<(), Error> {
        self.context.guarded(check)
    }

    /// Resolves a path that the operator has given.
    pub(crate) fn resolve(&self, path: &Path) -> PathBuf {
        self.context.resolve(path)
    }

    /// Reports warnings that do not refer to a source file.
    pub(crate) fn warn(&self, warnings: &[Diagnostic]) {
        self.services.warn(warnings);
    }

    /// Opens the store that the settings name.
    pub(crate) fn store(&self, settings: &StateSettings) -> Result<State, Error> {
        self.store_with(settings, self.state_operator())
    }

    pub(crate) fn state_operator(&self) -> Arc<StateOperator> {
        Arc::new(StateOperator::new(self.clone()))
    }

    pub(crate) fn store_with(
        &self,
        settings: &StateSettings,
        operator: Arc<StateOperator>,
    ) -> Result<State, Error> {
        self.store_in(self.followed_backend()?.as_ref(), settings, operator)
    }

    /// Opens the store that `settings` name. If the store is next to the state of `backend`, it
    /// uses that backend's login. Every state is opened through this function, so that the guard
    /// can check all of them.
    pub(crate) fn store_in(
        &self,
        backend: Option<&Backend>,
        settings: &StateSettings,
        operator: Arc<StateOperator>,
    ) -> Result<State, Error> {
        self.purpose.allow_named_states()?;
        let backend = if settings.uses_backend_login {
            Some(self.login_backend(settings)?)
        } else {
            backend
                .filter(|backend| backend.holds(settings, self.environment()))
                .cloned()
        };
        let encryption = self.encryption()?;
        let source = backend
            .map(|backend| self.open_backend(&backend, workspaces::DEFAULT))
            .transpose()
            .map_err(Error::of)?;
        Ok(State::with_backend(
            settings,
            TerraformAccess {
                backend: source.as_ref().and_then(TfstateSource::remote),
                passphrases: encryption.store.as_ref(),
            },
            &self.services.logins(),
            self.directory(),
            operator,
            &self.login_environment(settings)?,
        )?)
    }

    /// Has the guard check the login to a store, and returns the environment for it.
    pub(crate) fn login_environment(&self, settings: &StateSettings) -> Result<Environment, Error> {
        match self
            .guard()
            .map(|guard| guard.admit_state(settings))
            .transpose()?
        {
            Some(StateAdmission::OutsideCheckout) => self.leave_checkout(),
            Some(StateAdmission::InPlace) | None => Ok(self.environment().clone()),
        }
    }

    /// Moves the process out of the checkout, and returns an environment whose programs start there
    /// too.
    fn leave_checkout(&self) -> Result<Environment, Error> {
        let Some(chdir) = &self.services.chdir else {
            let error = Diagnostic::error(
                "approvals.forbidden",
                "cannot open a bucket for a pull request: a login could run code from its checkout",
            );
            return Err(Error::of(error.with_help(
                "let pravo change the working directory of the process with Loader::with_chdir",
            )));
        };
        chdir(OUTSIDE.as_ref())
            .map_err(|error| Error::file("work in", OUTSIDE.as_ref(), &error))?;
        Ok(self.environment().clone().with_working_directory(OUTSIDE))
    }

    /// Tells `addresses` about the project and its state when they are loaded.
    #[must_use]
    pub fn with_terraform_addresses(
        mut self,
        addresses: Option<&'static TerraformAddresses>,
    ) -> Self {
        self.terraform.addresses = addresses;
        self
    }

    /// Whether somebody has reviewed the root, so that its tests may run providers.
    pub fn is_reviewed(&self) -> bool {
        self.trust().is_reviewed()
    }

    /// For a pull request, checks that the root's lock file approves nothing beyond the target
    /// branch's.
    pub fn check_lock_file(&self) -> Result<(), Error> {
        self.context.check_lock_file()
    }
}

/// Leaves out the tags, because their values may be secrets.
impl fmt::Debug for Loader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Loader")
            .field("directory", &self.directory())
            .field("trust", self.trust())
            .finish_non_exhaustive()
    }
}
