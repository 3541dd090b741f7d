//! The operator's credentials. Each is obtained for the first request, and again when it expires or the server rejects it.
//!
//! No type that holds a secret implements `Debug`.

mod files;
pub(crate) mod resolved;
mod sigv4;
pub(crate) mod source;
pub(crate) mod stopwatch;

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use pravo_model::capability::Credential;
use tokio::sync::Mutex;

pub use self::files::{CredentialFiles, expand_variables, paths_in};
use self::resolved::Resolved;
use self::sigv4::Signer;
use self::source::Sources;
use crate::aws::Keys;
use crate::connection::tls::Identity;
use crate::error::{Error, ErrorCode};
use crate::kubeconfig::KubeContext;
use pravo_model::limits::Limits;

/// After a source has failed or has been read again because of a rejection, it is not read for this long. Otherwise hundreds of requests
/// could each start a login.
const COOLDOWN: Duration = Duration::from_secs(10);

pub(crate) enum Origin {
    Granted(Credential),
    Cluster(Box<KubeContext>),
}

async fn obtain(granted: &Credential, sources: &Sources, limits: &Limits) -> Result<Resolved, Error> {
    let read = |source| sources.read("credential", source, limits);
    let mut credential = Resolved::default();
    match granted {
        Credential::Bearer(token) => credential.bearer(&read(token).await?)?,
        Credential::Basic { user, password } => credential.basic(user, &read(password).await?)?,
        Credential::Header { name, value } => credential.secret_header(name, read(value).await?.trim())?,
        Credential::Tls { certificate, key } => {
            credential.identity = Some(Identity::new(&read(certificate).await?, &read(key).await?));
        }
        Credential::Aws { region, service, keys } => {
            let keys = match keys {
                Some(source) => Keys::from_json(&read(source).await?),
                None => Keys::from_environment(&sources.environment),
            };
            let keys = keys.map_err(|reason| ErrorCode::Credential.because(reason))?;
            credential.expire_at(keys.expiration.as_deref());
            credential.hide(keys.session_token.as_deref().unwrap_or_default());
            credential.signer = Some(Signer::new(region, service, keys));
        }
    }
    Ok(credential)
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
        Self { origin, last: Mutex::default() }
    }

    /// Returns a valid credential. `refused` is one that the server has answered with 401.
    pub(crate) async fn current(&self, refused: Option<&Resolved>, sources: &Sources, limits: &Limits) -> Result<Arc<Resolved>, Error> {
        let mut last = self.last.lock().await;
        let is_good = |credential: &Arc<Resolved>| refused != Some(credential) && credential.renew_at.is_none_or(|time| SystemTime::now() < time);
        let is_cooling_down = |last: &Obtained| Instant::now() < last.cooldown_ends && (refused.is_some() || last.outcome.is_err());
        if let Some(last) = last.as_ref().filter(|last| last.outcome.as_ref().is_ok_and(is_good) || is_cooling_down(last)) {
            return last.outcome.clone();
        }
        let outcome = match &self.origin {
            Origin::Granted(credential) => obtain(credential, sources, limits).await,
            Origin::Cluster(context) => context.login(sources, limits).await,
        };
        let cooldown = if outcome.is_err() || refused.is_some() { COOLDOWN } else { Duration::ZERO };
        last.insert(Obtained { outcome: outcome.map(Arc::new), cooldown_ends: Instant::now() + cooldown }).outcome.clone()
    }
}
