//! The error of converting a value to a Rust type.

use pravo_model::{Path, PathStep};

/// A value that a Rust type cannot hold.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{path}: {problem}")]
pub struct Mismatch {
    /// The attribute.
    pub path: Path,
    /// Whether the only reason is that it is not known yet.
    pub unknown: bool,
    /// What is wrong.
    pub problem: String,
}

impl Mismatch {
    /// A value that is not of the type.
    pub fn wrong(problem: impl Into<String>) -> Self {
        Self { path: Path::root(), unknown: false, problem: problem.into() }
    }

    pub(crate) fn below(mut self, step: PathStep) -> Self {
        self.path.0.insert(0, step);
        self
    }
}
