//! Renders the changes to published values as text and as JSON.

use std::fmt::Write as _;

use pravo_engine::{PUBLISH, PublishAction, PublishedChange};
use pravo_model::Value;
use pravo_workspace::values::marks_below;
use serde_json::{Value as Json, json};

use super::diff::{Body, Diff, Style};
use super::entry::Entry;
use super::json::{path_to_json, redacted, unknown_paths};
use super::line::Sign;
use super::marks::Marks;
use super::paint::{Color, Paint};
use super::plan::View;
use super::text::label;

/// The path of a value in the specification.
fn path(change: &PublishedChange) -> String {
    if change.name == PUBLISH {
        PUBLISH.to_owned()
    } else {
        format!("{PUBLISH}.{}", label(&change.name))
    }
}

pub(super) fn entry(change: &PublishedChange, view: View) -> Entry {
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
    let (sign, verb) = match change.action {
        PublishAction::Create => (Sign::Add, "publish"),
        PublishAction::Delete => (Sign::Remove, "stop publishing"),
        _ => (Sign::Change, "publish"),
    };
    let mut entry = Entry {
        sign,
        verb,
        subject: path(change),
        headers: vec![format!("{} {what}", path(change))],
        ..Entry::default()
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
            Style::Full,
        );
    }
    entry
}

/// `Publish: A to add, C to change, R to remove.`
pub(super) fn summary_line(changes: &[PublishedChange], paint: Paint) -> String {
    let count = |action| {
        changes
            .iter()
            .filter(|change| change.action == action)
            .count()
    };
    let mut line = paint.paint(Color::Bold, "Publish:").into_owned();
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
        "before": redacted(&change.before, &hidden),
        "after": redacted(&change.after, &hidden),
        "after_unknown": unknown_paths(&change.after),
        "sensitive": change.sensitive.iter().map(path_to_json).collect::<Json>(),
    })
}
