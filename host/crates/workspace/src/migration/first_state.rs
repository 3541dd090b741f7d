//! Gets a project with a backend ready for its first plan, if it is one of several roots.
//!
//! A backend block suggests that Terraform has a state, so such a project cannot be planned until
//! the user has chosen to sync, to import, or to start with an empty state. In a single root,
//! `state create` overrides every doubt. Nobody has looked at each root of a pattern, so there the
//! backend has to show that it has no state.

use pravo_model::state::StateStore as _;

use super::BackendChange;
use crate::root::state::RootWithState;
use crate::state_check::TfstateLookup;
use crate::{Error, Loader, sync};

/// What `state create` has done in one of several roots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FirstState {
    /// An empty state was created.
    Created,
    /// The root has a state already.
    Exists,
    /// The root can be planned without a state.
    NotNeeded,
}

#[doc(hidden)]
impl Loader {
    /// Creates an empty state if only the backend block keeps the root from being planned.
    ///
    /// # Errors
    /// If the root is synced, if its backend has a state or cannot be read, or if there is any
    /// other sign that the root has had a state.
    pub async fn create_first_state(&self) -> Result<FirstState, Error> {
        {
            let project = RootWithState::open(self)?;
            let view = project.state.view()?;
            if view.last_transaction()?.is_some() {
                return Ok(FirstState::Exists);
            }

            let check = project.check();
            let lookup = check.terraform_of_empty_state(&*view)?;
            if !matches!(lookup, TfstateLookup::Expected(_)) {
                self.warn(&check.check(&*view)?);
                return Ok(FirstState::NotNeeded);
            }
            check.require_new_root(&*view)?;
        }

        self.open()?.create_state().await?;
        Ok(FirstState::Created)
    }

    /// Selects the backend as `init` does in Terraform mode, if the root is to be synced and has no
    /// state without that.
    ///
    /// # Errors
    /// If the backend is incomplete, or cannot be read.
    pub async fn init_synced_backend(&self) -> Result<(), Error> {
        if !self.trust().is_reviewed()
            || sync::is_requested(self)? != Some(true)
            || !pravo_terraform::tree::is_project(self.directory())
            || self.followed_backend()?.is_some()
        {
            return Ok(());
        }
        {
            let project = RootWithState::open(self)?;
            if !project.check().awaits_syncing()?
                || project.state.view()?.last_transaction()?.is_some()
            {
                return Ok(());
            }
        }

        let selected = self.init_backend(&[], BackendChange::Refuse).await;
        selected.map_err(|mut error| {
            let name = self
                .selected_as
                .as_ref()
                .map_or(".", |root| root.name.as_str());
            for diagnostic in &mut error.diagnostics {
                diagnostic.help = format!(
                    "run pravo link bin/terraform, and then bin/terraform -chdir={name} init, \
                     with the usual -backend-config"
                );
            }
            error
        })?;
        self.tfstate_status()?.problem.map_or(Ok(()), Err)
    }
}
