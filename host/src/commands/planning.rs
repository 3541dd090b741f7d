//! What `plan`, `apply` and `destroy` share: their options, and showing a plan with its warnings
//! and violations.

use std::path::PathBuf;

use clap::{Args, ValueEnum, ValueHint};
use pravo_diag::{Flag, message};
use pravo_workspace::values::some_of;
use pravo_workspace::{Address, CheckedPlan, PlanOptions, Refresh};
use serde_json::Value as Json;

use crate::context::CommandContext;
use crate::evaluation::Evaluation;
use crate::exit::Failure;
use crate::render::document::{Phase, plan_document, write_diagnostics};
use crate::render::plan::{PlanFormat, View, changes_text, heading, own_totals_text};
use crate::render::published::{self, ValueChanges};
use crate::terminal::Terminal;
use crate::terraform::addresses::{AddressArgument, addresses_of};
use crate::terraform_mode::PlanText;

/// Options of commands that plan.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct Planning {
    /// Options of the evaluation.
    #[command(flatten)]
    pub(crate) evaluation: Evaluation,
    /// Which resources to refresh; by default, those that a change affects and those that are older
    /// than their refresh age
    #[arg(long, value_name = "WHICH")]
    pub(crate) refresh: Option<RefreshArgument>,
    /// Include only this address and its dependencies (its dependents, when destroying); repeatable
    #[arg(long = "target", value_name = "ADDR")]
    pub(crate) targets: Vec<AddressArgument>,
    /// Skip this address and its dependents (its dependencies, when destroying); repeatable
    #[arg(long = "exclude", value_name = "ADDR")]
    pub(crate) excludes: Vec<AddressArgument>,
    /// Replace the resource at this address; repeatable
    #[arg(long, value_name = "ADDR")]
    pub(crate) replace: Vec<AddressArgument>,
    /// Assume that an unfinished create left no object at this address or in this group; repeatable
    #[arg(long, value_name = "ADDR")]
    pub(crate) retry: Vec<AddressArgument>,
    /// Assume that no unfinished create left an object at any address
    #[arg(long, conflicts_with = "retry")]
    pub(crate) retry_all: bool,
    /// Confirm that the objects of this provider instance, resource or group are in the provider's
    /// current location; repeatable
    #[arg(long, value_name = "ADDR")]
    pub(crate) relocate: Vec<AddressArgument>,
    /// Confirm that this provider instance reaches the same server at its current address, and keep
    /// the earlier addresses; repeatable
    #[arg(long, value_name = "INSTANCE")]
    pub(crate) also_at: Vec<AddressArgument>,
    /// Import objects that already exist instead of failing to create them
    #[arg(long)]
    pub(crate) adopt: bool,
    /// Take over Kubernetes fields that another tool manages, for this run only
    #[arg(long)]
    pub(crate) force_conflicts: bool,
    /// Run this provider action and nothing else; repeatable
    #[arg(long, value_name = "ADDR", conflicts_with_all = ["targets", "excludes", "replace", "retry", "retry_all", "relocate", "also_at", "adopt", "force_conflicts"])]
    pub(crate) invoke: Vec<AddressArgument>,
    /// Check the plan against this policy, a CUE file or package directory; repeatable
    #[arg(long = "policy", value_name = "PATH", value_hint = ValueHint::AnyPath)]
    pub(crate) policies: Vec<PathBuf>,
    /// Show sensitive values
    #[arg(long)]
    pub(crate) show_sensitive: bool,
    /// The address and the ID for `pravo import`.
    #[arg(skip)]
    pub(crate) import: Option<(Address, String)>,
}

/// Options of commands that show a plan.
#[derive(Clone, Copy, Debug, Default, Args)]
pub(crate) struct Detail {
    /// Print one line per object, with deletions and replacements first
    #[arg(long, conflicts_with = "json")]
    pub(crate) summary: bool,
    /// Show everything: do not fold long bodies, identical changes or unknown attributes, and show
    /// empty attributes
    #[arg(long, conflicts_with = "json")]
    pub(crate) full: bool,
}

impl Detail {
    pub(crate) fn format(self, terminal: &Terminal, show_sensitive: bool) -> PlanFormat {
        let is_for_terminal = terminal.is_stdout_terminal && !terminal.wording.is_terraform_mode();
        PlanFormat {
            view: View {
                paint: terminal.out,
                show_sensitive,
            },
            summary: self.summary,
            full: self.full,
            is_condensed: is_for_terminal && !self.full,
            columns: if is_for_terminal {
                terminal.stdout_columns
            } else {
                None
            },
            is_undo: false,
            may_be_own_drift: false,
            wording: terminal.wording,
        }
    }
}

/// `-refresh=…`
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum RefreshArgument {
    /// Every resource, as in Terraform
    #[default]
    True,
    /// Every resource that is older than its refresh age
    Expired,
    /// Every resource
    All,
    /// Only resources that a restore or an apply has left in doubt
    False,
}

impl Planning {
    pub(crate) fn options(&self) -> PlanOptions {
        PlanOptions {
            refresh: self.refresh.map(|refresh| match refresh {
                RefreshArgument::Expired => Refresh::Expired,
                RefreshArgument::True | RefreshArgument::All => Refresh::All,
                RefreshArgument::False => Refresh::Off,
            }),
            targets: addresses_of(&self.targets),
            excludes: addresses_of(&self.excludes),
            replace: addresses_of(&self.replace),
            retry: addresses_of(&self.retry),
            retry_all: self.retry_all,
            relocate: addresses_of(&self.relocate),
            also_at: addresses_of(&self.also_at),
            adopt: self.adopt,
            force_conflicts: self.force_conflicts,
            invoke: addresses_of(&self.invoke),
            policies: self.policies.clone(),
            import: self.import.clone(),
        }
    }
}

/// Prints a plan on stdout, and its warnings, errors and violations on stderr.
pub(super) fn show(terminal: &Terminal, checked: &CheckedPlan, format: PlanFormat) {
    let plan = checked.inner();
    print_heading(terminal, checked);
    terminal.print(&changes_text(
        &plan.document,
        ValueChanges::of(plan),
        format,
    ));
    report_findings(terminal, checked);
}

/// Like [`show`], but with Terraform's text in Terraform mode.
pub(super) fn show_new(context: &CommandContext, checked: &CheckedPlan, format: PlanFormat) {
    let terminal = &context.terminal;
    let Some(text) = PlanText::new(context, format) else {
        return show(terminal, checked, format);
    };

    // Tools take everything from Terraform's first sentence on for the plan, and compare it between
    // runs. So what only pravo says comes first.
    print_heading(terminal, checked);
    terminal.line(own_totals_text(checked.inner(), format));
    terminal.print(&text.plan(checked.inner()));
    report_findings(terminal, checked);
}

/// Prints a saved plan with Terraform's text. What only pravo says goes to stderr, because tools
/// take all of stdout for the plan.
pub(super) fn show_saved_like_terraform(
    terminal: &Terminal,
    checked: &CheckedPlan,
    text: &PlanText,
    format: PlanFormat,
) {
    let plan = checked.inner();
    if let Some(heading) = plan.provenance().and_then(heading) {
        terminal.note(heading);
    }
    let mut for_stderr = format;
    for_stderr.view.paint = terminal.err;
    terminal.note(own_totals_text(plan, for_stderr));

    terminal.print(&text.plan(plan));
    report_findings(terminal, checked);
}

fn print_heading(terminal: &Terminal, checked: &CheckedPlan) {
    match checked.inner().provenance().and_then(heading) {
        // Scripts look for "No changes" in the first line.
        Some(heading) if checked.is_empty() => terminal.note(&heading),
        Some(heading) => terminal.line(format!("{heading}\n")),
        None => {}
    }
}

/// Prints the warnings, notes, errors and violations of a plan on stderr.
fn report_findings(terminal: &Terminal, checked: &CheckedPlan) {
    let plan = checked.inner();
    terminal.report(&plan.document.warnings, &plan.sources);

    if plan.is_partial() {
        terminal.note(message!(
            "\nNote: {} or {} was given; this plan does not cover the whole specification.",
            Flag::Target,
            Flag::Exclude
        ));
    }
    if plan.deferred_checks().next().is_some() && !checked.is_refused() {
        let addresses = some_of(plan.deferred_checks(), 10);
        terminal.note(format!(
            "\nNote: a policy will check {addresses} during the apply."
        ));
    }
    terminal.report(&plan.blocked, &plan.sources);

    // The violations of each policy are reported together, with the sources of that policy.
    let violations: Vec<_> = checked.violations().collect();
    for of_policy in violations.chunk_by(|(_, one), (_, other)| std::ptr::eq(*one, *other)) {
        let errors: Vec<_> = of_policy
            .iter()
            .map(|(error, _)| (*error).clone())
            .collect();
        let (_, sources) = of_policy[0];
        terminal.report(&errors, sources);
    }
}

/// A plan as a JSON document.
pub(super) fn document(checked: &CheckedPlan, show_sensitive: bool) -> Json {
    let plan = checked.inner();
    let mut diagnostics = write_diagnostics(&plan.document.warnings, &plan.sources, Phase::Plan);
    diagnostics.extend(write_diagnostics(&plan.blocked, &plan.sources, Phase::Plan));
    for (violation, sources) in checked.violations() {
        diagnostics.extend(write_diagnostics(
            std::slice::from_ref(violation),
            sources,
            Phase::Plan,
        ));
    }

    let view = View {
        show_sensitive,
        ..View::default()
    };
    let mut document = plan_document(&plan.document, diagnostics, view);
    if let Some(provenance) = plan.provenance() {
        document["state"] = provenance.state.as_str().into();
        document["tags"] = provenance.tags.as_slice().into();
        if let Some(stage) = &provenance.stage {
            document["stage"] = stage.as_str().into();
        }
        if !provenance.stage_files.is_empty() {
            document["stage_files"] = provenance.stage_files.as_slice().into();
        }
        if !provenance.changed_variables.is_empty() {
            document["changed_variables"] = serde_json::json!(provenance.changed_variables);
        }
    }

    crate::render::deletions::add_to_document(
        &mut document,
        &plan.document.changes,
        plan.deletion_reasons(),
    );
    if !plan.extra_reads().is_empty() {
        document["extra_reads"] = serde_json::json!(plan.extra_reads());
    }
    if plan.writes_earlier_results() {
        document["writes_earlier_results"] = true.into();
    }
    if plan.never_read() > 0 {
        document["never_read"] = plan.never_read().into();
    }
    for (name, changes) in [("published", plan.published()), ("outputs", plan.outputs())] {
        if !changes.is_empty() {
            document[name] = changes
                .iter()
                .map(|change| published::to_json(change, view))
                .collect();
        }
    }
    document
}

/// The JSON document for a plan that failed.
pub(super) fn failed_document(failure: &Failure) -> Json {
    plan_document(
        &pravo_model::plan::PlanDocument::default(),
        write_diagnostics(&failure.diagnostics, &failure.sources, Phase::Plan),
        View::default(),
    )
}
