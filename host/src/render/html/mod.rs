//! Renders a plan as one self-contained web page.
//!
//! The page is complete without its scripts, which add the search (`page.js`) and the graph
//! (`graph.js`, `layout.js`). All text is escaped. In addition, the page's policy allows only its
//! own script and style sheet, and no request.

mod graph;
mod roots;

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use pravo_diag::{Style, render_all};
use pravo_engine::{Plan, Provenance};
use pravo_workspace::repository::RootReview;
use sha2::{Digest as _, Sha256};

pub(crate) use self::roots::page_of_roots;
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

/// A plan on the page.
struct PagePart<'a> {
    plan: &'a Plan,
    /// `None` on the page of a single root.
    root: Option<&'a RootReview>,
}

/// An entry, and the index of the part that it belongs to.
struct PageEntry {
    part: usize,
    entry: PlanEntry,
}

/// What is above the entries. Apart from the title, all of it is HTML.
struct PageHeader {
    title: String,
    provenance: String,
    totals: String,
    notices: String,
}

/// Renders the page of a single root.
pub(crate) fn page(plan: &Plan, format: PlanFormat) -> String {
    let values = ValueChanges::of(plan);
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
    let header = PageHeader {
        title,
        provenance: plan.provenance().map(provenance).unwrap_or_default(),
        totals: totals.map(|line| element("p", "total", line)).collect(),
        notices: sensitive_notice(format) + &notices(plan, ""),
    };
    page_of_parts(&header, &[PagePart { plan, root: None }], format)
}

/// Deletions and replacements come first, then the other changes, and then drift.
fn page_of_parts(header: &PageHeader, parts: &[PagePart<'_>], format: PlanFormat) -> String {
    let mut entries = Vec::new();
    for (part, PagePart { plan, root }) in parts.iter().enumerate() {
        let mut of_plan = outline::unfolded(&plan.document, ValueChanges::of(plan), format);
        outline::sort_by_importance(&mut of_plan);
        for mut entry in of_plan {
            if let Some(root) = root {
                entry.subject = format!("{}: {}", plain_line(&root.name), entry.subject);
            }
            entries.push(PageEntry { part, entry });
        }
    }
    entries.sort_by_key(|one| (!one.entry.is_destructive(), one.entry.verb == DRIFT));
    let (destructive, rest) =
        entries.split_at(entries.partition_point(|one| one.entry.is_destructive()));
    let (others, drift) = rest.split_at(rest.partition_point(|one| one.entry.verb != DRIFT));

    format!(
        include_str!("page.html"),
        title = escape(header.title.trim_end_matches('.')),
        provenance = header.provenance,
        totals = header.totals,
        notices = header.notices,
        counts = counts(&entries),
        destructive = section("Deletions and replacements", destructive),
        graph = escape(&graph::data(parts, &entries).unwrap_or_default().to_string()),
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
        .chain(super::plan::stage_files(provenance))
        .chain(super::plan::changed_variables(provenance))
        .map(|text| element("code", "tag", &plain_line(&text)))
        .collect()
}

fn sensitive_notice(format: PlanFormat) -> String {
    if format.view.show_sensitive {
        element("p", "notice update", "This page shows sensitive values.")
    } else {
        String::new()
    }
}

/// The notices about a plan as a whole, with its errors and its warnings. Each starts with `prefix`.
fn notices(plan: &Plan, prefix: &str) -> String {
    let mut html = String::new();
    if plan.is_partial() {
        html += &element("p", "notice update", &format!("{prefix}{PARTIAL}"));
    }

    let warnings = crate::render::warnings::fold(&plan.document.warnings);
    for diagnostic in plan.blocked.iter().chain(&warnings) {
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
        html += &element("pre", class, &format!("{prefix}{}", text.trim()));
    }
    html
}

/// A button for each verb, with the number of its entries.
fn counts(entries: &[PageEntry]) -> String {
    let mut counts = BTreeMap::new();
    for PageEntry { entry, .. } in entries {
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

fn section(title: &'static str, entries: &[PageEntry]) -> String {
    if entries.is_empty() {
        return String::new();
    }
    format!(
        "<section class=\"entries\"><h2>{title} <small>{}</small></h2>\n\
         <div class=\"card\">\n{}</div></section>",
        entries.len(),
        entries
            .iter()
            .map(|one| details(&one.entry))
            .collect::<String>()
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
