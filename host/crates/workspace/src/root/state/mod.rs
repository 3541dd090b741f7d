//! Operations on a root's state that need no plan.

mod edit;
pub mod history;
pub(crate) mod orphans;
mod other_root;
pub(crate) mod purge;
mod repair;

use std::sync::Arc;

use pravo_diag::{Diagnostic, Subcommand, codes, message};
use pravo_model::pattern::is_beside_module;
use pravo_model::settings::{RootSettings, StateSettings};
use pravo_model::specification::Kind;
use pravo_model::state::{
    AnnotationKey, Change, Record, StateStore as _, StateView, StateWriter, TransactionId,
    TransactionRecord,
};
use pravo_model::{Address, Prefixes};
use pravo_specification::Root;
use pravo_state::{Backup, BackupOptions, KeptFiles, Prune, Pruned, State};
use pravo_terraform::tree::is_project;

pub use self::edit::Removed;
use super::settings::{SelectedState, admit_settings, check_selection};
use crate::base::store::commit_annotated;
use crate::base::values::attributes;
use crate::loader::backend::init_file::InitFile;
use crate::loader::operator::StateOperator;
use crate::parameters::workspaces::DEFAULT;
use crate::root::workspaces::deployed_workspaces;
use crate::state_check::{self, StateCheck, acceptance, check_backend};
use crate::sync::Syncer;
use crate::{Error, Loader};

/// The state of a root on its own. It can be opened even if the specification has errors or its
/// providers are not installed.
pub struct RootState {
    loader: Loader,
    settings: StateSettings,
    workspace: String,
    store: State,
}

impl Loader {
    /// Whether the selected state is synced, or will be once it exists.
    pub fn syncs_tfstate(&self) -> Result<bool, Error> {
        let state = self.open_state()?.store;
        Ok(state.view().map(|_| Syncer::active(&state).is_some())?)
    }

    /// Like [`Self::syncs_tfstate`], for the commands that also work without access to the state.
    ///
    /// The lock file or the variable answers this, except for a project that an earlier release
    /// began to sync. For that, only the state knows, and one that cannot be reached counts as not
    /// synced.
    pub fn is_shared_with_terraform(&self) -> Result<bool, Error> {
        // `init` must be able to replace a damaged file, which every other command reports.
        let file = InitFile::read(&self.context).unwrap_or_default();

        if !pravo_terraform::tree::is_project(self.directory()) {
            return Ok(false);
        }
        if crate::sync::is_requested(&self.context)?.unwrap_or(file.syncs()) {
            return Ok(true);
        }
        if self.purpose.is_stateless() {
            return Ok(false);
        }
        Ok(self
            .syncs_tfstate()
            .or_else(|_| self.syncs_adjacent_state(&file))
            .inspect_err(|error| tracing::debug!(%error, "the state cannot be reached"))
            .unwrap_or(false))
    }

    /// Whether the state next to the backend of the last `init` is synced. This does without the
    /// settings, which cannot be evaluated until the modules are installed.
    fn syncs_adjacent_state(&self, file: &InitFile) -> Result<bool, Error> {
        let selected = self.selected_workspace()?;
        let name = selected.as_ref().map_or(DEFAULT, |one| &one.name);
        let backend = file.backend().unwrap_or_default();
        let settings = StateSettings::default();
        let state = self.adjacent_state(&backend, name, settings.clone())?;
        let state = Syncer::attach(self, state, &settings, name);
        Ok(state.view().map(|_| Syncer::active(&state).is_some())?)
    }

    pub fn open_state(&self) -> Result<RootState, Error> {
        self.open_selected_state(self.state_settings()?)
    }

    pub(crate) fn open_selected_state(&self, selected: SelectedState) -> Result<RootState, Error> {
        let SelectedState {
            settings,
            workspace,
            is_listed_stage,
        } = selected;
        let store = self.store(&settings)?;
        state_check::stage::check_if_readable(is_listed_stage.then_some(&workspace), &store)?;
        Ok(RootState {
            store: Syncer::attach(self, store, &settings, &workspace),
            settings,
            workspace,
            loader: self.clone(),
        })
    }
}

impl RootState {
    pub fn settings(&self) -> &StateSettings {
        &self.settings
    }

    pub fn store(&self) -> &State {
        &self.store
    }

    pub fn into_store(self) -> State {
        self.store
    }

    /// Returns the store for an operation that changes it. This fails for a pull request.
    pub fn writable(&self) -> Result<&State, Error> {
        self.loader
            .trust()
            .allow_state_changes()
            .map(|()| &self.store)
    }

    /// Fails if the root is a Terraform project that names another backend than the state's. A
    /// project with errors is not checked, so that its state can still be repaired.
    pub fn check_backend(&self) -> Result<(), Error> {
        if is_project(self.loader.directory())
            && let Ok(root) = self.loader.parse()
        {
            check_backend(
                &self.loader.context,
                &root,
                &self.store,
                &*self.store.view()?,
            )?;
        }
        Ok(())
    }

    /// A view of the state. Fails if the state is synced and Terraform's state is missing.
    pub fn records(&self) -> Result<Box<dyn StateView>, Error> {
        let view = self.store.view()?;
        let absence = Syncer::of(&self.store).and_then(|syncer| syncer.absence());
        absence.map_or(Ok(view), Err)
    }

    /// Returns a view of the state. Adds a note if the state does not exist, because an empty
    /// result would otherwise be misleading.
    pub fn view(&self) -> Result<Box<dyn StateView>, Error> {
        self.with_notes(self.records()?)
    }

    /// Like [`RootState::view`], but the history can be read even if Terraform's state is missing.
    pub fn history(&self) -> Result<Box<dyn StateView>, Error> {
        self.with_notes(self.store.view()?)
    }

    /// Returns `view`, after telling the user if it may lack Terraform's changes or if the state
    /// does not exist.
    fn with_notes(&self, view: Box<dyn StateView>) -> Result<Box<dyn StateView>, Error> {
        if let Some(problem) = Syncer::of(&self.store).and_then(|syncer| syncer.problem()) {
            let warning = Diagnostic::warning(
                "tfstate.sync",
                "these are pravo's own records, which may lack Terraform's changes",
            );
            self.loader.warn(&[warning.with_detail(problem.reason())]);
        }
        state_check::note_absence(&self.loader, &self.settings, &self.store, &*view).map(|()| view)
    }

    /// Like [`addresses`], but in a Terraform project, `module.data` does not include the data
    /// sources next to it.
    pub fn select(&self, view: &dyn StateView, wanted: &[Address]) -> Result<Vec<Address>, Error> {
        let found = addresses(view, wanted)?;
        if wanted.is_empty() || !is_project(self.loader.directory()) {
            return Ok(found);
        }
        let mut selected = Vec::new();
        for address in found {
            let data = view
                .record(&address)?
                .filter(|record| record.head.kind == Kind::Data);
            let is_wanted = data.is_none_or(|data| {
                wanted.iter().any(|name| {
                    name.contains(&address)
                        && !is_beside_module(name, &address, Kind::Data, &data.type_name)
                })
            });
            if is_wanted {
                selected.push(address);
            }
        }
        Ok(selected)
    }

    /// The `addresses` of the resources whose attribute `id` or `arn` is `wanted`.
    pub fn with_id(
        view: &dyn StateView,
        addresses: Vec<Address>,
        wanted: &str,
    ) -> Result<Vec<Address>, Error> {
        let mut found = Vec::new();
        for address in addresses {
            let record = view.record(&address)?;
            let Some(record) = record.filter(|record| record.head.kind == Kind::Resource) else {
                continue;
            };
            let has_id = record.objects().map(attributes).any(|object| {
                let mut names = ["id", "arn"].into_iter();
                names.any(|name| object.attribute(name).as_str() == Some(wanted))
            });
            if has_id {
                found.push(address);
            }
        }
        Ok(found)
    }

    /// Records the results that earlier runs saved locally. Returns the files that were found, and
    /// the results that cannot be recorded.
    pub fn recover(&self, discard: bool) -> Result<(KeptFiles, Vec<Record>), Error> {
        let store = self.writable()?;
        let files = store.kept_files()?;
        self.loader
            .warn(state_check::foreign_results(store, &files).as_slice());
        Ok((files, store.recover(discard)?))
    }

    /// Makes a backup, and warns if the state has gone back in time.
    pub fn backup(&self, options: BackupOptions) -> Result<Backup, Error> {
        self.store.allow_writing()?;
        let backup = self.store.backup(options)?;
        if !options.partial {
            let warning =
                acceptance::outdated_backup(&self.loader.context, &self.settings, &self.store)?;
            self.loader.warn(warning.as_slice());
        }
        Ok(backup)
    }

    /// Restores a backup into an empty state, and returns its last transaction. Messages refer to
    /// the backup as `what`. No checkout takes the restored state for an accidental rollback.
    pub fn restore(&self, backup: &[u8], what: &str) -> Result<TransactionId, Error> {
        let store = self.writable()?;
        self.loader
            .prepare_new_state(&self.settings, &self.workspace, || false)?;
        let accepted = vec![acceptance::annotation(&self.settings, store)];
        Ok(store.restore(backup, what, pravo_engine::restored_head, accepted)?)
    }

    pub fn prune(&self, request: &mut Prune) -> Result<Pruned, Error> {
        request.outdated_annotations = vec![AnnotationKey::ExposedSecrets.name()];
        Ok(self.writable()?.prune(request)?)
    }
}

/// The sorted addresses of the records at or below `wanted`, or of all records if that is empty.
pub fn addresses(view: &dyn StateView, wanted: &[Address]) -> Result<Vec<Address>, Error> {
    let mut all: Vec<Address> = view
        .heads()?
        .into_iter()
        .map(|(address, _)| address)
        .collect();
    all.sort();
    let prefixes = Prefixes::from_iter(wanted);
    all.retain(|address| wanted.is_empty() || prefixes.cover(address));
    Ok(all)
}

fn no_record(address: &Address, qualifier: &str) -> Error {
    let error = Diagnostic::error(
        codes::STATE_ADDRESS,
        format!("there is no record of {address}{qualifier}"),
    );
    Error::of(error.with_help(message!("{} shows the addresses", Subcommand::StateList)))
}

/// Writes changes, and ends the transaction even if that fails.
async fn commit(
    writer: &dyn StateWriter,
    changes: Vec<Change>,
    entry: TransactionRecord,
) -> Result<(), Error> {
    commit_annotated(writer, changes, Vec::new(), entry).await
}

/// Opens the root's own state, or that of its test.
pub(crate) fn open_own_state(
    loader: &Loader,
    root: &Root,
    settings: &StateSettings,
    operator: Arc<StateOperator>,
) -> Result<State, Error> {
    if let Some(scratch) = loader.purpose.scratch() {
        return scratch.state.open_with(loader, operator);
    }
    check_selection(loader, root, settings)?;
    let state = loader.store_with(settings, operator)?;
    Ok(Syncer::attach(loader, state, settings, root.workspace()))
}

/// A root with its state, but without its variables and providers. Its code need not evaluate.
pub(crate) struct RootWithState {
    loader: Loader,
    pub(crate) root: Root,
    pub(crate) settings: RootSettings,
    pub(crate) state: State,
}

impl RootWithState {
    pub(crate) fn open(loader: &Loader) -> Result<Self, Error> {
        Self::of(loader, loader.parse_for_addresses()?)
    }

    pub(crate) fn of(loader: &Loader, root: Root) -> Result<Self, Error> {
        let written = loader.written_settings(&root)?;
        let settings = admit_settings(loader, &root, written)?;
        check_selection(loader, &root, &settings.state)?;
        let store = loader.store(&settings.state)?;
        state_check::stage::check_if_readable(root.stage(), &store)?;
        Ok(Self {
            loader: loader.clone(),
            state: Syncer::attach(loader, store, &settings.state, root.workspace()),
            root,
            settings,
        })
    }

    pub(crate) fn check(&self) -> StateCheck<'_> {
        StateCheck {
            loader: &self.loader,
            root: &self.root,
            settings: &self.settings,
            state: &self.state,
            is_importing: false,
            deployed_workspaces,
        }
    }
}
