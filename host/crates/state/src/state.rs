//! A state in any kind of store, and the operations on a state as a whole.

mod announced;
mod arrival;
mod assumed;
mod backup;
mod exclusive;
mod frozen;
mod passphrases;
mod portable;
mod prune;
mod recover;
mod relocate;
#[cfg(test)]
pub(crate) mod tests;
mod traces;
mod transfer;
mod upstream;

use std::fmt;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use pravo_diag::Message;
use pravo_files::Environment;
use pravo_model::settings::{Bucket, Location, StateSettings};
use pravo_model::state::{StateError, StateErrorKind, StateLock, StateStore, StateView};

pub(crate) use self::arrival::Arrival;
pub use self::assumed::AssumedChanges;
pub use self::backup::{Backup, BackupOptions};
use self::frozen::Frozen;
pub use self::prune::{Prune, Pruned};
pub use self::recover::KeptFiles;
pub(crate) use self::relocate::earlier_logs;
pub use self::traces::Trace;
pub use self::transfer::{TransferPreview, TransferProgress};
use self::upstream::Follower;
pub use self::upstream::{Pending, Upstream};
use crate::crypto::{Keys, Passphrases};
use crate::error::state_error;
use crate::log::lease::LeaseStore;
use crate::log::{Locking, Log, LogSession, ReusedRead, StateContext};
use crate::remote::{
    self, Logins, RemoteStore, StoreClient, StoreFault, TerraformBackend, UnusableStore,
};
use crate::view::View;
use crate::{Holder, LockStatus, MemoryStore, Operator, RedbStore, lock, memory, open, view};

/// The state that `$settings.state` selects.
pub struct State {
    name: String,
    /// The server or account of a remote state, unless it is the default one.
    server: Option<String>,
    backend: ReplaceableBackend,
    context: StateContext,
    follower: Option<Follower>,
    /// See [`State::assuming`].
    assumed: Option<AssumedChanges>,
}

#[derive(Clone)]
enum Backend {
    Tables(Arc<RedbStore>),
    Log(Arc<Log>),
    Memory(MemoryStore),
}

/// A backend, and the one that has taken its place during this run, if any. Clones see the same
/// replacement.
#[derive(Clone)]
struct ReplaceableBackend {
    original: Backend,
    replacement: Arc<OnceLock<Self>>,
}

impl ReplaceableBackend {
    fn current(&self) -> &Self {
        self.replacement.get().map_or(self, Self::current)
    }
}

impl From<Backend> for ReplaceableBackend {
    fn from(original: Backend) -> Self {
        Self {
            original,
            replacement: Arc::default(),
        }
    }
}

impl Backend {
    /// The backend for a state file, which is a log if it is encrypted.
    fn in_file(file: RedbStore, context: &StateContext) -> Result<Self, StateError> {
        // A file that follows OpenTofu's passphrases is read as it is until the next lock.
        let is_plain = if context.keys.follows_opentofu() && file.target.exists() {
            open::is_plain(&file.target).unwrap_or(false)
        } else {
            context.keys.is_empty()
        };
        Ok(if is_plain {
            Self::Tables(Arc::new(file))
        } else {
            Self::Log(Log::in_file(&file.target, context.clone())?)
        })
    }
}

/// What opens a state, besides its settings.
#[derive(Clone, Copy, Default)]
pub struct TerraformAccess<'a> {
    /// Its server and its login are used, and the settings only name the state within it.
    pub backend: Option<&'a TerraformBackend>,
    /// They encrypt the state, unless its settings list keys.
    pub passphrases: Option<&'a Passphrases>,
}

/// Where a state and its lock are stored.
enum Storage<'a> {
    File(&'a Path),
    Remote(&'a Arc<Log>, &'a LeaseStore),
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

impl State {
    /// Prepares access to a state. No request is sent yet. Paths in the settings are relative to
    /// `root`.
    ///
    /// Logins, keys and the lock holder's identity come from `environment`. Login programs run in
    /// its working directory, so for unreviewed code that directory must be outside the checkout.
    ///
    /// # Errors
    /// Fails if the system has no source of randomness, or symbolic links form a loop.
    pub fn new(
        settings: &StateSettings,
        root: &Path,
        operator: Arc<dyn Operator>,
        environment: &Environment,
    ) -> Result<Self, StateError> {
        Self::with_backend(
            settings,
            TerraformAccess::default(),
            &Logins::default(),
            root,
            operator,
            environment,
        )
    }

    /// Like [`State::new`]. This is for a Terraform project, whose code can supply the login and
    /// the encryption.
    ///
    /// # Errors
    /// As for [`State::new`].
    pub fn with_backend(
        settings: &StateSettings,
        access: TerraformAccess<'_>,
        logins: &Logins,
        root: &Path,
        operator: Arc<dyn Operator>,
        environment: &Environment,
    ) -> Result<Self, StateError> {
        let backend = access.backend;
        let keys = Arc::new(match access.passphrases {
            Some(passphrases) if settings.keys.is_empty() => Keys::of_opentofu(passphrases),
            _ => Keys::new(&settings.keys, root, environment),
        });
        let context = StateContext {
            root: root.to_owned(),
            environment: environment.clone(),
            keys,
            operator,
        };

        let RemoteStore { server, objects } = match (&settings.location, backend) {
            (Location::File(path), _) => {
                return Self::in_file(RedbStore::new(root.join(path), environment)?, context);
            }
            (
                Location::S3(bucket) | Location::Gcs(bucket) | Location::Azure(bucket),
                Some(backend),
            ) => backend.store(&bucket.key),
            (Location::Postgres { name, .. }, Some(backend)) => backend.store(name),
            (Location::S3(bucket), None) => remote::s3(bucket, logins, environment),
            (Location::Gcs(bucket), None) => remote::gcs(bucket, environment),
            (Location::Azure(bucket), None) => remote::azure(bucket, environment),
            (Location::Postgres { url, name }, None) => remote::postgres(
                url.as_deref(),
                settings.schema.as_deref(),
                name,
                environment,
            ),
        };

        // A store that cannot be set up fails only when it is used.
        let name = Self::name_of(&settings.location);
        let objects = objects.unwrap_or_else(|why| {
            Arc::new(UnusableStore(StoreFault::Described(refused(
                format!("cannot open the state {name}: {why}"),
                "",
            ))))
        });
        Ok(Self {
            server,
            ..Self::remote(
                StoreClient::new(objects, &name, settings.timeout)
                    .with_backend_login(backend.is_some())
                    .with_operator(context.operator.clone()),
                settings.lease,
                context,
            )?
        })
    }

    /// The name of a state in messages. This opens nothing and reads no login.
    pub fn name_of(location: &Location) -> String {
        let url = |scheme: &str, bucket: &Bucket| {
            format!(
                "{scheme}://{}/{}",
                bucket.name,
                bucket.key.trim_matches('/')
            )
        };
        match location {
            Location::File(path) => path.clone(),
            Location::S3(bucket) => url("s3", bucket),
            Location::Gcs(bucket) => url("gs", bucket),
            Location::Azure(bucket) => url("az", bucket),
            Location::Postgres { name, .. } => format!("postgres:{name}"),
        }
    }

    /// Gives access to a state in memory. It supports views and transactions, but no operations on
    /// the state as a whole.
    pub fn in_memory(
        store: MemoryStore,
        operator: Arc<dyn Operator>,
        environment: &Environment,
    ) -> Self {
        let root = Path::new(memory::NAME);
        let context = StateContext {
            root: root.to_owned(),
            environment: environment.clone(),
            keys: Arc::new(Keys::new(&[], root, environment)),
            operator,
        };
        Self {
            name: memory::NAME.to_owned(),
            server: None,
            backend: Backend::Memory(store).into(),
            context,
            follower: None,
            assumed: None,
        }
    }

    pub(crate) fn remote(
        client: StoreClient,
        lease: Duration,
        context: StateContext,
    ) -> Result<Self, StateError> {
        Ok(Self {
            name: client.state.to_string(),
            server: None,
            backend: Backend::Log(Log::remote(client, lease, context.clone())?).into(),
            context,
            follower: None,
            assumed: None,
        })
    }

    fn in_file(file: RedbStore, context: StateContext) -> Result<Self, StateError> {
        let name = file.target.display().to_string();
        let backend = Backend::in_file(file, &context)?.into();
        Ok(Self {
            name,
            server: None,
            backend,
            context,
            follower: None,
            assumed: None,
        })
    }

    /// The state's full location: its absolute path, or its name together with the server or
    /// account. It contains no credentials.
    pub fn place(&self) -> String {
        self.server.as_ref().map_or_else(
            || self.name.clone(),
            |server| format!("{} at {server}", self.name),
        )
    }

    /// The state's encryption keys. They also encrypt saved plans.
    pub fn keys(&self) -> &Keys {
        &self.context.keys
    }

    /// Returns who holds the lock, if anyone does.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    pub fn lock_status(&self) -> Result<Option<LockStatus>, StateError> {
        match self.storage() {
            Storage::File(path) => Ok(lock::holder(path).map(|holder| LockStatus {
                holder,
                lapsed: false,
            })),
            Storage::Remote(_, leases) => leases.status(),
        }
    }

    /// Revokes the lease on a remote state, and returns who held it.
    ///
    /// # Errors
    /// Fails if the store rejects the write, or if a local state is locked. Only a running process
    /// can hold the lock of a file.
    pub fn break_lock(&self) -> Result<Option<Holder>, StateError> {
        let alive = |holder| {
            refused(
                format!("the state {self} is locked by {holder}, which is still running"),
                "Stop that process. The lock on a state file is released when its process exits.",
            )
        };
        match self.storage() {
            Storage::File(path) => lock::holder(path).map_or(Ok(None), |holder| Err(alive(holder))),
            Storage::Remote(_, leases) => leases.revoke(),
        }
    }

    /// Makes views show the state as it was last read, for as long as the result is kept. If it has
    /// not been read yet, the next view reads it.
    pub fn reuse_last_read(&self) -> ReusedRead {
        match self.backend() {
            Backend::Log(log) => log.reuse_last_read(),
            Backend::Tables(_) | Backend::Memory(_) => ReusedRead::default(),
        }
    }

    /// Says that the lock is about to be taken. A remote state then reads its lease in the
    /// background. Nothing is written.
    pub fn expect_lock(&self) {
        if let Storage::Remote(_, leases) = self.storage() {
            leases.read_ahead();
        }
    }

    fn backend(&self) -> &Backend {
        &self.backend.current().original
    }

    /// Reads and writes the file at `path` for the rest of this run, in place of the store that the
    /// settings name. The state keeps its name and its place.
    ///
    /// # Errors
    /// Fails if the system has no source of randomness, or symbolic links form a loop.
    pub fn continue_in_file(&self, path: &Path) -> Result<(), StateError> {
        let file = RedbStore::new(path, &self.context.environment)?;
        // A saved plan may depend on the key that an empty state was going to get.
        if let Backend::Log(log) = self.backend() {
            file.new_key.choose(log.new_key());
        }
        let key = file.new_key.get();
        let backend = Backend::in_file(file, &self.context)?;
        if let Backend::Log(log) = &backend {
            log.choose_key(key);
        }
        self.backend
            .current()
            .replacement
            .get_or_init(|| backend.into());
        Ok(())
    }

    /// Whether an attempt to lock the state has shown that its store has no conditional writes.
    pub fn lacks_conditional_writes(&self) -> bool {
        matches!(self.backend(), Backend::Log(log) if log.lacks_conditional_writes())
    }

    fn storage(&self) -> Storage<'_> {
        match self.backend() {
            Backend::Tables(file) => Storage::File(&file.target),
            Backend::Memory(_) => Storage::File(Path::new(memory::NAME)),
            Backend::Log(log) => match &log.locking {
                Locking::File(file) => Storage::File(&file.path),
                Locking::Lease(leases) => Storage::Remote(log, leases),
            },
        }
    }

    /// Turns off warnings. Use this for another root's state: this root may list only one of that
    /// state's keys, and the other root's own runs report its problems.
    #[must_use]
    pub fn without_warnings(self) -> Self {
        if let Backend::Log(log) = self.backend() {
            log.silence();
        }
        self
    }

    /// The ID of the state's log, once the log has been read.
    fn log_id(&self) -> Option<String> {
        if let Backend::Log(log) = self.backend() {
            log.id()
        } else {
            None
        }
    }

    /// The ID of the last transaction in `view`. Fails if there is none.
    fn last_transaction(&self, view: &View) -> Result<u64, StateError> {
        let none = || {
            refused(
                format!("there is no state at {self}"),
                "Check $settings.state and the variables that it uses.",
            )
        };
        view.last_transaction()?
            .map(|last| last.id)
            .ok_or_else(none)
    }

    /// Returns a view, unless the state is frozen.
    fn usable_view(&self) -> Result<View, StateError> {
        let view = self.view_even_if_frozen()?;
        match Frozen::of(self, &view)? {
            Some(Frozen::Giving { .. }) if self.assumed.is_some() => {}
            Some(frozen) => return Err(frozen.refusal(self)),
            None => {}
        }
        self.remove_earlier_caches(&view)?;
        if let Backend::Log(log) = self.backend() {
            log.warn_of_unfinished_work()?;
        }
        Ok(view)
    }

    /// Returns a view even if the state is frozen.
    fn view_even_if_frozen(&self) -> Result<View, StateError> {
        match self.backend() {
            Backend::Tables(file) => view::open(&file.target, file.new_key.get()),
            Backend::Log(log) => log.view(),
            Backend::Memory(store) => store.view(),
        }
    }

    /// Takes the lock even if the state is frozen.
    fn lock_even_if_frozen(&self, command: &str) -> Result<Box<dyn StateLock>, StateError> {
        self.allow_writing()?;
        self.follow_passphrases()?;
        self.retry_while_locked(|| self.try_lock(command))
    }

    /// Fails if the state is not encrypted, and the operator forbids that. The same decision
    /// applies to files that are encrypted with the state's keys, such as a saved plan or a backup.
    ///
    /// # Errors
    /// As the operator decides.
    pub fn allow_writing(&self) -> Result<(), StateError> {
        if self.keys().is_empty() && !matches!(self.backend(), Backend::Memory(_)) {
            self.context.operator.allow_plain_text(self)?;
        }
        Ok(())
    }

    fn try_lock(&self, command: &str) -> Result<Box<dyn StateLock>, StateError> {
        Ok(self.announcing(match self.backend() {
            Backend::Tables(file) => file.lock_in(Some(self.context.clone()), command)?,
            Backend::Memory(store) => store.lock(command, &self.context.environment)?,
            Backend::Log(log) => Box::new(LogSession::lock(log, command)?),
        }))
    }

    /// Retries taking a lock for as long as the operator wants to wait.
    fn retry_while_locked<T>(
        &self,
        take: impl Fn() -> Result<T, StateError>,
    ) -> Result<T, StateError> {
        loop {
            match take() {
                Err(refusal)
                    if refusal.kind == StateErrorKind::Locked
                        && self.context.operator.wait(&refusal) => {}
                taken => return taken,
            }
        }
    }
}

impl StateStore for State {
    fn view(&self) -> Result<Box<dyn StateView>, StateError> {
        let view = match &self.follower {
            Some(follower) => follower.view(self)?,
            None => self.usable_view()?,
        };
        Ok(Box::new(match &self.assumed {
            Some(assumed) => assumed.apply_to(view, &self.name)?,
            None => view,
        }))
    }

    fn lock(&self, command: &str) -> Result<Box<dyn StateLock>, StateError> {
        if self.assumed.is_some() {
            let summary =
                format!("the state {self} was opened to plan a move, and cannot be locked");
            return Err(refused(summary, ""));
        }
        if let Some(upstream) = self.upstream() {
            self.allow_writing()?;
            return upstream.lock(self, command);
        }

        let lock = self.lock_even_if_frozen(command)?;
        let view = self.usable_view()?;
        match self.backend() {
            Backend::Tables(file) => self.recover_into(file, &view)?,
            Backend::Log(log) => log.require_only_listed_keys()?,
            Backend::Memory(_) => {}
        }
        Ok(lock)
    }
}

fn refused(message: String, help: impl Into<Message>) -> StateError {
    state_error(StateErrorKind::System, message, help)
}
