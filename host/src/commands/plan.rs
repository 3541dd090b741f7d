//! `pravo plan`

mod generate;

use std::path::PathBuf;
use std::sync::Arc;

use clap::{Args, ValueHint};
use pravo_workspace::activity::Report;
use pravo_workspace::{Observer, Workspace, check_plan_destination};
use serde_json::Value as Json;

use super::planning::{self, Detail, Planning, failed_document};
use crate::context::CommandContext;
use crate::exit::{Done, Failure, Outcome};
use crate::observer::{LineObserver, QuietObserver};
use crate::render::activity;
use crate::terraform_mode::PlanText;

/// `pravo plan`
#[derive(Clone, Debug, Default, Args)]
#[command(
    after_help = "Examples:\n  pravo plan\n  pravo plan --out plan.bin -refresh=all\n  pravo plan \
                  --summary\n  pravo plan --target web --detailed-exitcode\n  pravo plan ./..."
)]
pub(crate) struct Plan {
    /// What to plan.
    #[command(flatten)]
    pub(crate) planning: Planning,
    /// How much of the plan to show.
    #[command(flatten)]
    pub(crate) detail: Detail,
    /// Plan to destroy all objects in the state
    #[arg(long)]
    pub(crate) destroy: bool,
    /// Save the plan to this file
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) out: Option<PathBuf>,
    /// Write the code for imported objects to this new `.cue` or `.tf` file, then plan
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, conflicts_with = "destroy")]
    pub(crate) generate_config_out: Option<PathBuf>,
    /// Exit with 0 if there is nothing to do, 2 if there is, and 1 on an error
    #[arg(long)]
    pub(crate) detailed_exitcode: bool,
    /// Print the result as JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// Also show the providers' requests and file operations
    #[arg(long)]
    pub(crate) activity: bool,
    /// With a pattern, plan only the roots that the changes since the merge base with this Git
    /// reference can affect
    #[arg(
        long,
        value_name = "REF",
        requires = "patterns",
        conflicts_with = "destroy"
    )]
    pub(crate) since: Option<String>,
    /// The roots to run in.
    #[command(flatten)]
    pub(crate) roots: super::repository::RootSelection,
}

/// Plans, prints the plan, and saves it if `--out` is given.
pub(super) async fn run(context: &CommandContext, arguments: &Plan) -> Outcome {
    if let Some(file) = &arguments.out {
        check_plan_destination(&context.base, file)?;
    }
    if let Some(file) = &arguments.generate_config_out {
        // The result says whether a plan can follow.
        match generate::write(context, arguments, file).await {
            Ok(true) => {}
            Ok(false) if arguments.detailed_exitcode => return Ok(Done::Difference),
            Ok(false) => return Ok(Done::Success),
            Err(failure) => return Err(print_failure(context, arguments, failure, None)),
        }
    }

    let workspace = match open(context, arguments) {
        Ok(workspace) => workspace,
        Err(failure) => return Err(print_failure(context, arguments, failure, None)),
    };
    let checked = workspace.plan(&arguments.planning.options()).await;
    context.terminal.live("");
    let report = arguments.activity.then(|| workspace.activity());
    let checked = checked
        .map_err(|error| print_failure(context, arguments, error.into(), report.as_ref()))?;

    let format = arguments
        .detail
        .format(&context.terminal, arguments.planning.show_sensitive);
    if arguments.json {
        let document = planning::document(&checked, arguments.planning.show_sensitive);
        context
            .terminal
            .json(&with_activity(document, report.as_ref()));
    } else {
        planning::show_new(context, &checked, format);
        if let Some(report) = &report {
            context
                .terminal
                .print(&format!("\n{}", activity::to_text(report)));
        }
    }

    if checked.is_refused() || !checked.blocked().is_empty() {
        return Ok(Done::Failed);
    }
    if let Some(file) = &arguments.out {
        workspace.save_plan(&checked, file)?;
    }
    if !checked.document().has_changes()
        && !checked.inner().published().is_empty()
        && !arguments.destroy
    {
        context
            .terminal
            .note("\nNote: $publish differs from what other roots read; an apply publishes it.");
    }
    if !checked.is_empty()
        && let Some(text) = PlanText::new(context, format)
    {
        context
            .terminal
            .print(&text.next_step(arguments.out.as_deref()));
    }

    let difference =
        arguments.detailed_exitcode && !(checked.is_empty() && checked.held_back().is_empty());
    // The process is about to exit, which frees a large plan much faster.
    std::mem::forget(checked);
    Ok(if difference {
        Done::Difference
    } else {
        Done::Success
    })
}

/// Opens the workspace with an observer that suits the output format. With `--out`, fails early if
/// the plan could not be saved.
fn open(context: &CommandContext, arguments: &Plan) -> Result<Workspace, Failure> {
    let observer: Arc<dyn Observer> = if arguments.json {
        Arc::new(QuietObserver::new(context.terminal.clone()))
    } else {
        Arc::new(LineObserver::new(context.terminal.clone()))
    };
    let loader = context
        .loader(&arguments.planning.evaluation)
        .with_policy_tags(&arguments.planning.policies);
    let workspace = loader
        .with_observer(observer)
        .open_with(arguments.destroy)?;
    if arguments.out.is_some() {
        workspace.allow_saving()?;
    }
    Ok(workspace)
}

/// Prints what belongs on stdout for a plan that has failed, and returns the failure.
fn print_failure(
    context: &CommandContext,
    arguments: &Plan,
    failure: Failure,
    report: Option<&Report>,
) -> Failure {
    if arguments.json {
        context
            .terminal
            .json(&with_activity(failed_document(&failure), report));
    } else if let Some(report) = report {
        context.terminal.print(&activity::to_text(report));
    }
    failure
}

fn with_activity(mut document: Json, report: Option<&Report>) -> Json {
    if let (Some(fields), Some(report)) = (document.as_object_mut(), report) {
        fields.insert("activity".into(), activity::to_json(report));
    }
    document
}
