//! `pravo state export-tfstate`

use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use pravo_diag::{Diagnostic, Message, SourceMap, message};
use pravo_tfstate::{MAX_BYTES, Tfstate};
use pravo_workspace::migration::{self, Export};
use pravo_workspace::{Error, Loader, keep_out_of_git};

use crate::context::CommandContext;
use crate::exit::{Done, Failure, Outcome};
use crate::terraform::addresses::{AddressArgument, addresses_of};

#[derive(Clone, Debug, Args)]
pub(crate) struct Arguments {
    /// The file to write, or - for standard output
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    file: PathBuf,
    /// Replace the file if it is a Terraform state
    #[arg(long)]
    overwrite: bool,
    /// Leave out this address and everything under it; repeatable
    #[arg(long, value_name = "ADDR")]
    pub(crate) exclude: Vec<AddressArgument>,
}

/// Writes the records as a Terraform state, to a file or to stdout.
pub(super) async fn run(
    context: &CommandContext,
    loader: &Loader,
    Arguments {
        file,
        overwrite,
        exclude,
    }: &Arguments,
) -> Outcome {
    let export = migration::export_tfstate(loader, &addresses_of(exclude)).await?;
    let Export {
        text,
        serial,
        resources,
        warnings,
        ..
    } = &export;
    if file.as_os_str() == "-" {
        context.terminal.print_exact(text);
    } else {
        write(&context.directory().join(file), file, &export, *overwrite)?;
        keep_out_of_git(loader, file);
    }
    context.terminal.report(warnings, &SourceMap::new());
    context.terminal.note(format!(
        "{resources} exported, with serial {serial}. The result is not encrypted, and holds the \
         state's secrets."
    ));
    Ok(Done::Success)
}

/// Writes an export to `path`, which errors call `shown`.
///
/// Only a Terraform state is ever replaced, because pravo's own state and the sources are usually
/// in the same directory.
fn write(path: &Path, shown: &Path, export: &Export, may_overwrite: bool) -> Result<(), Failure> {
    let failure = |error| Failure::file("write", shown, &error);
    if path.symlink_metadata().is_err() {
        return pravo_files::create_new_private(path, export.text.as_bytes()).map_err(failure);
    }

    let parse = |text: String| {
        if text.is_empty() {
            Some(Tfstate::default())
        } else {
            Tfstate::parse(&text).ok()
        }
    };
    let existing = pravo_files::read_text(path, MAX_BYTES).ok().and_then(parse);
    let (what, help) = match existing.map(|existing| export.conflict_with(&existing)) {
        // The outer `Option` says whether the file is a Terraform state, and the inner one whether
        // it conflicts with the export.
        None => (
            " and is not a Terraform state".to_owned(),
            "name another file".into(),
        ),
        Some(Some(conflict)) => (
            format!(", and {conflict}"),
            message!(
                "it may have objects that pravo does not know: name another file, and compare the \
                 two"
            ),
        ),
        Some(None) if may_overwrite => {
            return pravo_files::replace_private(path, export.text.as_bytes()).map_err(failure);
        }
        Some(None) => (
            String::new(),
            message!(
                "name another file and pass that to {}, or replace it with --overwrite",
                Message::verbatim("terraform state push")
            ),
        ),
    };
    Err(Error::of(
        Diagnostic::error("file", format!("{} already exists{what}", shown.display()))
            .with_help(help),
    )
    .into())
}
