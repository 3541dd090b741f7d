//! What the value codecs share: limits, errors with a path, and string normalisation.

use std::borrow::Cow;
use std::collections::BTreeMap;

use unicode_normalization::{UnicodeNormalization, is_nfc_quick};

use crate::{Entries, Name, Path, PathStep, Type, Value};

/// Limits for decoding untrusted bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximum number of bytes.
    pub bytes: usize,
    /// The maximum nesting depth.
    pub depth: usize,
    /// The maximum number of values, including nested ones.
    pub count: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            bytes: 16 << 20,
            depth: MAX_DEPTH,
            count: 2_000_000,
        }
    }
}

/// The maximum nesting depth that any codec writes and, by default, reads.
pub const MAX_DEPTH: usize = 64;

/// A value that cannot be encoded, or bytes that are not a value of the expected type.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}{problem}", path_prefix(.path))]
pub struct CodecError {
    /// The position in the value. The root path means the whole value.
    pub path: Path,
    /// What is wrong, on one line.
    pub problem: String,
}

/// The start of an error's message: the path and a colon, or nothing for the whole value.
fn path_prefix(path: &Path) -> String {
    if path.steps().is_empty() {
        String::new()
    } else {
        format!("{path}: ")
    }
}

impl CodecError {
    pub(crate) fn new(problem: impl Into<String>) -> Self {
        Self {
            path: Path::root(),
            problem: problem.into(),
        }
    }

    /// Prepends a step to the path.
    pub(crate) fn below(mut self, step: PathStep) -> Self {
        self.path.0.insert(0, step);
        self
    }
}

/// A string in Unicode normalisation form C, which Terraform's protocol uses. The codecs themselves
/// do not normalise.
pub fn normalized(text: &str) -> Cow<'_, str> {
    if text.is_ascii() {
        return Cow::Borrowed(text);
    }
    match is_nfc_quick(text.chars()) {
        unicode_normalization::IsNormalized::Yes => Cow::Borrowed(text),
        _ => Cow::Owned(text.nfc().collect()),
    }
}

/// Visits the attributes of an object type in order, each with its value, or with null if it has
/// none.
///
/// # Errors
/// If `each` fails, or the object has an entry that is not an attribute of the type.
pub(crate) fn attributes<'a>(
    entries: &'a Entries,
    kinds: &'a BTreeMap<Name, Type>,
    mut each: impl FnMut(&'a Name, &'a Value, &'a Type) -> Result<(), CodecError>,
) -> Result<(), CodecError> {
    // Both are sorted the same way.
    let mut set = entries.iter().peekable();
    for (name, kind) in kinds {
        let value = set
            .next_if(|(set, _)| *set == name)
            .map_or(&Value::Null, |(_, value)| value);
        each(name, value, kind).map_err(|error| error.below(PathStep::Attribute(name.clone())))?;
    }
    match set.next() {
        Some((name, _)) => Err(CodecError::new(format!(
            "{} is not an attribute of the type",
            excerpt(name)
        ))),
        None => Ok(()),
    }
}

/// At most 60 characters of an untrusted string, escaped, for messages.
pub(crate) fn excerpt(text: &str) -> String {
    let short: String = text.chars().take(60).collect();
    let dots = if short.len() < text.len() { "…" } else { "" };
    format!("{short:?}{dots}")
}
