//! Selects the backend, as `terraform init` does.

use pravo_diag::Diagnostic;
use pravo_model::settings::StateSettings;
use pravo_model::state::{AnnotationKey, StateStore as _};
use pravo_registry::Inventory;
use pravo_state::State;

use super::workspaces::workspace_names;
use crate::base::blocking::blocking;
use crate::base::store::{commit_annotated, entry};
use crate::loader::backend::adjacent::needs_init;
use crate::loader::backend::init_file::InitFile;
use crate::loader::backend::{agreed, completed, of_block};
use crate::parameters::workspaces;
use crate::state_check::{self, unimported};
use crate::tfstate::backend::{Backend, BackendKind};
use crate::tfstate::format::origin::Origin;
use crate::{Error, Loader};

const MIGRATE: &str = "init -migrate-state";

/// What to do if the backend is another one than at the last `init`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BackendChange {
    Refuse,
    /// Use the state in the new backend, and leave the old one alone.
    Reconfigure,
    /// Move the states of all workspaces.
    Migrate,
}

impl Loader {
    /// Saves the backend that the block and the values of `-backend-config` name. From then on,
    /// the state is next to Terraform's.
    #[doc(hidden)]
    pub async fn init_backend(
        &self,
        options: &[String],
        change: BackendChange,
    ) -> Result<(), Error> {
        self.trust().allow_state_changes()?;
        let (block, last) = (backend_block(self)?, InitFile::read(self)?);
        let backend = match change {
            _ if !options.is_empty() => completed(block.clone(), options, self)?,
            BackendChange::Reconfigure => block.clone().unwrap_or_default(),
            _ => still_valid(&last, block.as_ref())
                .or_else(|| block.clone())
                .unwrap_or_default(),
        };
        let (old, new) = (
            place_of(self, &last.backend().unwrap_or_default()),
            place_of(self, &backend)?,
        );
        let is_same = old.as_ref().is_ok_and(|old| *old == new);
        if change == BackendChange::Refuse
            && !is_same
            && (last.backend().is_some() || has_local_state(self)?)
        {
            let error = Diagnostic::error(
                "tfstate.other_backend",
                format!("the backend has changed from {} to {new}", old?),
            );
            return Err(Error::of(error.with_help("init -migrate-state moves the state there, and init -reconfigure uses the state that is already there")));
        }
        create_local_directory(self, &backend)?;
        if change == BackendChange::Migrate && !is_same {
            migrate(self, &last.backend().unwrap_or_default(), &backend).await?;
        }
        if change != BackendChange::Refuse && !is_same {
            state_check::forget_states(self);
        }
        InitFile::new(block, backend).write(self)
    }

    /// Makes Terraform's data directory enough for a later job, which runs no `init`.
    #[doc(hidden)]
    pub fn copy_providers_to_data_directory(&self) -> Result<(), Error> {
        let inventory = Inventory::new(self.directory(), self.environment());
        Ok(blocking(|| inventory.copy_to_data_directory())?)
    }

    /// The reason not to use the selected state, if Terraform's has changes that it lacks.
    ///
    /// # Errors
    /// If the backend is not initialised, or cannot be read.
    #[doc(hidden)]
    pub fn pending_import(&self) -> Result<Option<Diagnostic>, Error> {
        let backend = initialised_backend(self)?;
        let (settings, workspace) = self.state_settings()?;
        let state = self.store(&settings)?;
        if backend.holds(&settings, self.environment()) {
            refuse_moved(&state)?;
        }
        unimported(self, &backend, &workspace, &state)
    }
}

/// The backend of the last `init` with its `-backend-config`, unless the block has changed since.
fn still_valid(last: &InitFile, block: Option<&Backend>) -> Option<Backend> {
    match &last.pravo {
        Some(extension) => last.backend().filter(|_| extension.block.as_ref() == block),
        None => agreed(block?, last.backend()?).ok(),
    }
}

/// The store's own advice would be about `$settings.state`.
fn refuse_moved(state: &State) -> Result<(), Error> {
    match state.view() {
        Err(error) if state.has_moved() => {
            let error = Diagnostic::error("tfstate.other_backend", error.message);
            Err(Error::of(error.with_help(
                "name that key in the backend, and run init -reconfigure; if init -migrate-state \
                 was interrupted, run it again first",
            )))
        }
        _ => Ok(()),
    }
}

/// The backend of the last `init`. A project without a backend block needs no `init`.
pub(super) fn initialised_backend(loader: &Loader) -> Result<Backend, Error> {
    let file = InitFile::read(loader)?;
    match file.followed() {
        Some(backend) => Ok(backend),
        None if file.backend().is_none() && backend_block(loader)?.is_none() => {
            Ok(Backend::default())
        }
        None => Err(needs_init(
            "pravo has not initialised the backend in this directory",
        )),
    }
}

fn backend_block(loader: &Loader) -> Result<Option<Backend>, Error> {
    Ok(loader
        .in_workspace(None)?
        .reader()?
        .backend()?
        .as_ref()
        .map(of_block))
}

/// Where the backend keeps the default workspace, regardless of the login.
fn place_of(loader: &Loader, backend: &Backend) -> Result<String, Error> {
    if !backend.is_supported() {
        return Ok(backend.kind.name().escape_debug().to_string());
    }
    Ok(loader
        .open_backend(backend, workspaces::DEFAULT)
        .map_err(Error::of)?
        .place())
}

/// Whether either program has objects in the root's directory, in any workspace.
fn has_local_state(loader: &Loader) -> Result<bool, Error> {
    let local = Backend::default();
    let state = |name: &str| loader.adjacent_state(&local, name, StateSettings::default());
    for name in workspace_names(loader, &local, &state(workspaces::DEFAULT)?)? {
        let state = state(&name)?;
        // A state that has moved cannot be viewed. A plan reports any other that is left behind.
        if let Ok(view) = state.view()
            && (!view.heads()?.is_empty() || unimported(loader, &local, &name, &state)?.is_some())
        {
            return Ok(true);
        }
    }
    Ok(false)
}

fn create_local_directory(loader: &Loader, backend: &Backend) -> Result<(), Error> {
    let path = backend
        .local_path(workspaces::DEFAULT)
        .ok()
        .filter(|_| backend.kind == BackendKind::Local);
    let Some(parent) = path.as_ref().and_then(|path| path.parent()) else {
        return Ok(());
    };
    std::fs::create_dir_all(loader.directory().join(parent))
        .map_err(|error| Error::file("create", parent, &error))
}

/// Checks all workspaces, and then moves their states.
async fn migrate(loader: &Loader, old: &Backend, new: &Backend) -> Result<(), Error> {
    let state =
        |backend, name: &str| loader.adjacent_state(backend, name, StateSettings::default());
    let mut moves = Vec::new();
    for name in workspace_names(loader, old, &state(old, workspaces::DEFAULT)?)? {
        let source = state(old, &name)?;
        // `move_to` resumes a move that was interrupted.
        if !source.has_moved() {
            let exists = source.view()?.last_transaction()?.is_some();
            if let Some(error) = unimported(loader, old, &name, &source)? {
                return Err(Error::of(error.with_help(
                    "nothing was moved; import a state before you change its backend",
                )));
            }
            if !exists {
                continue;
            }
            if state(new, &name)?.has_moved() || unimported(loader, new, &name, &source)?.is_some()
            {
                let error = Diagnostic::error(
                    "tfstate.other_backend",
                    format!(
                        "nothing was moved: the workspace {name} has, or has had, a state at {}",
                        place_of(loader, new)?
                    ),
                );
                return Err(Error::of(error.with_help("choose an unused key, or delete what is left there once you are sure that it is outdated")));
            }
        }
        moves.push((source, state(new, &name)?, name));
    }
    for (source, target, name) in moves {
        source.move_to(&target).await?;
        unbind(loader, &target, new, &name).await?;
        loader
            .reporter
            .note(&format!("The state {source} has moved to {target}."));
    }
    Ok(())
}

/// Makes a moved state forget its old backend, and the Terraform state that has stayed there.
async fn unbind(
    loader: &Loader,
    state: &State,
    backend: &Backend,
    workspace: &str,
) -> Result<(), Error> {
    let source = loader.open_backend(backend, workspace).map_err(Error::of)?;
    let found = blocking(|| source.find())?.and_then(|text| Origin::of_text(&text));
    let lock = state.lock(MIGRATE)?;
    let mut annotations = vec![AnnotationKey::TerraformBackend.set(None)];
    if Origin::read(&*state.view()?)?.is_some_and(|imported| Some(imported) != found) {
        annotations.push(AnnotationKey::TerraformState.set(None));
        let warning = Diagnostic::warning(
            "tfstate.unchecked",
            "Terraform's state has stayed in the old backend, where pravo no longer checks it",
        );
        loader.warn(&[warning.with_help("make sure that nobody applies with Terraform there")]);
    }
    commit_annotated(&*lock.write()?, Vec::new(), annotations, entry(MIGRATE)).await
}
