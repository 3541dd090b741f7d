//! The body of a relayed request. A small one is held in memory, where the policy can inspect it. A
//! large one is streamed, unless it has to be hashed or recorded.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Body, Frame, Incoming};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::ApplyCalls;
use crate::connection::client::RequestBody;
use crate::egress::placeholder::{Mark, Scanner};
use crate::error::{Error, ErrorCode};

/// The largest body that the policy inspects. Kubernetes accepts 3 MiB.
const MAX_INSPECTED: u32 = 4 << 20;

/// The largest body that is hashed or recorded. The code of a Lambda function takes up to 67 MiB in
/// Base64.
pub(super) const MAX_HELD: u32 = 128 << 20;

/// The memory for the bodies of one process, as pools of bytes. Requests wait for their share. The
/// pools are separate, so a request that has a share of `inspected` can wait for `held` without a
/// deadlock.
pub(crate) struct BodyBuffers {
    inspected: Arc<Semaphore>,
    held: Arc<Semaphore>,
    pub(super) recorded: Arc<Semaphore>,
}

impl Default for BodyBuffers {
    fn default() -> Self {
        let pool = |bytes: u32| Arc::new(Semaphore::new(bytes as usize));
        Self {
            inspected: pool(16 * MAX_INSPECTED),
            held: pool(2 * MAX_HELD),
            recorded: pool(MAX_HELD),
        }
    }
}

/// Bytes that count against a pool for as long as anything refers to them.
struct CountedBytes {
    bytes: Vec<u8>,
    _share: Option<OwnedSemaphorePermit>,
}

impl AsRef<[u8]> for CountedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

pub(super) struct Upload {
    /// What has been read so far.
    start: Bytes,
    rest: RestOfBody,
    length: Option<u64>,
    is_cut_off: Arc<AtomicBool>,
    streamed_mark: Arc<OnceLock<Mark>>,
}

/// The part of a body that comes after [`Upload::start`].
enum RestOfBody {
    None,
    Unread(Incoming),
    Sent,
}

impl Upload {
    /// Reads the body if it is small.
    pub(super) async fn begin(body: Incoming, buffers: &BodyBuffers) -> Result<Self, Error> {
        let length = body.size_hint().exact();
        let mut upload = Self {
            start: Bytes::new(),
            rest: RestOfBody::Unread(body),
            length,
            is_cut_off: Arc::default(),
            streamed_mark: Arc::default(),
        };
        upload.read(MAX_INSPECTED, &buffers.inspected).await?;
        Ok(upload)
    }

    /// Reads all of the body.
    pub(super) async fn complete(&mut self, buffers: &BodyBuffers) -> Result<Bytes, Error> {
        self.read(MAX_HELD, &buffers.held).await?;
        let too_large = || {
            ErrorCode::TooLarge.because(format!(
                "a body that has to be signed or recorded can have at most {} MiB",
                MAX_HELD >> 20
            ))
        };
        self.whole().ok_or_else(too_large)
    }

    /// The body, if all of it has been read.
    pub(super) fn whole(&self) -> Option<Bytes> {
        matches!(self.rest, RestOfBody::None).then(|| self.start.clone())
    }

    /// Reads until the body ends or turns out to be larger than `most`.
    ///
    /// Nothing is read if the announced length exceeds `most`, so the caller checks `whole`
    /// afterwards. Memory for the whole body, or `most` if its length is unknown, is taken from
    /// `pool` at once, so that no request waits for a pool of which it holds a part. What is not
    /// needed is given back.
    async fn read(&mut self, most: u32, pool: &Arc<Semaphore>) -> Result<(), Error> {
        let expected = match self.length {
            Some(length) => u32::try_from(length).ok().filter(|length| *length <= most),
            None => Some(most),
        };
        let (RestOfBody::Unread(body), Some(expected)) = (&mut self.rest, expected) else {
            return Ok(());
        };

        let mut share = pool
            .clone()
            .acquire_many_owned(expected)
            .await
            .map_err(|error| ErrorCode::Other.because(error.to_string()))?;
        let mut bytes = Vec::from(std::mem::take(&mut self.start));
        if self.length.is_some() {
            bytes.reserve_exact(expected as usize);
        }
        while bytes.len() <= most as usize {
            let Some(frame) = body.frame().await else {
                self.rest = RestOfBody::None;
                break;
            };
            let frame = frame.map_err(|error| {
                ErrorCode::Cancelled
                    .because(format!("the provider did not finish the request: {error}"))
            })?;
            bytes.extend_from_slice(&frame.into_data().unwrap_or_default());
        }

        bytes.shrink_to_fit();
        self.start = Bytes::from_owner(CountedBytes {
            _share: share.split(bytes.len().min(share.num_permits())),
            bytes,
        });
        Ok(())
    }

    /// The body to send, and its length if that is known. A streamed body can be sent only once.
    ///
    /// `apply_calls` is set for a write. Its stream breaks off when the last apply call ends, or
    /// before a mask or a placeholder has been sent in full.
    pub(super) fn body(
        &mut self,
        apply_calls: Option<&ApplyCalls>,
    ) -> Result<(RequestBody, Option<u64>), Error> {
        if let Some(whole) = self.whole() {
            return Ok((
                Full::new(whole).map_err(|never| match never {}).boxed(),
                Some(self.start.len() as u64),
            ));
        }

        let RestOfBody::Unread(rest) = std::mem::replace(&mut self.rest, RestOfBody::Sent) else {
            return Err(ErrorCode::Connect.because(
                "the server did not accept the request; it may be overloaded or shutting down",
            ));
        };

        // Fail instead of sending the chunk that completes a mask or a placeholder.
        let mut scanner = apply_calls.map(|_| Scanner::default());
        let streamed_mark = self.streamed_mark.clone();
        let unless_marked = move |chunk: Bytes| {
            let mark = scanner
                .as_mut()
                .and_then(|scanner| scanner.push(&chunk))
                .map(|mark| streamed_mark.get_or_init(|| mark));
            std::future::ready(if mark.is_some() {
                Err(io::Error::from(io::ErrorKind::InvalidData))
            } else {
                Ok(chunk)
            })
        };

        // A write ends with the last apply call. A read is never cut off.
        let apply_calls = apply_calls.cloned();
        let is_cut_off = self.is_cut_off.clone();
        let ended = async move {
            match apply_calls {
                Some(apply_calls) => apply_calls.ended().await,
                None => std::future::pending().await,
            }
            is_cut_off.store(true, Ordering::SeqCst);
        };
        let chunks = stream::iter([Ok(std::mem::take(&mut self.start))])
            .chain(rest.into_data_stream().map_err(io::Error::other));

        // The error keeps a body of unknown length from ending as if it were complete.
        let is_cut_off = self.is_cut_off.clone();
        let failure = stream::iter([()]).filter_map(move |()| {
            std::future::ready(
                is_cut_off
                    .load(Ordering::SeqCst)
                    .then(|| Err(io::Error::from(io::ErrorKind::PermissionDenied))),
            )
        });

        let frames = chunks
            .and_then(unless_marked)
            .take_until(ended)
            .chain(failure)
            .map_ok(Frame::data);
        Ok((BodyExt::boxed(StreamBody::new(frames)), self.length))
    }

    /// The mark in what has been read so far.
    pub(super) fn mark(&self) -> Option<Mark> {
        Mark::find(&self.start)
    }

    /// The mark at which the body broke off.
    pub(super) fn streamed_mark(&self) -> Option<Mark> {
        self.streamed_mark.get().copied()
    }

    /// Whether the body broke off because the last apply call ended.
    pub(super) fn was_cut_off(&self) -> bool {
        self.is_cut_off.load(Ordering::SeqCst)
    }
}
