//! Finds out whether a root has a given stage, and which stage it is in if a command names none.
//!
//! A command with a pattern asks each root, so that one run changes only one stage.

use std::collections::BTreeSet;

use pravo_diag::{Diagnostic, codes};
use pravo_model::state::StateStore as _;
use pravo_specification::Root;
use pravo_specification::load::{StageChoice, Stages};

use crate::loader::backend::{declared, initialised};
use crate::loader::context::RootContext;
use crate::loader::publishers::StateIdentity;
use crate::loader::stages::{STAGE_TAGS, only_workspace};
use crate::parameters::workspaces::DEFAULT;
use crate::root::stages::require_selection;
use crate::root::workspaces::{
    deployed_workspaces, named_workspaces, workspace_has_records, workspace_was_used,
};
use crate::{Error, Loader};

/// The stage that a root is in if the command names none.
pub(crate) enum OwnStage {
    /// The root's code or its checkout has chosen this stage.
    Named(StageChoice),
    /// The root has stages, and nothing chooses one. The error says so.
    Unchosen(Error),
    /// The root has no stages, but may have several states. The command sets this variable to
    /// choose one of them.
    StateByVariable(String),
    /// The root has no stages, but may have several states. A variable's default or
    /// `-backend-config` has chosen one, or its other workspaces are still empty.
    StateByDefault,
    /// The root has a single state.
    Shared,
    /// The root is a project whose workspaces cannot be listed, for this reason.
    Unknown(Error),
}

impl OwnStage {
    pub(crate) fn has_stages(&self) -> bool {
        matches!(self, Self::Named(_) | Self::Unchosen(_))
    }
}

/// A copy of this loader in the `chosen` stage, if the root has that stage without listing it:
/// as a workspace, or as a state that is named after the variable `stage` or `workspace`.
///
/// `root` has been parsed without a stage.
pub(crate) fn with_unlisted_stage(
    base: &Loader,
    root: &Root,
    chosen: &StageChoice,
) -> Result<Option<Loader>, Error> {
    let name = &chosen.name;
    if let Some(tag) = tag_of_state(root) {
        let loader = base.without_stage_variable()?;
        let loader = loader.with_tag(format!("{tag}={name}"));

        // Setting the variable may start a new state, as it does in a single root.
        let is_set = is_set_by_variable(chosen, tag);
        return Ok((is_set || has_state(&loader)?).then_some(loader));
    }

    let has_stage = match only_workspace(root) {
        Some(only) => only == name,
        None if root.project().is_none() => false,
        // Every project has the workspace `default`, but in a shared one that is no stage.
        None if name == DEFAULT => !base.trust().is_reviewed() || uses_workspaces(base)?,
        None => crate::root::stages::has_stage(base, name)?,
    };
    Ok(has_stage.then(|| base.clone().with_stage(name)))
}

/// The stage that the root is in if the command names none. `root` is what this loader parses.
pub(crate) fn own_stage(loader: &Loader, root: &Root) -> Result<OwnStage, Error> {
    if let Some(stages) = root.stages() {
        if let Err(error) = require_selection(stages) {
            return Ok(OwnStage::Unchosen(error));
        }
        let by = match (&stages.chosen, loader.selected_workspace()?) {
            (None, _) => "$settings.default_stage".to_owned(),
            (Some(name), Some(selected)) if selected.name == *name => selected.by,
            (Some(name), _) => format!("-t {name}"),
        };
        return Ok(OwnStage::Named(StageChoice::new(stages.evaluated(), &by)));
    }
    if let Some(tag) = tag_of_state(root) {
        let mut tags = root.tags().values.iter();
        let given = tags.find_map(|(name, value)| value.as_deref().filter(|_| name == tag));
        return Ok(match given.or(root.tag_usage().written_default(tag)) {
            Some(name) => OwnStage::Named(StageChoice::new(name, &format!("@tag({tag})"))),
            None => OwnStage::Unchosen(no_stage(&format!("set it with -t {tag}=NAME"))),
        });
    }

    let mut listing_error = None;
    if root.project().is_some() && only_workspace(root).is_none() {
        match workspace_as_stage(loader) {
            Ok(Some(stage)) => return Ok(stage),
            Ok(None) => {}
            // The error matters only if nothing else shows that the root has several states.
            Err(error) => listing_error = Some(error),
        }
    }

    let state_tags: BTreeSet<String> = root.state_tags().into_iter().flatten().collect();
    let given = loader.parameters.given_tags(loader.environment())?.values;
    if let Some((variable, _)) = given.into_iter().find(|(tag, _)| state_tags.contains(tag)) {
        return Ok(OwnStage::StateByVariable(variable));
    }
    // The plan reports an `init` whose result cannot be read.
    if !state_tags.is_empty() || is_chosen_by_backend_config(&loader.context, root).unwrap_or(true)
    {
        return Ok(OwnStage::StateByDefault);
    }
    Ok(listing_error.map_or(OwnStage::Shared, OwnStage::Unknown))
}

/// Whether the root is a project that has neither stages nor a state yet.
pub(crate) fn is_new_project(loader: &Loader, root: &Root) -> Result<bool, Error> {
    Ok(may_have_workspaces(root)
        && !uses_workspaces(loader)?
        && !workspace_was_used(loader, DEFAULT)?)
}

/// A copy of this loader that creates the state of the `chosen` stage, if the root has stages that
/// it does not list. A new project gets its first stage only if the command `names_root`.
pub(crate) fn with_new_stage(
    base: &Loader,
    root: &Root,
    chosen: &StageChoice,
    names_root: bool,
) -> Result<Option<Loader>, Error> {
    let name = &chosen.name;
    let loader = if root.stages().is_some() {
        None
    } else if let Some(tag) = tag_of_state(root) {
        // The code may allow only some values for the variable.
        let loader = base
            .without_stage_variable()?
            .with_tag(format!("{tag}={name}"));
        match loader.state_settings() {
            Err(error) if is_refused_by_code(&error) => None,
            _ => Some(loader),
        }
    } else if (may_have_workspaces(root) && uses_workspaces(base)?)
        || (names_root && is_new_project(base, root)?)
    {
        Some(base.clone().with_stage(name))
    } else {
        None
    };
    Ok(loader.map(Loader::allowing_new_workspace))
}

/// Like [`with_unlisted_stage`], but opens no state, and so accepts any stage that the root could have.
pub(crate) fn with_assumed_stage(
    base: &Loader,
    root: &Root,
    chosen: &StageChoice,
) -> Result<Option<Loader>, Error> {
    let name = &chosen.name;
    if let Some(tag) = tag_of_state(root) {
        let loader = base.without_stage_variable()?;
        return Ok(Some(loader.with_tag(format!("{tag}={name}"))));
    }
    let may_have_stage = may_have_workspaces(root) || only_workspace(root) == Some(name);
    Ok(may_have_stage.then(|| base.clone().with_stage(name)))
}

/// Whether the root is a project whose stages, if it has any, are just its workspaces.
fn may_have_workspaces(root: &Root) -> bool {
    root.project().is_some()
        && root.stages().is_none()
        && tag_of_state(root).is_none()
        && only_workspace(root).is_none()
}

/// Whether the variable `tag` has made the choice, as opposed to an option that exists for stages.
pub(crate) fn is_set_by_variable(chosen: &StageChoice, tag: &str) -> bool {
    chosen.by == format!("-t {tag}") || chosen.by.eq_ignore_ascii_case(&format!("PRAVO_TAG_{tag}"))
}

/// The variable `stage` or `workspace`, if the name of the root's state depends on it.
fn tag_of_state(root: &Root) -> Option<&'static str> {
    let state_tags = root.state_tags();
    STAGE_TAGS
        .into_iter()
        // In a project, the variable `workspace` is just the name of the workspace.
        .filter(|tag| *tag == Stages::TAG || root.project().is_none())
        .find(|tag| state_tags.iter().any(|tags| tags.contains(*tag)))
}

/// Whether the state that a loader selects exists. It does not if the code refuses the variables.
fn has_state(loader: &Loader) -> Result<bool, Error> {
    match loader.open_state() {
        Ok(state) => Ok(state.store().view()?.last_transaction()?.is_some()),
        Err(error) if is_refused_by_code(&error) => Ok(false),
        Err(error) => Err(error),
    }
}

fn is_refused_by_code(error: &Error) -> bool {
    let mut diagnostics = error.diagnostics.iter();
    diagnostics.all(|one| one.code == codes::CUE_EVAL)
}

/// The stage of a project that has no list of stages. `None` if it has only one state.
fn workspace_as_stage(loader: &Loader) -> Result<Option<OwnStage>, Error> {
    let selected = loader.selected_workspace()?;
    let is_named = selected.as_ref().is_some_and(|one| one.name != DEFAULT);
    if !is_named {
        // A pull request may not look at the states of other workspaces.
        if !loader.trust().is_reviewed() || named_workspaces(loader)?.is_empty() {
            return Ok(None);
        }
        if is_only_in_default(loader)? {
            return Ok(Some(OwnStage::StateByDefault));
        }
    }

    Ok(Some(match selected {
        Some(selected) => OwnStage::Named(StageChoice::new(&selected.name, &selected.by)),
        None if workspace_was_used(loader, DEFAULT).unwrap_or(true) => {
            OwnStage::Named(StageChoice::new(DEFAULT, "no other workspace is selected"))
        }
        None => OwnStage::Unchosen(no_stage(&format!(
            "pass --stage NAME, or set PRAVO_STAGE; the workspaces are {}",
            named_workspaces(loader)?.join(", ")
        ))),
    }))
}

/// Whether a project keeps its objects in workspaces besides `default`, or is about to.
fn uses_workspaces(loader: &Loader) -> Result<bool, Error> {
    Ok(!named_workspaces(loader)?.is_empty() && !is_only_in_default(loader)?)
}

/// Whether a project has objects in the workspace `default`, and in no other.
fn is_only_in_default(loader: &Loader) -> Result<bool, Error> {
    // A single `terraform plan` with the wrong `TF_WORKSPACE` leaves an empty workspace behind. That
    // must not give stages to a shared root, whose objects are all in `default`.
    Ok(deployed_workspaces(loader)?.is_empty() && workspace_has_records(loader, DEFAULT)?)
}

fn no_stage(help: &str) -> Error {
    let error = Diagnostic::error("stage.missing", "no stage is chosen");
    Error::of(error.with_help(help))
}

/// Whether `-backend-config`, rather than the `backend` block alone, says where the state is.
fn is_chosen_by_backend_config(context: &RootContext, root: &Root) -> Result<bool, Error> {
    let Some(block) = declared(root) else {
        return Ok(false);
    };
    let written = StateIdentity::of_backend(context, &block, DEFAULT);
    Ok(match initialised(context)? {
        Some(backend) => StateIdentity::of_backend(context, &backend, DEFAULT) != written,
        None => block.is_supported() && written.is_none(),
    })
}
