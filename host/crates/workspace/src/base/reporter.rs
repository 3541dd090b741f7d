//! Warnings and notes that come up during an operation.

use pravo_diag::{Diagnostic, SourceMap};

/// Receives the messages that are not part of an operation's result, such as a warning that a
/// lapsed lock was taken over.
pub trait Reporter: Send + Sync {
    /// Receives diagnostics that the user should see. The list may be empty.
    fn warn(&self, diagnostics: &[Diagnostic], sources: &SourceMap);

    /// Receives a line of information, such as the progress of a download.
    fn note(&self, text: &str);
}

/// The default reporter.
pub(crate) struct LogReporter;

impl Reporter for LogReporter {
    fn warn(&self, diagnostics: &[Diagnostic], _: &SourceMap) {
        for Diagnostic {
            code,
            summary,
            detail,
            help,
            ..
        } in diagnostics
        {
            tracing::warn!(code, detail, help, "{summary}");
        }
    }

    fn note(&self, text: &str) {
        tracing::info!("{}", text.trim());
    }
}
