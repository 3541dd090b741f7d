//! Base64, character sets, URLs and CSV.

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::{GeneralPurpose, PAD};
use encoding_rs::{Encoding, UTF_16BE, UTF_16LE};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use pravo_cue_library as cue;

use super::arguments::{Arguments, invalid};
use super::signature::{Function, STRING, StaticType, function};
use crate::failure::{Failure, Result, quoted};
use crate::types::Type;
use crate::value::{Name, Value, normalized};

const BASE64: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    PAD.with_decode_allow_trailing_bits(true),
);
const ESCAPED_IN_QUERY: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'~')
    .remove(b' ');

pub(super) const FUNCTIONS: &[Function] = &[
    function("base64decode", &[STRING], StaticType::String, |args| {
        from_utf8(&from_base64(args.text(0)?)?)
    }),
    function("base64encode", &[STRING], StaticType::String, |args| {
        Ok(to_base64(args.text(0)?.as_bytes()))
    }),
    function("csvdecode", &[STRING], StaticType::Any, decode_csv),
    function(
        "textdecodebase64",
        &[STRING, STRING],
        StaticType::String,
        decode_text,
    ),
    function(
        "textencodebase64",
        &[STRING, STRING],
        StaticType::String,
        encode_text,
    ),
    function("urlencode", &[STRING], StaticType::String, |args| {
        Ok(Value::string(
            utf8_percent_encode(args.text(0)?, ESCAPED_IN_QUERY)
                .to_string()
                .replace(' ', "+"),
        ))
    }),
];

pub(super) fn to_base64(bytes: &[u8]) -> Value {
    Value::string(BASE64.encode(bytes))
}

/// Decodes Base64, ignoring line breaks. A failure blames the call's first argument.
pub(super) fn from_base64(text: &str) -> Result<Vec<u8>> {
    BASE64
        .decode(text.replace(['\r', '\n'], ""))
        .map_err(|_| invalid(0, "it is not valid Base64"))
}

pub(super) fn from_utf8(bytes: &[u8]) -> Result<Value> {
    str::from_utf8(bytes)
        .map(Value::string)
        .map_err(|_| Failure::new("the result is not valid UTF-8"))
}

enum Charset {
    /// The first so many characters of Unicode, with a byte for each.
    Bytes(u32),
    /// Big-endian, unless a byte order mark says otherwise.
    MarkedUtf16,
    Other(&'static Encoding),
}

impl Charset {
    /// `encoding_rs` follows the web, where `latin1` and other aliases mean something else than at
    /// IANA. So only its main names count.
    fn named(name: &str) -> Result<Self> {
        match name.to_ascii_lowercase().as_str() {
            "us-ascii" | "us" | "csascii" | "iso646-us" | "ansi_x3.4-1968" => Ok(Self::Bytes(0x80)),
            "iso-8859-1" | "iso_8859-1" | "iso_8859-1:1987" | "latin1" | "l1" | "cp819"
            | "ibm819" | "csisolatin1" => Ok(Self::Bytes(0x100)),
            "utf-16" => Ok(Self::MarkedUtf16),
            _ => Encoding::for_label_no_replacement(name.as_bytes())
                .filter(|encoding| encoding.name().eq_ignore_ascii_case(name))
                .map(Self::Other)
                .ok_or_else(|| {
                    Failure::unsupported(format!("the encoding {} is not supported", quoted(name)))
                }),
        }
    }

    /// Records a leniency if Terraform may be unable to convert between `text` and `bytes`.
    /// `encoding_rs` follows the web, which gives a meaning to some codes that are unassigned for
    /// Terraform.
    fn note_leniency(&self, args: &Arguments<'_>, text: &str, bytes: &[u8]) {
        let is_single_byte = matches!(self, Self::Other(encoding) if encoding.is_single_byte());
        if is_single_byte && text.contains(|c| ('\u{80}'..='\u{9f}').contains(&c))
            || self.decode(bytes).is_some_and(|decoded| decoded != text)
        {
            args.evaluator
                .leniency
                .set(Some("the encoding lacks one of the characters"));
        }
    }

    /// Returns `None` if the character set lacks one of the characters.
    fn encode(&self, text: &str) -> Option<Vec<u8>> {
        match *self {
            Self::Bytes(limit) => text
                .chars()
                .map(|c| u8::try_from(c).ok().filter(|byte| u32::from(*byte) < limit))
                .collect(),
            Self::MarkedUtf16 => Self::Other(UTF_16BE).encode(&format!("\u{feff}{text}")),
            Self::Other(encoding) if encoding == UTF_16BE => {
                Some(text.encode_utf16().flat_map(u16::to_be_bytes).collect())
            }
            Self::Other(encoding) if encoding == UTF_16LE => {
                Some(text.encode_utf16().flat_map(u16::to_le_bytes).collect())
            }
            Self::Other(encoding) => {
                let (bytes, _, has_unmappable) = encoding.encode(text);
                if has_unmappable {
                    None
                } else {
                    Some(bytes.into_owned())
                }
            }
        }
    }

    /// Returns `None` if the bytes are invalid, or the text contains U+FFFD.
    fn decode(&self, bytes: &[u8]) -> Option<String> {
        match *self {
            Self::Bytes(limit) => bytes
                .iter()
                .map(|byte| (u32::from(*byte) < limit).then_some(char::from(*byte)))
                .collect(),
            Self::MarkedUtf16 => Some(UTF_16BE.decode(bytes).0.into_owned()),
            Self::Other(encoding) => {
                Some(encoding.decode_without_bom_handling(bytes).0.into_owned())
            }
        }
        .filter(|text: &String| !text.contains(char::REPLACEMENT_CHARACTER))
    }
}

fn encode_text(args: &Arguments<'_>) -> Result<Value> {
    let charset = Charset::named(args.text(1)?)?;
    let text = args.text(0)?;
    charset
        .encode(text)
        .inspect(|bytes| charset.note_leniency(args, text, bytes))
        .as_deref()
        .map(to_base64)
        .ok_or_else(|| invalid(0, "it has a character that the encoding lacks"))
}

fn decode_text(args: &Arguments<'_>) -> Result<Value> {
    let charset = Charset::named(args.text(1)?)?;
    let bytes = from_base64(args.text(0)?)?;
    charset
        .decode(&bytes)
        .inspect(|text| charset.note_leniency(args, text, &bytes))
        .map(Value::string)
        .ok_or_else(|| invalid(0, "it is not valid in the encoding"))
}

fn cells(row: &cue::Value) -> impl Iterator<Item = &str> {
    parts(row).iter().filter_map(|cell| {
        if let cue::Value::String(text) = cell {
            Some(&**text)
        } else {
            None
        }
    })
}

fn parts(list: &cue::Value) -> &[cue::Value] {
    if let cue::Value::List(parts) = list {
        parts
    } else {
        &[]
    }
}

/// `csvdecode(text)`: a list with an object for each row, whose attributes the header names.
fn decode_csv(args: &Arguments<'_>) -> Result<Value> {
    let text = args.text(0)?;
    args.budget().fit(text.matches([',', '\n']).count())?;
    let tables = cue::data::decode(cue::data::Format::Csv, text.as_bytes())
        .map_err(|error| invalid(0, error.to_string()))?;
    let (header, rows) = tables
        .first()
        .and_then(|table| parts(table).split_first())
        .ok_or_else(|| invalid(0, "it has no header"))?;
    let names: Vec<Name> = cells(header).map(normalized).collect();
    if names.iter().collect::<BTreeSet<_>>().len() < names.len() {
        return Err(invalid(0, "two columns have the same name"));
    }
    let ty = Type::object(names.iter().map(|name| (name.clone(), Type::String)));
    args.budget()
        .fit(ty.size_and_depth().0.saturating_mul(rows.len()))?;
    Ok(Value::list(
        ty,
        rows.iter()
            .map(|row| {
                Value::object(
                    names
                        .iter()
                        .cloned()
                        .zip(cells(row).map(Value::string))
                        .collect(),
                )
            })
            .collect(),
    ))
}
