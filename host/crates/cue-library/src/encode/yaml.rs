//! Values as YAML.
//!
//! Indents by two spaces and keeps the field order. A string is unquoted if both YAML 1.1 and 1.2
//! read it as a string. Multi-line strings use a literal block if that preserves every character.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::json::NotConcrete;
use crate::{Number, Value};

/// The maximum length of an implicit key, in bytes.
const LONGEST_KEY: usize = 128;

/// A value as YAML; ends in a line break.
pub fn document(value: &Value) -> Result<String, NotConcrete> {
    let mut out = String::new();
    match value {
        Value::Struct(fields) if !fields.is_empty() => write_mapping(&mut out, fields, 0, true)?,
        Value::List(elements) if !elements.is_empty() => {
            write_sequence(&mut out, elements, 0, true)?
        }
        other => {
            write_scalar(&mut out, other, 0)?;
            out.push('\n');
        }
    }
    Ok(out)
}

fn indent(out: &mut String, depth: usize) {
    (0..depth).for_each(|_| out.push_str("  "));
}

/// Writes a block mapping. `first_indented` is false if the first key continues the current line,
/// as after `- `.
fn write_mapping(
    out: &mut String,
    fields: &[(std::sync::Arc<str>, Value)],
    depth: usize,
    first_indented: bool,
) -> Result<(), NotConcrete> {
    for (at, (name, value)) in fields.iter().enumerate() {
        if at > 0 || first_indented {
            indent(out, depth);
        }
        if name.contains('\n') || name.len() > LONGEST_KEY {
            write_explicit_entry(out, name, value, depth)?;
            continue;
        }
        write_single_line(out, name);
        out.push(':');
        write_field_value(out, value, depth)?;
    }
    Ok(())
}

/// Writes an entry with an explicit key (`? key`), for long or multi-line names.
fn write_explicit_entry(
    out: &mut String,
    name: &str,
    value: &Value,
    depth: usize,
) -> Result<(), NotConcrete> {
    out.push_str("? ");
    write_string(out, name, depth);
    out.push('\n');
    indent(out, depth);
    out.push_str(": ");
    match value {
        Value::Struct(fields) if !fields.is_empty() => write_mapping(out, fields, depth + 1, false),
        Value::List(elements) if !elements.is_empty() => {
            write_sequence(out, elements, depth + 1, false)
        }
        other => {
            write_scalar(out, other, depth)?;
            out.push('\n');
            Ok(())
        }
    }
}

/// Writes the value after a key's colon.
fn write_field_value(out: &mut String, value: &Value, depth: usize) -> Result<(), NotConcrete> {
    match value {
        Value::Struct(fields) if !fields.is_empty() => {
            out.push('\n');
            write_mapping(out, fields, depth + 1, true)
        }
        Value::List(elements) if !elements.is_empty() => {
            out.push('\n');
            write_sequence(out, elements, depth + 1, true)
        }
        other => {
            out.push(' ');
            write_scalar(out, other, depth)?;
            out.push('\n');
            Ok(())
        }
    }
}

/// Writes a block sequence. `first_indented` is false if the first item continues the current line.
fn write_sequence(
    out: &mut String,
    elements: &[Value],
    depth: usize,
    first_indented: bool,
) -> Result<(), NotConcrete> {
    for (at, element) in elements.iter().enumerate() {
        if at > 0 || first_indented {
            indent(out, depth);
        }
        out.push_str("- ");
        match element {
            Value::Struct(fields) if !fields.is_empty() => {
                write_mapping(out, fields, depth + 1, false)?
            }
            Value::List(elements) if !elements.is_empty() => {
                write_sequence(out, elements, depth + 1, false)?
            }
            other => {
                write_scalar(out, other, depth)?;
                out.push('\n');
            }
        }
    }
    Ok(())
}

/// Writes a scalar, or an empty list or struct. The caller handles collections that have entries.
fn write_scalar(out: &mut String, value: &Value, depth: usize) -> Result<(), NotConcrete> {
    match value {
        Value::Null => out.push_str("null"),
        Value::Bool(value) => out.push_str(if *value { "true" } else { "false" }),
        Value::Number(Number::NaN) => out.push_str(".nan"),
        Value::Number(Number::Infinity(negative)) => {
            out.push_str(if *negative { "-.inf" } else { "+.inf" })
        }
        Value::Number(number) => out.push_str(&number_text(number)),
        Value::String(text) => write_string(out, text, depth),
        // Bytes that contain a newline use block style, although their base64 is a single line.
        Value::Bytes(bytes) if std::str::from_utf8(bytes).is_ok_and(|text| text.contains('\n')) => {
            out.push_str("!!binary ");
            write_block(out, &STANDARD.encode(bytes), depth);
        }
        Value::Bytes(bytes) => {
            out.push_str(format!("!!binary {}", STANDARD.encode(bytes)).trim_end())
        }
        Value::Struct(_) => out.push_str("{}"),
        Value::List(_) => out.push_str("[]"),
        Value::Partial { .. } | Value::Handle(_) => return Err(NotConcrete::Open),
    }
    Ok(())
}

/// Formats a number. A float that would look like an integer gets a trailing point.
fn number_text(number: &Number) -> String {
    let text = number.data_text();
    if text.len() < number.to_string().len() {
        format!("{text}.")
    } else {
        text.replace('e', "E")
    }
}

/// Writes a string, as a literal block if it has several lines that a block can preserve.
fn write_string(out: &mut String, text: &str, depth: usize) {
    if text.contains('\n') && fits_block(text) {
        write_block(out, text, depth)
    } else {
        write_single_line(out, text)
    }
}

/// Writes a single-line scalar: plain if possible, else single-quoted, else double-quoted.
fn write_single_line(out: &mut String, text: &str) {
    if text.is_empty() || resolves_to_non_string(text) || !text.chars().all(is_printable) {
        write_double_quoted(out, text);
    } else if is_plain(text) {
        out.push_str(text);
    } else {
        out.push('\'');
        out.push_str(&text.replace('\'', "''"));
        out.push('\'');
    }
}

/// Whether a literal block preserves `text` exactly.
fn fits_block(text: &str) -> bool {
    let printable = text
        .chars()
        .all(|c| matches!(c, '\n' | '\t') || is_printable(c));
    printable
        && !text.contains(['\u{2028}', '\u{2029}'])
        && !text.contains(" \n")
        && !text.ends_with(' ')
}

fn is_printable(c: char) -> bool {
    matches!(c, ' '..='~' | '\u{a0}'..='\u{d7ff}' | '\u{e000}'..='\u{fefe}' | '\u{ff00}'..='\u{fffd}')
}

/// Writes a literal block (`|`), with the indicators that preserve leading and trailing whitespace.
fn write_block(out: &mut String, text: &str, depth: usize) {
    out.push('|');
    if text.starts_with([' ', '\n']) {
        out.push('2');
    }
    if !text.ends_with('\n') {
        out.push('-');
    } else if text.ends_with("\n\n") || text == "\n" {
        out.push('+');
    }
    let body = text.strip_suffix('\n').unwrap_or(text);
    for line in body.split('\n') {
        out.push('\n');
        if !line.is_empty() {
            indent(out, depth + 1);
            out.push_str(line);
        }
    }
}

/// Whether `text` is syntactically valid as a plain (unquoted) scalar.
fn is_plain(text: &str) -> bool {
    let Some(first) = text.chars().next() else {
        return false;
    };
    let indicator = matches!(
        first,
        '#' | ','
            | '['
            | ']'
            | '{'
            | '}'
            | '&'
            | '*'
            | '!'
            | '|'
            | '>'
            | '\''
            | '"'
            | '%'
            | '@'
            | '`'
    );
    let second = text.chars().nth(1);
    let dash = matches!(first, '-' | '?' | ':') && second.is_none_or(|c| c == ' ');
    let is_document_marker = text.starts_with("---") || text.starts_with("...");
    let has_outer_space = text.starts_with(' ') || text.ends_with(' ');
    let has_separator = text.contains(": ") || text.ends_with(':') || text.contains(" #");
    let has_line_break = text.contains(['\u{2028}', '\u{2029}']);
    !has_line_break
        && !indicator
        && !dash
        && !is_document_marker
        && !has_outer_space
        && !has_separator
}

/// Whether YAML 1.1 or 1.2 might resolve the unquoted `text` to a type other than string.
fn resolves_to_non_string(text: &str) -> bool {
    let words = [
        "y", "yes", "n", "no", "t", "f", "on", "off", "true", "false",
    ];
    let lower = text.to_ascii_lowercase();
    let cased = lower == text || text.chars().all(|c| !c.is_ascii_lowercase()) || is_title(text);
    if words.contains(&lower.as_str()) && cased || text == ".Nan" {
        return true;
    }
    crate::data::yaml_kind(text) != "str" || is_time(text) || is_like_time(text)
}

fn is_title(text: &str) -> bool {
    let mut characters = text.chars();
    characters.next().is_some_and(|c| c.is_ascii_uppercase())
        && characters.all(|c| c.is_ascii_lowercase())
}

/// Whether `text` is a YAML timestamp.
fn is_time(text: &str) -> bool {
    let layouts = [
        "2006-1-2T15:4:5.999999999Z07:00",
        "2006-1-2t15:4:5.999999999Z07:00",
        "2006-1-2 15:4:5.999999999",
        "2006-1-2",
    ];
    let year = text.bytes().take_while(u8::is_ascii_digit).count();
    year == 4
        && layouts
            .iter()
            .any(|layout| crate::time::parse::is_time(layout, text))
}

/// Whether some parser might read `text` as a timestamp, or as a base-60 or hexadecimal number.
fn is_like_time(text: &str) -> bool {
    let is_time_character =
        |c: char| c.is_ascii_digit() || matches!(c, '-' | '+' | ':' | '.' | ' ' | '\t');
    if let Some(digits) = text.strip_prefix("0x") {
        return !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
    }
    let text = text.strip_suffix(['z', 'Z']).unwrap_or(text);
    match text.split_once(['t', 'T']) {
        Some((date, time)) => [date, time]
            .iter()
            .all(|part| !part.is_empty() && part.chars().all(is_time_character)),
        None => {
            let middle = text.get(1..text.len().saturating_sub(1));
            text.chars().all(is_time_character)
                && middle.is_some_and(|middle| middle.contains(['-', ':']))
        }
    }
}

fn write_double_quoted(out: &mut String, text: &str) {
    out.push('"');
    for c in text.chars() {
        match c {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\0' => out.push_str("\\0"),
            '\u{7}' => out.push_str("\\a"),
            '\u{8}' => out.push_str("\\b"),
            '\t' => out.push_str("\\t"),
            '\n' => out.push_str("\\n"),
            '\u{b}' => out.push_str("\\v"),
            '\u{c}' => out.push_str("\\f"),
            '\r' => out.push_str("\\r"),
            '\u{1b}' => out.push_str("\\e"),
            '\u{85}' => out.push_str("\\N"),
            '\u{a0}' => out.push_str("\\_"),
            '\u{2028}' => out.push_str("\\L"),
            '\u{2029}' => out.push_str("\\P"),
            c if is_printable(c) => out.push(c),
            c => {
                let code = u32::from(c);
                out.push_str(&match code {
                    ..0x100 => format!("\\x{code:02X}"),
                    0x100..0x10000 => format!("\\u{code:04X}"),
                    _ => format!("\\U{code:08X}"),
                });
            }
        }
    }
    out.push('"');
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_has_a_separator_between_its_digits() {
        for text in ["1:2", "1-2Z", "1t2", "-T:", "---"] {
            assert!(is_like_time(text), "{text}");
        }
        // Trying each of these separators in turn would take hours.
        let long = "-".repeat(1 << 22) + "x";
        for text in ["", "-", "-1", "1:", "t1", "1:2t", "1t2t3", "é-1", &long] {
            assert!(!is_like_time(text), "{text:.9}");
        }
    }
}
