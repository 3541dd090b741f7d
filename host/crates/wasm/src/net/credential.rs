//! The operator's credentials: obtained at the first request, and again when they expire or the server refuses them.
//!
//! No type that holds a secret implements `Debug`.

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use pravo_model::capability::Credential;
use tokio::sync::Mutex;

use super::aws::{Keys, Signer};
use super::error::Error;
use super::kubeconfig::KubeContext;
use super::proof::Proof;
use super::secret::Sources;
use super::tls::Identity;
use crate::limits::Limits;

/// A source that failed, or was just asked anew, is left alone this long: hundreds of requests must not each start a login.
const REST: Duration = Duration::from_secs(10);

pub(super) enum Login {
    Granted(Credential),
    Cluster(Box<KubeContext>),
}

async fn obtain(credential: &Credential, sources: &Sources, limits: &Limits) -> Result<Proof, Error> {
    let read = |source| sources.read("credential", source, limits);
    let mut proof = Proof::default();
    match credential {
        Credential::Bearer(token) => proof.bearer(&read(token).await?)?,
        Credential::Basic { user, password } => proof.basic(user, &read(password).await?)?,
        Credential::Header { name, value } => proof.secret_header(name, read(value).await?.trim())?,
        Credential::Tls { certificate, key } => {
            proof.identity = Some(Identity { certificate: read(certificate).await?.into(), key: read(key).await?.into() });
        }
        Credential::Aws { region, service, keys } => {
            let keys = match keys {
                Some(source) => Keys::from_json(&read(source).await?)?,
                None => Keys::from_environment()?,
            };
            proof.expire_at(keys.expiration.as_deref());
            proof.hide(keys.session_token.as_deref().unwrap_or_default());
            proof.signer = Some(Signer::new(region, service, keys));
        }
    }
    Ok(proof)
}

struct Obtained {
    outcome: Result<Arc<Proof>, Error>,
    rests_until: Instant,
}

pub(super) struct Authenticator {
    login: Login,
    last: Mutex<Option<Obtained>>,
}

impl Authenticator {
    pub(super) fn new(login: Login) -> Self {
        Self { login, last: Mutex::default() }
    }

    /// The current proof. `refused` is one that the server answered with 401.
    pub(super) async fn proof(&self, refused: Option<&Proof>, sources: &Sources, limits: &Limits) -> Result<Arc<Proof>, Error> {
        let mut last = self.last.lock().await;
        let is_good = |proof: &Arc<Proof>| refused != Some(proof) && proof.renew_at.is_none_or(|time| SystemTime::now() < time);
        let rests = |last: &Obtained| Instant::now() < last.rests_until && (refused.is_some() || last.outcome.is_err());
        if let Some(last) = last.as_ref().filter(|last| last.outcome.as_ref().is_ok_and(is_good) || rests(last)) {
            return last.outcome.clone();
        }
        let outcome = match &self.login {
            Login::Granted(credential) => obtain(credential, sources, limits).await,
            Login::Cluster(context) => context.login(sources, limits).await,
        };
        let rest = if outcome.is_err() || refused.is_some() { REST } else { Duration::ZERO };
        last.insert(Obtained { outcome: outcome.map(Arc::new), rests_until: Instant::now() + rest }).outcome.clone()
    }
}
