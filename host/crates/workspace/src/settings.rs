//! Evaluates `$settings`, and decides from them and from the workspace which state a command uses.

use std::sync::Arc;

use pravo_model::settings::{RootSettings, StateSettings};
use pravo_specification::Root;
use pravo_terraform::tree::is_project;

use crate::parameters::workspaces::{self, file_of, state_of};
use crate::providers::ProviderSet;
use crate::{DEFAULT_STATE, Error, Loader};

impl Loader {
    /// Finds the state's settings and the workspace. If the specification has errors, this falls
    /// back to the default state file, provided that the file exists and the sources do not appear
    /// to configure a different state.
    pub(crate) fn state_settings(&self) -> Result<(StateSettings, String), Error> {
        match self
            .parse()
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

    fn default_state(&self, error: Error) -> Result<(StateSettings, String), Error> {
        let texts = || {
            error
                .sources
                .iter()
                .filter(|(_, source)| !source.path().starts_with("pravo.dev"))
                .map(|(_, source)| source.text())
        };
        let mention = |word| texts().any(|text| text.contains(word));
        let has_code = |codes: &[&str]| {
            error
                .diagnostics
                .iter()
                .any(|diagnostic| codes.contains(&diagnostic.code.as_str()))
        };
        let is_project = is_project(self.directory());
        let selected = if is_project {
            self.selected_workspace()?
        } else {
            None
        };
        // A `cloud` block may name the workspace.
        let may_name_another = has_code(&["init.needed", "module.tampered", "terraform.workspace"])
            || mention("$settings") && mention("state")
            || is_project && selected.is_none() && mention("workspaces");
        let workspace =
            selected.map_or_else(|| workspaces::DEFAULT.to_owned(), |selected| selected.name);
        if may_name_another
            || !self
                .directory()
                .join(file_of(DEFAULT_STATE, &workspace))
                .exists()
        {
            return Err(error);
        }
        self.guarded(|guard| guard.check_settings(&RootSettings::default(), &self.parameters))?;
        Ok((state_of(StateSettings::default(), &workspace), workspace))
    }

    /// The settings as they are written, which the guard has not checked.
    pub(crate) fn settings(&self) -> Result<RootSettings, Error> {
        self.written_settings(&self.parse()?)
    }

    /// Evaluates `$settings`, with the providers' schemas if they are installed.
    pub(crate) fn written_settings(&self, root: &Root) -> Result<RootSettings, Error> {
        Ok(match ProviderSet::of(self, root) {
            Ok(providers) => root.root_settings(&|package| providers.schema(package))?,
            Err(_) => root.root_settings(&|_| Ok(Arc::default()))?,
        })
    }
}

/// The settings with the state of the root's workspace.
pub(crate) fn in_workspace(mut settings: RootSettings, root: &Root) -> RootSettings {
    settings.state = state_of(settings.state, root.workspace());
    settings
}
