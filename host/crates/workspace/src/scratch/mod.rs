//! Opens a root for a test, with a state of its own.
//!
//! A loader that has a [`Scratch`] cannot open any other state: `Loader::store_with` and
//! `Loader::admit_backend` refuse.
//!
//! | Question | Module |
//! |---|---|
//! | What does a loader do differently for a test? | `kind` |
//! | Which providers are mocked, and which may run? | `providers` |
//! | Why does nothing in the specification stop a clean-up? | `clean_up` |
//! | How is a run of a `.tftest.hcl` file loaded and judged? | `tftest` |
//! | Which objects do the root's real states manage? | `deployed` |

mod clean_up;
mod deployed;
mod kind;
mod providers;
mod tftest;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use pravo_engine::{CreateGuard, Known, KnownObjects, Plan, Wanted};
use pravo_model::Value;
use pravo_model::provider::Providers;
use pravo_model::settings::{Location, RootSettings};
use pravo_model::specification::Output;
use pravo_model::state::StateView;
use pravo_state::{MemoryStore, State};

pub(crate) use self::clean_up::without_resources;
pub use self::deployed::Deployed;
pub use self::providers::missing_writes;
pub(crate) use self::providers::{Mixed, check_unmocked};
use crate::reporter::StateOperator;
use crate::{Error, Loader, Workspace};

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
    /// Requests are answered from `recording`, and logged to `sent`.
    Replay {
        recording: PathBuf,
        sent: PathBuf,
    },
    /// The real services, with requests recorded in this file.
    Record(PathBuf),
    Real,
}

impl Scratch {
    /// Whether nothing can be changed outside this process, so that even a pull request may apply.
    fn is_simulation(&self) -> bool {
        self.unmocked.is_empty() && matches!(self.state, ScratchState::Memory(_))
    }

    /// Policies are relative to the specification that names them.
    fn adjust(&self, loader: &Loader, mut settings: RootSettings) -> RootSettings {
        if self.is_clean_up {
            settings.policies.clear();
            settings.forget.clear();
        }
        let source = self
            .source
            .strip_prefix(loader.directory())
            .unwrap_or(&self.source);
        settings
            .policies
            .iter_mut()
            .for_each(|policy| *policy = source.join(&policy).display().to_string());
        settings
    }
}

impl ScratchState {
    /// Opens the state without its root.
    pub fn open(&self, loader: &Loader) -> Result<State, Error> {
        self.open_with(loader, loader.state_operator())
    }

    fn open_with(&self, loader: &Loader, operator: Arc<StateOperator>) -> Result<State, Error> {
        Ok(match self {
            Self::Memory(store) => State::in_memory(store.clone(), operator, loader.environment()),
            Self::Directory(directory) => State::new_in(
                &Location::File("state".to_owned()).into(),
                directory,
                operator,
                loader.environment(),
            )?,
        })
    }
}

impl Loader {
    /// Makes this a loader for one step of a test.
    #[doc(hidden)]
    #[must_use]
    pub fn with_scratch(mut self, scratch: Scratch) -> Self {
        self.state_kind = Arc::new(scratch);
        self
    }

    /// Whether somebody has reviewed the root, so that its tests may run providers.
    #[doc(hidden)]
    pub fn is_reviewed(&self) -> bool {
        self.trust().is_reviewed()
    }
}

#[doc(hidden)]
impl Workspace {
    /// The objects that the state would have after `plan`, or has now if there is none.
    pub fn objects(
        &self,
        state: &dyn StateView,
        plan: Option<&Plan>,
    ) -> Result<KnownObjects, Error> {
        Ok(self
            .quiet_engine(&self.loaded.front_end())
            .objects(state, plan)?)
    }

    /// Evaluates a field, or the whole specification, as if the state had these objects.
    pub async fn output_with(
        &self,
        objects: &KnownObjects,
        path: Option<&str>,
    ) -> Result<Output, Error> {
        let (view, front_end) = (self.view()?, self.loaded.front_end());
        let wanted = path.map_or(Wanted::All, |path| Wanted::Path(path.to_owned()));
        let evaluation = self
            .quiet_engine(&front_end)
            .evaluation(&*view, Known::Records, wanted)
            .with_objects(objects);
        evaluation
            .output(path)
            .await
            .map_err(|failure| self.loaded.with_sources(failure))
    }
}
