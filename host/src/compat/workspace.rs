//! A root directory with its specification, its providers and its state.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;

use pravo_diag::SourceMap;
use pravo_engine::{Conversations, Interrupt};
use pravo_model::settings::RootSettings;
use pravo_model::specification::{Demand, Settings, Specification};
use pravo_model::state::{StateStore, StateView};
use pravo_specification::{Options, Rejected, Root};
use pravo_state::State;
use pravo_workspace::{Environment, LoadedRoot};

use super::providers::HostProviders;
use crate::args::Evaluation;
use crate::context::Startup;
use crate::exit::Failure;
use crate::terminal::Terminal;

/// Returns the tags and limits of a command line.
pub fn options(evaluation: &Evaluation) -> Options {
    evaluation.parameters().options()
}

/// What a command needs in order to run.
#[derive(Clone)]
pub struct Context {
    /// The output streams.
    pub terminal: Arc<Terminal>,
    /// The root directory, as an absolute path.
    pub directory: PathBuf,
    /// Raised to stop the run.
    pub interrupt: Interrupt,
}

/// A loaded specification with its settings, providers and state.
pub struct Workspace {
    loaded: LoadedRoot,
    /// The `$settings` that concern the engine.
    pub settings: Settings,
    /// The `$settings` that concern commands.
    pub root_settings: RootSettings,
    /// The providers.
    pub providers: Arc<HostProviders>,
    /// The state.
    pub store: Box<State>,
    /// The hash of the lock file.
    pub lock: String,
}

impl Context {
    pub(super) fn startup(&self) -> Startup {
        let Self {
            terminal,
            directory,
            interrupt,
        } = self.clone();
        Startup {
            logins: Default::default(),
            stage: Default::default(),
            started_in: None,
            terminal,
            directory,
            environment: Environment::of_process(),
            interrupt,
            lock_timeout: None,
            parallelism: None,
            is_opentofu: false,
            variables: Vec::new(),
        }
    }

    /// Loads the root and opens its state. Nothing is written.
    ///
    /// # Errors
    /// If the specification has errors, or if `pravo init` has to run first.
    pub fn open(&self, evaluation: &Evaluation) -> Result<Workspace, Failure> {
        let (loaded, store, lock) = self.startup().enter()?.open(evaluation)?.into_parts();
        let root_settings = loaded.settings().clone();
        let providers = Arc::new(HostProviders(loaded.providers().clone()));
        Ok(Workspace {
            settings: Settings::from(&root_settings),
            root_settings,
            providers,
            store: Box::new(store),
            lock,
            loaded,
        })
    }

    /// Opens only the state.
    ///
    /// # Errors
    /// If its location cannot be determined from the specification.
    pub fn state(&self, evaluation: &Evaluation) -> Result<State, Failure> {
        Ok(self
            .startup()
            .enter()?
            .loader(evaluation)
            .open_state()?
            .into_store())
    }

    /// Opens only the state, without any tags.
    ///
    /// # Errors
    /// The same as [`Context::state`].
    pub fn open_state(&self) -> Result<Box<dyn StateStore>, Failure> {
        Ok(Box::new(self.state(&Evaluation::default())?))
    }
}

impl Workspace {
    /// The name in the root's package clause.
    pub fn package_name(&self) -> &str {
        &self.root().package().name
    }

    /// The parsed specification.
    pub fn root(&self) -> &Root {
        self.loaded.root()
    }

    /// Returns a view of the state.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn view(&self) -> Result<Box<dyn StateView>, Failure> {
        Ok(self.store.view()?)
    }

    /// Waits until the providers have been verified.
    ///
    /// # Errors
    /// If one does not match the lock file.
    pub fn check(&self) -> Result<(), Failure> {
        Ok(self.loaded.verify_providers()?)
    }

    /// Starts conversations with the specification.
    pub fn conversations(&self) -> impl Conversations + use<> {
        let root = self.loaded.root().clone();
        let providers = self.loaded.providers().clone();
        move || started(root.start(&|package| providers.schema(package)))
    }

    /// Starts conversations whose output is the value of an expression.
    pub fn asking(&self, expression: &str) -> impl Conversations + use<> {
        let root = self.loaded.root().clone();
        let providers = self.loaded.providers().clone();
        let expression = expression.to_owned();
        move || started(root.ask(&|package| providers.schema(package), &expression))
    }

    /// Starts the conversation of an apply on another thread.
    pub fn conversation_ahead(&self) -> impl Conversations + use<> {
        let conversations = self.conversations();
        let ahead = self.conversations();
        let thread = std::thread::Builder::new()
            .name("evaluation".to_owned())
            .stack_size(8 << 20)
            .spawn(move || {
                let mut specification = ahead.begin()?;
                specification.demand(Demand::Meta);
                specification.prepare();
                Ok(specification)
            });
        let thread = Mutex::new(thread.ok());
        move || match thread
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take()
            .map(JoinHandle::join)
        {
            Some(Ok(conversation)) => conversation,
            _ => conversations.begin(),
        }
    }

    /// The source files of the specification.
    pub fn sources(&self) -> SourceMap {
        self.loaded.sources().clone()
    }
}

fn started(
    result: Result<Box<dyn Specification>, Rejected>,
) -> Result<Box<dyn Specification>, pravo_engine::Failure> {
    result.map_err(|rejected| pravo_engine::Failure::new(rejected.diagnostics, rejected.sources))
}
