//! Operations on a root's state that need no plan.

mod edit;
pub mod history;
mod import;
mod other_root;
mod repair;

use pravo_diag::Diagnostic;
use pravo_model::pattern::is_beside_module;
use pravo_model::settings::StateSettings;
use pravo_model::specification::Kind;
use pravo_model::state::{
    Annotation, AnnotationKey, Change, Record, StateStore as _, StateView, StateWriter,
    TransactionRecord,
};
use pravo_model::{Address, Prefixes};
use pravo_specification::Root;
use pravo_state::{KeptFiles, Prune, Pruned, State};
use pravo_terraform::tree::is_project;

pub use self::edit::Removed;
pub use self::import::Imported;
use crate::parameters::workspaces;
use crate::{Error, Loader, Workspace, state_check, tfstate};

/// The state of a root on its own. It can be opened even if the specification has errors or its
/// providers are not installed.
pub struct RootState {
    loader: Loader,
    settings: StateSettings,
    workspace: String,
    store: State,
}

impl Loader {
    #[doc(hidden)]
    pub fn open_state(&self) -> Result<RootState, Error> {
        let (settings, workspace) = self.state_settings()?;
        Ok(RootState {
            store: self.store(&settings)?,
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
    #[doc(hidden)]
    pub fn check_backend(&self) -> Result<(), Error> {
        if is_project(self.loader.directory())
            && let Ok(root) = self.loader.parse()
        {
            tfstate::check_backend(&self.loader, &root, &self.store, &*self.store.view()?)?;
        }
        Ok(())
    }

    /// Returns a view of the state. Adds a note if the state does not exist, because an empty
    /// result would otherwise be misleading.
    pub fn view(&self) -> Result<Box<dyn StateView>, Error> {
        let view = self.store.view()?;
        state_check::note_absence(&self.loader, &self.settings, &self.store, &*view).map(|()| view)
    }

    /// Like [`addresses`], but in a Terraform project, `module.data` does not include the data
    /// sources next to it.
    #[doc(hidden)]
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
            selected.extend(is_wanted.then_some(address));
        }
        Ok(selected)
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

    pub fn prune(&self, request: &mut Prune) -> Result<Pruned, Error> {
        request.outdated_annotations = vec![AnnotationKey::ExposedSecrets.name()];
        Ok(self.writable()?.prune(request)?)
    }

    /// Moves the state to another store, and returns the new state. `destination` has the same form
    /// as `$settings.state`. The state keeps its keys unless `destination` specifies others.
    pub async fn move_to(&self, destination: &str) -> Result<State, Error> {
        let store = self.writable()?;
        let wanted = Root::state_settings(self.loader.directory(), destination).map_err(|mut rejected| {
            for error in rejected.diagnostics.iter_mut().filter(|error| error.help.is_empty()) {
                error.help = r#"a store is written in CUE: 's3: {bucket: "infra", key: "shop"}', 'redb: path: "pravo.state"'"#.to_owned();
            }
            rejected
        })?;
        let mut wanted = workspaces::state_of(wanted, &self.workspace);
        if is_same_place(&wanted, &self.settings) {
            let summary = format!(
                "$settings.state already names {store}: move the state first, and change the \
                 settings afterwards"
            );
            return Err(Error::message("state.store", summary));
        }
        if wanted.keys.is_empty() {
            wanted.keys.clone_from(&self.settings.keys);
        }
        let target = self.loader.store(&wanted)?;
        store.move_to(&target).await?;
        Ok(target)
    }
}

impl Workspace {
    /// Creates an empty state even if there are signs that another one exists. The decision is
    /// stored in the state, so it applies to every checkout.
    #[doc(hidden)]
    pub async fn create_state(&self) -> Result<&State, Error> {
        self.loader.trust().allow_state_changes()?;
        self.store.create().await?;
        self.state_check().start_over();
        Ok(&self.store)
    }
}

/// Whether two settings name the same place, regardless of their keys and timeouts.
pub(crate) fn is_same_place(one: &StateSettings, other: &StateSettings) -> bool {
    (&one.location, &one.schema) == (&other.location, &other.schema)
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
        "state.address",
        format!("there is no record of {address}{qualifier}"),
    );
    Error::of(error.with_help("pravo state list shows the addresses"))
}

/// The history entry of a command that changes no object.
pub(crate) fn entry(command: &str) -> TransactionRecord {
    TransactionRecord {
        command: command.to_owned(),
        ..TransactionRecord::default()
    }
}

/// Writes changes, and ends the transaction even if that fails.
async fn commit(
    writer: &dyn StateWriter,
    changes: Vec<Change>,
    entry: TransactionRecord,
) -> Result<(), Error> {
    commit_annotated(writer, changes, Vec::new(), entry).await
}

pub(crate) async fn commit_annotated(
    writer: &dyn StateWriter,
    changes: Vec<Change>,
    annotations: Vec<Annotation>,
    entry: TransactionRecord,
) -> Result<(), Error> {
    let committed = writer.commit_annotated(changes, annotations).await;
    let failed = u64::from(committed.is_err());
    writer
        .finish(TransactionRecord {
            id: writer.transaction().0,
            failed,
            ..entry
        })
        .await?;
    Ok(committed?)
}
