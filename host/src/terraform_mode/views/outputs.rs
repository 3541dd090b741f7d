//! `output`, in its three formats.

use pravo_diag::{Diagnostic, codes};
use pravo_engine::{StoredOutput, StoredOutputs};
use pravo_model::json::encode_type;
use pravo_model::{Type, Value};
use pravo_terraform::values::{from_model, hcl_type};
use pravo_workspace::values::to_json;
use serde_json::{Value as Json, json};

use super::OutputFormat;
use super::values::normalized;
use crate::commands::output::raw;
use crate::exit::Failure;
use crate::render::hcl;
use crate::render::text::plain_json;

/// Formats all outputs. Sensitive values are hidden in text unless `show_sensitive` is set, and
/// are never hidden in JSON.
pub(super) fn all(
    outputs: &StoredOutputs,
    format: OutputFormat,
    show_sensitive: bool,
) -> Result<String, Failure> {
    match format {
        OutputFormat::Text => Ok(assignments(outputs, show_sensitive)),
        OutputFormat::Json => Ok(plain_json(&format!("{:#}\n", entries(outputs)))),
        OutputFormat::Raw => Err(Failure::message(
            "output.raw",
            "-raw needs the name of an output",
        )),
    }
}

/// `name = value` for each output that is not null.
pub(super) fn assignments(outputs: &StoredOutputs, show_sensitive: bool) -> String {
    let line = |(name, output): (_, &StoredOutput)| {
        if output.sensitive && !show_sensitive {
            format!("{name} = <sensitive>\n")
        } else {
            format!("{name} = {}\n", text(&output.value, &output.ty))
        }
    };
    let set = outputs
        .0
        .iter()
        .filter(|(_, output)| !output.value.is_null());
    set.map(line).collect()
}

/// An output that is asked for by name is shown even if it is sensitive.
pub(super) fn one(
    outputs: &StoredOutputs,
    name: &str,
    format: OutputFormat,
) -> Result<String, Failure> {
    let Some(StoredOutput { value, ty, .. }) = outputs.0.get(name) else {
        let error = Diagnostic::error(
            codes::SPECIFICATION_OUTPUT,
            format!("the state has no output {name:?}"),
        );
        return Err(Failure::of(error.with_help(
            "an output is stored by the next apply, unless it is null",
        )));
    };
    let value = &normalized(value, ty);
    match format {
        OutputFormat::Text => Ok(text(value, ty) + "\n"),
        OutputFormat::Json => Ok(plain_json(&to_json(value).to_string()) + "\n"),
        OutputFormat::Raw => raw(value, name),
    }
}

/// The outputs as a JSON object. An output that is not wholly known has neither a value nor a type.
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

fn text(value: &Value, ty: &Type) -> String {
    hcl::expression(&from_model(value, &hcl_type(ty), &[]))
}
