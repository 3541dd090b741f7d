//! Renders a plan as Markdown for a pull request: the counts, a list of the changes, and the diff
//! in a collapsed section.
//!
//! Anything that comes from the specification or a provider is put in a code span or a fence that
//! it cannot close. The result fits into one GitHub comment, which is limited to 65,536 characters.

use pravo_diag::{Diagnostic, Message};
use pravo_engine::{Plan, Provenance};
use pravo_model::plan::PlanDocument;

use super::entry::PlanEntry;
use super::line::{Line, Sign};
use super::outline;
use super::paint::Paint;
use super::plan::{PARTIAL, PlanFormat, held_back_sentence, plan_line, totals};
use super::published::ValueChanges;
use super::text::{counted, plain_line};

/// The size of the whole comment, less room for its fixed parts. No character is smaller than a
/// byte.
pub(super) const COMMENT_BYTES: usize = 60_000;
const DESTRUCTIVE_BYTES: usize = 35_000;
const WARNINGS_BYTES: usize = 6_000;
const PROVIDERS_BYTES: usize = 6_000;
const TAGS_BYTES: usize = 2_000;

/// How many changes other than deletions and replacements are listed above the diff, and in how
/// many bytes.
const LISTED_CHANGES: usize = 30;
const LIST_BYTES: usize = 8_000;
/// Room for the bullet before a list of addresses, and for the count after it.
const COUNT_BYTES: usize = 32;

/// Longer lines of the diff are truncated, which also limits the length of the fence.
const LINE_BYTES: usize = 1_000;
const CODE_BYTES: usize = 300;

/// Renders a plan as Markdown, with its published values, outputs, state and stage.
pub(crate) fn full_markdown(plan: &Plan, format: PlanFormat) -> String {
    markdown(
        &plan.document,
        ValueChanges::of(plan),
        plan.provenance(),
        plan.provider_changes(),
        plan.is_partial(),
        format,
    )
}

/// Renders the comment: a title, the warnings, a list of the changes, and the collapsed diff.
/// Deletions and replacements get room first, and a caution at the top counts those that do not
/// fit.
///
/// The blocks are built in the order of their claim on the comment's size, and the diff gets the
/// room that remains. The caution is inserted last, because it depends on what has fitted. It
/// relies on the destructive entries being sorted to the front.
fn markdown(
    plan: &PlanDocument,
    values: ValueChanges<'_>,
    provenance: Option<&Provenance>,
    provider_changes: &[String],
    is_partial: bool,
    format: PlanFormat,
) -> String {
    let title = title(plan, values, !provider_changes.is_empty(), is_partial);
    let mut entries = outline::entries(plan, values, format);
    outline::sort_by_importance(&mut entries);
    let (destructive, others) =
        entries.split_at(entries.partition_point(PlanEntry::is_destructive));

    let mut blocks = vec![format!("### {title}\n")];
    blocks.extend(provenance.map(state_and_tags));
    blocks.extend(is_partial.then(|| format!("{PARTIAL}\n")));
    blocks.extend(labelled_spans("Held back", &plan.held_back).map(|line| line + "\n"));
    blocks.push(providers(provider_changes));
    blocks.push(warnings(&super::warnings::fold(&plan.warnings)));
    let (mut items, unlisted) = fitting(
        destructive.iter().map(list_item),
        usize::MAX,
        DESTRUCTIVE_BYTES,
    );
    if unlisted > 0 {
        items.push_str(&format!(
            "- **and {unlisted} more deletions or replacements**\n"
        ));
    }
    let room =
        |blocks: &[String]| COMMENT_BYTES.saturating_sub(blocks.iter().map(String::len).sum());
    let (most_items, most_bytes) = if format.summary {
        (usize::MAX, room(&blocks).saturating_sub(items.len()))
    } else {
        (LISTED_CHANGES, LIST_BYTES)
    };
    blocks.push(items + &list_with_addresses(others, most_items, most_bytes));

    let mut without_diff = 0;
    if !format.summary {
        let (details, complete) = details(
            &entries,
            &totals(plan, values, PlanFormat::default()),
            room(&blocks),
        );
        without_diff = destructive.len().saturating_sub(complete);
        blocks.push(details);
    }
    blocks.insert(1, caution(destructive.len(), unlisted, without_diff));
    blocks.retain(|block| !block.is_empty());
    blocks.join("\n")
}

/// The heading. Many reviewers read nothing else, so it says "No changes." only if that is the
/// whole truth.
fn title(
    plan: &PlanDocument,
    values: ValueChanges<'_>,
    has_provider_changes: bool,
    is_partial: bool,
) -> String {
    let mut sentences = Vec::new();
    if plan.has_changes() || !values.is_empty() {
        sentences.push(plan_line(plan.summary, Paint::plain()));
        sentences.extend(values.summary_lines(Paint::plain()));
    }
    sentences.extend(held_back_sentence(plan.held_back.len()));
    if !sentences.is_empty() {
        return sentences.join(" ");
    }

    let scope = if is_partial {
        " in the part that was planned"
    } else {
        ""
    };
    if has_provider_changes {
        format!("No changes to resources{scope}, but providers have changed.")
    } else {
        format!("No changes{scope}.")
    }
}

/// Lists the providers that have changed, and their permissions.
fn providers(changes: &[String]) -> String {
    if changes.is_empty() {
        return String::new();
    }
    let items = changes
        .iter()
        .map(|line| format!("- {}", code_span_within(line, LINE_BYTES)));
    format!(
        "**Providers have changed:**\n\n{}",
        list(items, usize::MAX, PROVIDERS_BYTES)
    )
}

/// Lists the warnings, with their details if there is room for all of those.
fn warnings(warnings: &[Diagnostic]) -> String {
    let item = |warning: &Diagnostic| format!("- warning: {}", code_span(&warning.summary));
    let detailed = warnings
        .iter()
        .map(|warning| match warning.detail.is_empty() {
            true => item(warning),
            false => format!("{}: {}", item(warning), code_span(&warning.detail)),
        });
    match fitting(detailed, usize::MAX, WARNINGS_BYTES) {
        (all, 0) => all,
        _ => list(warnings.iter().map(item), usize::MAX, WARNINGS_BYTES),
    }
}

/// Says how many deletions and replacements the comment has no room for.
fn caution(all: usize, unlisted: usize, without_diff: usize) -> String {
    let missing = match (unlisted, without_diff) {
        (0, 0) => return String::new(),
        (0, _) => format!("All are listed, but the details leave out or cut short {without_diff}"),
        _ => format!("This comment has no room to list {unlisted} of them"),
    };
    format!(
        "**Deletions and replacements: {all}. {missing}.** `pravo show` prints the whole plan.\n"
    )
}

/// Joins the items that fit within the limits, and adds an item that counts the others.
fn list(items: impl Iterator<Item = String>, most_items: usize, most_bytes: usize) -> String {
    let (list, unlisted) = fitting(items, most_items, most_bytes);
    if unlisted > 0 {
        format!("{list}- and {unlisted} more\n")
    } else {
        list
    }
}

/// Lists entries. The folded ones share the remaining room to name their resources.
fn list_with_addresses(entries: &[PlanEntry], most_items: usize, most_bytes: usize) -> String {
    let spare = most_bytes.saturating_sub(
        entries
            .iter()
            .take(most_items)
            .map(|entry| list_item(entry).len() + 1)
            .sum(),
    );
    let folded = entries
        .iter()
        .take(most_items)
        .filter(|entry| !entry.addresses.is_empty())
        .count();
    let share = (spare / folded.max(1)).saturating_sub(COUNT_BYTES);
    let item = |entry: &PlanEntry| {
        let (names, unlisted) = fitting(
            entry
                .addresses
                .iter()
                .map(|address| code_span(address) + ","),
            usize::MAX,
            share,
        );
        let more = if unlisted > 0 {
            format!(" and {unlisted} more")
        } else {
            String::new()
        };
        match names.strip_suffix(",\n") {
            Some(names) => format!(
                "{}\n  - {}{more}",
                list_item(entry),
                names.replace('\n', " ")
            ),
            None => list_item(entry),
        }
    };
    list(entries.iter().map(item), most_items, most_bytes)
}

/// An entry as an item of a list. The verb of a deletion or a replacement is bold.
fn list_item(entry: &PlanEntry) -> String {
    let emphasis = if entry.is_destructive() { "**" } else { "" };
    let mut item = format!(
        "- {emphasis}{}{emphasis} {}",
        entry.verb,
        code_span(&entry.subject)
    );
    if !entry.about.is_empty() {
        item.push_str(&format!(
            " ({})",
            entry
                .about
                .iter()
                .map(|text| code_span(text))
                .collect::<Vec<_>>()
                .join(", ")
        ));
    }
    let cause = format!(
        "{} {}",
        entry.reason,
        if entry.details.is_empty() {
            String::new()
        } else {
            code_span(&entry.details)
        }
    );
    if !cause.trim().is_empty() {
        item.extend([": ", cause.trim()]);
    }
    item
}

fn state_and_tags(provenance: &Provenance) -> String {
    let mut parts = Vec::new();
    parts.extend(
        provenance
            .stage
            .iter()
            .map(|stage| format!("Stage: {}", code_span(stage))),
    );
    parts.push(format!("State: {}", code_span(&provenance.state)));
    parts.extend(labelled_spans("Variables", &provenance.tags));
    parts.extend(labelled_spans("Variables from", &provenance.stage_files));
    parts.extend(labelled_spans(
        "Changed since the last apply",
        &provenance.changed_variables,
    ));
    parts.join(". ") + "\n"
}

/// A label with as many of the items as fit, or `None` if there are no items.
fn labelled_spans(label: &str, items: &[impl ToString]) -> Option<String> {
    let (listed, unlisted) = fitting(
        items.iter().map(|item| code_span(&item.to_string())),
        usize::MAX,
        TAGS_BYTES,
    );
    let more = (unlisted > 0).then(|| format!("and {unlisted} more"));
    let spans: Vec<&str> = listed.lines().chain(more.as_deref()).collect();
    (!spans.is_empty()).then(|| format!("{label}: {}", spans.join(", ")))
}

/// The collapsed diff, and the number of entries that it shows completely.
fn details(entries: &[PlanEntry], totals: &[Message], most_bytes: usize) -> (String, usize) {
    let lines: Vec<Vec<Line>> = entries.iter().map(PlanEntry::lines).collect();
    let totals: String = totals
        .iter()
        .map(|line| truncated(line, LINE_BYTES) + "\n")
        .collect();
    let (mut diff, left_out) = fitting(
        lines.iter().flatten().map(diff_line),
        usize::MAX,
        most_bytes.saturating_sub(totals.len()),
    );

    // Count the entries whose lines have all found room.
    let mut remaining = lines.iter().map(Vec::len).sum::<usize>() - left_out;
    let mut complete = 0;
    for entry in &lines {
        if entry.len() > remaining {
            break;
        }
        remaining -= entry.len();
        complete += 1;
    }

    diff.extend([if left_out > 0 { "…\n\n" } else { "" }, &totals]);
    let fence = backticks(&diff, 3);
    let note = if left_out > 0 {
        format!(
            "There is no room for {}; `pravo show` prints all.\n\n",
            counted(left_out, "more line")
        )
    } else {
        String::new()
    };
    (
        format!(
            "<details><summary>Details</summary>\n\n{fence}diff\n{diff}{fence}\n\n{note}</\
             details>\n"
        ),
        complete,
    )
}

/// A line with its sign in the first column, where it determines the line's colour. Any other line
/// starts with a space.
fn diff_line(line: &Line) -> String {
    let blanks = " ".repeat(line.indent);
    let text = match line.sign {
        Sign::Add | Sign::Remove => format!("{}{blanks} {}", line.sign.text(), line.text),
        Sign::Change => format!("!{blanks} {}", line.text),
        Sign::DeleteThenCreate | Sign::CreateThenDelete => {
            format!("! {} {}", line.sign.text(), line.text)
        }
        _ => line.painted(Paint::plain()),
    };
    truncated(text.trim_end(), LINE_BYTES)
}

/// Cuts out the middle of a long text, because its end may hold a new value or a remark such as
/// `forces replacement`.
fn truncated(text: &str, most_bytes: usize) -> String {
    if text.len() <= most_bytes {
        return text.to_owned();
    }
    format!(
        "{}…{}",
        &text[..text.floor_char_boundary(most_bytes / 2)],
        &text[text.ceil_char_boundary(text.len() - most_bytes / 2)..]
    )
}

/// Returns the lines that fit within the limits, and the number of those that do not.
fn fitting(
    lines: impl Iterator<Item = String>,
    most_lines: usize,
    most_bytes: usize,
) -> (String, usize) {
    let mut lines = lines.enumerate().peekable();
    let mut text = String::new();
    while let Some((_, line)) =
        lines.next_if(|(index, line)| *index < most_lines && text.len() + line.len() < most_bytes)
    {
        text.extend([line.as_str(), "\n"]);
    }
    (text, lines.count())
}

/// Puts text into a code span that it cannot close, on one line and truncated.
pub(super) fn code_span(text: &str) -> String {
    code_span_within(text, CODE_BYTES)
}

fn code_span_within(text: &str, most_bytes: usize) -> String {
    let text = truncated(
        &plain_line(&text.replace(char::is_control, " ")),
        most_bytes,
    );
    let delimiter = backticks(&text, 1);
    let padding = if text.contains('`') { " " } else { "" };
    format!("{delimiter}{padding}{text}{padding}{delimiter}")
}

/// Returns a run of backticks that is longer than any in `text`.
fn backticks(text: &str, least: usize) -> String {
    "`".repeat(
        text.split(|c| c != '`')
            .map(|run| run.len() + 1)
            .fold(least, usize::max),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_cannot_leave_its_code() {
        assert_eq!(code_span("a`</details>\n@all"), "`` a`</details> @all ``");
        let entry = PlanEntry {
            headers: vec!["```".to_owned()],
            ..PlanEntry::default()
        };
        assert_eq!(
            details(&[entry], &[], 100),
            (
                "<details><summary>Details</summary>\n\n````diff\n  # ```\n\n````\n\n</details>\n"
                    .to_owned(),
                1
            )
        );
    }
}
