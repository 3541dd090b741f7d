//! Passes a streamed body through something that may hold bytes back.

use std::time::Duration;

use bytes::Bytes;
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};

use crate::error::Error;

/// After this much silence, the program is taken to wait for what is being held back.
const PAUSE: Duration = Duration::from_millis(500);

pub(super) type Chunks = BoxStream<'static, Result<Bytes, Error>>;

/// Transforms a streamed body. Each method returns the bytes that can be passed on now.
pub(crate) trait Filter: Sized + Send + 'static {
    /// Takes the next chunk.
    fn push(&mut self, chunk: Bytes) -> Result<Bytes, Error>;

    /// The server has nothing more to say for now.
    fn pause(&mut self) -> Bytes {
        Bytes::new()
    }

    /// The body has ended.
    fn finish(&mut self) -> Result<Bytes, Error>;

    /// The body has broken off.
    fn fail(&mut self, _error: &Error) {}

    /// Passes `body` through this filter.
    fn apply(self, body: Chunks) -> Chunks {
        let next = |left: Option<(Chunks, Self, Duration)>| async move {
            let Some((mut body, mut filter, patience)) = left else {
                return Ok(None);
            };
            let step = match tokio::time::timeout(patience, body.try_next()).await {
                Ok(Ok(Some(chunk))) => (filter.push(chunk)?, Some((body, filter, PAUSE))),
                Ok(Ok(None)) => (filter.finish()?, None),
                Ok(Err(error)) => {
                    filter.fail(&error);
                    return Err(error);
                }
                // A pause is reported once. After that, the next chunk may take any time.
                Err(_) => (filter.pause(), Some((body, filter, Duration::MAX))),
            };
            Ok(Some(step))
        };
        stream::try_unfold(Some((body, self, PAUSE)), next).boxed()
    }
}
