//! Creates, selects and deletes workspaces, as `terraform workspace` does.
//!
//! pravo never deletes a state's history, so deleting a workspace is a transaction that hides it.

use pravo_diag::{Diagnostic, Message, Subcommand, message};
use pravo_model::specification::Kind;
use pravo_model::state::StateStore as _;
use pravo_tfstate::BackendKind;

use super::syncing::{active, begin};
use crate::base::store::{commit_annotated, entry};
use crate::loader::backend::init_file::initialised_backend;
use crate::parameters::workspaces::{
    CODE, DEFAULT, DELETE_COMMAND, SELECTION_FILE, WorkspaceSelection,
};
use crate::root::workspaces::{current_workspace, has_workspace, settings_of, workspace_state};
use crate::state_check::{acceptance, unimported};
use crate::sync::{SyncIntent, Syncer};
use crate::{Error, Loader};

const NEW: &str = "workspace new";

/// Creates a workspace, and selects it.
pub async fn create_workspace(loader: &Loader, name: &str) -> Result<(), Error> {
    check_selectable(loader, name)?;
    if has_workspace(loader, name)? {
        return Err(refusal(
            name,
            "already exists",
            "workspace select switches to it",
        ));
    }
    if !initialised_backend(loader)?.is_supported() {
        return Err(refusal(
            name,
            "may exist in a backend that pravo cannot read",
            message!(
                "set TF_WORKSPACE, and run {} or {}",
                Subcommand::StateImportTfstate,
                Subcommand::StateCreate
            ),
        ));
    }
    let state = workspace_state(loader, name)?;
    let lock = match active(&state)? {
        Some(syncer) => syncer.lock_with(&state, NEW, SyncIntent::StartAfresh)?,
        None => state.lock(NEW)?,
    };
    // A local workspace of Terraform's is only a directory, which its lock has created.
    if Syncer::active(&state).is_none() || initialised_backend(loader)?.kind != BackendKind::Local {
        // Checkouts may remember an earlier workspace of the same name.
        let settings = settings_of(loader, name)?;
        let mut accepted = vec![acceptance::annotation(&settings, &state)];
        if Syncer::active(&state).is_none() {
            accepted.extend(loader.binding_of_new_state(&settings)?);
        }
        commit_annotated(&*lock.write()?, Vec::new(), accepted, entry(NEW)).await?;
    }
    loader.context.write_data_file(SELECTION_FILE, name)
}

pub fn select_workspace(loader: &Loader, name: &str) -> Result<(), Error> {
    check_selectable(loader, name)?;
    require_workspace(loader, name)?;
    loader.context.write_data_file(SELECTION_FILE, name)
}

/// Deletes a workspace that has no objects.
pub async fn delete_workspace(loader: &Loader, name: &str) -> Result<(), Error> {
    require_workspace(loader, name)?;
    if name == DEFAULT || name == current_workspace(loader)? {
        return Err(refusal(
            name,
            "cannot be deleted",
            "the default workspace and the selected one always exist",
        ));
    }
    let state = workspace_state(loader, name)?;
    let (lock, session) = if let Some(syncer) = active(&state)? {
        let (lock, mut session) = begin(&syncer, &state, DELETE_COMMAND, SyncIntent::Ordinary)?;
        let (lock, _) = session.settle(lock, DELETE_COMMAND, SyncIntent::Ordinary)?;
        (lock, Some(session))
    } else if let Some(error) = unimported(loader, &initialised_backend(loader)?, name, &state)? {
        return Err(Error::of(error));
    } else {
        (state.lock(DELETE_COMMAND)?, None)
    };
    let view = state.view()?;
    if view
        .heads()?
        .iter()
        .any(|(_, head)| head.kind == Kind::Resource)
        || !view.intents()?.is_empty()
    {
        return Err(refusal(
            name,
            "is not empty",
            "destroy its objects first, or forget them with state rm",
        ));
    }
    match session {
        Some(session) => session.delete(),
        None => {
            commit_annotated(
                &*lock.write()?,
                Vec::new(),
                Vec::new(),
                entry(DELETE_COMMAND),
            )
            .await
        }
    }
}

fn refusal(name: &str, problem: &str, help: impl Into<Message>) -> Error {
    Error::of(Diagnostic::error(CODE, format!("the workspace {name:?} {problem}")).with_help(help))
}

fn require_workspace(loader: &Loader, name: &str) -> Result<(), Error> {
    if has_workspace(loader, name)? {
        return Ok(());
    }
    Err(refusal(name, "doesn't exist", "workspace new creates it"))
}

/// Fails if a variable would override the selection.
fn check_selectable(loader: &Loader, name: &str) -> Result<(), Error> {
    match loader.selected_workspace()? {
        Some(WorkspaceSelection {
            name: other, by, ..
        }) if other != name && loader.environment().get(&by).is_some() => Err(refusal(
            name,
            &format!("cannot be selected while {by} selects {other}"),
            "unset that variable",
        )),
        _ => Ok(()),
    }
}
