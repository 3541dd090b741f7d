//! The commands that take a pattern of roots, and `show` for the plan of several roots.
//!
//! `pravo_workspace::repository` decides what runs when. This module only prints and asks.

mod applying;
mod console;
mod initialising;
mod overview;
mod planning;

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use pravo_diag::Diagnostic;
use pravo_workspace::migration::{self, FirstState};
use pravo_workspace::repository::{
    DeletedRoot, Repository, RepositoryPlan, RepositoryTask, pattern_arguments,
};
use pravo_workspace::{Loader, PlanOptions, StageOption};
use serde_json::{Value as Json, json};

use self::applying::ApplyRequest;
use self::console::{RecordedOutput, SharedTerminal};
pub(super) use self::overview::list_records;
use super::drift::{self, Drift};
use super::planning::Planning;
use crate::cli::Command;
use crate::context::{CommandContext, Startup};
use crate::evaluation::Evaluation;
use crate::exit::{Done, Failure, Outcome};
use crate::render::document::{Phase, head, write_diagnostics};
use crate::render::roots::{self, TableRow};
use crate::render::scope;
use crate::terminal::Terminal;

/// Each root that is open has its own providers, some of which need hundreds of megabytes.
pub(super) const DEFAULT_PARALLELISM: usize = 4;

/// The options that run a command in several roots.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct RootSelection {
    /// Run in every root below a directory, as in `./...`, which also works without the option's
    /// name, or in one root; `!PATTERN` leaves roots out; repeatable
    #[arg(long = "roots", value_name = "PATTERN", value_hint = ValueHint::DirPath)]
    patterns: Vec<String>,
    /// Run in the roots that have no stages, and leave out all others
    #[arg(long, requires = "patterns")]
    pub(super) no_stage: bool,
    /// How many roots may run at the same time [default: 4]
    #[arg(long, value_name = "N")]
    parallel_roots: Option<NonZeroUsize>,
}

impl RootSelection {
    pub(super) fn is_given(&self) -> bool {
        !self.patterns.is_empty()
    }

    /// The arguments that select the same roots in an advised command.
    pub(super) fn arguments(&self) -> String {
        let option = if self.no_stage { " --no-stage" } else { "" };
        pattern_arguments(&self.patterns) + option
    }

    fn parallelism(&self) -> usize {
        self.parallel_roots
            .map_or(DEFAULT_PARALLELISM, NonZeroUsize::get)
    }

    /// Finds the roots of the run.
    fn find(&self, base: &Loader, task: RepositoryTask) -> Result<Repository, Failure> {
        self.find_since(base, None, task)
    }

    /// Like [`Self::find`]. With a Git reference, it keeps only the roots that the branch can affect.
    fn find_since(
        &self,
        base: &Loader,
        since: Option<&str>,
        task: RepositoryTask,
    ) -> Result<Repository, Failure> {
        let mut base = base.clone();
        if self.no_stage {
            if matches!(base.parameters().stage, StageOption::Given(_)) {
                let summary = "--stage and --no-stage cannot be used together";
                return Err(Failure::message("stage.conflict", summary));
            }
            base = base.without_stage();
        }
        Ok(Repository::find(
            &base,
            &self.patterns,
            since,
            task,
            self.parallelism(),
        )?)
    }
}

/// Names the stage and the roots that are left out, for a command that has no plan to do so.
fn note_scope(context: &CommandContext, repository: &Repository) {
    for line in scope::lines(repository.scope(), scope::Markup::Text) {
        context.terminal.note(&line);
    }
}

/// Runs a command if it has a pattern of roots, or the saved plan of several. Returns `None` for
/// any other command.
pub(super) async fn run(startup: &Startup, command: &Command) -> Option<Outcome> {
    run_or_decline(startup, command).await.transpose()
}

/// Runs a command in several roots. `Ok(None)` means that the command is for a single root, and has
/// not been run. `apply` and `show` have to look into their file first, because only its contents
/// tell whether it is the plan of several roots.
async fn run_or_decline(startup: &Startup, command: &Command) -> Result<Option<Done>, Failure> {
    let done = match command {
        Command::Init(arguments) if arguments.roots.is_given() => {
            initialising::run(&startup.enter()?, arguments).await?
        }
        Command::Drift(arguments) if arguments.roots.is_given() => {
            let context = startup.enter()?;
            let outcome = check_drift(&context, arguments);
            with_failure_document(&context, arguments.json, "roots_drift", outcome)?
        }
        Command::Plan(arguments) if arguments.roots.is_given() => {
            let context = startup.enter()?;
            let outcome = planning::run(&context, arguments);
            with_failure_document(&context, arguments.json, "roots_plan", outcome)?
        }
        Command::Destroy(arguments) if arguments.roots.is_given() => {
            applying::run(&startup.enter()?, ApplyRequest::destroy(arguments)).await?
        }
        Command::Apply(arguments) => {
            let saved = saved_plan(startup, arguments.file.as_deref())?;
            if arguments.file.is_some() && arguments.roots.is_given() {
                let summary = "a saved plan names its roots itself, so it takes no pattern";
                return Err(Failure::message("arguments", summary));
            }
            if saved.is_none() && !arguments.roots.is_given() {
                return Ok(None);
            }
            applying::run(&startup.enter()?, ApplyRequest::apply(arguments, saved)).await?
        }
        Command::Graph(arguments) if arguments.roots.is_given() => {
            overview::graph(&startup.enter()?, arguments)?
        }
        Command::Stages(arguments) if arguments.roots.is_given() => {
            overview::stages(&startup.enter()?, arguments)?
        }
        Command::Show(arguments) => match saved_plan(startup, arguments.file.as_deref())? {
            Some(saved) => planning::show_saved(&startup.enter()?, arguments, &saved)?,
            None => return Ok(None),
        },
        _ => return Ok(None),
    };
    Ok(Some(done))
}

/// The plan in `file`, if it is a plan of several roots.
fn saved_plan(startup: &Startup, file: Option<&Path>) -> Result<Option<RepositoryPlan>, Failure> {
    match file {
        Some(file) => Ok(RepositoryPlan::read(&startup.enter()?.base, file)?),
        None => Ok(None),
    }
}

/// With `--json`, prints a document of the type `kind` for a failure that concerns no single root.
fn with_failure_document(
    context: &CommandContext,
    is_json: bool,
    kind: &str,
    outcome: Outcome,
) -> Outcome {
    if is_json && let Err(failure) = &outcome {
        let diagnostics = write_diagnostics(&failure.diagnostics, &failure.sources, Phase::Plan);
        let mut document = Json::Object(head(kind));
        document["roots"] = json!([]);
        document["diagnostics"] = diagnostics.into();
        context.terminal.json(&document);
    }
    outcome
}

/// Spells the advice in a root's errors for a JSON document, whose reader is not in that root.
fn spelled_for(terminal: &Terminal, diagnostics: &[Diagnostic]) -> Vec<Diagnostic> {
    let spelling = terminal.wording.spelling;
    diagnostics
        .iter()
        .map(|one| spelling.diagnostic(one))
        .collect()
}

/// The options for the plan of each root.
///
/// # Errors
/// If one of them names an address, which means something only in one root.
fn plan_options(context: &CommandContext, planning: &Planning) -> Result<PlanOptions, Failure> {
    let mut options = planning.options();
    refuse_options(&[
        ("--target", !options.targets.is_empty()),
        ("--exclude", !options.excludes.is_empty()),
        ("--replace", !options.replace.is_empty()),
        ("--retry", !options.retry.is_empty()),
        ("--relocate", !options.relocate.is_empty()),
        ("--also-at", !options.also_at.is_empty()),
        ("--invoke", !options.invoke.is_empty()),
    ])?;
    options.policies = policies(context, planning);
    Ok(options)
}

/// Refuses options that need a single root. Each pair has the name of an option, and whether the
/// user has given that option.
fn refuse_options(options: &[(&str, bool)]) -> Result<(), Failure> {
    let Some((name, _)) = options.iter().find(|(_, is_given)| *is_given) else {
        return Ok(());
    };
    let error = Diagnostic::error("arguments", format!("{name} needs a single root"));
    Err(Failure::of(error.with_help(
        "choose the root with -C DIR, in place of the pattern",
    )))
}

/// The paths of `--policy`, which start at the command's directory and not at each root.
fn policies(context: &CommandContext, planning: &Planning) -> Vec<PathBuf> {
    let policies = planning.policies.iter();
    policies
        .map(|path| context.directory().join(path))
        .collect()
}

/// The loader from which the loaders of the roots are derived.
fn base_loader(context: &CommandContext, planning: &Planning) -> Loader {
    context
        .loader_for_roots(&planning.evaluation)
        .with_policy_tags(&policies(context, planning))
}

/// Creates the first state of each new root that cannot be planned without one.
pub(super) fn create_states(
    context: &CommandContext,
    selection: &RootSelection,
    evaluation: &Evaluation,
) -> Outcome {
    let terminal = &context.terminal;
    let base = context.loader_for_roots(evaluation);
    let repository = selection.find(&base, RepositoryTask::CreateStates)?;
    note_scope(context, &repository);
    let console = SharedTerminal::new(terminal.clone());
    console.set_roots(&repository);

    let results = repository.run_unordered(async |name, loader| match loader {
        Ok(loader) => {
            let loader = loader.with_reporter(console.terminal_of(name));
            migration::create_state_in_pattern(&loader).await
        }
        Err(error) => Err(error),
    })?;

    let mut rows = Vec::new();
    for (name, result) in results {
        rows.push(match result {
            Some(Ok(FirstState::Created)) => TableRow::remark(name, "created an empty state"),
            Some(Ok(FirstState::Exists)) => TableRow::remark(name, "already has a state"),
            Some(Ok(FirstState::NotNeeded)) => TableRow::remark(name, "needs no empty state"),
            Some(Err(error)) => {
                let terminal = console.terminal_of(name);
                terminal.report(&error.diagnostics, &error.sources);
                TableRow::problem(name, "failed")
            }
            None => TableRow::problem(name, "skipped"),
        });
    }
    terminal.print(&roots::table(&rows, terminal.out));
    Ok(if rows.iter().any(TableRow::is_problem) {
        Done::Failed
    } else {
        Done::Success
    })
}

/// Checks all roots for drift. A root needs only the stored outputs of others, so none waits.
fn check_drift(context: &CommandContext, arguments: &Drift) -> Outcome {
    let terminal = &context.terminal;
    let base = context.loader_for_roots(&arguments.evaluation);
    let repository = arguments.roots.find(&base, RepositoryTask::Change)?;
    note_scope(context, &repository);
    let console = SharedTerminal::new(terminal.clone());
    console.set_roots(&repository);

    let results = repository.run_unordered(async |name, loader| {
        let (recorder, output) = RecordedOutput::new(&console.direct_terminal_of(name));
        let outcome = match loader {
            Ok(loader) => {
                let loader = loader.with_reporter(console.terminal_of(name));
                drift::run(&context.for_root(loader, recorder.clone()), arguments).await
            }
            Err(error) => Err(error.into()),
        };
        let mut diagnostics = Vec::new();
        if let Err(failure) = &outcome {
            recorder.report(&failure.diagnostics, &failure.sources);
            let spelled = spelled_for(&recorder, &failure.diagnostics);
            diagnostics = write_diagnostics(&spelled, &failure.sources, Phase::Plan);
        }
        RootDrift {
            done: outcome.unwrap_or(Done::Failed),
            diagnostics,
            output,
        }
    })?;

    let mut finished = results.iter().filter_map(|(_, result)| result.as_ref());
    let has_drift = finished.any(|result| result.done == Done::Difference);

    let mut done = Done::Success;
    let mut rows = Vec::new();
    let mut documents = Vec::new();
    for (name, result) in results {
        let status = match result.as_ref().map(|result| result.done) {
            Some(Done::Success) => "unchanged",
            Some(Done::Difference) => "drift",
            Some(Done::Failed) => "failed",
            None => "skipped",
        };
        match result.as_ref().map_or(Done::Failed, |result| result.done) {
            Done::Success => rows.push(TableRow::remark(name, "no drift")),
            other => {
                rows.push(TableRow::problem(name, status));
                // In the exit code, a failure takes precedence over drift.
                if done != Done::Failed {
                    done = other;
                }
            }
        }

        let mut document = json!({ "root": name, "status": status, "drift": null });
        document["diagnostics"] = json!([]);
        if let Some(result) = result {
            result.output.replay(name, terminal);
            document["drift"] = result.output.take_document();
            document["diagnostics"] = result.diagnostics.into();
        }
        documents.push(document);
    }

    for DeletedRoot { name, error, .. } in repository.find_deleted_roots()? {
        terminal.report(&error.diagnostics, &error.sources);
        let diagnostics = write_diagnostics(&error.diagnostics, &error.sources, Phase::Plan);
        rows.push(TableRow::deleted(&name));
        documents.push(
            json!({ "root": name, "status": "failed", "drift": null, "diagnostics": diagnostics }),
        );
        done = Done::Failed;
    }

    if arguments.json {
        let mut document = Json::Object(head("roots_drift"));
        scope::add_to_json(repository.scope(), &mut document);
        document["roots"] = documents.into();
        document["diagnostics"] = json!([]);
        terminal.json(&document);
    } else {
        terminal.print(&roots::table(&rows, terminal.out));
        if has_drift {
            terminal.note(drift::next_steps(context, arguments));
        }
    }
    Ok(done)
}

/// The result of `drift` in one root.
struct RootDrift {
    done: Done,
    /// Why the check could not start, as JSON.
    diagnostics: Vec<Json>,
    output: std::sync::Arc<RecordedOutput>,
}
