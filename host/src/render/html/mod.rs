//! Renders a plan as one self-contained web page.
//!
//! The page is complete without its scripts, which add the search (`page.js`) and the graph
//! (`graph.js`, `layout.js`). All text is escaped. In addition, the page's policy allows only its
//! own script and style sheet, and no request.

mod graph;

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use pravo_diag::{Diagnostic, Style, render_all};
use pravo_engine::{Plan, Provenance};
use sha2::{Digest as _, Sha256};

use super::entry::{DRIFT, PlanEntry};
use super::line::{Line, Sign};
use super::markup::escape;
use super::outline;
use super::paint::{Color, Paint};
use super::plan::{PARTIAL, PlanFormat, held_back_sentence, plan_line, totals};
use super::published::ValueChanges;
use super::text::plain_line;

const STYLE: &str = include_str!("page.css");
const SCRIPT: &str = concat!(
    include_str!("layout.js"),
    include_str!("graph.js"),
    include_str!("page.js")
);

/// Renders the page. Deletions and replacements come first, then the other changes, and then drift.
pub(crate) fn page(plan: &Plan, format: PlanFormat) -> String {
    let values = ValueChanges::of(plan);
    let mut entries = outline::unfolded(&plan.document, values, format);
    outline::sort_by_importance(&mut entries);
    let (destructive, rest) = entries.split_at(entries.partition_point(PlanEntry::is_destructive));
    let (others, drift) = rest.split_at(rest.partition_point(|entry| entry.verb != DRIFT));

    let counts_line = plan_line(plan.document.summary, Paint::plain());
    let is_empty = !plan.document.has_changes() && values.is_empty();
    let title = match held_back_sentence(plan.document.held_back.len()) {
        Some(held_back) if is_empty => held_back,
        Some(held_back) => format!("{counts_line} {held_back}"),
        None if !is_empty => counts_line.clone(),
        None if plan.is_partial() => "No changes in the part that was planned.".to_owned(),
        None => "No changes.".to_owned(),
    };
    let totals = totals(&plan.document, values, PlanFormat::default());
    let totals = totals.iter().filter(|line| **line != counts_line);
    format!(
        include_str!("page.html"),
        title = escape(title.trim_end_matches('.')),
        provenance = plan.provenance().map(provenance).unwrap_or_default(),
        totals = totals
            .map(|line| element("p", "total", line))
            .collect::<String>(),
        notices = notices(plan, format),
        counts = counts(&entries),
        destructive = section("Deletions and replacements", destructive),
        graph = escape(&graph::data(plan, &entries).unwrap_or_default().to_string()),
        others = section("Changes", others),
        drift = section("Changed outside of pravo", drift),
        style = STYLE,
        style_hash = BASE64_STANDARD.encode(Sha256::digest(STYLE)),
        script = SCRIPT,
        script_hash = BASE64_STANDARD.encode(Sha256::digest(SCRIPT)),
    )
}

/// An element with text in it, or nothing if there is no text.
fn element(tag: &'static str, class: &'static str, text: &str) -> String {
    if text.is_empty() {
        return String::new();
    }
    format!("<{tag} class=\"{class}\">{}</{tag}>", escape(text))
}

fn provenance(provenance: &Provenance) -> String {
    let stage = provenance
        .stage
        .iter()
        .map(|stage| format!("Stage: {stage}"));
    stage
        .chain([format!("State: {}", provenance.state)])
        .chain(provenance.tags.iter().cloned())
        .chain(super::plan::changed_variables(provenance))
        .map(|text| element("code", "tag", &plain_line(&text)))
        .collect()
}

/// The notices at the top of the page: remarks on the plan as a whole, its errors and its warnings.
fn notices(plan: &Plan, format: PlanFormat) -> String {
    let diagnostic = |diagnostic: &Diagnostic| {
        let text = render_all(
            std::slice::from_ref(diagnostic),
            &plan.sources,
            Style { color: false },
        );
        let class = if diagnostic.is_error() {
            "notice delete"
        } else {
            "notice update"
        };
        element("pre", class, text.trim())
    };
    let remarks = [
        format
            .view
            .show_sensitive
            .then_some("This page shows sensitive values."),
        plan.is_partial().then_some(PARTIAL),
    ];
    remarks
        .into_iter()
        .flatten()
        .map(|remark| element("p", "notice update", remark))
        .chain(
            plan.blocked
                .iter()
                .chain(&crate::render::warnings::fold(&plan.document.warnings))
                .map(diagnostic),
        )
        .collect()
}

/// A button for each verb, with the number of its entries.
fn counts(entries: &[PlanEntry]) -> String {
    let mut counts = BTreeMap::new();
    for entry in entries {
        *counts
            .entry((Tone::of(entry), entry.verb))
            .or_insert(0_usize) += 1;
    }
    let button = |((tone, verb), count): ((Tone, &str), usize)| {
        format!(
            r#"<button class="{}" value="{verb}"><b>{count}</b> {verb}</button>"#,
            tone.class()
        )
    };
    counts.into_iter().map(button).collect()
}

fn section(title: &'static str, entries: &[PlanEntry]) -> String {
    if entries.is_empty() {
        return String::new();
    }
    format!(
        "<section class=\"entries\"><h2>{title} <small>{}</small></h2>\n\
         <div class=\"card\">\n{}</div></section>",
        entries.len(),
        entries.iter().map(details).collect::<String>()
    )
}

/// An entry as a collapsible element, with its summary on the outside and its diff within.
fn details(entry: &PlanEntry) -> String {
    let summary = [
        element("span", "verb", entry.verb),
        element("code", "subject", &entry.subject),
        element("span", "about", &entry.about.join(", ")),
        element("span", "cause", &entry.cause()),
    ];
    let lines: Vec<_> = entry.lines().iter().map(diff_line).collect();
    format!(
        "<details class=\"{}\"><summary>{}</summary>\n<pre>{}</pre></details>\n",
        Tone::of(entry).class(),
        summary.join(" "),
        lines.join("\n").trim_end()
    )
}

fn diff_line(line: &Line) -> String {
    let class = match (line.sign, line.color) {
        (Sign::Keep, Some(Color::Bold | Color::Dim)) => "comment",
        (Sign::Keep, _) => "kept",
        (sign, _) => Tone::from(sign).class(),
    };
    element("span", class, &line.painted(Paint::plain()))
}

/// The colours of the page, from the most to the least alarming.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tone {
    Delete,
    Replace,
    Update,
    Create,
    Other,
}

impl From<Sign> for Tone {
    fn from(sign: Sign) -> Self {
        match sign {
            Sign::Remove => Self::Delete,
            Sign::DeleteThenCreate | Sign::CreateThenDelete => Self::Replace,
            Sign::Change => Self::Update,
            Sign::Add => Self::Create,
            Sign::Keep | Sign::Read | Sign::Forget | Sign::Invoke => Self::Other,
        }
    }
}

impl Tone {
    fn of(entry: &PlanEntry) -> Self {
        if entry.is_destructive() || entry.target().is_some() {
            entry.sign.into()
        } else {
            Self::Other
        }
    }

    fn class(self) -> &'static str {
        match self {
            Self::Delete => "delete",
            Self::Replace => "replace",
            Self::Update => "update",
            Self::Create => "create",
            Self::Other => "other",
        }
    }
}
