//! Prints the events of a run, either as text with a live status line or as one JSON object per
//! line.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use pravo_diag::SourceMap;
use pravo_engine::{InvocationEvent, Observer, RunEvent};
use pravo_model::Address;
use serde_json::json;

use crate::render::document::{Phase, event_json, write_diagnostics};
use crate::render::paint::Color;
use crate::render::run::{RunLine, invocation_line, run_line};
use crate::terminal::Terminal;

/// Prints events as lines of text.
#[derive(Debug)]
pub struct LineObserver {
    terminal: Arc<Terminal>,
    flight: Mutex<Flight>,
}

/// The operations in progress, for the live line.
#[derive(Debug, Default)]
struct Flight {
    running: BTreeMap<String, String>,
    reads: u64,
    finished: u64,
}

impl LineObserver {
    /// Creates an observer that prints to `terminal`.
    pub fn new(terminal: Arc<Terminal>) -> Self {
        Self {
            terminal,
            flight: Mutex::default(),
        }
    }

    /// The provider's latest progress message. It is added to the "Still …" line, because a log has
    /// no live line.
    fn progress(&self, event: &RunEvent) -> Option<String> {
        let RunEvent::Still { address, .. } = event else {
            return None;
        };
        let flight = self.flight.lock().unwrap_or_else(PoisonError::into_inner);
        flight
            .running
            .get(address.as_str())
            .filter(|message| !message.is_empty())
            .map(|message| format!(" {message}"))
    }

    fn follow(&self, event: &RunEvent) {
        let mut flight = self.flight.lock().unwrap_or_else(PoisonError::into_inner);
        match event {
            RunEvent::Started { address, .. } => {
                flight.running.insert(address.to_string(), String::new());
            }
            RunEvent::Progress { address, message } => {
                let message =
                    crate::render::text::plain_line(message.lines().next().unwrap_or_default());
                flight.running.insert(address.to_string(), message);
            }
            RunEvent::Completed { address, .. } | RunEvent::Failed { address, .. } => {
                flight.running.remove(address.as_str());
                flight.finished += 1;
            }
            RunEvent::Refreshing { .. } | RunEvent::Reading { .. } => flight.reads += 1,
            RunEvent::Still { .. }
            | RunEvent::Skipped { .. }
            | RunEvent::Warning { .. }
            | RunEvent::Stopping => {}
        }
        if !self.terminal.is_live() {
            return;
        }
        let text = flight.text(self.terminal.columns());
        drop(flight);
        self.terminal
            .live(&self.terminal.err.paint(Color::Dim, &text));
    }
}

impl Flight {
    /// A short summary of what is running, its progress message, and how much is done.
    fn text(&self, columns: usize) -> String {
        let Some((address, message)) = self.running.iter().next() else {
            return if self.finished == 0 && self.reads > 0 {
                format!("{} read", self.reads)
            } else {
                String::new()
            };
        };
        let more = match self.running.len() {
            1 => String::new(),
            count => format!(" and {} more", count - 1),
        };
        let message = if message.is_empty() {
            String::new()
        } else {
            format!(": {message}")
        };
        let line = format!("{} done, running {address}{more}{message}", self.finished);
        within(&line, columns)
    }
}

/// Truncates a string to a number of columns. Characters that might be two columns wide are counted
/// as two.
fn within(text: &str, columns: usize) -> String {
    let mut left = columns;
    let fits = |c: &char| {
        let width = if *c < '\u{1100}' { 1 } else { 2 };
        let fits = width <= left;
        left = left.saturating_sub(width);
        fits
    };
    text.chars().take_while(fits).collect()
}

impl Observer for LineObserver {
    fn provisioner(&self, address: &Address, line: &str) {
        let line = crate::render::text::plain_line(line);
        self.terminal
            .line(&format!("{address} (local-exec): {line}"));
    }

    fn invocation(&self, address: &Address, event: InvocationEvent) {
        self.terminal.line(&invocation_line(address, &event));
    }

    fn event(&self, event: RunEvent) {
        match run_line(&event) {
            Some(RunLine::Done(line)) => self.terminal.line(&format!(
                "{line}{}",
                self.progress(&event).unwrap_or_default()
            )),
            Some(RunLine::Looked(line)) => self.terminal.note(&line),
            None => {}
        }
        if let RunEvent::Warning { diagnostic } = &event {
            self.terminal
                .report(std::slice::from_ref(&**diagnostic), &SourceMap::new());
        }
        self.follow(&event);
    }
}

/// Prints events to stdout, one JSON object per line.
#[derive(Debug)]
pub struct JsonObserver {
    terminal: Arc<Terminal>,
}

impl JsonObserver {
    /// Creates an observer that prints to the stdout of `terminal`.
    pub fn new(terminal: Arc<Terminal>) -> Self {
        Self { terminal }
    }
}

impl Observer for JsonObserver {
    fn provisioner(&self, address: &Address, line: &str) {
        let line = json!({ "type": "provisioner", "address": address, "message": line });
        self.terminal.json(&line);
    }

    fn invocation(&self, address: &Address, event: InvocationEvent) {
        let mut line = json!({ "type": "invocation", "address": address });
        if let (Some(line), serde_json::Value::Object(fields)) =
            (line.as_object_mut(), json!(event))
        {
            line.extend(fields);
        }
        self.terminal.json(&line);
    }

    fn event(&self, event: RunEvent) {
        match &event {
            RunEvent::Warning { diagnostic } => {
                for object in write_diagnostics(
                    std::slice::from_ref(&**diagnostic),
                    &SourceMap::new(),
                    Phase::Apply,
                ) {
                    self.terminal
                        .json(&json!({ "type": "diagnostic", "diagnostic": object }));
                }
            }
            event => self.terminal.json(&event_json(event)),
        }
    }
}

/// Prints only reads and interrupts, to stderr. This is for commands that print a document on
/// stdout.
#[derive(Debug)]
pub struct QuietObserver {
    lines: LineObserver,
}

impl QuietObserver {
    /// Creates an observer that prints to the stderr of `terminal`.
    pub fn new(terminal: Arc<Terminal>) -> Self {
        Self {
            lines: LineObserver::new(terminal),
        }
    }
}

impl Observer for QuietObserver {
    fn event(&self, event: RunEvent) {
        if matches!(
            event,
            RunEvent::Refreshing { .. } | RunEvent::Reading { .. } | RunEvent::Stopping
        ) {
            self.lines.event(event);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::within;

    #[test]
    fn a_live_line_never_wraps() {
        for (text, columns, expected) in [
            ("abc", 3, "abc"),
            ("abc", 2, "ab"),
            ("日本語", 5, "日本"),
            ("a", 0, ""),
        ] {
            assert_eq!(within(text, columns), expected);
        }
    }
}
