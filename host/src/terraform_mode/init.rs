//! `init`: selects the backend, installs providers and modules, and imports Terraform's state.

use pravo_workspace::tfstate::BackendChange;

use super::{confirm, step};
use crate::context::Startup;
use crate::exit::{Done, Outcome};
use crate::invocation::Invocation;

/// The variable that stands for `pravo init --approve`.
pub(super) const APPROVE: &str = "PRAVO_INIT_APPROVE";

pub(super) struct Init {
    /// `None` for `-backend=false`.
    pub(super) backend: Option<BackendChange>,
    pub(super) backend_config: Vec<String>,
    /// `-force-copy`
    pub(super) is_approved: bool,
}

impl Init {
    /// `install` is the command line of `pravo init`.
    pub(super) async fn run(self, startup: &Startup, install: &Invocation) -> Outcome {
        let (loader, terminal) = (startup.enter()?.base, &startup.terminal);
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
            loader.init_backend(&self.backend_config, change).await?;
        }
        let installed = crate::run_command(install, startup).await;
        if installed.is_err() && self.backend.is_some() {
            // If the backend is the cause, this has the better advice.
            loader.pending_import()?;
        }
        if installed? != Done::Success {
            terminal.note(&format!(
                "Commit a pravo.lock that has these approvals, or set {APPROVE}=true."
            ));
            return Ok(Done::Failed);
        }
        if migrates
            && loader.pending_import()?.is_some()
            && step(startup, &["state", "import-tfstate", "--no-plan"]).await? != Done::Success
        {
            return Ok(Done::Failed);
        }
        terminal.line("\nTerraform has been successfully initialized!");
        Ok(Done::Success)
    }
}
