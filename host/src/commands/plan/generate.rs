//! `pravo plan --generate-config-out`

use std::path::Path;

use pravo_diag::Diagnostic;
use pravo_workspace::values::some_of;

use crate::commands::fmt::formatted;
use crate::commands::planning::Planning;
use crate::context::CommandContext;
use crate::exit::Failure;

pub(super) async fn write(
    context: &CommandContext,
    planning: &Planning,
    file: &Path,
) -> Result<(), Failure> {
    let loader = context.loader(&planning.evaluation);
    let path = loader.environment().working_directory().join(file);
    let refuse = |why: &str, help: &str| {
        let summary = format!("cannot write the code to {}: {why}", file.display());
        Failure::of(Diagnostic::error("import.generate", summary).with_help(help))
    };
    if pravo_files::extension(file).as_deref() != Some("cue") {
        let help = "name a file such as imported.cue; for import blocks in .tf files, let \
                    Terraform write the code";
        return Err(refuse("pravo generates only CUE", help));
    }
    if path.symlink_metadata().is_ok() {
        return Err(refuse("the file already exists", "name a new file"));
    }
    let code = loader.generate_code(&planning.options()).await?;
    if code.addresses.is_empty() {
        context
            .terminal
            .note("Note: no $import needs any code, so no file was written.\n");
        return Ok(());
    }
    let text = formatted(file, code.text.trim_start(), false)?;
    pravo_files::create_new(&path, text.as_bytes())
        .map_err(|error| refuse(&pravo_diag::reason(&error), ""))?;
    context.terminal.note(&format!(
        "Wrote the code for {} to {}. Review it before you apply.\n",
        some_of(&code.addresses, 10),
        file.display()
    ));
    Ok(())
}
