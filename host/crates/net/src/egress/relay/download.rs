//! The response to a relayed request. Its bytes arrive as the server has sent them, unless they contain a credential.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use async_compression::tokio::bufread::GzipDecoder;
use bytes::Bytes;
use futures::stream::{self, BoxStream};
use futures::{FutureExt, StreamExt, TryStreamExt};
use http::Method;
use http::header::{CONTENT_ENCODING, CONTENT_LENGTH, HeaderName, TRANSFER_ENCODING};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use tokio::time::{Instant, timeout_at};
use tokio_util::io::{ReaderStream, StreamReader};

use super::mask::{GzipScanner, Masker};
use super::upload::MAX_HELD;
use crate::egress::policy::{self, Checked};
use crate::egress::{CHUNK, Headers, Network, Response, response};
use crate::error::{Error, ErrorCode};

/// How much of a compressed body is searched before the response begins, and how long that may take. If there is a credential in that
/// part, the body can still be decoded and masked.
const PREVIEW: usize = 256 << 10;
const PREVIEW_TIME: Duration = Duration::from_secs(1);

type Chunks = BoxStream<'static, Result<Bytes, Error>>;

/// A response that has begun.
pub(crate) struct Download {
    /// The status and the headers.
    pub(crate) head: Response,
    pub(crate) body: Chunks,
}

impl Download {
    pub(super) async fn open(incoming: http::Response<Incoming>, method: &Method, hidden: Vec<String>) -> Result<Self, Error> {
        let ((parts, body), masker) = (incoming.into_parts(), Masker::new(hidden));
        let masked = |value: &[u8]| masker.mask(value).unwrap_or_else(|| value.to_vec());
        let headers: Headers = parts.headers.iter().map(|(name, value)| (name.to_string(), masked(value.as_bytes()))).collect();
        policy::check_size(&headers)?;
        let head = Response { status: parts.status.as_u16(), headers, body: Vec::new() };
        let mut download = Self { head, body: body.into_data_stream().map_err(|error| Error::receiving(io::Error::other(error))).fuse().boxed() };
        if parts.headers.contains_key(TRANSFER_ENCODING) {
            download.remove(&CONTENT_LENGTH);
        }
        Ok(match masker.has_secrets() && method != Method::HEAD {
            true if response::is_gzip(&parts.headers) => download.searched(masker).await,
            true => download.masked(masker),
            false => download,
        })
    }

    /// A response from a recording, which may hold only the start of its body.
    pub(super) fn played(mut head: Response, method: &Method) -> Self {
        let body = Bytes::from(std::mem::take(&mut head.body));
        let length = body.len().to_string();
        let mut download = Self { head, body: stream::iter([Ok(body)]).boxed() };
        if method != Method::HEAD {
            download.remove(&CONTENT_LENGTH);
            download.head.headers.push((CONTENT_LENGTH.to_string(), length.into()));
        }
        download
    }

    fn remove(&mut self, header: &HeaderName) {
        self.head.headers.retain(|(name, _)| name != header.as_str());
    }

    fn masked(mut self, masker: Masker) -> Self {
        if !masker.keeps_length() {
            self.remove(&CONTENT_LENGTH);
        }
        Self { body: filtered(self.body, masker, |masker, chunk| Ok(masker.push(chunk)), |masker| Ok(masker.finish())), ..self }
    }

    async fn searched(mut self, masker: Masker) -> Self {
        let (mut scanner, deadline) = (GzipScanner::new(masker.clone()), Instant::now() + PREVIEW_TIME);
        let (mut read, mut passed, mut size) = (Vec::new(), Vec::new(), 0);
        while size < PREVIEW
            && let Ok(Some(chunk)) = timeout_at(deadline, self.body.next()).await
        {
            read.push(chunk.clone());
            size += chunk.as_ref().map_or(PREVIEW, Bytes::len);
            match chunk.map(|chunk| scanner.push(&chunk)) {
                Ok(Err(_)) => return Self { body: stream::iter(read).chain(self.body).boxed(), ..self }.decoded().masked(masker),
                outcome => passed.push(outcome.flatten()),
            }
        }
        let rest = filtered(self.body, scanner, |scanner, chunk| scanner.push(&chunk), |scanner| Ok(scanner.finish()));
        Self { body: stream::iter(passed).chain(rest).boxed(), ..self }
    }

    fn decoded(mut self) -> Self {
        self.remove(&CONTENT_ENCODING);
        self.remove(&CONTENT_LENGTH);
        let mut decoder = GzipDecoder::new(StreamReader::new(self.body.map_err(io::Error::other)));
        decoder.multiple_members(true);
        Self { body: ReaderStream::with_capacity(decoder, CHUNK).map_err(Error::receiving).boxed(), ..self }
    }

    /// Adds the exchange to the network's cassette when the body ends, or when the program stops reading it.
    pub(super) fn recorded(self, network: Arc<Network>, request: Checked) -> Self {
        let response = Response { status: self.head.status, headers: self.head.headers.clone(), body: Vec::new() };
        let length = self.head.header(CONTENT_LENGTH.as_str()).and_then(|length| length.parse().ok());
        let recorder = Recorder { network, request, length, response: Some(response) };
        Self { body: filtered(self.body, recorder, Recorder::push, |recorder| recorder.finish().map(|()| Bytes::new())), ..self }
    }
}

/// Passes each chunk through `push`, and ends with the result of `finish`.
fn filtered<S: Send + 'static>(
    body: Chunks,
    state: S,
    push: fn(&mut S, Bytes) -> Result<Bytes, Error>,
    finish: fn(&mut S) -> Result<Bytes, Error>,
) -> Chunks {
    let next = move |left: Option<(Chunks, S)>| async move {
        let Some((mut body, mut state)) = left else { return Ok(None) };
        Ok(Some(match body.try_next().await? {
            Some(chunk) => (push(&mut state, chunk)?, Some((body, state))),
            None => (finish(&mut state)?, None),
        }))
    };
    stream::try_unfold(Some((body, state)), next).boxed()
}

struct Recorder {
    network: Arc<Network>,
    request: Checked,
    length: Option<usize>,
    /// `None` once it has been recorded.
    response: Option<Response>,
}

impl Recorder {
    fn push(&mut self, chunk: Bytes) -> Result<Bytes, Error> {
        let Some(response) = &mut self.response else { return Ok(chunk) };
        if response.body.len() + chunk.len() > MAX_HELD as usize {
            self.response = None;
            return Err(ErrorCode::TooLarge.because(format!("a response that is recorded can have at most {} MiB", MAX_HELD >> 20)));
        }
        response.body.extend_from_slice(&chunk);
        // Nobody asks for the end of a body whose length is known.
        if self.length == Some(response.body.len()) {
            self.finish()?;
        }
        Ok(chunk)
    }

    fn finish(&mut self) -> Result<(), Error> {
        let (Some(response), Some(cassette)) = (self.response.take(), self.network.cassette()) else { return Ok(()) };
        cassette.exchange(&self.request, async { Ok(response) }).now_or_never().transpose().map(drop)
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        if let Err(error) = self.finish() {
            tracing::warn!("{error}");
        }
    }
}
