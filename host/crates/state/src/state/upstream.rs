//! Lets a state follow one that another program writes too, such as Terraform's.
//!
//! A reader may have no right to write, so its view shows the other program's changes as a
//! transaction that exists only in memory. Whoever takes the lock next stores that transaction.

use std::any::Any;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock};

use pravo_model::state::{
    Annotation, Change, Origin, StateError, StateLock, StateView, Timestamp, TransactionRecord,
};
use redb::Database;

use super::{Backend, State};
use crate::commit::Commit;
use crate::crypto::PlanKey;
use crate::open::ReadHandle;
use crate::system::locked;
use crate::view::{View, ViewSource};

/// The other program's state.
pub trait Upstream: Any + Send + Sync {
    /// The file to use for the rest of this run in place of the store of `state`, if that cannot
    /// serve. `stored` is what the first attempt to read the store has given.
    fn substitute(
        &self,
        state: &State,
        stored: Result<&dyn StateView, &StateError>,
    ) -> Option<PathBuf>;

    /// A secret from which the key of a new state is derived. A saved plan depends on that key, so
    /// all runs have to agree on it before any of them has stored it.
    fn key_material(&self, empty: &dyn StateView) -> Option<Vec<u8>>;

    /// The transaction that the stored state lacks. Returning the same `Arc` again saves copying
    /// the tables.
    fn pending(&self, stored: &dyn StateView) -> Result<Option<Arc<Pending>>, StateError>;

    /// Locks both states. [`State::stored`] gives access to the store's own lock.
    fn lock(
        self: Arc<Self>,
        state: &State,
        command: &str,
    ) -> Result<Box<dyn StateLock>, StateError>;
}

/// A transaction that has not been stored yet.
pub struct Pending {
    /// The changes to records.
    pub changes: Vec<Change>,
    /// The changes to annotations.
    pub annotations: Vec<Annotation>,
    /// The ID, the command and the counts.
    pub record: TransactionRecord,
}

pub(super) struct Follower {
    upstream: Arc<dyn Upstream>,
    /// Set once the state is known to have its key.
    has_key: OnceLock<()>,
    /// Set if the state is new, and its key comes from the upstream.
    has_derived_key: OnceLock<()>,
    last: Mutex<Option<Applied>>,
}

/// A pending transaction, and the tables after it.
struct Applied {
    pending: Arc<Pending>,
    commit: Arc<Commit>,
    tables: Arc<Database>,
}

impl State {
    /// Makes views and locks follow another program's state.
    #[must_use]
    pub fn following(self, upstream: Arc<dyn Upstream>) -> Self {
        let follower = Follower {
            upstream,
            has_key: OnceLock::new(),
            has_derived_key: OnceLock::new(),
            last: Mutex::default(),
        };
        Self {
            follower: Some(follower),
            ..self
        }
    }

    /// What was passed to [`State::following`].
    pub fn upstream(&self) -> Option<Arc<dyn Upstream>> {
        Some(self.follower.as_ref()?.upstream.clone())
    }

    /// The key that seals this state's saved plans. `None` if another run could not get the same
    /// key, because the state has never been written and no upstream provides one.
    ///
    /// # Errors
    /// If the store cannot be read.
    pub fn plan_key(&self) -> Result<Option<PlanKey>, StateError> {
        let (view, is_derived) = match &self.follower {
            Some(follower) => (
                follower.stored_view(self)?,
                follower.has_derived_key.get().is_some(),
            ),
            None => (self.usable_view()?, false),
        };
        let is_shared = is_derived || view.last_transaction()?.is_some();
        Ok(is_shared.then(|| PlanKey::of_state(&view.key())))
    }

    /// The same state as its store has it, without an upstream.
    ///
    /// # Errors
    /// If the store cannot be read.
    pub fn stored(&self) -> Result<Self, StateError> {
        if let Some(follower) = &self.follower
            && follower.has_key.get().is_none()
        {
            follower.stored_view(self)?;
        }
        Ok(Self {
            name: self.name.clone(),
            server: self.server.clone(),
            backend: self.backend.clone(),
            context: self.context.clone(),
            follower: None,
            assumed: self.assumed.clone(),
        })
    }
}

impl Follower {
    /// Returns the stored state with the upstream's pending transaction applied.
    pub(super) fn view(&self, state: &State) -> Result<View, StateError> {
        let stored = self.stored_view(state)?;
        let _reused = state.reuse_last_read();
        let Some(pending) = self.upstream.pending(&stored)? else {
            return Ok(stored);
        };
        let mut last = locked(&self.last);
        let applied = match last.take() {
            Some(applied) if Arc::ptr_eq(&applied.pending, &pending) => applied,
            _ => Applied::new(pending, &stored)?,
        };
        let Applied { commit, tables, .. } = last.insert(applied);
        let source = ViewSource::Provisional {
            stored: Box::new(stored),
            commit: commit.clone(),
            past: OnceLock::new(),
        };
        View::new(
            ReadHandle::Memory(tables.clone()),
            state.name.as_ref(),
            source,
        )
    }

    /// Returns the state as its store has it. On the first call, a state that does not exist yet
    /// gets the key that the upstream derives.
    fn stored_view(&self, state: &State) -> Result<View, StateError> {
        let mut view = state.usable_view();
        let _reused = state.reuse_last_read();
        // The substitute may be unusable too, for example if it has an earlier passphrase.
        for _ in 0..2 {
            let stored = view.as_ref().map(|view| view as &dyn StateView);
            let substitute = match self.has_key.get() {
                None => self.upstream.substitute(state, stored),
                Some(()) => None,
            };
            let Some(path) = substitute else { break };
            state.continue_in_file(&path)?;
            view = state.usable_view();
        }

        let view = view?;
        if self.has_key.set(()).is_err() || view.last_transaction()?.is_some() {
            return Ok(view);
        }
        let Some(material) = self.upstream.key_material(&view) else {
            return Ok(view);
        };
        let key = blake3::derive_key("pravo key of a synced state", &material);
        match state.backend() {
            Backend::Tables(file) => file.new_key.choose(key),
            Backend::Log(log) => log.choose_key(key),
            Backend::Memory(_) => {}
        }
        self.has_derived_key.get_or_init(|| ());
        state.usable_view()
    }
}

impl Applied {
    fn new(pending: Arc<Pending>, stored: &View) -> Result<Self, StateError> {
        let now = Timestamp::now().0;
        let record = TransactionRecord {
            begun: now,
            ended: Some(now),
            ..pending.record.clone()
        };
        let commit = Commit {
            image: None,
            transaction: record.id,
            changes: pending.changes.clone(),
            annotations: pending.annotations.clone(),
            record: Some((record, Origin::default())),
        };
        Ok(Self {
            tables: stored.current_tables_after(&commit)?,
            commit: Arc::new(commit),
            pending,
        })
    }
}
