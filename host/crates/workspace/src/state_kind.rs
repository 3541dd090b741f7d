//! The kind of state that a loader works on: the one that the root configures, or that of a test.

use std::path::Path;
use std::sync::Arc;

use pravo_engine::CreateGuard;
use pravo_model::settings::{RootSettings, StateSettings};
use pravo_net::egress::Cassette;
use pravo_registry::Requirement;
use pravo_specification::Root;
use pravo_state::State;

use crate::parameters::workspaces;
use crate::providers::{ProviderSet, cassette_from_environment};
use crate::reporter::StateOperator;
use crate::roots::Roots;
use crate::settings::in_workspace;
use crate::{Error, Loader, Trust};

/// Everything that differs between [`Configured`] and [`Scratch`](crate::scratch::Scratch).
pub(crate) trait StateKind: Send + Sync {
    /// The directory that the specification is read from.
    fn source<'a>(&'a self, loader: &'a Loader) -> &'a Path;

    /// Checks the settings as they are written, and returns those that apply in the root's
    /// workspace.
    fn admit_settings(
        &self,
        loader: &Loader,
        root: &Root,
        settings: RootSettings,
    ) -> Result<RootSettings, Error>;

    /// Opens the root's own state.
    fn open(
        &self,
        loader: &Loader,
        root: &Root,
        settings: &StateSettings,
        operator: Arc<StateOperator>,
    ) -> Result<State, Error>;

    /// The values of other roots. A state that is to be destroyed may supply those that are gone.
    fn roots(
        &self,
        loader: &Loader,
        settings: &RootSettings,
        to_destroy: Option<&State>,
    ) -> Result<Roots, Error>;

    /// The providers that manage the state's objects.
    fn providers(
        self: Arc<Self>,
        loader: &Loader,
        required: Vec<Requirement>,
    ) -> Result<ProviderSet, Error>;

    /// What records or replays the providers' requests.
    fn cassette(&self, loader: &Loader) -> Result<Option<Cassette>, Error>;

    /// Fails unless the stores and backends that a specification names may be opened.
    fn allow_named_states(&self) -> Result<(), Error>;

    /// Fails unless code with this trust level may be applied.
    fn allow_apply(&self, trust: &Trust) -> Result<(), Error>;

    /// Whether later runs and other roots rely on the state. Only then does the checkout remember
    /// it and its workspace, and can it be missing or belong to another root.
    fn is_permanent(&self) -> bool;

    /// A directory of state files that the settings do not name.
    fn directory(&self) -> Option<&Path>;

    /// Whether the root's resources are ignored, so that a destroy deletes every object.
    fn is_clean_up(&self) -> bool;

    /// The objects that no create may take over.
    fn create_guard(&self) -> Option<Arc<dyn CreateGuard>>;

    /// Whether all objects of the root's `.tf` files are real, so that provisioners may run.
    fn has_real_objects(&self, root: &Root) -> bool;
}

/// The state that `$settings` and the workspace select.
pub(crate) struct Configured;

impl StateKind for Configured {
    fn source<'a>(&'a self, loader: &'a Loader) -> &'a Path {
        loader.directory()
    }

    fn admit_settings(
        &self,
        loader: &Loader,
        root: &Root,
        settings: RootSettings,
    ) -> Result<RootSettings, Error> {
        if root.project().is_some() {
            workspaces::check_written(&settings.state)?;
        }
        loader.guarded(|guard| {
            let mut parameters = loader.parameters.clone();
            parameters.tags.extend(
                root.project()
                    .map(|_| format!("{}={}", workspaces::TAG, root.workspace())),
            );
            guard.check_settings(&settings, &parameters)
        })?;
        if loader.is_stateless {
            return Ok(in_workspace(settings, root));
        }
        Ok(in_workspace(loader.follow_backend(root, settings)?, root))
    }

    fn open(
        &self,
        loader: &Loader,
        root: &Root,
        settings: &StateSettings,
        operator: Arc<StateOperator>,
    ) -> Result<State, Error> {
        loader.check_former_workspace(root, settings)?;
        loader.store_with(settings, operator)
    }

    fn roots(
        &self,
        loader: &Loader,
        settings: &RootSettings,
        to_destroy: Option<&State>,
    ) -> Result<Roots, Error> {
        match to_destroy {
            Some(state) => Roots::read_for_destroy(loader, settings, state),
            None => Roots::read(loader, settings),
        }
    }

    fn providers(
        self: Arc<Self>,
        loader: &Loader,
        required: Vec<Requirement>,
    ) -> Result<ProviderSet, Error> {
        ProviderSet::unmocked(loader, required)
    }

    fn cassette(&self, loader: &Loader) -> Result<Option<Cassette>, Error> {
        cassette_from_environment(loader)
    }

    fn allow_named_states(&self) -> Result<(), Error> {
        Ok(())
    }

    fn allow_apply(&self, trust: &Trust) -> Result<(), Error> {
        trust.allow_apply()
    }

    fn is_permanent(&self) -> bool {
        true
    }

    fn directory(&self) -> Option<&Path> {
        None
    }

    fn create_guard(&self) -> Option<Arc<dyn CreateGuard>> {
        None
    }

    fn has_real_objects(&self, _: &Root) -> bool {
        true
    }

    fn is_clean_up(&self) -> bool {
        false
    }
}
