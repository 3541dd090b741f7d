//! `pravo init` in several roots.

use std::collections::BTreeMap;

use pravo_workspace::repository::RepositoryTask;
use pravo_workspace::{Loader, migration};

use super::console::SharedTerminal;
use super::note_scope;
use crate::commands::init::{self, Init};
use crate::context::CommandContext;
use crate::exit::{Done, Failure, Outcome};
use crate::render::roots::{self, TableRow};

/// Initialises one root after the other, because each has its own approvals and may ask for them.
pub(super) async fn run(context: &CommandContext, arguments: &Init) -> Outcome {
    let selection = &arguments.roots;
    let base = context.loader_for_roots(&arguments.evaluation);
    let since = arguments.since.as_deref();
    let repository = selection.find_since(&base, since, RepositoryTask::Init)?;
    note_scope(context, &repository);
    let console = SharedTerminal::new(context.terminal.clone());
    console.set_roots(&repository);

    let mut rows = BTreeMap::new();
    let mut without_backend = Vec::new();
    for (name, loader) in repository.loaders() {
        let terminal = console.direct_terminal_of(name);
        terminal.line(roots::title(name, terminal.out));
        let outcome = match loader {
            Ok(loader) => {
                let loader = loader.with_reporter(terminal.clone());
                let of_root = context.for_root(loader, terminal.clone());
                let mut outcome = init::run(&of_root, arguments).await;
                if matches!(outcome, Ok(Done::Success))
                    && let Err(failure) = select_synced_backend(&of_root.base, arguments).await
                {
                    match since {
                        Some(_) => without_backend.push((name, failure)),
                        None => outcome = Err(failure),
                    }
                }
                outcome
            }
            Err(error) => Err(error.into()),
        };

        if let Err(failure) = &outcome {
            terminal.report(&failure.diagnostics, &failure.sources);
        }
        terminal.line("");
        let row = match outcome {
            Ok(Done::Success) => TableRow::remark(name, "initialised"),
            _ => TableRow::problem(name, "failed"),
        };
        rows.insert(name, row);
    }

    // Only its providers and modules show whether the branch affects a root. A job needs no
    // credentials for a root that its plan is not going to open.
    if !without_backend.is_empty() {
        let installed = selection.find_since(&base, since, RepositoryTask::Init)?;
        for (name, failure) in without_backend {
            let mut row = TableRow::remark(name, "installed, without access to its backend");
            if installed.is_sure_to_open(name) {
                console
                    .terminal_of(name)
                    .report(&failure.diagnostics, &failure.sources);
                row = TableRow::problem(name, "failed");
            }
            rows.insert(name, row);
        }
    }

    let rows: Vec<TableRow> = rows.into_values().collect();
    if !rows.is_empty() {
        context
            .terminal
            .print(&roots::table(&rows, context.terminal.out));
    }
    if rows.iter().any(TableRow::is_problem) {
        return Ok(Done::Failed);
    }

    // Only now can the roots be evaluated, which shows whether they read each other in a cycle.
    selection.find_since(&base, since, RepositoryTask::Link)?;
    Ok(Done::Success)
}

/// Selects the backend of a synced project, as `init` does in Terraform mode.
async fn select_synced_backend(loader: &Loader, arguments: &Init) -> Result<(), Failure> {
    if arguments.uses_state() {
        migration::init_synced_backend(&loader.in_any_stage()).await?;
    }
    Ok(())
}
