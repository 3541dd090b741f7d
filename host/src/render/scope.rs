//! Renders the stage of a run in several roots, and the roots that the run leaves out.

use std::collections::BTreeMap;

use pravo_diag::{AdvisedCommand, Flag, Message, Subcommand, message};
use pravo_workspace::repository::{
    LeftOutReason, RepositoryPlan, RootStatus, RunScope, pattern_arguments,
};
use serde_json::{Value as Json, json};

use super::markdown::code_span;
use super::text::{for_shell, plain_line, some_of};

/// How many names a line lists. JSON has them all.
const MOST_NAMED: usize = 50;

#[derive(Clone, Copy)]
pub(crate) enum Markup {
    Text,
    Markdown,
}

impl Markup {
    pub(super) fn code(self, text: &str) -> String {
        match self {
            Self::Text => plain_line(text),
            Self::Markdown => code_span(text),
        }
    }

    fn command(self, command: AdvisedCommand) -> Message {
        let command = Message::from(command);
        match self {
            Self::Text => command.map_text(plain_line),
            Self::Markdown => code_span(&command).into(),
        }
    }

    fn names<'a>(self, names: impl IntoIterator<Item = &'a String>) -> String {
        some_of(names.into_iter().map(|name| self.code(name)), MOST_NAMED)
    }
}

/// The lines that name the stage, the roots that are left out, and those that have to go first.
pub(crate) fn lines(scope: &RunScope, markup: Markup) -> Vec<Message> {
    let mut lines = Vec::new();
    if let Some(stage) = &scope.stage {
        let name = markup.code(&stage.name);
        lines.push(message!("Stage: {name} ({})", markup.code(&stage.source)));
    }
    if let Some(branch) = &scope.since {
        let commit = branch.merge_base.get(..12).unwrap_or(&branch.merge_base);
        let reference = markup.code(&branch.reference);
        lines.push(message!("Since: {reference} ({})", markup.code(commit)));
    }

    let mut by_reason: BTreeMap<LeftOutReason, Vec<&String>> = BTreeMap::new();
    for left_out in &scope.left_out {
        let names = by_reason.entry(left_out.reason).or_default();
        names.push(&left_out.root);
    }
    for (reason, names) in by_reason {
        let label = match reason {
            LeftOutReason::NoStages => "no stages",
            LeftOutReason::New => "new, and in no stage yet",
            LeftOutReason::OtherStages if scope.stage.is_some() => "other stages",
            LeftOutReason::OtherStages => "in stages",
            LeftOutReason::Terragrunt => "run by Terragrunt",
            LeftOutReason::Module => "modules with tests",
            LeftOutReason::Excluded => "excluded",
            LeftOutReason::Unaffected => "not affected",
        };
        lines.push(message!(
            "Left out ({label}): {}",
            markup.names(names.clone())
        ));

        if let (LeftOutReason::New, Some(stage), Some(first)) =
            (reason, &scope.stage, names.first())
        {
            let create = Subcommand::StateCreate
                .with_flag(Flag::Stage)
                .with_word(for_shell(&stage.name))
                .in_directory(for_shell(first));
            let share = Subcommand::Apply
                .with_flag(Flag::Roots)
                .with_word(for_shell(first))
                .with_flag(Flag::NoStage);
            lines.push(message!(
                "  To add a root to this stage: {}",
                markup.command(create)
            ));
            lines.push(message!(
                "  To share it among all stages: {}",
                markup.command(share)
            ));
        }
    }

    for first in scope
        .left_out
        .iter()
        .filter(|one| !one.needed_by.is_empty())
    {
        lines.push(message!(
            "{} has to go first, because it has not stored the outputs for {} yet: run {}",
            markup.code(&first.root),
            markup.names(&first.needed_by),
            markup.command(shared_run(scope))
        ));
    }
    lines
}

/// Like [`lines`], and names the roots that have read their file of variables for the stage.
pub(crate) fn lines_of_plan(plan: &RepositoryPlan, markup: Markup) -> Vec<Message> {
    let mut lines = lines(&plan.scope, markup);
    let Some(file) = &plan.scope.stage_file else {
        return lines;
    };
    let file = markup.code(file);
    let readers = plan.roots.iter().filter(|root| root.has_stage_file);
    let names = markup.names(readers.map(|root| &root.name));

    // If no root at all has the file, its path may be misspelt.
    let has_all_plans = plan.scope.since.is_none()
        && !plan.has_status(&[
            RootStatus::Failed,
            RootStatus::Skipped,
            RootStatus::Postponed,
        ]);
    let after_stage = lines.len().min(1);
    if !names.is_empty() {
        lines.insert(after_stage, message!("Variables from {file}: {names}"));
    } else if has_all_plans {
        lines.insert(after_stage, message!("No root has the file {file}"));
    }
    lines
}

/// The command that applies the shared roots, which may read each other. It must not cover a new
/// root that nobody reads, because that root may be meant to get stages.
fn shared_run(scope: &RunScope) -> AdvisedCommand {
    let mut shared = Vec::new();
    let mut has_undecided = false;
    for left_out in &scope.left_out {
        match left_out.reason {
            LeftOutReason::New if left_out.needed_by.is_empty() => has_undecided = true,
            LeftOutReason::New | LeftOutReason::NoStages => shared.push(left_out.root.clone()),
            LeftOutReason::OtherStages
            | LeftOutReason::Terragrunt
            | LeftOutReason::Module
            | LeftOutReason::Excluded
            | LeftOutReason::Unaffected => {}
        }
    }

    let roots = if has_undecided {
        pattern_arguments(&shared)
    } else {
        scope.pattern.clone()
    };
    Subcommand::Apply.with_word(roots).with_flag(Flag::NoStage)
}

/// Adds `stage` and `left_out` to the document of a command.
pub(crate) fn add_to_json(scope: &RunScope, document: &mut Json) {
    let stage = scope.stage.as_ref();
    document["stage"] = json!(stage.map(|stage| &stage.name));
    document["stage_source"] = json!(stage.map(|stage| &stage.source));
    document["left_out"] = json!(scope.left_out);
    if let Some(branch) = &scope.since {
        document["since"] = json!(branch);
    }
}
