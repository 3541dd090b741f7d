//! `pravo state import-tfstate`

use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use pravo_diag::Diagnostic;
use pravo_workspace::Loader;
use pravo_workspace::state::Imported;
use pravo_workspace::tfstate::{Fetched, MAX_BYTES, Tfstate};

use crate::context::CommandContext;
use crate::exit::{Done, Failure, Outcome};

#[derive(Clone, Debug, Args)]
pub(super) struct Arguments {
    /// The Terraform state file, or - for standard input; by default, the state that Terraform
    /// would use here
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    file: Option<PathBuf>,
    /// Complete the backend's settings, as for terraform init; repeatable
    #[arg(long, value_name = "NAME=VALUE|FILE", conflicts_with = "file")]
    backend_config: Vec<String>,
}

pub(super) async fn run(
    context: &CommandContext,
    loader: &Loader,
    Arguments {
        file,
        backend_config,
    }: &Arguments,
) -> Outcome {
    let given = file
        .as_deref()
        .map(|file| parse(&file.display().to_string(), &read(context, file)?))
        .transpose()?;
    let workspace = loader.open()?;
    let tfstate = match given {
        Some(tfstate) => tfstate,
        None => {
            let Fetched { place, text, .. } = workspace.fetch_tfstate(backend_config)?;
            let tfstate = parse(&place, &text)?;
            let serial = tfstate
                .serial()
                .map(|serial| format!(", serial {serial}"))
                .unwrap_or_default();
            context
                .terminal
                .note(&format!("Importing the Terraform state {place}{serial}."));
            tfstate
        }
    };
    let Imported {
        imported,
        present,
        remaining,
        diagnostics,
        sources,
        ..
    } = workspace.import_tfstate(&tfstate).await?;
    for (name, address) in &imported {
        context
            .terminal
            .line(&format!("{name} has been imported to {address}"));
    }
    context.terminal.report(&diagnostics, &sources);
    context.terminal.note(&format!(
        "{} imported, {present} imported before, {remaining} left for a later run.",
        imported.len()
    ));
    Ok(if diagnostics.iter().any(Diagnostic::is_error) {
        Done::Failed
    } else {
        Done::Success
    })
}

/// Reads a state file, or standard input for `-`.
fn read(context: &CommandContext, file: &Path) -> Result<String, Failure> {
    let bytes = match file.to_str() {
        Some("-") => pravo_files::read_stream(std::io::stdin(), MAX_BYTES),
        _ => pravo_files::read_bytes(&context.directory().join(file), MAX_BYTES),
    };
    bytes
        .and_then(pravo_files::decode_text)
        .map_err(|error| Failure::file("read", file, &error))
}

fn parse(place: &str, text: &str) -> Result<Tfstate, Failure> {
    Tfstate::parse(text).map_err(|what| Failure::message("tfstate", format!("{place}: {what}")))
}
