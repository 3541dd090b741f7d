//! Values as CUE literals.

use pravo_cue_syntax::literal::{Form, quote_label};

use crate::{Kinds, Value};

/// Formats a concrete value as a single-line CUE literal.
pub fn literal(value: &Value) -> String {
    match value {
        Value::String(text) => Form::STRING.quote(text),
        Value::Bytes(bytes) => Form::BYTES.quote_bytes(bytes),
        Value::List(elements) => format!(
            "[{}]",
            elements.iter().map(literal).collect::<Vec<_>>().join(", ")
        ),
        Value::Struct(fields) => {
            let fields: Vec<String> = fields
                .iter()
                .map(|(name, value)| format!("{}: {}", quote_label(name), literal(value)))
                .collect();
            format!("{{{}}}", fields.join(", "))
        }
        other => {
            let mut out = String::new();
            scalar(&mut out, other);
            out
        }
    }
}

/// Appends a value as CUE. Structs, and strings that contain newlines, span several lines.
pub fn scalar(out: &mut String, value: &Value) {
    match value {
        Value::Null => out.push_str("null"),
        Value::Bool(value) => out.push_str(if *value { "true" } else { "false" }),
        Value::Number(number) => out.push_str(&number.to_string()),
        Value::String(text) => out.push_str(&Form::STRING.with_indent(1).quote(text)),
        Value::Bytes(bytes) => out.push_str(&Form::BYTES.with_indent(1).quote_bytes(bytes)),
        Value::Struct(fields) if fields.is_empty() => out.push_str("{}"),
        Value::Struct(fields) => {
            out.push_str("{\n");
            for (name, value) in fields {
                out.push_str(&quote_label(name));
                out.push_str(": ");
                scalar(out, value);
                out.push('\n');
            }
            out.push('}');
        }
        Value::List(elements) => {
            out.push('[');
            for (at, element) in elements.iter().enumerate() {
                if at > 0 {
                    out.push_str(", ");
                }
                scalar(out, element);
            }
            out.push(']');
        }
        Value::Partial { kinds, .. } => out.push_str(&kinds_text(*kinds)),
        Value::Handle(_) => out.push('_'),
    }
}

/// Kinds as CUE: `int`, `(int | string)`, `_`.
pub fn kinds_text(kinds: Kinds) -> String {
    if kinds.contains(Kinds::SCALAR | Kinds::LIST | Kinds::STRUCT) {
        return "_".to_owned();
    }
    let names = [
        (Kinds::NULL, "null"),
        (Kinds::BOOL, "bool"),
        (Kinds::NUMBER, "number"),
        (Kinds::INT, "int"),
        (Kinds::FLOAT, "float"),
        (Kinds::STRING, "string"),
        (Kinds::BYTES, "bytes"),
        (Kinds::LIST, "[...]"),
        (Kinds::STRUCT, "{...}"),
    ];
    let mut rest = kinds.0;
    let mut parts = Vec::new();
    for (kind, name) in names {
        if rest & kind.0 == kind.0 {
            rest &= !kind.0;
            parts.push(name);
        }
    }
    match parts.as_slice() {
        [] => "_|_".to_owned(),
        [one] => (*one).to_owned(),
        _ => format!("({})", parts.join(" | ")),
    }
}
