//! Records requests and plays them back.
//!
//! A secret that a service issues is known to be one only after the provider has returned it. So
//! exchanges stay in memory until [`RecordingSession::save`] masks and writes all of them.
//!
//! | Question | Module |
//! |---|---|
//! | What does a line of a recording hold? | `format` |
//! | When is a file replaced? | `recording`, and `volatile` for the headers that do not count |
//! | What do the recordings of one test share? | `session` |
//! | Which recorded exchange answers a request? | `playback`, and `outline` for AWS |
//! | Which secrets has the run seen, and when? | `known_secrets` |
//! | How are secrets removed? | `masking` |
//! | What takes the place of a secret that the replay also has? | `stand_ins` |
//! | What takes the place of a secret that the service has issued? | `surrogates` |

mod format;
mod known_secrets;
mod masking;
mod outline;
mod playback;
mod recording;
mod session;
mod stand_ins;
mod surrogates;
#[cfg(test)]
mod tests;
mod volatile;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};

use self::format::{Content, Outcome};
pub use self::format::{Exchange, RecordedRequest};
use self::playback::Playback;
pub use self::recording::Recording;
pub use self::session::{RecordingSession, SaveError};
use super::policy::CheckedRequest;
use super::{Body, Response};
use crate::error::Error;
use crate::lock;

/// The method under which a request for certificates is recorded.
const HANDSHAKE: &str = "TLS";

/// Records the requests and responses of one command, or plays them back without a network. Grants
/// are enforced either way. Clones share their exchanges.
#[derive(Clone)]
pub struct Cassette {
    session: RecordingSession,
    mode: CassetteMode,
}

#[derive(Clone)]
enum CassetteMode {
    /// With the position of this cassette among those that its session records.
    Recording(usize),
    Playing(Arc<Mutex<Playback>>),
}

impl Cassette {
    /// Whether responses come from a recording.
    pub fn is_playing(&self) -> bool {
        matches!(self.mode, CassetteMode::Playing(_))
    }

    /// The exchanges so far. Those that were played back are as their recording has them. Those
    /// that were recorded still have their secrets, and must not be shown.
    pub fn exchanges(&self) -> Vec<Exchange> {
        match &self.mode {
            CassetteMode::Recording(position) => self.session.recorded(*position),
            CassetteMode::Playing(playback) => lock(playback).played.clone(),
        }
    }

    /// Returns the response to a request. `live` is not awaited during playback.
    pub(super) async fn exchange(
        &self,
        request: &CheckedRequest,
        live: impl Future<Output = Result<Response, Error>>,
    ) -> Result<Response, Error> {
        let (body, file) = match &request.body {
            Body::Bytes(bytes) => (Content::of(bytes), None),
            Body::File(path) => (Content::of(&[]), Some(path.clone())),
        };
        let target = request
            .headers
            .get("x-amz-target")
            .and_then(|target| target.to_str().ok())
            .map(str::to_owned);
        let login = request
            .route
            .host
            .terms()
            .provider_login()
            .map(|login| login.settings.clone())
            .unwrap_or_default();
        let sent = RecordedRequest {
            method: request.method.to_string(),
            url: request.url.to_string(),
            body,
            file,
            target,
            login,
        };

        match &self.mode {
            CassetteMode::Playing(playback) => self
                .play(playback, &sent, request.aws_scope.is_some())?
                .into_response(),
            CassetteMode::Recording(position) => {
                let result = live.await;
                let outcome = result
                    .as_ref()
                    .map_or_else(Outcome::of_error, Outcome::of_response);
                self.session.append(*position, sent, outcome);
                result
            }
        }
    }

    /// Like [`Cassette::exchange`], for a server's certificates.
    pub(super) async fn certificates(
        &self,
        request: &CheckedRequest,
        verify: bool,
        live: impl Future<Output = Result<Vec<Vec<u8>>, Error>>,
    ) -> Result<Vec<Vec<u8>>, Error> {
        let body = Content::of(if verify { b"verified" } else { b"unverified" });
        let sent = RecordedRequest {
            method: HANDSHAKE.to_owned(),
            url: request.url.to_string(),
            body,
            file: None,
            target: None,
            login: BTreeMap::new(),
        };

        match &self.mode {
            CassetteMode::Playing(playback) => {
                self.play(playback, &sent, false)?.into_certificates()
            }
            CassetteMode::Recording(position) => {
                let result = live.await;
                let outcome = match &result {
                    Ok(chain) => {
                        Outcome::Certificates(chain.iter().map(|der| Content::of(der)).collect())
                    }
                    Err(error) => Outcome::of_error(error),
                };
                self.session.append(*position, sent, outcome);
                result
            }
        }
    }

    fn play(
        &self,
        playback: &Mutex<Playback>,
        sent: &RecordedRequest,
        is_for_aws: bool,
    ) -> Result<Outcome, Error> {
        self.session
            .with_stand_ins(|stand_ins| lock(playback).answer(sent, is_for_aws, stand_ins))
    }
}

/// Leaves out the exchanges, which may hold secrets.
impl fmt::Debug for Cassette {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cassette").finish_non_exhaustive()
    }
}
