//! Adds a streamed exchange to the cassette when its body ends, or when the program stops reading
//! it.

use std::sync::Arc;

use bytes::Bytes;
use futures::FutureExt;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::filter::Filter;
use super::upload::MAX_HELD;
use super::{BodyBuffers, Download};
use crate::egress::policy::CheckedRequest;
use crate::egress::{Network, Response};
use crate::error::{Error, ErrorCode};
use pravo_model::opaque_arc::OpaqueArc;

/// Wraps a download so that its body is recorded as it passes.
pub(super) fn recorded(
    download: Download,
    network: OpaqueArc<Network>,
    request: CheckedRequest,
    buffers: &BodyBuffers,
) -> Download {
    let Download { head, body } = download;
    let response = Some(Response {
        status: head.status,
        headers: head.headers.clone(),
        body: Vec::new(),
    });
    let length = head
        .header("content-length")
        .and_then(|length| length.parse().ok());
    let recorder = ResponseRecorder {
        network,
        request,
        length,
        response,
        pool: buffers.recorded.clone(),
        share: None,
    };
    Download {
        head,
        body: recorder.apply(body),
    }
}

struct ResponseRecorder {
    network: OpaqueArc<Network>,
    request: CheckedRequest,
    /// The announced length of the body.
    length: Option<usize>,
    /// `None` once it has been recorded.
    response: Option<Response>,
    pool: Arc<Semaphore>,
    /// The part of `pool` that the body takes up so far.
    share: Option<OwnedSemaphorePermit>,
}

impl Filter for ResponseRecorder {
    fn push(&mut self, chunk: Bytes) -> Result<Bytes, Error> {
        let Some(response) = &mut self.response else {
            return Ok(chunk);
        };
        let Ok(more) = self
            .pool
            .clone()
            .try_acquire_many_owned(u32::try_from(chunk.len()).unwrap_or(u32::MAX))
        else {
            self.response = None;
            return Err(ErrorCode::TooLarge.because(format!(
                "the responses that are being recorded can have at most {} MiB",
                MAX_HELD >> 20
            )));
        };
        match &mut self.share {
            Some(share) => share.merge(more),
            None => self.share = Some(more),
        }
        response.body.extend_from_slice(&chunk);
        // Nobody asks for the end of a body whose length is known.
        if self.length == Some(response.body.len()) {
            self.finish()?;
        }
        Ok(chunk)
    }

    fn finish(&mut self) -> Result<Bytes, Error> {
        self.record(Ok).map(|()| Bytes::new())
    }

    /// Records the error, because the part that has arrived would be played back as if it were
    /// complete.
    fn fail(&mut self, error: &Error) {
        let _ = self.record(|_| Err(error.clone()));
    }
}

impl ResponseRecorder {
    fn record(
        &mut self,
        outcome: impl FnOnce(Response) -> Result<Response, Error>,
    ) -> Result<(), Error> {
        let (Some(response), Some(cassette)) = (self.response.take(), self.network.cassette())
        else {
            return Ok(());
        };
        cassette
            .exchange(&self.request, async { outcome(response) })
            .now_or_never()
            .transpose()
            .map(drop)
    }
}

impl Drop for ResponseRecorder {
    fn drop(&mut self) {
        if let Err(error) = self.finish() {
            tracing::warn!("{error}");
        }
    }
}
