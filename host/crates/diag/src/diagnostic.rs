//! Diagnostics as data.

use serde::{Deserialize, Serialize};

use crate::Span;

/// The severity of a diagnostic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// The run continues.
    Warning,
    /// The command fails.
    Error,
}

/// A source location that a diagnostic points to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Label {
    /// The location.
    pub span: Span,
    /// A note about the location. May be empty.
    pub message: String,
}

/// An error or a warning: what happened, where, why, and what to do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diagnostic {
    /// Whether it is an error or a warning.
    pub severity: Severity,
    /// A short stable name, such as `cue.eval` or `provider.rejected`.
    pub code: String,
    /// What happened, in one line. This is shown after `Error: `.
    pub summary: String,
    /// Why it happened, in any number of lines. May be empty.
    pub detail: String,
    /// The CUE path or address that it concerns. May be empty.
    pub path: String,
    /// The source locations. The first is the primary one.
    pub labels: Vec<Label>,
    /// What to do about it. May be empty.
    pub help: String,
}

impl Diagnostic {
    /// An error with a code and a summary.
    pub fn error(code: impl Into<String>, summary: impl Into<String>) -> Self {
        Self {
            severity: Severity::Error,
            code: code.into(),
            summary: summary.into(),
            detail: String::new(),
            path: String::new(),
            labels: Vec::new(),
            help: String::new(),
        }
    }

    /// A warning with a code and a summary.
    pub fn warning(code: impl Into<String>, summary: impl Into<String>) -> Self {
        Self {
            severity: Severity::Warning,
            ..Self::error(code, summary)
        }
    }

    /// Adds a source location. The first one added is the primary one.
    #[must_use]
    pub fn at(mut self, span: Span, message: impl Into<String>) -> Self {
        self.labels.push(Label {
            span,
            message: message.into(),
        });
        self
    }

    /// Adds a source location without a message, if one is known.
    #[must_use]
    pub fn at_known(self, span: Option<Span>) -> Self {
        match span {
            Some(span) => self.at(span, ""),
            None => self,
        }
    }

    /// Sets the explanation.
    #[must_use]
    pub fn with_detail(mut self, detail: impl Into<String>) -> Self {
        self.detail = detail.into();
        self
    }

    /// Sets the advice on what to do.
    #[must_use]
    pub fn with_help(mut self, help: impl Into<String>) -> Self {
        self.help = help.into();
        self
    }

    /// Sets the CUE path or address.
    #[must_use]
    pub fn with_path(mut self, path: impl Into<String>) -> Self {
        self.path = path.into();
        self
    }

    /// Whether it is an error.
    pub fn is_error(&self) -> bool {
        self.severity == Severity::Error
    }
}
