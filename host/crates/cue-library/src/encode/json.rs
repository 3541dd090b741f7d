//! Values as JSON.
//!
//! Fields keep their order and bytes are base64. As in CUE, strings escape U+2028 and U+2029 in
//! addition to what JSON requires.

use std::fmt::Write as _;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::{Number, Value};

/// Why a value cannot be encoded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NotConcrete {
    /// The value is not fully concrete.
    Open,
    /// A value that JSON cannot represent: NaN or infinity.
    NotRepresentable(String),
}

/// JSON on one line without spaces.
pub fn compact(value: &Value) -> Result<String, NotConcrete> {
    let mut out = String::new();
    write(&mut out, value, None, false)?;
    Ok(out)
}

/// JSON over several lines, each level indented by four spaces; ends in a line break.
pub fn pretty(value: &Value) -> Result<String, NotConcrete> {
    let mut out = String::new();
    write(&mut out, value, Some(0), false)?;
    out.push('\n');
    Ok(out)
}

/// Appends a value on one line.
pub fn write_compact(out: &mut String, value: &Value) -> Result<(), NotConcrete> {
    write(out, value, None, false)
}

/// Starts a new line that is indented by `depth` levels. Does nothing for `None`, the compact form.
pub fn line(out: &mut String, depth: Option<usize>) {
    if let Some(depth) = depth {
        const LINE: &str = "\n                                                ";
        let at_once = depth.min(LINE.len() / 4);
        out.push_str(&LINE[..1 + 4 * at_once]);
        (at_once..depth).for_each(|_| out.push_str("    "));
    }
}

/// Appends a value, and grows the stack for nested ones. `depth` is the indentation level, or
/// `None` for compact output. With `html`, strings also escape `<`, `>` and `&`.
fn write(
    out: &mut String,
    value: &Value,
    depth: Option<usize>,
    html: bool,
) -> Result<(), NotConcrete> {
    match value {
        Value::List(_) | Value::Struct(_) => stacker::maybe_grow(64 * 1024, 1024 * 1024, || {
            write_inside(out, value, depth, html)
        }),
        _ => write_inside(out, value, depth, html),
    }
}

/// The body of [`write()`], which has made sure that there is enough stack.
fn write_inside(
    out: &mut String,
    value: &Value,
    depth: Option<usize>,
    html: bool,
) -> Result<(), NotConcrete> {
    let inner = depth.map(|depth| depth + 1);
    match value {
        Value::Null => out.push_str("null"),
        Value::Bool(value) => out.push_str(if *value { "true" } else { "false" }),
        Value::Number(number) => write_number(out, number)?,
        Value::String(text) => write_string(out, text, html),
        Value::Bytes(bytes) => write_string(out, &STANDARD.encode(bytes), html),
        Value::List(elements) if elements.is_empty() => out.push_str("[]"),
        Value::List(elements) => {
            out.push('[');
            for (at, element) in elements.iter().enumerate() {
                if at > 0 {
                    out.push(',');
                }
                line(out, inner);
                write(out, element, inner, html)?;
            }
            line(out, depth);
            out.push(']');
        }
        Value::Struct(fields) if fields.is_empty() => out.push_str("{}"),
        Value::Struct(fields) => {
            out.push('{');
            for (at, (name, value)) in fields.iter().enumerate() {
                if at > 0 {
                    out.push(',');
                }
                line(out, inner);
                write_string(out, name, html);
                out.push_str(if depth.is_some() { ": " } else { ":" });
                write(out, value, inner, html)?;
            }
            line(out, depth);
            out.push('}');
        }
        Value::Partial { .. } | Value::Handle(_) => return Err(NotConcrete::Open),
    }
    Ok(())
}

fn write_number(out: &mut String, number: &Number) -> Result<(), NotConcrete> {
    if matches!(number, Number::NaN | Number::Infinity(_)) {
        return Err(NotConcrete::NotRepresentable(number.to_string()));
    }
    match number {
        Number::Int(value) => {
            let _ = write!(out, "{value}");
        }
        _ => out.push_str(&number.data_text().replace('e', "E")),
    }
    Ok(())
}

/// Appends a quoted JSON string. With `html`, also escapes `<`, `>` and `&`.
pub fn write_string(out: &mut String, text: &str, html: bool) {
    out.push('"');
    let mut rest = text;
    // Copy the runs between escapes in bulk.
    while let Some(at) = rest
        .bytes()
        .position(|byte| MAY_NEED_ESCAPE[usize::from(byte)])
    {
        let (plain, from) = rest.split_at(at);
        out.push_str(plain);
        let mut chars = from.chars();
        match chars.next() {
            Some(c) if needs_escape(c, html) => write_escape(out, c),
            other => out.extend(other),
        }
        rest = chars.as_str();
    }
    out.push_str(rest);
    out.push('"');
}

/// Whether a byte is the first of a character for which [`needs_escape`] may be true.
static MAY_NEED_ESCAPE: [bool; 256] = {
    let mut table = [false; 256];
    let mut byte = 0;
    while byte < table.len() {
        table[byte] = matches!(
            byte as u8,
            ..0x20 | b'"' | b'\\' | b'<' | b'>' | b'&' | 0xE2
        );
        byte += 1;
    }
    table
};

fn needs_escape(c: char, html: bool) -> bool {
    match c {
        '"' | '\\' | '\u{2028}' | '\u{2029}' => true,
        '<' | '>' | '&' => html,
        _ => u32::from(c) < 0x20,
    }
}

fn write_escape(out: &mut String, c: char) {
    match c {
        '"' => out.push_str("\\\""),
        '\\' => out.push_str("\\\\"),
        '\n' => out.push_str("\\n"),
        '\r' => out.push_str("\\r"),
        '\t' => out.push_str("\\t"),
        '\u{8}' => out.push_str("\\b"),
        '\u{c}' => out.push_str("\\f"),
        _ => out.push_str(&format!("\\u{:04x}", u32::from(c))),
    }
}
