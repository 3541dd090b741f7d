//! The operator's credentials. Each is obtained for the first request, and again when it expires or
//! the server rejects it.
//!
//! No type that holds a secret implements `Debug`.

mod aws;
mod files;
mod github;
mod granted;
mod jwt;
mod login;
mod oauth;
pub(crate) mod resolved;
pub(crate) mod sigv4;
pub(crate) mod source;
pub(crate) mod stopwatch;
mod vault;

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use pravo_model::capability::Host;
use tokio::sync::Mutex;

pub use self::files::{CredentialFiles, expand_variables, paths_in};
pub use self::github::GithubApp;
pub(crate) use self::granted::Context;
pub use self::login::{Login, Secret};
pub(crate) use self::oauth::TokenClient;
pub use self::resolved::MIN_HIDDEN;
use self::resolved::Resolved;
pub use self::vault::{AuthMethod, VaultLogin, VaultToken};
use crate::error::Error;
use crate::kubeconfig::KubeContext;

/// After a source has failed or has been read again because of a rejection, it is not read for this
/// long. Otherwise hundreds of requests could each start a login.
const COOLDOWN: Duration = Duration::from_secs(10);

pub(crate) enum Origin {
    /// The grants for one host.
    Granted(Vec<Host>),
    Cluster(Box<KubeContext>),
}

struct Obtained {
    outcome: Result<Arc<Resolved>, Error>,
    cooldown_ends: Instant,
}

pub(crate) struct Authenticator {
    origin: Origin,
    last: Mutex<Option<Obtained>>,
}

impl Authenticator {
    pub(crate) fn new(origin: Origin) -> Self {
        Self {
            origin,
            last: Mutex::default(),
        }
    }

    /// Returns a valid credential. `refused` is one that the server has answered with 401.
    pub(crate) async fn current(
        &self,
        refused: Option<&Resolved>,
        context: Context<'_>,
    ) -> Result<Arc<Resolved>, Error> {
        let mut last = self.last.lock().await;
        let is_good = |credential: &Arc<Resolved>| {
            refused != Some(credential)
                && credential
                    .renew_at
                    .is_none_or(|time| SystemTime::now() < time)
        };
        let is_cooling_down = |last: &Obtained| {
            Instant::now() < last.cooldown_ends && (refused.is_some() || last.outcome.is_err())
        };
        if let Some(last) = last
            .as_ref()
            .filter(|last| last.outcome.as_ref().is_ok_and(is_good) || is_cooling_down(last))
        {
            return last.outcome.clone();
        }
        let mut outcome = match &self.origin {
            Origin::Granted(grants) => context.obtain(grants).await,
            Origin::Cluster(cluster) => cluster.login(context.sources, context.limits).await,
        };
        if let (
            Ok(renewed),
            Some(Obtained {
                outcome: Ok(earlier),
                ..
            }),
        ) = (&mut outcome, &*last)
        {
            renewed.keep_hiding(earlier);
        }
        let cooldown = if outcome.is_err() || refused.is_some() {
            COOLDOWN
        } else {
            Duration::ZERO
        };
        last.insert(Obtained {
            outcome: outcome.map(Arc::new),
            cooldown_ends: Instant::now() + cooldown,
        })
        .outcome
        .clone()
    }
}
