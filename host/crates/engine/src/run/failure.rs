//! The error for a run that fails as a whole.

use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::state::{StateError, StateErrorKind};

/// A run that was rejected or cannot continue. A plan has changed nothing. Whatever an apply has already done is reported in its own result.
#[derive(Clone, Debug, Default)]
pub struct Failure {
    /// The reasons, including at least one error.
    pub diagnostics: Vec<Diagnostic>,
    /// The sources that the diagnostics point into.
    pub sources: SourceMap,
    /// Whether the operator interrupted it.
    pub interrupted: bool,
}

impl Failure {
    /// Builds one from diagnostics, keeping their order and dropping duplicates.
    pub fn new(mut diagnostics: Vec<Diagnostic>, sources: SourceMap) -> Self {
        drop_repetitions(&mut diagnostics);
        Self { diagnostics, sources, interrupted: false }
    }

    /// Builds one from a single diagnostic that has no source position.
    pub fn of(diagnostic: Diagnostic) -> Self {
        Self::new(vec![diagnostic], SourceMap::new())
    }

    /// The failure for a run that the operator interrupted.
    pub fn interrupted() -> Self {
        let diagnostic = Diagnostic::error("engine.interrupted", "interrupted: nothing was changed");
        Self { interrupted: true, ..Self::of(diagnostic) }
    }
}

/// Removes duplicate diagnostics, keeping the first of each.
pub(crate) fn drop_repetitions(diagnostics: &mut Vec<Diagnostic>) {
    let mut seen = std::collections::HashSet::new();
    diagnostics.retain(|diagnostic| seen.insert(format!("{diagnostic:?}")));
}

/// Converts an error from the state store into a diagnostic.
pub fn state_diagnostic(error: &StateError) -> Diagnostic {
    let code = match error.kind {
        StateErrorKind::Locked => "state.locked",
        StateErrorKind::Damaged => "state.damaged",
        StateErrorKind::Newer => "state.newer",
        StateErrorKind::System => "state.system",
    };
    Diagnostic::error(code, error.message.clone()).with_help(error.help.clone())
}

impl From<StateError> for Failure {
    fn from(error: StateError) -> Self {
        Self::of(state_diagnostic(&error))
    }
}
