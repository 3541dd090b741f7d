//! Gets a project with a backend ready for its first plan.
//!
//! A backend block suggests that Terraform has a state, so such a project cannot be planned until
//! the user has chosen to sync, to import, or to start with an empty state. In a single root,
//! `state create` overrides every doubt. Nobody has looked at each root of a pattern, so there the
//! backend has to show that it has no state.
//!
//! The empty state is created next to Terraform's. The checkout then follows that backend, as it
//! does after `init` in Terraform mode, and `pravo init` finds the state in any other checkout.

use std::time::Duration;

use pravo_diag::{Diagnostic, Mention, Message, message};
use pravo_model::settings::StateSettings;
use pravo_model::state::StateStore as _;
use pravo_tfstate::Backend;

use super::BackendChange;
use super::init::{create_local_directory, init_backend, tfstate_status};
use crate::base::advice::{join_lines, link_as_terraform};
use crate::base::blocking::blocking;
use crate::loader::backend::adjacent::AdjacentStore;
use crate::loader::backend::binding::BackendBinding;
use crate::loader::backend::init_file::InitFile;
use crate::loader::backend::{backend_of, declared};
use crate::parameters::workspaces::DEFAULT;
use crate::root::state::RootWithState;
use crate::state_check::TfstateLookup;
use crate::{Error, Loader, sync};

/// How long `init`, which also has to work offline, waits for the backend.
const INIT_TIMEOUT: Duration = Duration::from_secs(5);

/// A backend that a project names, and that this checkout does not follow yet.
struct UnfollowedBackend {
    block: Backend,
    /// The block with the `-backend-config` of the last `terraform init`.
    backend: Backend,
    /// The keys and timeouts of the state.
    settings: StateSettings,
    workspace: String,
}

impl UnfollowedBackend {
    /// `None` if the root's states do not belong in its backend: the code names another place, pravo
    /// cannot write there, or the checkout has states of its own, which `state share` has to move.
    fn of(loader: &Loader) -> Result<Option<Self>, Error> {
        if !loader.trust().is_reviewed()
            || !pravo_terraform::tree::is_project(loader.directory())
            || loader.followed_backend()?.is_some()
        {
            return Ok(None);
        }
        let root = loader.parse_for_settings()?;
        let Some(block) = declared(&root).filter(|block| block.kind.stores_other_files()) else {
            return Ok(None);
        };
        let settings = loader.written_settings(&root)?.state;
        if settings.location != StateSettings::default().location {
            return Ok(None);
        }
        let local = loader.store(&settings)?;
        if local.exists()? || !local.workspaces()?.is_empty() {
            return Ok(None);
        }

        // The backend `local` without settings keeps its states where pravo does anyway.
        let backend = backend_of(&loader.context, &root, &[])?;
        if backend == Backend::default() && sync::is_requested(&loader.context)? != Some(true) {
            return Ok(None);
        }
        Ok(Some(Self {
            block,
            backend,
            settings,
            workspace: root.workspace().to_owned(),
        }))
    }

    fn has_state(&self, loader: &Loader, workspace: &str) -> Result<bool, Error> {
        let state = loader.adjacent_state(&self.backend, workspace, self.settings.clone())?;
        if !blocking(|| state.exists())? {
            return Ok(false);
        }

        // Terraform may tell two keys apart that differ only in `./`, and lead to the same name.
        let key = self.backend.settings.get("key");
        let binding = BackendBinding::read(&*state.inspect()?)?;
        Ok(binding.is_none_or(|binding| binding.backend.settings.get("key") == key))
    }

    /// Whether any workspace has a state. A role may have access to only some of the workspaces, so
    /// this fails only if none has been found and the selected one cannot be read.
    fn has_any_state(&self, loader: &Loader) -> Result<bool, Error> {
        let selected = self.has_state(loader, &self.workspace);
        if matches!(selected, Ok(true)) {
            return selected;
        }
        let mut names = loader
            .adjacent_workspaces(&self.backend, self.settings.clone())
            .unwrap_or_default();
        names.insert(DEFAULT.to_owned());
        names.remove(&self.workspace);
        let has_state = |name: &String| matches!(self.has_state(loader, name), Ok(true));
        if names.iter().any(has_state) {
            return Ok(true);
        }
        selected
    }

    fn follow(self, loader: &Loader) -> Result<(), Error> {
        create_local_directory(&loader.context, &self.backend)?;
        InitFile::new(Some(self.block), self.backend).write(loader)
    }
}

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

/// Follows the project's backend if a colleague has put a state there.
///
/// If that cannot be found out, the backend stays unselected, and a plan refuses to start.
pub fn find_state_in_backend(loader: &Loader) {
    let find = || {
        let Some(mut unfollowed) = UnfollowedBackend::of(loader)? else {
            return Ok(());
        };
        unfollowed.settings.timeout = INIT_TIMEOUT;
        if unfollowed.has_any_state(loader)? {
            unfollowed.follow(loader)?;
        }
        Ok::<_, Error>(())
    };
    if let Err(error) = find() {
        tracing::debug!(
            reason = error.reason().as_str(),
            "the backend was not searched"
        );
    }
}

/// Follows the project's backend, so that a new state is created there. Returns whether that
/// has revealed a state which this checkout did not know.
///
/// # Errors
/// If the backend is incomplete, or cannot be read.
pub fn select_backend_for_new_state(loader: &Loader) -> Result<bool, Error> {
    loader.trust().allow_state_changes()?;
    let Some(unfollowed) = UnfollowedBackend::of(loader)? else {
        return Ok(false);
    };
    let settings = unfollowed.settings.clone();
    let last = loader
        .adjacent_state(&unfollowed.backend, &unfollowed.workspace, settings)
        .and_then(|state| Ok(state.inspect()?.last_transaction()?))
        .map_err(unusable_backend)?;
    unfollowed.follow(loader)?;
    Ok(last.is_some())
}

/// Creates an empty state in one of several roots, if it has a backend block and is new.
///
/// # Errors
/// If its backend has a state of Terraform's or cannot be read, or if there is any other sign
/// that the root has had a state.
pub(crate) async fn create_first_state(loader: &Loader) -> Result<FirstState, Error> {
    find_state_in_backend(loader);
    init_synced_backend(loader).await?;
    {
        let project = RootWithState::open(loader)?;
        let view = project.state.view()?;
        if view.last_transaction()?.is_some() {
            return Ok(FirstState::Exists);
        }

        // Other checkouts find a backend only if it has a state.
        let check = project.check();
        let is_in_backend = declared(&project.root).is_some()
            && loader.followed_backend()?.is_some_and(|backend| {
                backend.holds(&project.settings.state, loader.environment())
            });
        let lookup = check.terraform_of_empty_state(&*view)?;
        if !is_in_backend && !matches!(lookup, TfstateLookup::Expected(_)) {
            loader.warn(&check.check(&*view)?);
            return Ok(FirstState::NotNeeded);
        }
        check.require_new_root(&*view)?;
    }

    select_backend_for_new_state(loader)?;
    loader.open_for_new_state()?.create_state().await?;
    Ok(FirstState::Created)
}

/// Like [`create_first_state`]. A workspace that the command adds gets its state even
/// if it could be planned without one, because that state is what makes it a stage.
///
/// # Errors
/// The same as [`create_first_state`].
pub async fn create_state_in_pattern(loader: &Loader) -> Result<FirstState, Error> {
    let outcome = create_first_state(loader).await?;
    if outcome != FirstState::NotNeeded || !loader.purpose.allows_new_workspace {
        return Ok(outcome);
    }
    loader.open_for_new_state()?.create_state().await?;
    Ok(FirstState::Created)
}

/// Selects the backend as `init` does in Terraform mode, if the root is to be synced and has no
/// state without that. Returns whether it has done so.
///
/// # Errors
/// If the backend is incomplete, or cannot be read.
pub async fn init_synced_backend(loader: &Loader) -> Result<bool, Error> {
    if !loader.trust().is_reviewed()
        || sync::is_requested(&loader.context)? != Some(true)
        || !pravo_terraform::tree::is_project(loader.directory())
        || loader.followed_backend()?.is_some()
    {
        return Ok(false);
    }
    {
        let project = RootWithState::open(loader)?;
        if !project.check().awaits_syncing()? || project.state.view()?.last_transaction()?.is_some()
        {
            return Ok(false);
        }
    }

    let selected = init_backend(loader, &[], BackendChange::Refuse).await;
    selected.map_err(|mut error| {
        let name = loader
            .pattern
            .selected_as
            .as_ref()
            .map_or(".", |root| root.name.as_str());
        for diagnostic in &mut error.diagnostics {
            diagnostic.help = message!(
                "run {}, and then {}, with the usual -backend-config",
                link_as_terraform(),
                Message::verbatim(format!("bin/terraform -chdir={name} init"))
            );
        }
        error
    })?;
    tfstate_status(loader)?.problem.map_or(Ok(true), Err)
}

/// Adds the ways out to the reason why a new state cannot be created in the backend.
fn unusable_backend(cause: Error) -> Error {
    let summary = message!("no state was created in the backend: {}", cause.reason());
    let ways_out = message!(
        "if the backend needs -backend-config, first run {} with it; to keep the state elsewhere, \
         name that place in $settings.state",
        Message::from(Mention::TerraformInit)
    );
    let help = match cause.diagnostics.first() {
        Some(first) => join_lines(&first.help, ways_out),
        None => ways_out,
    };
    Error::of(Diagnostic::error("tfstate.backend", summary).with_help(help))
}
