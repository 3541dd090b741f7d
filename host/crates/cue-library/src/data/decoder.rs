//! Types and limits shared by the decoders.

use std::sync::Arc;

use crate::Value;

/// How deep lists and structs may be nested in a data file.
pub const MAXIMUM_DEPTH: usize = 500;

/// A decoding error and its position.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{line}:{column}: {message}")]
pub struct DecodeError {
    /// The error message.
    pub message: String,
    /// The line, from 1.
    pub line: usize,
    /// The column, from 1.
    pub column: usize,
}

impl DecodeError {
    pub(crate) fn new(message: impl Into<String>, line: usize, column: usize) -> Self {
        Self {
            message: message.into(),
            line,
            column,
        }
    }

    /// An error at byte `offset` of `text`.
    pub(crate) fn at(message: impl Into<String>, text: &str, offset: usize) -> Self {
        let before = text.get(..offset).unwrap_or(text);
        let line = before.matches('\n').count() + 1;
        let column = before.rsplit('\n').next().unwrap_or("").chars().count() + 1;
        Self::new(message, line, column)
    }
}

/// The fields of a struct as decoders collect them.
pub(super) type Fields = Vec<(Arc<str>, Value)>;
