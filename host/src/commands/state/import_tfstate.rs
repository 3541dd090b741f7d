//! `pravo state import-tfstate`

use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use pravo_diag::{Diagnostic, Message, SourceMap, Subcommand, message};
use pravo_engine::Refresh;
use pravo_model::plan::{Action, PlanDocument};
use pravo_tfstate::{Fetched, MAX_BYTES, Tfstate};
use pravo_workspace::migration::{self, Imported};
use pravo_workspace::repository::is_pattern;
use pravo_workspace::{Loader, PlanOptions, Workspace};

use crate::context::CommandContext;
use crate::exit::{Done, Failure, Outcome};

#[derive(Clone, Debug, Default, Args)]
pub(crate) struct Arguments {
    /// The Terraform state file, or - for standard input; by default, the state that Terraform
    /// would use here
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) file: Option<PathBuf>,
    /// Complete the backend's settings, as for terraform init; repeatable
    #[arg(long, value_name = "NAME=VALUE|FILE", conflicts_with = "file")]
    pub(crate) backend_config: Vec<String>,
    /// Do not plan a Terraform project after the import
    #[arg(long)]
    pub(crate) no_plan: bool,
}

impl Arguments {
    /// Fails if a pattern of roots stands in the place of the file.
    pub(super) fn refuse_pattern(&self) -> Result<(), Failure> {
        let file = self.file.as_deref().and_then(Path::to_str);
        if !file.is_some_and(is_pattern) {
            return Ok(());
        }
        let error = Diagnostic::error("arguments", "state import-tfstate takes one root at a time");
        Err(Failure::of(error.with_help(message!(
            "run {} for each root",
            Subcommand::StateImportTfstate.command().in_directory("DIR")
        ))))
    }
}

/// Imports a Terraform state from a file or from its backend. Unless `--no-plan` is given, then
/// says what the next plan of a Terraform project would do.
pub(super) async fn run(
    context: &CommandContext,
    loader: &Loader,
    Arguments {
        file,
        backend_config,
        no_plan,
    }: &Arguments,
) -> Outcome {
    // A synced state needs no full import, only the changes that Terraform has made to it.
    if file.is_none()
        && backend_config.is_empty()
        && let Some(imported) = migration::catch_up(loader)?
    {
        report(context, &imported);
        if !no_plan && let Ok(workspace) = loader.open() {
            summarise_plan(context, &workspace).await;
        }
        return Ok(Done::Success);
    }

    let given = file
        .as_deref()
        .map(|file| {
            let text = read(context, file)?;
            Ok::<_, Failure>((parse(&file.display().to_string(), &text)?, text))
        })
        .transpose()?;
    let workspace = loader.open()?;
    let (tfstate, text, fetched) = match given {
        Some((tfstate, text)) => (tfstate, text, None),
        None => {
            let fetched = migration::fetch_tfstate(&workspace, backend_config)?;
            let Fetched { place, text, .. } = &fetched;
            let tfstate = parse(place, text)?;
            let serial = tfstate
                .serial()
                .map(|serial| format!(", serial {serial}"))
                .unwrap_or_default();
            context
                .terminal
                .note(format!("Importing the Terraform state {place}{serial}."));
            (tfstate, text.clone(), Some(fetched))
        }
    };

    let imported = migration::import_tfstate(&workspace, &tfstate, &text, fetched.as_ref()).await?;
    report(context, &imported);
    if imported.diagnostics.iter().any(Diagnostic::is_error) {
        return Ok(Done::Failed);
    }

    if workspace.root().project().is_some() && !no_plan {
        summarise_plan(context, &workspace).await;
    }
    if migration::could_sync_tfstate(&workspace)? {
        context.terminal.note(message!(
            "To keep Terraform's state current for colleagues and for roots that read it, run {}.",
            Subcommand::StateSyncTfstate
        ));
    }
    Ok(Done::Success)
}

/// Prints what an import has imported and forgotten, its diagnostics, and the counts.
fn report(context: &CommandContext, result: &Imported) {
    let Imported {
        imported,
        forgotten,
        present,
        remaining,
        diagnostics,
        sources,
        ..
    } = result;
    for (name, address) in imported {
        context
            .terminal
            .line(format!("{name} has been imported to {address}"));
    }
    for address in forgotten {
        context.terminal.line(format!(
            "{address} has been forgotten, because Terraform no longer has it"
        ));
    }
    context.terminal.report(diagnostics, sources);
    context.terminal.note(format!(
        "{} imported, {present} imported before, {remaining} left for a later run.",
        imported.len()
    ));
}

/// Plans without a refresh, prints the counts, and warns if objects would be destroyed. The import
/// has succeeded, so a plan that fails is only a warning.
async fn summarise_plan(context: &CommandContext, workspace: &Workspace) {
    let options = PlanOptions {
        refresh: Some(Refresh::Off),
        ..PlanOptions::default()
    };
    let warning = match workspace.plan(&options).await {
        Ok(plan) => {
            let document = plan.document();
            context.terminal.note(format!(
                "Without a refresh, the next plan has {} to add, {} to change and {} to destroy.",
                document.summary.add, document.summary.change, document.summary.destroy
            ));
            destruction_warning(document).or_else(|| plan.blocked().first().map(unplanned))
        }
        Err(error) => error
            .diagnostics
            .iter()
            .find(|diagnostic| diagnostic.is_error())
            .map(unplanned),
    };
    context
        .terminal
        .report(warning.as_slice(), &SourceMap::new());
}

/// A warning that lists the objects that a plan destroys or replaces, if there are any.
fn destruction_warning(plan: &PlanDocument) -> Option<Diagnostic> {
    let lines: Vec<_> = plan
        .changes
        .iter()
        .filter_map(|change| match change.action {
            Action::Delete => Some(format!("{} would be destroyed", change.address)),
            Action::DeleteDeposed => Some(format!(
                "a deposed object of {} would be destroyed",
                change.address
            )),
            action => action
                .is_replace()
                .then(|| format!("{} would be replaced", change.address)),
        })
        .collect();
    (!lines.is_empty()).then(|| {
        Diagnostic::warning("tfstate.destroys", "THE NEXT APPLY WOULD DESTROY OBJECTS")
            .with_detail(lines.join("\n"))
            .with_help(message!(
                "compare {} with {} before you apply, with the same variables",
                Subcommand::Plan.command().needing_pravo(),
                Message::verbatim("terraform plan")
            ))
    })
}

/// The warning for an import after which the plan has failed with `error`.
fn unplanned(error: &Diagnostic) -> Diagnostic {
    let summary = message!(
        "the import could not be checked with a plan: {}",
        error.summary
    );
    let help = message!(
        "run {}, and check that it destroys nothing",
        Subcommand::Plan
    );
    Diagnostic::warning("tfstate.unplanned", summary).with_help(help)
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
