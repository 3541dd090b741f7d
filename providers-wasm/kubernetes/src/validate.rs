//! Checks that need no server: a manifest must name exactly one object, and must not have secrets
//! in fields that would be displayed.

use pravo_sdk::{Diagnostic, DiagnosticExt, Value};

use crate::id::{is_api_version, is_name};
use crate::manifest::{NAMING_FIELDS, is_core, path, text_at, value_at};

type Checked = Result<(), Diagnostic>;

const FIELDS_OF_A_SECRET: [&str; 7] = [
    "apiVersion",
    "kind",
    "metadata",
    "type",
    "immutable",
    "data",
    "stringData",
];

pub fn validate(manifest: &Value) -> Checked {
    require_one_object(manifest)?;
    NAMING_FIELDS
        .iter()
        .try_for_each(|fields| require_name(manifest, fields))?;
    require_strings(manifest, &["metadata", "annotations"])?;
    require_strings(manifest, &["metadata", "labels"])?;
    if is_core(manifest, "Secret") {
        require_valid_secret(manifest)
    } else {
        Ok(())
    }
}

fn refuse(fields: &[&str], summary: &str, detail: &str) -> Checked {
    Err(Diagnostic::error(summary, detail).at(path(fields)))
}

fn require_one_object(manifest: &Value) -> Checked {
    let is_list = text_at(manifest, &["kind"]).is_some_and(|kind| kind.ends_with("List"))
        && value_at(manifest, &["metadata", "name"]).is_null();
    let advice = match manifest {
        Value::Map(_) if is_list => {
            "Give each of its items a resource: for item in list.items {…}."
        }
        Value::Map(_) | Value::Unknown => return Ok(()),
        Value::List(_) => "Give each element a resource: for item in list {…}.",
        _ => "Decode YAML with @embed or encoding/yaml, and give each object a resource.",
    };
    refuse(&[], "The manifest is not one object", advice)
}

/// Requires a valid value in one of the fields that identify the object.
fn require_name(manifest: &Value, fields: &[&str]) -> Checked {
    let name = fields.join(".");
    match (name.as_str(), value_at(manifest, fields)) {
        ("metadata.namespace", Value::Null) | (_, Value::Unknown) => Ok(()),
        ("metadata.namespace", Value::String(text)) if text.is_empty() => Ok(()),
        ("apiVersion", Value::String(text)) if is_api_version(text) => Ok(()),
        (_, Value::String(text)) if is_name(text) => Ok(()),
        ("metadata.name", Value::Null)
            if !value_at(manifest, &["metadata", "generateName"]).is_null() =>
        {
            refuse(
                &["metadata", "generateName"],
                "The manifest has no metadata.name",
                "Server-side apply cannot use generateName. For a unique name, append the hex of \
                 a random_id.",
            )
        }
        (_, Value::Null) => refuse(
            &[],
            &format!("The manifest has no {name}"),
            "Every manifest needs apiVersion, kind and metadata.name.",
        ),
        _ => refuse(
            fields,
            &format!("The manifest's {name} is malformed"),
            "It must be a string that is not empty and has no / or %.",
        ),
    }
}

/// Requires that the field is absent, unknown or a struct of strings.
fn require_strings(manifest: &Value, fields: &[&str]) -> Checked {
    match value_at(manifest, fields) {
        Value::Null | Value::Unknown => Ok(()),
        Value::Map(entries)
            if entries
                .values()
                .all(|value| matches!(value, Value::String(_) | Value::Unknown | Value::Null)) =>
        {
            Ok(())
        }
        _ => refuse(
            fields,
            &format!(
                "The manifest's {} must be a struct of strings",
                fields.join(".")
            ),
            "Quote numbers and booleans.",
        ),
    }
}

/// Requires that a Secret has only its known fields, and strings as values. The server would quote
/// a value of the wrong type, and a plan without a dry run would show a misspelled field.
fn require_valid_secret(manifest: &Value) -> Checked {
    match manifest
        .as_map()
        .into_iter()
        .flatten()
        .find(|(field, _)| !FIELDS_OF_A_SECRET.contains(&field.as_str()))
    {
        // Point at `kind` so that the field's line is not quoted: no rule hides its values.
        Some((field, _)) => refuse(
            &["kind"],
            &format!("A Secret has no field {field}"),
            "Its values go into stringData, or as base64 into data.",
        ),
        None => require_strings(manifest, &["data"])
            .and_then(|()| require_strings(manifest, &["stringData"])),
    }
}
