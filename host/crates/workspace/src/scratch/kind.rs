//! What a loader does differently for a test.

use std::path::Path;
use std::sync::Arc;

use pravo_engine::CreateGuard;
use pravo_model::settings::{RootSettings, StateSettings};
use pravo_net::egress::Cassette;
use pravo_registry::Requirement;
use pravo_specification::Root;
use pravo_state::State;
use pravo_terraform::config::BUILTIN_PROVIDER;

use super::{Access, Scratch, ScratchState};
use crate::providers::ProviderSet;
use crate::reporter::StateOperator;
use crate::roots::Roots;
use crate::settings::in_workspace;
use crate::state_kind::StateKind;
use crate::{Error, Loader, Trust};

impl StateKind for Scratch {
    fn source<'a>(&'a self, _: &'a Loader) -> &'a Path {
        &self.source
    }

    fn admit_settings(
        &self,
        loader: &Loader,
        root: &Root,
        settings: RootSettings,
    ) -> Result<RootSettings, Error> {
        // The guard has nothing to check, because none of the states that they name is opened.
        Ok(self.adjust(loader, in_workspace(settings, root)))
    }

    fn open(
        &self,
        loader: &Loader,
        _: &Root,
        _: &StateSettings,
        operator: Arc<StateOperator>,
    ) -> Result<State, Error> {
        self.state.open_with(loader, operator)
    }

    fn roots(
        &self,
        _: &Loader,
        settings: &RootSettings,
        _: Option<&State>,
    ) -> Result<Roots, Error> {
        Roots::given(settings, &self.roots)
    }

    fn providers(
        self: Arc<Self>,
        loader: &Loader,
        required: Vec<Requirement>,
    ) -> Result<ProviderSet, Error> {
        ProviderSet::of_test(loader, &self, required)
    }

    fn cassette(&self, _: &Loader) -> Result<Option<Cassette>, Error> {
        self.access.cassette()
    }

    fn allow_named_states(&self) -> Result<(), Error> {
        Err(Error::message(
            "test.state",
            "a test cannot open any state but its own",
        ))
    }

    fn allow_apply(&self, trust: &Trust) -> Result<(), Error> {
        if self.is_simulation() {
            Ok(())
        } else {
            trust.allow_apply()
        }
    }

    fn is_permanent(&self) -> bool {
        false
    }

    fn directory(&self) -> Option<&Path> {
        match &self.state {
            ScratchState::Directory(directory) => Some(directory),
            ScratchState::Memory(_) => None,
        }
    }

    fn create_guard(&self) -> Option<Arc<dyn CreateGuard>> {
        self.create_guard.clone()
    }

    fn has_real_objects(&self, root: &Root) -> bool {
        let is_real =
            |package: &str| package == BUILTIN_PROVIDER || self.unmocked.contains(package);
        matches!(self.access, Access::Real | Access::Record(_))
            && root.terraform_providers().into_iter().all(is_real)
    }

    fn is_clean_up(&self) -> bool {
        self.is_clean_up
    }
}
