//! The second root of `pravo state mv --to-root`.

use std::collections::BTreeSet;
use std::path::Path;

use pravo_diag::Diagnostic;
use pravo_model::state::StateStore as _;
use pravo_specification::load::{Stages, Tags};

use super::RootState;
use crate::parameters::stages::StageOption;
use crate::parameters::workspaces;
use crate::root::settings;
use crate::root::workspaces::deployed_workspaces;
use crate::state_check::StateCheck;
use crate::{Error, Parameters};

impl RootState {
    /// Opens the state that `stage` and `tags` select in another root. Defaults and environment
    /// variables are not allowed to select that state, because they are meant for the current root.
    pub fn of_other_root(
        &self,
        directory: &Path,
        stage: Option<String>,
        tags: Vec<String>,
    ) -> Result<Self, Error> {
        let has_stage = stage.is_some();
        let absolute = self
            .loader
            .resolve(directory)
            .canonicalize()
            .map_err(|error| Error::file("find the root", directory, &error))?;
        let loader = &self
            .loader
            .for_directory(&absolute)
            .with_parameters(Parameters {
                tags,
                stage: stage.map_or(StageOption::Ignored, StageOption::Given),
                stage_file: self.loader.parameters.stage_file.clone(),
                ..Parameters::default()
            });
        let root = loader.parse()?;
        let given = loader.parameters.options().tags;
        if !has_stage && let Some(stages) = root.stages() {
            require_stage_tag(stages, directory, &given)?;
        }

        let uses_workspaces = root.project().is_some()
            && root.stages().is_none()
            && !has_stage
            && [root.workspace(), &self.workspace] != [workspaces::DEFAULT; 2];
        let choices = root
            .state_tags()
            .into_iter()
            .filter(|names| root.stages().is_none() || !names.contains(Stages::TAG))
            .chain(uses_workspaces.then(|| [workspaces::TAG.to_owned()].into()));
        check_chosen(choices, directory, &given)?;
        let other = loader.open_state()?;
        // A specification with errors can still receive records in its default state.
        let settings =
            settings::in_workspace(loader.written_settings(&root).unwrap_or_default(), &root);
        let state_check = StateCheck {
            loader,
            root: &root,
            settings: &settings,
            state: &other.store,
            is_importing: false,
            deployed_workspaces,
        };
        loader
            .services
            .reporter
            .warn(&state_check.check(&*other.store.view()?)?, root.sources());
        Ok(other)
    }
}

/// Fails unless one of the `given` tags chooses among the `stages` of the root in `directory`.
fn require_stage_tag(stages: &Stages, directory: &Path, given: &Tags) -> Result<(), Error> {
    let is_choice = |(tag, value): &(String, Option<String>)| match value {
        Some(_) => tag == Stages::TAG,
        None => stages.contains(tag),
    };
    if given.values.iter().any(is_choice) {
        return Ok(());
    }
    let error = Diagnostic::error(
        "stage.missing",
        format!("no stage is chosen for the root {}", directory.display()),
    )
    .with_detail("Neither --stage, PRAVO_STAGE nor a default choose the stage of a second root.")
    .with_help(format!(
        "pass --to-stage NAME; the stages are {}",
        stages.names.join(", ")
    ));
    Err(Error::of(error))
}

/// Fails unless the `given` tags include at least one name from each of the `choices`, which are
/// the sets of tags that select the state of the root in `directory`.
fn check_chosen(
    mut choices: impl Iterator<Item = BTreeSet<String>>,
    directory: &Path,
    given: &Tags,
) -> Result<(), Error> {
    let open = choices.find(|names| !given.values.iter().any(|(name, _)| names.contains(name)));
    let Some(names) = open else {
        return Ok(());
    };
    let names: Vec<_> = names.into_iter().collect();
    let help = match names.as_slice() {
        [name] => format!(
            "say which state is meant with --to-tag {name}=VALUE; for a tag of @if, --to-tag \
             {name} or --to-tag {name}=false"
        ),
        _ => "say which state is meant with --to-tag NAME or NAME=VALUE; NAME=false leaves a tag \
              of @if unset"
            .to_owned(),
    };
    let summary = format!(
        "the state of the root {} depends on the variable {}, which --to-tag does not give",
        directory.display(),
        names.join(" or ")
    );
    let detail =
        "Neither -t, PRAVO_TAG_ variables nor a default choose the state of a second root.";
    Err(Error::of(
        Diagnostic::error("state.stage", summary)
            .with_detail(detail)
            .with_help(help),
    ))
}
