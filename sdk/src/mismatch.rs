//! The error of converting a value to a Rust type.

use pravo_model::{Path, PathStep};

/// A value that a Rust type cannot represent.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{path}: {problem}")]
pub struct Mismatch {
    /// The attribute.
    pub path: Path,
    /// Whether the only problem is that the value is not known yet.
    pub unknown: bool,
    /// What is wrong.
    pub problem: String,
}

impl Mismatch {
    /// Creates the error for a value of the wrong type.
    pub fn wrong(problem: impl Into<String>) -> Self {
        Self {
            path: Path::root(),
            unknown: false,
            problem: problem.into(),
        }
    }

    /// Creates the error for a string that is not a variant of an enum.
    #[doc(hidden)]
    pub fn no_choice(found: &str, choices: &[&str]) -> Self {
        Self::wrong(format!(
            "the value must be one of {choices:?}, got: {found:?}"
        ))
    }

    pub(crate) fn below(mut self, step: PathStep) -> Self {
        self.path.0.insert(0, step);
        self
    }
}
