//! Converts values, paths and diagnostics between the host and a guest.
//!
//! Everything that comes from a guest is decoded against its type in the schema, within limits.
//! Messages are made safe to print.

use pravo_model::provider::{ProviderDiagnostic, Reply};
use pravo_model::{Path, PathStep, Type, Value};
use pravo_model::{codec, msgpack};

use crate::bindings::types;
use crate::text::{one_line, printable};

/// The maximum number of diagnostics that are kept from one response.
const MAX_DIAGNOSTICS: usize = 1_000;

/// The longest summary and detail, in bytes.
const MAX_SUMMARY: usize = 4 << 10;
const MAX_DETAIL: usize = 64 << 10;

/// The longest path, in steps.
const MAX_STEPS: usize = 200;

/// Encodes a value for a guest.
///
/// # Errors
/// If the value does not have this type.
pub(crate) fn encode(value: &Value, kind: &Type) -> Result<Vec<u8>, String> {
    msgpack::encode(value, kind).map_err(|error| error.to_string())
}

/// Decodes a value from a guest.
///
/// # Errors
/// If the bytes are not exactly one value of this type.
pub(crate) fn decode(bytes: &[u8], kind: &Type) -> Result<Value, String> {
    // The size was already checked when the bytes were copied out of the guest.
    msgpack::decode(
        bytes,
        kind,
        codec::Limits {
            bytes: bytes.len(),
            ..codec::Limits::default()
        },
    )
    .map_err(|error| error.to_string())
}

/// Decodes the value of an outcome.
pub(crate) fn outcome(
    outcome: types::Outcome,
    decode: impl FnOnce(&[u8]) -> Result<Value, String>,
) -> Result<Reply<Value>, String> {
    let value = outcome.value.as_deref().map(decode).transpose()?;
    Ok(Reply {
        value,
        diagnostics: diagnostics(outcome.diagnostics),
    })
}

/// Converts diagnostics for display.
pub(crate) fn diagnostics(diagnostics: Vec<types::Diagnostic>) -> Vec<ProviderDiagnostic> {
    // If there are too many, warnings are dropped before errors.
    if diagnostics.len() > MAX_DIAGNOSTICS {
        let (errors, warnings): (Vec<_>, Vec<_>) = diagnostics
            .into_iter()
            .partition(|diagnostic| diagnostic.severity == types::Severity::Error);
        let errors_first = errors.into_iter().chain(warnings);
        return errors_first.take(MAX_DIAGNOSTICS).map(diagnostic).collect();
    }
    diagnostics.into_iter().map(diagnostic).collect()
}

fn diagnostic(diagnostic: types::Diagnostic) -> ProviderDiagnostic {
    ProviderDiagnostic {
        error: diagnostic.severity == types::Severity::Error,
        summary: one_line(&diagnostic.summary, MAX_SUMMARY),
        detail: printable(&diagnostic.detail, MAX_DETAIL),
        path: path(diagnostic.path),
    }
}

/// Converts an attribute path.
pub(crate) fn path(steps: Vec<types::PathStep>) -> Path {
    let step = |step| match step {
        types::PathStep::Attribute(name) => PathStep::Attribute(name.into()),
        types::PathStep::Key(key) => PathStep::Key(key.into()),
        types::PathStep::Index(index) => PathStep::Index(index),
        types::PathStep::Element(text) => PathStep::Element(text),
    };
    Path(steps.into_iter().take(MAX_STEPS).map(step).collect())
}
