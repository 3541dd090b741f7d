//! `taint`, `untaint` and `force-unlock`.

use pravo_diag::codes;
use pravo_workspace::addresses::resolve_addresses;
use pravo_workspace::{addresses, migration};

use super::{confirm, refusal, sync_tfstate};
use crate::commands;
use crate::context::{CommandContext, Startup};
use crate::exit::{Done, Failure, Outcome};

pub(super) struct Taint {
    pub(super) address: String,
    pub(super) is_tainted: bool,
    pub(super) may_be_missing: bool,
}

impl Taint {
    /// Marks the object at the address as tainted, or removes that mark.
    pub(super) async fn run(self, context: &CommandContext) -> Outcome {
        let loader = &context.base;
        let text = self.address.as_str();
        let mut address = addresses::parse(text).map_err(|error| refusal(error, ""))?;
        if addresses::depends_on_root(text)
            && let Some(meaning) = resolve_addresses(loader, &[text], None)?.remove(text)
        {
            address = meaning;
        }
        let state = loader.open_state()?;
        state.check_backend()?;
        let result = if self.may_be_missing && state.view()?.record(&address)?.is_none() {
            "is not in the state"
        } else if self.is_tainted {
            state.taint(&address).await?;
            "has been marked as tainted"
        } else {
            state.untaint(&address).await?;
            "has been successfully untainted"
        };
        context
            .terminal
            .line(format!("Resource instance {text} {result}."));
        Ok(Done::Success)
    }
}

pub(super) struct Unlock {
    /// The run that holds pravo's lock, or the ID of Terraform's.
    pub(super) id: String,
    pub(super) is_approved: bool,
}

impl Unlock {
    /// Breaks the lock with this ID, which may be pravo's lock or, for a synced state, Terraform's.
    pub(super) async fn run(self, startup: &Startup) -> Outcome {
        if !self.is_approved {
            confirm(startup, "Do you really want to force-unlock?", "-force").await?;
        }

        // `is_own` says whether the lock belongs to a run of pravo. It is `None` if no lock has the
        // ID.
        let loader = startup.enter()?.base;
        let state = loader.open_state()?.into_store();
        let is_synced = loader.syncs_tfstate()?;
        let status = state.lock_status()?;
        let is_own = match &status {
            Some(status) if status.holder.origin.run == self.id => Some(true),
            _ if is_synced => migration::force_unlock_tfstate(&loader, &self.id)?,
            _ => None,
        };

        if let Some(is_own) = is_own {
            if is_own && status.is_some() {
                let break_lock = commands::state::Command::Lock {
                    r#break: true,
                    json: false,
                };
                commands::run(startup, break_lock.into()).await?;
            }
            // That run has also left Terraform's lock behind, and its state out of date.
            if is_own && is_synced {
                // Only the user can say that a missing state was lost, and should be written again.
                loader.open_state()?.records()?;
                return sync_tfstate(startup).await;
            }
            if !is_own {
                startup
                    .terminal
                    .line("Terraform state has been successfully unlocked!");
            }
            // Nobody else can see the last results of a run that was killed in this checkout.
            if migration::has_unwritten_local_results(&loader)? {
                return sync_tfstate(startup).await;
            }
            return Ok(Done::Success);
        }

        match status {
            Some(status) => Err(Failure::message(
                codes::STATE_LOCKED,
                format!(
                    "the lock has the ID {:?}, and belongs to {}",
                    status.holder.origin.run, status.holder
                ),
            )),
            None if is_synced => Err(refusal(
                format!("the state is not locked with the ID {:?}", self.id),
                "the error of a command that finds the state locked has the ID",
            )),
            None => Err(refusal(
                format!("the state {state} is not locked"),
                "only Terraform itself releases the lock of a state that pravo does not sync",
            )),
        }
    }
}
