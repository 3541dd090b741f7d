//! What every command gets: the terminal, and a loader for the root.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use pravo_state::Logins;
use pravo_workspace::{
    Environment, Interrupt, Loader, StageOption, Trust, VariableOption, Workspace,
};

use crate::evaluation::Evaluation;
use crate::exit::Failure;
use crate::terminal::Terminal;

/// The information that is available before the root is inspected.
pub(crate) struct Startup {
    pub(crate) terminal: Arc<Terminal>,
    /// The root directory, as an absolute path.
    pub(crate) directory: PathBuf,
    /// The directory that `-chdir` has left.
    pub(crate) started_in: Option<PathBuf>,
    pub(crate) environment: Environment,
    pub(crate) interrupt: Interrupt,
    pub(crate) lock_timeout: Option<Duration>,
    pub(crate) parallelism: Option<usize>,
    /// Whether pravo runs under the name `tofu`.
    pub(crate) is_opentofu: bool,
    pub(crate) variables: Vec<VariableOption>,
    pub(crate) logins: Logins,
    pub(crate) stage: StageOption,
}

/// The context of a command that works on a root.
pub(crate) struct CommandContext {
    pub(crate) terminal: Arc<Terminal>,
    pub(crate) interrupt: Interrupt,
    /// The loader for the root and its stage, without any tags. It has Terraform's variables,
    /// because they may choose the backend or decrypt the state.
    pub(crate) base: Loader,
    /// Whether `base` already has its share of the command line, as one of several roots.
    has_parameters: bool,
}

/// Derives the trust level from `PRAVO_APPROVALS`. An empty value is treated as a path, so that a
/// mistake in a pipeline does not turn the guard off.
pub(crate) fn trust(environment: &Environment) -> Trust {
    environment
        .get(Trust::VARIABLE)
        .map_or(Trust::Reviewed, |approvals| Trust::PullRequest {
            approvals: approvals.into(),
        })
}

impl Startup {
    /// Creates the loader. For a pull request, this inspects the checkout.
    pub(crate) fn enter(&self) -> Result<CommandContext, Failure> {
        let mut base = Loader::new(
            &self.directory,
            trust(&self.environment),
            self.environment.clone(),
        )?
        .with_reporter(self.terminal.clone())
        .with_refusals(self.terminal.refusals.clone())
        .with_interrupt(self.interrupt.clone())
        .with_starting_directory(self.started_in.clone())
        .with_parallelism(self.parallelism)
        .in_place_of_opentofu(self.is_opentofu)
        .with_logins(self.logins.clone())
        .with_stage_option(self.stage.clone())
        .with_variables(self.variables.clone())
        .with_terraform_addresses(self.terminal.wording.addresses)
        .with_chdir(|directory| std::env::set_current_dir(directory));
        if let Some(timeout) = self.lock_timeout {
            base = base.with_lock_timeout(timeout);
        }
        Ok(CommandContext {
            terminal: self.terminal.clone(),
            interrupt: self.interrupt.clone(),
            base,
            has_parameters: false,
        })
    }
}

impl CommandContext {
    pub(crate) fn directory(&self) -> &Path {
        self.base.directory()
    }

    /// The context for one of several roots, whose `loader` has the parameters to use.
    pub(crate) fn for_root(&self, loader: Loader, terminal: Arc<Terminal>) -> Self {
        Self {
            terminal,
            interrupt: self.interrupt.clone(),
            base: loader,
            has_parameters: true,
        }
    }

    /// A loader of the current root, with the tags, variables and limits of the command line.
    pub(crate) fn loader(&self, evaluation: &Evaluation) -> Loader {
        self.loader_for_roots(evaluation).with_variables_for_root()
    }

    /// Like [`Self::loader`], for a command that goes on to other roots. What `-var` sets depends
    /// on each of those roots.
    pub(crate) fn loader_for_roots(&self, evaluation: &Evaluation) -> Loader {
        if self.has_parameters {
            return self.base.clone();
        }
        let mut parameters = evaluation.parameters();
        parameters
            .variables
            .clone_from(&self.base.parameters().variables);
        parameters.stage.clone_from(&self.base.parameters().stage);
        self.base.clone().with_parameters(parameters)
    }

    /// Whether the command line sets any variable.
    pub(crate) fn has_variables(&self, evaluation: &Evaluation) -> bool {
        !self.base.parameters().variables.is_empty()
            || !evaluation.tags.is_empty()
            || !evaluation.tag_files.is_empty()
            || evaluation.stage_file.is_some()
    }

    pub(crate) fn open(&self, evaluation: &Evaluation) -> Result<Workspace, Failure> {
        Ok(self.loader(evaluation).open()?)
    }
}
