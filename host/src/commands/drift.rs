//! `pravo drift`

use std::sync::Arc;

use clap::Args;
use pravo_diag::{AdvisedCommand, Flag, Message, Subcommand, message};

use super::planning::Detail;
use crate::context::CommandContext;
use crate::evaluation::Evaluation;
use crate::exit::{Done, Outcome};
use crate::observer::QuietObserver;
use crate::render::document::{Phase, drift_document, write_diagnostics};
use crate::render::plan::{PlanFormat, View, drift_text};
use crate::terraform_mode::PlanText;

/// `pravo drift`
#[derive(Clone, Debug, Default, Args)]
#[command(after_help = "Examples:\n  pravo drift\n  pravo drift --accept\n  pravo drift ./...")]
#[command(mut_arg("summary", |summary| summary.help("Print one line per object")))]
pub(crate) struct Drift {
    /// Options of the evaluation.
    #[command(flatten)]
    pub(crate) evaluation: Evaluation,
    /// Record the drift in the state
    #[arg(long)]
    pub(crate) accept: bool,
    /// Print the result as JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// How much of the drift to show.
    #[command(flatten)]
    pub(crate) detail: Detail,
    /// Show sensitive values
    #[arg(long)]
    pub(crate) show_sensitive: bool,
    /// The roots to run in.
    #[command(flatten)]
    pub(crate) roots: super::repository::RootSelection,
}

pub(super) async fn run(context: &CommandContext, arguments: &Drift) -> Outcome {
    let outcome = check_drift(context, arguments).await;
    if let Err(failure) = &outcome
        && arguments.json
    {
        let diagnostics = write_diagnostics(&failure.diagnostics, &failure.sources, Phase::Plan);
        context
            .terminal
            .json(&drift_document(&[], 0, diagnostics, View::default()));
    }
    outcome
}

/// Refreshes all resources and prints how they differ from their records. With `--accept`, the
/// differences are also stored.
async fn check_drift(context: &CommandContext, arguments: &Drift) -> Outcome {
    let terminal = &context.terminal;
    let workspace = context
        .loader(&arguments.evaluation)
        .with_observer(Arc::new(QuietObserver::new(terminal.clone())))
        .open()?;
    let (report, affected) = workspace.drift(arguments.accept).await?;
    terminal.live("");

    let format = arguments.detail.format(terminal, arguments.show_sensitive);
    let terraforms_text = PlanText::new(context, format);
    if arguments.json {
        let mut diagnostics = write_diagnostics(&report.warnings, &report.sources, Phase::Plan);
        diagnostics.extend(write_diagnostics(
            &report.errors,
            &report.sources,
            Phase::Plan,
        ));
        terminal.json(&drift_document(
            &report.drift,
            report.read,
            diagnostics,
            format.view,
        ));
    } else if let Some(text) = &terraforms_text {
        terminal.print(&text.refresh_only(&report.drift, report.errors.is_empty()));
    } else {
        // Drift that an earlier apply may have caused is listed last, and is worded differently.
        let all = report.drift.iter().cloned();
        let (own, outside): (Vec<_>, Vec<_>) =
            all.partition(|drift| affected.contains(&drift.address));
        terminal.print(&drift_text(&outside, format));
        terminal.print(&drift_text(
            &own,
            PlanFormat {
                may_be_own_drift: true,
                ..format
            },
        ));
    }

    terminal.report(&report.warnings, &report.sources);
    terminal.report(&report.errors, &report.sources);
    if !report.errors.is_empty() {
        if let Some(transaction) = &report.transaction {
            terminal.note(format!(
                "\nNote: despite the errors, everything that could be read was recorded. [txn {}]",
                transaction.id
            ));
        }
        return Ok(Done::Failed);
    }

    if !arguments.json && terraforms_text.is_none() {
        terminal.line(summary_line(
            report.drift.len(),
            report.read,
            report
                .transaction
                .as_ref()
                .map(|transaction| transaction.id),
        ));

        // A pattern gets its advice once, after all roots.
        if !report.drift.is_empty() && !arguments.roots.is_given() {
            terminal.note(next_steps(context, arguments));
        }
    }
    Ok(if report.drift.is_empty() {
        Done::Success
    } else {
        Done::Difference
    })
}

/// Says how to repair or to accept the drift that was found.
pub(super) fn next_steps(context: &CommandContext, arguments: &Drift) -> Message {
    let stage = context.base.requested_stage();
    let stage = stage.filter(|_| !arguments.roots.no_stage);
    let with_selection = |mut command: AdvisedCommand| {
        if let Some(stage) = &stage {
            command = command.with_flag(Flag::Stage).with_word(stage);
        }
        if arguments.roots.is_given() {
            command = command.with_word(arguments.roots.arguments());
        }
        command
    };

    let mut text = if arguments.accept {
        message!(
            "\nTo see whether your code would change the objects back, run: {}",
            with_selection(Subcommand::Plan.command())
        )
    } else {
        message!(
            "\nTo change the objects back to what your code says, run: {}\n\
             To keep the changes, make your code match them, and run: {}",
            with_selection(Subcommand::Apply.with_word("-refresh=all")),
            with_selection(Subcommand::Drift.with_flag(Flag::Accept))
        )
    };

    // Without the same variables, those commands could act on another state. The values are not
    // repeated, because they may be secret.
    if context.has_variables(&arguments.evaluation) {
        text.push_str("\nPass the same variables as to this command.");
    }
    text
}

/// The last line of the text output. `accepted` is the transaction that has recorded the drift.
fn summary_line(differing: usize, read: u64, accepted: Option<u64>) -> String {
    let records = |count: u64| {
        if count == 1 {
            "1 record".to_owned()
        } else {
            format!("{count} records")
        }
    };
    match (differing, accepted) {
        (0, _) => format!(
            "No drift. {} {} the infrastructure.",
            records(read),
            if read == 1 { "matches" } else { "match" }
        ),
        (some, Some(id)) => format!("Drift of {} was recorded. [txn {id}]", records(some as u64)),
        (1, None) => format!(
            "Drift: 1 of {} differs from the infrastructure.",
            records(read)
        ),
        (some, None) => format!(
            "Drift: {some} of {} differ from the infrastructure.",
            records(read)
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_line_counts() {
        assert_eq!(
            summary_line(0, 2, None),
            "No drift. 2 records match the infrastructure."
        );
        assert_eq!(
            summary_line(0, 1, None),
            "No drift. 1 record matches the infrastructure."
        );
        assert_eq!(
            summary_line(1, 2, None),
            "Drift: 1 of 2 records differs from the infrastructure."
        );
        assert_eq!(
            summary_line(2, 2, Some(4)),
            "Drift of 2 records was recorded. [txn 4]"
        );
    }
}
