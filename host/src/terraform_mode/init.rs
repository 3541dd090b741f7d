//! `init`: selects the backend, installs providers and modules, and imports Terraform's state.

use pravo_diag::{Diagnostic, Severity, codes};
use pravo_workspace::Loader;
use pravo_workspace::init::install_modules;
use pravo_workspace::migration::{self, BackendChange};

use super::{confirm, sync_tfstate, terragrunt};
use crate::cli::Command;
use crate::commands::state::{self, import_tfstate};
use crate::commands::{self, init};
use crate::context::Startup;
use crate::exit::{Done, Failure, Outcome};

/// The variable that stands for `pravo init --approve`.
pub(crate) const APPROVE: &str = "PRAVO_INIT_APPROVE";

pub(super) struct Init {
    /// The options for `pravo init`, which installs the providers and modules.
    pub(super) install: init::Init,
    /// `None` for `-backend=false`.
    pub(super) backend: Option<BackendChange>,
    pub(super) backend_config: Vec<String>,
    /// `-force-copy`
    pub(super) is_approved: bool,
}

impl Init {
    /// Selects the backend, installs providers and modules, and imports Terraform's state if it is
    /// to be migrated.
    pub(super) async fn run(self, startup: &Startup) -> Outcome {
        let loader = startup.enter()?.base;
        let terminal = &startup.terminal;
        let migrates = self.backend == Some(BackendChange::Migrate);
        if migrates && !self.is_approved {
            confirm(
                startup,
                "Should pravo take over the existing state?",
                "-force-copy",
            )
            .await?;
        }
        if let Some(change) = self.backend {
            migration::init_backend(&loader, &self.backend_config, change).await?;
        }

        let installed = commands::run(startup, Command::Init(self.install)).await;
        if let Err(failure) = &installed
            && self.backend.is_some()
            && !migrates
            && failure.diagnostics.iter().all(is_unsupported)
        {
            return Ok(initialise_for_reading(startup, failure));
        }

        let is_about_state = |error: &Diagnostic| error.code.starts_with(codes::STATE_PREFIX);
        if let Err(failure) = &installed
            && failure.diagnostics.iter().any(is_about_state)
            && self.backend.is_some()
        {
            // This has advice about the backend, and not about `$settings.state`.
            migration::tfstate_status(&loader)?;
        }
        if installed? != Done::Success {
            terminal.note(format!(
                "Commit a pravo.lock that has these approvals, or set {APPROVE}=true."
            ));
            return Ok(Done::Failed);
        }

        migration::copy_providers_to_data_directory(&loader.for_validation())?;
        if migrates
            && migration::tfstate_status(&loader)?.has_changes
            && import_state(startup).await? != Done::Success
        {
            return Ok(Done::Failed);
        }
        if self.backend.is_some() {
            migration::check_access_to_tfstate(&loader)?;
            turn_on_syncing(startup, &loader).await?;
            terragrunt::check(startup)?;
        }
        terminal.line("\nTerraform has been successfully initialized!");
        Ok(Done::Success)
    }
}

async fn import_state(startup: &Startup) -> Outcome {
    let arguments = import_tfstate::Arguments {
        no_plan: true,
        ..Default::default()
    };
    commands::run(startup, state::Command::ImportTfstate(arguments).into()).await
}

fn is_unsupported(error: &Diagnostic) -> bool {
    error.code == codes::TERRAFORM_UNSUPPORTED
}

/// Ends an `init` of code that pravo does not support, with the errors as warnings. Tools run
/// `init` before they read a project's outputs, for which the backend is enough.
fn initialise_for_reading(startup: &Startup, failure: &Failure) -> Done {
    let warnings: Vec<_> = failure
        .diagnostics
        .iter()
        .map(|error| Diagnostic {
            severity: Severity::Warning,
            ..error.clone()
        })
        .collect();
    startup.terminal.report(&warnings, &failure.sources);
    startup.terminal.line(
        "\nOnly the backend has been initialized. pravo can read the state, but cannot plan this code.",
    );
    Done::Success
}

/// Starts to sync Terraform's state, if that is requested. A state that does not exist yet is
/// synced without a write, and a state that still has to be imported is left alone.
async fn turn_on_syncing(startup: &Startup, loader: &Loader) -> Result<(), Failure> {
    if !migration::is_sync_requested(loader)? {
        return Ok(());
    }
    let status = migration::tfstate_status(loader)?;
    if !status.is_synced
        && !status.has_changes
        && let Err(mut failure) = sync_tfstate(startup).await
    {
        // This may be a job that can only plan. An apply tries again, and fails if it cannot.
        for diagnostic in &mut failure.diagnostics {
            diagnostic.severity = Severity::Warning;
        }
        startup
            .terminal
            .report(&failure.diagnostics, &failure.sources);
    }
    Ok(())
}

/// `get`: installs only the modules.
pub(super) fn get(startup: &Startup, upgrade: bool) -> Result<(), Failure> {
    let loader = startup.enter()?.base.without_state();
    Ok(install_modules(&loader, upgrade)?)
}
