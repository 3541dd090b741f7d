//! Captures a guest's output. Only the end is kept, and it is shown if the guest crashes. Standard
//! error also goes to the log.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

use bytes::Bytes;
use wasmtime_wasi::async_trait;
use wasmtime_wasi::cli::{IsTerminal, StdoutStream};
use wasmtime_wasi::p2::{OutputStream, Pollable, StreamResult};

use crate::log::GuestLog;

/// How many bytes are kept.
const MAX_KEPT: usize = 16 << 10;

/// How many bytes are accepted in one write.
const MAX_WRITE: usize = 64 << 10;

/// The end of what was printed to standard output and standard error.
#[derive(Clone, Debug, Default)]
pub(crate) struct OutputTail {
    bytes: Arc<Mutex<VecDeque<u8>>>,
    /// Set for the handle that stands for standard error.
    log: Option<GuestLog>,
}

impl OutputTail {
    /// A handle to the same buffer that also logs what is written through it.
    pub(crate) fn copying_to(&self, log: &GuestLog) -> Self {
        Self {
            bytes: self.bytes.clone(),
            log: Some(log.clone()),
        }
    }

    /// Returns the output so far and clears it.
    pub(crate) fn take(&self) -> String {
        let bytes: Vec<u8> = self.bytes().drain(..).collect();
        String::from_utf8_lossy(&bytes).into_owned()
    }

    fn bytes(&self) -> MutexGuard<'_, VecDeque<u8>> {
        // A panic cannot leave plain bytes inconsistent.
        self.bytes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn push(&self, printed: &[u8]) {
        if let Some(log) = &self.log {
            log.write_stderr(printed);
        }

        let printed = printed
            .get(printed.len().saturating_sub(MAX_KEPT)..)
            .unwrap_or(printed);
        let mut bytes = self.bytes();
        let excess = (bytes.len() + printed.len()).saturating_sub(MAX_KEPT);
        bytes.drain(..excess);
        bytes.extend(printed);
    }
}

#[async_trait]
impl Pollable for OutputTail {
    async fn ready(&mut self) {}
}

impl OutputStream for OutputTail {
    fn write(&mut self, printed: Bytes) -> StreamResult<()> {
        self.push(&printed);
        Ok(())
    }

    fn flush(&mut self) -> StreamResult<()> {
        Ok(())
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        Ok(MAX_WRITE)
    }
}

impl tokio::io::AsyncWrite for OutputTail {
    fn poll_write(
        self: Pin<&mut Self>,
        _: &mut Context<'_>,
        printed: &[u8],
    ) -> Poll<std::io::Result<usize>> {
        self.push(printed);
        Poll::Ready(Ok(printed.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

impl IsTerminal for OutputTail {
    fn is_terminal(&self) -> bool {
        false
    }
}

impl StdoutStream for OutputTail {
    fn async_stream(&self) -> Box<dyn tokio::io::AsyncWrite + Send + Sync> {
        Box::new(self.clone())
    }

    fn p2_stream(&self) -> Box<dyn OutputStream> {
        Box::new(self.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_end_is_kept() {
        let tail = OutputTail::default();
        for i in 0..10_000 {
            tail.push(format!("{i:05} ").as_bytes());
        }
        let text = tail.take();
        assert_eq!(text.len(), MAX_KEPT);
        assert!(text.ends_with("09998 09999 "));
        tail.push(&vec![b'x'; 10 * MAX_KEPT]);
        assert_eq!(tail.take(), "x".repeat(MAX_KEPT));
        assert_eq!(tail.take(), "");
    }
}
