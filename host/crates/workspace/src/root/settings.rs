//! Evaluates `$settings`, and decides from them and from the workspace which state a command uses.

use std::sync::Arc;

use pravo_diag::{Diagnostic, codes};
use pravo_model::settings::{RootSettings, StateSettings};
use pravo_model::state::StateStore as _;
use pravo_specification::Root;
use pravo_terraform::tree::is_project;
use pravo_tfstate::Backend;

use super::provider_set::ProviderSet;
use super::stages;
use crate::parameters::stages::StageOption;
use crate::parameters::workspaces::{
    self, CODE, DEFAULT, TAG, WorkspaceSelection, file_of, own_name, state_of,
};
use crate::{DEFAULT_STATE, Error, Loader};

/// The codes of the errors that have to be resolved before any state is opened.
const NO_FALLBACK: [&str; 3] = [
    codes::INIT_NEEDED,
    codes::MODULE_TAMPERED,
    codes::TERRAFORM_WORKSPACE,
];

/// The state that a command uses, and what has selected it.
pub(crate) struct SelectedState {
    pub(crate) settings: StateSettings,
    /// The workspace of a project, or the stage of a root that lists stages.
    pub(crate) workspace: String,
    /// Whether `workspace` is a stage that the root lists.
    pub(crate) is_listed_stage: bool,
}

impl Loader {
    /// Finds the state's settings and the workspace. If the specification has errors, this falls
    /// back to the default state file, provided that it exists and the syntax rules out any other.
    pub(crate) fn state_settings(&self) -> Result<SelectedState, Error> {
        self.state_settings_of(self.parse_for_settings())
    }

    /// Like [`Self::state_settings`], for the result of parsing the root.
    pub(crate) fn state_settings_of(
        &self,
        parsed: Result<Root, Error>,
    ) -> Result<SelectedState, Error> {
        match parsed.and_then(|root| Ok((self.written_settings(&root)?, root))) {
            Ok((settings, root)) => {
                let state = admit_settings(self, &root, settings)?.state;
                check_selection(self, &root, &state)?;
                Ok(SelectedState {
                    settings: state,
                    workspace: root.workspace().to_owned(),
                    is_listed_stage: root.stages().is_some(),
                })
            }
            Err(error) => default_state(self, error),
        }
    }

    /// The settings as they are written, which the guard has not checked.
    pub(crate) fn settings(&self) -> Result<RootSettings, Error> {
        self.written_settings(&self.parse_for_settings()?)
    }

    /// Evaluates `$settings`, with the providers' schemas if they are installed.
    pub(crate) fn written_settings(&self, root: &Root) -> Result<RootSettings, Error> {
        root.check_marks_and_settings()?;
        let settings = match ProviderSet::of(self, root) {
            Ok(providers) => root.root_settings(&|package| providers.schema(package))?,
            Err(_) => root.root_settings(&|_| Ok(Arc::default()))?,
        };
        self.follow_backend(root, settings)
    }
}

/// The settings with the state of the root's workspace.
pub(crate) fn in_workspace(mut settings: RootSettings, root: &Root) -> RootSettings {
    settings.state = state_of(settings.state, root.workspace());
    settings
}

/// Checks the settings as they are written, and returns those that apply in the root's workspace.
///
/// For a pull request, the guard compares the written settings with those of the target branch in
/// the same workspace. That has to happen before the workspace's suffix is added to the state,
/// because the guard adds the suffix of a stage itself.
pub(super) fn admit_settings(
    loader: &Loader,
    root: &Root,
    mut settings: RootSettings,
) -> Result<RootSettings, Error> {
    if let Some(scratch) = loader.purpose.scratch() {
        // A test checks the code, even if the root is about to be deleted.
        settings.removal = None;
        // The guard has nothing to check, because none of the states that they name is opened.
        return Ok(scratch.adjust(&loader.context, in_workspace(settings, root)));
    }
    if root.project().is_some() {
        workspaces::check_written(&settings.state)?;
    }
    loader.guarded(|guard| {
        let mut parameters = loader.with_stage_file().parameters.clone();
        if root.project().is_some() {
            if let Some(selection) = loader.selected_workspace()? {
                parameters.stage = StageOption::Given(selection.name);
            }
            parameters
                .tags
                .push(format!("{}={}", workspaces::TAG, root.workspace()));
        }
        guard.check_settings(&settings, &parameters)
    })?;
    if loader.purpose.is_stateless() {
        return Ok(in_workspace(settings, root));
    }
    let settings = in_workspace(loader.follow_backend(root, settings)?, root);
    if let Some(guard) = loader.guard()
        && let pravo_model::settings::Location::File(file) = &settings.state.location
        && guard.controls(&loader.directory().join(file))
    {
        guard.distrust_state();
    }
    Ok(settings)
}

/// Fails unless `state` is that of the stage or the workspace which the operator means.
pub(super) fn check_selection(
    loader: &Loader,
    root: &Root,
    state: &StateSettings,
) -> Result<(), Error> {
    stages::check_choice(loader, root, state)?;
    check_former_workspace(loader, root, state)
}

/// Refuses a root that is no longer a project, if the selected workspace still has the objects
/// from when it was one. The command would use the state of `default` instead.
fn check_former_workspace(
    loader: &Loader,
    root: &Root,
    state: &StateSettings,
) -> Result<(), Error> {
    if root.project().is_some() || !loader.trust().is_reviewed() {
        return Ok(());
    }
    let Ok(Some(WorkspaceSelection { name, by, is_tag })) = loader.selected_workspace() else {
        return Ok(());
    };

    // The root may have replaced its workspaces by stages. The default stage must not take the
    // place of the selected workspace.
    if let Some(stages) = root.stages() {
        if stages.chosen.is_some() || !stages.contains(&name) || name == stages.evaluated() {
            return Ok(());
        }
        let error = Diagnostic::error(
            CODE,
            format!("{by} selects the workspace {name}, but this root has no .tf files"),
        );
        return Err(Error::of(error.with_help(format!("pass --stage {name}"))));
    }

    // The root may have replaced its workspaces by the tag `workspace`. The tag then has to name
    // the selected workspace.
    if root.state_tags().iter().any(|tags| tags.contains(TAG)) {
        let named = own_name(state).and_then(|own| Some(own.rsplit_once('@')?.1));
        if is_tag || named.is_none_or(|named| named == name) {
            return Ok(());
        }
        let error = Diagnostic::error(
            CODE,
            format!(
                "{by} selects the workspace {name}, but this root has no .tf files and takes it \
                 from a variable"
            ),
        );
        return Err(Error::of(
            error.with_help(format!("pass -t workspace={name}")),
        ));
    }

    if name == DEFAULT {
        return Ok(());
    }
    let Ok(former) = loader.store(&state_of(state.clone(), &name)) else {
        return Ok(());
    };
    if !former
        .view()
        .and_then(|view| view.heads())
        .is_ok_and(|heads| !heads.is_empty())
    {
        return Ok(());
    }

    let error = Diagnostic::error(
        CODE,
        format!("{by} selects the workspace {name}, but this root does not use its state {former}"),
    )
    .with_detail("Only a root that reads .tf files has workspaces.")
    .with_help(
        "add $terraform: {} while there are .tf files; after that, name the state in \
         $settings.state, with a variable for the stage",
    );
    Err(Error::of(error))
}

/// Falls back to the default state file when the settings cannot be evaluated because of `error`.
/// Returns `error` unless it is certain that the root uses that file.
///
/// This lets the state of a root with errors still be read and repaired. Every doubt has to keep
/// the error, because the command would otherwise work on the wrong state.
fn default_state(loader: &Loader, mut error: Error) -> Result<SelectedState, Error> {
    let is_project = is_project(loader.directory());
    let selected = if is_project {
        loader.selected_workspace()?
    } else {
        None
    };
    let has_selection = selected.is_some();
    let workspace =
        selected.map_or_else(|| workspaces::DEFAULT.to_owned(), |selected| selected.name);
    let file = loader.directory().join(file_of(DEFAULT_STATE, &workspace));

    let is_final = |diagnostic: &Diagnostic| NO_FALLBACK.contains(&diagnostic.code.as_str());
    if error.diagnostics.iter().any(is_final)
        || !file.exists()
        || (!is_project && loader.stage_choice().is_some())
        || loader
            .followed_backend()?
            .is_some_and(|backend| backend != Backend::default())
    {
        return Err(error);
    }
    let mut reader = loader.reader()?;
    if reader.may_name_state() {
        return Err(error);
    }
    if is_project && !has_selection && reader.may_select_workspace() {
        let summary = "pravo cannot tell which workspace the root selects while it has errors";
        error
            .diagnostics
            .extend(workspaces::error(summary.to_owned()).diagnostics);
        return Err(error);
    }

    loader.guarded(|guard| guard.check_settings(&RootSettings::default(), &loader.parameters))?;
    Ok(SelectedState {
        settings: state_of(StateSettings::default(), &workspace),
        workspace,
        is_listed_stage: false,
    })
}
