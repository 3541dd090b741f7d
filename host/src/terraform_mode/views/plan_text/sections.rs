//! Puts the sections of a plan together, with the sentences that tools search for.

use std::path::Path;

use pravo_engine::Plan;
use pravo_model::plan::{Action, Drift};

use super::PlanText;
use super::headers::ShownChange;
use super::relevance::RelevantAttributes;
use super::strings::quoted;
use crate::render::paint::Color;
use crate::render::plan::invocations_and_published_text;
use crate::render::text::plain_line;
use crate::terraform_mode::Program;

/// The actions in the order of the legend. A deposed object counts as an ordinary deletion.
const LEGEND: [(Action, &str); 7] = [
    (Action::Create, "create"),
    (Action::Update, "update in-place"),
    (Action::Delete, "destroy"),
    (
        Action::DeleteThenCreate,
        "destroy and then create replacement",
    ),
    (
        Action::CreateThenDelete,
        "create replacement and then destroy",
    ),
    (Action::Read, "read (data resources)"),
    (Action::Forget, "forget"),
];

impl PlanText {
    /// A plan from its first blank line to its last output.
    pub(crate) fn plan(&self, plan: &Plan) -> String {
        let product = self.program.product_name();
        let changes = self.shown_changes(plan);
        let outputs = self.output_lines(plan);
        let own_entries = invocations_and_published_text(plan, self.format);

        // Tools skip the apply after "No changes", so a plan that still has work for the apply, or
        // that has left resources out, gets a list of actions even if that list is empty.
        let lists_nothing = changes.is_empty() && own_entries.is_empty();
        let has_unlisted_work =
            plan.writes_earlier_results() || !plan.document.held_back.is_empty();
        if lists_nothing && outputs.is_empty() && !has_unlisted_work && plan.is_empty() {
            return self.no_changes(plan.is_destroy());
        }

        let mut text = self.relevant_drift(plan, &changes);
        text += &self.legend(&changes);
        if !lists_nothing || outputs.is_empty() || has_unlisted_work {
            text += &format!("\n{product} will perform the following actions:\n\n");
            for change in &changes {
                text.extend([&self.change_entry(change), "\n"]);
            }
            text += &own_entries;
            text += &self.totals(plan, &changes);
        }

        if !outputs.is_empty() {
            text.extend(["\nChanges to Outputs:\n", &outputs]);
            if own_entries.is_empty() && changes.iter().all(|one| one.change.action == Action::NoOp)
            {
                text += &self.paragraph(&format!(
                    "You can apply this plan to save these new output values to the {product} \
                     state, without changing any real infrastructure."
                ));
            }
        }
        text
    }

    /// The text of `-refresh-only`, which shows all drift. If a read has failed, it does not claim
    /// that nothing has changed.
    pub(crate) fn refresh_only(&self, drift: &[Drift], is_complete: bool) -> String {
        let product = self.program.product_name();
        let entries = self.drift_entries(drift, None);
        if !entries.is_empty() {
            let advice = format!(
                "This is a refresh-only plan, so {product} will not take any actions to undo \
                 these. If you were expecting these changes then you can apply this plan to record \
                 the updated values in the {product} state without changing any remote objects."
            );
            return self.drift_note(&entries, &advice);
        }
        if !is_complete {
            return String::new();
        }
        self.verdict(
            "Your infrastructure still matches the configuration.",
            &format!(
                "{product} has checked that the real remote objects still match the result of your \
                 most recent changes, and found no differences."
            ),
        )
    }

    /// The lines that end `plan` if there is something to apply. `file` is where the plan was
    /// saved.
    pub(crate) fn next_step(&self, file: Option<&Path>) -> String {
        if self.is_in_automation {
            return String::new();
        }
        let product = self.program.product_name();
        let command = self.program.command_name();
        let Some(file) = file else {
            return self.rule()
                + &self.paragraph(&format!(
                    "Note: You didn't use the -out option to save this plan, so {product} can't \
                     guarantee to take exactly these actions if you run \"{command} apply\" now."
                ));
        };

        let file = file.to_string_lossy();
        [
            self.rule(),
            self.paragraph(&format!("Saved the plan to: {}", plain_line(&file))),
            self.paragraph("To perform exactly these actions, run the following command to apply:"),
            format!("    {command} apply {}\n", quoted(&file)),
        ]
        .concat()
    }

    fn no_changes(&self, is_destroy: bool) -> String {
        let product = self.program.product_name();
        if is_destroy {
            self.verdict(
                "No objects need to be destroyed.",
                &format!(
                    "Either you have not created any objects yet or the existing objects were \
                     already deleted outside of {product}."
                ),
            )
        } else {
            self.verdict(
                "Your infrastructure matches the configuration.",
                &format!(
                    "{product} has compared your real infrastructure against your configuration \
                     and found no differences, so no changes are needed."
                ),
            )
        }
    }

    /// "No changes.", the rest of its line, and a paragraph.
    fn verdict(&self, headline: &str, explanation: &str) -> String {
        let paint = self.format.view.paint;
        format!(
            "\n{} {}\n{}",
            paint.strong(Color::Green, "No changes."),
            paint.paint(Color::Bold, headline),
            self.paragraph(explanation)
        )
    }

    /// The note about the drift that may have caused the changes, if there is any.
    fn relevant_drift(&self, plan: &Plan, changes: &[ShownChange<'_>]) -> String {
        if plan.document.drift.is_empty() {
            return String::new();
        }
        let resources = changes
            .iter()
            .filter(|shown| shown.change.action != Action::NoOp)
            .filter_map(|shown| shown.object.path.as_ref());
        let outputs = plan.outputs().iter().map(|output| output.name.as_str());
        let relevant = self
            .project
            .as_ref()
            .map(|project| RelevantAttributes::of(project, resources, outputs));

        let entries = self.drift_entries(&plan.document.drift, relevant.as_ref());
        if entries.is_empty() {
            return String::new();
        }
        let advice = "Unless you have made equivalent changes to your configuration, or ignored the \
                      relevant attributes using ignore_changes, the following plan may include \
                      actions to undo or respond to these changes.";
        self.drift_note(&entries, advice) + &self.rule()
    }

    fn drift_note(&self, entries: &[String], advice: &str) -> String {
        let product = self.program.product_name();
        let command = self.program.command_name();
        let paint = self.format.view.paint;

        let title = format!("Objects have changed outside of {product}");
        let mut text = format!(
            "\n{} {}\n",
            paint.strong(Color::Cyan, "Note:"),
            paint.paint(Color::Bold, &title)
        );
        text += &self.paragraph(&format!(
            "{product} detected the following changes made outside of {product} since the last \
             \"{command} apply\" which may have affected this plan:"
        ));
        for entry in entries {
            text.extend(["\n", entry]);
        }
        text + "\n" + &self.paragraph(advice)
    }

    /// Explains the symbols that the changes use. Moves and imports have none.
    fn legend(&self, changes: &[ShownChange<'_>]) -> String {
        let mut actions: Vec<Action> = changes.iter().map(|shown| shown.change.action).collect();
        if actions.iter().all(|action| *action == Action::NoOp) {
            return String::new();
        }
        if actions.contains(&Action::DeleteDeposed) {
            actions.push(Action::Delete);
        }
        if self.program == Program::Terraform {
            actions.retain(|action| *action != Action::Forget);
        }

        let mut text = self.paragraph(&format!(
            "{} used the selected providers to generate the following execution plan. Resource \
             actions are indicated with the following symbols:",
            self.program.product_name()
        ));
        for (action, meaning) in LEGEND {
            if actions.contains(&action) {
                text.extend([&self.symbol(action), " ", meaning]);
                if action == Action::Update && self.program == Program::OpenTofu {
                    text.push_str(" (current -> planned)");
                }
                text.push('\n');
            }
        }
        text
    }

    /// The `Plan:` line.
    fn totals(&self, plan: &Plan, changes: &[ShownChange<'_>]) -> String {
        let summary = plan.document.summary;
        let mut line = (self.format.wording.changes)(summary, self.format.view.paint);

        let forgotten = changes
            .iter()
            .filter(|one| one.change.action == Action::Forget)
            .count();
        if self.program == Program::OpenTofu && forgotten > 0 {
            line = format!("{}, {forgotten} to forget.", line.trim_end_matches('.'));
        }
        let invocations = plan.document.invocations.len();
        if invocations > 0 {
            line += &format!(" Actions: {invocations} to invoke.");
        }
        line + "\n"
    }

    /// A blank line and a horizontal line. tfcmt ends the changes at this line.
    fn rule(&self) -> String {
        let rule = "─".repeat(self.width);
        format!("\n{}\n", self.format.view.paint.paint(Color::Dim, &rule))
    }

    /// A blank line and a wrapped paragraph.
    fn paragraph(&self, prose: &str) -> String {
        let mut text = String::new();
        let mut line_length = 0;
        for word in prose.split(' ') {
            let length = word.chars().count();
            // A word that is too long for any line stays where it is.
            let is_overflowing = line_length + 1 + length > self.width && length < self.width;
            if text.is_empty() || is_overflowing {
                text.push('\n');
                line_length = length;
            } else {
                text.push(' ');
                line_length += 1 + length;
            }
            text.push_str(word);
        }
        text + "\n"
    }
}
