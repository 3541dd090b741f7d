//! Data files: JSON, YAML, TOML and text as CUE.
//!
//! The decoders are the ones that the standard packages use, so a file means the same as a
//! command-line argument, as an embedded file and in `yaml.Unmarshal`. Positions point into the
//! original file. JSON is parsed directly as CUE.

use std::path::Path;

use pravo_cue::data::{self, DecodeError, Format};
use pravo_cue::syntax::ast::{Declaration, Expression, File};
use pravo_cue::syntax::{self, Options};
use pravo_diag::{Diagnostic, FileId, SourceMap, Span};

/// The format of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// CUE itself.
    Cue,
    /// Data.
    Data(Format),
}

impl Encoding {
    /// Looks up an encoding by name, as in the prefix `json:` or in `type=json`.
    pub fn named(name: &str) -> Option<Self> {
        if name == "cue" {
            Some(Self::Cue)
        } else {
            Format::named(name).map(Self::Data)
        }
    }

    /// Infers the encoding from a file's extension.
    pub fn of(path: &Path) -> Option<Self> {
        match pravo_files::extension(path)?.as_str() {
            "cue" => Some(Self::Cue),
            "txt" => Some(Self::Data(Format::Text)),
            extension => Format::of_extension(extension).map(Self::Data),
        }
    }
}

/// The values of a data file as expressions.
///
/// # Errors
/// Fails if the file cannot be decoded.
pub(super) fn expressions(
    shown: &Path,
    encoding: Encoding,
    bytes: Vec<u8>,
    sources: &mut SourceMap,
) -> Result<Vec<Expression>, Vec<Diagnostic>> {
    let Encoding::Data(format) = encoding else {
        return Err(vec![refusal("it is CUE, not data", shown)]);
    };
    let bytes = &*if format == Format::Binary {
        bytes
    } else {
        pravo_files::decode_text(bytes)
            .map_err(|error| super::unreadable(shown, &error))?
            .into_bytes()
    };
    let text = String::from_utf8_lossy(bytes);

    let file = sources.add(shown, &*text);
    let values = data::expressions(format, bytes, file).map_err(|error| {
        vec![refusal(&error.message, shown).at(decode_error_span(&error, &text, file), "")]
    })?;

    if matches!(format, Format::Json | Format::JsonLines)
        && let Some(written) = parse_json_as_cue(sources, file, values.len())
    {
        return Ok(written);
    }
    if values.is_empty() && format == Format::Yaml {
        sources.remove_last(file);
        return syntax::read_expression(sources, shown, "*null | _")
            .map(|expression| vec![expression]);
    }
    Ok(values)
}

/// Whether a result of [`expressions`] stands for a YAML file without any document. Such a file
/// gives `*null | _`, and real data never decodes to a binary expression.
pub(super) fn is_missing_document(value: &Expression) -> bool {
    matches!(value, Expression::Binary(_))
}

/// Parses JSON directly as CUE. Returns `None` unless that yields exactly `count` values.
fn parse_json_as_cue(sources: &SourceMap, file: FileId, count: usize) -> Option<Vec<Expression>> {
    let parsed = syntax::parse_file(sources, file, &Options::default());
    let value = |declaration| match declaration {
        Declaration::Embedding(embedding) => Some(embedding.value),
        _ => None,
    };
    let values: Vec<Expression> = parsed
        .file
        .declarations
        .into_iter()
        .map(value)
        .collect::<Option<_>>()?;
    (parsed.diagnostics.is_empty() && values.len() == count).then_some(values)
}

fn refusal(why: &str, shown: &Path) -> Diagnostic {
    let help = "the format is inferred from the file extension; to override it, put the format \
                before the file name, as in `json: NAME`";
    Diagnostic::error("specification.data", format!("{}: {why}", shown.display())).with_help(help)
}

/// The position of an error in `text`, which is the content of `file`.
pub(crate) fn decode_error_span(error: &DecodeError, text: &str, file: FileId) -> Span {
    let start: usize = text
        .split_inclusive('\n')
        .take(error.line.saturating_sub(1))
        .map(str::len)
        .sum();
    let line = text.get(start..).unwrap_or("");
    let offset = start
        + line
            .char_indices()
            .nth(error.column.saturating_sub(1))
            .map_or(line.trim_end().len(), |(at, _)| at);
    let at = u32::try_from(offset).unwrap_or(u32::MAX);
    Span::new(file, at, at.saturating_add(1))
}

/// Wraps a data value as a CUE file. A struct's fields become top-level fields; any other value is
/// embedded.
pub(super) fn file(value: Expression) -> File {
    let span = value.span();
    let declarations = match value {
        Expression::Struct(inner) => inner.declarations,
        value => {
            let embedding = pravo_cue::syntax::ast::Embedding {
                span,
                value,
                comments: Default::default(),
            };
            vec![Declaration::Embedding(Box::new(embedding))]
        }
    };
    File {
        span,
        declarations,
        experiments: Default::default(),
        is_generated_data: false,
        comments: Default::default(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(name: &str, text: impl Into<Vec<u8>>) -> Result<Vec<String>, Vec<Diagnostic>> {
        let mut sources = SourceMap::new();
        let encoding = Encoding::of(Path::new(name)).unwrap();
        let expressions = expressions(Path::new(name), encoding, text.into(), &mut sources)?;
        let written = |expression| {
            syntax::format_expression(expression, "", syntax::Format::default())
                .split_whitespace()
                .collect()
        };
        Ok(expressions.iter().map(written).collect())
    }

    #[test]
    fn every_value_of_a_file_is_read() {
        assert_eq!(read("a.json", "{\"a\": 1}").unwrap(), ["{\"a\":1}"]);
        assert_eq!(
            read("a.jsonl", "{\"a\": 1}\n[2]\n").unwrap(),
            ["{\"a\":1}", "[2]"]
        );
        assert_eq!(
            read("a.yaml", "a: x\n---\n- 1\n").unwrap(),
            ["{a:\"x\"}", "[1]"]
        );
        assert_eq!(read("a.txt", "a \"b\"").unwrap(), ["\"a\\\"b\\\"\""]);
        let utf16 = |unit: fn(u16) -> [u8; 2]| {
            "\u{feff}a: ü"
                .encode_utf16()
                .flat_map(unit)
                .collect::<Vec<u8>>()
        };
        assert_eq!(
            read("a.yaml", utf16(u16::to_le_bytes)).unwrap(),
            ["{a:\"ü\"}"]
        );
        assert_eq!(
            read("a.yaml", utf16(u16::to_be_bytes)).unwrap(),
            ["{a:\"ü\"}"]
        );
        assert!(
            read("a.json", "{\"a\": ").unwrap_err()[0]
                .summary
                .starts_with("a.json: ")
        );
    }
}
