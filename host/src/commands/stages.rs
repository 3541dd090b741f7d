//! `pravo stages`

use clap::Args;
use pravo_workspace::stages::{StageState, StageStatus, stage_statuses};
use serde_json::{Value as Json, json};

use crate::context::CommandContext;
use crate::evaluation::Evaluation;
use crate::exit::{Done, Outcome};
use crate::render::document::head;
use crate::render::text::plain_line;
use crate::render::time::utc;

/// `pravo stages`
#[derive(Clone, Debug, Args)]
#[command(after_help = "Examples:\n  pravo stages\n  pravo stages ./...")]
pub(crate) struct Stages {
    /// Print the stages as JSON
    #[arg(long)]
    pub(super) json: bool,
    #[command(flatten)]
    pub(super) evaluation: Evaluation,
    #[command(flatten)]
    pub(super) roots: super::repository::RootSelection,
}

pub(super) fn run(context: &CommandContext, arguments: &Stages) -> Outcome {
    let stages = stage_statuses(&context.loader(&arguments.evaluation))?;
    let terminal = &context.terminal;
    if arguments.json {
        let mut document = head("stages");
        document.insert("stages".into(), stages.iter().map(stage_json).collect());
        terminal.json(&Json::Object(document));
    } else if stages.is_empty() {
        terminal.note(
            "This root has no stages. To add some, write $settings: stages: [\"dev\", \"prod\"].",
        );
    } else {
        // A star marks the selected stage.
        let mut rows = vec![heading(&["  Stage"])];
        for stage in &stages {
            let mark = if stage.is_selected { '*' } else { ' ' };
            rows.push(row(vec![format!("{mark} {}", stage.name)], stage));
        }
        terminal.print(&table(&rows));
    }
    Ok(Done::Success)
}

fn stage_json(stage: &StageStatus) -> Json {
    let mut document = state_json(stage);
    document["name"] = stage.name.as_str().into();
    document["selected"] = stage.is_selected.into();
    document
}

pub(super) fn state_json(stage: &StageStatus) -> Json {
    let state = stage.state.as_ref();
    json!({
        "state": state.map(|state| &state.place),
        "resources": state.map(|state| state.resources),
        "last_apply": state.and_then(|state| state.last_apply.as_ref()),
        "origin": state.and_then(|state| state.origin.as_ref()),
    })
}

/// One line of the table.
pub(super) struct StageRow {
    /// The columns that say whose state it is.
    names: Vec<String>,
    resources: String,
    last_apply: String,
    state: String,
}

pub(super) fn heading(names: &[&str]) -> StageRow {
    StageRow {
        names: names.iter().map(ToString::to_string).collect(),
        resources: "Resources".into(),
        last_apply: "Last apply".into(),
        state: "State".into(),
    }
}

pub(super) fn row(names: Vec<String>, stage: &StageStatus) -> StageRow {
    match &stage.state {
        Some(state) => StageRow {
            names,
            resources: state.resources.to_string(),
            last_apply: plain_line(&last_apply(state)),
            state: plain_line(&state.place),
        },
        None => StageRow {
            names,
            resources: "?".into(),
            last_apply: "?".into(),
            state: "cannot be read".into(),
        },
    }
}

/// The rows in aligned columns. All have the same number of names.
pub(super) fn table(rows: &[StageRow]) -> String {
    let width = |cell: &dyn Fn(&StageRow) -> &String| {
        let lengths = rows.iter().map(|row| cell(row).chars().count());
        lengths.max().unwrap_or_default()
    };
    let columns = rows.first().map_or(0, |row| row.names.len());
    let name_widths: Vec<usize> = (0..columns)
        .map(|at| width(&|row| &row.names[at]))
        .collect();
    let count_width = width(&|row| &row.resources);
    let apply_width = width(&|row| &row.last_apply);

    let mut text = String::new();
    for row in rows {
        for (name, name_width) in row.names.iter().zip(&name_widths) {
            text += &format!("{name:name_width$}  ");
        }
        text += &format!(
            "{:>count_width$}  {:apply_width$}  {}\n",
            row.resources, row.last_apply, row.state
        );
    }
    text
}

/// When the stage was last applied and by whom, with a remark unless that was a complete apply.
fn last_apply(state: &StageState) -> String {
    let Some(transaction) = &state.last_apply else {
        return "never".to_owned();
    };
    let mut text = utc(transaction.begun);
    if let Some(origin) = state.origin.as_ref().filter(|one| !one.user.is_empty()) {
        text += &format!(" by {}", origin.user);
    }

    let mut remarks = Vec::new();
    if transaction.command != "apply" {
        remarks.push(transaction.command.as_str());
    }
    if transaction.ended.is_none() {
        remarks.push("not finished");
    } else if transaction.failed > 0 {
        remarks.push("failed");
    }
    if !remarks.is_empty() {
        text += &format!(" ({})", remarks.join(", "));
    }
    text
}
