//! Renders the changes to published values and to a project's outputs, as text and as JSON.

use std::fmt::Write as _;

use pravo_engine::{ExtraReads, PUBLISH, Plan, PublishAction, PublishedChange};
use pravo_model::Value;
use pravo_model::deletion_reasons::DeletionReasons;
use pravo_workspace::values::marks_below;
use serde_json::{Value as Json, json};

use super::diff::{Body, Diff, DiffStyle};
use super::entry::PlanEntry;
use super::json::{path_to_json, unknown_paths, without_hidden};
use super::line::Sign;
use super::marks::Marks;
use super::paint::{Color, Paint};
use super::plan::View;
use super::text::label;

/// What a plan changes apart from objects, and what else its document has no place for.
#[derive(Clone, Copy, Default)]
pub(crate) struct ValueChanges<'a> {
    published: &'a [PublishedChange],
    outputs: &'a [PublishedChange],
    /// Whether the apply writes the results of an earlier run to Terraform's state.
    writes_earlier_results: bool,
    pub(super) extra_reads: &'a [ExtraReads],
    /// How many skipped objects pravo has never read.
    pub(super) never_read: usize,
    pub(super) deletion_reasons: Option<&'a DeletionReasons>,
}

impl<'a> ValueChanges<'a> {
    pub(crate) fn of(plan: &'a Plan) -> Self {
        Self {
            published: plan.published(),
            outputs: plan.outputs(),
            writes_earlier_results: plan.writes_earlier_results(),
            extra_reads: plan.extra_reads(),
            never_read: plan.never_read(),
            deletion_reasons: Some(plan.deletion_reasons()),
        }
    }

    pub(super) fn is_empty(self) -> bool {
        self.published.is_empty() && self.outputs.is_empty() && !self.writes_earlier_results
    }

    /// The same changes without those of a project's outputs.
    pub(super) fn without_outputs(self) -> Self {
        Self {
            outputs: &[],
            ..self
        }
    }

    pub(super) fn entries(self, view: View) -> Vec<PlanEntry> {
        let published = self.published.iter().map(|one| published_entry(one, view));
        let outputs = self.outputs.iter().map(|one| output_entry(one, view));
        published.chain(outputs).collect()
    }

    pub(super) fn summary_lines(self, paint: Paint) -> Vec<String> {
        let mut lines: Vec<String> = [
            ("Publish:", self.published),
            ("Output changes:", self.outputs),
        ]
        .into_iter()
        .filter(|(_, changes)| !changes.is_empty())
        .map(|(title, changes)| summary_line(title, changes, paint))
        .collect();
        if self.writes_earlier_results {
            lines.push(
                "An apply writes the results of an earlier run to Terraform's state.".to_owned(),
            );
        }
        lines
    }
}

/// The path of a value in the specification.
fn path(change: &PublishedChange) -> String {
    if change.name == PUBLISH {
        PUBLISH.to_owned()
    } else {
        format!("{PUBLISH}.{}", label(&change.name))
    }
}

fn published_entry(change: &PublishedChange, view: View) -> PlanEntry {
    let what = match change.action {
        PublishAction::Create if change.name == PUBLISH => {
            "may gain values whose names are known after apply"
        }
        PublishAction::Create => "will be published",
        PublishAction::Update if change.before == change.after => {
            "will change in what is sensitive"
        }
        PublishAction::Delete => "will no longer be published",
        _ => "will change",
    };
    let verb = match change.action {
        PublishAction::Delete => "stop publishing",
        _ => "publish",
    };
    entry(change, path(change), verb, what, view)
}

fn output_entry(change: &PublishedChange, view: View) -> PlanEntry {
    let (verb, what) = match change.action {
        PublishAction::Create => ("set", "will be set"),
        PublishAction::Delete => ("remove", "will be removed"),
        _ if change.before != change.after => ("set", "will change"),
        _ if change.sensitive.is_empty() => ("set", "will change its type"),
        _ => ("set", "will change its type or whether it is sensitive"),
    };
    entry(
        change,
        format!("output.{}", label(&change.name)),
        verb,
        what,
        view,
    )
}

/// The entry for a published value or an output, with the header `subject what` and a diff of the
/// value.
fn entry(
    change: &PublishedChange,
    subject: String,
    verb: &'static str,
    what: &str,
    view: View,
) -> PlanEntry {
    let mut entry = PlanEntry {
        sign: match change.action {
            PublishAction::Create => Sign::Add,
            PublishAction::Delete => Sign::Remove,
            _ => Sign::Change,
        },
        verb,
        headers: vec![format!("{subject} {what}")],
        subject,
        ..PlanEntry::default()
    };
    if change.before != change.after {
        let [before, after] = [&change.before, &change.after]
            .map(|value| Value::object([(change.name.as_str(), value.clone())]));
        let hidden = view.hidden(&marks_below(&[&change.name], &change.sensitive));
        entry.body = Diff::between(
            Body {
                before: &before,
                after: &after,
                hidden: &hidden,
                forces: &Marks::default(),
            },
            DiffStyle::Full,
        );
    }
    entry
}

/// `TITLE: A to add, C to change, R to remove.`
fn summary_line(title: &str, changes: &[PublishedChange], paint: Paint) -> String {
    let count = |action| {
        changes
            .iter()
            .filter(|change| change.action == action)
            .count()
    };
    let mut line = paint.paint(Color::Bold, title).into_owned();
    let _ = write!(
        line,
        " {} to add, {} to change, {} to remove.",
        count(PublishAction::Create),
        count(PublishAction::Update),
        count(PublishAction::Delete)
    );
    line
}

pub(crate) fn to_json(change: &PublishedChange, view: View) -> Json {
    let hidden = view.hidden(&change.sensitive);
    json!({
        "name": change.name,
        "action": change.action,
        "before": without_hidden(&change.before, &hidden),
        "after": without_hidden(&change.after, &hidden),
        "after_unknown": unknown_paths(&change.after),
        "sensitive": change.sensitive.iter().map(path_to_json).collect::<Json>(),
    })
}
