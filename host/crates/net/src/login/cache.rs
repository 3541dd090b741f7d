//! Credentials that are fetched once and renewed before they expire.

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use object_store::CredentialProvider;
use tokio::sync::Mutex;
use tokio::task::JoinHandle;
use tracing::instrument::WithSubscriber as _;
use tracing::subscriber::NoSubscriber;

use super::LoginFailure;
use super::progress::{PROGRESS, TransferProgress};
use crate::credential::stopwatch::Stopwatch;

/// How long before their expiry credentials are renewed.
const RENEWAL_MARGIN: Duration = Duration::from_secs(240);
/// How long before their expiry they are no longer sent.
const EXPIRY_MARGIN: Duration = Duration::from_secs(15);
/// The minimum time between renewals while the credentials are still valid.
const RENEWAL_PAUSE: Duration = Duration::from_secs(30);

/// How long a request waits for its login, which may be waiting for a person.
const LOGIN_TIME_LIMIT: Duration = Duration::from_secs(600);

tokio::task_local! {
    /// Runs while the request of this task waits for credentials.
    static WAITING: Arc<Stopwatch>;
}

/// Awaits a request for at most `limit`, not counting the time in which it waits for a [`provider`]
/// or transfers a large body.
pub async fn timeout<T>(limit: Duration, request: impl Future<Output = T>) -> Option<T> {
    let stopwatch = Arc::new(Stopwatch::default());
    let progress = Arc::new(TransferProgress::new());
    let request = PROGRESS.scope(progress.clone(), request);
    let mut request = std::pin::pin!(WAITING.scope(stopwatch.clone(), request));

    let mut left = limit;
    loop {
        let timed = stopwatch.timeout(left, &mut request);
        let overall = left.saturating_add(LOGIN_TIME_LIMIT);
        if let Ok(Some(output)) = tokio::time::timeout(overall, timed).await {
            return Some(output);
        }

        left = progress.take_earned();
        if left.is_zero() {
            return None;
        }
    }
}

/// A way to get credentials.
#[async_trait]
pub trait Login: Send + Sync + 'static {
    type Credential: Send + Sync + 'static;

    async fn fetch(&self) -> Result<Issued<Self::Credential>, LoginFailure>;
}

pub struct Issued<T> {
    pub(crate) credential: Arc<T>,
    expiry: Option<SystemTime>,
}

impl<T> Issued<T> {
    pub fn until(credential: T, expiry: Option<SystemTime>) -> Self {
        Self {
            credential: Arc::new(credential),
            expiry,
        }
    }

    /// Wraps credentials from a library that has its own cache. The library is asked again for
    /// every request.
    pub fn once(credential: Arc<T>) -> Self {
        Self {
            credential,
            expiry: Some(SystemTime::UNIX_EPOCH),
        }
    }

    /// Whether the credentials are valid for longer than `margin`.
    fn lasts(&self, margin: Duration) -> bool {
        self.expiry
            .is_none_or(|expiry| SystemTime::now() + margin < expiry)
    }
}

/// Wraps a login in a cache that renews its credentials. Nothing is fetched before the first
/// request.
pub fn provider<L: Login>(login: L) -> Arc<dyn CredentialProvider<Credential = L::Credential>> {
    Arc::new(Cache {
        login: Arc::new(login),
        slot: Mutex::new(Slot {
            current: None,
            pending: None,
            next_renewal: SystemTime::UNIX_EPOCH,
        }),
    })
}

struct Cache<L: Login> {
    login: Arc<L>,
    slot: Mutex<Slot<L::Credential>>,
}

struct Slot<T> {
    current: Option<Issued<T>>,
    /// The login runs as a separate task that outlives a timed-out request, so a program that is
    /// waiting for the user is not started twice.
    pending: Option<JoinHandle<Result<Issued<T>, LoginFailure>>>,
    next_renewal: SystemTime,
}

impl<L: Login> Cache<L> {
    fn start(&self) -> JoinHandle<Result<Issued<L::Credential>, LoginFailure>> {
        let login = self.login.clone();
        // The AWS crates log entire requests and responses, including tokens.
        tokio::spawn(async move { login.fetch().await }.with_subscriber(NoSubscriber::new()))
    }

    /// Returns valid credentials. Waits for a login only if there are none.
    ///
    /// From `RENEWAL_MARGIN` before their end, credentials are renewed in the background and still
    /// used. From `EXPIRY_MARGIN` on, requests wait. The running login stays in `pending` while it
    /// is awaited, so that a cancelled request leaves it for the next one.
    async fn get(&self) -> Result<Arc<L::Credential>, LoginFailure> {
        let stopwatch = WAITING.try_with(Arc::clone).unwrap_or_default();
        let _lap = stopwatch.start();
        let slot = &mut *self.slot.lock().await;
        // A failed renewal is retried below.
        if let Some(renewal) = slot.pending.take_if(|pending| pending.is_finished())
            && let Ok(Ok(issued)) = renewal.await
        {
            slot.current = Some(issued);
        }

        // Requests do not wait for a renewal, so a slow login service cannot make the lease expire.
        if let Some(current) = slot
            .current
            .as_ref()
            .filter(|current| current.lasts(EXPIRY_MARGIN))
        {
            if !current.lasts(RENEWAL_MARGIN)
                && slot.pending.is_none()
                && slot.next_renewal <= SystemTime::now()
            {
                slot.pending = Some(self.start());
                slot.next_renewal = SystemTime::now() + RENEWAL_PAUSE;
            }
            return Ok(current.credential.clone());
        }

        let fetched = slot.pending.get_or_insert_with(|| self.start()).await;
        slot.pending = None;
        let issued = fetched.map_err(|_| {
            LoginFailure::permanent("the login ended without a result", "Check the credentials.")
        })??;
        slot.next_renewal = SystemTime::now() + RENEWAL_PAUSE;
        Ok(slot.current.insert(issued).credential.clone())
    }
}

impl<L: Login> fmt::Debug for Cache<L> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Cache")
    }
}

#[async_trait]
impl<L: Login> CredentialProvider for Cache<L> {
    type Credential = L::Credential;

    async fn get_credential(&self) -> object_store::Result<Arc<L::Credential>> {
        self.get()
            .await
            .map_err(|fault| object_store::Error::Generic {
                store: "login",
                source: fault.into(),
            })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use futures::FutureExt as _;

    use super::*;

    /// The lifetime of each credential in seconds, or `None` for a failure. Each credential is the
    /// index of its fetch.
    struct Scripted(&'static [Option<u64>], AtomicUsize);

    #[async_trait]
    impl Login for Scripted {
        type Credential = usize;

        async fn fetch(&self) -> Result<Issued<usize>, LoginFailure> {
            let number = self.1.fetch_add(1, Ordering::Relaxed);
            let seconds = self.0[number].ok_or(LoginFailure::permanent("down", "Wait."))?;
            Ok(Issued::until(
                number,
                Some(SystemTime::now() + Duration::from_secs(seconds)),
            ))
        }
    }

    fn cache(script: &'static [Option<u64>]) -> Cache<Scripted> {
        let slot = Slot {
            current: None,
            pending: None,
            next_renewal: SystemTime::UNIX_EPOCH,
        };
        Cache {
            login: Arc::new(Scripted(script, AtomicUsize::new(0))),
            slot: Mutex::new(slot),
        }
    }

    /// Returns the credentials that a series of requests would use, skipping the pause between
    /// renewals.
    async fn requests(cache: &Cache<Scripted>, count: usize) -> Vec<Option<usize>> {
        let mut used = Vec::new();
        for _ in 0..count {
            used.push(cache.get().await.ok().map(|number| *number));
            cache.slot.lock().await.next_renewal = SystemTime::UNIX_EPOCH;
            tokio::task::yield_now().await;
        }
        used
    }

    #[tokio::test]
    async fn credentials_are_used_while_their_renewal_fails() {
        let cache = cache(&[Some(100), None, Some(3600)]);
        assert_eq!(requests(&cache, 5).await, [0, 0, 0, 2, 2].map(Some));
        assert_eq!(cache.login.1.load(Ordering::Relaxed), 3);
    }

    #[tokio::test]
    async fn expired_credentials_are_not_used_again() {
        assert_eq!(
            requests(&cache(&[Some(1), None, Some(3600)]), 4).await,
            [Some(0), None, Some(2), Some(2)]
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_login_does_not_count_against_the_time_of_a_request() {
        struct Person;

        #[async_trait]
        impl Login for Person {
            type Credential = ();

            async fn fetch(&self) -> Result<Issued<()>, LoginFailure> {
                tokio::time::sleep(Duration::from_secs(50)).await;
                Ok(Issued::until((), None))
            }
        }

        let (credentials, limit) = (provider(Person), Duration::from_secs(10));
        assert!(timeout(limit, credentials.get_credential()).await.is_some());
        assert!(
            timeout(limit, tokio::time::sleep(2 * limit))
                .await
                .is_none()
        );
    }

    #[tokio::test]
    async fn a_request_that_gives_up_leaves_its_login_to_the_next() {
        let cache = cache(&[Some(3600)]);
        assert!(cache.get().now_or_never().is_none());
        assert_eq!(requests(&cache, 1).await, [Some(0)]);
    }
}
