//! `pravo apply`, `pravo destroy` and `pravo import`: plan, ask, apply.

pub(crate) mod undo;

use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::sync::Arc;

use async_trait::async_trait;
use clap::{Args, ValueHint};
use pravo_diag::{Diagnostic, Flag, Severity, message};
use pravo_model::plan::Action;
use pravo_model::specification::Output;
use pravo_workspace::{
    Applied, CheckedPlan, Error, FollowUp, Loader, Observer, Operation, PendingApply, Reviewer,
    Workspace, read_plan,
};
use serde_json::json;

use super::planning::{self, Detail, Planning, failed_document};
use crate::context::CommandContext;
use crate::evaluation::Evaluation;
use crate::exit::{Done, Failure, Outcome};
use crate::observer::{JsonObserver, LineObserver};
use crate::render::document::{Phase, applied_json, write_diagnostics};
use crate::render::paint::{Color, Paint};
use crate::render::plan::{PlanFormat, Wording, nothing_to_apply_line};
use crate::render::recap::{PlannedRoot, recap_text};
use crate::render::text::some_of;
use crate::render::value::members_text;
use crate::terminal::Terminal;
use crate::terraform::addresses::AddressArgument;
use crate::terraform_mode::PlanText;

/// `pravo apply`
#[derive(Clone, Debug, Default, Args)]
#[command(
    after_help = "Examples:\n  pravo apply\n  pravo apply --auto-approve\n  pravo apply plan.bin\n  \
                  pravo apply ./..."
)]
pub(crate) struct Apply {
    /// A saved plan, which is applied exactly and without confirmation
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath, conflicts_with_all = ["refresh", "targets", "excludes", "replace", "retry", "retry_all", "relocate", "also_at", "adopt", "force_conflicts", "invoke", "destroy"])]
    pub(crate) file: Option<PathBuf>,
    /// What to plan.
    #[command(flatten)]
    pub(crate) planning: Planning,
    /// How much of the plan to show.
    #[command(flatten)]
    pub(crate) detail: Detail,
    /// Destroy all objects in the state
    #[arg(long)]
    pub(crate) destroy: bool,
    /// Skip the confirmation prompt
    #[arg(long)]
    pub(crate) auto_approve: bool,
    /// Print events as JSON, one object per line
    #[arg(long)]
    pub(crate) json: bool,
    /// The roots to run in.
    #[command(flatten)]
    pub(crate) roots: super::repository::RootSelection,
}

/// `pravo destroy`
#[derive(Clone, Debug, Default, Args)]
#[command(
    after_help = "Examples:\n  pravo destroy\n  pravo destroy --target web --auto-approve\n  pravo \
                  destroy ./..."
)]
#[command(mut_arg("replace", |option| option.hide(true)), mut_arg("adopt", |option| option.hide(true)))]
pub(crate) struct Destroy {
    /// What to plan.
    #[command(flatten)]
    pub(crate) planning: Planning,
    /// How much of the plan to show.
    #[command(flatten)]
    pub(crate) detail: Detail,
    /// Skip the confirmation prompt
    #[arg(long)]
    pub(crate) auto_approve: bool,
    /// Print events as JSON, one object per line
    #[arg(long)]
    pub(crate) json: bool,
    /// The roots to run in.
    #[command(flatten)]
    pub(crate) roots: super::repository::RootSelection,
}

/// `pravo import`
#[derive(Clone, Debug, Args)]
#[command(after_help = "Example:\n  pravo import build aabbccdd-eeff-0011-2233-445566778899")]
pub(crate) struct Import {
    /// The address of a resource that is not in the state yet
    #[arg(value_name = "ADDR")]
    pub(crate) address: AddressArgument,
    /// The provider's ID for the object
    #[arg(value_name = "ID")]
    pub(crate) id: String,
    /// Options of the evaluation.
    #[command(flatten)]
    pub(crate) evaluation: Evaluation,
    /// Check the plan against this policy, a CUE file or package directory; repeatable
    #[arg(long = "policy", value_name = "PATH", value_hint = ValueHint::AnyPath)]
    pub(crate) policies: Vec<PathBuf>,
    /// Skip the confirmation prompt
    #[arg(long)]
    pub(crate) auto_approve: bool,
    /// Print events as JSON, one object per line
    #[arg(long)]
    pub(crate) json: bool,
    /// Show sensitive values
    #[arg(long)]
    pub(crate) show_sensitive: bool,
}

/// The arguments that `apply`, `destroy`, `import` and `undo` have in common.
pub(super) struct ApplyOptions {
    file: Option<PathBuf>,
    planning: Planning,
    detail: Detail,
    destroy: bool,
    auto_approve: bool,
    json: bool,
    operation: Operation,
}

impl ApplyOptions {
    fn format(&self, terminal: &Terminal) -> PlanFormat {
        let mut format = self.detail.format(terminal, self.planning.show_sensitive);
        format.is_undo = matches!(self.operation, Operation::Undo(_));

        let is_plain_apply = matches!(self.operation, Operation::Apply) && !self.destroy;
        if is_plain_apply && !format.wording.is_terraform_mode() {
            format.wording.no_changes = nothing_to_apply_line;
        }
        format
    }
}

impl From<Apply> for ApplyOptions {
    fn from(apply: Apply) -> Self {
        let Apply {
            file,
            planning,
            detail,
            destroy,
            auto_approve,
            json,
            roots: _,
        } = apply;
        Self {
            file,
            planning,
            detail,
            destroy,
            auto_approve,
            json,
            operation: Operation::Apply,
        }
    }
}

impl From<Destroy> for ApplyOptions {
    fn from(destroy: Destroy) -> Self {
        let Destroy {
            planning,
            detail,
            auto_approve,
            json,
            roots: _,
        } = destroy;
        Self {
            file: None,
            planning,
            detail,
            destroy: true,
            auto_approve,
            json,
            operation: Operation::Destroy,
        }
    }
}

impl From<Import> for ApplyOptions {
    fn from(import: Import) -> Self {
        let Import {
            address,
            id,
            evaluation,
            policies,
            auto_approve,
            json,
            show_sensitive,
        } = import;
        let planning = Planning {
            evaluation,
            targets: vec![address.clone()],
            policies,
            show_sensitive,
            import: Some((address.address, id)),
            ..Planning::default()
        };
        Self {
            file: None,
            planning,
            detail: Detail::default(),
            destroy: false,
            auto_approve,
            json,
            operation: Operation::Import,
        }
    }
}

/// Plans and applies. With `--json`, a failure is also printed as diagnostics and a summary, so
/// that the output always ends with a summary.
pub(super) async fn run(context: &CommandContext, arguments: &ApplyOptions) -> Outcome {
    let outcome = Box::pin(plan_and_apply(context, arguments)).await;
    if let Err(failure) = &outcome
        && arguments.json
    {
        for diagnostic in write_diagnostics(&failure.diagnostics, &failure.sources, Phase::Apply) {
            context
                .terminal
                .json(&json!({ "type": "diagnostic", "diagnostic": diagnostic }));
        }
        context.terminal.json(&applied_json(&Applied {
            errors: failure.diagnostics.clone(),
            ..Applied::default()
        }));
    }
    outcome
}

/// Locks the state, makes a plan or loads the saved one, and carries out that plan.
async fn plan_and_apply(context: &CommandContext, arguments: &ApplyOptions) -> Outcome {
    let loader = loader(context, arguments);
    if let Some(file) = &arguments.file {
        let mut plan = read_plan(&loader, file)?;
        let workspace = loader.open_for_plan(&mut plan).await?;
        let pending = workspace.lock_for_saved_plan(plan, &arguments.planning.policies)?;
        return carry_out_and_print_values(&workspace, context, arguments, pending).await;
    }

    let workspace = loader.open_with(arguments.destroy)?;
    let pending = workspace
        .lock_for(arguments.operation)?
        .plan(&arguments.planning.options())
        .await
        .map_err(Failure::from);
    context.terminal.live("");
    if let Err(failure) = &pending
        && arguments.json
    {
        context.terminal.json(&failed_document(failure));
    }
    carry_out_and_print_values(&workspace, context, arguments, pending?).await
}

/// Carries out a plan. After a successful apply, prints the outputs of a Terraform project and, on
/// a terminal, the published values that have changed.
async fn carry_out_and_print_values(
    workspace: &Workspace,
    context: &CommandContext,
    arguments: &ApplyOptions,
    pending: PendingApply<'_>,
) -> Outcome {
    let plan = pending.plan().inner();
    let terminal = &context.terminal;
    let has_values =
        arguments.operation == Operation::Apply && !plan.is_destroy() && !arguments.json;
    let changed: Vec<String> = plan
        .published()
        .iter()
        .map(|one| one.name.clone())
        .collect();
    let shows_published = has_values && !changed.is_empty() && std::io::stdout().is_terminal();
    let text = |values| values_text(terminal, arguments, values);

    let done = carry_out(context, arguments, pending, || {
        if shows_published
            && let Some(values) = text(newly_published(workspace, &changed))
            && !values.is_empty()
        {
            terminal.print(&format!("\nPublished:\n\n{values}\n"));
        }
    })
    .await?;

    if !has_values || done != Done::Success {
        return Ok(done);
    }
    if let Some(plan_text) = PlanText::new(context, arguments.format(terminal)) {
        if let Some(outputs) = values_or_warning(terminal, workspace.typed_project_outputs()) {
            terminal.print(&plan_text.outputs(&outputs));
        }
    } else if let Some(values) = text(workspace.project_outputs()) {
        terminal.print(&format!("\nOutputs:\n\n{values}"));
    }
    Ok(done)
}

/// The published values with the `changed` names. All of them if the plan did not know the names.
fn newly_published(workspace: &Workspace, changed: &[String]) -> Result<Option<Output>, Error> {
    let is_changed = |name: &str| {
        changed
            .iter()
            .any(|one| one == name || one == pravo_engine::PUBLISH)
    };
    let mut published = workspace.published_values()?;
    if let Some(pravo_model::Value::Map(values)) = published.as_mut().map(|all| &mut all.value) {
        values.retain(|name, _| is_changed(name));
    }
    Ok(published)
}

/// Formats the published values or the outputs after an apply.
fn values_text(
    terminal: &Terminal,
    arguments: &ApplyOptions,
    values: Result<Option<Output>, Error>,
) -> Option<String> {
    let values = values_or_warning(terminal, values)?;
    let hidden = arguments.format(terminal).view.hidden(&values.sensitive);
    Some(members_text(&values.value, &hidden, terminal.out))
}

/// An apply has succeeded even if its values cannot be read afterwards. So this reports an error as
/// a warning, and gives `None`.
fn values_or_warning<T>(terminal: &Terminal, values: Result<Option<T>, Error>) -> Option<T> {
    values.unwrap_or_else(|error| {
        let warnings = error.diagnostics.into_iter().map(|error| Diagnostic {
            severity: Severity::Warning,
            ..error
        });
        terminal.report(&warnings.collect::<Vec<_>>(), &error.sources);
        None
    })
}

/// A loader for the root that prints the progress of the apply, as text or as JSON.
fn loader(context: &CommandContext, arguments: &ApplyOptions) -> Loader {
    let observer: Arc<dyn Observer> = if arguments.json {
        Arc::new(JsonObserver::new(context.terminal.clone()))
    } else {
        Arc::new(LineObserver::new(context.terminal.clone()).postponing_warnings())
    };
    context
        .loader(&arguments.planning.evaluation)
        .with_policy_tags(&arguments.planning.policies)
        .with_observer(observer)
}

/// Shows a plan, asks for approval, and applies it. `on_success` runs before the summary.
///
/// A refused or declined plan gives `Done::Failed` and not an error, because the reason has been
/// printed already. Dropping `pending` then releases the lock without writing anything.
async fn carry_out(
    context: &CommandContext,
    arguments: &ApplyOptions,
    pending: PendingApply<'_>,
    on_success: impl FnOnce(),
) -> Outcome {
    let plan = pending.plan();
    show(context, arguments, plan);
    if plan.is_refused() {
        return Ok(Done::Failed);
    }

    if !ask_for_approval(context, arguments, plan).await {
        if arguments.json {
            let skipped = plan
                .document()
                .changes
                .iter()
                .map(|change| change.address.clone())
                .collect();
            context.terminal.json(&applied_json(&Applied {
                skipped,
                ..Applied::default()
            }));
        } else {
            context.terminal.line(if arguments.destroy {
                "Destroy cancelled."
            } else {
                "Apply cancelled."
            });
        }
        return Ok(Done::Failed);
    }

    let is_destroy = plan.inner().is_destroy();
    let changes = plan.document().changes.iter();
    let forgotten = changes.filter(|one| one.action == Action::Forget).count();
    // What cannot be undone has no steps in the plan, so it is added to the skipped addresses.
    let left_out = match arguments.operation {
        Operation::Undo(_) => undo::left_out(plan),
        _ => Vec::new(),
    };
    let applied = pending.apply(&FollowUpPrompt { context, arguments }).await;
    context.terminal.live("");
    context.terminal.report_postponed();
    let mut applied = applied?;
    applied.skipped.extend(left_out);
    applied.skipped.sort();
    applied.skipped.dedup();

    if applied.is_complete() {
        on_success();
        if let Some(text) = PlanText::new(context, arguments.format(&context.terminal)) {
            context.terminal.print(&match arguments.operation {
                Operation::Destroy => text.destroy_complete(&applied.transaction),
                _ => text.apply_complete(&applied.transaction, forgotten),
            });
            return Ok(Done::Success);
        }
    }
    report_result(context, arguments, is_destroy, &applied)
}

/// Prints a plan before it is applied. A saved plan has been reviewed already, so its changes are
/// printed again only for `--json`, or if the plan is refused.
fn show(context: &CommandContext, arguments: &ApplyOptions, plan: &CheckedPlan) {
    if arguments.json {
        context
            .terminal
            .json(&planning::document(plan, arguments.planning.show_sensitive));
    } else if arguments.file.is_none() || plan.is_refused() {
        planning::show_new(context, plan, arguments.format(&context.terminal));
    } else {
        context
            .terminal
            .report(&plan.document().warnings, plan.sources());
        if plan.inner().has_first_reads() {
            let count = plan.inner().never_read();
            let noun = if count == 1 { "object" } else { "objects" };
            context.terminal.line(format!(
                "This apply also reads {count} {noun} that pravo has never read."
            ));
        }
    }
}

/// Asks for approval, unless `--auto-approve` was given, or the plan is a saved one or changes
/// nothing.
async fn ask_for_approval(
    context: &CommandContext,
    arguments: &ApplyOptions,
    plan: &CheckedPlan,
) -> bool {
    if arguments.auto_approve || arguments.file.is_some() || plan.is_empty() {
        return true;
    }

    let root = PlannedRoot {
        name: None,
        plan: plan.inner(),
    };
    confirm_plans(context, &[root], arguments.format(&context.terminal)).await
}

/// Repeats what matters most in the plans of one or more roots, and asks once whether to apply
/// them. The caller must have printed all warnings, so that no text of a provider follows.
pub(super) async fn confirm_plans(
    context: &CommandContext,
    roots: &[PlannedRoot<'_>],
    mut format: PlanFormat,
) -> bool {
    // The question goes to stderr, which may be a terminal although stdout is not.
    format.view.paint = context.terminal.err;
    format.columns = context.terminal.stderr_columns;
    context
        .terminal
        .introduce_question(&recap_text(roots, format));

    let (question, explanation) = if roots.iter().all(|root| root.plan.is_destroy()) {
        (
            "Do you really want to destroy all of these resources?",
            "pravo will destroy what is shown above. Its data cannot be restored.\nOnly 'yes' will \
             be accepted to confirm.",
        )
    } else {
        (
            "Do you want to perform these actions?",
            "pravo will perform the actions described above.\nOnly 'yes' will be accepted to \
             approve.",
        )
    };

    let approved = context
        .terminal
        .confirm(question, explanation, &context.interrupt)
        .await;
    if !approved && !std::io::stdin().is_terminal() {
        context.terminal.note(message!(
            "There is no terminal to confirm on. Use {} to skip the confirmation.",
            Flag::AutoApprove
        ));
    }
    approved
}

/// Shows the follow-up plans of an apply, and asks about each.
struct FollowUpPrompt<'a> {
    context: &'a CommandContext,
    arguments: &'a ApplyOptions,
}

#[async_trait]
impl Reviewer for FollowUpPrompt<'_> {
    fn show(&self, reason: FollowUp, plan: &CheckedPlan) {
        let terminal = &self.context.terminal;
        let arguments = self.arguments;
        let round = if let FollowUp::Round(round) = reason {
            Some(round)
        } else {
            None
        };

        terminal.live("");
        terminal.report_postponed();
        if arguments.json {
            let mut document = planning::document(plan, arguments.planning.show_sensitive);
            if let Some(round) = round {
                document["round"] = round.into();
            }
            terminal.json(&document);
        } else {
            let subject = round.map_or_else(
                || "This change of $publish".to_owned(),
                |round| format!("Round {round}"),
            );
            let what = if arguments.file.is_some() {
                "is not part of the saved plan, and still has to be applied"
            } else {
                "follows from the changes so far"
            };
            terminal.line(format!("\n{subject} {what}:\n"));
            planning::show_new(self.context, plan, arguments.format(terminal));
        }
    }

    async fn approve(&self, plan: &CheckedPlan) -> bool {
        ask_for_approval(self.context, self.arguments, plan).await
    }
}

/// Prints the errors and the summary of an apply.
fn report_result(
    context: &CommandContext,
    arguments: &ApplyOptions,
    is_destroy: bool,
    applied: &Applied,
) -> Outcome {
    let terminal = &context.terminal;
    if arguments.json {
        for diagnostic in write_diagnostics(&applied.errors, &applied.sources, Phase::Apply) {
            terminal.json(&json!({ "type": "diagnostic", "diagnostic": diagnostic }));
        }
        terminal.json(&applied_json(applied));
    } else {
        terminal.report(&applied.errors, &applied.sources);
        terminal.line(summary(applied, is_destroy, terminal.out, terminal.wording));
    }
    Ok(if applied.is_complete() {
        Done::Success
    } else {
        Done::Failed
    })
}

/// The summary at the end of an apply.
pub(super) fn summary(applied: &Applied, destroy: bool, paint: Paint, wording: Wording) -> String {
    let counts = &applied.transaction;
    let id = counts.id;
    let word = if destroy { "Destroy" } else { "Apply" };
    let imported = if counts.imported > 0 {
        format!("{} imported, ", counts.imported)
    } else {
        String::new()
    };
    let done = if destroy && counts.added == 0 && counts.changed == 0 && counts.imported == 0 {
        format!("{} destroyed", counts.destroyed)
    } else {
        format!(
            "{imported}{} added, {} changed, {} destroyed",
            counts.added, counts.changed, counts.destroyed
        )
    };

    if applied.is_complete() {
        let head = paint
            .paint(Color::Green, &format!("{word} complete!"))
            .into_owned();
        return format!("{head} Resources: {done}. [txn {id}]");
    }

    let mut line = paint
        .paint(Color::Red, &format!("{word} incomplete!"))
        .into_owned();
    line.push_str(&format!(
        " Resources: {done}; {} failed, {} skipped. [txn {id}]",
        applied.failed.len(),
        applied.skipped.len()
    ));

    // Each list is put in front, so the failed addresses end up first.
    for (word, addresses) in [("skipped", &applied.skipped), ("failed", &applied.failed)] {
        if !addresses.is_empty() {
            let addresses = addresses.iter().map(|address| wording.address(address));
            line = format!("{word}: {}\n{line}", some_of(addresses, 20));
        }
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;
    use pravo_model::state::TransactionRecord;

    fn applied(counts: TransactionRecord) -> Applied {
        Applied {
            transaction: TransactionRecord { id: 7, ..counts },
            ..Applied::default()
        }
    }

    #[test]
    fn the_last_line_counts_what_was_done() {
        let plain = Paint::plain();
        let some = TransactionRecord {
            added: 1,
            changed: 2,
            destroyed: 3,
            ..TransactionRecord::default()
        };
        assert_eq!(
            summary(&applied(some.clone()), false, plain, Wording::default()),
            "Apply complete! Resources: 1 added, 2 changed, 3 destroyed. [txn 7]"
        );
        let imported = TransactionRecord {
            imported: 1,
            ..TransactionRecord::default()
        };
        assert_eq!(
            summary(&applied(imported), false, plain, Wording::default()),
            "Apply complete! Resources: 1 imported, 0 added, 0 changed, 0 destroyed. [txn 7]"
        );
        let gone = TransactionRecord {
            destroyed: 3,
            ..TransactionRecord::default()
        };
        assert_eq!(
            summary(&applied(gone), true, plain, Wording::default()),
            "Destroy complete! Resources: 3 destroyed. [txn 7]"
        );
    }

    #[test]
    fn an_incomplete_apply_names_what_failed() {
        let mut failed = applied(TransactionRecord {
            added: 1,
            ..TransactionRecord::default()
        });
        failed.failed = vec!["a".parse().unwrap()];
        failed.skipped = vec!["b".parse().unwrap(), "c".parse().unwrap()];
        failed.errors = vec![Diagnostic::error("x", "y")];
        assert_eq!(
            summary(&failed, false, Paint::plain(), Wording::default()),
            "failed: a\nskipped: b, c\nApply incomplete! Resources: 1 added, 0 changed, 0 \
             destroyed; 1 failed, 2 skipped. [txn 7]"
        );
    }
}
