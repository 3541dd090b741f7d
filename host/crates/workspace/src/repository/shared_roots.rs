//! Keeps the destroy of one stage away from the roots that other stages still need.
//!
//! A command does not have to name a stage to be in one. `$settings.default_stage`, a selected
//! workspace, the default of a variable or `-backend-config` can choose it too, so each root is
//! asked for its stage.

use std::collections::{BTreeMap, BTreeSet};

use pravo_diag::Diagnostic;
use pravo_specification::Root;
use pravo_specification::load::Stages;

use super::discovery::FoundRoots;
use super::schedule::in_parallel;
use super::{Repository, RepositoryRoot, RootReview, RootStatus};
use crate::base::values::some_of;
use crate::loader::backend::{declared, initialised};
use crate::loader::publishers::StateIdentity;
use crate::parameters::workspaces::DEFAULT;
use crate::{Error, Loader};

/// Which of its states a root would destroy.
enum DestroyedState {
    /// The state of this stage or workspace.
    OfStage(String),
    /// The root lists stages, but none is chosen. The root reports that error in its turn.
    OfUnchosenStage,
    /// A workspace that is selected, for example by `TF_WORKSPACE`, but that this root lacks.
    OfMissingWorkspace,
    /// One of several states, which the command chooses by setting this variable.
    ChosenByVariable(String),
    /// One of several states, which a variable's default or `-backend-config` has chosen.
    ChosenImplicitly,
    /// The root's only state, which serves all stages.
    Only,
}

/// If any of the `selected` roots is in a stage, leaves out the roots that have no stages.
///
/// # Errors
/// If the roots are in different stages, or may be.
pub(super) fn leave_out(selected: &mut FoundRoots, parallelism: usize) -> Result<(), Error> {
    let states = in_parallel(&selected.roots, parallelism, |root| {
        destroyed_state(&root.loader)
    })?;
    require_one_stage(&selected.roots, &states)?;

    let mut has_stage = false;
    let mut has_other_choice = false;
    for state in states.iter().flatten() {
        match state {
            DestroyedState::OfStage(_)
            | DestroyedState::OfUnchosenStage
            | DestroyedState::OfMissingWorkspace => has_stage = true,
            DestroyedState::ChosenByVariable(_) | DestroyedState::ChosenImplicitly => {
                has_other_choice = true;
            }
            DestroyedState::Only => {}
        }
    }

    let roots = std::mem::take(&mut selected.roots);
    for (mut root, state) in roots.into_iter().zip(states) {
        root.is_in_stage = matches!(state, Ok(DestroyedState::OfStage(_)));
        let may_be_shared = match state {
            Ok(DestroyedState::OfStage(_) | DestroyedState::OfUnchosenStage) => false,
            Ok(DestroyedState::OfMissingWorkspace) => true,
            // Nothing ties that choice to the stage of the other roots.
            Ok(DestroyedState::ChosenByVariable(_) | DestroyedState::ChosenImplicitly) => has_stage,
            Ok(DestroyedState::Only) => has_stage || has_other_choice,
            // A root with a problem fails, and that keeps the roots that it may need.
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

impl Repository {
    /// Skips the roots without a stage if the destroy of another root could not be planned. The
    /// error may hide that the failed root has stages, as a syntax error or a missing login does.
    pub(super) fn skip_possibly_shared_roots(&self, reviews: &mut [RootReview]) {
        let failed: Vec<String> = reviews
            .iter()
            .filter(|review| review.status == RootStatus::Failed)
            .map(|review| review.name.clone())
            .collect();

        for review in reviews {
            let Some(index) = self.index_of(&review.name) else {
                continue;
            };
            let is_in_stage = self.roots.get(index).is_some_and(|root| root.is_in_stage);
            let has_other_failed = failed.iter().any(|name| *name != review.name);
            if is_in_stage || !has_other_failed {
                continue;
            }

            match review.status {
                RootStatus::Changes | RootStatus::Postponed => {
                    *review = RootReview {
                        status: RootStatus::Skipped,
                        waits_for: failed.clone(),
                        ..self.new_review(index)
                    };
                }
                // An apply would otherwise carry out the valid part of the plan.
                RootStatus::Failed => review.plan = None,
                RootStatus::Unchanged | RootStatus::Skipped => {}
            }
        }
    }
}

fn destroyed_state(loader: &Loader) -> Result<DestroyedState, Error> {
    let root = loader.parse_sharing_tags()?;
    if let Some(stages) = root.stages() {
        return Ok(match stages.selected() {
            Some(name) => DestroyedState::OfStage(name.to_owned()),
            None => DestroyedState::OfUnchosenStage,
        });
    }

    let mut listing_error = None;
    if root.project().is_some() {
        let workspace = loader.current_workspace()?;
        if workspace != DEFAULT && !loader.has_stage(&workspace)? {
            return Ok(DestroyedState::OfMissingWorkspace);
        }
        if workspace != DEFAULT {
            return Ok(DestroyedState::OfStage(workspace));
        }

        // The workspace `default` is a stage like any other, unless it is the project's only one.
        match loader.named_workspaces() {
            Ok(names) if names.is_empty() => {}
            Ok(_) => return Ok(DestroyedState::OfStage(workspace)),
            // The error matters only if nothing else shows that the root has several states.
            Err(error) => listing_error = Some(error),
        }
    }

    // A root may read the variable `stage` and still have a single state.
    let state_tags: BTreeSet<String> = root.state_tags().into_iter().flatten().collect();
    let mut given = loader.parameters.given_tags(loader.environment())?.values;
    given.retain(|(tag, _)| state_tags.contains(tag));
    if let Some((_, Some(name))) = given.iter().find(|(tag, _)| tag == Stages::TAG) {
        return Ok(DestroyedState::OfStage(name.clone()));
    }
    if let Some((variable, _)) = given.into_iter().next() {
        return Ok(DestroyedState::ChosenByVariable(variable));
    }

    if !state_tags.is_empty() || is_chosen_by_backend_config(loader, &root)? {
        return Ok(DestroyedState::ChosenImplicitly);
    }
    match listing_error {
        Some(cause) => Err(unknown_workspaces(cause)),
        None => Ok(DestroyedState::Only),
    }
}

/// Explains why a destroy needs the list of workspaces that `cause` has kept pravo from reading.
///
/// A retired state is no exception, because each workspace is retired separately. Nor is a missing
/// bucket, which can also result from a wrong endpoint.
fn unknown_workspaces(mut cause: Error) -> Error {
    let summary = "cannot tell whether this project has other workspaces";
    let error = Diagnostic::error("stage.conflict", summary)
        .with_detail("Other workspaces may still need the roots that have no stages.")
        .with_help(
            "restore the access to the backend, or destroy only this root with pravo -C DIR destroy\n\
             if you have retired Terraform's state in every workspace and deleted the backend, \
             remove the backend block too",
        );
    cause.diagnostics.insert(0, error);
    cause
}

/// Whether `-backend-config`, rather than the `backend` block alone, says where the state is.
fn is_chosen_by_backend_config(loader: &Loader, root: &Root) -> Result<bool, Error> {
    let Some(block) = declared(root) else {
        return Ok(false);
    };
    let written = StateIdentity::of_backend(loader, &block, DEFAULT);
    Ok(match initialised(loader)? {
        Some(backend) => StateIdentity::of_backend(loader, &backend, DEFAULT) != written,
        None => block.is_supported() && written.is_none(),
    })
}

/// Fails if the roots have different stages, for example as their defaults. Destroying `dev` in one
/// root is no reason to destroy `prod` in another. Nor is `-t environment=prod` a reason to destroy
/// the default stage of the roots that ignore that variable.
fn require_one_stage(
    roots: &[RepositoryRoot],
    states: &[Result<DestroyedState, Error>],
) -> Result<(), Error> {
    let mut roots_by_stage: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    let mut roots_by_variable: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (root, state) in roots.iter().zip(states) {
        match state {
            Ok(DestroyedState::OfStage(stage)) => {
                roots_by_stage.entry(stage).or_default().push(&root.name);
            }
            Ok(DestroyedState::ChosenByVariable(variable)) => {
                let names = roots_by_variable.entry(variable).or_default();
                names.push(&root.name);
            }
            _ => {}
        }
    }

    let summary = match roots_by_stage.len() {
        0 => return Ok(()),
        1 if roots_by_variable.is_empty() => return Ok(()),
        1 => "the roots may be in different stages",
        _ => "the roots are in different stages",
    };
    let mut lines = Vec::new();
    for (stage, names) in roots_by_stage {
        lines.push(format!("{}: {}", stage.escape_debug(), some_of(names, 10)));
    }
    for (variable, names) in roots_by_variable {
        let names = some_of(names, 10);
        lines.push(format!("chosen by the variable {variable}: {names}"));
    }

    let error = Diagnostic::error("stage.conflict", summary)
        .with_detail(lines.join("\n"))
        .with_help("choose the stage to destroy with --stage, or name a single root with -C DIR");
    Err(Error::of(error))
}
