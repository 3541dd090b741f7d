//! Values as TOML, as CUE writes it: tables sorted by name, values before tables, literal strings
//! where possible.

use std::sync::Arc;

use crate::builtin::Failure;
use crate::{Number, Value};

/// A concrete value as a TOML document.
///
/// # Errors
/// If the value is not concrete or TOML cannot represent it.
pub fn document(value: &Value) -> Result<String, String> {
    encode(value).map_err(|failure| match failure {
        Failure::Incomplete(why) | Failure::Eval(why) | Failure::Limit(why) => why,
    })
}

pub(crate) fn encode(value: &Value) -> Result<String, Failure> {
    let mut out = String::new();
    write(&mut out, value, &mut Vec::new(), Nesting::Top)?;
    Ok(out)
}

/// The context in which a value is written.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Nesting {
    /// A table writes its own `[header]`, unless it is the root.
    Top,
    /// An element of an array of tables, whose `[[header]]` is already written.
    ArrayElement,
    /// After `=`, or inside an inline table or array.
    Inline,
}

/// Whether it is written as a table or an array of tables.
fn is_table(value: &Value) -> bool {
    match value {
        Value::Struct(_) => true,
        Value::List(elements) => {
            !elements.is_empty()
                && elements
                    .iter()
                    .all(|element| matches!(element, Value::Struct(_)))
        }
        _ => false,
    }
}

/// Appends a value. `path` holds the keys of the enclosing tables, from which headers are made.
fn write(
    out: &mut String,
    value: &Value,
    path: &mut Vec<Arc<str>>,
    nesting: Nesting,
) -> Result<(), Failure> {
    match value {
        Value::Null => return Err(Failure::eval("toml: encoding null is not supported")),
        Value::Bool(value) => out.push_str(if *value { "true" } else { "false" }),
        Value::Number(number) => write_number(out, number),
        Value::String(text) => write_string(out, text),
        Value::Bytes(bytes) => {
            let bytes: Vec<String> = bytes.iter().map(u8::to_string).collect();
            out.push_str(&format!("[{}]", bytes.join(", ")));
        }
        Value::List(elements) if nesting != Nesting::Inline && is_table(value) => {
            for (at, element) in elements.iter().enumerate() {
                if at > 0 {
                    out.push('\n');
                }
                out.push_str(&format!("[[{}]]\n", header(path)));
                write(out, element, path, Nesting::ArrayElement)?;
            }
        }
        Value::List(elements) => {
            out.push('[');
            for (at, element) in elements.iter().enumerate() {
                out.push_str(if at > 0 { ", " } else { "" });
                write(out, element, path, Nesting::Inline)?;
            }
            out.push(']');
        }
        Value::Struct(fields) => write_table(out, fields, path, nesting)?,
        Value::Partial { .. } | Value::Handle(_) => {
            return Err(Failure::incomplete("a part of the value is not concrete"));
        }
    }
    Ok(())
}

/// Appends a struct as an inline table or as a section, with its fields sorted by name.
fn write_table(
    out: &mut String,
    fields: &[(Arc<str>, Value)],
    path: &mut Vec<Arc<str>>,
    nesting: Nesting,
) -> Result<(), Failure> {
    // TOML has no null, so null fields are omitted.
    let mut fields: Vec<&(Arc<str>, Value)> = fields
        .iter()
        .filter(|(_, value)| *value != Value::Null)
        .collect();
    fields.sort_by(|(a, _), (b, _)| a.cmp(b));

    if nesting == Nesting::Inline {
        out.push('{');
        for (at, (name, value)) in fields.into_iter().enumerate() {
            out.push_str(if at > 0 { ", " } else { "" });
            out.push_str(&format!("{} = ", key(name)));
            write(out, value, path, Nesting::Inline)?;
        }
        out.push('}');
        return Ok(());
    }

    if nesting == Nesting::Top && !path.is_empty() {
        out.push_str(&format!("[{}]\n", header(path)));
    }

    // Plain values come first, because after a header they would belong to that table.
    let (tables, values): (Vec<_>, Vec<_>) =
        fields.into_iter().partition(|(_, value)| is_table(value));
    for (name, value) in &values {
        out.push_str(&format!("{} = ", key(name)));
        write(out, value, path, Nesting::Inline)?;
        out.push('\n');
    }
    for (at, (name, value)) in tables.into_iter().enumerate() {
        if at > 0 || !values.is_empty() {
            out.push('\n');
        }
        path.push(Arc::clone(name));
        write(out, value, path, Nesting::Top)?;
        path.pop();
    }
    Ok(())
}

/// The dotted key of a table, without the brackets.
fn header(path: &[Arc<str>]) -> String {
    path.iter()
        .map(|name| key(name))
        .collect::<Vec<_>>()
        .join(".")
}

/// Formats a key, in quotes unless TOML allows it bare.
fn key(name: &str) -> String {
    if !name.is_empty()
        && name
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_')
    {
        return name.to_owned();
    }
    let mut out = String::new();
    write_string(&mut out, name);
    out
}

fn write_number(out: &mut String, number: &Number) {
    match number {
        Number::Int(value) => out.push_str(&value.to_string()),
        // TOML integers are 64-bit; larger ones become strings.
        Number::Big(value) => out.push_str(&format!("'{value}'")),
        Number::NaN => out.push_str("nan"),
        other => {
            let value = other.to_f64();
            out.push_str(&match value {
                // Decimals outside the range of `f64` become strings too.
                value
                    if matches!(other, Number::Decimal(_))
                        && (value.is_infinite() || (value == 0.0 && !other.is_zero())) =>
                {
                    format!("'{other}'")
                }
                value if value.is_infinite() => if value > 0.0 { "inf" } else { "-inf" }.to_owned(),
                value if value.fract() == 0.0 => format!("{value:.1}"),
                value => value.to_string(),
            });
        }
    }
}

/// Appends a literal string in single quotes if possible, or else an escaped one in double quotes.
fn write_string(out: &mut String, text: &str) {
    let control = |c: char| c != '\t' && (c.is_ascii_control() || c == '\u{7f}');
    if !text.contains(|c| c == '\'' || control(c)) {
        out.push_str(&format!("'{text}'"));
        return;
    }
    out.push('"');
    for c in text.chars() {
        match c {
            '\\' => out.push_str("\\\\"),
            '"' => out.push_str("\\\""),
            '\u{8}' => out.push_str("\\b"),
            '\u{c}' => out.push_str("\\f"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            c if control(c) => out.push_str(&format!("\\u{:04X}", u32::from(c))),
            c => out.push(c),
        }
    }
    out.push('"');
}
