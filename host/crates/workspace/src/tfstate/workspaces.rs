//! Lists, creates, selects and deletes workspaces, as `terraform workspace` does.
//!
//! A workspace exists if either program has a state for it. pravo never deletes a state's history,
//! so deleting a workspace is a transaction that hides it.

use std::collections::BTreeSet;

use pravo_diag::Diagnostic;
use pravo_model::specification::Kind;
use pravo_model::state::StateStore as _;
use pravo_state::State;

use super::backend::{Backend, Source};
use super::sync::last_command;
use crate::blocking::blocking;
use crate::parameters::workspaces::{CODE, DEFAULT, SELECTION_FILE, Selection, state_of};
use crate::state::{commit_annotated, entry};
use crate::{Error, Loader};

const NEW: &str = "workspace new";
const DELETE: &str = "workspace delete";

#[doc(hidden)]
impl Loader {
    pub fn current_workspace(&self) -> Result<String, Error> {
        Ok(self
            .selected_workspace()?
            .map_or_else(|| DEFAULT.to_owned(), |selection| selection.name))
    }

    /// The default workspace, and then the others by name.
    pub fn workspaces(&self) -> Result<Vec<String>, Error> {
        let mut found = Vec::new();
        for name in self.workspace_names(
            &self.initialised_backend()?,
            &self.workspace_state(DEFAULT)?,
        )? {
            found.extend(self.has_workspace(&name)?.then_some(name));
        }
        Ok(found)
    }

    pub fn has_workspace(&self, name: &str) -> Result<bool, Error> {
        let backend = self.initialised_backend()?;
        if name == DEFAULT {
            return Ok(true);
        }
        match last_command(&*self.workspace_state(name)?.view()?)? {
            Some(last) => Ok(last.command != DELETE),
            None if !backend.is_supported() => Ok(false),
            None => {
                let source = self.open_backend(&backend, name).map_err(Error::of)?;
                Ok(blocking(|| source.find())?.is_some())
            }
        }
    }

    /// Creates a workspace, and selects it.
    pub async fn create_workspace(&self, name: &str) -> Result<(), Error> {
        self.check_selectable(name)?;
        if self.has_workspace(name)? {
            return Err(refusal(
                name,
                "already exists",
                "workspace select switches to it",
            ));
        }
        if !self.initialised_backend()?.is_supported() {
            return Err(refusal(
                name,
                "may exist in a backend that pravo cannot read",
                "set TF_WORKSPACE, and run pravo state import-tfstate or pravo state create",
            ));
        }
        let writer = self.workspace_state(name)?.write(NEW)?;
        commit_annotated(&*writer, Vec::new(), Vec::new(), entry(NEW)).await?;
        self.write_data_file(SELECTION_FILE, name)
    }

    pub fn select_workspace(&self, name: &str) -> Result<(), Error> {
        self.check_selectable(name)?;
        self.require_workspace(name)?;
        self.write_data_file(SELECTION_FILE, name)
    }

    /// Deletes a workspace that has no objects.
    pub async fn delete_workspace(&self, name: &str) -> Result<(), Error> {
        self.require_workspace(name)?;
        if name == DEFAULT || name == self.current_workspace()? {
            return Err(refusal(
                name,
                "cannot be deleted",
                "the default workspace and the selected one always exist",
            ));
        }
        let state = self.workspace_state(name)?;
        if let Some(error) = self.unimported(&self.initialised_backend()?, name, &state)? {
            return Err(Error::of(error));
        }
        let (lock, view) = (state.lock(DELETE)?, state.view()?);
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
        commit_annotated(&*lock.write()?, Vec::new(), Vec::new(), entry(DELETE)).await
    }
}

impl Loader {
    /// The names for which the backend or the store of `default` has anything, with the default first.
    pub(super) fn workspace_names(
        &self,
        backend: &Backend,
        default: &State,
    ) -> Result<Vec<String>, Error> {
        let mut names = BTreeSet::from_iter(blocking(|| default.workspaces())?);
        if backend.is_supported() {
            // Any name but the default leads to the local directory of workspaces.
            match self.open_backend(backend, "any").map_err(Error::of)? {
                Source::Remote(remote) => names.extend(blocking(|| remote.workspaces())?),
                Source::Local { path, .. } => {
                    let entries = path
                        .ancestors()
                        .nth(2)
                        .and_then(|directory| directory.read_dir().ok());
                    names.extend(
                        entries
                            .into_iter()
                            .flatten()
                            .filter_map(|entry| entry.ok()?.file_name().into_string().ok()),
                    );
                }
            }
        }
        names.retain(|name| name != DEFAULT && Selection::new(name, "").is_ok());
        Ok([DEFAULT.to_owned()].into_iter().chain(names).collect())
    }

    fn workspace_state(&self, name: &str) -> Result<State, Error> {
        self.trust().allow_state_changes()?;
        Selection::new(name, "the command line")?;
        self.store(&state_of(
            self.in_workspace(Some(name))?.settings()?.state,
            name,
        ))
    }

    fn require_workspace(&self, name: &str) -> Result<(), Error> {
        if self.has_workspace(name)? {
            return Ok(());
        }
        Err(refusal(name, "doesn't exist", "workspace new creates it"))
    }

    /// Fails if a variable would override the selection.
    fn check_selectable(&self, name: &str) -> Result<(), Error> {
        match self.selected_workspace()? {
            Some(Selection {
                name: other, by, ..
            }) if other != name && self.environment().get(&by).is_some() => Err(refusal(
                name,
                &format!("cannot be selected while {by} selects {other}"),
                "unset that variable",
            )),
            _ => Ok(()),
        }
    }
}

fn refusal(name: &str, problem: &str, help: &str) -> Error {
    Error::of(Diagnostic::error(CODE, format!("the workspace {name:?} {problem}")).with_help(help))
}
