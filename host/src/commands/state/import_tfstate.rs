//! `pravo state import-tfstate`

use std::path::Path;

use pravo_diag::Diagnostic;
use pravo_engine::migrate::ForeignRecord;
use pravo_workspace::state::Imported;
use pravo_workspace::{Loader, tfstate};

use crate::context::CommandContext;
use crate::exit::{Done, Failure, Outcome};

/// The maximum size of a state file.
const MAX_BYTES: u64 = 2 << 30;

pub(super) async fn run(context: &CommandContext, loader: &Loader, file: &Path) -> Outcome {
    let records = read(context, file)?;
    let Imported { imported, present, remaining, diagnostics, sources, .. } = loader.open()?.import_records(&records).await?;
    for (name, address) in &imported {
        context.terminal.line(&format!("{name} has been imported to {address}"));
    }
    context.terminal.report(&diagnostics, &sources);
    context.terminal.note(&format!("{} imported, {present} imported before, {remaining} left for a later run.", imported.len()));
    Ok(if diagnostics.iter().any(Diagnostic::is_error) { Done::Failed } else { Done::Success })
}

/// Reads a state file, or standard input for `-`.
fn read(context: &CommandContext, file: &Path) -> Result<Vec<ForeignRecord>, Failure> {
    let bytes = match file.to_str() {
        Some("-") => pravo_files::read_stream(std::io::stdin(), MAX_BYTES),
        _ => pravo_files::read_bytes(&context.directory().join(file), MAX_BYTES),
    };
    let text = bytes.and_then(pravo_files::decode_text).map_err(|error| Failure::file("read", file, &error))?;
    tfstate::records(&text).map_err(|what| Failure::message("tfstate", format!("{}: {what}", file.display())))
}
