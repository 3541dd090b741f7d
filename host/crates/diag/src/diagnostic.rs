//! Diagnostics as data.

use serde::{Deserialize, Serialize};

use crate::{Message, Span};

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

/// The cause of a diagnostic.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Cause {
    /// The login to a server has failed, so every resource on that server fails alike.
    FailedLogin {
        /// The server, as the provider names it.
        server: String,
    },
    /// A provider was denied something that a permission would allow.
    MissingPermission,
    /// `prevent_destroy` forbids a replacement. The help says what forces that replacement.
    ProtectedReplacement,
}

/// An error or a warning: what happened, where, why, and what to do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diagnostic {
    /// Whether it is an error or a warning.
    pub severity: Severity,
    /// A short stable name, such as `cue.eval` or `provider.rejected`.
    pub code: String,
    /// What happened, in one line. This is shown after `Error: `.
    pub summary: Message,
    /// Why it happened, in any number of lines. May be empty.
    pub detail: Message,
    /// The CUE path or address that it concerns. May be empty.
    pub path: String,
    /// The source locations. The first is the primary one.
    pub labels: Vec<Label>,
    /// What to do about it. May be empty.
    pub help: Message,
    /// What pravo knows about the cause, if later steps treat it specially. It is not stored.
    #[serde(skip)]
    pub cause: Option<Cause>,
}

impl Diagnostic {
    /// An error with a code and a summary.
    pub fn error(code: impl Into<String>, summary: impl Into<Message>) -> Self {
        Self {
            severity: Severity::Error,
            code: code.into(),
            summary: summary.into(),
            detail: Message::default(),
            path: String::new(),
            labels: Vec::new(),
            help: Message::default(),
            cause: None,
        }
    }

    /// A warning with a code and a summary.
    pub fn warning(code: impl Into<String>, summary: impl Into<Message>) -> Self {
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
    pub fn with_detail(mut self, detail: impl Into<Message>) -> Self {
        self.detail = detail.into();
        self
    }

    /// Sets the advice on what to do.
    #[must_use]
    pub fn with_help(mut self, help: impl Into<Message>) -> Self {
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
