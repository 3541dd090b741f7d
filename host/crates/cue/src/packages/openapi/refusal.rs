//! Why a schema cannot be written.

use crate::builtin::Failure;
use crate::graph::Stop;
use crate::session::Code;

/// Why there is no document.
pub(super) enum Refusal {
    /// The evaluation has to go on first, or met a limit.
    Stop(Stop),
    /// A part of the schema is not known before the apply.
    Unknown,
    /// The schema is invalid, or has no form in OpenAPI.
    Failure(Failure),
}

impl From<Stop> for Refusal {
    fn from(stop: Stop) -> Self {
        Self::Stop(stop)
    }
}

impl From<Failure> for Refusal {
    fn from(failure: Failure) -> Self {
        Self::Failure(failure)
    }
}

impl From<Option<(Code, String)>> for Refusal {
    fn from(error: Option<(Code, String)>) -> Self {
        match error {
            Some((code, message)) => Self::Failure(if code.is_final() {
                Failure::Eval(message)
            } else {
                Failure::Incomplete(message)
            }),
            None => Self::Unknown,
        }
    }
}

pub(super) type Generated<T> = Result<T, Refusal>;
