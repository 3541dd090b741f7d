//! Connects a root's own state to Terraform's, so that its views and its lock cover both.

use std::any::Any;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use pravo_diag::Diagnostic;
use pravo_model::settings::{Location, StateSettings};
use pravo_model::state::{
    Annotation, AnnotationKey, StateCommand, StateError, StateLock, StateStore as _, StateView,
    TransactionRecord,
};
use pravo_specification::Root;
use pravo_state::{Pending, State, Upstream};
use pravo_tfstate::{Backend, BackendKind, TfstateSource};

use super::base::Digest;
use super::local_history::LocalHistory;
use super::merge::CONFLICT;
use super::pull::{Pulled, pull};
use super::snapshot::TfstateSnapshot;
use super::writer::{SyncedLock, as_state_error};
use super::{ProjectCode, SyncIntent, SyncSession, SyncSetting, adoption, has_code, succession};
use crate::base::blocking::blocking;
use crate::loader::backend::adjacent::AdjacentStore;
use crate::loader::backend::binding::{BackendBinding, BindingStatus};
use crate::loader::backend::local_history::is_local_history;
use crate::loader::backend::workspace_states::WorkspaceNames;
use crate::loader::backend::{backend_of, initialised};
use crate::loader::peer::PeerFinder;
use crate::parameters::workspaces::DEFAULT;
use crate::{Error, Loader};

/// Adds Terraform's changes to the views of a state, and Terraform's lock to its lock. It does
/// nothing unless the state is synced, or is about to be.
pub(crate) struct Syncer {
    pub(crate) loader: Loader,
    pub(super) workspace: String,
    pub(super) settings: StateSettings,
    /// The name of pravo's store, unless that is a file.
    shared_store: Option<String>,
    code: OnceLock<Box<dyn ProjectCode>>,
    /// For a command without `code`. It is read once, when it is first needed.
    root: OnceLock<Option<Root>>,
    reading: Mutex<Option<TfstateReading>>,
    /// See [`Syncer::skip_import`].
    skips_import: AtomicBool,
    /// Set once pravo's state is known to be only in this checkout.
    pub(super) local_history: OnceLock<LocalHistory>,
}

/// How far pravo's state had got when Terraform's state was read.
#[derive(Clone, PartialEq)]
pub(super) struct StorePosition {
    pub(super) last_transaction: Option<u64>,
    pub(super) setting: Option<SyncSetting>,
}

/// What the last view of pravo's state has found out about Terraform's.
#[derive(Clone, Default)]
pub(super) struct TfstateReading {
    /// The last transaction and the sync setting of pravo's state for which this reading is valid.
    /// `None` means that it is valid for as long as this run has the locks.
    pub(super) position: Option<StorePosition>,
    /// `None` if the state is not synced.
    pub(super) backend: Option<Backend>,
    pub(super) text: Option<Arc<str>>,
    pub(super) warning: Option<Diagnostic>,
    pub(super) pending: Option<Arc<Pending>>,
    /// For a new state, whether the owner file says that each checkout keeps its own.
    pub(super) owner_has_local_history: bool,
    /// Why the view shows only what is stored.
    pub(super) problem: Option<Error>,
}

/// A view of a state. Unlike [`State::view`], which also serves repairs, this fails if the state is
/// synced and Terraform's changes cannot be taken.
pub(crate) fn current_view(state: &State) -> Result<Box<dyn StateView>, Error> {
    let view = state.view()?;
    Syncer::of(state)
        .and_then(|syncer| syncer.problem())
        .map_or(Ok(view), Err)
}

impl Syncer {
    /// Connects `state` to Terraform's state of the same workspace. For a pull request, the state
    /// is returned as it is, because a pull request must not choose a server for the credentials.
    pub(crate) fn attach(
        loader: &Loader,
        state: State,
        settings: &StateSettings,
        workspace: &str,
    ) -> State {
        if !loader.trust().is_reviewed() {
            return state;
        }
        let syncer = Self {
            loader: loader.clone(),
            workspace: workspace.to_owned(),
            settings: settings.clone(),
            shared_store: (!matches!(settings.location, Location::File(_)))
                .then(|| state.to_string()),
            code: OnceLock::new(),
            root: OnceLock::new(),
            reading: Mutex::default(),
            skips_import: AtomicBool::new(false),
            local_history: OnceLock::new(),
        };
        if is_local_history(settings) {
            syncer.local_history.get_or_init(|| LocalHistory::NoPlace);
        }
        state.following(Arc::new(syncer))
    }

    /// The syncer that is attached to a state, whether or not the state is synced.
    pub(crate) fn of(state: &State) -> Option<Arc<Self>> {
        let upstream: Arc<dyn Any + Send + Sync> = state.upstream()?;
        upstream.downcast().ok()
    }

    /// The syncer of a state whose last view was synced.
    pub(crate) fn active(state: &State) -> Option<Arc<Self>> {
        Self::of(state).filter(|syncer| syncer.reading().backend.is_some())
    }

    /// Has views only check that Terraform's state is the right one. They then lack its changes.
    pub(crate) fn skip_import(&self) {
        self.skips_import.store(true, Ordering::Relaxed);
    }

    pub(crate) fn set_code(&self, code: impl ProjectCode + 'static) {
        self.code.get_or_init(|| Box::new(code));
    }

    pub(super) fn code(&self) -> Option<&dyn ProjectCode> {
        self.code.get().map(|code| &**code)
    }

    /// The root of this run, or else the root as it is parsed now. `None` if it cannot be parsed.
    pub(super) fn root(&self) -> Option<&Root> {
        let parse = || {
            let loader = self.loader.in_workspace(Some(&self.workspace)).ok()?;
            loader
                .parse_for_addresses()
                .or_else(|_| loader.parse_for_settings())
                .ok()
        };
        self.code()
            .map(ProjectCode::root)
            .or_else(|| self.root.get_or_init(parse).as_ref())
    }

    /// The reason why the last view lacks Terraform's changes, if there is one.
    pub(crate) fn problem(&self) -> Option<Error> {
        self.reading().problem
    }

    /// The problem, if it is that Terraform's state is missing.
    pub(crate) fn absence(&self) -> Option<Error> {
        self.problem()
            .filter(|error| has_code(error, succession::ABSENT))
    }

    /// Terraform's state as the last view has found it.
    pub(crate) fn text(&self) -> Option<Arc<str>> {
        self.reading().text
    }

    pub(super) fn reading(&self) -> TfstateReading {
        self.last_reading().clone().unwrap_or_default()
    }

    pub(super) fn last_reading(&self) -> MutexGuard<'_, Option<TfstateReading>> {
        self.reading.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn source(&self, backend: &Backend) -> Result<TfstateSource, Error> {
        self.loader
            .open_backend(backend, &self.workspace)
            .map_err(Error::of)
    }

    /// The backend of a synced state. `None` if its objects belong to another one than the project
    /// names, which the check of the state reports.
    pub(super) fn backend(&self, view: &dyn StateView) -> Result<Option<Backend>, Error> {
        let loader = &self.loader;
        // A store next to a state is that state's, even if both have come from another key.
        if let Some(backend) = loader.followed_backend()?
            && backend.holds(&self.settings, loader.environment())
        {
            // Another project with the same key may have taken the name that they share.
            if self.workspace != DEFAULT
                && backend.own_name(&self.workspace).is_some()
                && let Some(binding) = BackendBinding::read(view)?
                && binding.has_workspaces_of(&backend) == Some(false)
                && !backend.has_own_name(&self.settings, &self.workspace)
            {
                let state = State::name_of(&self.settings.location);
                return Err(Error::of(succession::other_project(
                    &state,
                    &binding.backend,
                )));
            }
            return Ok(Some(backend));
        }
        Ok(Some(match (BackendBinding::read(view)?, self.root()) {
            (Some(binding), Some(root)) if binding.is_named(&loader.context, root) => {
                binding.current_backend(&loader.context, root)?
            }
            (Some(_), Some(_)) if !view.heads()?.is_empty() => return Ok(None),
            // The state of a project with errors can still be repaired.
            (Some(binding), None) => loader.followed_backend()?.unwrap_or(binding.backend),
            (_, root) => match (initialised(&loader.context)?, root) {
                (None, Some(root)) => backend_of(&loader.context, root, &[])?,
                (backend, _) => backend.unwrap_or_default(),
            },
        }))
    }

    /// Reads Terraform's state for pravo's state `view`, unless the last reading is still valid. A
    /// failure is kept in the reading's `problem`.
    ///
    /// Terraform's state is fetched after pravo's, so it is never older than the version that
    /// pravo's remembers.
    pub(super) fn read(&self, view: &dyn StateView) -> Result<TfstateReading, StateError> {
        let last = view.last_transaction()?.map(|last| last.id);
        let setting = SyncSetting::read(view)?;
        let position = Some(StorePosition {
            last_transaction: last,
            setting: setting.clone(),
        });
        let known = self.last_reading().clone();
        if let Some(known) =
            known.filter(|known| known.position.is_none() || known.position == position)
        {
            return Ok(known);
        }
        let mut reading = TfstateReading {
            position,
            ..TfstateReading::default()
        };
        if setting.is_some()
            || (last.is_none() && pravo_terraform::tree::is_project(self.loader.directory()))
        {
            reading.problem = blocking(|| self.fetch(&mut reading, setting, view)).err();
        }
        Ok(self.last_reading().insert(reading).clone())
    }

    /// Fetches Terraform's state and fills in `reading`, including the provisional transaction with
    /// Terraform's changes. `setting` is `None` for a new state, which may start as a synced state.
    ///
    /// `reading` is filled in step by step, and keeps what was found before a failure, so that the
    /// caller still knows that the state is synced. A file with the digest that was last seen is
    /// not even parsed.
    fn fetch(
        &self,
        reading: &mut TfstateReading,
        setting: Option<SyncSetting>,
        view: &dyn StateView,
    ) -> Result<(), Error> {
        let mut adopted = None;
        if setting.is_some() {
            reading.backend = self.backend(view)?;
        } else if let Some(adoption) = adoption::find(self)? {
            reading.backend = Some(adoption.backend);
            reading.owner_has_local_history = adoption.has_local_history;
            adopted = Some(adoption.text);
        }
        let Some(backend) = &reading.backend else {
            return Ok(());
        };

        let source = self.source(backend)?;
        let text = adopted.map_or_else(|| source.find(), Ok)?;
        reading.text = text.as_deref().map(Arc::from);
        if text.is_some()
            && setting.and_then(|setting| setting.file) == text.as_deref().map(Digest::of_text)
        {
            return Ok(());
        }

        let mut snapshot = TfstateSnapshot::parse(&source, self, text)?;
        snapshot.compare(&source, view, SyncIntent::Ordinary)?;
        reading.warning = snapshot.warning.take();
        if self.skips_import.load(Ordering::Relaxed) {
            return Ok(());
        }
        let mut pulled = self.pull(&mut snapshot, view)?;
        if !pulled.is_empty() {
            reading.pending = Some(Arc::new(self.import(
                &mut pulled,
                &mut snapshot,
                backend,
                view,
            )?));
        }
        Ok(())
    }

    pub(super) fn pull(
        &self,
        snapshot: &mut TfstateSnapshot,
        view: &dyn StateView,
    ) -> Result<Pulled, Error> {
        pull(
            snapshot,
            view,
            self.root().and_then(Root::project).map(|tree| &**tree),
            &PeerFinder::of(&self.loader),
            self.code().is_some(),
        )
    }

    /// The transaction that stores a pull.
    ///
    /// This moves the changes and annotations out of `pulled`. If all earlier transactions had been
    /// written to Terraform's state, the new one counts as written too, because its changes come
    /// from there. Readers use the result without storing it, so it has to be the same transaction
    /// that the next run with the lock stores.
    pub(super) fn import(
        &self,
        pulled: &mut Pulled,
        snapshot: &mut TfstateSnapshot,
        backend: &Backend,
        view: &dyn StateView,
    ) -> Result<Pending, Error> {
        let last = view.last_transaction()?.map_or(0, |last| last.id);
        let id = last.saturating_add(1);
        if snapshot.written == last {
            snapshot.written = id;
        }
        let mut annotations = self.annotations(snapshot, backend, view)?;
        annotations.append(&mut pulled.annotations);
        annotations.push(AnnotationKey::TerraformImport.set_json(&(id, snapshot.digest())));
        Ok(Pending {
            changes: std::mem::take(&mut pulled.changes),
            annotations,
            record: TransactionRecord {
                id,
                command: StateCommand::ImportTfstate.name().to_owned(),
                imported: pulled.imported.len() as u64,
                ..TransactionRecord::default()
            },
        })
    }

    /// What a state has to store in order to remember a snapshot and its backend.
    pub(super) fn annotations(
        &self,
        snapshot: &TfstateSnapshot,
        backend: &Backend,
        view: &dyn StateView,
    ) -> Result<Vec<Annotation>, StateError> {
        let mut annotations = snapshot.annotations(view)?;
        if let Some(root) = self.root() {
            annotations.extend(
                BackendBinding::new(root, backend, BindingStatus::Confirmed).annotation(view)?,
            );
        }
        Ok(annotations)
    }

    /// Locks a state and, if it is synced, Terraform's too. The two then agree.
    pub(crate) fn lock_with(
        self: &Arc<Self>,
        state: &State,
        command: &str,
        intent: SyncIntent,
    ) -> Result<Box<dyn StateLock>, Error> {
        let (lock, session) = SyncSession::begin(self, state, command, intent)?;
        let Some(mut session) = session else {
            return Ok(lock);
        };
        match session.settle(lock, command, intent) {
            Ok((lock, _)) => Ok(Box::new(SyncedLock { lock, session })),
            // Removing pravo's record is how a conflict is resolved.
            Err(error) if has_code(&error, CONFLICT) && command == StateCommand::Remove.name() => {
                Ok(session.state.lock(command)?)
            }
            Err(error) => Err(error),
        }
    }
}

impl Upstream for Syncer {
    fn substitute(
        &self,
        state: &State,
        stored: Result<&dyn StateView, &StateError>,
    ) -> Option<PathBuf> {
        self.substitute_for(state, stored)
    }

    /// The secret from which a new state derives its key, or `None` if the key must not be derived.
    ///
    /// Terraform's state has a random lineage, and holds the same secrets as pravo's. The ID of a
    /// state follows from its key, and lets a run take over a remote lock, so two private stores
    /// must not share it.
    fn key_material(&self, empty: &dyn StateView) -> Option<Vec<u8>> {
        let TfstateReading { backend, text, .. } = self.read(empty).ok()?;
        let is_local = backend?.kind == BackendKind::Local;
        let store = self
            .shared_store
            .as_deref()
            .or(is_local.then_some(&self.workspace))?;
        Some([store, "\n", &text?].concat().into_bytes())
    }

    fn pending(&self, stored: &dyn StateView) -> Result<Option<Arc<Pending>>, StateError> {
        Ok(self.read(stored)?.pending)
    }

    fn lock(
        self: Arc<Self>,
        state: &State,
        command: &str,
    ) -> Result<Box<dyn StateLock>, StateError> {
        self.lock_with(state, command, SyncIntent::Ordinary)
            .map_err(as_state_error)
    }
}
