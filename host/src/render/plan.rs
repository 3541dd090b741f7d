//! Renders a plan as text: its entries, in full or as a summary, then the `Plan:` and `Graph:`
//! lines.

use pravo_diag::{Diagnostic, Message, Spelling, Subcommand, codes, message};
use pravo_engine::{Plan, Provenance};
use pravo_model::plan::{Drift, GraphCounts, PlanDocument, Summary};
use pravo_model::specification::Kind;
use pravo_model::{Address, Path};
use pravo_tfstate::TerraformAddresses;

use super::diff::DiffStyle;
use super::entry::PlanEntry;
use super::marks::Marks;
use super::outline;
use super::paint::{Color, Paint};
use super::parallel;
use super::published::ValueChanges;
use super::text::{plain_line, some_of};
use super::wrap::wrap;
use crate::advice_check::debug_assert_accepted;

pub(super) const PARTIAL: &str = "This plan covers only part of the specification.";

/// The width that a plan is laid out for if a terminal does not tell its own.
pub(super) const DEFAULT_COLUMNS: usize = 120;

/// How changes are shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct View {
    /// Colours.
    pub paint: Paint,
    /// Whether sensitive values are shown.
    pub show_sensitive: bool,
}

impl View {
    /// The marks of the values to hide: the `sensitive` paths, or none with `--show-sensitive`.
    pub(crate) fn hidden(self, sensitive: &[Path]) -> Marks {
        if self.show_sensitive {
            Marks::default()
        } else {
            Marks::new(sensitive)
        }
    }
}

/// A view, and how much of a plan it shows.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PlanFormat {
    pub(crate) view: View,
    /// One line per object.
    pub(crate) summary: bool,
    /// Nothing is folded or left out.
    pub(crate) full: bool,
    /// Whether the text has the shorter layout for a terminal.
    pub(crate) is_condensed: bool,
    /// The width at which the prose in the text is wrapped.
    pub(crate) columns: Option<usize>,
    /// Whether the plan comes from earlier records instead of the specification.
    pub(crate) is_undo: bool,
    /// Whether an earlier apply may have caused the drift.
    pub(crate) may_be_own_drift: bool,
    pub(crate) wording: Wording,
}

/// What depends on how pravo was started: the lines that tools search for, and whatever a reader
/// would copy.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wording {
    pub(crate) changes: fn(Summary, Paint) -> String,
    pub(crate) no_changes: fn(GraphCounts, Paint) -> Message,
    /// How advised commands are spelled.
    pub(crate) spelling: Spelling<'static>,
    /// Set if addresses have Terraform's spelling.
    pub(crate) addresses: Option<&'static TerraformAddresses>,
}

impl Wording {
    /// Whether pravo runs under the name `terraform` or `tofu`.
    pub(crate) fn is_terraform_mode(self) -> bool {
        self.addresses.is_some()
    }

    /// The address of an object as it is shown, and the name in the first line of its body.
    pub(super) fn names(self, address: &Address, kind: Kind, type_name: &str) -> (String, String) {
        match self
            .addresses
            .and_then(|known| known.of_object(address, kind, type_name))
        {
            Some(path) => (path.to_string(), path.resource.name.to_string()),
            None => (address.to_string(), address.to_string()),
        }
    }

    /// An object as a header names it. Terraform's addresses include the type.
    pub(super) fn subject(self, address: &Address, kind: Kind, type_name: &str) -> String {
        match self
            .addresses
            .and_then(|known| known.of_object(address, kind, type_name))
        {
            Some(path) => path.to_string(),
            None => format!("{address} ({type_name})"),
        }
    }

    /// An address as it is shown.
    pub(crate) fn address(self, address: &Address) -> String {
        match self.addresses.and_then(|known| known.of(address)) {
            Some(path) => path.to_string(),
            None => address.to_string(),
        }
    }

    /// Respells the address that a line of progress starts with.
    pub(crate) fn progress(self, line: &str) -> String {
        match self.addresses.zip(line.split_once(": ")) {
            Some((known, (address, rest))) => format!("{}: {rest}", known.in_text(address)),
            None => line.to_owned(),
        }
    }

    /// Spells the commands in a message, so that they work if the reader copies them.
    pub(crate) fn commands(self, message: &Message) -> Message {
        debug_assert_accepted(message, self.spelling);
        self.spelling.message(message)
    }

    /// Respells the addresses in a text that pravo has written itself.
    fn addresses_in(self, text: &str) -> String {
        match self.addresses {
            Some(known) => known.in_text(text),
            None => text.to_owned(),
        }
    }

    /// Spells the commands in a diagnostic, and the addresses in the parts that pravo has written
    /// itself.
    pub(crate) fn diagnostic(self, mut diagnostic: Diagnostic) -> Diagnostic {
        let with_addresses = |message: &Message| message.map_text(|text| self.addresses_in(text));
        if is_own_text(&diagnostic.code) {
            diagnostic.summary = with_addresses(&diagnostic.summary);
            diagnostic.detail = with_addresses(&diagnostic.detail);
        } else if let Some((subject, _)) = diagnostic.summary.split_once(": ")
            && diagnostic.path.starts_with(subject)
        {
            // Only the address at the start is pravo's own text.
            let start = format!("{subject}: ");
            diagnostic.summary = diagnostic.summary.map_text(|text| {
                if text.starts_with(&start) {
                    self.progress(text)
                } else {
                    text.to_owned()
                }
            });
        }

        diagnostic.summary = self.commands(&diagnostic.summary);
        diagnostic.detail = self.commands(&diagnostic.detail);
        diagnostic.help = self.commands(&with_addresses(&diagnostic.help));
        diagnostic.path = self.addresses_in(&diagnostic.path);
        diagnostic
    }
}

/// Whether pravo writes the summary and the detail of the diagnostics with this code. Any other may
/// pass on the words of a provider, a script, a condition or a policy.
fn is_own_text(code: &str) -> bool {
    let (topic, kind) = code.split_once('.').unwrap_or((code, ""));
    match topic {
        "apply" | "import" | "plan" => !["rejected", "warning"].contains(&kind),
        "arguments" | "engine" | "init" | "lock" | "move" | "state" | "tfstate" => true,
        _ => [
            codes::PROVIDER_INSTANCE,
            codes::PROVIDER_OLDER,
            codes::PROVISIONER_SKIPPED,
        ]
        .contains(&code),
    }
}

impl Default for Wording {
    fn default() -> Self {
        Self {
            changes: plan_line,
            no_changes: no_changes_line,
            spelling: Spelling::default(),
            addresses: None,
        }
    }
}

impl PlanFormat {
    pub(super) fn cause_of_drift(self) -> &'static str {
        if self.may_be_own_drift {
            "during or after an apply"
        } else {
            "outside of pravo"
        }
    }

    pub(crate) fn new(view: View) -> Self {
        Self {
            view,
            ..Self::default()
        }
    }

    pub(super) fn style(self) -> DiffStyle {
        if self.full {
            DiffStyle::Full
        } else {
            DiffStyle::Brief
        }
    }
}

/// The lines that name the stage, the state and the variables. They are omitted for the default
/// state if there is nothing else to say.
pub(crate) fn heading(provenance: &Provenance) -> Option<String> {
    let mut lines = Vec::new();
    lines.extend(
        provenance
            .stage
            .iter()
            .map(|stage| format!("Stage: {stage}")),
    );
    lines.push(format!("State: {}", provenance.state));
    if !provenance.tags.is_empty() {
        lines.push(format!("Variables: {}", provenance.tags.join(", ")));
    }
    lines.extend(stage_files(provenance));
    lines.extend(changed_variables(provenance));

    if lines.len() == 1 && provenance.state == pravo_workspace::DEFAULT_STATE {
        return None;
    }
    let lines: Vec<_> = lines.iter().map(|line| plain_line(line)).collect();
    Some(lines.join("\n"))
}

/// The line that names the root's file of variables for the stage, if it has read one.
pub(super) fn stage_files(provenance: &Provenance) -> Option<String> {
    let files = &provenance.stage_files;
    (!files.is_empty()).then(|| format!("Variables from: {}", files.join(", ")))
}

/// The line about the variables that differ from those of the last apply, if any do.
pub(super) fn changed_variables(provenance: &Provenance) -> Option<String> {
    let changes: Vec<_> = provenance
        .changed_variables
        .iter()
        .map(ToString::to_string)
        .collect();
    (!changes.is_empty()).then(|| format!("Changed since the last apply: {}", changes.join(", ")))
}

/// The whole plan as `pravo plan` prints it: the drift, the changes to objects, published values
/// and outputs, and the two summary lines.
pub(crate) fn changes_text(
    plan: &PlanDocument,
    values: ValueChanges<'_>,
    format: PlanFormat,
) -> String {
    let mut out = entries_text(outline::entries(plan, values, format), format);
    for line in totals(plan, values, format) {
        out.push_str(&wrap(&line, format.columns.unwrap_or(usize::MAX)));
        out.push('\n');
    }
    out
}

/// The objects that have changed outside of pravo.
pub(crate) fn drift_text(drift: &[Drift], format: PlanFormat) -> String {
    entries_text(outline::drift_entries(drift, format), format)
}

/// The entries for what a `.tf` file cannot declare: the invoked actions and the published values.
pub(crate) fn invocations_and_published_text(plan: &Plan, format: PlanFormat) -> String {
    let invocations = plan.document.invocations.iter();
    let published = ValueChanges::of(plan)
        .without_outputs()
        .entries(format.view);
    let entries = invocations
        .map(|invocation| PlanEntry::of_invocation(invocation, format))
        .chain(published);
    entries_text(entries.collect(), format)
}

/// The lines of [`totals`] that Terraform's text has no counterpart for.
pub(crate) fn own_totals_text(plan: &Plan, format: PlanFormat) -> String {
    let values = ValueChanges::of(plan).without_outputs();
    let mut lines = values.summary_lines(format.view.paint);
    let coverage = coverage(&plan.document, values, format.wording);
    lines.extend(coverage.iter().map(|line| line.as_str().to_owned()));
    lines.join("\n")
}

/// Formats entries in full, or as a summary with the most important first.
fn entries_text(mut entries: Vec<PlanEntry>, format: PlanFormat) -> String {
    if format.summary {
        outline::sort_by_importance(&mut entries);
    }
    let texts = parallel::map(&entries, |entry| {
        let lines = if format.summary {
            entry.summary(format.columns.unwrap_or(usize::MAX))
        } else if format.is_condensed {
            entry.condensed_lines(format.columns.unwrap_or(DEFAULT_COLUMNS))
        } else {
            entry.lines()
        };
        lines
            .iter()
            .map(|line| line.wrapped(format.view.paint, format.columns) + "\n")
            .collect::<String>()
    });
    let mut out = texts.concat();
    if format.summary && !entries.is_empty() {
        out.push('\n');
    }
    out
}

/// The lines that count what a plan changes.
pub(super) fn counts(
    plan: &PlanDocument,
    values: ValueChanges<'_>,
    format: PlanFormat,
) -> Vec<Message> {
    let wording = format.wording;
    let paint = format.view.paint;
    let summaries = values.summary_lines(paint);
    let mut lines: Vec<Message> = summaries.into_iter().map(Message::from).collect();
    if plan.has_changes() || !values.is_empty() {
        let actions = if plan.invocations.is_empty() {
            String::new()
        } else {
            format!(" Actions: {} to invoke.", plan.invocations.len())
        };
        let changes = (wording.changes)(plan.summary, paint);
        lines.push(message!("{changes}{actions}"));
    } else if plan.held_back.is_empty() {
        lines.push(wording.commands(&(wording.no_changes)(plan.graph, paint)));
    }
    lines
}

/// The lines at the end of a plan.
pub(super) fn totals(
    plan: &PlanDocument,
    values: ValueChanges<'_>,
    format: PlanFormat,
) -> Vec<Message> {
    let mut lines = counts(plan, values, format);
    lines.extend(coverage(plan, values, format.wording));
    lines
}

/// The lines that say which resources a plan has held back, read and skipped.
fn coverage(plan: &PlanDocument, values: ValueChanges<'_>, wording: Wording) -> Vec<Message> {
    let mut lines = Vec::new();
    if !plan.held_back.is_empty() {
        let addresses = wording.addresses_in(&some_of(&plan.held_back, 20));
        lines.push(message!("Held back: {}.", plain_line(&addresses)));
    }
    if !values.extra_reads.is_empty() {
        let reasons: Vec<_> = values.extra_reads.iter().map(ToString::to_string).collect();
        lines.push(message!("Refresh: {}.", plain_line(&reasons.join("; "))));
    }
    if values.never_read > 0 {
        lines.push(never_read_line(values.never_read).into());
    }
    lines.push(graph_line(plan.graph).into());
    lines
}

/// The sentence for a heading that counts the resources that are held back, if there are any.
pub(super) fn held_back_sentence(count: usize) -> Option<String> {
    match count {
        0 => None,
        1 => Some("1 resource is held back.".to_owned()),
        _ => Some(format!("{count} resources are held back.")),
    }
}

/// The line for the objects that a plan knows only from Terraform's state.
fn never_read_line(count: usize) -> String {
    let (noun, pronoun) = if count == 1 {
        ("object", "it")
    } else {
        ("objects", "them")
    };
    format!(
        "Unchecked: pravo has never read {count} {noun} in Terraform's state. The next apply of \
         the whole root reads {pronoun} once."
    )
}

/// `Plan: A to add, C to change, D to destroy.`
pub(crate) fn plan_line(summary: Summary, paint: Paint) -> String {
    let import = if summary.import > 0 {
        format!(", {} to import", summary.import)
    } else {
        String::new()
    };
    let head = paint.paint(Color::Bold, "Plan:");
    format!(
        "{head} {} to add, {} to change, {} to destroy{import}.",
        summary.add, summary.change, summary.destroy
    )
}

/// `Graph: planned P of N…`
pub(crate) fn graph_line(counts: GraphCounts) -> String {
    format!("Graph: {counts}")
}

/// The line for a plan without changes.
pub(crate) fn no_changes_line(counts: GraphCounts, paint: Paint) -> Message {
    let head = paint.paint(Color::Green, "No changes.");
    let mut line = message!("{head} The specification matches the state.");
    match counts.not_read {
        0 => {}
        1 => line.push(message!(
            " 1 record was not read; run {} to compare it with the infrastructure.",
            Subcommand::Drift
        )),
        many => line.push(message!(
            " {many} records were not read; run {} to compare them with the infrastructure.",
            Subcommand::Drift
        )),
    }
    line
}

/// Like [`no_changes_line`], for an apply. Its user may have come from `pravo drift`, and needs to
/// know how to repair what that has found.
pub(crate) fn nothing_to_apply_line(counts: GraphCounts, paint: Paint) -> Message {
    let mut line = no_changes_line(counts, paint);
    if counts.not_read > 0 {
        line.push_str(" To repair drift, apply with -refresh=all.");
    }
    line
}

#[cfg(test)]
mod tests {
    use pravo_model::Value;
    use pravo_model::plan::{Action, Reason, ResourceChange};
    use pravo_model::specification::Kind;

    use super::*;

    fn plan_text(plan: &PlanDocument, view: View) -> String {
        changes_text(plan, ValueChanges::default(), PlanFormat::new(view))
    }

    fn change(address: &str, action: Action) -> ResourceChange {
        let before = Value::object([("id", Value::from("x")), ("length", Value::integer(2))]);
        let after = Value::object([("id", Value::Unknown), ("length", Value::integer(3))]);
        let creates = matches!(action, Action::Create | Action::Read);
        ResourceChange {
            address: address.parse().unwrap(),
            previous: None,
            kind: if action == Action::Read {
                Kind::Data
            } else {
                Kind::Resource
            },
            type_name: "random_pet".into(),
            provider: "pravo.dev/providers/hashicorp/random".into(),
            action,
            reason: match action {
                Action::Delete => Reason::LeftSpecification,
                Action::DeleteDeposed => Reason::Deposed,
                _ => Reason::Configuration,
            },
            import: None,
            deposed: (action == Action::DeleteDeposed).then(|| "0a1b2c3d".to_owned()),
            before: if creates { Value::Null } else { before.clone() },
            after: if action == Action::NoOp {
                before
            } else {
                after
            },
            replace_paths: if action.is_replace() {
                vec![Path::attribute("length")]
            } else {
                vec![]
            },
            sensitive: vec![],
        }
    }

    fn text(changes: Vec<ResourceChange>, drift: Vec<Drift>) -> String {
        let plan = PlanDocument {
            changes,
            drift,
            ..PlanDocument::default()
        };
        format!("\n{}", plan_text(&plan, View::default()))
    }

    #[test]
    fn every_action_has_its_header_and_sign() {
        let actions = [
            (
                Action::Create,
                "  # a (random_pet) will be created",
                "  + resource \"random_pet\" \"a\" {",
            ),
            (
                Action::Read,
                "  # a (random_pet) will be read during apply",
                " <= data \"random_pet\" \"a\" {",
            ),
            (
                Action::Update,
                "  # a (random_pet) will be updated in-place",
                "  ~ resource \"random_pet\" \"a\" {",
            ),
            (
                Action::DeleteThenCreate,
                "  # a (random_pet) must be replaced",
                "-/+ resource \"random_pet\" \"a\" {",
            ),
            (
                Action::CreateThenDelete,
                "  # a (random_pet) must be replaced",
                "+/- resource \"random_pet\" \"a\" {",
            ),
            (
                Action::Delete,
                "  # a (random_pet) will be destroyed",
                "  - resource \"random_pet\" \"a\" { # it is no longer in the specification",
            ),
            (
                Action::DeleteDeposed,
                "  # a (deposed 0a1b2c3d) will be destroyed",
                "  - resource \"random_pet\" \"a\" { # a failed replacement left it",
            ),
        ];
        for (action, header, opening) in actions {
            let text = text(vec![change("a", action)], vec![]);
            assert!(
                text.contains(&format!("\n{header}\n{opening}\n")),
                "{action:?}: {text}"
            );
        }
    }

    #[test]
    fn a_replacement_in_full() {
        let mut replace = change("web.\"a-b\"", Action::DeleteThenCreate);
        replace.previous = Some("old".parse().unwrap());
        assert_eq!(
            text(vec![replace], vec![]),
            r#"
  # old has moved to web."a-b"
  # web."a-b" (random_pet) must be replaced
-/+ resource "random_pet" "web.\"a-b\"" {
      ~ id     = "x" -> (known after apply)
      ~ length = 2 -> 3 # forces replacement
    }

Plan: 0 to add, 0 to change, 0 to destroy.
Graph: planned 0 of 0.
"#
        );
    }

    #[test]
    fn a_replacement_that_no_attribute_forces_says_why() {
        for (reason, remark) in [
            (Reason::Tainted, "tainted"),
            (Reason::Requested, "requested"),
        ] {
            let text = text(
                vec![ResourceChange {
                    reason,
                    ..change("a", Action::DeleteThenCreate)
                }],
                vec![],
            );
            let expected = format!(
                "\n  # a (random_pet) must be replaced\n-/+ resource \"random_pet\" \"a\" {{ # \
                 {remark}\n"
            );
            assert!(text.contains(&expected), "{text}");
        }
    }

    #[test]
    fn a_move_alone_is_one_line_and_an_adoption_shows_the_object() {
        let mut moved = change("new", Action::NoOp);
        moved.previous = Some("old".parse().unwrap());
        let mut imported = change("pet", Action::NoOp);
        imported.import = Some("x".into());
        assert_eq!(
            text(vec![moved, imported], vec![]),
            "
  # old has moved to new

  # pet will be imported
    resource \"random_pet\" \"pet\" {
        id     = \"x\"
        length = 2
    }

Plan: 0 to add, 0 to change, 0 to destroy.
Graph: planned 0 of 0.
"
        );
    }

    #[test]
    fn a_forgotten_object_keeps_its_attributes() {
        let text = text(
            vec![ResourceChange {
                after: Value::Null,
                ..change("a", Action::Forget)
            }],
            vec![],
        );
        assert!(
            text.contains(
                "  . resource \"random_pet\" \"a\" {\n        id     = \"x\"\n        length = \
                 2\n    }\n"
            ),
            "{text}"
        );
    }

    #[test]
    fn drift_stands_above() {
        let before = Value::object([("id", Value::from("x")), ("content", Value::from("a"))]);
        let drift = |after| Drift {
            address: "n".parse().unwrap(),
            kind: Kind::Resource,
            type_name: "local_file".into(),
            before: before.clone(),
            after,
            sensitive: vec![],
        };
        let changed = Value::object([("id", Value::from("x")), ("content", Value::from("b"))]);
        assert_eq!(
            text(vec![], vec![drift(changed), drift(Value::Null)]),
            "
  # n (local_file) has changed outside of pravo
  ~ resource \"local_file\" \"n\" {
      ~ content = \"a\" -> \"b\"
        id      = \"x\"
    }

  # n (local_file) has been deleted outside of pravo
  - resource \"local_file\" \"n\" {
      - content = \"a\" -> null
      - id      = \"x\" -> null
    }

No changes. The specification matches the state.
Graph: planned 0 of 0.
"
        );
    }

    #[test]
    fn summary_lines_count() {
        let plain = Paint::plain();
        let summary = Summary {
            add: 1,
            change: 2,
            destroy: 3,
            import: 0,
        };
        assert_eq!(
            plan_line(summary, plain),
            "Plan: 1 to add, 2 to change, 3 to destroy."
        );
        assert_eq!(
            plan_line(
                Summary {
                    import: 4,
                    ..summary
                },
                plain
            ),
            "Plan: 1 to add, 2 to change, 3 to destroy, 4 to import."
        );
        let one = GraphCounts {
            not_read: 1,
            ..GraphCounts::default()
        };
        assert!(no_changes_line(one, plain).ends_with(
            "1 record was not read; run pravo drift to compare it with the infrastructure."
        ));
    }

    #[test]
    fn colours_change_nothing_but_colours() {
        let plan = PlanDocument {
            changes: vec![change("a", Action::Update)],
            ..PlanDocument::default()
        };
        let coloured = plan_text(
            &plan,
            View {
                paint: Paint { color: true },
                show_sensitive: false,
            },
        );
        let mut plain = String::new();
        let mut rest = coloured.as_str();
        while let Some(at) = rest.find('\u{1b}') {
            plain.push_str(&rest[..at]);
            rest = &rest[at + rest[at..].find('m').unwrap() + 1..];
        }
        plain.push_str(rest);
        assert_eq!(plain, plan_text(&plan, View::default()));
    }
}
