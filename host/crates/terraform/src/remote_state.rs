//! The value of `terraform_remote_state`. A provider's result has neither exact types nor marks, so
//! two more attributes carry those.

use pravo_diag::{Diagnostic, Span};
use pravo_hcl::types::Type;
use pravo_hcl::value::{Entries, Marks, Value, normalized};
use pravo_model::{self as model, json};

use crate::dynamic::fits;
use crate::values::{from_model, hcl_type};

pub const TYPE_NAME: &str = "terraform_remote_state";
/// The outputs that are not sensitive.
pub const OUTPUTS: &str = "outputs";
pub const SENSITIVE_OUTPUTS: &str = "sensitive_outputs";
/// The type of each output that has one, as JSON.
pub const OUTPUT_TYPES: &str = "output_types";

/// What becomes of the secrets that Terraform does not mark, such as sensitive outputs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Secrets {
    Marked,
    /// As in Terraform. Its states must have its own marks, or it plans an update.
    Unmarked,
}

/// Turns the provider's `result`, which `object` is the plain conversion of, into the object that
/// Terraform has.
pub(crate) fn object(object: &Value, result: &model::Value, secrets: Secrets) -> Value {
    let Some(mut attributes) = object.as_mapping().cloned() else {
        return object.clone();
    };
    attributes.retain(|name, _| ![SENSITIVE_OUTPUTS, OUTPUT_TYPES].contains(&&**name));
    if result.attribute(OUTPUTS).as_map().is_some() {
        let mut outputs = attributes.get("defaults").map(entries).unwrap_or_default();
        let sensitive = if secrets == Secrets::Marked {
            Marks::SENSITIVE
        } else {
            Marks::NONE
        };
        for (attribute, marks) in [(OUTPUTS, Marks::NONE), (SENSITIVE_OUTPUTS, sensitive)] {
            for (name, value) in result.attribute(attribute).as_map().into_iter().flatten() {
                let ty = result
                    .attribute(OUTPUT_TYPES)
                    .attribute(name)
                    .as_str()
                    .and_then(|text| json::decode_type_bytes(text.as_bytes()).ok());
                let ty = ty
                    .as_ref()
                    .map(hcl_type)
                    .filter(|ty| fits(value, ty))
                    .unwrap_or(Type::Dynamic);
                outputs.insert(normalized(name), from_model(value, &ty, &[]).marked(marks));
            }
        }
        attributes.insert(OUTPUTS.into(), Value::object(outputs));
    }
    Value::object(attributes).marked(object.marks())
}

fn entries(mapping: &Value) -> Entries {
    mapping
        .as_mapping()
        .into_iter()
        .flatten()
        .map(|(name, entry)| (name.clone(), entry.clone().marked(mapping.marks())))
        .collect()
}

/// The error for a `terraform_remote_state` in a downloaded module. Such a module could read any
/// state that the operator can, and send the operator's credentials to a server of its choice.
pub(crate) fn in_download(block: Span) -> Diagnostic {
    Diagnostic::error(
        "terraform.remote_state",
        format!("a downloaded module may not use {TYPE_NAME}"),
    )
    .at(block, "")
    .with_detail("It would choose which states are read and where your credentials are sent.")
    .with_help(
        "read the state in your own code and pass the values in, or review the module and copy it \
         into your repository",
    )
}
