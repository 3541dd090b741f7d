//! What a test uses in place of the real world.
//!
//! A loader that has a [`Scratch`] cannot open any other state: see
//! `RunPurpose::allow_named_states`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_engine::CreateGuard;
use pravo_model::Value;
use pravo_model::provider::Providers;
use pravo_model::settings::{Location, RootSettings};
use pravo_net::egress::Cassette;
use pravo_specification::Root;
use pravo_state::{MemoryStore, State};
use pravo_terraform::config::BUILTIN_PROVIDER;

use super::context::RootContext;
use super::operator::StateOperator;
use crate::{Error, Loader};

/// What a test uses in place of the root's state, the other roots and the providers.
#[derive(Clone)]
pub struct Scratch {
    pub state: ScratchState,
    /// The directory of the specification. The lock file and the cache stay those of the loader's
    /// directory.
    pub source: PathBuf,
    /// What the roots in `$settings.roots` publish.
    pub roots: BTreeMap<String, Value>,
    pub mocks: Arc<dyn Providers>,
    /// The packages that are not mocked.
    pub unmocked: BTreeSet<String>,
    pub access: Access,
    /// Takes the place of the state's project ID.
    pub project: Option<String>,
    /// Whether the root's resources, policies and `$forget` are ignored, so that a destroy deletes
    /// every object in the state.
    pub is_clean_up: bool,
    /// Whether this is a scenario of a provider. Its providers run as they would in a real root:
    /// they may write files next to a recording, and their plans are not adapted to the test.
    pub is_scenario: bool,
    /// If the test creates real objects, those that it must not take over.
    pub create_guard: Option<Arc<dyn CreateGuard>>,
}

#[derive(Clone)]
pub enum ScratchState {
    Memory(MemoryStore),
    /// A directory that exists and holds nothing but the test's files.
    Directory(PathBuf),
}

/// What the providers that are not mocked can reach.
#[derive(Clone)]
pub enum Access {
    /// Only the clock and random numbers.
    Nothing,
    /// The responses in a recording, or the real services while the cassette records.
    Cassette(Cassette),
    Real,
}

impl Scratch {
    /// Whether nothing can be changed outside this process, so that even a pull request may apply.
    pub(crate) fn is_simulation(&self) -> bool {
        self.unmocked.is_empty() && matches!(self.state, ScratchState::Memory(_))
    }

    /// Adapts a root's settings to the test. A clean-up has no policies and no `$forget`.
    /// Otherwise, the paths of policies are made to start at the test's specification, which names
    /// them.
    pub(crate) fn adjust(&self, context: &RootContext, mut settings: RootSettings) -> RootSettings {
        if self.is_clean_up {
            settings.policies.clear();
            settings.forget.clear();
        }
        let source = self
            .source
            .strip_prefix(context.directory())
            .unwrap_or(&self.source);
        settings
            .policies
            .iter_mut()
            .for_each(|policy| *policy = source.join(&policy).display().to_string());
        settings
    }

    /// A directory of state files that the settings do not name.
    pub(crate) fn directory(&self) -> Option<&Path> {
        match &self.state {
            ScratchState::Directory(directory) => Some(directory),
            ScratchState::Memory(_) => None,
        }
    }

    /// Whether all objects of the root's `.tf` files are real, so that provisioners may run.
    pub(crate) fn has_real_objects(&self, root: &Root) -> bool {
        let is_real =
            |package: &str| package == BUILTIN_PROVIDER || self.unmocked.contains(package);
        self.access.reaches_services() && root.terraform_providers().into_iter().all(is_real)
    }
}

impl ScratchState {
    /// Opens the state without its root.
    pub fn open(&self, loader: &Loader) -> Result<State, Error> {
        self.open_with(loader, loader.state_operator())
    }

    pub(crate) fn open_with(
        &self,
        loader: &Loader,
        operator: Arc<StateOperator>,
    ) -> Result<State, Error> {
        Ok(match self {
            Self::Memory(store) => State::in_memory(store.clone(), operator, loader.environment()),
            Self::Directory(directory) => State::new(
                &Location::File("state".to_owned()).into(),
                directory,
                operator,
                loader.environment(),
            )?,
        })
    }
}

impl Access {
    /// The cassette that answers or records requests, if the test has one.
    pub(crate) fn cassette(&self) -> Option<Cassette> {
        match self {
            Self::Cassette(cassette) => Some(cassette.clone()),
            Self::Nothing | Self::Real => None,
        }
    }

    fn reaches_services(&self) -> bool {
        match self {
            Self::Nothing => false,
            Self::Cassette(cassette) => !cassette.is_playing(),
            Self::Real => true,
        }
    }
}
