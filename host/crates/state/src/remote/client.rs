//! Blocking access to a store, with timeouts and retries. Requests run on a separate runtime, so a
//! busy plan cannot delay the renewal of a lease.

use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, LazyLock, Mutex, mpsc};
use std::time::{Duration, Instant};

use futures::future::{BoxFuture, Either, join, select, try_join_all};
use pravo_model::state::{StateError, StateErrorKind};
use tokio::runtime::{Builder, Runtime};

use super::{MAX_OBJECT, ObjectStorage, StoreFault, StoredObject, Version, too_large};
use crate::Operator;
use crate::error::{printable, state_error};
use crate::system::locked;

static RUNTIME: LazyLock<std::io::Result<Runtime>> = LazyLock::new(|| {
    Builder::new_multi_thread()
        .worker_threads(1)
        .thread_name("pravo-store")
        .enable_all()
        .build()
});

const FIRST_PAUSE: Duration = Duration::from_millis(25);
const LONGEST_PAUSE: Duration = Duration::from_secs(2);
const SLOW_FIRST_CONTACT: Duration = Duration::from_secs(5);
/// A store that has never responded is more likely to be misspelled than busy.
const ATTEMPTS_AT_FIRST_CONTACT: u32 = 6;

/// How much later than a read a write may end, for the two to count as simultaneous.
const SIMULTANEOUS: Duration = Duration::from_secs(1);

/// A request that runs in the background. It goes on even if this is dropped.
#[must_use]
pub(crate) struct PendingRequest<T>(mpsc::Receiver<Result<T, StateError>>);

impl<T> PendingRequest<T> {
    /// Blocks until the request has ended.
    pub(crate) fn wait(self) -> Result<T, StateError> {
        self.0.recv().unwrap_or_else(|_| {
            let message = "a request to the state ended without a response".to_owned();
            Err(state_error(StateErrorKind::System, message, ""))
        })
    }
}

/// The outcome of a conditional write.
pub(crate) enum PutOutcome {
    Written(Version),
    /// The condition failed. The value is the object that the store has instead, if any.
    Conflict(Option<StoredObject>),
}

/// Decides how long requests are repeated while a transaction is open.
pub(crate) trait Patience: Send + Sync {
    /// Called after each attempt that may be repeated. Returns whether to go on beyond the timeout.
    fn keeps_trying(&self, fault: &StoreFault, waited: Duration) -> bool;
}

/// A blocking client for one store, or for one of Terraform's backends.
pub(crate) struct StoreClient<Store: ?Sized = dyn ObjectStorage> {
    pub(super) objects: Arc<Store>,
    /// The name of the state in messages.
    pub(crate) state: Arc<str>,
    /// For a state of Terraform, what replaces the advice that is about pravo's own state.
    backend_advice: Option<&'static str>,
    /// Whether the settings of a `backend` block lead to pravo's state, and not `$settings.state`.
    has_backend_login: bool,
    timeout: Duration,
    has_answered: Arc<AtomicBool>,
    /// Set once the operator has been told that the first answer is slow.
    is_wait_reported: Arc<AtomicBool>,
    /// Set once the store has refused, ignored or misjudged the condition of a write.
    lacks_conditions: Arc<AtomicBool>,
    patience: Arc<Mutex<Option<Arc<dyn Patience>>>>,
    operator: Option<Arc<dyn Operator>>,
}

impl<Store: ?Sized> Clone for StoreClient<Store> {
    fn clone(&self) -> Self {
        Self {
            objects: self.objects.clone(),
            state: self.state.clone(),
            backend_advice: self.backend_advice,
            has_backend_login: self.has_backend_login,
            timeout: self.timeout,
            has_answered: self.has_answered.clone(),
            is_wait_reported: self.is_wait_reported.clone(),
            lacks_conditions: self.lacks_conditions.clone(),
            patience: self.patience.clone(),
            operator: self.operator.clone(),
        }
    }
}

impl StoreClient {
    pub(crate) fn new(objects: Arc<dyn ObjectStorage>, state: &str, timeout: Duration) -> Self {
        Self::of(objects, state, timeout)
    }

    /// Reports a slow first contact to the operator, who can interrupt it.
    pub(crate) fn with_operator(self, operator: Arc<dyn Operator>) -> Self {
        Self {
            operator: Some(operator),
            ..self
        }
    }

    pub(crate) fn timeout(&self) -> Duration {
        self.timeout
    }

    pub(crate) fn lacks_conditions(&self) -> bool {
        self.lacks_conditions.load(Ordering::Relaxed)
    }

    pub(crate) fn note_lack_of_conditions(&self) {
        self.lacks_conditions.store(true, Ordering::Relaxed);
    }

    /// Applies to all clones of this client.
    pub(crate) fn set_patience(&self, patience: Option<Arc<dyn Patience>>) {
        *locked(&self.patience) = patience;
    }

    /// A clone that always gives up after the timeout.
    pub(crate) fn impatient(&self) -> Self {
        Self {
            patience: Arc::default(),
            ..self.clone()
        }
    }

    pub(crate) fn get(&self, name: &str) -> Result<Option<StoredObject>, StateError> {
        Ok(self.get_all(vec![name.to_owned()])?.pop().flatten())
    }

    pub(crate) fn start_get(&self, name: &'static str) -> PendingRequest<Option<StoredObject>> {
        self.start("read", |client| async move {
            client.retry("get", name, || client.objects.get(name)).await
        })
    }

    /// Reads objects concurrently.
    pub(crate) fn get_all(
        &self,
        names: Vec<String>,
    ) -> Result<Vec<Option<StoredObject>>, StateError> {
        self.run_blocking("read", |client| async move {
            try_join_all(
                names
                    .iter()
                    .map(|name| client.retry("get", name, || client.objects.get(name))),
            )
            .await
        })
    }

    /// Writes an object conditionally. No other writer may ever write the same bytes: if they are
    /// found in the store, that proves that an earlier attempt succeeded and only its response was
    /// lost.
    pub(crate) fn put(
        &self,
        name: &str,
        bytes: Vec<u8>,
        expected: Option<Version>,
    ) -> Result<PutOutcome, StateError> {
        let name = name.to_owned();
        self.run_blocking("write", |client| async move {
            client
                .retry("put", &name, || {
                    client.put_once(&name, &bytes, expected.as_ref())
                })
                .await
        })
    }

    /// Like [`Self::put`], and reads the object `other` at the same time.
    ///
    /// That object is returned only if it shows the store as the write has found it. After a slow or
    /// a repeated write, the store may have been restored in between.
    pub(crate) fn put_and_get(
        &self,
        name: &str,
        bytes: Vec<u8>,
        other: String,
    ) -> Result<(PutOutcome, Option<StoredObject>), StateError> {
        let name = name.to_owned();
        self.run_blocking("write", |client| async move {
            let begun = Instant::now();
            let attempts = AtomicU32::new(0);
            let write = client.retry("put", &name, || {
                attempts.fetch_add(1, Ordering::Relaxed);
                client.put_once(&name, &bytes, None)
            });
            let read = tokio::time::timeout(SIMULTANEOUS, client.objects.get(&other));
            let (written, read) = join(write, read).await;

            let is_simultaneous =
                attempts.load(Ordering::Relaxed) == 1 && begun.elapsed() < SIMULTANEOUS;
            match read {
                Ok(Ok(found)) if is_simultaneous => Ok((written?, found)),
                _ => Ok((written?, None)),
            }
        })
    }

    /// One attempt of `put`. After a rejection, the object is read to tell three cases apart: it
    /// has these bytes, so an earlier attempt has succeeded; it still has the expected version, so
    /// the attempt may be repeated; or somebody else has written it.
    async fn put_once(
        &self,
        name: &str,
        bytes: &[u8],
        expected: Option<&Version>,
    ) -> Result<PutOutcome, StoreFault> {
        if bytes.len() > MAX_OBJECT {
            return Err(too_large(name));
        }
        if let Some(version) = self.put_on_condition(name, bytes, expected).await? {
            return Ok(PutOutcome::Written(version));
        }
        match self.objects.get(name).await? {
            Some(found) if found.bytes == bytes => Ok(PutOutcome::Written(found.version)),
            // S3 also rejects a write while another write to the same name is in progress.
            found if found.as_ref().map(|found| &found.version) == expected => {
                Err(StoreFault::Unavailable(format!(
                    "it rejected the write of {name} for no apparent reason"
                )))
            }
            found => Ok(PutOutcome::Conflict(found)),
        }
    }

    async fn put_on_condition(
        &self,
        name: &str,
        bytes: &[u8],
        expected: Option<&Version>,
    ) -> Result<Option<Version>, StoreFault> {
        let written = self.objects.put(name, bytes, expected).await;
        if matches!(written, Err(StoreFault::Unimplemented(_))) {
            self.note_lack_of_conditions();
        }
        written
    }

    /// Starts a write whose result is the new version, if the store accepts it. Unlike
    /// [`Self::put`], this does not ask why it was rejected.
    pub(crate) fn start_probe(
        &self,
        name: &'static str,
        bytes: Vec<u8>,
        expected: Option<Version>,
    ) -> PendingRequest<Option<Version>> {
        self.start("write", |client| async move {
            client
                .retry("put", name, || {
                    client.put_on_condition(name, &bytes, expected.as_ref())
                })
                .await
        })
    }

    pub(crate) fn list(
        &self,
        folder: &'static str,
        after: String,
    ) -> Result<Vec<String>, StateError> {
        self.start_list(folder, after).wait()
    }

    pub(crate) fn start_list(
        &self,
        folder: &'static str,
        after: String,
    ) -> PendingRequest<Vec<String>> {
        self.start("read", |client| async move {
            client
                .retry("list", folder, || client.objects.list(folder, &after))
                .await
        })
    }

    pub(crate) fn delete(&self, name: String) -> Result<(), StateError> {
        self.start_delete(vec![name]).wait()
    }

    /// Starts to delete objects concurrently.
    pub(crate) fn start_delete(&self, names: Vec<String>) -> PendingRequest<()> {
        self.start("write", |client| async move {
            let deletions = names
                .iter()
                .map(|name| client.retry("delete", name, || client.objects.delete(name)));
            try_join_all(deletions).await.map(drop)
        })
    }

    /// Looks for Terraform states nearby. This tries only once, and returns nothing if that fails.
    pub(crate) fn terraform_states(&self) -> Vec<crate::Trace> {
        let search = |client: Self| async move {
            Ok(
                tokio::time::timeout(client.timeout, client.objects.terraform_states())
                    .await
                    .unwrap_or_default(),
            )
        };
        self.run_blocking("read", search).unwrap_or_default()
    }

    pub(crate) fn workspaces(&self) -> Result<Vec<String>, StateError> {
        self.run_blocking("list the workspaces of", |client| async move {
            client
                .retry("list", "workspaces", || client.objects.workspaces())
                .await
        })
    }
}

impl<Store: ?Sized + Send + Sync + 'static> StoreClient<Store> {
    pub(super) fn of(objects: Arc<Store>, state: &str, timeout: Duration) -> Self {
        Self {
            objects,
            state: state.into(),
            backend_advice: None,
            has_backend_login: false,
            timeout,
            has_answered: Arc::default(),
            is_wait_reported: Arc::default(),
            lacks_conditions: Arc::default(),
            operator: None,
            patience: Arc::default(),
        }
    }

    pub(crate) fn with_backend_login(self, has_backend_login: bool) -> Self {
        Self {
            has_backend_login,
            ..self
        }
    }

    pub(super) fn with_backend_advice(self, advice: &'static str) -> Self {
        Self {
            backend_advice: Some(advice),
            ..self
        }
    }

    /// Calls `attempt` until it succeeds, fails permanently, or the time is up. `request` and
    /// `name` describe it in the debug log.
    ///
    /// The timeout only keeps further attempts from starting, so the total can be longer. A store
    /// that has never answered gets only a few attempts. While a transaction is being written, its
    /// `Patience` can extend both limits, and also waits for expired keys to be renewed.
    pub(super) async fn retry<T, F: Future<Output = Result<T, StoreFault>>>(
        &self,
        request: &str,
        name: &str,
        attempt: impl Fn() -> F,
    ) -> Result<T, StoreFault> {
        let begun = Instant::now();
        let mut pause = FIRST_PAUSE;
        let mut attempts = 0;
        loop {
            attempts += 1;
            tracing::debug!(request, name, attempts, "asking the backend");
            // The first attempt may hang on a connection that was dropped silently.
            let limit = if attempts == 1 {
                self.timeout / 3
            } else {
                self.timeout
            };
            let silent = || {
                Err(StoreFault::Unavailable(format!(
                    "the backend did not respond within {}",
                    humantime::format_duration(self.timeout)
                )))
            };
            let result = pravo_net::login::timeout(limit, attempt())
                .await
                .unwrap_or_else(silent);
            let has_answered = self
                .has_answered
                .fetch_or(result.is_ok(), Ordering::Relaxed);

            let fault = match &result {
                Err(fault) if fault.is_transient() => fault,
                // Only a transaction waits for a new login.
                Err(
                    fault @ StoreFault::Expired {
                        is_renewable: true, ..
                    },
                ) => fault,
                Err(StoreFault::Archived(_)) => return Err(StoreFault::Archived(name.to_owned())),
                _ => return result,
            };

            let waited = begun.elapsed();
            let patience = locked(&self.patience).clone();
            let is_patient = patience.is_some_and(|patience| patience.keeps_trying(fault, waited));
            // The first attempt at a large transfer can outlast the timeout, and still deserves a
            // second one.
            let has_time = waited < self.timeout
                || (attempts == 1 && matches!(fault, StoreFault::Unavailable(_)));
            let may_retry = fault.is_transient()
                && has_time
                && (has_answered || attempts < ATTEMPTS_AT_FIRST_CONTACT);
            if !is_patient && !may_retry {
                return result;
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(LONGEST_PAUSE);
        }
    }

    /// Runs `request` on the stores' runtime, and blocks until it ends. `doing` is the verb for an
    /// error message, as in "cannot read the state".
    pub(super) fn run_blocking<T: Send + 'static, F>(
        &self,
        doing: &str,
        request: impl FnOnce(Self) -> F,
    ) -> Result<T, StateError>
    where
        F: Future<Output = Result<T, StoreFault>> + Send + 'static,
    {
        self.start(doing, request).wait()
    }

    /// Like [`Self::run_blocking`], but returns at once.
    fn start<T: Send + 'static, F>(
        &self,
        doing: &str,
        request: impl FnOnce(Self) -> F,
    ) -> PendingRequest<T>
    where
        F: Future<Output = Result<T, StoreFault>> + Send + 'static,
    {
        let (sender, receiver) = mpsc::channel();
        let runtime = match &*RUNTIME {
            Ok(runtime) => runtime,
            Err(error) => {
                let fault = StoreFault::Refused(error.to_string());
                let _ = sender.send(Err(self.error(doing, fault)));
                return PendingRequest(receiver);
            }
        };

        let request = request(self.clone());
        let interrupt = self.watch_first_contact();
        let client = self.clone();
        let doing = doing.to_owned();
        runtime.spawn(async move {
            let request = pin!(request);
            let interrupt = pin!(interrupt);
            let result = match select(request, interrupt).await {
                Either::Left((result, _)) => result,
                Either::Right((fault, _)) => Err(fault),
            };
            let result = result.map_err(|fault| client.error(&doing, fault));

            // The caller may expect its handle to the store to be the last one.
            drop(client);
            sender.send(result).is_ok()
        });
        PendingRequest(receiver)
    }

    /// Returns a future that tells the operator if the store is slow to give its first answer. The
    /// future completes only if the run is interrupted before that answer.
    fn watch_first_contact(&self) -> BoxFuture<'static, StoreFault> {
        let operator = self.operator.clone();
        let state = self.state.clone();
        let has_answered = self.has_answered.clone();
        let is_reported = self.is_wait_reported.clone();
        Box::pin(async move {
            tokio::time::sleep(SLOW_FIRST_CONTACT).await;
            let waiting = || {
                if has_answered.load(Ordering::Relaxed) {
                    None
                } else {
                    operator.as_ref()
                }
            };
            if let Some(operator) = waiting()
                && !is_reported.swap(true, Ordering::Relaxed)
            {
                operator.note(&format!(
                    "Waiting for the state {state}: its backend or its login has not answered yet."
                ));
            }
            while let Some(operator) = waiting() {
                if operator.is_interrupted() {
                    let message = format!("interrupted while waiting for the state {state}");
                    return StoreFault::Described(state_error(StateErrorKind::System, message, ""));
                }
                tokio::time::sleep(FIRST_PAUSE).await;
            }
            std::future::pending().await
        })
    }

    /// Turns a fault into the error that users see, with advice.
    fn error(&self, doing: &str, fault: StoreFault) -> StateError {
        let help = match &fault {
            StoreFault::Described(error) => return error.clone(),
            StoreFault::Explained { help, .. } | StoreFault::Forbidden { help, .. } => help,
            StoreFault::Unimplemented(_) => {
                "pravo's own state needs a store with conditional writes. A Terraform state that \
                 is synced does not."
            }
            StoreFault::Misconfigured { .. } | StoreFault::Refused(_) if self.has_backend_login => {
                "Correct the settings in the backend block or in -backend-config, and run init \
                 again. The bucket or the database must exist."
            }
            StoreFault::Misconfigured { help, .. } => self.backend_advice.unwrap_or(help),
            StoreFault::Checksum(_) => {
                "pravo sends SHA-256 checksums to a backend that asks for them. Check \
                 AWS_CHECKSUM_ALGORITHM if it is set."
            }
            StoreFault::Unavailable(_) => self.backend_advice.unwrap_or(
                "Check the address of the backend, the network, and any proxy in HTTPS_PROXY. \
                 $settings.state.timeout sets how long pravo keeps trying.",
            ),
            StoreFault::Denied(_) => self.backend_advice.unwrap_or(
                "Check the credentials. A plan reads and lists; an apply also writes and deletes.",
            ),
            StoreFault::Expired { .. } => super::refusal::LOG_IN_AGAIN,
            StoreFault::Archived(_) => {
                "Restore it to a storage class that can be read, and exclude the state from the \
                 bucket's lifecycle rules."
            }
            StoreFault::MissingRole(_) => {
                "The credentials need the role Storage Blob Data Contributor, or Storage Blob Data \
                 Reader for a plan."
            }
            StoreFault::Full(_) => {
                "Free some space and run the command again. Everything that was committed earlier \
                 is in the state."
            }
            StoreFault::Refused(_) => self
                .backend_advice
                .unwrap_or("Check $settings.state. The bucket or the database must exist."),
        };

        let kind = match fault {
            StoreFault::Archived(_) => StateErrorKind::Damaged,
            _ => StateErrorKind::System,
        };
        state_error(
            kind,
            format!(
                "cannot {doing} the state {}: {}",
                self.state,
                printable(&fault.to_string())
            ),
            help,
        )
    }
}
