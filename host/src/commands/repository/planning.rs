//! `pravo plan` in several roots, and `pravo show` for the plan that it saves.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use pravo_diag::Severity;
use pravo_workspace::repository::{
    PlanKeeping, PlanObserver, Repository, RepositoryPlan, RepositoryTask, RootReview, RootStatus,
};
use pravo_workspace::{CheckedPlan, Error, Loader, PlanOptions, check_plan_destination};

use super::console::{RecordedOutput, SharedTerminal, locked};
use super::{base_loader, plan_options, refuse_options, spelled_for};
use crate::commands::plan::Plan;
use crate::commands::planning::{self, failed_document};
use crate::commands::show::Show;
use crate::context::CommandContext;
use crate::exit::{Done, Failure, Outcome};
use crate::observer::QuietObserver;
use crate::render::plan::PlanFormat;
use crate::render::{html, moves, roots};
use crate::terminal::Terminal;

/// Plans all roots, prints their plans and a table, and saves them if `--out` is given.
pub(super) fn run(context: &CommandContext, arguments: &Plan) -> Outcome {
    let options = plan_options(context, &arguments.planning)?;
    refuse_options(&[
        (
            "--generate-config-out",
            arguments.generate_config_out.is_some(),
        ),
        ("--activity", arguments.activity),
    ])?;
    let base = base_loader(context, &arguments.planning);
    let mut keeping = PlanKeeping::Nothing;
    if let Some(file) = &arguments.out {
        check_plan_destination(&base, file)?;
        keeping = PlanKeeping::File;
    }

    let task = task_for(arguments.destroy);
    let repository = arguments
        .roots
        .find_since(&base, arguments.since.as_deref(), task)?;
    let show_sensitive = arguments.planning.show_sensitive;
    let format = arguments.detail.format(&context.terminal, show_sensitive);
    let review = ReviewPrinter::new(&context.terminal, format, arguments.json);
    review.set_roots(&repository);
    let plan = review.plan(&repository, &options, keeping)?;
    review.print_plans(&plan);
    review.print_table(&plan);

    if plan.has_status(&[RootStatus::Failed, RootStatus::Skipped]) {
        return Ok(Done::Failed);
    }
    let has_work = plan.may_change_something();
    if let Some(file) = &arguments.out
        && let Err(error) = plan.save(&base, file)
    {
        // With `--json`, the document has been printed, and must stay the only one.
        context.terminal.report(&error.diagnostics, &error.sources);
        return Ok(Done::Failed);
    }
    Ok(if has_work && arguments.detailed_exitcode {
        Done::Difference
    } else {
        Done::Success
    })
}

pub(super) fn task_for(is_destroy: bool) -> RepositoryTask {
    if is_destroy {
        RepositoryTask::Destroy
    } else {
        RepositoryTask::Change
    }
}

/// Prints a saved plan of several roots.
pub(super) fn show_saved(
    context: &CommandContext,
    arguments: &Show,
    saved: &RepositoryPlan,
) -> Outcome {
    let terminal = &context.terminal;
    let base = context.loader_for_roots(&arguments.evaluation);
    let format = arguments.detail.format(terminal, arguments.show_sensitive);
    let review = ReviewPrinter::new(terminal, format, arguments.json);
    let mut sections = Vec::new();
    let mut whole_plans = Vec::new();
    for root in &saved.roots {
        let Some(plan) = arguments.read_plan(|parts| saved.plan_of(root, &base, parts))? else {
            continue;
        };
        if arguments.html {
            whole_plans.push((root, plan));
        } else if arguments.markdown {
            sections.extend(roots::MarkdownSection::new(root, &plan, format));
        } else {
            let stage = saved.scope.stage.as_ref().map(|stage| stage.name.as_str());
            review.console.add_root(&root.name, stage);
            review.planned(root, Ok(&CheckedPlan::without_policies(plan)));
        }
    }

    if arguments.html {
        terminal.print(&html::page_of_roots(saved, &whole_plans, format));
    } else if arguments.markdown {
        terminal.print(&roots::markdown(saved, &sections));
    } else {
        review.print_plans(saved);
        review.print_table(saved);
    }
    Ok(Done::Success)
}

/// Collects the plans of the roots as they arrive, to print them in the order of the roots.
pub(super) struct ReviewPrinter {
    terminal: Arc<Terminal>,
    console: Arc<SharedTerminal>,
    format: PlanFormat,
    is_json: bool,
    outputs: Mutex<BTreeMap<String, Arc<RecordedOutput>>>,
    /// The roots whose plans have failed.
    failed: Mutex<BTreeSet<String>>,
}

impl ReviewPrinter {
    pub(super) fn new(terminal: &Arc<Terminal>, format: PlanFormat, is_json: bool) -> Self {
        Self {
            terminal: terminal.clone(),
            console: SharedTerminal::new(terminal.clone()),
            format,
            is_json,
            outputs: Mutex::default(),
            failed: Mutex::default(),
        }
    }

    pub(super) fn set_roots(&self, repository: &Repository) {
        self.console.set_roots(repository);
    }

    /// Plans all roots. If the run is refused as a whole, this prints the errors of its roots, which
    /// may be the cause.
    pub(super) fn plan(
        &self,
        repository: &Repository,
        options: &PlanOptions,
        keeping: PlanKeeping,
    ) -> Result<RepositoryPlan, Error> {
        let planned = repository.plan(options, keeping, self);
        if planned.is_err() {
            let failed = locked(&self.failed);
            for (name, output) in locked(&self.outputs).iter() {
                if failed.contains(name) {
                    output.replay(name, &self.terminal);
                }
            }
        }
        planned
    }

    /// Prints the plan of each root that has something to say, or the whole review as JSON.
    pub(super) fn print_plans(&self, plan: &RepositoryPlan) {
        let mut outputs = locked(&self.outputs);
        let mut documents = Vec::new();
        for root in &plan.roots {
            // A destroy can skip a root after planning it, and that plan is not up for review.
            let output = match root.status {
                RootStatus::Skipped => Arc::default(),
                _ => outputs.remove(&root.name).unwrap_or_default(),
            };
            output.replay(&root.name, &self.terminal);
            documents.push(output.take_document());
        }
        if self.is_json {
            self.terminal.json(&roots::plan_document(plan, documents));
        }
    }

    pub(super) fn print_table(&self, plan: &RepositoryPlan) {
        if !self.is_json {
            let terminal = &self.terminal;
            terminal.print(&terminal.spell(roots::plan_table(plan, terminal.out)));
        }
    }

    fn record_plan(&self, recorder: &Terminal, root: &RootReview, checked: &CheckedPlan) {
        let plan = checked.inner();
        let is_worth_showing = root.status != RootStatus::Unchanged
            || !plan.document.drift.is_empty()
            || plan.never_read() > 0;
        if self.is_json {
            recorder.json(&planning::document(
                checked,
                self.format.view.show_sensitive,
            ));
        } else if is_worth_showing {
            if root.status != RootStatus::Unchanged {
                recorder.print(&roots::unknown_outputs_text(root));
            }
            recorder.print(&moves::text(root));

            // The plan of a root that only gives or takes records would say that nothing changes.
            if !root.moves.is_empty()
                && root.status == RootStatus::Changes
                && checked.is_empty()
                && root.held_back == 0
            {
                return recorder.report(&plan.document.warnings, &plan.sources);
            }
            recorder.print("\n");
            let format = PlanFormat {
                wording: recorder.wording,
                ..self.format
            };
            planning::show(recorder, checked, format);
        } else {
            recorder.report(&plan.document.warnings, &plan.sources);
        }
    }

    fn record_error(&self, recorder: &Terminal, root: &RootReview, error: &Error) {
        let diagnostics = spelled_for(recorder, &error.diagnostics);
        let mut failure = Failure::new(diagnostics, error.sources.clone());
        if root.status == RootStatus::Postponed {
            for reason in failure.diagnostics.iter_mut().filter(|one| one.is_error()) {
                reason.severity = Severity::Warning;
                reason.help = roots::postponed_help(root).into();
            }
        }

        if self.is_json {
            // Only the diagnostics are kept, because the document's empty list of changes could be
            // mistaken for a plan.
            let diagnostics = failed_document(&failure)["diagnostics"].take();
            recorder.json(&diagnostics);
        } else {
            recorder.print(&roots::unknown_outputs_text(root));
        }
        recorder.report(&failure.diagnostics, &failure.sources);
    }
}

impl PlanObserver for ReviewPrinter {
    fn connect(&self, root: &str, loader: Loader) -> Loader {
        let terminal = self.console.terminal_of(root);
        let observer = Arc::new(QuietObserver::new(terminal.clone()));
        loader.with_reporter(terminal).with_observer(observer)
    }

    fn planned(&self, root: &RootReview, plan: Result<&CheckedPlan, &Error>) {
        let terminal = self.console.direct_terminal_of(&root.name);
        let (recorder, output) = RecordedOutput::new(&terminal);
        match plan {
            Ok(checked) => self.record_plan(&recorder, root, checked),
            Err(error) => self.record_error(&recorder, root, error),
        }
        locked(&self.outputs).insert(root.name.clone(), output);
        if root.status == RootStatus::Failed {
            locked(&self.failed).insert(root.name.clone());
        }
    }
}
