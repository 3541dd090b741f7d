//! Plans, states and outputs in Terraform's forms.

use std::path::PathBuf;

use crate::context::Startup;
use crate::exit::Outcome;

pub(super) enum View {
    Plan(PathBuf),
    State,
    Outputs {
        name: Option<String>,
        format: OutputFormat,
    },
    Addresses(Vec<String>),
    Object(String),
    StateFile,
}

pub(super) enum OutputFormat {
    Text,
    Json,
    Raw,
}

pub(super) async fn print(_: &Startup, _: View) -> Outcome {
    Err(super::refusal("this view is not supported", ""))
}
