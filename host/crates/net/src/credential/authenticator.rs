//! Keeps the credential of a host current, also while its login service is down.

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use futures::FutureExt as _;
use pravo_model::capability::Host;
use pravo_model::limits::{Limit, Limits};
use tokio::sync::Mutex;
use tokio::time::timeout;

use super::CredentialContext;
use super::resolved::ResolvedCredential;
use crate::error::{Error, ErrorCode, Outage};
use crate::kubeconfig::KubeContext;
use crate::waits::NOTICEABLE;

/// After a source has failed or has been read again because of a rejection, it is not read for this
/// long. Otherwise hundreds of requests could each start a login.
const COOLDOWN: Duration = Duration::from_secs(10);

/// The time between logins while requests are waiting for the end of an outage.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// A renewal is retried for this many times the limit `request-time`.
const RENEWAL_TIME_FACTOR: u32 = 5;

pub(crate) enum CredentialOrigin {
    /// The grants for one host.
    Granted(Vec<Host>),
    Cluster(Box<KubeContext>),
}

pub(crate) struct Authenticator {
    origin: CredentialOrigin,
    state: Mutex<LoginState>,
}

#[derive(Default)]
struct LoginState {
    /// The result of the last login that succeeded.
    credential: Option<Arc<ResolvedCredential>>,
    /// Whether the server has answered that credential with 401.
    is_rejected: bool,
    /// Set if the last login failed.
    failure: Option<Error>,
    cooldown_ends: Option<Instant>,
    /// When a request first had to wait for the present outage. All requests share the time limit.
    waiting_since: Option<Instant>,
}

impl Authenticator {
    pub(crate) fn new(origin: CredentialOrigin) -> Self {
        Self {
            origin,
            state: Mutex::default(),
        }
    }

    /// Returns a valid credential. `refused` is one that the server has answered with 401.
    ///
    /// The lock is held during a login, so concurrent requests wait for it and share its outcome.
    /// `lap` keeps the time spent on an outage from counting against the provider's time limit.
    /// During the cooldown, the result may be the refused credential again, so a caller compares
    /// them before it retries.
    pub(crate) async fn current(
        &self,
        refused: Option<&ResolvedCredential>,
        context: CredentialContext<'_>,
    ) -> Result<Arc<ResolvedCredential>, Error> {
        let mut state = self.state.lock().await;
        if let Some(outcome) = state.reusable(refused) {
            return outcome;
        }
        if refused.is_some() && refused == state.credential.as_deref() {
            state.is_rejected = true;
        }

        // Log in, and keep trying while the login service is out of order.
        let mut lap = None;
        loop {
            let error = match self.attempt(context).await {
                Ok(renewed) => return Ok(state.succeed(renewed, refused.is_some())),
                Err(error) => error,
            };

            let is_first = state.waiting_since.is_none();
            let wait = state.wait_limit(&error, context.limits);
            let Some(limit) = wait else {
                return state.fail(error);
            };
            if context.interrupted().now_or_never().is_some() {
                return state.fail(error);
            }
            if is_first {
                let text = format!("Waiting up to {}s: {error}", limit.as_secs());
                context.sources.waits.announce(&text);
            }
            lap.get_or_insert_with(|| context.sources.logins.start());
            if timeout(RETRY_PAUSE, context.interrupted()).await.is_ok() {
                return state.fail(error);
            }
        }
    }

    /// Logs in once. An interrupt ends only a slow login, because the operations that are still
    /// running may need a new credential.
    async fn attempt(&self, context: CredentialContext<'_>) -> Result<ResolvedCredential, Error> {
        let mut login = Box::pin(async {
            match &self.origin {
                CredentialOrigin::Granted(grants) => context.obtain(grants).await,
                CredentialOrigin::Cluster(cluster) => {
                    cluster.login(context.sources, context.limits).await
                }
            }
        });
        if let Ok(outcome) = timeout(NOTICEABLE, &mut login).await {
            return outcome;
        }

        let _lap = context.sources.logins.start();
        let what = self.origin.describe();
        context
            .sources
            .waits
            .announce_once(&format!("Waiting for the login to {what}."));
        tokio::select! {
            outcome = login => outcome,
            () = context.interrupted() => Err(ErrorCode::Credential
                .because(format!("interrupted while waiting for the login to {what}"))
                .with_outage(Some(Outage::Unreachable))),
        }
    }
}

impl CredentialOrigin {
    /// The host and its credential, as the approval names them.
    fn describe(&self) -> String {
        match self {
            Self::Granted(grants) => {
                let logins: Vec<_> = grants
                    .iter()
                    .flat_map(|grant| {
                        let names = grant.terms().credential_names();
                        names.map(move |name| format!("{grant} with {name}"))
                    })
                    .collect();
                logins.join(" and ")
            }
            Self::Cluster(cluster) => format!("{} with your kubeconfig", cluster.host),
        }
    }
}

impl LoginState {
    /// The outcome that a request gets without a new login, or `None` if it has to log in.
    ///
    /// After a failed login, its error or the still valid credential is reused until the cooldown
    /// ends, unless there is an outage that no request has waited for yet. After a renewal that a
    /// 401 has caused, a further 401 during the cooldown gets the same credential back.
    fn reusable(
        &self,
        refused: Option<&ResolvedCredential>,
    ) -> Option<Result<Arc<ResolvedCredential>, Error>> {
        let is_cooling_down = self.cooldown_ends.is_some_and(|end| Instant::now() < end);
        if let Some(error) = &self.failure {
            let valid = self.still_valid().filter(|valid| refused != Some(valid));
            let has_yet_to_wait =
                valid.is_none() && error.outage().is_some() && self.waiting_since.is_none();
            return (is_cooling_down && !has_yet_to_wait)
                .then(|| valid.ok_or_else(|| error.clone()));
        }

        let credential = self.credential.as_ref()?;
        let is_good = refused != Some(credential)
            && credential
                .renew_at
                .is_none_or(|time| SystemTime::now() < time);
        (is_good || (is_cooling_down && refused.is_some())).then(|| Ok(Arc::clone(credential)))
    }

    /// The last credential, if it has not been rejected and is known not to have expired.
    fn still_valid(&self) -> Option<Arc<ResolvedCredential>> {
        self.credential.clone().filter(|credential| {
            !self.is_rejected
                && credential
                    .valid_until
                    .is_some_and(|end| SystemTime::now() < end)
        })
    }

    /// How long requests wait for this outage in all. `None` if they wait no longer.
    ///
    /// There is no wait if the login was rejected, or while the earlier credential is still valid.
    /// Otherwise the first call starts the clock, even if the limit is zero.
    fn wait_limit(&mut self, error: &Error, limits: &Limits) -> Option<Duration> {
        let outage = error.outage()?;
        if self.still_valid().is_some() {
            return None;
        }

        let factor = match outage {
            _ if self.credential.is_some() => RENEWAL_TIME_FACTOR,
            Outage::Busy => 1,
            // A service that has never answered more likely has another address.
            Outage::Unreachable => 0,
        };
        let waited = self
            .waiting_since
            .get_or_insert_with(Instant::now)
            .elapsed();
        Some(limits.time(Limit::RequestTime) * factor).filter(|limit| waited < *limit)
    }

    fn succeed(
        &mut self,
        mut renewed: ResolvedCredential,
        was_refused: bool,
    ) -> Arc<ResolvedCredential> {
        if let Some(earlier) = &self.credential {
            renewed.keep_hiding(earlier);
        }
        let renewed = Arc::new(renewed);
        *self = Self {
            credential: Some(Arc::clone(&renewed)),
            cooldown_ends: was_refused.then(|| Instant::now() + COOLDOWN),
            ..Self::default()
        };
        renewed
    }

    /// Notes a failed login, and falls back to the earlier credential if that is still valid.
    fn fail(&mut self, mut error: Error) -> Result<Arc<ResolvedCredential>, Error> {
        // This login has worked before, so the provider may try again as after any network failure.
        if error.outage().is_some() && self.credential.is_some() {
            error.code = ErrorCode::Connect;
        }
        self.failure = Some(error.clone());
        self.cooldown_ends = Some(Instant::now() + COOLDOWN);
        self.still_valid().ok_or(error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A credential that is due for renewal, and valid for this long.
    fn due(seconds: u64) -> ResolvedCredential {
        ResolvedCredential {
            renew_at: Some(SystemTime::UNIX_EPOCH),
            valid_until: Some(SystemTime::now() + Duration::from_secs(seconds)),
            ..ResolvedCredential::default()
        }
    }

    #[test]
    fn requests_wait_for_a_renewal_only_without_a_valid_credential() {
        let down = ErrorCode::Credential
            .because("down")
            .with_outage(Some(Outage::Unreachable));
        let (mut state, limits) = (LoginState::default(), Limits::default());
        assert!(state.wait_limit(&down, &limits).is_none());

        let valid = state.succeed(due(3_600), false);
        assert!(state.reusable(None).is_none());
        assert!(state.wait_limit(&down, &limits).is_none());
        assert!(state.fail(down.clone()).is_ok());
        assert!(matches!(state.reusable(None), Some(Ok(_))));
        assert!(state.reusable(Some(&valid)).is_none());

        state.credential = Some(Arc::new(due(0)));
        assert!(state.reusable(None).is_none());
        assert!(state.wait_limit(&down, &limits).is_some());
        assert!(
            state
                .wait_limit(&ErrorCode::Credential.because("denied"), &limits)
                .is_none()
        );
        assert!(state.fail(down).is_err_and(|error| !error.is_refusal()));
    }
}
