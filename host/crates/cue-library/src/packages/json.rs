//! `encoding/json`

use super::arguments::{
    self as args, ANY, BYTES, CONSTRAINT, LIST, Result, STRING, boolean, function, string,
};
use crate::builtin::{Demand, Failure, Function, Package};
use crate::data::{self, DecodeError, Format};
use crate::encode::json as export;
use crate::{Kinds, Value};

const FUNCTIONS: &[Function] = &[
    function("Compact", &[BYTES], Kinds::STRING, |arguments, _| {
        string(reformat(args::utf8(arguments, 0)?, None)?)
    }),
    function("HTMLEscape", &[BYTES], Kinds::STRING, |arguments, _| {
        string(html_escape(args::utf8(arguments, 0)?))
    }),
    function(
        "Indent",
        &[BYTES, STRING, STRING],
        Kinds::STRING,
        |arguments, host| {
            let text = args::utf8(arguments, 0)?;
            let prefix = args::text(arguments, 1)?;
            let indent = args::text(arguments, 2)?;
            args::check_size(host, text.len().saturating_mul(prefix.len() + 1))?;
            string(reformat(text, Some((prefix, indent)))?)
        },
    ),
    function("Marshal", &[ANY], Kinds::STRING, |arguments, _| {
        string(marshal(args::value(arguments, 0)?)?)
    }),
    function("MarshalStream", &[LIST], Kinds::STRING, |arguments, _| {
        let lines: Result<Vec<String>> = args::list(arguments, 0)?
            .iter()
            .map(|value| Ok(marshal(value)? + "\n"))
            .collect();
        string(lines?.concat())
    }),
    function("Unmarshal", &[BYTES], Kinds::TOP, |arguments, _| {
        unmarshal(args::utf8(arguments, 0)?)
    }),
    function("UnmarshalStream", &[BYTES], Kinds::TOP, |arguments, _| {
        let values = data::decode(Format::JsonLines, args::utf8(arguments, 0)?.as_bytes());
        Ok(Value::List(values.map_err(invalid)?))
    }),
    function("Valid", &[BYTES], Kinds::BOOL, |arguments, _| {
        boolean(data::check_json(args::utf8(arguments, 0)?).is_ok())
    }),
    function(
        "Validate",
        &[BYTES, CONSTRAINT],
        Kinds::BOOL,
        |arguments, host| {
            let value = unmarshal(args::utf8(arguments, 0)?)?;
            host.accepts(args::constraint(arguments, 1)?, &value, Demand::Present)?;
            boolean(true)
        },
    ),
];

pub(super) static JSON: Package = Package {
    path: "encoding/json",
    functions: FUNCTIONS,
    source: "",
};

fn invalid(error: DecodeError) -> Failure {
    Failure::eval(format!("json: invalid JSON: {error}"))
}

fn marshal(value: &Value) -> Result<String> {
    export::compact(value).map_err(args::encoding_failure)
}

pub(super) fn unmarshal(text: &str) -> Result {
    args::decoded(data::decode(Format::Json, text.as_bytes()))
}

/// Compacts JSON text, or indents it if `layout` gives a line prefix and an indent.
fn reformat(text: &str, layout: Option<(&str, &str)>) -> Result<String> {
    data::check_json(text).map_err(invalid)?;
    let mut out = String::with_capacity(text.len());
    let mut depth = 0_usize;
    let mut characters = text
        .trim_matches([' ', '\t', '\r', '\n'])
        .chars()
        .peekable();

    let line = |out: &mut String, depth: usize| {
        if let Some((prefix, indent)) = layout {
            out.push('\n');
            out.push_str(prefix);
            (0..depth).for_each(|_| out.push_str(indent));
        }
    };

    while let Some(c) = characters.next() {
        match c {
            '"' => copy_string(&mut characters, &mut out),
            ' ' | '\t' | '\r' | '\n' => {}
            '{' | '[' => {
                out.push(c);
                while characters.peek().is_some_and(|c| c.is_ascii_whitespace()) {
                    characters.next();
                }
                if matches!(characters.peek(), Some('}' | ']')) {
                    out.extend(characters.next());
                } else {
                    depth += 1;
                    line(&mut out, depth);
                }
            }
            '}' | ']' => {
                depth = depth.saturating_sub(1);
                line(&mut out, depth);
                out.push(c);
            }
            ',' => {
                out.push(c);
                line(&mut out, depth);
            }
            ':' => out.push_str(if layout.is_some() { ": " } else { ":" }),
            _ => out.push(c),
        }
    }

    if layout.is_some() {
        // Whitespace after the value is kept.
        let rest = text.len() - text.trim_end_matches([' ', '\t', '\r', '\n']).len();
        out.push_str(text.get(text.len() - rest..).unwrap_or(""));
    }
    Ok(out)
}

/// Copies a JSON string unchanged. Its opening quotation mark has already been consumed.
fn copy_string(characters: &mut impl Iterator<Item = char>, out: &mut String) {
    out.push('"');
    while let Some(c) = characters.next() {
        out.push(c);
        match c {
            '"' => return,
            '\\' => out.extend(characters.next()),
            _ => {}
        }
    }
}

fn html_escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '<' | '>' | '&' | '\u{2028}' | '\u{2029}' => {
                out.push_str(&format!("\\u{:04x}", u32::from(c)))
            }
            _ => out.push(c),
        }
    }
    out
}
