//! What the two file resources share: writing, reading back, removing.

use base64::Engine as _;
use base64::alphabet;
use base64::engine::{GeneralPurpose, GeneralPurposeConfig};
use pravo_sdk::files::{self, Error, ErrorCode, WriteMode};
use pravo_sdk::{Attr, Diagnostic, DiagnosticExt, Diagnostics, Result};

use crate::paths::{empty_path_error, error_message, parent};
use crate::permission;

/// Base64 with padding; bits beyond the last byte are not checked.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_allow_trailing_bits(true),
);

/// The contents from the first argument that is set. `source` is the path of a file to read.
pub fn contents(
    sensitive: &Attr<String>,
    base64: &Attr<String>,
    source: &Attr<String>,
    plain: &Attr<String>,
) -> Result<Vec<u8>> {
    let failed = |problem: String| {
        Diagnostic::error(
            "Create local file error",
            format!("An unexpected error occurred while parsing local file content: {problem}"),
        )
    };
    if let Some(text) = sensitive.known() {
        return Ok(text.clone().into_bytes());
    }
    if let Some(text) = base64.known() {
        return BASE64
            .decode(text.replace(['\r', '\n'], ""))
            .map_err(|error| failed(format!("illegal base64 data: {error}.")).into());
    }
    if let Some(path) = source.known() {
        let read = if path.is_empty() {
            Err(empty_path_error())
        } else {
            files::read(path)
        };
        return read
            .map_err(|error| failed(format!("open {path}: {}.", error_message(&error))).into());
    }
    Ok(plain.known().cloned().unwrap_or_default().into_bytes())
}

/// Reads the `source` of a file that is about to be created, so that pravo knows it as an input of
/// the plan, and refuses a saved plan once it has changed.
pub fn declare_input(source: &Attr<String>) {
    if let Some(path) = source.known().filter(|path| !path.is_empty()) {
        // An earlier step of the apply may write the file, so only the create reports an error.
        let _ = files::read(path);
    }
}

/// Writes a file, creating missing parent directories.
pub fn write(
    path: &str,
    contents: &[u8],
    file_permission: &Attr<String>,
    directory_permission: &Attr<String>,
) -> Result<()> {
    let bits = |permission: &Attr<String>| {
        permission
            .known()
            .and_then(|text| permission::parse(text).ok())
            .unwrap_or_default()
    };
    let failed = |doing: &str, call: &str, path: &str, error: &Error| {
        let detail = format!(
            "An unexpected error occurred while {doing}: {call} {path}: {}.",
            error_message(error)
        );
        Diagnostics::from(Diagnostic::error("Create local file error", detail))
    };

    let directory = parent(path);
    if files::stat(&directory, true).is_err() {
        files::create_directory(&directory, bits(directory_permission), true).map_err(
            |mut error| {
                if error.code == ErrorCode::AlreadyExists {
                    error.code = ErrorCode::NotADirectory;
                }
                failed("creating file directory", "mkdir", &directory, &error)
            },
        )?;
    }

    let written = if path.ends_with('/') || path == "." {
        Err(Error {
            code: ErrorCode::IsADirectory,
            message: "the path names a directory".to_owned(),
        })
    } else if path.is_empty() {
        Err(empty_path_error())
    } else {
        files::write(path, contents, WriteMode::Truncate, bits(file_permission))
    };
    written.map_err(|error| failed("writing the file", "open", path, &error))
}

/// Whether the file still exists and its contents have this SHA-1 hash.
pub fn unchanged(path: &str, sha1: Option<&String>) -> Result<bool> {
    match files::read(path) {
        Ok(contents) => Ok(crate::digests::Digests::of(&contents).content_sha1.known() == sha1),
        Err(error) if error.code == ErrorCode::NotFound => Ok(false),
        Err(error) => {
            let detail = format!(
                "An unexpected error occurred while reading the file: open {path}: {}.",
                error_message(&error)
            );
            Err(Diagnostic::error("Read local file error", detail).into())
        }
    }
}

/// Removes a file or an empty directory, ignoring errors.
pub fn remove(path: &str) {
    if files::remove_file(path).is_err() {
        let _ = files::remove_directory(path);
    }
}
