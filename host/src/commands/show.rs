//! `pravo show`: a saved plan, or the state.

use std::sync::Arc;

use std::path::PathBuf;

use clap::{Args, ValueHint};
use pravo_diag::Diagnostic;
use pravo_model::state::{Record, Status};
use pravo_workspace::records::Schemas;
use pravo_workspace::{CheckedPlan, Error, PlanParts, read_plan_parts};

use super::planning::{self, Detail};
use crate::context::CommandContext;
use crate::exit::{Done, Outcome};
use crate::render::document::{attributes, state_document};
use crate::render::html;
use crate::render::paint::{Color, Paint};
use crate::render::plan::View;
use crate::render::value::members_text;
use crate::terraform_mode::PlanText;

/// `pravo show`
#[derive(Clone, Debug, Default, Args)]
#[command(
    after_help = "Examples:\n  pravo show\n  pravo show plan.bin --json\n  pravo show plan.bin \
                  --html > plan.html"
)]
#[command(mut_arg("summary", |summary| summary.requires("file")), mut_arg("full", |full| full.requires("file")))]
pub(crate) struct Show {
    /// The saved plan to show instead of the state
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) file: Option<PathBuf>,
    /// Options of the evaluation.
    #[command(flatten)]
    pub(crate) evaluation: crate::evaluation::Evaluation,
    /// Print the result as JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// Print the plan as Markdown, for a pull request
    #[arg(long, requires = "file", conflicts_with = "json")]
    pub(crate) markdown: bool,
    /// Print the plan as a self-contained web page, with a search and a graph
    #[arg(long, requires = "file", conflicts_with_all = ["json", "markdown", "summary"])]
    pub(crate) html: bool,
    /// How much of the plan to show.
    #[command(flatten)]
    pub(crate) detail: Detail,
    /// Show sensitive values
    #[arg(long)]
    pub(crate) show_sensitive: bool,
}

impl Show {
    /// Calls `read` for the parts of a saved plan that are to be shown.
    pub(super) fn read_plan<T>(
        &self,
        read: impl Fn(PlanParts) -> Result<T, Error>,
    ) -> Result<T, Error> {
        if !self.show_sensitive {
            return read(PlanParts::Public);
        }
        read(PlanParts::All).map_err(|mut error| {
            // If the rest of the plan can be read, the seal is the cause.
            if read(PlanParts::Public).is_ok() {
                let summary = "the plan's sensitive values are sealed, and cannot be opened here";
                let help = "run this in the plan's root, with access to its state; only \
                            --show-sensitive needs the state";
                let sealed = Diagnostic::error("plan.state", summary).with_help(help);
                error.diagnostics.insert(0, sealed);
            }
            error
        })
    }
}

pub(super) fn run(context: &CommandContext, arguments: &Show) -> Outcome {
    match &arguments.file {
        Some(file) => show_plan(context, arguments, file),
        None => show_state(context, arguments),
    }
}

fn show_plan(context: &CommandContext, arguments: &Show, file: &std::path::Path) -> Outcome {
    let loader = context.loader(&arguments.evaluation);
    let mut plan = arguments.read_plan(|parts| read_plan_parts(&loader, file, parts))?;
    // Terraform's text depends a little on the hidden values: it counts sensitive blocks, and leaves
    // out empty strings. Without access to the state, the public part has to do.
    if context.terminal.wording.is_terraform_mode()
        && !arguments.show_sensitive
        && let Ok(whole) = read_plan_parts(&loader, file, PlanParts::All)
    {
        plan = whole;
    }
    let plan = CheckedPlan::without_policies(plan);
    // The plan can be shown without its code.
    if let Some(addresses) = context.terminal.wording.addresses
        && let Some(tree) = loader.parse().ok().as_ref().and_then(|root| root.project())
    {
        addresses.add_project(tree);
    }

    // The plan's advice is for the plan's stage, which `show` does not need to be told.
    let stage = plan
        .inner()
        .provenance()
        .and_then(|origin| origin.stage.as_deref());
    let terminal = match stage {
        Some(stage) if !context.terminal.wording.is_terraform_mode() => {
            Arc::new(context.terminal.for_root(".", Some(stage)))
        }
        _ => context.terminal.clone(),
    };
    let format = arguments.detail.format(&terminal, arguments.show_sensitive);
    if arguments.json {
        context
            .terminal
            .json(&planning::document(&plan, arguments.show_sensitive));
    } else if arguments.html {
        context.terminal.print(&html::page(plan.inner(), format));
    } else if arguments.markdown {
        context
            .terminal
            .print(&crate::render::markdown::full_markdown(
                plan.inner(),
                format,
            ));
    } else if let Some(text) = PlanText::new(context, format) {
        planning::show_saved_like_terraform(&terminal, &plan, &text, format);
    } else {
        planning::show(&terminal, &plan, format);
    }
    Ok(Done::Success)
}

fn show_state(context: &CommandContext, arguments: &Show) -> Outcome {
    let view = context
        .loader(&arguments.evaluation)
        .open_state()?
        .records()?;
    let schemas = Schemas::new(&context.base);
    let records: Vec<Record> = view
        .records()?
        .into_iter()
        .map(|record| schemas.mark(record))
        .collect();
    let shown = View {
        paint: context.terminal.out,
        show_sensitive: arguments.show_sensitive,
    };
    if arguments.json {
        context.terminal.json(&state_document(
            &records,
            view.last_transaction()?.as_ref(),
            shown,
        ));
        return Ok(Done::Success);
    }
    let texts: Vec<String> = records
        .iter()
        .map(|record| record_text(record, shown))
        .collect();
    if texts.is_empty() {
        context.terminal.line("The state is empty.");
    }
    context.terminal.print(&texts.join("\n"));
    Ok(Done::Success)
}

/// Formats a record as a header followed by its attributes.
pub(super) fn record_text(record: &Record, view: View) -> String {
    let status = match record.head.status {
        Status::Ready => "",
        Status::Tainted => ", tainted",
        Status::Uncertain => ", uncertain: the object may exist",
    };
    let header = format!("# {} ({}{status})", record.address, record.type_name);
    let mut text = format!("{}\n", view.paint.paint(Color::Bold, &header));
    if let Some(object) = &record.object {
        text.push_str(&members_text(
            &attributes(object),
            &view.hidden(&object.sensitive),
            view.paint,
        ));
    }
    for deposed in &record.deposed {
        text.push_str(&deposed_text(&deposed.key, view.paint));
    }
    text
}

fn deposed_text(key: &str, paint: Paint) -> String {
    format!(
        "{}\n",
        paint.paint(Color::Dim, &format!("# and a deposed object, {key}"))
    )
}
