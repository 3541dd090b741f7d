//! Selects the backend, as `terraform init` does.

use pravo_diag::{Diagnostic, Message, message};
use pravo_model::settings::StateSettings;
use pravo_model::state::StateStore as _;
use pravo_registry::Inventory;
use pravo_tfstate::{Backend, BackendKind, Tfstate};

use super::relocation::{migrate, reopen};
use crate::base::advice::link_as_terraform;
use crate::base::blocking::blocking;
use crate::loader::backend::adjacent::AdjacentStore;
use crate::loader::backend::init_file::{
    InitFile, backend_block, complete_backend_block, initialised_backend,
};
use crate::loader::backend::workspace_states::WorkspaceNames;
use crate::loader::backend::{agreed, completed};
use crate::loader::context::RootContext;
use crate::loader::unapproved::copy_unapproved;
use crate::parameters::workspaces;
use crate::root::settings::SelectedState;
use crate::root::workspaces::{current_workspace, workspace_names};
use crate::state_check::{self, unimported};
use crate::sync::{self, Syncer};
use crate::{Error, Loader};

/// What to do if the backend is another one than at the last `init`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BackendChange {
    Refuse,
    /// Use the state in the new backend, and leave the old one alone.
    Reconfigure,
    /// Move the states of all workspaces.
    Migrate,
}

/// How the selected state relates to Terraform's.
#[derive(Default)]
pub struct TfstateStatus {
    pub is_synced: bool,
    /// Whether Terraform's state has changes that pravo has not stored.
    pub has_changes: bool,
    /// The reason not to use the state.
    pub problem: Option<Error>,
}

/// Saves the backend that the block and the values of `-backend-config` name. From then on,
/// the state is next to Terraform's.
///
/// `change` matters if the backend has another place than at the last `init`. The file that
/// names the backend is written last, so that an interrupted migration still finds the old
/// backend when it is run again.
pub async fn init_backend(
    loader: &Loader,
    options: &[String],
    change: BackendChange,
) -> Result<(), Error> {
    loader.trust().allow_state_changes()?;
    // A state is moved only if the rest of the command can succeed.
    if change == BackendChange::Migrate {
        loader.in_workspace(None)?.reader()?.backend()?;
    }

    let block = complete_backend_block(loader)?;
    loader.encryption()?;
    let last = InitFile::read(&loader.context)?;
    let backend = match change {
        _ if !options.is_empty() => completed(block.clone(), options, &loader.context)?,
        BackendChange::Reconfigure => block.clone().unwrap_or_default(),
        _ => still_valid(&last, block.as_ref())
            .or_else(|| block.clone())
            .unwrap_or_default(),
    };

    let old = place_of(loader, &last.backend().unwrap_or_default());
    let new = place_of(loader, &backend)?;
    let is_same = old.as_ref().is_ok_and(|old| *old == new);
    if change == BackendChange::Refuse
        && !is_same
        && (last.backend().is_some() || has_local_state(loader)?)
    {
        let error = Diagnostic::error(
            "tfstate.other_backend",
            format!("the backend has changed from {} to {new}", old?),
        );
        return Err(Error::of(error.with_help("init -migrate-state moves the state there, and init -reconfigure uses the state that is already there")));
    }

    create_local_directory(&loader.context, &backend)?;
    let requested = sync::is_requested(&loader.context)?;
    let mut syncs = requested.unwrap_or(last.syncs());
    if change == BackendChange::Migrate && !is_same {
        syncs |= migrate(loader, last.backend(), &backend, syncs).await?;
    }
    if syncs && backend.kind.is_supported() {
        reopen(loader, &backend).await?;
        if requested.is_none() {
            sync::record_choice(loader, true)?;
        }
    }

    if change != BackendChange::Refuse && !is_same {
        state_check::forget_states(&loader.context);
    }
    InitFile::new(block, backend).write(loader)
}

/// Reads a synced Terraform state if `init` would not otherwise notice a wrong passphrase or login.
///
/// # Errors
/// If the state cannot be fetched or decrypted.
pub fn check_access_to_tfstate(loader: &Loader) -> Result<(), Error> {
    if sync::is_requested(&loader.context)? != Some(true) {
        return Ok(());
    }
    let backend = initialised_backend(loader)?;
    let is_encrypted = backend.is_supported() && loader.encryption()?.own_state.is_configured();
    if is_encrypted || backend.kind == BackendKind::Http {
        let source = loader.open_backend(&backend, &current_workspace(loader)?);
        let source = source.map_err(Error::of)?;
        blocking(|| source.find())?;
    }
    if backend.kind == BackendKind::Http {
        // This says that the history is local.
        check_tfstate(loader, false)?;
    }
    Ok(())
}

/// Takes over an edit of the `backend` block that this checkout follows, for `pravo init`.
///
/// # Errors
/// If the block now names another state.
pub async fn follow_edited_backend(loader: &Loader) -> Result<(), Error> {
    // The rest of `init` reports a file that cannot be read.
    let (Ok(Some(followed)), Ok(Some(block))) =
        (loader.followed_backend(), complete_backend_block(loader))
    else {
        return Ok(());
    };
    let earlier = InitFile::read(&loader.context)?
        .pravo
        .and_then(|saved| saved.block);

    // Only Terraform mode can be given `-backend-config` again.
    if earlier.as_ref() != Some(&followed) || followed == block {
        return Ok(());
    }
    let selected = init_backend(loader, &[], BackendChange::Refuse).await;
    selected.map_err(|mut error| {
        for diagnostic in &mut error.diagnostics {
            diagnostic.help.push(message!(
                "\nfor these options, run {}, and then {}",
                link_as_terraform(),
                Message::verbatim("bin/terraform init")
            ));
        }
        error
    })
}

/// Makes Terraform's data directory enough for a later job, which runs no `init`.
pub fn copy_providers_to_data_directory(loader: &Loader) -> Result<(), Error> {
    copy_unapproved(&loader.context)?;
    let inventory =
        Inventory::new(loader.directory(), loader.environment()).with_lock_file(loader.lock_path());
    Ok(blocking(|| inventory.copy_to_data_directory())?)
}

/// Whether the directory has a backend or a state, and so is not just a module for others to
/// call.
pub fn is_known_root(loader: &Loader) -> Result<bool, Error> {
    Ok(backend_block(loader)?.is_some() || has_local_state(loader)?)
}

/// Compares the selected state with Terraform's.
///
/// # Errors
///
/// If the backend is not initialised, or cannot be read.
pub fn tfstate_status(loader: &Loader) -> Result<TfstateStatus, Error> {
    check_tfstate(loader, true)
}

/// Like [`tfstate_status`], but leaves the import of a synced state's entries to the
/// plan.
///
/// # Errors
/// If there is a problem, or the backend is not initialised.
pub fn check_tfstate_for_plan(loader: &Loader) -> Result<(), Error> {
    check_tfstate(loader, false)?.problem.map_or(Ok(()), Err)
}

/// Compares the selected state with Terraform's. Unless `imports` is set, a synced Terraform
/// state is only checked, and its changes are not read into the view.
///
/// A synced state's problem is returned in the status, so that the caller can still run a
/// repair. For any other state, the problem is that Terraform's state has something which was
/// not imported.
fn check_tfstate(loader: &Loader, imports: bool) -> Result<TfstateStatus, Error> {
    let backend = initialised_backend(loader)?;
    let SelectedState {
        settings,
        workspace,
        ..
    } = loader.state_settings()?;
    let state = Syncer::attach(loader, loader.store(&settings)?, &settings, &workspace);
    if !imports && let Some(syncer) = Syncer::of(&state) {
        syncer.skip_import();
    }
    let view = match state.view() {
        // The store's own advice would be about `$settings.state`.
        Err(error) if backend.holds(&settings, loader.environment()) && state.has_moved() => {
            let error = Diagnostic::error("tfstate.other_backend", error.message);
            return Err(Error::of(error.with_help(
                "name that key in the backend, and run init -reconfigure; if init -migrate-state \
                 was interrupted, run it again first",
            )));
        }
        view => view?,
    };

    let is_synced = Syncer::active(&state).is_some();
    if let Some(syncer) = Syncer::active(&state) {
        syncer.prepare_local_history()?;
    }
    let problem = match Syncer::of(&state).and_then(|syncer| syncer.problem()) {
        problem if is_synced => problem,
        Some(error) => return Err(error),
        None => unimported(loader, &backend, &workspace, &state)?.map(Error::of),
    };
    Ok(TfstateStatus {
        is_synced,
        has_changes: view.is_provisional() || problem.is_some(),
        problem,
    })
}

/// The backend of the last `init` with its `-backend-config`, unless the block has changed since.
///
/// If pravo has run that `init`, the block has to equal the one that was saved with it. Terraform's
/// file does not keep the block, so there it is enough that the block agrees with the saved
/// settings.
fn still_valid(last: &InitFile, block: Option<&Backend>) -> Option<Backend> {
    match &last.pravo {
        Some(extension) if extension.block.as_ref() == block => last.backend(),
        Some(_) => None,
        None => agreed(block?, last.backend()?).ok(),
    }
}

/// Where the backend keeps its workspaces, regardless of the login.
pub(super) fn place_of(loader: &Loader, backend: &Backend) -> Result<String, Error> {
    if !backend.is_supported() {
        return Ok(backend.kind.name().escape_debug().to_string());
    }
    let default = loader.open_backend(backend, workspaces::DEFAULT);
    let place = default.map_err(Error::of)?.place();
    Ok(match backend.custom_workspace_folder() {
        Some(folder) => format!("{place} (with the workspaces in {folder:?})"),
        None => place,
    })
}

/// Whether either program has objects in the root's directory, in any workspace.
fn has_local_state(loader: &Loader) -> Result<bool, Error> {
    let local = Backend::default();
    let state = |name: &str| loader.adjacent_state(&local, name, StateSettings::default());
    for name in workspace_names(loader, &local, &state(workspaces::DEFAULT)?)? {
        let state = state(&name)?;
        // A state that has moved cannot be viewed. A plan reports any other that is left behind.
        let Ok(view) = state.view() else { continue };
        let has_objects = if sync::is_cache(&*view)? {
            let source = loader.open_backend(&local, &name).map_err(Error::of)?;
            source.find()?.is_some_and(|text| !Tfstate::is_empty(&text))
        } else {
            !view.heads()?.is_empty() || unimported(loader, &local, &name, &state)?.is_some()
        };
        if has_objects {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Creates the directory for the state file of a `local` backend.
pub(super) fn create_local_directory(
    context: &RootContext,
    backend: &Backend,
) -> Result<(), Error> {
    if backend.kind != BackendKind::Local {
        return Ok(());
    }
    let path = backend.local_path(workspaces::DEFAULT).ok();
    let Some(parent) = path.as_ref().and_then(|path| path.parent()) else {
        return Ok(());
    };
    std::fs::create_dir_all(context.directory().join(parent))
        .map_err(|error| Error::file("create", parent, &error))
}
