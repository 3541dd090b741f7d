//! Keeps a run in one stage.
//!
//! A run changes either the roots of one stage, or the roots without stages. Its stage is the one
//! that the command names, or else the one that all roots with stages choose for themselves.

use std::collections::{BTreeMap, BTreeSet};

use pravo_diag::{Diagnostic, Flag, Subcommand, codes, message};
use pravo_specification::load::{StageChoice, Stages};

use super::schedule::in_parallel;
use super::{LeftOutReason, LeftOutRoot, RepositoryRoot, RepositoryTask, RunScope, RunStage};
use crate::base::values::some_of;
use crate::parameters::stages::StageOption;
use crate::parameters::workspaces::DEFAULT;
use crate::per_root::own_stage::{OwnStage, is_new_project, is_set_by_variable, with_new_stage};
pub(super) use crate::per_root::share::share_of;
use crate::per_root::share::{Share, check_variables, parse_leniently, unused_file_variables};
use crate::{Error, Loader};

/// A root that can be read, and its stage.
struct StagedRoot {
    root: RepositoryRoot,
    share: Share,
    /// `None` if the root is in the stage that the command names, or if its stage does not matter.
    own: Option<OwnStage>,
    /// Whether it is a project that has neither stages nor a state yet.
    is_new: bool,
}

/// Returns the roots of the run with their variables, and notes its stage and the others in `scope`.
/// A root that cannot be read stays in the run, and fails there.
///
/// # Errors
/// If no root has one of the variables or the stage, or if the stage is not clear.
pub(super) fn select(
    base: &Loader,
    roots: Vec<RepositoryRoot>,
    scope: &mut RunScope,
    task: RepositoryTask,
    parallelism: usize,
) -> Result<Vec<RepositoryRoot>, Error> {
    let chosen = base.command_stage()?;
    let examined = in_parallel(&roots, parallelism, |root| match &root.problem {
        Some(problem) => Err(problem.clone()),
        None => examine(root, chosen.as_ref(), task),
    })?;

    let mut staged = Vec::new();
    let mut selected = Vec::new();
    for (mut root, examined) in roots.into_iter().zip(examined) {
        match examined {
            Ok(examined) => {
                staged.push(examined);
                continue;
            }
            // `init` may install what the root lacks, and needs no variables for that.
            Err(_) if task == RepositoryTask::Init => {
                root.loader = root.loader.retaining_tags(|_| false)?.without_selection()?;
            }
            // An empty `PRAVO_STAGE` is a stage that somebody has forgotten.
            Err(error) if chosen.is_none() && is_unknown_stage(&error) => {
                return Err(in_root(&root.name, error));
            }
            Err(error) => root.problem = Some(error),
        }
        selected.push(root);
    }

    // A root that has not been read may be the one that has a variable or the stage.
    let has_all_roots = scope.since.is_none();
    let are_all_read = selected.is_empty() && has_all_roots;
    if are_all_read {
        let shares: Vec<&Share> = staged.iter().map(|root| &root.share).collect();
        check_variables(base, &shares)?;
        if task.evaluates_roots() {
            base.warn(&unused_file_variables(base, &shares));
        }
    }
    let wants_shared = base.parameters.stage == StageOption::Ignored;
    let is_named = chosen.is_some();
    let stage = match chosen {
        // `init` has to work before a stage can be added.
        _ if task.covers_all_stages() => None,
        Some(chosen) => accept_stage(chosen, &staged, are_all_read)?,
        None if wants_shared => None,
        None => common_stage(&staged)?,
    };

    let has_other_states = staged.iter().any(|root| {
        matches!(
            root.own,
            Some(OwnStage::StateByVariable(_) | OwnStage::StateByDefault)
        )
    });
    let is_destroy = task == RepositoryTask::Destroy;
    // Shared roots may read each other, or move resources, so either all are planned or none.
    let plans_shared_roots = staged.iter().any(|one| {
        one.root.has_readers && !one.is_new && one.own.as_ref().is_some_and(|own| !own.has_stages())
    });
    for one in staged {
        let mut root = one.root;
        root.loader = one.share.loader;
        let reason = match one.own {
            None => None,
            // All roots with stages agree on the stage of a command that names none.
            Some(OwnStage::Named(_)) if stage.is_some() && !is_named => None,
            Some(OwnStage::Named(_) | OwnStage::Unchosen(_)) => Some(LeftOutReason::OtherStages),
            Some(_) if stage.is_some() && one.is_new => Some(LeftOutReason::New),
            Some(_) if stage.is_some() && plans_shared_roots => {
                root.is_shared_publisher = true;
                None
            }
            Some(_) if stage.is_some() => Some(LeftOutReason::NoStages),
            // Whatever chooses the states of the other roots may stand for a stage.
            Some(OwnStage::Shared) if is_destroy && has_other_states && !wants_shared => {
                Some(LeftOutReason::NoStages)
            }
            Some(OwnStage::Unknown(cause)) if is_destroy || wants_shared => {
                root.problem = Some(unknown_workspaces(cause));
                None
            }
            Some(_) => None,
        };
        match reason {
            Some(reason) => scope.left_out.push(LeftOutRoot::new(root.name, reason)),
            None => selected.push(root),
        }
    }

    if wants_shared && has_all_roots {
        check_shared_run(&selected, scope, task)?;
    }
    scope.stage = stage.map(|StageChoice { name, by }| RunStage { name, source: by });
    Ok(selected)
}

/// Finds out whether a root has the `chosen` stage, and otherwise which stage it has of its own.
fn examine(
    root: &RepositoryRoot,
    chosen: Option<&StageChoice>,
    task: RepositoryTask,
) -> Result<StagedRoot, Error> {
    let mut staged = StagedRoot {
        root: root.clone(),
        share: share_of(&root.loader)?,
        own: None,
        is_new: false,
    };
    // These tasks change no state, so they cover the roots of all stages.
    if staged.share.has_stage || task.covers_all_stages() {
        return Ok(staged);
    }

    let loader = &staged.share.loader;
    let parsed = parse_leniently(loader)?;
    if task == RepositoryTask::CreateStates
        && let Some(chosen) = chosen
        && let Some(loader) = with_new_stage(loader, &parsed, chosen, root.is_named)?
    {
        staged.share.loader = loader;
        staged.share.has_stage = true;
        return Ok(staged);
    }

    // This only selects the advice, so an error counts as no.
    staged.is_new = chosen.is_some() && is_new_project(loader, &parsed).unwrap_or(false);
    staged.own = Some(crate::per_root::own_stage::own_stage(loader, &parsed)?);
    Ok(staged)
}

/// The stage of a command that names one. `None` if it turns out not to be a stage.
fn accept_stage(
    chosen: StageChoice,
    roots: &[StagedRoot],
    are_all_read: bool,
) -> Result<Option<StageChoice>, Error> {
    if !are_all_read || roots.iter().any(|root| root.share.has_stage) {
        return Ok(Some(chosen));
    }

    // If no root has stages, `stage` is an ordinary variable, and `default` the only workspace.
    let mut own_stages = roots.iter().filter_map(|root| root.own.as_ref());
    let is_stage_variable = is_set_by_variable(&chosen, Stages::TAG);
    if !own_stages.any(OwnStage::has_stages) && (is_stage_variable || chosen.name == DEFAULT) {
        return Ok(None);
    }
    Err(unknown_stage(&chosen, roots.iter().any(|root| root.is_new)))
}

/// The error for a stage that no root has.
pub(super) fn unknown_stage(chosen: &StageChoice, has_new_root: bool) -> Error {
    let name = chosen.name.escape_debug();
    let mut help = message!(
        "check {}; {} lists the stages of a root",
        chosen.by,
        Subcommand::Stages.command().in_directory("DIR")
    );
    if has_new_root {
        let create = Subcommand::StateCreate
            .with_flag(Flag::Stage)
            .with_word(&name)
            .in_directory("DIR");
        help.push(message!("\nto add it to a .tf root, run {}", create));
    }
    let error = Diagnostic::error(
        codes::STAGE_UNKNOWN,
        format!("no root has the stage {name}"),
    );
    Error::of(error.with_help(help))
}

/// The stage of a command that names none, on which all roots with stages have to agree. Changing
/// `dev` in one root is no reason to change `prod` in another. Nor is `-t environment=prod` a reason
/// to change the default stage of the roots that ignore that variable.
fn common_stage(roots: &[StagedRoot]) -> Result<Option<StageChoice>, Error> {
    let mut first = None;
    let mut names = BTreeSet::new();
    let mut roots_by_choice: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    let mut has_variable = false;
    for root in roots {
        let choice = match &root.own {
            Some(OwnStage::Unchosen(error)) => return Err(in_root(&root.root.name, error.clone())),
            Some(OwnStage::Named(stage)) => {
                first.get_or_insert(stage);
                names.insert(&stage.name);
                format!("{} ({})", stage.name.escape_debug(), stage.by)
            }
            Some(OwnStage::StateByVariable(variable)) => {
                has_variable = true;
                format!("chosen by the variable {variable}")
            }
            _ => continue,
        };
        roots_by_choice
            .entry(choice)
            .or_default()
            .push(&root.root.name);
    }

    let summary = match names.len() {
        0 => return Ok(None),
        1 if !has_variable => return Ok(first.cloned()),
        1 => "the roots may be in different stages",
        _ => "the roots are in different stages",
    };
    let lines: Vec<String> = roots_by_choice
        .into_iter()
        .map(|(choice, names)| format!("{choice}: {}", some_of(names, 10)))
        .collect();
    let error = Diagnostic::error("stage.conflict", summary)
        .with_detail(lines.join("\n"))
        .with_help(format!("choose one stage with --stage NAME\n{SHARED_RUN}"));
    Err(Error::of(error))
}

const SHARED_RUN: &str = "for the roots without stages, pass --no-stage";

fn is_unknown_stage(error: &Error) -> bool {
    let mut diagnostics = error.diagnostics.iter();
    diagnostics.any(|one| one.code == codes::STAGE_UNKNOWN)
}

/// Turns a root's error about its stage into an error of the whole command.
fn in_root(root: &str, mut error: Error) -> Error {
    for diagnostic in &mut error.diagnostics {
        diagnostic.summary = message!("{root}: {}", diagnostic.summary);
        diagnostic.help = message!("{}\n{SHARED_RUN}", diagnostic.help);
    }
    error
}

/// Fails if `--no-stage` selects nothing, or would destroy what the roots with stages may need.
fn check_shared_run(
    selected: &[RepositoryRoot],
    scope: &RunScope,
    task: RepositoryTask,
) -> Result<(), Error> {
    if selected.is_empty() {
        let summary = format!("{} matches no root without stages", scope.pattern);
        let error = Diagnostic::error("roots.none", summary);
        return Err(Error::of(
            error.with_help("choose a stage with --stage NAME"),
        ));
    }

    let mut left_out = scope.left_out.iter();
    if task == RepositoryTask::Destroy
        && left_out.any(|one| one.reason == LeftOutReason::OtherStages)
    {
        let names: Vec<String> = selected.iter().map(|root| root.name.clone()).collect();
        let summary = "the roots with stages may still need the roots without stages";
        let destroy = Subcommand::Destroy
            .with_word(super::pattern_arguments(&names))
            .with_flag(Flag::NoStage);
        let help = message!("destroy every stage first, and then run {}", destroy);
        return Err(Error::of(
            Diagnostic::error("stage.conflict", summary).with_help(help),
        ));
    }
    Ok(())
}

/// Explains why a run needs the list of workspaces that `cause` has kept pravo from reading.
///
/// A retired state is no exception, because each workspace is retired separately. Nor is a missing
/// bucket, which can also result from a wrong endpoint.
fn unknown_workspaces(mut cause: Error) -> Error {
    let summary = "cannot tell whether this project has other workspaces";
    let error = Diagnostic::error("stage.conflict", summary)
        .with_detail("Other workspaces may still need the roots that have no stages.")
        .with_help(message!(
            "restore the access to the backend, or run only this root, as in {}\n\
             if you have retired Terraform's state in every workspace and deleted the backend, \
             remove the backend block too",
            Subcommand::Destroy.command().in_directory("DIR")
        ));
    cause.diagnostics.insert(0, error);
    cause
}
