//! Renders what concerns several roots: their table, as text, Markdown and JSON, and the lines that
//! say what each root gets from the others.

use pravo_diag::{Message, message};
use pravo_engine::Plan;
use pravo_model::plan::Summary;
use pravo_workspace::FollowUp;
use pravo_workspace::repository::{
    RepositoryPlan, RootOutcome, RootResult, RootReview, RootStatus, Unreviewed,
};
use serde_json::{Value as Json, json};

use super::document::head;
use super::markdown::{COMMENT_BYTES, code_span, full_markdown};
use super::moves;
use super::paint::{Color, Paint};
use super::plan::{PlanFormat, held_back_sentence, plan_line};
use super::scope::{self, Markup};
use super::text::{counted, plain_line, some_of};

/// How many names a line lists.
const MOST_NAMED: usize = 10;

/// How many rows a table in Markdown has at most, which leaves room for the plans.
const MOST_MARKDOWN_ROWS: usize = 200;

/// One root in a table.
pub(crate) struct TableRow {
    name: String,
    counts: Option<Summary>,
    remark: String,
    is_problem: bool,
}

impl TableRow {
    pub(crate) fn remark(name: &str, remark: &str) -> Self {
        Self {
            name: plain_line(name),
            counts: None,
            remark: plain_line(remark),
            is_problem: false,
        }
    }

    /// A row that the reader has to attend to.
    pub(crate) fn problem(name: &str, remark: &str) -> Self {
        Self {
            is_problem: true,
            ..Self::remark(name, remark)
        }
    }

    /// The row of a root whose state has outlived its code.
    pub(crate) fn deleted(name: &str) -> Self {
        Self::problem(name, "has no code, but may still have objects")
    }

    pub(crate) fn is_problem(&self) -> bool {
        self.is_problem
    }

    fn with_counts(self, counts: Summary) -> Self {
        let counts = Some(counts);
        Self { counts, ..self }
    }

    fn failed(name: &str, counts: Summary) -> Self {
        let row = Self::problem(name, "failed");
        if counts == Summary::default() {
            row
        } else {
            row.with_counts(counts)
        }
    }

    fn of_review(root: &RootReview) -> Self {
        let name = &root.name;
        let others = some_of(&root.waits_for, MOST_NAMED);
        match root.status {
            _ if !root.held_back_for.is_empty() => {
                let row = Self::problem(name, &held_back(&root.held_back_for));
                if root.status == RootStatus::Changes {
                    row.with_counts(root.summary)
                } else {
                    row
                }
            }
            RootStatus::Unchanged => Self::remark(name, "no changes"),
            RootStatus::Changes => {
                Self::remark(name, &other_changes(root)).with_counts(root.summary)
            }
            RootStatus::Postponed => {
                Self::problem(name, &format!("cannot be planned yet, waits for {others}"))
            }
            RootStatus::Failed if root.is_deleted => Self::deleted(name),
            RootStatus::Failed => Self::failed(name, root.summary),
            RootStatus::Skipped => Self::problem(name, &skipped(&root.waits_for)),
        }
    }

    fn of_result(root: &RootResult) -> Self {
        let name = &root.name;
        match root.outcome {
            RootOutcome::Applied => Self::remark(name, "applied").with_counts(root.summary),
            RootOutcome::Unchanged => Self::remark(name, "no changes"),
            RootOutcome::Failed if root.is_deleted => Self::deleted(name),
            RootOutcome::Failed => Self::failed(name, root.summary),
            RootOutcome::NotApproved => {
                Self::problem(name, "not applied, because its changes were not reviewed")
            }
            RootOutcome::Stale => Self::problem(name, "not applied, because its plan is stale"),
            RootOutcome::HeldBack => Self::problem(name, &held_back(&root.waits_for)),
            RootOutcome::Skipped => Self::problem(name, &skipped(&root.waits_for)),
        }
    }

    /// The cells for the counts, which are empty if there are none.
    fn count_cells(&self) -> [String; 3] {
        let counts = self.counts.map(|one| [one.add, one.change, one.destroy]);
        counts.map_or_else(Default::default, |counts| counts.map(|n| n.to_string()))
    }
}

/// What a root's plan does besides what its counts show.
fn other_changes(root: &RootReview) -> String {
    let mut remarks = moves::remarks(root);
    if root.is_removed {
        remarks.push("removes the root".to_owned());
    }
    if root.is_removed && root.summary.destroy == 0 {
        remarks.push("keeps its objects".to_owned());
    }
    if root.is_shared_publisher {
        remarks.push("shared by all stages".to_owned());
    }
    if root.summary.import > 0 {
        remarks.push(format!("{} to import", root.summary.import));
    }
    if root.changed_outputs > 0 {
        remarks.push(format!(
            "changes {}",
            counted(root.changed_outputs, "output")
        ));
    }
    if root.held_back > 0 {
        remarks.push(format!("{} held back", root.held_back));
    }
    remarks.join(", ")
}

fn held_back(unplanned: &[String]) -> String {
    format!(
        "held back, because new outputs could break {}",
        some_of(unplanned, MOST_NAMED)
    )
}

fn skipped(waits_for: &[String]) -> String {
    if waits_for.is_empty() {
        "skipped after the interrupt".to_owned()
    } else {
        format!("skipped because of {}", some_of(waits_for, MOST_NAMED))
    }
}

/// The line above the output of a root.
pub(crate) fn title(root: &str, paint: Paint) -> String {
    let title = format!("Root: {}", plain_line(root));
    paint.paint(Color::Bold, &title).into_owned()
}

/// What precedes each line of a root while other roots print too.
pub(crate) fn line_prefix(root: &str, paint: Paint) -> String {
    let name = format!("[{}]", plain_line(root));
    format!("{} ", paint.paint(Color::Cyan, &name))
}

/// A line for each publisher of a root whose apply has to produce some of its outputs.
pub(crate) fn unknown_outputs_text(root: &RootReview) -> String {
    let line = |(publisher, outputs): (&String, &Vec<String>)| {
        let outputs = some_of(outputs, MOST_NAMED);
        plain_line(&format!("Known after apply of {publisher}: {outputs}")) + "\n"
    };
    root.known_after_apply.iter().map(line).collect()
}

pub(crate) fn postponed_help(root: &RootReview) -> String {
    format!(
        "this root cannot be planned yet; an apply of all roots plans it after {}, and then asks \
         again",
        some_of(&root.waits_for, MOST_NAMED)
    )
}

pub(crate) fn root_question(root: &str) -> String {
    format!(
        "Do you want to perform these actions in {}?",
        plain_line(root)
    )
}

/// The introduction of a plan that comes up during an apply.
pub(crate) fn unreviewed_text(root: &str, reason: &Unreviewed, is_saved: bool) -> String {
    let review = if is_saved { "saved" } else { "reviewed" };
    let sentence = match reason {
        Unreviewed::Postponed => format!("The root {root} can be planned now"),
        Unreviewed::Beyond(beyond) => format!(
            "The root {root} goes beyond the {review} plan ({})",
            some_of(beyond, MOST_NAMED)
        ),
        Unreviewed::Violation => format!("The plan of the root {root} now violates a policy"),
        Unreviewed::FollowUp(FollowUp::Round(round)) => {
            format!("Round {round} of the root {root} is not part of the {review} plan")
        }
        Unreviewed::FollowUp(_) => {
            format!("This change of $publish in the root {root} is not part of the {review} plan")
        }
    };
    format!("\n{}:\n\n", plain_line(&sentence))
}

/// A table of roots. It has columns for counts only if a row has any.
pub(crate) fn table(rows: &[TableRow], paint: Paint) -> String {
    let names = rows.iter().map(|row| row.name.chars().count());
    let width = names.max().unwrap_or(0).max("Root".len());
    let has_counts = rows.iter().any(|row| row.counts.is_some());

    let mut lines = Vec::new();
    if has_counts {
        let heading = format!("{:width$}  Add  Change  Destroy", "Root");
        lines.push(paint.paint(Color::Bold, &heading).into_owned());
    }
    for row in rows {
        let mut line = format!("{:width$}  ", row.name);
        if has_counts {
            let [add, change, destroy] = row.count_cells();
            let mut destroy = format!("{destroy:>7}");
            if row.counts.is_some_and(|counts| counts.destroy > 0) {
                destroy = paint.paint(Color::Red, &destroy).into_owned();
            }
            line.push_str(&format!("{add:>3}  {change:>6}  {destroy}  "));
        }
        if row.is_problem {
            line.push_str(&paint.paint(Color::Red, &row.remark));
        } else {
            line.push_str(&row.remark);
        }
        lines.push(line.trim_end().to_owned());
    }
    lines.join("\n") + "\n"
}

/// The table of the roots of a plan.
pub(super) fn review_table(plan: &RepositoryPlan, paint: Paint) -> String {
    let rows: Vec<TableRow> = plan.roots.iter().map(TableRow::of_review).collect();
    table(&rows, paint)
}

/// The end of a plan: the table of its roots, its stage, and the total.
pub(crate) fn plan_table(plan: &RepositoryPlan, paint: Paint) -> Message {
    let mut text = Message::default();
    if !plan.roots.is_empty() {
        text = message!("{}\n", review_table(plan, paint));
    }
    for line in scope::lines_of_plan(plan, Markup::Text) {
        text.push(message!("{}\n", line));
    }
    message!("{}{}\n", text, plan_total(plan, paint))
}

/// The sentences that sum up a plan. They claim that nothing changes only if all roots say so.
pub(super) fn plan_total(plan: &RepositoryPlan, paint: Paint) -> String {
    let count = |status| {
        let roots = plan.roots.iter();
        roots.filter(|root| root.status == status).count()
    };
    let all = counted(plan.roots.len(), "root");
    if count(RootStatus::Unchanged) == plan.roots.len() {
        let head = paint.paint(Color::Green, "No changes.");
        if plan.roots.is_empty() {
            return format!("{head} The branch affects none of these roots.");
        }
        return format!("{head} The specification matches the state in {all}.");
    }

    let counts = [
        (RootStatus::Changes, "with changes"),
        (RootStatus::Unchanged, "unchanged"),
        (RootStatus::Postponed, "not planned yet"),
        (RootStatus::Failed, "failed"),
        (RootStatus::Skipped, "skipped"),
    ];
    let counts = counts.map(|(status, word)| (count(status), word));
    let total = plan_line(plan.summary(), paint);
    format!("{total} Roots: {}.", listed_counts(&counts))
}

/// The counts that are not zero, each with its word.
fn listed_counts(counts: &[(usize, &str)]) -> String {
    let present = counts.iter().filter(|(count, _)| *count > 0);
    let parts: Vec<String> = present
        .map(|(count, word)| format!("{count} {word}"))
        .collect();
    parts.join(", ")
}

/// The end of an apply: what has happened to each root, and how to finish the job.
pub(crate) fn results_text(
    results: &[RootResult],
    is_destroy: bool,
    is_saved: bool,
    paint: Paint,
) -> String {
    let count = |outcome| {
        let roots = results.iter();
        roots.filter(|root| root.outcome == outcome).count()
    };
    let counts = [
        (RootOutcome::Applied, "applied"),
        (RootOutcome::Unchanged, "unchanged"),
        (RootOutcome::Failed, "failed"),
        (RootOutcome::NotApproved, "not applied"),
        (RootOutcome::Stale, "stale"),
        (RootOutcome::HeldBack, "held back"),
        (RootOutcome::Skipped, "skipped"),
    ];
    let counts = listed_counts(&counts.map(|(outcome, word)| (count(outcome), word)));

    let word = if is_destroy { "Destroy" } else { "Apply" };
    let total = if results.iter().all(|root| root.outcome.is_complete()) {
        let head = format!("{word} complete!");
        format!("{} Roots: {counts}.", paint.paint(Color::Green, &head))
    } else {
        let unplanned: Vec<String> = results
            .iter()
            .filter(|root| root.has_plan_errors)
            .map(|root| plain_line(&root.name))
            .collect();
        let uncertain: Vec<String> = results
            .iter()
            .filter(|root| root.has_uncertain_create)
            .map(|root| plain_line(&root.name))
            .collect();
        let advice = if !uncertain.is_empty() {
            let next = if is_saved {
                "create a new plan"
            } else {
                "run the same command"
            };
            format!(
                "To finish, check whether the interrupted creates in {} have left objects. Import \
                 those that exist, and {next} with --retry-all.",
                some_of(&uncertain, MOST_NAMED)
            )
        } else if results.iter().any(|root| root.is_deleted) {
            // Leaving that root out could create its objects again under another name.
            "To finish, follow the help above.".to_owned()
        } else if !unplanned.is_empty() {
            let names = some_of(&unplanned, MOST_NAMED);
            let fix =
                format!("To finish, fix the errors in {names} and run the same command again");
            // A destroy without those roots would delete what they still need.
            if is_destroy {
                format!("{fix}.")
            } else {
                format!("{fix}, or leave {names} out of the pattern.")
            }
        } else if is_saved && count(RootOutcome::NotApproved) > 0 {
            "To finish, create a new plan.".to_owned()
        } else if is_saved && count(RootOutcome::Stale) > 0 {
            "To finish, follow the help above.".to_owned()
        } else if count(RootOutcome::Stale) > 0 {
            "To finish, bring the code up to date, and run the same command again.".to_owned()
        } else {
            "To finish, run the same command again.".to_owned()
        };
        let head = format!("{word} incomplete!");
        format!(
            "{} Roots: {counts}.\n{advice}",
            paint.paint(Color::Red, &head)
        )
    };

    // The table of the review has just said the same.
    if count(RootOutcome::Unchanged) == results.len() {
        return format!("{total}\n");
    }
    let rows: Vec<TableRow> = results.iter().map(TableRow::of_result).collect();
    format!("\n{}\n{total}\n", table(&rows, paint))
}

/// The last line of an apply with `--json`. `results` is `None` if the apply has not started.
pub(crate) fn results_json(results: Option<&[RootResult]>) -> Json {
    let is_complete = |root: &RootResult| root.outcome.is_complete();
    json!({
        "type": "roots_summary",
        "roots": results.unwrap_or_default().iter().map(result_json).collect::<Json>(),
        "complete": results.is_some_and(|results| results.iter().all(is_complete)),
    })
}

fn result_json(root: &RootResult) -> Json {
    let status = match root.outcome {
        RootOutcome::Applied => "applied",
        RootOutcome::Unchanged => "unchanged",
        RootOutcome::Failed => "failed",
        RootOutcome::NotApproved | RootOutcome::Stale => "not_approved",
        RootOutcome::HeldBack | RootOutcome::Skipped => "skipped",
    };
    json!({
        "root": root.name,
        "status": status,
        "waits_for": root.waits_for,
        "summary": root.summary,
    })
}

/// The plan of several roots as JSON. `documents` has an item for each root: its plan, or the list
/// of the diagnostics that say why it has none, or null.
pub(crate) fn plan_document(plan: &RepositoryPlan, documents: Vec<Json>) -> Json {
    let root_json = |(root, document): (&RootReview, Json)| {
        let (plan, diagnostics) = match document {
            Json::Array(diagnostics) => (Json::Null, diagnostics),
            plan => (plan, Vec::new()),
        };
        json!({
            "root": root.name,
            "status": root.status,
            "reads": root.publishers,
            "known_after_apply": root.known_after_apply,
            "waits_for": root.waits_for,
            "held_back_for": root.held_back_for,
            "moves": root.moves,
            "plan": plan,
            "diagnostics": diagnostics,
        })
    };
    let mut document = Json::Object(head("roots_plan"));
    scope::add_to_json(&plan.scope, &mut document);
    document["roots"] = plan.roots.iter().zip(documents).map(root_json).collect();
    document["summary"] = json!(plan.summary());
    document["diagnostics"] = json!([]);
    document
}

/// The Markdown for one root, in full and as a summary.
pub(crate) struct MarkdownSection {
    name: String,
    is_destructive: bool,
    has_provider_changes: bool,
    full: String,
    summary: String,
}

impl MarkdownSection {
    /// `None` if the root has nothing to show.
    pub(crate) fn new(root: &RootReview, plan: &Plan, format: PlanFormat) -> Option<Self> {
        let has_provider_changes = !plan.provider_changes().is_empty();
        if root.status == RootStatus::Unchanged
            && plan.document.warnings.is_empty()
            && !has_provider_changes
        {
            return None;
        }

        let mut heading = format!("\n## {}\n\n", code_span(&root.name));
        if root.status != RootStatus::Unchanged {
            for (publisher, outputs) in &root.known_after_apply {
                let outputs = some_of(outputs.iter().map(|name| code_span(name)), MOST_NAMED);
                let publisher = code_span(publisher);
                heading.push_str(&format!("Known after apply of {publisher}: {outputs}\n\n"));
            }
        }
        heading.push_str(&moves::markdown(root));

        // The plan of a root that only gives or takes records would say that nothing changes.
        let has_only_moves = !root.moves.is_empty()
            && plan.is_empty()
            && root.held_back == 0
            && plan.document.warnings.is_empty()
            && !has_provider_changes;
        let section = |format| match (has_only_moves, root.moves.is_empty()) {
            (true, _) => heading.clone(),
            (false, true) => heading.clone() + &full_markdown(plan, format),
            (false, false) => heading.clone() + "\n" + &full_markdown(plan, format),
        };
        let summary = PlanFormat {
            summary: true,
            ..format
        };
        Some(Self {
            name: code_span(&root.name),
            is_destructive: root.summary.destroy > 0,
            has_provider_changes,
            full: section(format),
            summary: section(summary),
        })
    }
}

/// The plan of several roots as one comment on a pull request.
pub(crate) fn markdown(plan: &RepositoryPlan, sections: &[MarkdownSection]) -> String {
    let mut text = format!("## {}\n\n", markdown_title(plan, sections));
    for line in scope::lines_of_plan(plan, Markup::Markdown) {
        text.extend([line.as_str(), "\n\n"]);
    }
    if !plan.roots.is_empty() {
        text.push_str(&markdown_table(plan));
    }

    // Each root gets its summary if that fits. A second pass then replaces summaries with whole
    // diffs while there is room. In both passes, the roots that destroy something come first.
    let mut by_importance: Vec<usize> = (0..sections.len()).collect();
    by_importance.sort_by_key(|index| !sections[*index].is_destructive);
    let mut room = COMMENT_BYTES.saturating_sub(text.len());
    let mut chosen = vec![""; sections.len()];
    for with_diff in [false, true] {
        for &index in &by_importance {
            let section = &sections[index];
            let wanted = if with_diff {
                &section.full
            } else {
                &section.summary
            };
            if let Some(left) = (room + chosen[index].len()).checked_sub(wanted.len()) {
                room = left;
                chosen[index] = wanted;
            }
        }
    }

    let shortened: Vec<&str> = by_importance
        .iter()
        .filter(|index| chosen[**index] != sections[**index].full)
        .map(|index| sections[*index].name.as_str())
        .collect();
    if !shortened.is_empty() {
        text.push_str(&format!(
            "\n> [!CAUTION]\n> This comment has no room for the whole plans of {}. Read them with \
             `pravo show`.\n",
            some_of(shortened, MOST_NAMED)
        ));
    }
    text + &chosen.concat()
}

/// The heading of a comment: the total, and what a reviewer could not tell from it.
fn markdown_title(plan: &RepositoryPlan, sections: &[MarkdownSection]) -> String {
    let with_provider_changes = sections
        .iter()
        .filter(|section| section.has_provider_changes)
        .count();
    let mut statuses = plan.roots.iter().map(|root| root.status);
    if with_provider_changes > 0 && statuses.all(|status| status == RootStatus::Unchanged) {
        let roots = counted(with_provider_changes, "root");
        return format!("No changes to resources, but providers have changed in {roots}.");
    }

    let held_back = plan.roots.iter().map(|root| root.held_back).sum();
    let mut sentences = vec![plan_total(plan, Paint::plain())];
    sentences.extend(held_back_sentence(held_back));
    sentences.join(" ")
}

/// The table of roots. In a long one, the roots without changes are the first to be left out.
fn markdown_table(plan: &RepositoryPlan) -> String {
    let mut roots: Vec<&RootReview> = plan.roots.iter().collect();
    if roots.len() > MOST_MARKDOWN_ROWS {
        roots.sort_by_key(|root| {
            (
                root.summary.destroy == 0,
                root.status == RootStatus::Unchanged,
            )
        });
    }

    // In a table, a bar ends the cell even inside a code span.
    let cell = |text: &str| code_span(text).replace('|', "\\|");
    let mut text = "| Root | Add | Change | Destroy | |\n|---|--:|--:|--:|---|\n".to_owned();
    for root in roots.iter().take(MOST_MARKDOWN_ROWS) {
        let row = TableRow::of_review(root);
        let counts = row.count_cells().join(" | ");
        let remark = if root.status == RootStatus::Postponed {
            let others = some_of(root.waits_for.iter().map(|name| cell(name)), MOST_NAMED);
            format!("**cannot be planned yet**, waits for {others}")
        } else if root.waits_for.is_empty() {
            row.remark
        } else {
            cell(&row.remark)
        };
        text.push_str(&format!("| {} | {counts} | {remark} |\n", cell(&root.name)));
    }
    if roots.len() > MOST_MARKDOWN_ROWS {
        let others = counted(roots.len() - MOST_MARKDOWN_ROWS, "more root");
        text.push_str(&format!("| and {others} | | | | |\n"));
    }
    text
}
