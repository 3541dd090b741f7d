//! Records requests and plays them back.

mod format;
mod outline;
mod stand_ins;

use std::collections::{BTreeMap, HashMap};
use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::sync::Mutex;

use super::policy::{self, CheckedRequest};
use super::{Body, Response};
use crate::error::{Error, ErrorCode};
use crate::lock;
use format::{Content, Exchange, Outcome, RecordedRequest};
use stand_ins::StandIns;

const MAX_CASSETTE: u64 = 256 << 20;

/// The method under which a request for certificates is recorded.
const HANDSHAKE: &str = "TLS";

/// The recorded exchanges of each request, by their position in the file. A key has the secrets put
/// back, so that it equals the request that a provider sends. The exchanges keep their stand-ins.
type Exchanges = HashMap<RecordedRequest, BTreeMap<usize, Exchange>>;

/// Records requests and responses, plays them back without a network, or both. Grants are enforced
/// either way.
#[derive(Debug)]
pub struct Cassette {
    playing: Option<Mutex<Exchanges>>,
    recording: Option<Mutex<File>>,
    stand_ins: Mutex<StandIns>,
}

impl Cassette {
    /// Starts a recording in a file that only its owner can read.
    ///
    /// # Errors
    /// If the file cannot be created.
    pub fn record(path: &Path) -> io::Result<Self> {
        Self {
            playing: None,
            recording: None,
            stand_ins: Mutex::new(StandIns::new()),
        }
        .recording_to(path)
    }

    /// Opens a recording. Identical requests get their responses in the recorded order, and after
    /// that the last one is repeated.
    ///
    /// # Errors
    /// If the file cannot be read, or is not a recording.
    pub fn play(path: &Path) -> io::Result<Self> {
        Ok(Self {
            playing: Some(Mutex::new(read_exchanges(path)?)),
            recording: None,
            stand_ins: Mutex::new(StandIns::new()),
        })
    }

    /// Also records what is played back.
    ///
    /// # Errors
    /// If the file cannot be created.
    pub fn recording_to(self, path: &Path) -> io::Result<Self> {
        let file = File::options()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(path)?;
        Ok(Self {
            recording: Some(Mutex::new(file)),
            ..self
        })
    }

    /// Lists the write requests that are in `recorded` but not in `played`.
    ///
    /// # Errors
    /// As for [`Cassette::play`].
    pub fn missing_writes(recorded: &Path, played: &Path) -> io::Result<Vec<String>> {
        let played = read_exchanges(played)?;
        let writes = read_exchanges(recorded)?
            .into_keys()
            .filter(|request| !matches!(&*request.method, "GET" | "HEAD" | "OPTIONS" | HANDSHAKE));
        let mut missing: Vec<_> = writes
            .filter(|write| !played.contains_key(write))
            .map(|write| policy::describe(&write.method, &write.url))
            .collect();
        missing.sort();
        Ok(missing)
    }

    /// Whether responses come from a recording.
    pub fn is_playing(&self) -> bool {
        self.playing.is_some()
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

        self.learn_secrets();
        let request = self.as_recorded(sent, request.aws_scope.is_some());
        if let Some(recorded) = self.next_recorded(&request)? {
            return self.replay(recorded)?.into_response();
        }

        let result = live.await;
        self.append(request, result.as_ref().map(Outcome::of_response))
            .and(result)
    }

    /// Like [`Cassette::exchange`], for a server's certificates.
    pub(super) async fn certificates(
        &self,
        request: &CheckedRequest,
        verify: bool,
        live: impl Future<Output = Result<Vec<Vec<u8>>, Error>>,
    ) -> Result<Vec<Vec<u8>>, Error> {
        let body = Content::of(if verify { b"verified" } else { b"unverified" });
        let request = RecordedRequest {
            method: HANDSHAKE.to_owned(),
            url: request.url.to_string(),
            body,
            file: None,
            target: None,
            login: BTreeMap::new(),
        };

        self.learn_secrets();
        if let Some(recorded) = self.next_recorded(&request)? {
            return self.replay(recorded)?.into_certificates();
        }

        let result = live.await;
        self.append(
            request,
            result.as_ref().map(|chain| {
                Outcome::Certificates(chain.iter().map(|der| Content::of(der)).collect())
            }),
        )
        .and(result)
    }

    /// Requests to AWS vary from one run to the next, and so does the order of a JSON object that
    /// comes from a hash map. If the recording lacks `sent`, but has exactly one request that
    /// resembles it, returns that request. Otherwise returns `sent`.
    fn as_recorded(&self, sent: RecordedRequest, is_for_aws: bool) -> RecordedRequest {
        let Some(exchanges) = self.playing.as_ref().map(lock) else {
            return sent;
        };
        if exchanges.contains_key(&sent) {
            return sent;
        }

        // If several recorded requests resemble this one, picking the wrong one would describe
        // another object.
        let mut similar = exchanges.keys().filter(|recorded| {
            if is_for_aws || sent.target.is_some() {
                recorded.resembles(&sent)
            } else {
                recorded.has_same_json(&sent)
            }
        });
        match (similar.next(), similar.next()) {
            (Some(only), None) => only.clone(),
            _ => sent,
        }
    }

    /// The next recorded exchange of a request, or `None` if nothing is being played back.
    fn next_recorded(&self, request: &RecordedRequest) -> Result<Option<Exchange>, Error> {
        let Some(mut exchanges) = self.playing.as_ref().map(lock) else {
            return Ok(None);
        };
        if let Some(left) = exchanges.get_mut(request) {
            return Ok(if left.len() > 1 {
                left.pop_first().map(|(_, exchange)| exchange)
            } else {
                left.values().next().cloned()
            });
        }

        let has_url = exchanges
            .keys()
            .any(|known| known.method == request.method && known.url == request.url);
        let difference = if has_url {
            "to this URL with this body"
        } else {
            "with this method and URL"
        };
        Err(ErrorCode::Other.because(format!(
            "the recording has no request {difference}; record again"
        )))
    }

    /// Puts the secrets that have become known back into the requests that are expected.
    fn learn_secrets(&self) {
        let mut stand_ins = lock(&self.stand_ins);
        if stand_ins.update()
            && let Some(mut exchanges) = self.playing.as_ref().map(lock)
        {
            for (request, left) in std::mem::take(&mut *exchanges) {
                let request = request.map_text(|text| stand_ins.restore(text));
                exchanges.entry(request).or_default().extend(left);
            }
        }
    }

    /// Returns the outcome of a recorded exchange, with its secrets put back. If a new recording is
    /// being made, the exchange is copied to it unchanged, so that the two files can be compared.
    fn replay(&self, exchange: Exchange) -> Result<Outcome, Error> {
        self.write(&exchange)?;
        let stand_ins = lock(&self.stand_ins);
        Ok(exchange.outcome.map_text(|text| stand_ins.restore(text)))
    }

    /// Records an exchange, with stand-ins for its secrets.
    fn append(
        &self,
        request: RecordedRequest,
        outcome: Result<Outcome, &Error>,
    ) -> Result<(), Error> {
        let outcome = outcome.unwrap_or_else(|error| Outcome::Error {
            code: error.code,
            message: error.message.clone(),
        });
        let stand_ins = lock(&self.stand_ins);
        self.write(&Exchange {
            request: request.map_text(|text| stand_ins.mask(text)),
            outcome: outcome.map_text(|text| stand_ins.mask(text)),
        })
    }

    fn write(&self, exchange: &Exchange) -> Result<(), Error> {
        let Some(file) = &self.recording else {
            return Ok(());
        };
        let write = || writeln!(lock(file), "{}", serde_json::to_string(exchange)?);
        write().map_err(|error| {
            ErrorCode::Other.because(format!(
                "it cannot be recorded: {}",
                pravo_diag::reason(&error)
            ))
        })
    }
}

fn read_exchanges(path: &Path) -> io::Result<Exchanges> {
    let text = pravo_files::read_text(path, MAX_CASSETTE)?;
    let lines = serde_json::Deserializer::from_str(&text).into_iter();

    let mut exchanges = Exchanges::new();
    for (position, exchange) in lines.enumerate() {
        let exchange: Exchange = exchange.map_err(|error| {
            io::Error::other(format!(
                "each line must be one recorded exchange in JSON: {error}"
            ))
        })?;
        exchanges
            .entry(exchange.request.clone())
            .or_default()
            .insert(position, exchange);
    }
    Ok(exchanges)
}
