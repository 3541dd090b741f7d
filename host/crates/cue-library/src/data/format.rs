//! The formats, and the decoder for each.

use super::csv::{self};
use super::decoder::DecodeError;
use super::json::{self};
use super::locations::Locations;
use super::{toml, yaml};
use crate::Value;

/// A format of data files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Format {
    /// One JSON value.
    Json,
    /// JSON values one after another.
    JsonLines,
    /// YAML, any number of documents.
    Yaml,
    /// TOML.
    Toml,
    /// Comma-separated values: a list of lists of strings.
    Csv,
    /// The file as a string.
    Text,
    /// The file as bytes.
    Binary,
}

impl Format {
    /// Every format with its name, as commands and attributes spell it.
    pub const NAMES: &[(&str, Self)] = &[
        ("binary", Self::Binary),
        ("csv", Self::Csv),
        ("json", Self::Json),
        ("jsonl", Self::JsonLines),
        ("text", Self::Text),
        ("toml", Self::Toml),
        ("yaml", Self::Yaml),
    ];

    /// Looks up a format by name, such as `json`.
    pub fn named(name: &str) -> Option<Self> {
        Self::NAMES
            .iter()
            .find(|(own, _)| *own == name)
            .map(|(_, format)| *format)
    }

    /// The format of a file extension, without the dot. `txt` and `csv` have none: these formats
    /// must be named.
    pub fn of_extension(extension: &str) -> Option<Self> {
        match extension {
            "json" => Some(Self::Json),
            "jsonl" | "ldjson" | "ndjson" => Some(Self::JsonLines),
            "yaml" | "yml" => Some(Self::Yaml),
            "toml" => Some(Self::Toml),
            _ => None,
        }
    }
}

/// Decodes a data file into one value per document. An empty YAML file has none (CUE treats it as
/// `*null | _`).
pub fn decode(format: Format, bytes: &[u8]) -> Result<Vec<Value>, DecodeError> {
    Ok(decode_located(format, bytes)?
        .into_iter()
        .map(|(value, _)| value)
        .collect())
}

/// Like [`decode`], with source positions if the format has them.
pub(super) fn decode_located(
    format: Format,
    bytes: &[u8],
) -> Result<Vec<(Value, Locations)>, DecodeError> {
    let without_locations = |value| (value, Locations::default());
    match format {
        Format::Binary => return Ok(vec![without_locations(Value::Bytes(bytes.into()))]),
        Format::Text => {
            return Ok(vec![without_locations(Value::string(
                String::from_utf8_lossy(bytes).into_owned(),
            ))]);
        }
        Format::Csv => {
            return Ok(vec![without_locations(csv::decode(
                &String::from_utf8_lossy(bytes),
            )?)]);
        }
        _ => {}
    }

    // The remaining formats require valid UTF-8, and may start with a byte order mark.
    let text = std::str::from_utf8(bytes).map_err(|error| {
        let before =
            String::from_utf8_lossy(bytes.get(..error.valid_up_to()).unwrap_or(&[])).into_owned();
        DecodeError::at("the file is not valid UTF-8 here", &before, before.len())
    })?;
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    match format {
        Format::Json => Ok(vec![without_locations(json::decode(text)?)]),
        Format::JsonLines => Ok(json::stream(text)?
            .into_iter()
            .map(without_locations)
            .collect()),
        Format::Toml => Ok(vec![toml::decode(text)?]),
        _ => yaml::decode(text, yaml::Dialect::Cue),
    }
}
