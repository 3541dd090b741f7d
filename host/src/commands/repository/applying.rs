//! `pravo apply` and `pravo destroy` in several roots: one review, one question, and a summary.

use std::collections::BTreeMap;
use std::io::IsTerminal as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use pravo_diag::{Diagnostic, Flag, SourceMap, message};
use pravo_workspace::repository::{
    ApplyObserver, PlanKeeping, Repository, RepositoryPlan, RootMove, RootResult, Unreviewed,
};
use pravo_workspace::{Applied, CheckedPlan, Error, FollowUp, Loader, Observer, PlanParts};
use serde_json::json;

use super::console::{SharedTerminal, locked};
use super::planning::{ReviewPrinter, task_for};
use super::{RootSelection, base_loader, plan_options, policies, spelled_for};
use crate::commands::apply::{self, Apply, Destroy};
use crate::commands::planning::{self, Detail, Planning};
use crate::context::CommandContext;
use crate::exit::{Done, Failure, Outcome};
use crate::observer::{JsonObserver, LineObserver};
use crate::render::document::{Phase, applied_json, write_diagnostics};
use crate::render::plan::PlanFormat;
use crate::render::recap::{PlannedRoot, recap_text};
use crate::render::{moves, roots};
use crate::terminal::Terminal;

/// The arguments that `apply` and `destroy` have in common.
pub(super) struct ApplyRequest<'a> {
    selection: &'a RootSelection,
    saved: Option<RepositoryPlan>,
    planning: &'a Planning,
    detail: Detail,
    is_destroy: bool,
    auto_approve: bool,
    is_json: bool,
}

impl<'a> ApplyRequest<'a> {
    pub(super) fn apply(arguments: &'a Apply, saved: Option<RepositoryPlan>) -> Self {
        Self {
            selection: &arguments.roots,
            is_destroy: arguments.destroy || saved.as_ref().is_some_and(|plan| plan.is_destroy),
            saved,
            planning: &arguments.planning,
            detail: arguments.detail,
            auto_approve: arguments.auto_approve,
            is_json: arguments.json,
        }
    }

    pub(super) fn destroy(arguments: &'a Destroy) -> Self {
        Self {
            selection: &arguments.roots,
            saved: None,
            planning: &arguments.planning,
            detail: arguments.detail,
            is_destroy: true,
            auto_approve: arguments.auto_approve,
            is_json: arguments.json,
        }
    }
}

/// Applies the roots. With `--json`, the output always ends with a summary.
pub(super) async fn run(context: &CommandContext, mut request: ApplyRequest<'_>) -> Outcome {
    let saved = request.saved.take();
    let run = RepositoryApply {
        context,
        format: request
            .detail
            .format(&context.terminal, request.planning.show_sensitive),
        is_saved: saved.is_some(),
        has_asked: AtomicBool::new(false),
        request,
        console: SharedTerminal::new(context.terminal.clone()),
        terminals: Mutex::default(),
    };
    let results = match saved {
        Some(saved) => run.apply_saved(saved).map(Some),
        None => run.review_and_apply().await,
    };

    let terminal = &context.terminal;
    let is_json = run.request.is_json;
    let is_destroy = run.request.is_destroy;
    if is_json {
        if let Err(failure) = &results {
            print_json_diagnostics(terminal, &failure.diagnostics, &failure.sources);
        }
        let results = results.as_ref().ok().and_then(Option::as_deref);
        terminal.json(&roots::results_json(results));
    }
    let Some(results) = results? else {
        if !is_json {
            let word = if is_destroy { "Destroy" } else { "Apply" };
            terminal.line(format!("{word} cancelled."));
        }
        return Ok(Done::Failed);
    };

    if !is_json {
        let text = roots::results_text(&results, is_destroy, run.is_saved, terminal.out);
        terminal.print(&text);
    }
    Ok(if results.iter().all(|root| root.outcome.is_complete()) {
        Done::Success
    } else {
        Done::Failed
    })
}

struct RepositoryApply<'a> {
    context: &'a CommandContext,
    request: ApplyRequest<'a>,
    format: PlanFormat,
    is_saved: bool,
    has_asked: AtomicBool,
    console: Arc<SharedTerminal>,
    /// The terminal of each root that has had a turn, which holds its postponed warnings.
    terminals: Mutex<BTreeMap<String, Arc<Terminal>>>,
}

impl RepositoryApply<'_> {
    fn apply_saved(&self, mut plan: RepositoryPlan) -> Result<Vec<RootResult>, Failure> {
        let request = &self.request;
        let base = base_loader(self.context, request.planning);
        plan.set_policies(policies(self.context, request.planning));
        let repository = Repository::of_saved_plan(&base, &plan, request.selection.parallelism())?;
        self.console.set_roots(&repository);
        Ok(repository.apply(&plan, self)?)
    }

    /// Plans all roots, shows their plans, and applies them. `None` if that is not approved.
    async fn review_and_apply(&self) -> Result<Option<Vec<RootResult>>, Failure> {
        let context = self.context;
        let request = &self.request;
        let options = plan_options(context, request.planning)?;
        let base = base_loader(context, request.planning);
        let task = task_for(request.is_destroy);
        let repository = request.selection.find(&base, task)?;

        let review = ReviewPrinter::new(&context.terminal, self.format, request.is_json);
        review.set_roots(&repository);
        self.console.set_roots(&repository);
        if request.is_destroy {
            repository.lock_all(self)?;
        }
        let plan = review.plan(&repository, &options, PlanKeeping::Apply)?;
        review.print_plans(&plan);
        let must_ask = plan.may_change_something() && !request.auto_approve;
        if must_ask {
            self.repeat_deletions(&plan, &base)?;
        }
        review.print_table(&plan);

        if context.interrupt.level() > 0 || must_ask && !self.confirm_all_roots().await {
            return Ok(None);
        }
        self.has_asked.store(must_ask, Ordering::Relaxed);
        Ok(Some(repository.apply(&plan, self)?))
    }

    /// Lists the deletions and replacements again, because they may be far above the question.
    fn repeat_deletions(&self, plan: &RepositoryPlan, base: &Loader) -> Result<(), Failure> {
        let mut plans = BTreeMap::new();
        for root in plan
            .roots
            .iter()
            .filter(|root| root.summary.destroy > 0 && root.held_back_for.is_empty())
        {
            if let Some(destructive) = plan.plan_of(root, base, PlanParts::Public)? {
                plans.insert(root.name.as_str(), destructive);
            }
        }

        let mut destructive = Vec::new();
        for (name, plan) in &plans {
            let name = Some(*name);
            destructive.push(PlannedRoot { name, plan });
        }
        if !destructive.is_empty() {
            self.print_recap(&destructive);
            self.context.terminal.introduce_question("\n");
        }
        Ok(())
    }

    fn print_recap(&self, roots: &[PlannedRoot<'_>]) {
        // A question goes to stderr, which may be a terminal although stdout is not.
        let terminal = &self.context.terminal;
        let mut format = self.format;
        format.view.paint = terminal.err;
        format.columns = terminal.stderr_columns;
        terminal.introduce_question(&recap_text(roots, format));
    }

    async fn confirm_all_roots(&self) -> bool {
        if self.request.is_destroy {
            let explanation = "pravo will destroy what is shown above. Its data cannot be \
                               restored.\nOnly 'yes' will be accepted to confirm.";
            let question = "Do you really want to destroy all of these resources?";
            self.confirm(question, explanation).await
        } else {
            let explanation = "pravo will perform the actions described above, and ask again \
                               before any others.\nOnly 'yes' will be accepted to approve.";
            let question = "Do you want to perform these actions?";
            self.confirm(question, explanation).await
        }
    }

    async fn confirm(&self, question: &str, explanation: &str) -> bool {
        let terminal = &self.context.terminal;
        let is_approved = terminal
            .confirm(question, explanation, &self.context.interrupt)
            .await;
        if !is_approved && !std::io::stdin().is_terminal() {
            terminal.note(message!(
                "There is no terminal to confirm on. Use {} to skip the confirmation.",
                Flag::AutoApprove
            ));
        }
        is_approved
    }

    fn terminal_of(&self, root: &str) -> Arc<Terminal> {
        let mut terminals = locked(&self.terminals);
        let terminal = terminals.entry(root.to_owned());
        let terminal = terminal.or_insert_with(|| self.console.terminal_of(root));
        terminal.clone()
    }

    /// Prints a plan that the review does not cover, and says why it does not.
    fn show(&self, terminal: &Terminal, root: &str, reason: &Unreviewed, plan: &CheckedPlan) {
        if !self.request.is_json {
            terminal.print(&roots::unreviewed_text(root, reason, self.is_saved));
            let format = PlanFormat {
                wording: terminal.wording,
                ..self.format
            };
            return planning::show(terminal, plan, format);
        }

        let mut document = planning::document(plan, self.format.view.show_sensitive);
        document["root"] = root.into();
        match reason {
            Unreviewed::Beyond(beyond) => document["unreviewed"] = beyond.as_slice().into(),
            Unreviewed::FollowUp(FollowUp::Round(round)) => document["round"] = (*round).into(),
            _ => {}
        }
        terminal.json(&document);
    }
}

#[async_trait]
impl ApplyObserver for RepositoryApply<'_> {
    fn connect(&self, root: &str, loader: Loader) -> Loader {
        let terminal = self.terminal_of(root);
        let observer: Arc<dyn Observer> = if self.request.is_json {
            Arc::new(JsonObserver::new(terminal.clone()))
        } else {
            Arc::new(LineObserver::new(terminal.clone()).postponing_warnings())
        };
        loader.with_reporter(terminal).with_observer(observer)
    }

    fn has_asked(&self) -> bool {
        self.has_asked.load(Ordering::Relaxed)
    }

    fn show_unreviewed(&self, root: &str, reason: &Unreviewed, plan: &CheckedPlan) {
        self.show(&self.terminal_of(root), root, reason, plan);
    }

    async fn approve(&self, root: &str, reason: &Unreviewed, plan: &CheckedPlan) -> bool {
        self.terminal_of(root).report_postponed();
        let dialogue = async {
            // After an interrupt, a question could only be declined.
            if self.context.interrupt.level() > 0 {
                return false;
            }
            self.show(&self.console.direct_terminal_of(root), root, reason, plan);
            if self.request.auto_approve {
                return true;
            }

            let name = Some(root);
            let plan = plan.inner();
            self.print_recap(&[PlannedRoot { name, plan }]);
            let explanation = "Only 'yes' will be accepted to approve.";
            self.confirm(&roots::root_question(root), explanation).await
        };
        self.console.exclusively(dialogue).await
    }

    fn moved(&self, made: &RootMove) {
        let terminal = &self.context.terminal;
        if self.request.is_json {
            let mut document = json!(made);
            document["type"] = "root_move".into();
            terminal.json(&document);
        } else {
            terminal.line(moves::made(made));
        }
    }

    fn applied(&self, root: &str, result: Result<&Applied, &Error>) {
        let terminal = self.terminal_of(root);
        terminal.report_postponed();
        let (errors, sources) = match result {
            Ok(applied) => (&applied.errors, &applied.sources),
            Err(error) => (&error.diagnostics, &error.sources),
        };

        if self.request.is_json {
            print_json_diagnostics(&terminal, errors, sources);
        } else {
            terminal.report(errors, sources);
        }
        match result {
            Ok(applied) if self.request.is_json => terminal.json(&applied_json(applied)),
            Ok(applied) => {
                terminal.line(apply::summary(
                    applied,
                    self.request.is_destroy,
                    terminal.out,
                    terminal.wording,
                ));
            }
            Err(_) => {}
        }
    }
}

fn print_json_diagnostics(terminal: &Terminal, diagnostics: &[Diagnostic], sources: &SourceMap) {
    let diagnostics = spelled_for(terminal, diagnostics);
    for diagnostic in write_diagnostics(&diagnostics, sources, Phase::Apply) {
        terminal.json(&json!({ "type": "diagnostic", "diagnostic": diagnostic }));
    }
}
