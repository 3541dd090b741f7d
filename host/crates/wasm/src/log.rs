//! The host interface: log lines, progress, and whether to stop.
//!
//! Each message is passed on as one line of limited length without control characters. Lines that
//! exceed the limit of a call or the rate limit are counted and dropped.

use std::time::Instant;

use crate::bindings::host::{Host, Level};
use crate::bindings::types;
use crate::guest::Guest;
use crate::limits::Limit;
use crate::text::one_line;

/// The longest line, in bytes.
const MAX_LINE: usize = 8 << 10;

impl Guest {
    /// Counts a message against the limits. Returns it as one printable line, or `None` if it is
    /// dropped.
    fn admit_line(&mut self, message: &str) -> Option<String> {
        let bytes = u64::try_from(message.len()).unwrap_or(u64::MAX);
        self.call.logged = self.call.logged.saturating_add(bytes).saturating_add(1);
        if self.call.logged > self.shared.limits.get(Limit::Log)
            || !self.shared.log_rate.pass(Instant::now())
        {
            self.call.left_out += 1;
            return None;
        }
        Some(one_line(message, MAX_LINE))
    }

    /// Logs how many lines of the call were dropped.
    pub(crate) fn report_dropped_lines(&mut self) {
        let left_out = std::mem::take(&mut self.call.left_out);
        if left_out > 0 {
            let provider = &self.shared.name;
            let size = Limit::Log.variable();
            let rate = Limit::LogRate.variable();
            tracing::warn!(target: "provider", %provider, left_out, "log lines were dropped; raise {size} or {rate}");
        }
    }
}

impl Host for Guest {
    fn log(&mut self, level: Level, message: String) -> wasmtime::Result<()> {
        let Some(message) = self.admit_line(&message) else {
            return Ok(());
        };
        let provider = &self.shared.name;
        match level {
            Level::Trace => tracing::trace!(target: "provider", %provider, "{message}"),
            Level::Debug => tracing::debug!(target: "provider", %provider, "{message}"),
            Level::Info => tracing::info!(target: "provider", %provider, "{message}"),
            Level::Warn => tracing::warn!(target: "provider", %provider, "{message}"),
            Level::Error => tracing::error!(target: "provider", %provider, "{message}"),
        }
        Ok(())
    }

    fn progress(&mut self, message: String) -> wasmtime::Result<()> {
        if let Some(message) = self.admit_line(&message)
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
