//! `local_file` and `local_sensitive_file`, the data sources.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use pravo_sdk::{Attr, Context, DataSource, Diagnostic, DiagnosticExt, Result, files};

use crate::digests::Digests;
use crate::paths::{empty_path_error, error_message};

/// Reads a file.
#[derive(DataSource)]
#[pravo(name = "local_file")]
pub struct FileData {
    /// The path of the file.
    #[pravo(required)]
    filename: Attr<String>,
    /// The contents as a string. Bytes that are not valid UTF-8 become U+FFFD.
    #[pravo(computed)]
    content: Attr<String>,
    /// The contents in base64.
    #[pravo(computed)]
    content_base64: Attr<String>,
    #[pravo(flatten)]
    digests: Digests,
}

impl DataSource for FileData {
    type Configuration = ();

    fn read(mut config: Self, _: &Context<'_, ()>) -> Result<Self> {
        let contents = contents(&config.filename)?;
        config.content = text(&contents).into();
        config.content_base64 = STANDARD.encode(&contents).into();
        config.digests = Digests::of(&contents);
        Ok(config)
    }
}

/// Reads a file, and treats its contents as sensitive.
#[derive(DataSource)]
#[pravo(name = "local_sensitive_file")]
pub struct SensitiveFileData {
    /// The path of the file.
    #[pravo(required)]
    filename: Attr<String>,
    /// The contents as a string. Bytes that are not valid UTF-8 become U+FFFD.
    #[pravo(computed, sensitive)]
    content: Attr<String>,
    /// The contents in base64.
    #[pravo(computed, sensitive)]
    content_base64: Attr<String>,
    #[pravo(flatten)]
    digests: Digests,
}

impl DataSource for SensitiveFileData {
    type Configuration = ();

    fn read(mut config: Self, _: &Context<'_, ()>) -> Result<Self> {
        let contents = contents(&config.filename)?;
        config.content = text(&contents).into();
        config.content_base64 = STANDARD.encode(&contents).into();
        config.digests = Digests::of(&contents);
        Ok(config)
    }
}

fn contents(filename: &Attr<String>) -> Result<Vec<u8>> {
    let path = filename.known().map_or("", String::as_str);
    let read = if path.is_empty() {
        Err(empty_path_error())
    } else {
        files::read(path)
    };
    read.map_err(|error| {
        let detail = format!(
            "The file at given path cannot be read: open {path}: {}.",
            error_message(&error)
        );
        Diagnostic::error("Read local file data source error", detail).into()
    })
}

/// Decodes the contents as UTF-8, with one U+FFFD for each invalid byte.
fn text(contents: &[u8]) -> String {
    let mut text = String::new();
    for chunk in contents.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().map(|_| char::REPLACEMENT_CHARACTER));
    }
    text
}
