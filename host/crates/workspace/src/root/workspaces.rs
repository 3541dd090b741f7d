//! Which workspaces a Terraform project has, and which of them are in use.
//!
//! A synced workspace exists if it does for Terraform, and any other if either program has a state
//! for it.

use std::collections::BTreeSet;

use pravo_model::settings::StateSettings;
use pravo_model::state::StateStore as _;
use pravo_state::State;
use pravo_tfstate::{Backend, BackendKind, OwnerFile, Tfstate};

use crate::base::blocking::blocking;
use crate::loader::backend::backend_of;
use crate::loader::backend::init_file::initialised_backend;
use crate::parameters::workspaces::{DEFAULT, DELETE_COMMAND, WorkspaceSelection, state_of};
use crate::state_check::unimported;
use crate::sync::{Syncer, is_requested, last_command_unless_synced};
use crate::{Error, Loader};

/// The selected workspace, or else `default`.
pub fn current_workspace(loader: &Loader) -> Result<String, Error> {
    Ok(loader
        .selected_workspace()?
        .map_or_else(|| DEFAULT.to_owned(), |selection| selection.name))
}

/// The default workspace, and then the others by name.
pub fn workspaces(loader: &Loader) -> Result<Vec<String>, Error> {
    // The workspaces have to be listed even while the code has errors.
    let listed = loader.listed_stages().unwrap_or_default();
    if !listed.is_empty() {
        return Ok(listed);
    }
    let backend = initialised_backend(loader)?;
    let mut found = Vec::new();
    if let Some(names) = synced_workspaces(loader, &backend)? {
        return Ok(names);
    }
    for name in workspace_names(loader, &backend, &workspace_state(loader, DEFAULT)?)? {
        if has_workspace(loader, &name)? {
            found.push(name);
        }
    }
    Ok(found)
}

/// Like [`workspaces`]. If pravo does not follow the project's backend, these are the
/// workspaces for which pravo has a state.
pub(crate) fn known_workspaces(loader: &Loader) -> Result<Vec<String>, Error> {
    if initialised_backend(loader).is_ok() {
        return workspaces(loader);
    }
    let default = loader.store(&settings_of(loader, DEFAULT)?)?;
    let names = blocking(|| default.workspaces())?;
    Ok(with_default(names.into_iter().collect()))
}

/// The workspaces besides `default` that pravo or Terraform is known to have.
///
/// # Errors
/// If pravo has no such workspace, and Terraform's backend cannot be asked for its own.
pub(crate) fn named_workspaces(loader: &Loader) -> Result<Vec<String>, Error> {
    let project = loader.clone().without_stage();
    let mut names = known_workspaces(&project)?;

    if initialised_backend(&project).is_err() {
        match unfollowed_workspaces(&project) {
            Ok(with_terraforms) => names = with_terraforms,
            // pravo's own workspaces already show that the project has stages.
            Err(_) if names.iter().any(|name| name != DEFAULT) => {}
            Err(error) => return Err(error),
        }
    }
    names.retain(|name| name != DEFAULT);
    Ok(names)
}

/// Whether Terraform's state of a workspace, or else pravo's, records anything.
pub(crate) fn workspace_has_records(loader: &Loader, name: &str) -> Result<bool, Error> {
    // Terraform's state comes first, because opening pravo's leaves a copy in the checkout.
    let backend = backend_of(&loader.context, &loader.parse_for_settings()?, &[])?;
    if backend.is_supported() {
        let source = loader.open_backend(&backend, name).map_err(Error::of)?;
        if blocking(|| source.find())?.is_some_and(|text| !Tfstate::is_empty(&text)) {
            return Ok(true);
        }
    }
    let view = loader.store(&settings_of(loader, name)?)?.view()?;
    Ok(!view.heads()?.is_empty())
}

/// Whether a workspace has records, or a command of pravo has written to its state.
pub(crate) fn workspace_was_used(loader: &Loader, name: &str) -> Result<bool, Error> {
    if workspace_has_records(loader, name)? {
        return Ok(true);
    }
    let view = loader.store(&settings_of(loader, name)?)?.view()?;
    Ok(view
        .transactions()?
        .iter()
        .any(|run| !crate::sync::is_sync(run)))
}

/// Whether a workspace exists. pravo's history decides if it has an unsynced state for the
/// workspace, and otherwise Terraform's backend does.
pub fn has_workspace(loader: &Loader, name: &str) -> Result<bool, Error> {
    let backend = initialised_backend(loader)?;
    if name == DEFAULT {
        return Ok(true);
    }
    let state = loader.store(&settings_of(loader, name)?)?;
    let view = state.view()?;
    match last_command_unless_synced(&*view)? {
        Some(last) => {
            Ok(last.command != DELETE_COMMAND
                || unimported(loader, &backend, name, &state)?.is_some())
        }
        _ if !backend.is_supported() => Ok(false),
        _ => {
            let source = loader.open_backend(&backend, name).map_err(Error::of)?;
            Ok(source.has_directory() || blocking(|| source.find())?.is_some())
        }
    }
}

/// The workspaces besides `default` that may have records.
pub(crate) fn deployed_workspaces(loader: &Loader) -> Result<Vec<String>, Error> {
    // The login for one stage is often not allowed to read another, so a workspace counts
    // unless it is known to be empty.
    let mut names = named_workspaces(loader)?;
    names.retain(|name| workspace_has_records(loader, name).unwrap_or(true));
    Ok(names)
}

/// The names for which the backend or the store of `default` has anything, with the default first.
pub(crate) fn workspace_names(
    loader: &Loader,
    backend: &Backend,
    default: &State,
) -> Result<Vec<String>, Error> {
    let mut names: BTreeSet<_> = blocking(|| default.workspaces())?.into_iter().collect();
    if backend.is_supported() {
        // Any name but the default leads to the local directory of workspaces.
        let source = loader.open_backend(backend, "any").map_err(Error::of)?;
        names.extend(blocking(|| source.other_workspaces())?);
        names.extend(loader.workspaces_with_own_name(backend)?);
    }
    Ok(with_default(names))
}

/// The workspaces in a backend that pravo has not initialised, with the default first.
fn unfollowed_workspaces(loader: &Loader) -> Result<Vec<String>, Error> {
    let backend = backend_of(&loader.context, &loader.parse_for_settings()?, &[])?;
    let default = loader.store(&settings_of(loader, DEFAULT)?)?;
    let names = workspace_names(loader, &backend, &default)?;

    // As in Terraform, a refusal to list an S3 bucket counts as an empty list, for the sake of roles
    // that are limited to one folder. A login that cannot read the default state is no such role.
    if names == [DEFAULT] && backend.is_supported() {
        let source = loader.open_backend(&backend, DEFAULT).map_err(Error::of)?;
        blocking(|| source.find())?;
    }
    Ok(names)
}

/// Terraform's own list, if the project is synced. No store is opened, because that would take the
/// right to read each workspace, and leave its secrets in the checkout's cache.
fn synced_workspaces(loader: &Loader, backend: &Backend) -> Result<Option<Vec<String>>, Error> {
    if !backend.kind.is_supported() {
        return Ok(None);
    }
    let open = |name: &str| loader.open_backend(backend, name).map_err(Error::of);
    let default = open(DEFAULT)?;
    if is_requested(&loader.context)? != Some(true)
        && !blocking(|| OwnerFile::says_synced(&default))
    {
        return Ok(None);
    }
    let other = open("any")?;
    let mut names: BTreeSet<_> = blocking(|| other.other_workspaces())?.into_iter().collect();
    if backend.kind == BackendKind::Local {
        names.retain(|name| open(name).is_ok_and(|source| source.has_directory()));
    }
    Ok(Some(with_default(names)))
}

/// Puts `default` in front of the other names, and drops those that are not valid names of
/// workspaces.
fn with_default(mut names: BTreeSet<String>) -> Vec<String> {
    names.retain(|name| name != DEFAULT && WorkspaceSelection::new(name, "").is_ok());
    [DEFAULT.to_owned()].into_iter().chain(names).collect()
}

/// The settings of pravo's state for the workspace `name`. Fails for a pull request, or if the name
/// is not valid.
pub(crate) fn settings_of(loader: &Loader, name: &str) -> Result<StateSettings, Error> {
    loader.trust().allow_state_changes()?;
    WorkspaceSelection::new(name, "the command line")?;
    Ok(state_of(
        loader.in_workspace(Some(name))?.settings()?.state,
        name,
    ))
}

pub(crate) fn workspace_state(loader: &Loader, name: &str) -> Result<State, Error> {
    let settings = settings_of(loader, name)?;
    Ok(Syncer::attach(
        loader,
        loader.store(&settings)?,
        &settings,
        name,
    ))
}
