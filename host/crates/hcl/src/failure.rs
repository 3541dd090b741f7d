//! An error that has no place in the source yet.

use pravo_diag::Diagnostic;

pub(crate) type Result<T> = std::result::Result<T, Failure>;

/// Why an operation on values failed. The evaluator turns it into a diagnostic.
#[derive(Debug)]
pub(crate) struct Failure {
    /// It may quote values, so it is not shown if any of them is secret.
    pub(crate) message: String,
    /// The argument that is at fault, if a function failed.
    pub(crate) argument: Option<usize>,
    /// The error inside a template.
    pub(crate) cause: Option<Box<Diagnostic>>,
    /// Terraform may have a result here, so `try` and `can` must not catch this.
    pub(crate) is_unsupported: bool,
}

impl Failure {
    pub(crate) fn new(message: impl Into<String>) -> Self {
        Self {
            message: message.into(),
            argument: None,
            cause: None,
            is_unsupported: false,
        }
    }

    pub(crate) fn unsupported(message: impl Into<String>) -> Self {
        Self {
            is_unsupported: true,
            ..Self::new(message)
        }
    }

    pub(crate) fn in_argument(self, index: usize) -> Self {
        Self {
            argument: Some(index),
            ..self
        }
    }

    /// Says which part of a value the failure is about.
    pub(crate) fn within(self, part: impl std::fmt::Display) -> Self {
        Self {
            message: format!("{part}: {}", self.message),
            ..self
        }
    }
}

pub(crate) fn fail<T>(message: impl Into<String>) -> Result<T> {
    Err(Failure::new(message))
}

/// A text in quotes, shortened for a message.
pub(crate) fn quoted(text: &str) -> String {
    const LONGEST: usize = 120;
    let start: String = text.chars().take(LONGEST).collect();
    format!(
        "{start:?}{}",
        if start.len() < text.len() { "…" } else { "" }
    )
}
