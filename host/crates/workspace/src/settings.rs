//! Evaluates `$settings`, and decides from them and from the workspace which state a command uses.

use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_model::settings::{RootSettings, StateSettings};
use pravo_specification::Root;
use pravo_terraform::tree::is_project;

use crate::parameters::workspaces::{self, file_of, state_of};
use crate::providers::ProviderSet;
use crate::tfstate::backend::Backend;
use crate::{DEFAULT_STATE, Error, Loader};

/// The codes of the errors that have to be resolved before any state is opened.
const NO_FALLBACK: [&str; 3] = ["init.needed", "module.tampered", "terraform.workspace"];

impl Loader {
    /// Finds the state's settings and the workspace. If the specification has errors, this falls
    /// back to the default state file, provided that it exists and the syntax rules out any other.
    pub(crate) fn state_settings(&self) -> Result<(StateSettings, String), Error> {
        match self
            .parse_for_settings()
            .and_then(|root| Ok((self.written_settings(&root)?, root)))
        {
            Ok((settings, root)) => {
                let state = self.state_kind.admit_settings(self, &root, settings)?.state;
                self.check_former_workspace(&root, &state)?;
                Ok((state, root.workspace().to_owned()))
            }
            Err(error) => self.default_state(error),
        }
    }

    fn default_state(&self, mut error: Error) -> Result<(StateSettings, String), Error> {
        let is_project = is_project(self.directory());
        let selected = if is_project {
            self.selected_workspace()?
        } else {
            None
        };
        let has_selection = selected.is_some();
        let workspace =
            selected.map_or_else(|| workspaces::DEFAULT.to_owned(), |selected| selected.name);
        let file = self.directory().join(file_of(DEFAULT_STATE, &workspace));
        let is_final = |diagnostic: &Diagnostic| NO_FALLBACK.contains(&diagnostic.code.as_str());
        if error.diagnostics.iter().any(is_final)
            || !file.exists()
            || self
                .followed_backend()?
                .is_some_and(|backend| backend != Backend::default())
        {
            return Err(error);
        }
        let mut reader = self.reader()?;
        if reader.may_name_state() {
            return Err(error);
        }
        if is_project && !has_selection && reader.may_select_workspace() {
            let summary =
                "pravo cannot tell which workspace the project selects while it has errors";
            error
                .diagnostics
                .extend(workspaces::error(summary.to_owned()).diagnostics);
            return Err(error);
        }
        self.guarded(|guard| guard.check_settings(&RootSettings::default(), &self.parameters))?;
        Ok((state_of(StateSettings::default(), &workspace), workspace))
    }

    /// The settings as they are written, which the guard has not checked.
    pub(crate) fn settings(&self) -> Result<RootSettings, Error> {
        self.written_settings(&self.parse_for_settings()?)
    }

    /// The settings are needed before all variables are known, for example to open a saved plan
    /// that has them. So this does without the modules that variables choose, if it has to.
    pub(crate) fn parse_for_settings(&self) -> Result<Root, Error> {
        self.parse().or_else(|error| {
            if !is_project(self.source()) {
                return Err(error);
            }
            self.parse_with(|reader| {
                reader.with_tree_options(|options| {
                    options.skips_variable_calls = true;
                    options.skips_checks = true;
                })
            })
            .or(Err(error))
        })
    }

    /// For reading or exporting a state, which has to work while the code is being edited.
    pub(crate) fn parse_for_addresses(&self) -> Result<Root, Error> {
        self.parse_with(|reader| reader.with_tree_options(|options| options.skips_checks = true))
    }

    /// Evaluates `$settings`, with the providers' schemas if they are installed.
    pub(crate) fn written_settings(&self, root: &Root) -> Result<RootSettings, Error> {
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
