//! Renders a plan as Markdown for a pull request: the counts, a list of the changes, and the diff in a collapsed section.
//!
//! Anything that comes from the specification or a provider is put in a code span or a fence that it cannot close. The result fits into one GitHub
//! comment, which is limited to 65,536 characters.

use pravo_engine::{Plan, Provenance, PublishAction, PublishedChange};
use pravo_model::plan::{Action, PlanDocument, ResourceChange};

use super::paint::Paint;
use super::plan::{View, changes_text, plan_line};
use super::published;

const LISTED_CHANGES: usize = 30;
const LIST_BYTES: usize = 8_000;
const TAGS_BYTES: usize = 2_000;
const DIFF_BYTES: usize = 45_000;

/// Longer lines of the diff are truncated, which also limits the length of the fence.
const LINE_BYTES: usize = 1_000;

/// Renders a plan as Markdown. `is_partial` indicates that it was limited by `--target` or `--exclude`.
pub fn plan_markdown(plan: &PlanDocument, is_partial: bool, show_sensitive: bool) -> String {
    markdown(plan, &[], None, is_partial, show_sensitive)
}

/// Like [`plan_markdown`], but also shows the published values, the state and the stage.
pub(crate) fn full_markdown(plan: &Plan, show_sensitive: bool) -> String {
    markdown(&plan.document, plan.published(), plan.provenance(), plan.is_partial(), show_sensitive)
}

fn markdown(plan: &PlanDocument, published: &[PublishedChange], provenance: Option<&Provenance>, is_partial: bool, show_sensitive: bool) -> String {
    let title = match published {
        [] if !plan.has_changes() => "No changes.".to_owned(),
        [] => plan_line(plan.summary, Paint::plain()),
        _ => format!("{} {}", plan_line(plan.summary, Paint::plain()), published::summary_line(published, Paint::plain())),
    };
    let mut changes: Vec<&ResourceChange> = plan.changes.iter().collect();
    // Destructive changes come first, so that they are the last to be omitted.
    changes.sort_by_key(|change| !destroys(change));
    let drift = plan.drift.iter().map(|drift| format!("- changed outside of pravo: {}", code(drift.address.as_str())));
    let warnings = plan.warnings.iter().map(|warning| format!("- warning: {}", code(&warning.summary)));
    let items = changes.into_iter().map(list_item).chain(published.iter().map(published_item));
    let (list, unlisted) = fitting(items.chain(warnings).chain(drift), LISTED_CHANGES, LIST_BYTES);

    let mut blocks = vec![format!("### {title}\n")];
    blocks.extend(provenance.map(state_and_tags));
    blocks.extend(is_partial.then(|| "This plan covers only part of the specification.\n".to_owned()));
    blocks.push(if unlisted > 0 { format!("{list}- and {unlisted} more\n") } else { list });
    blocks.push(details(&changes_text(plan, published, View { show_sensitive, ..View::default() })));
    blocks.retain(|block| !block.is_empty());
    blocks.join("\n")
}

fn destroys(change: &ResourceChange) -> bool {
    change.action.is_replace() || matches!(change.action, Action::Delete | Action::DeleteDeposed)
}

fn list_item(change: &ResourceChange) -> String {
    let emphasis = if destroys(change) { "**" } else { "" };
    format!("- {emphasis}{}{emphasis} {} ({})", change.action_name(), code(change.address.as_str()), code(&change.type_name))
}

fn published_item(change: &PublishedChange) -> String {
    let action = if change.action == PublishAction::Delete { "**stop publishing**" } else { "publish" };
    format!("- {action} {}", code(&published::path(change)))
}

fn state_and_tags(Provenance { state, tags, .. }: &Provenance) -> String {
    let (listed, unlisted) = fitting(tags.iter().map(|tag| code(tag)), usize::MAX, TAGS_BYTES);
    let more = (unlisted > 0).then(|| format!("and {unlisted} more"));
    let tags: Vec<&str> = listed.lines().chain(more.as_deref()).collect();
    let tags = if tags.is_empty() { String::new() } else { format!(". Tags: {}", tags.join(", ")) };
    format!("State: {}{tags}\n", code(&state[..state.floor_char_boundary(LINE_BYTES)]))
}

fn details(text: &str) -> String {
    let (diff, left_out) = fitting(text.lines().map(diff_line), usize::MAX, DIFF_BYTES);
    let fence = backticks(&diff, 3);
    let note = if left_out > 0 { format!("{left_out} more lines do not fit; `pravo show` prints all.\n\n") } else { String::new() };
    format!("<details><summary>Details</summary>\n\n{fence}diff\n{diff}{fence}\n\n{note}</details>\n")
}

/// Moves a line's sign to the first column, where it determines the line's colour.
fn diff_line(line: &str) -> String {
    let cut = if line.len() > LINE_BYTES { "…" } else { "" };
    let (line, _) = line.split_at(line.floor_char_boundary(LINE_BYTES));
    let (indent, rest) = line.split_at(line.len() - line.trim_start().len());
    match rest.split_once(' ') {
        Some((sign @ ("+" | "-" | "~"), rest)) => format!("{}{indent} {rest}{cut}", sign.replace('~', "!")),
        _ => format!("{line}{cut}"),
    }
}

/// Returns the lines that fit within the limits, and the number of those that do not.
fn fitting(lines: impl Iterator<Item = String>, most_lines: usize, most_bytes: usize) -> (String, usize) {
    let (mut lines, mut text) = (lines.enumerate().peekable(), String::new());
    while let Some((_, line)) = lines.next_if(|(index, line)| *index < most_lines && text.len() + line.len() < most_bytes) {
        text.extend([line.as_str(), "\n"]);
    }
    (text, lines.count())
}

fn code(text: &str) -> String {
    let (delimiter, padding) = (backticks(text, 1), if text.contains('`') { " " } else { "" });
    format!("{delimiter}{padding}{}{padding}{delimiter}", text.replace(char::is_control, " "))
}

/// Returns a run of backticks that is longer than any in `text`.
fn backticks(text: &str, least: usize) -> String {
    "`".repeat(text.split(|c| c != '`').map(|run| run.len() + 1).fold(least, usize::max))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_cannot_leave_its_code() {
        assert_eq!(code("a`</details>\n@all"), "`` a`</details> @all ``");
        assert_eq!(details("```\n  ~ a"), "<details><summary>Details</summary>\n\n````diff\n```\n!   a\n````\n\n</details>\n");
    }

    #[test]
    fn a_large_plan_fits_one_comment() {
        let text = details(&format!("{}\n{}", "`".repeat(100_000), "  + ü\n".repeat(50_000)));
        assert!(
            text.len() + LIST_BYTES + TAGS_BYTES + 3 * LINE_BYTES < 65_000
                && text.ends_with("more lines do not fit; `pravo show` prints all.\n\n</details>\n")
        );
    }
}
