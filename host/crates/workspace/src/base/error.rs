//! The error type of this crate.

use std::path::Path;
use std::{fmt, io};

use pravo_diag::{Diagnostic, Message, SourceMap, Style, codes, reason, render_all};
use pravo_model::provider::ProviderFailure;
use pravo_model::state::StateError;
use pravo_specification::Rejected;

/// Why an operation failed. Use the diagnostics' codes to tell errors apart, because the messages
/// may change.
#[derive(Clone)]
pub struct Error {
    /// The errors, and any warnings that help to explain them.
    pub diagnostics: Vec<Diagnostic>,
    /// The source files that the diagnostics refer to.
    pub sources: SourceMap,
}

impl Error {
    /// Creates an error from diagnostics and the source files that they refer to.
    pub fn new(diagnostics: Vec<Diagnostic>, sources: SourceMap) -> Self {
        Self {
            diagnostics,
            sources,
        }
    }
}

impl Error {
    /// Creates an error from a single diagnostic that refers to no source file.
    pub fn of(diagnostic: Diagnostic) -> Self {
        Self::new(vec![diagnostic], SourceMap::new())
    }

    /// Creates an error that has only a code and a summary.
    pub fn message(code: &str, summary: impl Into<Message>) -> Self {
        Self::of(Diagnostic::error(code, summary))
    }

    /// Creates an error for a failed file operation. The message starts with "cannot VERB PATH".
    pub fn file(verb: &str, path: &Path, error: &io::Error) -> Self {
        Self::message(
            "file",
            format!("cannot {verb} {}: {}", path.display(), reason(error)),
        )
    }

    /// Converts a registry error that does not come from a download. For download errors, whose
    /// help text depends on the environment, use [`Error::registry_in`].
    pub(crate) fn registry(error: &pravo_registry::Error) -> Self {
        Self::registry_in(error, &crate::Environment::default())
    }

    /// Converts any registry error. The environment determines which configuration file the help
    /// text mentions.
    pub fn registry_in(error: &pravo_registry::Error, environment: &crate::Environment) -> Self {
        let mut help = error.help(environment);
        if let pravo_registry::Error::Version { package, .. } = error
            && pravo_registry::bundled::get(package).is_some()
        {
            help.push_str(&format!(
                " pravo bundles only one version of this provider. The others need $source: \
                 \"terraform://{}\" (for .tf files, in $terraform: $source: PROVIDER).",
                package.short()
            ));
        }
        Self::of(Diagnostic::error(registry_code(error), error.message()).with_help(help))
    }

    /// The summary of the first diagnostic.
    pub(crate) fn reason(&self) -> Message {
        let first = self.diagnostics.first();
        first.map(|first| first.summary.clone()).unwrap_or_default()
    }
}

/// The diagnostic code under which a registry error is reported.
fn registry_code(error: &pravo_registry::Error) -> &'static str {
    use pravo_registry::Error;
    match error {
        Error::NotInitialised { .. } | Error::NeedsUpgrade { .. } => codes::INIT_NEEDED,
        Error::NotApproved { .. } => "init.not_approved",
        Error::Tampered { .. } => "provider.tampered",
        Error::Binary { error, .. }
            if matches!(
                **error,
                pravo_registry::binary::BinaryError::Tampered { .. }
            ) =>
        {
            "provider.tampered"
        }
        Error::Unknown { .. } | Error::NotFound { .. } => "provider.unknown",
        _ => "provider.registry",
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let diagnostics = pravo_specification::advise(&self.diagnostics, &self.sources);
        f.write_str(render_all(&diagnostics, &self.sources, Style { color: false }).trim())
    }
}

/// Shows the same text as `Display`. `main` and `unwrap` print this form, and it should not contain
/// whole source files.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl std::error::Error for Error {}

impl From<pravo_engine::Failure> for Error {
    fn from(failure: pravo_engine::Failure) -> Self {
        Self::new(failure.diagnostics, failure.sources)
    }
}

impl From<Rejected> for Error {
    fn from(rejected: Rejected) -> Self {
        Self::new(rejected.diagnostics, rejected.sources)
    }
}

impl From<StateError> for Error {
    fn from(error: StateError) -> Self {
        Self::of(pravo_engine::state_diagnostic(&error))
    }
}

impl From<ProviderFailure> for Error {
    fn from(failure: ProviderFailure) -> Self {
        Self::of(Diagnostic::error("provider", failure.message).with_detail(failure.detail))
    }
}

impl From<pravo_net::egress::SaveError> for Error {
    fn from(error: pravo_net::egress::SaveError) -> Self {
        Self::file("write the recording", &error.file, &error.cause)
    }
}

impl From<pravo_registry::Error> for Error {
    fn from(error: pravo_registry::Error) -> Self {
        Self::registry(&error)
    }
}
