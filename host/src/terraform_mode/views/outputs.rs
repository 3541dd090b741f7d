//! `output`, in its three formats.

use std::collections::HashSet;

use pravo_diag::Diagnostic;
use pravo_engine::{StoredOutput, StoredOutputs};
use pravo_model::json::encode_type;
use pravo_model::{Type, Value};
use pravo_workspace::values::to_json;
use serde_json::{Value as Json, json};

use super::OutputFormat;
use super::values::{element_type, member_type, normalized};
use crate::commands::output::raw;
use crate::exit::Failure;
use crate::render::text::{plain_json, plain_line, quote};

pub(super) fn all(outputs: &StoredOutputs, format: OutputFormat) -> Result<String, Failure> {
    let line = |(name, output): (_, &StoredOutput)| {
        if output.sensitive {
            format!("{name} = <sensitive>\n")
        } else {
            let value = normalized(&output.value, &output.ty);
            format!("{name} = {}\n", expression(&value, &output.ty, ""))
        }
    };
    match format {
        OutputFormat::Text => Ok(outputs.0.iter().map(line).collect()),
        OutputFormat::Json => Ok(plain_json(&format!("{:#}\n", entries(outputs)))),
        OutputFormat::Raw => Err(Failure::message(
            "output.raw",
            "-raw needs the name of an output",
        )),
    }
}

/// An output that is asked for by name is shown even if it is sensitive.
pub(super) fn one(
    outputs: &StoredOutputs,
    name: &str,
    format: OutputFormat,
) -> Result<String, Failure> {
    let Some(StoredOutput { value, ty, .. }) = outputs.0.get(name) else {
        let error = Diagnostic::error(
            "specification.output",
            format!("the state has no output {name:?}"),
        );
        return Err(Failure::of(error.with_help(
            "an output is stored by the next apply, unless it is null",
        )));
    };
    let value = &normalized(value, ty);
    match format {
        OutputFormat::Text => Ok(expression(value, ty, "") + "\n"),
        OutputFormat::Json => Ok(plain_json(&to_json(value).to_string()) + "\n"),
        OutputFormat::Raw => raw(value, name),
    }
}

/// An output that is not wholly known has neither a value nor a type.
pub(super) fn entries(outputs: &StoredOutputs) -> Json {
    let entry = |StoredOutput {
                     value,
                     ty,
                     sensitive,
                 }: &StoredOutput| {
        if value.is_wholly_known() {
            let value = to_json(&normalized(value, ty));
            json!({"sensitive": sensitive, "type": encode_type(ty), "value": value})
        } else {
            json!({"sensitive": sensitive})
        }
    };
    Json::from_iter(
        outputs
            .0
            .iter()
            .map(|(name, output)| (name.as_str(), entry(output))),
    )
}

/// A value as an expression that also gives its type.
fn expression(value: &Value, ty: &Type, indent: &str) -> String {
    let inner = format!("{indent}  ");
    let text = match value {
        Value::Null | Value::Unknown => return null(ty),
        Value::String(text) if text.contains('\n') => heredoc(text, indent),
        Value::String(text) => quote(text),
        Value::List(elements) if !elements.is_empty() => {
            let lines = elements.iter().enumerate().map(|(index, element)| {
                let text = expression(element, element_type(ty, index), &inner);
                format!("{inner}{text},\n")
            });
            format!("[\n{}{indent}]", String::from_iter(lines))
        }
        Value::Map(entries) if !entries.is_empty() => {
            let lines = entries.iter().map(|(name, entry)| {
                let text = expression(entry, member_type(ty, name), &inner);
                format!("{inner}{} = {text}\n", quote(name))
            });
            format!("{{\n{}{indent}}}", String::from_iter(lines))
        }
        _ => to_json(value).to_string(),
    };
    match ty {
        Type::List(_) | Type::Set(_) | Type::Map(_) => format!("to{}({text})", keyword(ty)),
        _ => text,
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
    format!("{start}{end}\n{}{indent}{end}", String::from_iter(lines))
}
