//! A root that is open, with its providers and its state.

pub mod activity;
pub(crate) mod declared_outputs;
mod memory;
pub(crate) mod outputs;
mod provider_changes;
mod shell;
mod suggestions;
pub(crate) mod variant;
mod warm_up;

use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock};

use pravo_engine::{Engine, FrontEnd, Known, Provisioning, StoredOutputs, Wanted};
use pravo_model::provider::Providers;
use pravo_model::settings::RootSettings;
use pravo_model::specification::Output;
use pravo_model::state::{StateStore as _, StateView};
use pravo_specification::Root;
use pravo_state::State;

use self::outputs::OutputRequest;
use crate::base::store::{commit_annotated, entry};
use crate::loader::git::checked_out_commit;
use crate::loader::operator::StateOperator;
use crate::root::UnlinkedRoot;
use crate::root::roots::OtherRoots;
use crate::root::state::open_own_state;
use crate::root::workspaces::deployed_workspaces;
use crate::state_check::{self, CREATE_COMMAND, StateCheck, acceptance};
use crate::sync::{SyncIntent, Syncer, current_view};
use crate::{Error, LoadedRoot, Loader};

/// A root with its providers and its state, ready to be planned and applied. See [`Loader::open`].
///
/// The specification and the values of other roots are read once, when the workspace is opened.
/// Open it again to pick up changes. Dropping it stops its providers.
pub struct Workspace {
    pub(crate) loader: Loader,
    /// Like `loader`, but without this root's stage file, so that it can lead to other roots.
    pub(crate) command_loader: Loader,
    pub(crate) loaded: LoadedRoot,
    pub(crate) store: State,
    /// Waits for the lock on behalf of `store`.
    pub(crate) operator: Arc<StateOperator>,
    pub(crate) roots: OtherRoots,
    provisioning: Provisioning,
    /// The hash of the lock file. A saved plan is stale if it has changed.
    pub(crate) lock_file_hash: String,
    /// Whether plans destroy everything. It is decided when the root is opened, because only a
    /// destroy may use remembered `roots`.
    pub(crate) is_destroy: bool,
    /// The last transaction of the state when its memory was first read.
    pub(crate) recalled_at: OnceLock<Option<u64>>,
    /// The outputs of the project as the last apply has left them, until they are asked for.
    pub(crate) applied_outputs: Mutex<Option<Option<StoredOutputs>>>,
    /// See [`Workspace::commit`].
    pub(crate) commit: OnceLock<Option<pravo_engine::GitCommit>>,
    /// Set by [`Workspace::warm_up`].
    warmed_up: OnceLock<()>,
}

impl Loader {
    /// Loads the root, opens its state and reads the values of other roots. No state is changed.
    ///
    /// # Errors
    /// If the specification has errors, if `pravo init` has to run first, or if another root has
    /// published nothing.
    pub fn open(&self) -> Result<Workspace, Error> {
        self.open_with(false)
    }

    /// Like [`Loader::open`], but the workspace plans to destroy all objects in the state. Other
    /// roots may already be gone.
    ///
    /// # Errors
    /// If the specification has errors, or if `pravo init` has to run first.
    pub fn open_for_destroy(&self) -> Result<Workspace, Error> {
        self.open_with(true)
    }

    /// Like [`Loader::open`], for creating the state. In a new stage, the roots that this one reads
    /// have no outputs yet, which is tolerated as in a destroy.
    ///
    /// # Errors
    /// If the specification has errors, or if `pravo init` has to run first.
    pub fn open_for_new_state(&self) -> Result<Workspace, Error> {
        self.open_with(true)
    }

    pub fn open_with(&self, is_destroy: bool) -> Result<Workspace, Error> {
        self.require_stage_file()?;
        let unlinked = UnlinkedRoot::read(self)?;
        self.refuse_ignored_stage(&unlinked.root)?;
        self.open_root(unlinked, is_destroy)
    }

    /// Opens the state of a root that has been read already, and fills in the values of other
    /// roots.
    pub(crate) fn open_root(
        &self,
        unlinked: UnlinkedRoot,
        is_destroy: bool,
    ) -> Result<Workspace, Error> {
        let settings = &unlinked.root_settings;
        let operator = self.state_operator();
        let mut store = open_own_state(self, &unlinked.root, &settings.state, operator.clone())?;
        if let Some(moves) = &self.pattern.moves {
            store = store.assuming(moves.changes.clone());
        }
        let is_destroy = is_destroy || settings.removal.is_some();
        let roots = match self.purpose.scratch() {
            Some(scratch) => OtherRoots::given(settings, &scratch.roots)?,
            None if is_destroy => OtherRoots::read_for_destroy(self, settings, &store)?,
            None => OtherRoots::read(self, settings)?,
        };
        let loaded = unlinked.link(self, &roots)?;
        if let Some(syncer) = Syncer::of(&store)
            && loaded.root().project().is_some()
        {
            syncer.set_code(loaded.code());
        }
        Ok(Workspace {
            loader: self.with_stage_file().into_owned(),
            command_loader: self.clone(),
            provisioning: shell::provisioning(self, loaded.root())?,
            loaded,
            store,
            operator,
            roots,
            lock_file_hash: lock_file_hash(self.directory()),
            is_destroy,
            recalled_at: OnceLock::new(),
            applied_outputs: Mutex::default(),
            commit: OnceLock::new(),
            warmed_up: OnceLock::new(),
        })
    }
}

/// The hash of the root's lock file, or an empty string if it cannot be read.
fn lock_file_hash(directory: &Path) -> String {
    std::fs::read(directory.join(pravo_registry::lock::FILE)).map_or_else(
        |_| String::new(),
        |bytes| pravo_registry::ContentHash::of(&bytes).hex(),
    )
}

impl Workspace {
    /// The commit that its plans are made from. Git is asked at most once, and only for a plan that
    /// is saved or applied.
    pub(crate) fn commit(&self) -> Option<pravo_engine::GitCommit> {
        let commit = self.commit.get_or_init(|| {
            if self.loader.purpose.is_test() {
                return None;
            }
            checked_out_commit(&self.loader.context, &self.loader.services)
        });
        commit.clone()
    }

    /// An output as the state has it, or a field evaluated against the state. Without a path, this
    /// is a struct of all outputs and fields. This is `pravo output`.
    ///
    /// Sensitive values are listed in [`Output::sensitive`], but they are not removed.
    ///
    /// # Errors
    /// If the path does not exist, if its value needs an apply first, or if it names a field and
    /// the specification has errors.
    pub async fn output(&self, path: Option<&str>) -> Result<Output, Error> {
        let request = path.map_or(OutputRequest::All, OutputRequest::Path);
        Ok(self.answer_output(request).await?.output)
    }
}

impl Workspace {
    pub fn loaded(&self) -> &LoadedRoot {
        &self.loaded
    }

    pub fn root(&self) -> &Root {
        self.loaded.root()
    }

    pub fn providers(&self) -> Arc<dyn Providers> {
        self.loaded.providers.shared()
    }

    pub fn view(&self) -> Result<Box<dyn StateView>, Error> {
        let view = current_view(&self.store)?;
        if let Some(stage) = self.stage_of_state() {
            state_check::stage::check(stage, &self.store, &*view)?;
        }
        self.recall(&*view)?;
        Ok(view)
    }

    /// Evaluates an expression against the state.
    pub async fn evaluate(&self, expression: &str) -> Result<Output, Error> {
        self.evaluate_in(
            &*self.view()?,
            &self.loaded.front_end_for(Some(expression)),
            None,
        )
        .await
    }
}

impl Workspace {
    pub(crate) fn settings(&self) -> &RootSettings {
        &self.loaded.root_settings
    }

    /// The listed stage that the state has to belong to. The steps of a test share one state,
    /// whatever their stages are.
    pub(crate) fn stage_of_state(&self) -> Option<&str> {
        if self.loader.purpose.is_test() {
            None
        } else {
            self.root().stage()
        }
    }

    /// An engine that reports its progress and can be interrupted.
    pub(crate) fn engine<'a>(&self, front_end: &'a dyn FrontEnd) -> Engine<'a> {
        let scratch = self.loader.purpose.scratch();
        self.quiet_engine(front_end)
            .with_observer(self.loader.services.observer.clone())
            .with_interrupt(self.loader.services.interrupt.clone())
            .with_confirmed_accounts(self.loader.pattern.accounts.clone())
            .with_create_guard(scratch.and_then(|scratch| scratch.create_guard.clone()))
    }

    /// An engine that reports no progress and ignores interrupts.
    pub(crate) fn quiet_engine<'a>(&self, front_end: &'a dyn FrontEnd) -> Engine<'a> {
        Engine::new(front_end, self.providers()).with_provisioning(self.provisioning.clone())
    }

    /// Evaluates a field against the state.
    pub(crate) async fn field(&self, path: &str) -> Result<Output, Error> {
        let view = self.view()?;
        let front_end = self.loaded.front_end();
        self.quiet_engine(&front_end)
            .evaluation(&*view, Known::Records, Wanted::Path(path.to_owned()))
            .output(Some(path))
            .await
            .map_err(|failure| self.loaded.with_sources(failure))
    }

    /// Evaluates a field, or all of them, whether or not the code has been applied.
    async fn evaluate_in(
        &self,
        state: &dyn StateView,
        front_end: &dyn FrontEnd,
        path: Option<&str>,
    ) -> Result<Output, Error> {
        let wanted = path.map_or(Wanted::All, |path| Wanted::Path(path.to_owned()));
        self.quiet_engine(front_end)
            .evaluation(state, Known::Records, wanted)
            .output(path)
            .await
            .map_err(|failure| self.loaded.with_sources(failure))
    }

    pub(crate) fn state_check(&self) -> StateCheck<'_> {
        StateCheck {
            loader: &self.loader,
            root: self.root(),
            settings: self.settings(),
            state: &self.store,
            is_importing: false,
            deployed_workspaces,
        }
    }

    /// Creates an empty state even if there are signs that another one exists, or accepts a state
    /// that has gone back in time or been replaced. The decision is stored in the state, so it
    /// applies to every checkout.
    pub async fn create_state(&self) -> Result<CreatedState<'_>, Error> {
        self.loader.trust().allow_state_changes()?;
        let check = self.state_check();
        let settings = &self.settings().state;
        let mut accepted = vec![acceptance::annotation(settings, &self.store)];

        // `create` deals with a store that cannot be viewed.
        let last = self.store.view().and_then(|view| view.last_transaction());
        let created = match Syncer::active(&self.store) {
            Some(syncer) if matches!(last, Ok(None)) || syncer.absence().is_some() => {
                let lock =
                    syncer.lock_with(&self.store, CREATE_COMMAND, SyncIntent::StartAfresh)?;
                let entry = entry(CREATE_COMMAND);
                commit_annotated(&*lock.write()?, Vec::new(), accepted, entry).await?;
                CreatedState::Empty(&self.store)
            }
            None if matches!(last, Ok(Some(_))) && check.has_loss(&*self.store.view()?)? => {
                check.accept_loss().await?;
                CreatedState::Accepted(&self.store)
            }
            _ => {
                let workspace = self.root().workspace();
                self.loader
                    .prepare_new_state(settings, workspace, || false)?;
                accepted.extend(self.loader.binding_of_new_state(settings)?);
                self.store.create(accepted).await?;
                CreatedState::Empty(&self.store)
            }
        };
        check.start_over()?;
        Ok(created)
    }
}

/// What `pravo state create` has done.
pub enum CreatedState<'a> {
    /// It has created this empty state.
    Empty(&'a State),
    /// It has accepted this state as it is, although it lacks what the checkout has seen.
    Accepted(&'a State),
}
