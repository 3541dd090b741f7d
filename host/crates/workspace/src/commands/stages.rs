//! `pravo stages`: the stages of a root, or the workspaces of a project, with their last applies.

use pravo_diag::{Diagnostic, Flag, Severity, Subcommand, message};
use pravo_model::settings::StateSettings;
use pravo_model::specification::Kind;
use pravo_model::state::{Origin, StateStore as _, TransactionId, TransactionRecord};
use pravo_state::State;
use pravo_terraform::tree::is_project;

use crate::loader::services::RunServices;
use crate::parameters::workspaces::DEFAULT;
use crate::per_root::share::share_of;
pub use crate::root::stages::advice_for_stage_name;
use crate::root::workspaces::known_workspaces;
use crate::run::apply::Operation;
use crate::state_check::stage::{state_from_before_stages, unlisted_stages};
use crate::{Error, Loader};

/// One stage of a root.
pub struct StageStatus {
    pub name: String,
    /// Whether a command with the same options would use this stage.
    pub is_selected: bool,
    /// `None` if the state cannot be read, which is reported as a warning.
    pub state: Option<StageState>,
}

/// What the state of a stage holds.
pub struct StageState {
    pub place: String,
    pub resources: usize,
    /// The last apply, destroy or undo.
    pub last_apply: Option<TransactionRecord>,
    /// Who ran that transaction.
    pub origin: Option<Origin>,
}

/// The names that `--stage` accepts. Empty for a root without stages.
pub fn stage_names(loader: &Loader) -> Result<Vec<String>, Error> {
    let listed = loader.listed_stages()?;
    if listed.is_empty() && is_project(loader.directory()) {
        known_workspaces(&loader.clone().without_stage())
    } else {
        Ok(listed)
    }
}

/// Which states of several roots a command reads.
pub enum WantedStates {
    All,
    /// Those of the roots without stages.
    Shared,
    /// Those of this stage too.
    SharedAnd(String),
}

/// A loader for each wanted state of a root that is one of several, with that state's stage.
/// `loader` is in the command's stage if the root has that stage.
pub fn loaders_of_states(
    loader: &Loader,
    wanted: &WantedStates,
) -> Result<Vec<(Option<String>, Loader)>, Error> {
    if let WantedStates::SharedAnd(stage) = wanted
        && share_of(&loader.clone().with_stage(stage))?.has_stage
    {
        return Ok(vec![(Some(stage.clone()), loader.clone())]);
    }
    let names = stage_names(loader)?;
    if names.iter().all(|name| name == DEFAULT) && loader.listed_stages()?.is_empty() {
        return Ok(vec![(None, loader.clone())]);
    }
    if !matches!(wanted, WantedStates::All) {
        return Ok(Vec::new());
    }

    loader
        .trust()
        .require_review("read the states of all stages")?;
    let with_loader = |name: String| Ok((Some(name.clone()), in_stage(loader, &name)?));
    names.into_iter().map(with_loader).collect()
}

/// A loader for one of the [`stage_names`].
fn in_stage(loader: &Loader, name: &str) -> Result<Loader, Error> {
    if loader.listed_stages()?.is_empty() {
        loader.in_workspace(Some(name))
    } else {
        loader.in_listed_stage(name)
    }
}

/// Reads the state of every stage. Few people may read all of them, so a state that cannot be
/// read is only a warning.
pub fn stage_statuses(base: &Loader) -> Result<Vec<StageStatus>, Error> {
    base.trust()
        .require_review("read the states of all stages")?;
    let names = stage_names(base)?;
    let stages = base.read_stages()?;
    let workspace = if is_project(base.directory()) {
        base.selected_workspace()?.map(|selection| selection.name)
    } else {
        None
    };
    let selected = match &stages {
        Some(stages) => stages
            .chosen
            .clone()
            .or(workspace)
            .or(stages.default.clone()),
        None => workspace.or(Some(DEFAULT.to_owned())),
    };

    let mut statuses = Vec::new();
    for name in names {
        let loader = in_stage(base, &name)?;
        let state =
            read_state(&loader).inspect_err(|error| warn_unreadable(&base.services, &name, error));
        statuses.push(StageStatus {
            is_selected: selected.as_ref() == Some(&name),
            state: state.ok(),
            name,
        });
    }
    if let Some(first) = stages.as_ref().and_then(|stages| stages.names.first()) {
        note_unlisted_stages(&base.in_listed_stage(first)?);
    }
    Ok(statuses)
}

fn warn_unreadable(services: &RunServices, stage: &str, error: &Error) {
    let warning = error.diagnostics.first().map(|cause| Diagnostic {
        severity: Severity::Warning,
        summary: message!("cannot read the stage {stage}: {}", cause.summary),
        ..cause.clone()
    });
    services.reporter.warn(warning.as_slice(), &error.sources);
}

/// Sums up the state that a loader selects.
pub fn read_state(loader: &Loader) -> Result<StageState, Error> {
    let state = loader.open_state()?;
    let view = state.store().view()?;
    let applies = [Operation::Apply, Operation::Destroy, Operation::Undo(0)].map(Operation::name);
    let last_apply = view.transactions()?.into_iter().rfind(|transaction| {
        // An undo is recorded with its argument, as in `undo 3`.
        let name = transaction.command.split(' ').next().unwrap_or_default();
        applies.contains(&name)
    });
    let origin = match &last_apply {
        Some(transaction) => view.origin(TransactionId(transaction.id))?,
        None => None,
    };

    if view.last_transaction()?.is_none() {
        note_earlier_state(loader, state.settings());
    }

    let heads = view.heads()?;
    let resources = heads.iter().filter(|(_, head)| head.kind == Kind::Resource);
    Ok(StageState {
        place: State::name_of(&state.settings().location),
        resources: resources.count(),
        last_apply,
        origin,
    })
}

/// Tells the user if a stage with an empty state may have been deployed before the root had stages.
fn note_earlier_state(loader: &Loader, settings: &StateSettings) {
    if let Ok(root) = loader.parse_sharing_tags()
        && let Some(stage) = root.stage()
        && let Some(earlier) = state_from_before_stages(loader, &root, settings)
    {
        loader.services.reporter.advise(&message!(
            "Note: the stage {stage} has no state, but this root has one at {earlier}. To keep \
             using that state, move it or set stage_suffix; see {}.",
            Subcommand::Plan.with_flag(Flag::Stage).with_word(stage)
        ));
    }
}

/// Tells the user about the stages that were taken off the list without a destroy. `loader` has
/// selected a listed stage. If that stage cannot be read, there has already been a warning.
fn note_unlisted_stages(loader: &Loader) {
    let (Ok(root), Ok(selected)) = (loader.parse_sharing_tags(), loader.state_settings()) else {
        return;
    };
    for stage in unlisted_stages(loader, &root, &selected.settings) {
        loader.services.reporter.note(&format!(
            "Note: the stage {} still has resources, but is not in $settings.stages.",
            stage.escape_debug()
        ));
    }
}
