//! A plugin's output. Its log goes into pravo's log, and the rest is kept for a crash report.

use std::collections::VecDeque;
use std::sync::Mutex;

use pravo_model::text::one_line;
use serde_json::{Map, Value as Json};
use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt};
use tracing::Level;

use crate::lock;

const TARGET: &str = "provider";
/// Longer lines are cut.
const MAX_LINE: usize = 64 << 10;
const KEPT_LINES: usize = 40;
const KEPT_WIDTH: usize = 500;

pub(super) struct PluginOutput {
    provider: String,
    kept: Mutex<CrashReport>,
}

/// The output that is shown if a plugin crashes: the first lines of a panic, or else the last lines
/// that are not part of its log. The log may hold secrets.
#[derive(Default)]
struct CrashReport {
    lines: VecDeque<String>,
    has_panicked: bool,
    /// Whether a plain log entry came last, which the next lines may continue.
    in_entry: bool,
}

impl PluginOutput {
    pub(super) fn new(provider: &str) -> Self {
        Self {
            provider: provider.to_owned(),
            kept: Mutex::default(),
        }
    }

    /// Reads a pipe to its end. Only the first [`MAX_LINE`] bytes of each line are used.
    pub(super) async fn drain(&self, mut pipe: impl AsyncBufRead + Unpin) {
        let mut at_start = true;
        while let Some(line) = read_line(&mut pipe).await {
            if at_start {
                self.handle_line(line.trim_end());
            }
            at_start = line.ends_with('\n');
        }
    }

    /// The lines for a crash report.
    pub(super) fn kept(&self) -> String {
        lock(&self.kept).lines.make_contiguous().join("\n")
    }

    /// Logs one line of output. Unless it is a log entry in JSON, it is also offered to the crash
    /// report.
    fn handle_line(&self, line: &str) {
        if line.starts_with("{\"@") {
            lock(&self.kept).in_entry = false;
            if tracing::enabled!(target: TARGET, Level::ERROR) {
                let (level, text) =
                    parse_json_log(line).unwrap_or_else(|| (Level::DEBUG, line.to_owned()));
                log(&self.provider, level, &text);
            }
            return;
        }
        let level = line
            .split_once('[')
            .and_then(|(_, rest)| rest.split_once(']'))
            .and_then(|(word, _)| level_of(word));
        log(&self.provider, level.unwrap_or(Level::DEBUG), line);
        lock(&self.kept).add(line, level.is_some());
    }
}

impl CrashReport {
    /// Keeps a line if it belongs in the report. `is_entry` says that the line starts a plain log
    /// entry.
    ///
    /// Before a panic, the report keeps the last `KEPT_LINES` lines. A panic clears it, and from
    /// then on it keeps the first lines. The lines after a plain log entry may continue that entry
    /// and hold secrets, so they are dropped until a JSON entry or a panic comes.
    fn add(&mut self, line: &str, is_entry: bool) {
        if !self.has_panicked && (line.starts_with("panic: ") || line.starts_with("fatal error: "))
        {
            *self = Self {
                has_panicked: true,
                ..Self::default()
            };
        }
        if !self.has_panicked {
            self.in_entry |= is_entry;
            if self.in_entry {
                return;
            }
            if self.lines.len() == KEPT_LINES {
                self.lines.pop_front();
            }
        }
        if self.lines.len() < KEPT_LINES {
            self.lines
                .push_back(line.chars().take(KEPT_WIDTH).collect());
        }
    }
}

/// The next line with its line feed, or the next [`MAX_LINE`] bytes of it.
pub(crate) async fn read_line(pipe: &mut (impl AsyncBufRead + Unpin)) -> Option<String> {
    let mut line = Vec::new();
    let length = pipe
        .take(MAX_LINE as u64)
        .read_until(b'\n', &mut line)
        .await
        .ok()?;
    (length > 0).then(|| String::from_utf8_lossy(&line).into_owned())
}

fn level_of(word: &str) -> Option<Level> {
    // `Level` also parses digits.
    if !word.starts_with(char::is_alphabetic) {
        return None;
    }
    word.parse().ok()
}

/// The level and the text of a line in hclog's JSON.
fn parse_json_log(line: &str) -> Option<(Level, String)> {
    let entry: Map<String, Json> = serde_json::from_str(line).ok()?;
    let mut text = entry.get("@message")?.as_str()?.to_owned();
    text.extend(
        entry
            .iter()
            .filter(|(key, _)| !key.starts_with('@'))
            .map(|(key, value)| format!(" {key}={value}")),
    );
    Some((level_of(entry.get("@level")?.as_str()?)?, text))
}

pub(super) fn log(provider: &str, level: Level, text: &str) {
    let shown = || one_line(text, MAX_LINE);
    match level {
        Level::ERROR => tracing::error!(target: TARGET, provider, "{}", shown()),
        Level::WARN => tracing::warn!(target: TARGET, provider, "{}", shown()),
        Level::INFO => tracing::info!(target: TARGET, provider, "{}", shown()),
        Level::DEBUG => tracing::debug!(target: TARGET, provider, "{}", shown()),
        _ => tracing::trace!(target: TARGET, provider, "{}", shown()),
    }
}

/// The log level that is passed to the SDKs. By default they log everything, which costs more than
/// most calls do.
pub(super) fn wanted_level() -> &'static str {
    if tracing::enabled!(target: TARGET, Level::TRACE) {
        "TRACE"
    } else if tracing::enabled!(target: TARGET, Level::DEBUG) {
        "DEBUG"
    } else if tracing::enabled!(target: TARGET, Level::ERROR) {
        "INFO"
    } else {
        "OFF"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn kept(text: &str) -> String {
        let output = PluginOutput::new("test/it");
        output.drain(text.as_bytes()).await;
        output.kept()
    }

    #[tokio::test]
    async fn the_log_is_no_part_of_a_report() {
        let long = format!("{{\"@message\":\"{}\"}}", "secret".repeat(MAX_LINE));
        assert_eq!(
            kept(&format!(
                "first\n2026/01/01 [DEBUG] body:\nsecret\n{long}\nindex [1] is wrong"
            ))
            .await,
            "first\nindex [1] is wrong"
        );
    }

    #[tokio::test]
    async fn the_start_of_a_panic_is_kept() {
        let report = kept(&format!(
            "noise\n[INFO] entry\npanic: why\n{}",
            "frame\n".repeat(1000)
        ))
        .await;
        assert!(report.starts_with("panic: why\nframe"));
        assert_eq!(report.lines().count(), KEPT_LINES);
    }
}
