//! Errors and warnings that a provider reports, each with the attribute that it concerns.

#[cfg(feature = "anyhow")]
mod from_anyhow;

use std::error::Error;
use std::fmt::{self, Display};

use pravo_model::Path;
#[doc(hidden)]
pub use pravo_model::provider::FAILED_LOGIN;
pub use pravo_model::provider::ProviderDiagnostic as Diagnostic;

use crate::mismatch::Mismatch;

/// Constructors and builder methods for [`Diagnostic`].
pub trait DiagnosticExt: Sized {
    /// Creates an error. `summary` says what happened; `detail` says why, and what to do.
    fn error(summary: impl Into<String>, detail: impl Into<String>) -> Self;
    /// Creates a warning.
    fn warning(summary: impl Into<String>, detail: impl Into<String>) -> Self;
    /// Attaches the diagnostic to the attribute at a path.
    #[must_use]
    fn at(self, path: Path) -> Self;
    /// Attaches the diagnostic to a top-level attribute.
    #[must_use]
    fn at_attribute(self, name: &str) -> Self;
}

impl DiagnosticExt for Diagnostic {
    fn error(summary: impl Into<String>, detail: impl Into<String>) -> Self {
        Self {
            error: true,
            summary: summary.into(),
            detail: detail.into(),
            path: Path::root(),
        }
    }

    fn warning(summary: impl Into<String>, detail: impl Into<String>) -> Self {
        Self {
            error: false,
            summary: summary.into(),
            detail: detail.into(),
            path: Path::root(),
        }
    }

    fn at(mut self, path: Path) -> Self {
        self.path = path;
        self
    }

    fn at_attribute(self, name: &str) -> Self {
        self.at(Path::attribute(name))
    }
}

/// Errors and warnings, in order. As the error of a `Result`, it contains at least one error.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Diagnostics(pub Vec<Diagnostic>);

impl Diagnostics {
    /// Adds a diagnostic.
    pub fn push(&mut self, diagnostic: Diagnostic) {
        self.0.push(diagnostic);
    }

    /// Returns the result's value, or adds its errors and returns `None`.
    pub fn report<T>(&mut self, result: Result<T>) -> Option<T> {
        match result {
            Ok(value) => Some(value),
            Err(problems) => {
                self.0.extend(problems.0);
                None
            }
        }
    }

    /// Whether there is an error.
    pub fn has_errors(&self) -> bool {
        self.0.iter().any(|diagnostic| diagnostic.error)
    }
}

/// One line for each diagnostic.
impl Display for Diagnostics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, diagnostic) in self.0.iter().enumerate() {
            if index > 0 {
                f.write_str("\n")?;
            }
            f.write_str(&diagnostic.summary)?;
            if !diagnostic.detail.is_empty() {
                write!(f, ": {}", diagnostic.detail)?;
            }
        }
        Ok(())
    }
}

/// Lets a function that returns another error type, such as `anyhow`'s, use `?` on the SDK's
/// results.
impl Error for Diagnostics {}

impl From<Diagnostic> for Diagnostics {
    fn from(diagnostic: Diagnostic) -> Self {
        Self(vec![diagnostic])
    }
}

impl From<Mismatch> for Diagnostics {
    fn from(mismatch: Mismatch) -> Self {
        Diagnostic::error("Unsuitable value", format!("{}.", mismatch.problem))
            .at(mismatch.path)
            .into()
    }
}

impl From<crate::files::Error> for Diagnostics {
    fn from(error: crate::files::Error) -> Self {
        Diagnostic::error("A file operation failed", error.message).into()
    }
}

/// Lets `?` convert common errors to diagnostics. A blanket implementation for all errors would
/// conflict with the implementations that providers have for their own error types.
macro_rules! from_errors {
    ($($error:ty),+) => {$(
        impl From<$error> for Diagnostics {
            fn from(error: $error) -> Self {
                Diagnostic::error(error.to_string(), "").into()
            }
        }
    )+};
}

from_errors!(
    Box<dyn Error>,
    Box<dyn Error + Send + Sync>,
    serde_json::Error,
    std::env::VarError,
    std::fmt::Error,
    std::io::Error,
    std::net::AddrParseError,
    std::num::ParseFloatError,
    std::num::ParseIntError,
    std::num::TryFromIntError,
    std::str::ParseBoolError,
    std::str::Utf8Error,
    std::string::FromUtf8Error
);

/// Exists only to improve a compiler error, so no type implements this trait.
///
/// When `?` meets an error that cannot be converted, the `From` implementation below makes the
/// compiler name this trait. The advice is a label, because a message or a note is not shown there.
#[doc(hidden)]
#[diagnostic::on_unimplemented(
    label = "import `pravo_sdk::OrError`, and write `.or_error(\"What failed\")?`; for an \
             `anyhow::Error`, enable the feature anyhow of pravo-sdk instead"
)]
pub trait ConvertibleError: Display {}

#[doc(hidden)]
impl<E: ConvertibleError> From<E> for Diagnostics {
    fn from(error: E) -> Self {
        Diagnostic::error(error.to_string(), "").into()
    }
}

/// Lets `?` pass on any error.
pub trait OrError<T> {
    /// Converts an error to a diagnostic with this summary, and with the error as its detail.
    ///
    /// # Errors
    /// If `self` is an error.
    fn or_error(self, summary: &str) -> Result<T>;
}

impl<T, E: Display> OrError<T> for std::result::Result<T, E> {
    fn or_error(self, summary: &str) -> Result<T> {
        self.map_err(|error| Diagnostic::error(summary, format!("{error:#}")).into())
    }
}

/// The result of a provider's operation.
pub type Result<T> = std::result::Result<T, Diagnostics>;
