//! Keeps the destroy of one stage away from the roots that other stages still need.
//!
//! A command does not have to name a stage to be in one. `$settings.default_stage`, a selected
//! workspace or the default of a variable can choose it too, so each root is asked for its stage.

use std::collections::{BTreeMap, BTreeSet};

use pravo_diag::Diagnostic;
use pravo_specification::load::Stages;

use super::RepositoryRoot;
use super::discovery::FoundRoots;
use super::schedule::in_parallel;
use crate::base::values::some_of;
use crate::parameters::workspaces::DEFAULT;
use crate::{Error, Loader};

/// Which of its states a root would destroy.
enum DestroyedState {
    /// The state of this stage or workspace.
    OfStage(String),
    /// The root lists stages, but none is chosen. The root reports that error in its turn.
    OfUnchosenStage,
    /// One of several states, which a variable chooses.
    ChosenByVariable,
    /// The root's only state, which serves all stages.
    Only,
}

/// If any of the `selected` roots is in a stage, leaves out the roots that have no stages.
///
/// # Errors
/// If the roots are in different stages.
pub(super) fn leave_out(selected: &mut FoundRoots, parallelism: usize) -> Result<(), Error> {
    let states = in_parallel(&selected.roots, parallelism, |root| {
        destroyed_state(&root.loader)
    })?;
    require_one_stage(&selected.roots, &states)?;

    let mut has_stage = false;
    let mut has_variable = false;
    for state in states.iter().flatten() {
        match state {
            DestroyedState::OfStage(_) | DestroyedState::OfUnchosenStage => has_stage = true,
            DestroyedState::ChosenByVariable => has_variable = true,
            DestroyedState::Only => {}
        }
    }

    // A root that cannot be read may have stages, which may need any root without stages.
    let has_unreadable_root = states.iter().any(Result::is_err);

    let roots = std::mem::take(&mut selected.roots);
    for (mut root, state) in roots.into_iter().zip(states) {
        let has_no_stage = matches!(
            state,
            Ok(DestroyedState::Only | DestroyedState::ChosenByVariable)
        );
        root.may_serve_unknown_stages = has_unreadable_root && has_no_stage;

        let may_be_shared = match state {
            Ok(DestroyedState::OfStage(_) | DestroyedState::OfUnchosenStage) => false,
            // Nothing ties the variable to the stage of the other roots.
            Ok(DestroyedState::ChosenByVariable) => has_stage,
            Ok(DestroyedState::Only) => has_stage || has_variable,
            // A root with a problem fails, and that keeps the roots that it may read.
            Err(error) => {
                root.problem.get_or_insert(error);
                false
            }
        };
        if may_be_shared {
            selected.left_out.push(explanation(&root.name));
        } else {
            selected.roots.push(root);
        }
    }
    Ok(())
}

/// The sentence that says why a destroy leaves a shared root alone.
pub(super) fn explanation(root: &str) -> String {
    format!("{root} is left out, because it does not belong to this stage alone.")
}

fn destroyed_state(loader: &Loader) -> Result<DestroyedState, Error> {
    let root = loader.parse_sharing_tags()?;
    if let Some(stages) = root.stages() {
        return Ok(match stages.selected() {
            Some(name) => DestroyedState::OfStage(name.to_owned()),
            None => DestroyedState::OfUnchosenStage,
        });
    }

    // The workspace `default` is a stage like any other, unless it is the project's only one.
    if root.project().is_some() {
        let workspace = loader.current_workspace()?;
        let whole_project = loader.clone().without_stage();
        if workspace != DEFAULT || whole_project.known_workspaces()?.len() > 1 {
            return Ok(DestroyedState::OfStage(workspace));
        }
    }

    // A root may read the variable `stage` and still have a single state.
    let state_tags: BTreeSet<String> = root.state_tags().into_iter().flatten().collect();
    if state_tags.is_empty() {
        return Ok(DestroyedState::Only);
    }

    let tags = loader.parameters.given_tags(loader.environment())?;
    let stage_tag = tags.values.into_iter().find(|(tag, _)| tag == Stages::TAG);
    Ok(match stage_tag {
        Some((tag, Some(name))) if state_tags.contains(&tag) => DestroyedState::OfStage(name),
        _ => DestroyedState::ChosenByVariable,
    })
}

/// Fails if the roots have different stages, for example as their defaults. Destroying `dev` in one
/// root is no reason to destroy `prod` in another.
fn require_one_stage(
    roots: &[RepositoryRoot],
    states: &[Result<DestroyedState, Error>],
) -> Result<(), Error> {
    let mut roots_by_stage: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (root, state) in roots.iter().zip(states) {
        if let Ok(DestroyedState::OfStage(stage)) = state {
            roots_by_stage.entry(stage).or_default().push(&root.name);
        }
    }
    if roots_by_stage.len() <= 1 {
        return Ok(());
    }

    let lines: Vec<String> = roots_by_stage
        .into_iter()
        .map(|(stage, names)| format!("{}: {}", stage.escape_debug(), some_of(names, 10)))
        .collect();
    let error = Diagnostic::error("stage.conflict", "the roots are in different stages")
        .with_detail(lines.join("\n"))
        .with_help("choose the stage to destroy with --stage");
    Err(Error::of(error))
}
