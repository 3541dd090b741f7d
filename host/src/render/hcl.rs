//! HCL's values and types, as Terraform's `output` and `console` print them.

use std::collections::HashSet;

use pravo_model::text::escape_runner_commands;
use pravo_terraform::hcl::types::Type;
use pravo_terraform::hcl::value::{Data, Value};

use super::text::{plain_line, quote};

/// A value as an expression that also gives its type. Whatever is marked is hidden.
pub(crate) fn expression(value: &Value) -> String {
    indented(value, "")
}

/// Formats a value whose first line continues a line that is indented by `indent`.
fn indented(value: &Value, indent: &str) -> String {
    let inner = format!("{indent}  ");
    let ty = value.ty();
    let text = match value.data() {
        Data::Unknown(_) => return "(known after apply)".to_owned(),
        _ if value.marks().hides() => return "(sensitive value)".to_owned(),
        _ if value.marks().ephemeral => return "(ephemeral value)".to_owned(),
        Data::Null => return null(ty),
        Data::Bool(truth) => truth.to_string(),
        Data::Number(number) => number.to_string(),
        Data::String(text) if suits_heredoc(text) => heredoc(text, indent),
        Data::String(text) => quote(text),
        Data::Sequence(elements) if elements.is_empty() => "[]".to_owned(),
        Data::Sequence(elements) => {
            let line = |element| format!("{inner}{},\n", indented(element, &inner));
            format!(
                "[\n{}{indent}]",
                elements.iter().map(line).collect::<String>()
            )
        }
        Data::Mapping(entries) if entries.is_empty() => "{}".to_owned(),
        Data::Mapping(entries) => {
            let lines = entries.iter().map(|(name, entry)| {
                format!("{inner}{} = {}\n", quote(name), indented(entry, &inner))
            });
            format!("{{\n{}{indent}}}", lines.collect::<String>())
        }
    };
    match ty {
        Type::List(_) | Type::Set(_) | Type::Map(_) => format!("to{}({text})", keyword(ty)),
        _ => text,
    }
}

/// Whether a string has several lines, and keeps its value in a heredoc. A terminal escapes the
/// commands of CI runners with `\u`, which stands for the same character only between quotes.
pub(crate) fn suits_heredoc(text: &str) -> bool {
    text.contains('\n') && escape_runner_commands(text) == text
}

/// A type with all of its parts.
pub(crate) fn type_text(ty: &Type) -> String {
    indented_type(ty, "")
}

/// Formats a type whose first line continues a line that is indented by `indent`.
fn indented_type(ty: &Type, indent: &str) -> String {
    let inner = format!("{indent}    ");
    let name = keyword(ty);
    let line = |label: &str, part| format!("{inner}{label}{},\n", indented_type(part, &inner));
    let (open, lines, close): (_, String, _) = match ty {
        Type::List(element) | Type::Set(element) | Type::Map(element) => match **element {
            Type::Bool | Type::Number | Type::String | Type::Dynamic => {
                return format!("{name}({})", keyword(element));
            }
            _ => ("", line("", element), ""),
        },
        Type::Tuple(elements) => ("[", elements.iter().map(|one| line("", one)).collect(), "]"),
        Type::Object(attributes) => {
            let lines = attributes
                .iter()
                .map(|(name, one)| line(&format!("{}: ", plain_line(name)), one));
            ("{", lines.collect(), "}")
        }
        _ => return name.to_owned(),
    };
    if lines.is_empty() {
        format!("{name}({open}{close})")
    } else {
        format!("{name}({open}\n{lines}{indent}{close})")
    }
}

fn null(ty: &Type) -> String {
    let name = keyword(ty);
    match ty {
        Type::Dynamic => "null".to_owned(),
        Type::Bool | Type::Number | Type::String => format!("to{name}(null)"),
        Type::List(_) | Type::Set(_) | Type::Map(_) => {
            format!("to{name}(null) /*{} */", contents(ty))
        }
        Type::Tuple(_) | Type::Object(_) => format!("null /* {name} */"),
    }
}

/// What a collection holds, as in ` of list of string`.
fn contents(ty: &Type) -> String {
    match ty {
        Type::List(inner) | Type::Set(inner) | Type::Map(inner) => {
            format!(" of {}{}", keyword(inner), contents(inner))
        }
        _ => String::new(),
    }
}

fn keyword(ty: &Type) -> &'static str {
    match ty {
        Type::Bool => "bool",
        Type::Number => "number",
        Type::String => "string",
        Type::Dynamic => "dynamic",
        Type::List(_) => "list",
        Type::Set(_) => "set",
        Type::Map(_) => "map",
        Type::Tuple(_) => "tuple",
        Type::Object(_) => "object",
    }
}

/// Formats a string as a heredoc, with a delimiter that is not one of its lines.
fn heredoc(text: &str, indent: &str) -> String {
    let taken: HashSet<&str> = text.split('\n').map(str::trim).collect();
    let mut end = "EOT".to_owned();
    while taken.contains(end.as_str()) {
        end.push('_');
    }
    let start = if indent.is_empty() { "<<" } else { "<<-" };
    let lines = text
        .split('\n')
        .map(|line| format!("{indent}{}\n", plain_line(line)));
    format!("{start}{end}\n{}{indent}{end}", lines.collect::<String>())
}
