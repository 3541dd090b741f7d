//! A provider's log, and the host interface: log lines, progress, and whether to stop.
//!
//! Each message is passed on as one line of limited length without control characters. Lines that
//! exceed the limit of a call or the rate limit are counted and dropped.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use crate::bindings::host::{Host, Level};
use crate::bindings::types;
use crate::guest::{Guest, ProviderContext};
use crate::limits::Limit;
use crate::text::one_line;

/// The longest line, in bytes.
const MAX_LINE: usize = 8 << 10;

/// The log of one instance. The guest's imports and its standard error share it, and so share the
/// limits.
#[derive(Clone, Debug)]
pub(crate) struct GuestLog {
    provider: Arc<ProviderContext>,
    call: Arc<Mutex<CallLog>>,
}

/// What the current call has logged.
#[derive(Debug, Default)]
struct CallLog {
    /// Bytes of log and progress text.
    bytes: u64,
    /// Lines that were dropped because of a limit.
    dropped_lines: u64,
    /// The start of a line on standard error whose end has not been written yet.
    unfinished_line: Vec<u8>,
}

impl GuestLog {
    pub(crate) fn new(provider: Arc<ProviderContext>) -> Self {
        Self {
            provider,
            call: Arc::default(),
        }
    }

    fn call(&self) -> MutexGuard<'_, CallLog> {
        // A panic cannot leave counters and plain bytes inconsistent.
        self.call.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Counts a message against the limits. Returns it as one printable line, or `None` if it is
    /// dropped.
    fn admit_line(&self, message: &str) -> Option<String> {
        let bytes = u64::try_from(message.len()).unwrap_or(u64::MAX);
        let mut call = self.call();
        call.bytes = call.bytes.saturating_add(bytes).saturating_add(1);
        if call.bytes > self.provider.limits.get(Limit::Log)
            || !self.provider.log_rate.pass(Instant::now())
        {
            call.dropped_lines += 1;
            return None;
        }
        Some(one_line(message, MAX_LINE))
    }

    fn write(&self, level: Level, message: &str) {
        let Some(message) = self.admit_line(message) else {
            return;
        };
        let provider = &self.provider.name;
        match level {
            Level::Trace => tracing::trace!(target: "provider", %provider, "{message}"),
            Level::Debug => tracing::debug!(target: "provider", %provider, "{message}"),
            Level::Info => tracing::info!(target: "provider", %provider, "{message}"),
            Level::Warn => tracing::warn!(target: "provider", %provider, "{message}"),
            Level::Error => tracing::error!(target: "provider", %provider, "{message}"),
        }
    }

    /// Logs the lines that the guest completes by writing `printed` to standard error.
    pub(crate) fn write_stderr(&self, printed: &[u8]) {
        // Output that nobody sees must not use up the limits, which progress messages need too.
        if !tracing::enabled!(target: "provider", tracing::Level::DEBUG) {
            return;
        }

        for piece in printed.split_inclusive(|byte| *byte == b'\n') {
            {
                // A line is cut at `MAX_LINE` anyway. One byte more makes the cut visible.
                let line = &mut self.call().unfinished_line;
                let room = (MAX_LINE + 1).saturating_sub(line.len());
                line.extend(piece.iter().take(room));
            }
            if piece.ends_with(b"\n") {
                self.finish_stderr_line();
            }
        }
    }

    fn finish_stderr_line(&self) {
        let line = std::mem::take(&mut self.call().unfinished_line);
        let line = String::from_utf8_lossy(&line);
        if !line.trim_end().is_empty() {
            self.write(Level::Debug, line.trim_end());
        }
    }

    /// Logs the rest of standard error and how many lines were dropped, and resets the limit for
    /// the next call.
    pub(crate) fn finish_call(&self) {
        self.finish_stderr_line();

        let left_out = std::mem::take(&mut *self.call()).dropped_lines;
        if left_out > 0 {
            let provider = &self.provider.name;
            let size = Limit::Log.variable();
            let rate = Limit::LogRate.variable();
            tracing::warn!(target: "provider", %provider, left_out, "log lines were dropped; raise {size} or {rate}");
        }
    }
}

impl Host for Guest {
    fn log(&mut self, level: Level, message: String) -> wasmtime::Result<()> {
        self.log.write(level, &message);
        Ok(())
    }

    fn progress(&mut self, message: String) -> wasmtime::Result<()> {
        if let Some(message) = self.log.admit_line(&message)
            && let Some(progress) = &self.call.progress
        {
            progress(&message);
        }
        Ok(())
    }

    fn stopping(&mut self) -> wasmtime::Result<bool> {
        Ok(self.shared.is_stopping())
    }
}

impl types::Host for Guest {}
